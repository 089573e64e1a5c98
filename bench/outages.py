# SPDX-License-Identifier: Apache-2.0
"""From the failure of a server to a mount's next write, on three of ours and on three of Apache's. One mount only
writes. The other also runs `zkfsctl lock`, whose confirmations make it leave a silent server sooner. Each round has a new
ensemble, because zkserver waits longer for a leader after each one that it has replaced."""
import contextlib
import itertools
import statistics
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from ensembles import TICKS
from harness.bench import Bench
from harness.ctl import Ctl
from harness.ensemble import SILENT_LEADER_SESSION_S, SILENT_LEADER_TICK, Ensemble, freeze
from harness.mounts import Mount
from harness.servers import Server
from harness.waiting import wait_for
from loads import JVM
from markdown_table import table
from programs import say

KINDS = ("zkserver", "apache")
ROUNDS = 3
DEFAULT_SESSION_S = 10
# The servers' settings, the session timeout, and the faults.
SETUPS = [
    (TICKS, DEFAULT_SESSION_S, ["killed follower", "frozen follower", "frozen leader", "follower of a frozen leader"]),
    ({**TICKS, **SILENT_LEADER_TICK}, SILENT_LEADER_SESSION_S, ["frozen leader, settings for Apache"]),
]


def mount_on(bench: Bench, ensemble: Ensemble, server: Server, name: str, session_s: int) -> Mount:
    """A mount picks one of its addresses at random."""
    while True:
        mount = Mount(bench, ensemble.hosts, name, [f"session_timeout={session_s}"]).start()
        if mount.session()["server"] == server.hosts:
            return mount
        mount.unmount()


def next_write_ms(mount: Mount, begin: float) -> float:
    wait_for("a write succeeds", lambda: (mount / mount.name).write_text(str(begin)), ignoring=[OSError])
    return (time.monotonic() - begin) * 1000


def measure(bench: Bench, ensemble: Ensemble, fault: str, session_s: int) -> list[float]:
    """Returns the times of the plain mount and of the one with a lock."""
    server = ensemble.leader() if "leader" in fault else ensemble.followers()[0]
    used = ensemble.followers()[0] if fault.startswith("follower of") else server
    mounts = [mount_on(bench, ensemble, used, name, session_s) for name in ("plain", "locking")]
    ctl = Ctl(bench)
    try:
        for mount in mounts:
            next_write_ms(mount, 0)
        job = ctl.start("lock", mounts[1] / "lock", "--", "sh", "-c", "echo running; exec sleep 600")
        wait_for("the job runs", lambda: "running" in job.log())
        begin = time.monotonic()
        if "killed" in fault:
            server.kill9()
        else:
            freeze(server)
        with ThreadPoolExecutor() as pool:
            return list(pool.map(lambda mount: next_write_ms(mount, begin), mounts))
    finally:
        if server.process.is_running():
            server.kill9()
        ctl.close()
        for mount in mounts:
            mount.unmount()


def bench_outages(bench: Bench) -> dict[str, Any]:
    bench.expect_log(r" (WARN|ERROR) ")
    result: dict[str, Any] = {}
    for settings, session_s, faults in SETUPS:
        for kind, fault in itertools.product(KINDS, faults):
            say(f"{fault}, {kind}")
            rounds = []
            for _ in range(ROUNDS):
                ensemble = Ensemble(bench, (kind,) * 3, name=f"{kind}{len(bench.processes)}-", jvm=JVM, **settings)
                with contextlib.closing(ensemble):
                    ensemble.start()
                    rounds.append(measure(bench, ensemble, fault, session_s))
            result.setdefault(fault, {})[kind] = [statistics.median(times) for times in zip(*rounds)]
    return result


def describe_outages(result: dict[str, Any]) -> str:
    rows = [[fault, *(f"{ms:,.0f}" for kind in KINDS for ms in times[kind])] for fault, times in result.items()]
    head = ["the mount's server, to the next write; median, ms", "zkserver", "with a lock", "Apache", "with a lock"]
    text: str = table(head, rows)
    return text
