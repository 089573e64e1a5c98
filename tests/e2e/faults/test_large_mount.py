# SPDX-License-Identifier: Apache-2.0
"""A mount that knows a large tree keeps its session through elections."""
import fcntl
import os

import pytest

from harness import rawzk as z
from harness.bench import BROKEN_LINE
from harness.ensemble import Ensemble
from harness.large_tree import count_requests, create_large_tree
from harness.mounts import Mount
from harness.scene import EXPECTED_LOG
from harness.waiting import wait_for

ZNODES = int(os.environ.get("LARGE_ZNODES", 200_000))
KILLS = int(os.environ.get("LARGE_KILLS", 100))
READS = "get|exists|children|get_acl"


def walk(bench):
    assert int(bench.sh("find holder/tree | wc -l")) > ZNODES


def server_of(mount, ensemble):
    def find():
        hosts = mount.session()["server"]
        return next((server for server in ensemble.running() if server.hosts == hosts), None)

    return wait_for("the mount is connected", find)


def kill_members(mount, ensemble, turn):
    """Kills and restarts one or two members, and returns how many."""
    first = ensemble.leader() if turn % 2 else server_of(mount, ensemble)
    first.kill9()
    if turn % 3:
        first.start(wait=False)
        return 1
    second = server_of(mount, ensemble)  # usually while the mount is restoring its watches
    second.kill9()
    first.start(wait=False)
    second.start(wait=False)
    return 2


@pytest.mark.long("a hundred elections with 200,000 znodes")
@pytest.mark.timeout(3600)
def test_lock_survives_member_kills(bench):
    bench.expect_log(*EXPECTED_LOG, BROKEN_LINE, r" WARN +zkc ")
    ensemble = Ensemble(bench, ["zkserver"] * 3).start()
    create_large_tree(ensemble.leader(), "/tree", ZNODES)
    ensemble.wait_until_applied()
    mount = Mount(bench, ensemble.hosts, "holder", ["session_timeout=30", "idle_time=0"]).start()
    rival = Mount(bench, ensemble.hosts, "rival", ["session_timeout=30"]).start()
    walk(bench)
    mount.write("job", b"v")
    rival.shows("job")
    with open(mount / "job", "rb", buffering=0) as locked:
        fcntl.flock(locked, fcntl.LOCK_EX)
        waiter = bench.spawn(["flock", rival / "job", "true"], "waiter")
        session = mount.session_id()
        mount.sync()

        kills = turn = rereads = unwatched = 0
        while kills < KILLS:
            if count_requests(mount, "unwatch") > unwatched + ZNODES // 100:  # the kernel has dropped inodes
                walk(bench)
                mount.sync()
                unwatched = count_requests(mount, "unwatch")
            reads = count_requests(mount, READS)
            kills += kill_members(mount, ensemble, turn)
            ensemble.wait_until_serving().wait_until_applied()
            mount.sync()
            rereads += count_requests(mount, READS) - reads
            name = f"tree/g{turn * 37 % (ZNODES // 1000)}/d{turn % 20}/f{turn % 49}"
            with ensemble.leader().raw() as conn:
                conn.ok(z.SET_DATA, z.set_body(f"/{name}", b"new"))
                conn.call(z.CLOSE)
            wait_for(f"the watch of {name} fires", lambda n=name: os.stat(mount / n).st_size == 3)
            mount.sync()
            assert mount.session_id() == session, f"after {kills} kills"
            assert os.pread(locked.fileno(), 1, 0) == b"v"
            assert waiter.is_running(), f"the lock was granted again after {kills} kills"
            turn += 1

        assert rereads < 50 * kills
    assert waiter.wait() == 0
    assert mount.unmount() == rival.unmount() == 0
    ensemble.close()
