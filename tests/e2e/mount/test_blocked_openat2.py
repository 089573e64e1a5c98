# SPDX-License-Identifier: Apache-2.0
"""A mount whose seccomp filter denies openat2 still serves current files, and warns once that it raises no events."""
import errno

import pytest

from harness.mounts import metric
from harness.seccomp import without
from harness.servers import Host
from harness.waiting import wait_for

WARNING = "openat2 is not available"


@pytest.fixture
def server_kind():
    return "zkserver"


@pytest.mark.parametrize("error", ["ENOSYS", "EPERM"])
def test_lost_events_get_one_warning(bench, zk, new_mount, error):
    bench.expect_log(WARNING)
    zk.create("/d/f", b"old", makepath=True)
    mount = new_mount(host=Host("127.0.0.1", without("openat2", getattr(errno, error))))
    assert mount.read("d/f") == b"old"
    assert WARNING not in mount.process.log()
    for value in b"new", b"newer":
        zk.set("/d/f", value)
        mount.sync()
        assert mount.read("d/f") == value
    assert metric(mount, "zkfs_events_failed_total") >= 2
    wait_for("the warning is written", lambda: WARNING in mount.process.log())
    assert mount.process.log().count(WARNING) == 1
