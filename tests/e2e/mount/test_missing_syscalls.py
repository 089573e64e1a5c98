# SPDX-License-Identifier: Apache-2.0
"""If a system call is missing, the programs name the call, the running kernel and the kernel that they need."""
import os

import pytest

from harness.bench import ZKFS, ZKSERVER
from harness.ports import free_port
from harness.seccomp import without
from harness.servers import Host
from harness.waiting import wait_for


@pytest.fixture
def server_kind():
    return "zkserver"


def message(call, kernel):
    return f"{call} is not available on this kernel (Linux {os.uname().release}); it needs Linux {kernel},"


@pytest.mark.parametrize("call, kernel, status", [("close_range", "5.9", 2), pytest.param("pidfd_open", "5.3", 32, marks=pytest.mark.slow)])
def test_daemon_does_not_start(bench, call, kernel, status):
    bench.path("mnt").mkdir()
    done = bench.run([*without(call), ZKFS, f"--embedded={bench.path('data')}", "mnt"], check=False)
    assert done.returncode == status and message(call, kernel) in done.stderr
    wait_for("no process is left", lambda: not bench.tagged_pids())


def test_flags_of_the_mount_cannot_change(bench, server, new_mount):
    bench.expect_log("mount_setattr is not available")
    mount = new_mount(options=["ro"], host=Host("127.0.0.1", without("mount_setattr")))
    wait_for("the warning", lambda: message("mount_setattr", "5.12") in mount.process.log())
    done = bench.run([*without("mount_setattr"), ZKFS, server.hosts, mount.path, "-o", "remount,rw"], check=False)
    assert done.returncode == 32 and message("mount_setattr", "5.12") in done.stderr


def test_server_cannot_be_stopped(bench):
    bench.path("zoo.cfg").write_text(f"dataDir={bench.path('data')}\nclientPort={free_port()}\nadmin.enableServer=false\n")
    bench.run([ZKSERVER, "start", "./zoo.cfg"])
    done = bench.run([*without("pidfd_open"), ZKSERVER, "stop", "./zoo.cfg"], check=False)
    bench.run([ZKSERVER, "stop", "./zoo.cfg"])
    assert done.returncode == 1 and message("pidfd_open", "5.3") in done.stderr
