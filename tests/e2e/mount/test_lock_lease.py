# SPDX-License-Identifier: Apache-2.0
"""user.zk.lease: a quorum confirms a held lock."""
import errno
import fcntl
import os
import signal
import time

import pytest

from harness.takeover import replace
from harness.waiting import wait_for


@pytest.mark.own_server()  # on a shared one, the expiry of an earlier test's session would take a zxid
def test_lease_is_a_transaction_that_checks_the_lock(bench, mount, zk):
    bench.expect_log(" WARN +lock lost")
    (mount / "d").mkdir()
    with open(mount / "d/.zk/lock") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        fence = os.getxattr(lock.fileno(), "user.zk.fence").decode()
        before = zk.set("/", b"").mzxid
        assert os.getxattr(lock.fileno(), "user.zk.lease").decode() == f"{fence} {mount.session()['timeout_ms']}"
        assert zk.set("/", b"").mzxid == before + 2
        deletion = zk.transaction()  # the mount deletes the other entries once it misses one
        for entry in zk.get_children("/d"):
            deletion.delete(f"/d/{entry}")
        assert set(deletion.commit()) == {True}
        with pytest.raises(OSError) as lost:
            os.getxattr(lock.fileno(), "user.zk.lease")
        assert lost.value.errno == errno.ENODATA


@pytest.mark.own_server(tickTime=500)
@pytest.mark.parametrize("server_kind", ["zkserver"])
@pytest.mark.parametrize("takeover", [False, True])
def test_stopping_daemon_keeps_a_leased_lock_for_a_whole_session_timeout(new_mount, zk, takeover):
    zk.create("/f", b"")
    mount = new_mount(options=["session_timeout=4"])
    lock = os.open(mount / "f", os.O_RDONLY)
    fcntl.flock(lock, fcntl.LOCK_EX)
    leased = time.monotonic()
    os.getxattr(lock, "user.zk.lease")
    if takeover:
        replace(mount, "reload")
    mount.process.signal(signal.SIGTERM)
    wait_for("the lock is free", lambda: not zk.exists("/.zklock.f") or not zk.get_children("/.zklock.f"))
    assert time.monotonic() - leased > 3.9
    os.close(lock)
    assert mount.process.wait() == 0
