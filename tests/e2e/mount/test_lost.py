# SPDX-License-Identifier: Apache-2.0
"""Writes whose answer is lost: the server took the request, or did not, and the connection broke. The
mount reads back what has become of it; what that cannot settle is EIO, never a guess."""
import errno
import itertools
import os
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness import rawzk as z
from harness.bench import DROPPED_SAVE
from harness.files import fails_with, rename2
from harness.timeouts import SHORT_TIMEOUT
from harness.waiting import TIMEOUT, holds_for, wait_for

pytestmark = pytest.mark.watches

CREATES = (z.CREATE, z.CREATE2)


@pytest.fixture
def mount(tap, new_mount):
    # A session that outlives the break by far.
    return new_mount(hosts=tap.hosts)


@pytest.fixture(params=["answer lost", "request lost"])
def lose(request, tap):
    """lose(*ops): the next one of these is lost, on its way there or its answer on the way back."""
    return lambda *ops: tap.lose_answer(*ops, before=request.param == "request lost")


@pytest.mark.apache_ci
def test_set(mount, zk, lose):
    zk.create("/f", b"old")
    assert mount.read("f") == b"old"
    lost = lose(z.SET_DATA)
    mount.write("f", b"new")
    assert lost.wait(TIMEOUT) and zk.get("/f")[0] == b"new"
    assert zk.get("/f")[1].version == 1, "written once"
    assert mount.read("f") == b"new"


def test_conditional_set(mount, zk, lose):
    zk.create("/f", b"old")
    fd = os.open(mount / "f", os.O_RDWR)
    assert os.read(fd, 10) == b"old"
    os.pwrite(fd, b"N", 0)
    lost = lose(z.SET_DATA)
    os.fsync(fd)
    os.close(fd)
    assert lost.wait(TIMEOUT) and zk.get("/f")[0] == b"Nld" and zk.get("/f")[1].version == 1


@pytest.mark.parametrize("is_applied", [False, True])
def test_truncation_beside_the_lines_of_another_host(mount, zk, tap, is_applied):
    """Emptying a log keeps the lines that another host appends meanwhile, even if the reply is lost."""
    def append():
        wait_for("the request has arrived", lambda: not is_applied or zk.get("/log")[0] == b"")
        for line in b"1\n", b"2\n":
            zk.set("/log", zk.get("/log")[0] + line)

    zk.create("/log", b"old\n")
    mount.shows("log")
    with open(mount / "log", "r+b", buffering=0) as log:
        assert log.read() == b"old\n"
        lost = tap.lose_answer(z.SET_DATA, before=not is_applied, then=append)
        log.truncate(0)
    assert lost.wait(TIMEOUT) and zk.get("/log")[0] == b"1\n2\n"


@pytest.mark.apache_ci
@pytest.mark.threads
def test_append(bench, mount, zk, lose):
    zk.create("/f", b"one\n")
    mount.read("f")
    lost = lose(z.SET_DATA)
    bench.sh("echo two >> f", cwd=mount.path)
    assert lost.wait(TIMEOUT) and zk.get("/f")[0] == b"one\ntwo\n"


@pytest.mark.threads
@pytest.mark.slow
def test_appends_of_many_while_the_line_breaks(mount, zk, tap):
    """Each line that was acknowledged is there once, one whose close failed at most once."""
    zk.create("/log", b"")
    over = threading.Event()
    acknowledged = []

    def append(writer):
        for number in itertools.count():
            if over.is_set():
                return
            line = f"{writer}.{number}"
            fd = os.open(mount / "log", os.O_WRONLY | os.O_APPEND)
            os.write(fd, f"{line}\n".encode())
            try:
                os.close(fd)
                acknowledged.append(line)
            except OSError as error:
                assert error.errno == errno.EIO

    with ThreadPoolExecutor(6) as pool:
        writers = [pool.submit(append, writer) for writer in range(6)]
        try:
            for number in itertools.count():
                has_enough = number >= 20 and len(acknowledged) > 30
                if has_enough or any(writer.done() for writer in writers):
                    break
                time.sleep(0.1)
                if number % 2 == 0:
                    tap.lose_answers()
                    time.sleep(0.01)
                tap.cut()
                tap.mend()
        finally:
            over.set()
        for writer in writers:
            writer.result()
    there = zk.get("/log")[0].decode().splitlines()
    assert len(set(there)) == len(there)
    assert set(acknowledged) <= set(there)


def test_create(mount, zk, lose):
    lost = lose(*CREATES)
    mount.write("f", b"value")
    assert lost.wait(TIMEOUT) and zk.get("/f")[0] == b"value"


@pytest.mark.apache_ci
def test_exclusive_create(mount, zk, tap):
    """It is there, and nothing tells whose it is: EIO. Where nothing is there it is made."""
    lost = tap.lose_answer(z.MULTI)
    fails_with(errno.EIO, os.open, mount / "f", os.O_CREAT | os.O_EXCL | os.O_WRONLY)
    assert lost.wait(TIMEOUT) and zk.exists("/f")
    lost = tap.lose_answer(z.MULTI, before=True)
    os.close(os.open(mount / "g", os.O_CREAT | os.O_EXCL | os.O_WRONLY))
    assert lost.wait(TIMEOUT) and zk.exists("/g")


def test_mkdir(mount, zk, tap):
    lost = tap.lose_answer(*CREATES, before=True)
    os.mkdir(mount / "d")
    assert lost.wait(TIMEOUT) and (mount / "d").is_dir() and zk.exists("/d")


@pytest.mark.apache_ci
def test_unlink(mount, zk, lose):
    zk.create("/f", b"")
    mount.shows("f")
    lost = lose(z.DELETE)
    os.unlink(mount / "f")
    assert lost.wait(TIMEOUT) and zk.exists("/f") is None
    assert not (mount / "f").exists()


def test_rmdir(mount, zk, lose):
    zk.create("/d", None)
    mount.shows("d")
    lost = lose(z.DELETE)
    os.rmdir(mount / "d")
    assert lost.wait(TIMEOUT) and zk.exists("/d") is None


@pytest.mark.parametrize("is_applied", [False, True])
def test_unlock_of_an_open_file_is_completed_after_a_long_outage(new_mount, tap, zk, is_applied):
    """While NAME is open, rmdir of NAME.lock succeeds without a server, or SQLite would write on as the lock's holder."""
    zk.create("/db", b"rows")
    zk.create("/db.lock", None)
    mount = new_mount("impatient", hosts=tap.hosts, options=[SHORT_TIMEOUT])
    with open(mount / "db"):
        assert os.listdir(mount / "db.lock") == []
        tap.lose_answer(z.DELETE, before=not is_applied, then=lambda: setattr(tap, "reachable", False))
        os.rmdir(mount / "db.lock")
    assert (zk.exists("/db.lock") is None) == is_applied
    if is_applied:
        zk.create("/db.lock", None)
    tap.mend()
    if is_applied:
        mount.shows("db.lock")
        assert holds_for(1, lambda: zk.exists("/db.lock")), "that is the next holder's"
    else:
        wait_for("the lock is free", lambda: not zk.exists("/db.lock"))
        mount.sync()  # until it has the reply, an unmount would warn


@pytest.mark.parametrize("over", [False, True])
def test_rename(mount, zk, lose, over):
    zk.create("/f", b"value")
    if over:
        zk.create("/g", b"other")
        mount.read("g")
    mount.read("f")
    lost = lose(z.MULTI)
    os.rename(mount / "f", mount / "g")
    assert lost.wait(TIMEOUT) and zk.exists("/f") is None
    assert zk.get("/g")[0] == b"value" and zk.get("/g")[1].version == int(over)
    assert mount.read("g") == b"value" and not (mount / "f").exists()


def test_exchange(mount, zk, lose):
    zk.create("/f", b"F")
    zk.create("/g", b"G")
    mount.shows("f", "g")
    lost = lose(z.MULTI)
    rename2(mount / "f", mount / "g", 2)
    assert lost.wait(TIMEOUT) and (zk.get("/f")[0], zk.get("/g")[0]) == (b"G", b"F")
    assert (mount.read("f"), mount.read("g")) == (b"G", b"F")


@pytest.mark.apache_ci
def test_rename_of_a_tree(mount, zk, lose):
    for path, data in [("/d", None), ("/d/f", b"1"), ("/d/e", None), ("/d/e/g", b"2")]:
        zk.create(path, data)
    mount.shows("d/e/g")
    lost = lose(z.MULTI)
    os.rename(mount / "d", mount / "moved")
    assert lost.wait(TIMEOUT) and zk.exists("/d") is None and zk.get("/moved/e/g")[0] == b"2"


def test_scratch_file_gets_a_name(mount, zk, lose):
    mount.write("f~", b"value")
    lost = lose(z.MULTI)
    os.rename(mount / "f~", mount / "f")
    assert lost.wait(TIMEOUT) and zk.get("/f")[0] == b"value"


@pytest.mark.settings
def test_set_that_somebody_else_overwrote_before_it_was_read_back(bench, mount, zk, tap):
    """Ours may have come before theirs, or have failed because of it: nothing tells."""
    bench.expect_log(DROPPED_SAVE)
    zk.create("/f", b"old")
    mount.read("f")
    fd = os.open(mount / "f", os.O_WRONLY | os.O_TRUNC)
    os.write(fd, b"ours")
    lost = tap.lose_answer(z.SET_DATA, then=lambda: zk.set("/f", b"theirs"))
    fails_with(errno.EIO, os.close, fd)
    assert lost.wait(TIMEOUT) and zk.get("/f")[0] == b"theirs"
