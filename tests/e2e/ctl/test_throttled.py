# SPDX-License-Identifier: Apache-2.0
"""A request that an overloaded server answers with THROTTLEDOP was not applied, so the mount sends it again."""
import errno
import fcntl
import os
import random
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness import rawzk
from harness.files import fails_with
from harness.throttling import ThrottlingTap
from harness.waiting import wait_for

pytestmark = pytest.mark.threads


@pytest.fixture
def tap(bench, server):
    bench.expect_log(" WARN +read a background read was refused")
    tap = ThrottlingTap(bench, server.port)
    yield tap
    tap.close()


@pytest.fixture
def server_kind():
    return "zkserver"


def nth_request(number):
    """Throttles only this request, counted from 0."""
    seen = []
    return lambda op: seen.append(op) or len(seen) == number + 1


def throttle_each_request_in_turn(tap, action):
    """Calls action(number) until it makes fewer requests than that."""
    for number in range(1000):
        before = tap.throttled
        tap.throttles = nth_request(number)
        action(number)
        if tap.throttled == before:
            break
    assert 2 < number < 999


@pytest.mark.parametrize("name", ["file", "directory"])
def test_free_lock_is_granted_whichever_request_is_throttled(tap, new_mount, ctl, zk, name):
    mount = new_mount(hosts=tap.hosts)

    def lock(number):
        zk.create(f"/{number}", b"" if name == "file" else None)
        mount.shows(str(number))
        done = ctl.run("lock", mount / str(number), "--nonblock", "--", "true")
        assert (done.returncode, done.stderr) == (0, "")

    throttle_each_request_in_turn(tap, lock)


def test_item_is_consumed_once_whichever_request_is_throttled(tap, new_mount, ctl, zk):
    mount = new_mount(hosts=tap.hosts)
    (mount / "queue").mkdir()
    consumer = ctl.start("consume", mount / "queue", "--", "sh", "-c", "cat >>done")
    items = []

    def consume(number):
        items.append(str(number))
        name = zk.create("/queue/item-", b"%d\n" % number, sequence=True)
        wait_for("the item is removed", lambda: not zk.exists(name))

    throttle_each_request_in_turn(tap, consume)
    assert ctl.lines("done") == items and consumer.is_running()


def test_files_are_written_whichever_request_is_throttled(tap, new_mount, zk):
    mount = new_mount(hosts=tap.hosts)

    def write(number):
        (mount / f"{number}").mkdir()
        mount.write(f"{number}/a", b"1")
        mount.write(f"{number}/a", b"2")
        os.rename(mount / f"{number}/a", mount / f"{number}/b")
        assert zk.get_children(f"/{number}") == ["b"] and zk.get(f"/{number}/b")[0] == b"2"

    throttle_each_request_in_turn(tap, write)


def test_concurrent_programs_notice_no_throttling(tap, new_mount, ctl, zk):
    """Their requests overtake each other."""
    mount = new_mount(hosts=tap.hosts)
    (mount / "queue").mkdir()
    draws = random.Random(1)
    tap.throttles = lambda op: draws.random() < 0.2

    def work(name):
        for turn in range(8):
            mount.write(name, b"%d" % turn)
            with open(mount / name) as file:
                fcntl.flock(file, fcntl.LOCK_EX)
            done = ctl.run("enqueue", mount / "queue", stdin=name)
            assert (done.returncode, done.stderr) == (0, "")

    with ThreadPoolExecutor(4) as pool:
        list(pool.map(work, "abcd"))
    tap.throttles = lambda op: False
    assert [zk.get(f"/{name}")[0] for name in "abcd"] == [b"7"] * 4
    assert len(list((mount / "queue").glob("[!.]*"))) == 4 * 8


def test_lasting_overload_is_a_timeout_and_no_taken_lock(tap, new_mount, zk):
    zk.create("/f", b"")
    mount = new_mount(hosts=tap.hosts, options=["timeout=2"])
    with open(mount / "f") as file:
        tap.throttles = lambda op: op in (rawzk.MULTI, rawzk.CREATE_CONTAINER)
        fails_with(errno.ETIMEDOUT, fcntl.flock, file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        tap.throttles = lambda op: False
    assert 2 < tap.throttled < 50
