# SPDX-License-Identifier: Apache-2.0
"""Callers that are hard or impossible to inspect in /proc."""
import fcntl
import signal
import sys

import pytest

from harness.servers import LOOPBACK
from harness.waiting import NO_ZNODE, wait_for

WAITER = """
import fcntl, os, sys
os.setgroups(range(1500000000, 1500000000 + int(sys.argv[3])))
getattr(fcntl, sys.argv[2])(open(sys.argv[1], "r+"), fcntl.LOCK_EX)
"""

OWN_PID_NAMESPACE = ("unshare", "--pid", "--fork", "--kill-child")


def queue_length(zk):
    return sum(len(zk.get_children(f"/d/{name}")) for name in zk.get_children("/d"))


@pytest.mark.parametrize("call", ["flock", "lockf"])
@pytest.mark.parametrize(
    "prefix, groups",
    [
        pytest.param((), 400, id="400-groups"),
        pytest.param((), 65536, id="65536-groups"),
        pytest.param(
            OWN_PID_NAMESPACE, 0, id="pid-0", marks=pytest.mark.no_sanitizer("LeakSanitizer needs its own /proc")
        ),
    ],
)
def test_killed_lock_waiter_exits(bench, zk, new_mount, call, prefix, groups):
    zk.create("/d/f", b"x", makepath=True)
    there = new_mount("there")
    here = new_mount("here", host=LOOPBACK._replace(prefix=prefix))
    with open(there / "d/f", "r+") as held:
        getattr(fcntl, call)(held, fcntl.LOCK_EX)
        waiter = bench.spawn([sys.executable, "-c", WAITER, here / "d/f", call, groups], "waiter")
        wait_for("the waiter is queued", lambda: queue_length(zk) == 2, ignoring=NO_ZNODE)
        assert waiter.kill9() == -signal.SIGKILL
        wait_for("the waiter has left the queue", lambda: queue_length(zk) == 1, ignoring=NO_ZNODE)
