# SPDX-License-Identifier: Apache-2.0
"""The option empty_wait= holds back the write events of another client's new empty file."""
import os

import pytest

from harness.mounts import metric
from harness.servers import NEVER_MS
from harness.takeover import PATIENT, replace
from harness.waiting import wait_for

FOR_EVER = "empty_wait=3600"
EVENTS = ["create", "close_write", "move", "delete"]
CREATE, CLOSE_WRITE = "CREATE", "CLOSE,CLOSE_WRITE"


def create_empty(mount, zk, *names):
    for name in names:
        zk.create(f"/{name}", b"")
    mount.sync()


def test_empty_file_raises_its_write_events_at_once_by_default(mount, zk):
    watcher = mount.watch("", events=EVENTS)
    create_empty(mount, zk, "flag")
    assert watcher.kinds("flag") == [CREATE, CLOSE_WRITE]


@pytest.mark.settings
@pytest.mark.apache_ci
def test_write_events_follow_the_first_save(new_mount, zk):
    mount = new_mount(options=[FOR_EVER])
    watcher = mount.watch("", events=EVENTS)
    create_empty(mount, zk, "new")
    zk.create("/full", b"bytes")
    mount.sync()
    assert (watcher.kinds("new"), watcher.kinds("full")) == ([CREATE], [CREATE, CLOSE_WRITE])
    assert metric(mount, 'zkfs_events_raised_total{kind="empty_created"}') == 1
    zk.set("/new", b"bytes")
    mount.sync()
    assert watcher.kinds("new") == [CREATE, CLOSE_WRITE]
    zk.set("/new", b"")  # only a new file waits
    mount.sync()
    assert watcher.kinds("new") == [CREATE, CLOSE_WRITE, CLOSE_WRITE]


@pytest.mark.own_server(maxSessionTimeout=NEVER_MS)
def test_held_events_survive_a_crash_and_end_with_the_option(bench, new_mount, zk):
    mount = new_mount(options=[*PATIENT, FOR_EVER])
    watcher = mount.watch("", events=EVENTS)
    create_empty(mount, zk, "flag", "deleted", "renamed", "saved")
    replace(mount, "kill")
    mount.sync()
    assert not watcher.of_kind("CLOSE_WRITE")
    zk.delete("/deleted")
    os.rename(mount / "renamed", mount / "elsewhere")
    mount.write("saved", b"bytes")
    mount.sync()
    mount.options.remove(FOR_EVER)
    mount.take_over()
    mount.sync()
    assert watcher.kinds("flag") == [CREATE, CLOSE_WRITE]
    assert watcher.kinds("deleted") == [CREATE, "DELETE"]
    assert watcher.kinds("renamed") + watcher.kinds("elsewhere") == [CREATE, "MOVED_FROM", "MOVED_TO"]
    assert watcher.kinds("saved") == [CREATE, CLOSE_WRITE]


def test_file_that_stays_empty_raises_its_events_when_the_time_is_over(new_mount, zk):
    mount = new_mount(options=["empty_wait=100ms"])
    watcher = mount.watch("", events=EVENTS)
    zk.create("/flag", b"")
    wait_for(watcher.story, lambda: watcher.kinds("flag") == [CREATE, CLOSE_WRITE])
    assert metric(mount, 'zkfs_events_raised_total{kind="empty_created"}') == 1
