# SPDX-License-Identifier: Apache-2.0
"""A truncation that is stored long after its call, while others write the file."""
import os
import signal

import pytest

from harness import rawzk
from harness.servers import NEVER_MS
from harness.stops import Call, Stop, stop_at
from harness.takeover import PATIENT, prepare_successor
from harness.waiting import wait_for

pytestmark = pytest.mark.own_server(maxSessionTimeout=NEVER_MS)


@pytest.fixture
def server_kind():
    return "zkserver"


def empty_log(mount, how="ftruncate"):
    file = open(os.open(mount / "f", os.O_WRONLY | os.O_APPEND | os.O_TRUNC * (how == "O_TRUNC")), "wb", buffering=0)
    if how == "ftruncate":
        file.truncate(0)
    return file


@pytest.mark.settings()
@pytest.mark.parametrize("how", ["ftruncate", "O_TRUNC"])
def test_emptied_log_keeps_the_later_lines_of_another_host(new_mount, zk, how):
    zk.create("/f", b"old\n")
    with empty_log(new_mount(), how) as log:
        assert zk.get("/f")[0] == b"old\n"
        zk.set("/f", b"old\ntheirs\n")
        log.write(b"mine\n")
    assert zk.get("/f")[0] == b"theirs\nmine\n"


@pytest.mark.parametrize("how", ["ftruncate", "O_TRUNC"])
def test_truncation_removes_a_change_whose_event_has_not_arrived(new_mount, tap, zk, how):
    zk.create("/f", b"old\n")
    mount = new_mount(hosts=tap.hosts, options=PATIENT)
    mount.write("f", b"old\n")
    mount.sync()
    tap.hold()
    zk.set("/f", b"old\nearlier\n")
    emptying = Call(empty_log, mount, how)
    emptying.waits()
    tap.release()
    with emptying.result() as log:
        os.fsync(log)
    assert zk.get("/f")[0] == b""


def test_truncation_keeps_its_version_through_a_takeover(new_mount, zk):
    zk.create("/f", b"old\n")
    mount = new_mount(options=[*PATIENT, "takeover"])
    start_successor, old = prepare_successor(mount), mount.process
    with empty_log(mount) as log:
        zk.set("/f", b"old\ntheirs\n")
        assert start_successor() and old.wait() == 0
        log.write(b"mine\n")
    assert zk.get("/f")[0] == b"theirs\nmine\n"


@pytest.mark.settings()
@pytest.mark.parametrize("theirs, left", [(b"later", b"later"), (b"old\n", b""), (b"old\nlater\n", b"later\n"), (None, b"")])
def test_late_truncation_keeps_the_write_of_another_host(bench, new_mount, tap, zk, theirs, left):
    zk.create("/f", b"old\n")
    mount = new_mount(hosts=tap.hosts, options=PATIENT)
    save = Stop("/f", rawzk.SET_DATA)
    stop_at(tap, save)
    shell = bench.spawn(["bash", "-c", "exec 9<>f; flock 9; : >f; kill -STOP $$"], "shell", cwd=mount.path)
    wait_for("the truncation has returned", shell.stands_still)
    save.wait()
    if theirs:
        zk.set("/f", theirs, version=0)
    save.release()
    shell.signal(signal.SIGCONT)
    assert shell.wait() == 0
    for _ in range(3):  # a conflict, and then the read and the save that follow it
        mount.sync()
    assert zk.get("/f")[0] == left
