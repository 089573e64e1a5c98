# SPDX-License-Identifier: Apache-2.0
"""A mount beside what it could be at best: tmpfs, a plain libfuse pass-through on tmpfs, and the same
operation by libzookeeper itself, and by a socket alone. Rounds alternate, the median of the rounds counts."""
import os
import shutil
import statistics
import subprocess
import tempfile
from pathlib import Path

from harness.mounts import Mount
from harness.waiting import wait_for
from loads import warm_up
from programs import BIN, create_children, run, say
from rounds import alternate

ROUNDS = 3
# title, operation of fsload, what it is done to, times; operation of the clients that is the same
CASES = [
    ("stat, hot", "stat", "hot", 5000, None),
    ("open + read + close, hot", "read", "hot", 5000, None),
    ("stat of an absent name", "absent", "nope", 5000, None),
    ("cat, cold", "each", "cold", 1000, ("get", "/hot")),
    ("save: open, write, close", "write", "hot", 500, ("set", "/hot")),
    ("create + close", "create", "made", 500, ("create", "/raw")),
    ("unlink", "unlink", "made", 500, ("delete", "/raw")),
]
CLIENTS = {"socket": "barecall", "library": "rawload"}
SIZES = [1_000, 10_000, 100_000]
RATES = [(1, 10), (100, 3), (1000, 3)]  # changes a second, seconds


class Passthrough:
    """A directory on tmpfs, and the same directory through the pass-through file system."""

    def __init__(self, bench):
        self.source = Path(tempfile.mkdtemp(prefix="zkfs-bench-", dir="/dev/shm"))
        self.path = bench.path("passthrough")
        self.bench, self.process = bench, None

    def fill(self, name, count):
        (self.source / name).mkdir()
        for number in range(count):
            (self.source / name / f"n{number}").write_bytes(b"v" * 100)

    def mount(self):
        self.path.mkdir(exist_ok=True)
        self.process = self.bench.spawn(
            [BIN / "passthrough", self.source, self.path], "passthrough"
        )
        wait_for("the pass-through is mounted", lambda: os.path.ismount(self.path))
        return self

    def unmount(self):
        subprocess.run(["umount", self.path], check=True)
        self.process.wait()

    def close(self):
        shutil.rmtree(self.source)


def fill(server):
    """Creates what CASES and the events are about."""
    for path, count in (("/ev", 500), ("/cold", 1000), ("/made", 500), ("/raw", 500)):
        create_children(server, path, count)
    server.client().create("/hot", b"v" * 100)
    server.close_clients()
    if server.kind == "apache":
        warm_up(server, ("get", "set"))


def bench_calls(roots, servers):
    """{title: {column: (p50, p99)}}, us."""
    rows = {}
    for title, op, name, count, raw in CASES:
        say(title)
        got = {}
        commands = {column: ("fsload", op, root / name) for column, root in roots.items()}
        for kind, server in servers.items() if raw else ():
            commands |= {f"{client} {kind}": (program, server.port, *raw) for client, program in CLIENTS.items()}
        for _, column in alternate(commands, ROUNDS if op in ("stat", "read", "absent", "write") else 1):
            got.setdefault(column, []).append(run(*commands[column], count))
        rows[title] = {
            column: [statistics.median(g[f] for g in runs) for f in ("p50_us", "p99_us")]
            for column, runs in got.items()
        }
    return rows


def first_and_again(program, *arguments):
    return [run(program, *arguments, 1)["p50_us"] for _ in range(2)]


def bench_lists(bench, passthrough, servers):
    """{title: {column: (first, again)}}, us, on new mounts: one file of a large directory, and the directory with an
    lstat of each entry."""
    rows = {}
    for count in SIZES:
        say(f"a directory of {count}")
        passthrough.fill(f"d{count}", count)
        for server in servers.values():
            create_children(server, f"/d{count}", count)
        for title, op, same, path in (
            (f"cat among {count}", "read", "get", f"d{count}/n7"),
            (f"list of {count}", "list", "list", f"d{count}"),
        ):
            row = rows[title] = {"tmpfs": first_and_again("fsload", op, passthrough.source / path)}
            passthrough.mount()
            row["passthrough"] = first_and_again("fsload", op, passthrough.path / path)
            passthrough.unmount()
            for kind, server in servers.items():
                for client, program in CLIENTS.items():
                    row[f"{client} {kind}"] = first_and_again(program, server.port, same, f"/{path}")
                mount = Mount(bench, server.hosts, f"mnt-{kind}-{op}-{count}").start()
                row[kind] = first_and_again("fsload", op, mount / path)
                mount.unmount()
    return rows


def warm_up_events(server, mount):
    """Lets the JVM compile the way of this mount's watches. The few events at one a second would never do that."""
    if server.kind == "apache":
        run("rawload", server.port, "events", "/cold", mount / "cold", 1000, 3)


def bench_events(mounts, servers):
    """{title: {kind: figures of rawload}}"""
    rows = {}
    for kind, server in servers.items():
        warm_up_events(server, mounts[kind])
    for rate, seconds in RATES:
        say(f"events at {rate} changes a second")
        rows[f"events at {rate}/s"] = {
            kind: run("rawload", server.port, "events", "/ev", mounts[kind] / "ev", rate, seconds)
            for kind, server in servers.items()
        }
    return rows


def bench_mounts(bench, servers):
    passthrough = Passthrough(bench)
    try:
        for server in servers.values():
            fill(server)
        for name, count in (("cold", 1000), ("made", 0)):
            passthrough.fill(name, count)
        (passthrough.source / "hot").write_bytes(b"v" * 100)
        passthrough.mount()
        mounts = {k: Mount(bench, s.hosts, f"mnt-{k}").start() for k, s in servers.items()}
        # Not tmpfs itself where names are made: the pass-through shows the same ones.
        calls = bench_calls({"passthrough": passthrough.path, **mounts}, servers)
        for title, op, name, count, _ in CASES:
            if op not in ("create", "unlink"):
                figures = run("fsload", op, passthrough.source / name, count)
                calls[title]["tmpfs"] = [figures["p50_us"], figures["p99_us"]]
        events = bench_events(mounts, servers)
        for mount in mounts.values():
            mount.unmount()
        passthrough.unmount()
        lists = bench_lists(bench, passthrough, servers)
    finally:
        passthrough.close()
    return {"calls_us": calls, "lists_us": lists, "events_us": events}
