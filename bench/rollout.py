# SPDX-License-Identifier: Apache-2.0
"""The ZooKeeper requests per host of a rollout by `zkfsctl follow --group`, as the group and `--parallel` grow."""
import contextlib
from typing import Any

from harness.bench import Bench
from harness.rollouts import Fleet
from harness.servers import Server
from markdown_table import table
from programs import say

# Hosts, and followers on each mount.
SIZES = [(10, 1), (100, 1), (1000, 10)]
# Hosts, each with a mount of its own, and the value of --parallel.
PARALLEL_SIZES = [(40, 1), (100, 1), (200, 1), (100, 10), (100, 20), (100, 50)]


def measure(bench: Bench, hosts: int, per_mount: int, has_cache: bool) -> float:
    name = f"{hosts}-{'cached' if has_cache else 'plain'}"
    server = Server(bench, "zkserver", f"server-{name}", maxClientCnxns=0, tickTime=2000).start()
    try:
        with contextlib.closing(Fleet(bench, server.hosts, has_cache, per_mount, name)) as fleet:
            fleet.grow(hosts)
            requests: float = fleet.roll_out()
            return requests
    finally:
        server.stop()


def bench_rollout(bench: Bench) -> list[dict[str, Any]]:
    rows: list[dict[str, Any]] = []
    for hosts, per_mount in SIZES:
        say(f"a rollout to {hosts} hosts")
        costs = {key: measure(bench, hosts, per_mount, key == "cached") for key in ("plain", "cached")}
        rows.append({"hosts": hosts, "mounts": hosts // per_mount, **costs})
    return rows


def describe_rollout(results: list[dict[str, Any]]) -> str:
    rows = [[f"{row['hosts']:,}", f"{row['mounts']:,}", f"{row['plain']:.0f}", f"{row['cached']:.0f}"] for row in results]
    text: str = table(["hosts", "mounts", "requests a host", "with `cache_dir=`"], rows)
    return text


def measure_parallel(bench: Bench, hosts: int, parallel: int) -> dict[str, float]:
    say(f"a rollout to {hosts} hosts, {parallel} at a time")
    name = f"{hosts}-by-{parallel}"
    server = Server(bench, "zkserver", f"server-{name}", maxClientCnxns=0, tickTime=2000).start()
    try:
        with contextlib.closing(Fleet(bench, server.hosts, name=name)) as fleet:
            fleet.grow(hosts, options=["--parallel", str(parallel), "--settle", "0", "--verify", "! grep -q bad"])
            start = fleet.requests() / hosts
            return {"hosts": hosts, "parallel": parallel, "start": start, "change": fleet.roll_out(), "rejected": fleet.take_back(b"bad")}
    finally:
        server.stop()


def bench_parallel(bench: Bench) -> list[dict[str, float]]:
    return [measure_parallel(bench, hosts, parallel) for hosts, parallel in PARALLEL_SIZES]


def describe_parallel(results: list[dict[str, float]]) -> str:
    rows = [[f"{row[key]:,.0f}" for key in ("hosts", "parallel", "start", "change", "rejected")] for row in results]
    text: str = table(["hosts", "`--parallel`", "requests a host, to start", "for a change", "for a rejected change and its rollback"], rows)
    return text
