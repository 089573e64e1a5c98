#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""make bench: our server beside Apache's server and Redis, a mount on each ZooKeeper server beside a
plain pass-through file system and the raw client, and three of ours beside three of Apache's, in one run on
one machine. Absolute numbers mean little, the ratio in one run does: rounds alternate between the servers, so
that a busy moment hits all.

    bench.py [--out FOLDER] [--busy] [PART ...]     parts: server crowds readers capacity writes metrics mounts walks trips
                                                    saves fleet sizing eviction follow rollout publish directories locks secured
                                                    parallel shells tree ensembles outages;
                                                    all without one

Writes FOLDER/bench.json, RESULTS.md and the plots; what an earlier run has measured of other parts is kept.
The machine must be idle before and after each part, or that part is not saved."""
import argparse
import json
import os
import subprocess
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests" / "e2e"))

import apache
from capacity import bench_capacity
from crowds import bench_crowds
from directories import bench_directories
from ensembles import bench_ensembles
from eviction import bench_eviction
from fleet import bench_fleet
from follow import bench_follow
from idle import require_idle
from large_value import bench_large_value
from large_writes import bench_large_writes
from loads import JVM, Redis, bench_servers
from locks import bench_locks
from metrics import bench_metrics
from mounts import bench_mounts
from outages import bench_outages
from programs import apache_version, exit_status, scratch_bench
from publish import bench_publish
from report import write_report
from rollout import bench_parallel, bench_rollout
from saves import bench_saves
from secured import bench_secured
from shells import bench_shells
from sizing import bench_sizing
from trips import bench_trips
from walks import bench_walks
from whole_tree import bench_whole_tree
from harness.bench import REPO
from harness.servers import Server


def bench_single(bench, servers):
    redis = Redis(bench)
    try:
        rows = bench_servers(servers, ("get", "set"), redis=redis)
    finally:
        redis.stop()
    return rows + bench_servers(servers, ("exists", "children", "create", "mix"))


def new_server(bench, kind, name):
    return Server(bench, kind, name, jvm=JVM, preAllocSize=65536, tickTime=2000)


def rivals(bench):
    return {side: apache.configure(new_server(bench, kind, side), side) for side, kind in apache.SIDES.items()}


def packaged(bench):
    """What a mount is measured on: zkserver, and Debian's Apache server."""
    return {kind: new_server(bench, kind, kind) for kind in ("zkserver", "apache")}


def on_servers(new_servers, measure):
    """measure(bench, servers) with those of new_servers(bench)."""

    def run(bench):
        servers = {}
        try:
            for side, server in new_servers(bench).items():
                servers[side] = server.start()
            return measure(bench, servers)
        finally:
            for server in servers.values():
                server.close_clients()
                server.stop()

    return run


PARTS = {
    "server": on_servers(rivals, bench_single),
    "crowds": on_servers(rivals, lambda _, servers: bench_crowds(servers)),
    "readers": bench_large_value,
    "capacity": bench_capacity,
    "writes": bench_large_writes,
    "metrics": bench_metrics,
    "mounts": on_servers(packaged, bench_mounts),
    "walks": on_servers(packaged, bench_walks),
    "trips": bench_trips,
    "saves": bench_saves,
    "fleet": on_servers(packaged, bench_fleet),
    "sizing": bench_sizing,
    "eviction": bench_eviction,
    "follow": bench_follow,
    "rollout": bench_rollout,
    "parallel": bench_parallel,
    "publish": bench_publish,
    "directories": bench_directories,
    "locks": bench_locks,
    "secured": bench_secured,
    "shells": bench_shells,
    "tree": bench_whole_tree,
    "ensembles": bench_ensembles,
    "outages": bench_outages,
}
PARTS_WITH_THE_NEWEST_APACHE = {"server", "crowds", "capacity", "ensembles"}


def machine():
    model = [
        line.partition(": ")[2]
        for line in Path("/proc/cpuinfo").read_text().splitlines()
        if line.startswith("model name")
    ]
    commit = subprocess.run(
        ["git", "describe", "--always", "--dirty"], cwd=REPO, capture_output=True, text=True
    ).stdout.strip()
    java = subprocess.run(["java", "--version"], capture_output=True, text=True).stdout.split()[:2]
    return {
        "apache": f"ZooKeeper {apache_version()} on {' '.join(java)}",
        "processors": f"{os.cpu_count()} x {model[0] if model else os.uname().machine}",
        "kernel": os.uname().release.partition("-")[0],
        "commit": commit,
        "date": time.strftime("%Y-%m-%d"),
    }


def main():
    parser = argparse.ArgumentParser(description=__doc__.partition("\n\n")[0])
    parser.add_argument("parts", nargs="*", metavar="PART", help=f"{', '.join(PARTS)}; default: all")
    parser.add_argument("--out", type=Path, default=REPO / "build" / "bench", metavar="FOLDER")
    parser.add_argument("--busy", action="store_true", help="measure on a busy machine too, and say so in the results")
    options = parser.parse_args()
    if unknown := set(options.parts) - set(PARTS):
        parser.error(f"no such part: {', '.join(unknown)}")
    options.out.mkdir(parents=True, exist_ok=True)
    saved = options.out / "bench.json"
    results = json.loads(saved.read_text()) if saved.exists() else {}
    here = machine()  # before anything is written here, which would make the commit a dirty one
    if not options.parts or results.get("machine", here)["processors"] == here["processors"]:
        results["machine"] = here  # otherwise the heading still describes the parts that are kept
    complaints = []
    if not options.busy:
        require_idle()
    for part in options.parts or PARTS:
        with scratch_bench(complaints) as bench:
            # Through JSON, as a later run will find it.
            results[part] = json.loads(json.dumps(PARTS[part](bench)))
        if not options.busy:
            require_idle()
        remark = ", on a machine that may have been busy" if options.busy else ""
        remark += f", on {here['processors']}" if results["machine"] != here else ""
        remark += f", beside {apache.describe()}" if part in PARTS_WITH_THE_NEWEST_APACHE else ""
        results.setdefault("commits", {})[part] = here["commit"] + remark
        saved.write_text(json.dumps(results, indent=1) + "\n")
    write_report(results, options.out)
    print((options.out / "RESULTS.md").read_text())
    return exit_status(complaints)


if __name__ == "__main__":
    sys.exit(main())
