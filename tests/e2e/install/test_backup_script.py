# SPDX-License-Identifier: Apache-2.0
"""The script of zkserver-backup.service keeps a bounded number of whole, private backups, and a failure changes none of them."""
import os

import pytest

from harness.bench import BIN, REPO, ZKSERVER

OLD = [f"zk-2001010{day}T000000Z.snapshot" for day in (1, 2, 3)]


@pytest.fixture
def backups(bench):
    folder = bench.path("the backups")
    folder.mkdir()
    for name in OLD:
        (folder / name).write_text("old")
    return folder


def back_up(bench, server, backups, count, wrapper=()):
    command = [*wrapper, REPO / "debian/zkserver-backup", backups, count, server.config]
    return bench.run(command, env={"PATH": f"{BIN}:{os.environ['PATH']}"}, check=False)


def assert_fails_harmlessly(done, backups, cause):
    assert done.returncode != 0 and cause in done.stderr, done.stderr
    assert {file.name: file.read_bytes() for file in backups.iterdir()} == dict.fromkeys(OLD, b"old")


def test_backup_is_private_and_displaces_only_the_oldest(bench, new_server, backups):
    server = new_server("zkserver").start()
    server.client().create("/greeting", b"hello")
    (backups / "notes").touch()
    (backups / ".partial").write_bytes(b"left by a power failure" * 1000)
    (backups / ".partial").chmod(0o600)
    done = back_up(bench, server, backups, "2")
    assert done.returncode == 0, done.stderr
    notes, old, new = sorted(backups.iterdir())
    assert (notes.name, old.name, new.stat().st_mode & 0o777) == ("notes", OLD[-1], 0o600)
    assert "hello" in bench.run([ZKSERVER, "export", "/greeting", new]).stdout


def test_new_backup_stays_after_the_clock_was_set_back(bench, new_server, backups):
    (backups / "zk-29990101T000000Z.snapshot").touch()
    done = back_up(bench, new_server("zkserver").start(), backups, "1")
    (new,) = backups.iterdir()
    assert done.stdout.startswith(f"wrote {new}\n") and new.stat().st_mode & 0o777 == 0o600


def test_failed_backup_changes_nothing(bench, new_server, backups):
    server = new_server("zkserver").start()
    server.client().create("/large", os.urandom(100_000))
    for count in "0", "", "-1", "all":
        assert_fails_harmlessly(back_up(bench, server, backups, count), backups, "must be 1 or more")
    small_disk = ["sh", "-c", 'trap "" XFSZ; ulimit -f 8; exec "$@"', "sh"]
    assert_fails_harmlessly(back_up(bench, server, backups, "1", small_disk), backups, "File too large")
    server.stop()
    assert_fails_harmlessly(back_up(bench, server, backups, "1"), backups, "the server is stopped")


@pytest.mark.parametrize("has_data", [False, True])
def test_backups_of_a_new_database_never_displace_those_of_the_lost_one(bench, new_server, backups, has_data):
    lost, new = (new_server("zkserver").start() for _ in range(2))
    lost.client().create("/orders")
    assert back_up(bench, lost, backups, "1").returncode == 0
    (good,) = backups.iterdir()
    good = good.rename(backups / OLD[0])
    if has_data:
        new.client().create("/orders")
    for name in OLD[1:]:
        done = back_up(bench, new, backups, "1")
        assert done.returncode == 0 and f"keeping {good}" in done.stdout, done.stderr
        (newest,) = set(backups.iterdir()) - {good}
        newest.rename(backups / name)
