# SPDX-License-Identifier: Apache-2.0
"""Measures how much memory a mount returns after it has evicted the znodes of a walk, and how long the eviction delays
other programs. A job runs under `zkfsctl lock` throughout, and must survive. ZNODES selects the sizes, as in sizing.py."""
import os
import subprocess
import time
from typing import Any

from harness.bench import BIN, Bench
from harness.large_tree import create_large_tree
from harness.mounts import Mount, metric
from harness.servers import Server, watches
from harness.waiting import wait_for
from programs import say
from sizing import SIZES, STEP_SECONDS_MAX, memory_mb

# The first round of eviction must not begin before the walk has ended, so idle_time= grows with the tree.
WALKED_PER_SECOND_MIN = 20_000
IDLE_SECONDS_MIN = 5
# The eviction is over when the server has fewer watches than this, and the last trim follows within SETTLE_SECONDS.
WATCHES_LEFT = 100
SETTLE_SECONDS = 5
PROBE_PAUSE_SECONDS = 0.005


def longest_read_seconds(descriptor: int, seconds: float) -> float:
    """Keeps reading an open file for that many seconds. The daemon answers each read, so a read waits while it stalls."""
    longest, end = 0.0, time.monotonic() + seconds
    while (begin := time.monotonic()) < end:
        assert os.pread(descriptor, 1, 0) == b"v"
        longest = max(longest, time.monotonic() - begin)
        time.sleep(PROBE_PAUSE_SECONDS)
    return longest


def wait_for_eviction(server: Server, mount: Mount) -> float:
    """Returns the longest time that a read has taken meanwhile, in seconds."""
    deadline, longest = time.monotonic() + STEP_SECONDS_MAX, 0.0
    with open(mount / "probe", "rb", buffering=0) as probe:
        while watches(server) >= WATCHES_LEFT:
            assert time.monotonic() < deadline, "the mount does not evict its znodes"
            longest = max(longest, longest_read_seconds(probe.fileno(), SETTLE_SECONDS))
        return max(longest, longest_read_seconds(probe.fileno(), SETTLE_SECONDS))


def measure(bench: Bench, server: Server, znodes: int) -> dict[str, float]:
    idle_seconds = max(IDLE_SECONDS_MIN, znodes // WALKED_PER_SECOND_MIN)
    mount = Mount(bench, server.hosts, f"mnt-{znodes}", [f"idle_time={idle_seconds}"]).start()
    mount.write("probe", b"v")
    mount.write("lock", b"v")
    started = bench.path(f"started-{znodes}")
    command = ["sh", "-c", 'touch "$0" && exec sleep infinity', started]
    job = bench.spawn([BIN / "zkfsctl", "lock", mount / "lock", "--", *command], f"job-{znodes}")
    wait_for("the job has the lock", started.exists)

    pid = mount.process.pid
    before_mb = memory_mb(pid, "VmRSS")
    subprocess.run(["find", mount / "tree"], check=True, stdout=subprocess.DEVNULL)
    walked_mb = memory_mb(pid, "VmRSS")
    assert metric(mount, "zkfs_inodes") > znodes, "the eviction began before the walk had ended"
    longest_seconds = wait_for_eviction(server, mount)
    evicted_mb = memory_mb(pid, "VmRSS")

    assert job.is_running(), f"the job under the lock was ended: {job.log()}"
    job.terminate()
    mount.unmount()
    return {"before_mb": before_mb, "walked_mb": walked_mb, "evicted_mb": evicted_mb, "longest_read_ms": longest_seconds * 1000}


def bench_eviction(bench: Bench) -> dict[str, Any]:
    """Returns {znodes: figures}."""
    rows = {}
    for znodes in SIZES:
        say(f"eviction, {znodes} znodes")
        server = Server(bench, "zkserver", f"server-{znodes}", tickTime=2000, preAllocSize=65536).start()
        create_large_tree(server, "/tree", znodes)
        rows[str(znodes)] = measure(bench, server, znodes)
        server.stop()
    return rows
