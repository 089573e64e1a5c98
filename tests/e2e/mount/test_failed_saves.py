# SPDX-License-Identifier: Apache-2.0
"""A program that ignores the failure of its save does not empty the file by its next step."""
import errno
import os
import signal

import pytest

from harness.bench import DROPPED_SAVE, QUOTA_LINE, ZKCLI
from harness.files import fails_with, rename2
from harness.servers import NEVER_MS
from harness.takeover import PATIENT, replace
from harness.waiting import wait_for

pytestmark = pytest.mark.own_server(enforceQuota="true", maxSessionTimeout=NEVER_MS)

LARGE = b"x" * 40
LIMITS = "/zookeeper/quota/q/zookeeper_limits"
RENAME_EXCHANGE = 2


@pytest.fixture
def server_kind():
    return "zkserver"


@pytest.fixture
def mount(bench, server, zk, new_mount):
    bench.expect_log(QUOTA_LINE, DROPPED_SAVE, "cannot store appended bytes")
    zk.create("/q/f", b"old", makepath=True)
    bench.run([ZKCLI, "-server", server.hosts, "setquota", "-B", "30", "/q"])
    return new_mount(options=PATIENT)


@pytest.fixture(params=["write", "close"])
def fail_to_save(request, mount, zk):
    """Returns a function whose save exceeds the quota, which either the write or only the close can tell."""

    def save(name, flags=os.O_CREAT | os.O_EXCL):
        dropped = mount.stats()["zkfs_saves_dropped_total"]
        limits = zk.get(LIMITS)[0]
        if request.param == "close":
            zk.set(LIMITS, limits.replace(b"=30", b"=3000"))
        fd = os.open(mount / name, os.O_WRONLY | flags)
        if request.param == "close":
            os.write(fd, LARGE)
            zk.set(LIMITS, limits)
        else:
            fails_with(errno.EDQUOT, os.write, fd, LARGE)
        fails_with(errno.EDQUOT, os.close, fd)
        if request.param == "close" or not flags & os.O_APPEND:  # a refused append discards nothing
            wait_for("the file is released", lambda: mount.stats()["zkfs_saves_dropped_total"] > dropped)

    return save


@pytest.mark.settings
def test_copy_that_a_refused_save_has_left_empty_replaces_no_value(mount, zk, fail_to_save):
    for value in (b"new", b""):
        before = zk.get("/q/f")
        fail_to_save("q/copy")
        fails_with(errno.EDQUOT, os.replace, mount / "q/copy", mount / "q/f")
        fails_with(errno.EDQUOT, rename2, mount / "q/f", mount / "q/copy", RENAME_EXCHANGE)
        assert zk.get("/q/f") == before
        mount.write("q/copy", value)
        os.replace(mount / "q/copy", mount / "q/f")
        assert zk.get("/q/f")[0] == value


def test_rotation_keeps_the_last_value_until_its_source_is_truncated(mount, zk, fail_to_save):
    os.replace(mount / "q/f", mount / "q/f.1")
    fail_to_save("q/f")
    zk.delete("/zookeeper/quota/q", recursive=True)
    fails_with(errno.EDQUOT, os.replace, mount / "q/f", mount / "q/f.1")
    assert zk.get("/q/f.1")[0] == b"old"
    os.truncate(mount / "q/f", 0)
    os.replace(mount / "q/f", mount / "q/f.1")
    assert zk.get_children("/q") == ["f.1"]


def test_other_renames_of_an_empty_file_work(mount, zk, fail_to_save):
    for _ in ("to a free name", "over an empty file"):
        fail_to_save("q/job")
        os.replace(mount / "q/job", mount / "q/done")
    fail_to_save("q/log", os.O_CREAT | os.O_EXCL | os.O_APPEND)
    os.replace(mount / "q/log", mount / "q/f")
    assert sorted(zk.get_children("/q")) == ["done", "f"] and zk.get("/q/f")[0] == b""


@pytest.mark.parametrize("how", ["kill", "reload"])
def test_takeover_remembers_a_refused_save(mount, zk, how, fail_to_save):
    fail_to_save("q/copy")
    replace(mount, how)
    fails_with(errno.EDQUOT, os.replace, mount / "q/copy", mount / "q/f")
    assert zk.get("/q/f")[0] == b"old"


@pytest.mark.settings
def test_failed_save_drops_only_the_truncation_of_its_caller(bench, mount, zk, fail_to_save):
    with open(mount / "q/f", "wb"):
        fail_to_save("q/f", os.O_TRUNC)
    with open(mount / "q/f", "wb"), open(mount / "q/f", "wb", buffering=0) as file:
        fails_with(errno.EFBIG, os.pwrite, file.fileno(), b"x", 2_000_000)
        fails_with(errno.EFBIG, file.close)
    mount.sync()
    assert zk.get("/q/f")[0] == b"old"

    script = 'exec >"$0"; kill -STOP $$'
    other = bench.spawn(["sh", "-c", script, mount / "q/f"], "other")
    wait_for("the other program has truncated the file", other.stands_still)
    fail_to_save("q/f", os.O_TRUNC)
    other.signal(signal.SIGCONT)
    assert other.wait() == 0
    wait_for("its truncation is stored", lambda: zk.get("/q/f")[0] == b"")


def test_retried_append_carries_out_the_truncation(mount, zk):
    """As after `exec >log 2>>log`."""
    with open(mount / "q/f", "wb"), open(mount / "q/f", "ab", buffering=0) as log:
        log.write(b"x" * 20)
        zk.create("/q/other", b"y" * 20)
        fails_with(errno.EDQUOT, os.fsync, log)
        zk.delete("/q/other")
    assert zk.get("/q/f")[0] == b"x" * 20
