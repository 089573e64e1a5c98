# SPDX-License-Identifier: Apache-2.0
# mypy: allow-untyped-calls
"""Sets on a large tree: what its snapshots add to each write, to the start after a crash, and to the disk."""
import statistics
from contextlib import suppress
from typing import Any

from harness.bench import Bench
from harness.large_tree import create_large_tree
from harness.servers import Server, mntr
from capacity import start_ms
from loads import load
from markdown_table import table
from programs import say
from sizing import cpu_seconds

ZNODES = 700_000
SETTINGS = {"preAllocSize": 65536, "tickTime": 2000}
COLUMNS = {"default": {}, "snapCount=100000": {"snapCount": 100_000}}
CONNECTIONS, DEPTH = 64, 16
SMALL_SETS = 500_000
# Enough for the purge to have begun, at the longest interval between snapshots.
LARGE_SETS = 4 * ZNODES
CRASHES = 7
TITLES = {
    "small_us": "CPU time of a set, nearly empty tree, us",
    "large_us": f"CPU time of a set, {ZNODES:,} znodes, us",
    "large_elapsed_us": "elapsed time for each of those, us",
    "disk_mb": "most disk space meanwhile, MB",
    "start_ms": "start after kill -9, median, ms",
    "slowest_start_ms": f"the slowest of {CRASHES}, ms",
    "replayed": "transactions that it replayed",
}


def disk_mb(server: Server) -> float:
    blocks = 0
    for path in server.data.rglob("*"):
        with suppress(FileNotFoundError):  # purged
            blocks += path.stat().st_blocks
    return blocks * 512 / 1e6


def write(server: Server, count: int) -> tuple[float, float, float]:
    """Sends at least count sets. Returns the CPU time and the elapsed time of each in us, and the most disk space in MB."""
    begin, sets, seconds, most_mb = cpu_seconds(server.process.pid), 0, 0.0, 0.0
    while sets < count:
        loaded = load(server, "set", CONNECTIONS, DEPTH, seconds=1)
        sets += loaded["count"]
        seconds += loaded["count"] / loaded["per_second"]
        most_mb = max(most_mb, disk_mb(server))
    return (cpu_seconds(server.process.pid) - begin) / sets * 1e6, seconds / sets * 1e6, most_mb


def crash(server: Server) -> tuple[float, int]:
    """Kills the server after some writes. Returns how long its start takes in ms, and the transactions that it replays."""
    write(server, 1)
    return start_ms(server), int(mntr(server).get("zk_sum_startup_txns_loaded", 0))


def measure(server: Server) -> dict[str, float]:
    """Returns the figures of TITLES, and kills the server."""
    figures = {"small_us": write(server, SMALL_SETS)[0]}
    create_large_tree(server, "/tree", ZNODES)
    write(server, ZNODES // 4)  # until the first snapshot of this tree has begun
    figures["large_us"], figures["large_elapsed_us"], figures["disk_mb"] = write(server, LARGE_SETS)
    starts = [crash(server) for _ in range(CRASHES)]
    figures["start_ms"] = statistics.median(ms for ms, _ in starts)
    figures["slowest_start_ms"], figures["replayed"] = max(starts)
    server.kill9()
    return figures


def bench_large_writes(bench: Bench) -> dict[str, Any]:
    """{column: figures}"""
    result = {}
    for number, (column, settings) in enumerate(COLUMNS.items()):
        say(f"sets on {ZNODES} znodes, {column}")
        result[column] = measure(Server(bench, "zkserver", f"server-{number}", **SETTINGS, **settings).start())
    return result


def describe_large_writes(result: dict[str, Any]) -> str:
    def cell(figure: float) -> str:
        return f"{figure:,.0f}" if figure >= 100 else f"{figure:.1f}"

    rows = [[title, *(cell(figures[key]) for figures in result.values())] for key, title in TITLES.items()]
    return table([f"zkserver, {CONNECTIONS} x {DEPTH} sets of 100 bytes in flight", *result], rows)
