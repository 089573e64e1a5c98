# SPDX-License-Identifier: Apache-2.0
"""Appended lines are stored once, and before a lock is released; their loss is logged."""
import errno
import fcntl
import os
import sys

import pytest

from harness import rawzk
from harness.bench import DISCARDED_APPEND, DROPPED_SAVE
from harness.files import fails_with
from harness.takeover import PATIENT, prepare_successor
from harness.waiting import TIMEOUT, wait_for

pytestmark = pytest.mark.parametrize("server_kind", ["zkserver"])

APPEND = os.O_WRONLY | os.O_CREAT | os.O_APPEND

RELEASES = {
    "close": (fcntl.flock, lambda lock: lock.close()),
    "unlock": (fcntl.flock, lambda lock: fcntl.flock(lock, fcntl.LOCK_UN)),
    "downgrade": (fcntl.lockf, lambda lock: fcntl.lockf(lock, fcntl.LOCK_SH)),
    "fcntl-close": (fcntl.lockf, lambda lock: lock.close()),
}


@pytest.mark.settings
@pytest.mark.threads
@pytest.mark.parametrize("start", [b"", None], ids=["existing", "new"])
@pytest.mark.parametrize("how", RELEASES)
def test_next_holder_finds_the_appended_lines(mount, new_mount, zk, how, start):
    take, release = RELEASES[how]
    other = new_mount("other")
    zk.create("/lock")
    if start is not None:
        zk.create("/journal", start)
    mount.sync()
    other.sync()
    os.listdir(mount.path)
    with open(mount / "lock", "r+b") as lock, open(mount / "journal", "ab", buffering=0) as journal:
        take(lock, fcntl.LOCK_EX)
        journal.write(b"done\nhalf a li")
        release(lock)
        with open(other / "lock", "rb") as next_lock:
            fcntl.flock(next_lock, fcntl.LOCK_SH)
            assert other.read("journal").startswith(b"done\n")
    assert zk.get("/journal")[0] == b"done\nhalf a li"


def test_lock_is_free_for_its_own_host_while_its_lines_are_stored(mount, zk):
    mount.write("lock", b"")
    with open(mount / "journal", "ab", buffering=0) as journal:
        for _ in range(30):
            with open(mount / "lock", "rb") as lock:
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
                journal.write(b"line\n")
    assert zk.get("/journal")[0] == b"line\n" * 30


@pytest.mark.settings
@pytest.mark.parametrize("is_applied", [True, False], ids=["applied", "not-applied"])
def test_append_of_unknown_outcome_is_stored_once(new_mount, tap, zk, is_applied):
    append_through_an_outage(new_mount, tap, zk, is_applied, has_takeover=False)


@pytest.mark.settings("host", "user", "page_cache")  # a PID namespace ends with its daemon
@pytest.mark.parametrize("is_applied", [True, False], ids=["applied", "not-applied"])
def test_append_of_unknown_outcome_is_stored_once_by_a_successor(new_mount, tap, zk, is_applied):
    append_through_an_outage(new_mount, tap, zk, is_applied, has_takeover=True)


def append_through_an_outage(new_mount, tap, zk, is_applied, has_takeover):
    zk.create("/log", b"first\n")
    mount = new_mount(hosts=tap.hosts, options=[*PATIENT, "timeout=2"])
    take_over = prepare_successor(mount) if has_takeover else None
    fd = os.open(mount / "log", APPEND)
    tap.lose_answer(rawzk.SET_DATA, before=not is_applied, then=tap.cut)
    os.write(fd, b"second\n")
    wait_for("the connection is cut", lambda: not tap.reachable)
    with pytest.raises(OSError):
        os.fsync(fd)  # it returns once the mount has given up reading the znode back
    zk.set("/log", zk.get("/log")[0] + b"other\n")
    if take_over:
        mount.kill9()
    tap.mend()
    assert not take_over or take_over()
    wait_for("the line is stored", lambda: os.fsync(fd) is None, ignoring=(errno.ETIMEDOUT, errno.EIO))
    os.close(fd)
    assert zk.get("/log")[0] == (b"first\nsecond\nother\n" if is_applied else b"first\nother\nsecond\n")


@pytest.mark.parametrize("name, exists", [("log", True), ("log", False), ("log.tmp", False)], ids=["existing", "new", "scratch"])
def test_append_continues_after_efbig_and_a_discard_is_logged(bench, new_mount, zk, name, exists):
    bench.expect_log(DISCARDED_APPEND)
    if exists:
        zk.create("/log")
    mount = new_mount(options=["max_data=4096"])
    os.listdir(mount.path)
    fd = os.open(mount / name, APPEND | (os.O_EXCL if name == "log.tmp" else 0))
    os.write(fd, b"first\n")
    fails_with(errno.EFBIG, os.write, fd, b"x" * 4096)
    os.write(fd, b"second\n")
    os.fsync(fd)
    os.write(fd, b"part")
    fails_with(errno.EFBIG, os.write, fd, b"x" * 4096)
    fails_with(errno.EFBIG, os.close, fd)
    assert zk.get(f"/{name}")[0] == b"first\nsecond\n"
    wait_for("the loss is logged", lambda: f"path=/{name} bytes=4: File too large" in mount.process.log())


@pytest.mark.settings
def test_bytes_that_a_remote_rotation_discards_are_logged(bench, mount, zk):
    bench.expect_log(DISCARDED_APPEND)
    zk.create("/log", b"first\n")
    mount.sync()
    fd = os.open(mount / "log", APPEND)
    os.write(fd, b"second")
    zk.delete("/log")
    mount.sync()
    fails_with(errno.ESTALE, os.close, fd)
    wait_for("the loss is logged", lambda: "path=/log bytes=6: Stale file handle" in mount.process.log())


@pytest.mark.settings
@pytest.mark.parametrize("whence", [os.SEEK_SET, os.SEEK_END])
def test_write_after_a_truncation_does_not_split_another_hosts_line(bench, mount, zk, whence):
    """A request for the size proves nothing: the kernel discards a reply that overlaps an invalidation."""
    bench.expect_log(DROPPED_SAVE)
    line = b"a line of another host\n"
    mount.write("f", b"old\n")
    fd = os.open(mount / "f", os.O_RDWR)
    assert os.read(fd, 100) == b"old\n"
    zk.set("/f", b"old\n" + line)
    os.ftruncate(fd, 0)
    os.fsync(fd)
    mount.sync()
    assert os.lseek(fd, 0, os.SEEK_END) == len(line)
    os.lseek(fd, 0, whence)
    os.write(fd, b"new\n")
    if whence == os.SEEK_END:
        os.close(fd)
    else:
        fails_with(errno.ESTALE, os.close, fd)
    assert zk.get("/f")[0] == line + b"new\n" * (whence == os.SEEK_END)


def test_successor_does_not_take_a_lost_truncation_for_stored(bench, new_mount, tap, zk):
    """As copytruncate empties a log. Another host appends before the successor reads it back."""
    bench.expect_log(DROPPED_SAVE)
    zk.create("/log", b"old\n")
    mount = new_mount(hosts=tap.hosts, options=[*PATIENT, f"timeout={TIMEOUT}"])
    take_over = prepare_successor(mount)
    tap.lose_answer(rawzk.SET_DATA, before=True, then=tap.cut)
    script = "import os, sys; fd = os.open(sys.argv[1], os.O_RDWR); os.read(fd, 100); os.ftruncate(fd, 0); os.close(fd)"
    rotation = bench.spawn([sys.executable, "-c", script, mount / "log"], "rotation")
    wait_for("the connection is cut", lambda: not tap.reachable)
    zk.set("/log", b"old\nnew\n")
    mount.kill9()
    tap.mend()
    assert take_over()
    assert (rotation.wait(), zk.get("/log")[0]) in [(0, b"new\n"), (1, b"old\nnew\n")]
