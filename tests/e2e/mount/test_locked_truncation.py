# SPDX-License-Identifier: Apache-2.0
"""A lock's holder empties its file by name, and then writes through the locked descriptor."""
import errno
import fcntl
import os
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness import rawzk
from harness.bench import DROPPED_SAVE
from harness.files import fails_with
from harness.servers import NEVER_MS
from harness.takeover import PATIENT, prepare_successor
from harness.waiting import TIMEOUT, wait_for

pytestmark = pytest.mark.own_server(maxSessionTimeout=NEVER_MS)
OLD = b"a long old value\n"


@pytest.fixture
def server_kind():
    return "zkserver"


@pytest.fixture
def locked(zk, tap, new_mount):
    """Returns a function that mounts, and gives the mount and a locked descriptor of /f."""
    zk.create("/f", OLD)
    files = []

    def lock(*options):
        mount = new_mount(hosts=tap.hosts, options=[*PATIENT, *options])
        assert mount.read("f") == OLD
        files.append(open(mount / "f", "r+b", buffering=0))
        fcntl.flock(files[-1], fcntl.LOCK_EX)
        return mount, files[-1]

    yield lock
    for file in files:
        file.close()


def hold_truncation(bench, mount, tap):
    """If dash has the file open twice, no close waits for the store of its truncation. The tap keeps that request back."""
    tap.on_request = lambda asked: asked.op == rawzk.SET_DATA and tap.hold(replies=False)
    bench.run(["dash", "-c", 'exec 9<>"$0"; : >"$0"', mount / "f"])
    wait_for("the truncation is on its way", lambda: (rawzk.SET_DATA, "/f") in tap.asked)
    tap.on_request = lambda asked: None


def begin_write(pool, tap, file):
    tap.forget()
    write = pool.submit(file.write, b"new\n")
    wait_for("the write waits", lambda: (rawzk.GET_DATA, "/f") in tap.asked)
    return write


@pytest.mark.parametrize("takeover", [False, True])
def test_write_follows_a_truncation_by_this_host(locked, zk, takeover):
    mount, file = locked()
    os.truncate(mount / "f", 0)
    if takeover:
        mount.take_over()
    file.write(b"new\n")
    file.close()
    assert zk.get("/f")[0] == b"new\n"


@pytest.mark.parametrize("case", ["other host", "other host, then a touch", "holder has read"])
def test_other_truncations_remain_conflicts(bench, locked, zk, case):
    bench.expect_log(DROPPED_SAVE)
    mount, file = locked()
    if case == "holder has read":
        assert os.pread(file.fileno(), 100, 0) == OLD
        os.truncate(mount / "f", 0)
    else:
        zk.set("/f", b"")
        mount.sync()
    if case == "other host, then a touch":
        os.utime(mount / "f")
    file.write(b"new\n")
    fails_with(errno.ESTALE, file.close)
    assert zk.get("/f")[0] == b""


@pytest.mark.parametrize("event", ["nothing", "outage", "takeover"])
def test_write_waits_for_a_truncation_on_its_way(bench, locked, tap, zk, event):
    mount, file = locked(f"timeout={TIMEOUT}")
    start_successor = prepare_successor(mount) if event == "takeover" else None
    hold_truncation(bench, mount, tap)
    with ThreadPoolExecutor(1) as pool:
        write = begin_write(pool, tap, file)
        if event == "takeover":
            mount.kill9()
        if event != "nothing":
            tap.cut()
            tap.mend()
        tap.release()
        assert not start_successor or start_successor()
        assert write.result(TIMEOUT) == 4
    file.close()
    assert zk.get("/f")[0] == b"new\n"


def test_write_fails_if_the_truncation_stays_in_doubt(bench, locked, tap):
    """A shell sees the error of a write, but would not see a conflict at close."""
    bench.expect_log(DROPPED_SAVE)
    mount, file = locked("timeout=2")
    hold_truncation(bench, mount, tap)
    try:
        fails_with(errno.ETIMEDOUT, file.write, b"new\n")
    finally:
        tap.release()
    mount.sync()
