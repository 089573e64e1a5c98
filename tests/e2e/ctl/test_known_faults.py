# SPDX-License-Identifier: Apache-2.0
"""The faults of zkfsctl in docs/known-faults.md that no other test shows. Each test asserts the faulty result."""
import fcntl

import pytest
from kazoo.security import OPEN_ACL_UNSAFE, make_acl

from harness.publishing import words_of
from harness.takeover import is_locked

pytestmark = pytest.mark.long("known faults")

LOCAL_ONLY = [make_acl("ip", "127.0.0.1", all=True)]


@pytest.fixture
def server_kind():
    return "zkserver"


@pytest.mark.parametrize("restricts_history, acl", [(False, OPEN_ACL_UNSAFE), (True, LOCAL_ONLY)], ids=["fault", "remedy"])
def test_deleted_file_returns_with_the_wider_acl_of_its_history(ctl, mount, new_mount, zk, restricts_history, acl):
    assert ctl.run(*words_of(mount), stdin="public").returncode == 0
    zk.set_acls("/conf", LOCAL_ONLY)
    if restricts_history:
        assert ctl.run(*words_of(mount), stdin="public").returncode == 0
    zk.delete("/conf")
    assert ctl.run(*words_of(new_mount("other")), stdin="secret").returncode == 0
    assert (zk.get("/conf")[0], zk.get_acls("/conf")[0]) == (b"secret", acl)


def test_lock_below_a_locked_parent_admits_a_second_holder(bench, ctl, new_mount, zk):
    zk.create("/job", b"")
    zk.delete(zk.create("/job/gone"))
    here, there = (new_mount(name, options=["lock_dir=/locks"]) for name in ("here", "there"))
    with open(there / "job") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        assert is_locked(here / "job")
        assert ctl.run("lock", here / "job/below", "--nonblock", "--", "true").returncode == 0
        assert ctl.run("lock", here / "job", "--nonblock", "--", "true").returncode == 0
