# SPDX-License-Identifier: Apache-2.0
"""A lock's holder writes through the locked descriptor after its file has been emptied, touched or rewritten."""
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


def test_write_after_a_read_follows_a_truncation_by_this_host(locked, zk):
    """As on a local disk, the write leaves a hole."""
    mount, file = locked()
    assert file.read(2) == OLD[:2]
    os.truncate(mount / "f", 0)
    file.write(b"new\n")
    file.close()
    assert zk.get("/f")[0] == b"\0\0new\n"


@pytest.mark.parametrize("is_written", [False, True], ids=["before the write", "before the close"])
def test_touch_by_another_host_loses_no_write(locked, zk, is_written):
    mount, file = locked()
    file.write(b"A" * is_written)
    zk.set("/f", OLD)
    mount.sync()
    file.write(b"A" * (not is_written))
    file.close()
    assert zk.get("/f")[0] == b"A" + OLD[1:]


@pytest.mark.parametrize("case", ["emptied elsewhere", "emptied elsewhere, then touched", "rewritten elsewhere", "rewritten here"])
def test_write_fails_after_any_other_change_until_the_file_is_read_again(locked, zk, case):
    mount, file = locked()
    value = b"other\n" * case.startswith("rewritten")
    if case.endswith(" here"):
        mount.write("f", value)
    else:
        zk.set("/f", value)
    mount.sync()
    if case.endswith("touched"):
        os.utime(mount / "f")
    fails_with(errno.ESTALE, file.write, b"new\n")
    assert zk.get("/f")[0] == value == file.read()
    file.write(b"new\n")
    file.close()
    assert zk.get("/f")[0] == value + b"new\n"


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
