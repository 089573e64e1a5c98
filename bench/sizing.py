# SPDX-License-Identifier: Apache-2.0
"""What a mount costs as its tree grows: requests, CPU time and memory of a walk, a reconnect, an expiry and a burst.
ZNODES='20000 50000' in the environment selects other sizes."""
import os
import re
import signal
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from harness import rawzk as z
from harness.bench import Bench
from harness.ensemble import freeze
from harness.large_tree import count_requests, create_all, create_large_tree
from harness.mounts import Mount
from harness.servers import Server
from harness.waiting import wait_for
from programs import say

SIZES = [int(size) for size in os.environ.get("ZNODES", "20000 200000 1000000").split()]
# The burst creates one znode for so many of the tree.
BURST_DIVISOR = 10
POLL_SECONDS = 0.05
STEP_SECONDS_MAX = 1800


def cpu_seconds(pid: int) -> float:
    """Of a process and its children, such as the event helper."""
    tasks = Path(f"/proc/{pid}/task").iterdir()
    children = [int(child) for task in tasks for child in (task / "children").read_text().split()]
    own = time.clock_gettime(~pid << 3 | 2)  # what clock_getcpuclockid(3) gives
    return own + sum(cpu_seconds(child) for child in children)


def memory_mb(pid: int, field: str) -> float:
    found = re.search(rf"{field}:\s+(\d+) kB", Path(f"/proc/{pid}/status").read_text())
    assert found
    return int(found[1]) * 1024 / 1e6


class Subject:
    """A mount and its server."""

    def __init__(self, bench: Bench, znodes: int) -> None:
        self.znodes = znodes
        self.server = Server(bench, "zkserver", f"server-{znodes}", tickTime=2000, preAllocSize=65536).start()
        create_large_tree(self.server, "/tree", znodes)
        with self.server.raw() as conn:
            create_all(conn, ["/burst"], None)
            conn.call(z.CLOSE)
        self.mount = Mount(bench, self.server.hosts, f"mnt-{znodes}").start()

    def wait_until_idle(self) -> None:
        """Mount.sync, with a longer timeout and fewer polls."""
        deadline = time.monotonic() + STEP_SECONDS_MAX
        wait_for("the mount is connected", lambda: self.mount.session()["server"] != "-", pause=POLL_SECONDS)
        while True:
            stats = self.mount.stats()
            if stats["zkfs_pending_requests"] == stats["zkfs_pending_events"] == 0:
                break
            assert time.monotonic() < deadline, stats
            time.sleep(POLL_SECONDS)
        self.mount.sync()

    def count_set_watches(self) -> int:
        return int(self.server.four_letter("mntr").partition("zk_op_count_set_watches\t")[2].split()[0])

    def walk(self) -> float:
        begin = time.monotonic()
        subprocess.run(["find", self.mount / "tree"], check=True, stdout=subprocess.DEVNULL)
        return begin

    def reconnect(self) -> float:
        session, server = self.mount.session_id(), self.server
        server.kill9()
        server.start()
        begin = time.monotonic()
        self.wait_until_idle()
        assert self.mount.session_id() == session
        return begin

    def expiry(self) -> float:
        session = self.mount.session_id()
        freeze(self.mount)
        wait_for("the session expires", lambda: f"{session:#x}" not in self.server.four_letter("dump"), pause=0.5)
        self.mount.process.signal(signal.SIGCONT)
        begin = time.monotonic()
        wait_for("there is a new session", lambda: self.mount.session_id() != session, pause=POLL_SECONDS)
        return begin

    def burst(self) -> float:
        """Another client fills a directory that a process has open."""
        count = self.znodes // BURST_DIVISOR
        directory = os.open(self.mount / "burst", os.O_RDONLY)
        assert os.listdir(directory) == []
        begin = time.monotonic()
        with self.server.raw() as conn:
            create_all(conn, [f"/burst/f{number}" for number in range(count)])
            conn.call(z.CLOSE)
        self.mount.shows(f"burst/f{count - 1}")
        self.wait_until_idle()
        os.close(directory)
        return begin

    def measure(self, step: Callable[[], float]) -> dict[str, float]:
        """step returns the time from which the mount had work to do."""
        pid, server_process = self.mount.process.pid, self.server.process
        Path(f"/proc/{pid}/clear_refs").write_text("5")  # resets VmHWM
        requests, cpu, set_watches = count_requests(self.mount), cpu_seconds(pid), self.count_set_watches()
        begin = step()
        self.wait_until_idle()
        seconds = time.monotonic() - begin
        if self.server.process is not server_process:
            set_watches = 0
        return {
            "requests": count_requests(self.mount) - requests + self.count_set_watches() - set_watches,
            "seconds": round(seconds, 2),
            "cpu_seconds": round(cpu_seconds(pid) - cpu, 3),
            "peak_mb": round(memory_mb(pid, "VmHWM")),
            "after_mb": round(memory_mb(pid, "VmRSS")),
        }


def bench_sizing(bench: Bench) -> dict[str, Any]:
    """{znodes: {step: figures}}; the steps of one size follow each other on one mount."""
    bench.expect_log(r" WARN +zkc ")
    rows: dict[str, Any] = {}
    for znodes in SIZES:
        subject = Subject(bench, znodes)
        rows[str(znodes)] = {}
        for step in (subject.walk, subject.reconnect, subject.expiry, subject.burst):
            say(f"{step.__name__}, {znodes} znodes")
            rows[str(znodes)][step.__name__] = subject.measure(step)
        subject.mount.unmount()
        subject.server.stop()
    return rows
