#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
# mypy: allow-untyped-calls
"""make bench-compare: this build beside another one of ours, figure by figure. Two runs of `make bench` differ by
more than most changes do. So each round starts both builds anew, and takes each figure of one right behind that
of the other, in an order that turns from round to round."""
import argparse
import statistics
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests" / "e2e"))

import capacity
import crowds
import ensembles
import large_writes
import mounts
from harness.bench import BIN, Bench
from harness.ensemble import Ensemble
from harness.large_tree import create_all, create_large_tree
from harness.mounts import Mount
from harness.servers import Server
from loads import JVM, SHAPES, load
from markdown_table import table
from programs import create_children, exit_status, run, say, scratch_bench
from rounds import figure, median_interval
from shells import Tree, run_commands
from sizing import cpu_seconds, memory_mb

# A title, and a cost: less is better.
Figures = Iterator[tuple[str, float]]
Pairs = dict[str, list[tuple[float, float]]]
CONFIDENCE = 0.9
LISTED_FILES, WALKED_ZNODES = 100_000, 50_000


class Build:
    """The programs in one folder, and what has been started of them."""

    def __init__(self, folder: Path, bench: Bench) -> None:
        self.folder, self.bench = folder, bench
        self.mounted = 0

    def server(self, kind: str = "zkserver", settings: dict[str, int] = capacity.SETTINGS) -> Server:
        server = Server(self.bench, kind, jvm=JVM, **settings)
        server.program = self.folder / "zkserver"
        return server.start()

    def ensemble(self) -> Ensemble:
        self.bench.expect_log(r" (WARN|ERROR) ")
        ensemble = Ensemble(self.bench, ("zkserver",) * 3, **ensembles.TICKS)
        for server in ensemble.servers:
            server.program = self.folder / "zkserver"
        return ensemble.start()

    @contextmanager
    def mount(self, server: Server) -> Iterator[Mount]:
        self.mounted += 1
        mount = Mount(self.bench, server.hosts, f"mnt{self.mounted}", program=self.folder / "zkfs").start()
        yield mount
        mount.unmount()


# ---- the figures ---------------------------------------------------------------------------------------


def latency_figures(title: str, latency: dict[str, float], since_us: float = 0) -> Figures:
    for part in ("p50", "p99"):
        yield f"{title}, {part} us", latency[f"{part}_us"] - since_us


def request_figures(server: Server, ops: str, shapes: list[Any], title: str = "{}") -> Figures:
    for op in ops.split():
        for shape, connections, depth in shapes:
            loaded = load(server, op, connections, depth)
            yield f"{title.format(op)}, {shape}, us a request", 1e6 / loaded["per_second"]
            yield from latency_figures(f"{title.format(op)}, {shape}", loaded)


def server_figures(build: Build) -> Figures:
    server = build.server()
    for watchers in crowds.WATCHERS:
        yield f"{watchers} watchers notified, us", run("zkfanout", server.port, watchers, crowds.CHANGES)["p50_us"]
    yield "a session, us", 1e6 / run("zkchurn", server.port, crowds.CLIENTS, crowds.SECONDS)["per_second"]
    yield from request_figures(server, "get exists children set mix create", SHAPES)


def capacity_figures(build: Build) -> Figures:
    server = build.server()
    empty = server.resident_bytes()
    made = capacity.fill(server)
    yield "bytes a znode, after creating them", (server.resident_bytes() - empty) / made
    yield "start, ms for a million znodes", capacity.start_ms(server) * 1e6 / made
    yield "bytes a znode, after a start", (server.resident_bytes() - empty) / made
    writes = capacity.write_under_snapshots(server)
    server.kill9()  # or its last snapshot would be in the other one's figure
    yield "set under snapshots, us a request", 1e6 / writes["sets_per_second"]
    yield from latency_figures("set under snapshots", {key.removeprefix("set_"): us for key, us in writes.items()})


def large_write_figures(build: Build) -> Figures:
    figures = large_writes.measure(build.server(settings=large_writes.SETTINGS))
    yield from ((large_writes.TITLES[key], figure) for key, figure in figures.items() if key != "replayed")


def ensemble_figures(build: Build) -> Figures:
    ensemble = build.ensemble()
    ensemble.leader().client().create("/failover")
    ensemble.leader().close_clients()
    yield "loss of the leader, ms", statistics.median(ensembles.failovers_ms(ensemble))
    yield from request_figures(ensemble.leader(), "set", SHAPES[:3], "3 servers, {}")


def mount_figures(kind: str, build: Build) -> Figures:
    server = build.server(kind)
    mounts.fill(server)
    with build.mount(server) as mount:
        for title, op, name, count, _ in mounts.CASES:
            yield from latency_figures(title, run("fsload", op, mount / name, count))
        mounts.warm_up_events(server, mount)
        for rate, seconds in mounts.RATES:
            told = run("rawload", server.port, "events", "/ev", mount / "ev", rate, seconds)
            assert told["inotify_lost"] == 0
            yield from latency_figures(f"an event behind the watch, {rate}/s", told["inotify"], told["watch"]["p50_us"])


def list_figures(kind: str, build: Build) -> Figures:
    server = build.server(kind)
    for count in mounts.SIZES:
        create_children(server, f"/d{count}", count)
        for title, op, path in (("cat among", "read", f"d{count}/n7"), ("list of", "list", f"d{count}")):
            with build.mount(server) as mount:
                first, again = mounts.first_and_again("fsload", op, mount / path)
            yield f"{title} {count}, first, ms", first / 1000
            yield f"{title} {count}, again, ms", again / 1000


def cost_figures(build: Build, server: Server, title: str, znodes: int, job: Callable[[Mount], object]) -> Figures:
    """Runs the job twice on a new mount."""
    figures = []
    with build.mount(server) as mount:
        daemon = mount.process.pid
        empty_mb = memory_mb(daemon, "VmRSS")
        for turn in ("first", "again"):
            before = cpu_seconds(daemon), cpu_seconds(server.process.pid)
            job(mount)
            figures.append((f"{title}, {turn}, the daemon's CPU time, ms", (cpu_seconds(daemon) - before[0]) * 1000))
            if turn == "first":
                server_ms = (cpu_seconds(server.process.pid) - before[1]) * 1000
                figures.append((f"{title}, the server's CPU time, ms", server_ms))
                figures.append((f"{title}, bytes a known znode", (memory_mb(daemon, "VmRSS") - empty_mb) * 1e6 / znodes))
    yield from figures


def walk_figures(kind: str, build: Build) -> Figures:
    def find(mount: Mount) -> None:
        subprocess.run(["find", mount / "tree"], check=True, stdout=subprocess.DEVNULL)

    server = build.server(kind)
    create_large_tree(server, "/tree", WALKED_ZNODES)
    if kind == "apache":
        list(cost_figures(build, server, "to warm up the JVM", WALKED_ZNODES, find))
    yield from cost_figures(build, server, f"find of {WALKED_ZNODES}", WALKED_ZNODES, find)


def large_list_figures(build: Build) -> Figures:
    server = build.server()
    with server.raw() as conn:  # in so few transactions that no snapshot runs during the listing
        create_all(conn, ["/d"], None)
        create_all(conn, [f"/d/n{number}" for number in range(LISTED_FILES)])
    title = f"list of {LISTED_FILES}"
    yield from cost_figures(build, server, title, LISTED_FILES, lambda mount: run("fsload", "list", mount / "d", 1))


def cli_figures(build: Build) -> Figures:
    server = build.server()
    for tree in Tree(0, 0), Tree(30, 1000), Tree(100, 10, rtt_ms=20):
        for title, cost in run_commands(server, [build.folder / "zkcli"], tree, ["ls -R", "export"]):
            yield f"{title}, elapsed, ms", cost.ms
            yield f"{title}, CPU time, ms", cost.cpu_ms


PARTS: dict[str, Callable[[Build], Figures]] = {
    "mounts": partial(mount_figures, "zkserver"),
    "lists": partial(list_figures, "zkserver"),
    "large-list": large_list_figures,
    "walks": partial(walk_figures, "zkserver"),
    "mounts-apache": partial(mount_figures, "apache"),
    "lists-apache": partial(list_figures, "apache"),
    "walks-apache": partial(walk_figures, "apache"),
    "cli": cli_figures,
    "server": server_figures,
    "capacity": capacity_figures,
    "writes": large_write_figures,
    "ensembles": ensemble_figures,
}

# ---- rounds --------------------------------------------------------------------------------------------


@contextmanager
def started(folder: Path, complaints: list[str]) -> Iterator[Build]:
    with scratch_bench(complaints) as bench:
        try:
            yield Build(folder, bench)
        finally:
            for process in bench.processes:
                if process.is_running():
                    process.kill9()


def compare(figures: Callable[[Build], Figures], before: Path, rounds: int, complaints: list[str]) -> Pairs:
    """{title: [(before, now) of each round]}"""
    pairs: Pairs = {}
    for number in range(rounds):
        turn = -1 if number % 2 else 1
        with started(before, complaints) as old, started(BIN, complaints) as new:
            for both in zip(*(figures(old), figures(new))[::turn], strict=True):
                (title, was), (_, now) = both[::turn]
                pairs.setdefault(title, []).append((was, now))
        say(f"round {number + 1} of {rounds}")
    return pairs


def range_of_median(values: list[float]) -> str:
    """Between which of the values the true median lies, with CONFIDENCE at least; empty if they are too few."""
    interval = median_interval(values, CONFIDENCE)
    return "{:.2f} to {:.2f}".format(*interval) if interval else ""


def rows(pairs: Pairs) -> Iterator[list[str]]:
    for title, costs in pairs.items():
        medians = [statistics.median(column) for column in zip(*costs)]
        ratios = [now / was for was, now in costs]
        yield [title, *map(figure, medians), f"{statistics.median(ratios):.2f}", range_of_median(ratios)]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("before", type=Path, metavar="FOLDER", help="that has the other build's programs")
    parser.add_argument("parts", nargs="*", metavar="PART", help=f"{', '.join(PARTS)}; default: all")
    parser.add_argument("--rounds", type=int, default=9, help="default: %(default)s")
    options = parser.parse_intermixed_args()
    if unknown := set(options.parts) - set(PARTS):
        parser.error(f"no such part: {', '.join(unknown)}")
    needed = ["zkserver", "zkfs", *(["zkcli"] if "cli" in (options.parts or PARTS) else [])]
    if missing := [name for name in needed if not (options.before / name).is_file()]:
        parser.error(f"there is no {missing[0]} in {options.before}")
    complaints: list[str] = []
    for part in options.parts or PARTS:
        pairs = compare(PARTS[part], options.before.resolve(), options.rounds, complaints)
        head = [f"{part}, {options.rounds} rounds", "before", "now", "now : before", f"with {CONFIDENCE:.0%}"]
        print(table(head, rows(pairs)), flush=True)
    return exit_status(complaints)


if __name__ == "__main__":
    sys.exit(main())
