# SPDX-License-Identifier: Apache-2.0
"""Invalidations, locks and registrations do not wait for the event helper."""
import fcntl
import os
import signal

import pytest

from harness.mounts import helper_of
from harness.waiting import wait_for

pytestmark = pytest.mark.threads


@pytest.mark.settings
def test_a_lock_holder_sees_every_change_while_no_event_is_raised(new_mount, zk):
    zk.create("/d", None)
    for name in "first", "deleted", "changed", "lock":
        zk.create(f"/d/{name}", b"old")
    mount = new_mount()
    directory = mount.watch("d")
    deleted = mount.watch("d/deleted")
    assert (mount / "d/changed").stat().st_size == 3
    assert not (mount / "d/new").exists()
    helper = helper_of(mount)
    os.kill(helper, signal.SIGSTOP)
    try:
        zk.set("/d/first", b"its event keeps the helper busy")
        zk.delete("/d/deleted")
        zk.set("/d/changed", b"longer")
        zk.create("/d/new", b"x")
        wait_for("the new name is visible", (mount / "d/new").exists)
        with open(mount / "d/lock") as lock, open(mount / "d/.zk/ephemeral/leader", "w"):
            fcntl.flock(lock, fcntl.LOCK_EX)
            assert not os.access(mount / "d/deleted", os.F_OK)
            assert (mount / "d/changed").stat().st_size == 6
            assert not directory.of("d/changed", "MODIFY")
            assert mount.stats()["zkfs_events_failed_total"] == 0
    finally:
        os.kill(helper, signal.SIGCONT)
    directory.wait("d/deleted", "DELETE")
    directory.wait("d/changed", "MODIFY")
    directory.wait("d/new", "CREATE")
    deleted.wait("d/deleted", "DELETE_SELF")
