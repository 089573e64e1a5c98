# SPDX-License-Identifier: Apache-2.0
"""What --embedded may replace, and which paths may be below the mount point."""
import os

import pytest

from harness.bench import ZKFS
from harness.mounts import Mount
from harness.waiting import NO_FILE, wait_for

HEADER = "# Written by zkfs at each start of its embedded server.\n"  # of every release
FOREIGN = "dataDir=/srv/zookeeper\nenforceQuota=true\n"


@pytest.fixture
def embedded(bench):
    """Not started yet. Its directory is `state`."""
    bench.path("state").mkdir()
    mount = Mount(bench, None, arguments=["--embedded=state"])
    yield mount
    if mount.process:
        mount.close()


def test_foreign_configuration_is_kept(bench, embedded):
    config = bench.path("state/zoo.cfg")
    config.write_text(FOREIGN)
    done = bench.run([ZKFS, "--embedded=state", embedded.path], check=False)
    assert done.returncode == 32 and f"{config}: not written by zkfs" in done.stderr
    assert config.read_text() == FOREIGN and os.listdir(config.parent) == ["zoo.cfg"]


def test_takeover_finds_a_foreign_configuration_before_the_daemon_leaves(bench, embedded):
    embedded.start()
    bench.path("state/zoo.cfg").write_text(FOREIGN)
    done = bench.run([ZKFS, "--embedded=state", embedded.path, "-o", "takeover"], check=False)
    assert done.returncode == 32 and "not written by zkfs" in done.stderr
    embedded.write("f", b"still served")


@pytest.mark.parametrize("text", [HEADER + FOREIGN, FOREIGN + HEADER, "", "\0" * 200, HEADER.replace("\n", "\r\n")],
                         ids=["own", "edited", "killed", "power-loss", "crlf"])
def test_own_configuration_is_replaced(bench, embedded, text):
    config = bench.path("state/zoo.cfg")
    config.write_text(text)
    embedded.start()
    assert config.read_text().startswith(f"{HEADER}dataDir={config.parent}/data\n")


@pytest.mark.parametrize("option", ["--embedded=data", "--embedded=data/a/b", "--embedded=link/a", "--embedded=.", "--embedded",
                                    "--embedded=missing/../data/a", "--embedded=a/./b/../../link/a"])
def test_data_below_the_mount_point_are_refused(bench, option):
    point = bench.path("data")
    point.mkdir()
    bench.path("link").symlink_to(point)
    done = bench.run([ZKFS, option, point], env={"XDG_STATE_HOME": str(point)}, check=False)
    assert done.returncode == 1 and "must be outside the mount point" in done.stderr
    assert os.listdir(point) == []


def test_existing_data_below_the_mount_point_are_refused_and_kept(bench, embedded):
    embedded.start().write("f", b"kept")
    embedded.unmount()
    bench.path("state").rename(embedded / "state")
    done = bench.run([ZKFS, f"--embedded={embedded / 'state'}", embedded.path], check=False)
    assert done.returncode == 1 and "must be outside the mount point" in done.stderr
    (embedded / "state").rename(bench.path("state"))
    assert embedded.start().read("f") == b"kept"


def test_paths_that_work_are_accepted(bench):
    """The mount point is in the server's directory, and two files are below the mount point."""
    mount = Mount(bench, None, arguments=["--embedded=."], options=["pid_file=mnt/pid", "auth_file=mnt/auth"])
    (mount / "auth").write_text("digest:ann:secret\n")
    (mount / "auth").chmod(0o600)
    mount.start()
    wait_for("the pid file is written", lambda: mount.read("pid") == b"%d\n" % mount.process.pid, ignoring=NO_FILE)
    mount.close()


def test_backslashes_of_systemd_escape_stay_in_paths(bench):
    name = r"my\x2dapp"
    mount = Mount(bench, None, arguments=[f"--embedded={name}"], options=[f"pid_file={name}.pid"])
    mount.start().write("f", b"kept")
    wait_for("the pid file is written", bench.path(f"{name}.pid").exists)
    mount.close()
    assert any(b"kept" in log.read_bytes() for log in bench.path(name).glob("data/version-2/log.*"))
    assert not list(bench.folder.glob("myx2d*"))
