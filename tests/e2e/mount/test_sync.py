# SPDX-License-Identifier: Apache-2.0
"""Mount.sync(), the barrier that other tests rely on. Nothing here waits in any other way."""
import os
import signal
import threading
import time

import pytest

from harness.mounts import helper_of
from harness.timeouts import expire
from harness.tree import create_children

pytestmark = [pytest.mark.threads, pytest.mark.watches]


@pytest.mark.parametrize("obstacle", ["none", "network", "disconnect", "expiry", "helper", "watcher"])
def test_all_earlier_changes_are_delivered(server, tap, new_mount, zk, obstacle):
    create_children(server, "/d", 2)
    mount = new_mount(hosts=tap.hosts)
    on_event = (lambda _: time.sleep(0.1)) if obstacle == "watcher" else None
    watcher = mount.watch("d", events=["close_write", "delete"], on_event=on_event)
    assert mount.read("d/n0") == b"0"
    if obstacle == "network":
        tap.delay = 0.05
    elif obstacle == "disconnect":
        tap.cut()
    elif obstacle == "expiry":
        expire(server, tap, mount)
    elif obstacle == "helper":
        helper = helper_of(mount)
        os.kill(helper, signal.SIGSTOP)
        threading.Timer(0.3, os.kill, [helper, signal.SIGCONT]).start()
    zk.set("/d/n0", b"changed")
    zk.delete("/d/n1")
    zk.create("/d/n2", b"new")
    tap.mend()
    mount.sync()
    assert sorted(watcher.story()) == ["d/n0:CLOSE,CLOSE_WRITE", "d/n1:DELETE", "d/n2:CLOSE,CLOSE_WRITE"]
    assert {path.name: path.read_bytes() for path in (mount / "d").iterdir()} == {"n0": b"changed", "n2": b"new"}


def test_reads_that_a_timer_defers_are_awaited(server, tap, new_mount, zk):
    """After a reconnect a large directory is rescanned in batches, with no request in flight between them."""
    create_children(server, "/d", 500)
    mount = new_mount(hosts=tap.hosts, options=["child_watches=50"])
    watcher = mount.watch("d", events=["modify"])
    mount.sync()
    tap.cut()
    zk.set("/d/n99", b"the last in name order")
    tap.mend()
    mount.sync()
    assert watcher.story() == ["d/n99:MODIFY"]
