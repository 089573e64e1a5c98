# SPDX-License-Identifier: Apache-2.0
"""The commands that read or write a whole tree: export, import, export of a past state, and verify."""
import json
import shutil
import subprocess
from typing import Any

from harness.bench import ZKCLI, ZKSERVER, Bench
from harness.servers import Server
from markdown_table import table
from programs import create_children, say

DIRECTORIES = 1000
FILES = 1000
SETTINGS = {"tickTime": 2000, "preAllocSize": 65536}


def measure(bench: Bench, *argv: object) -> dict[str, float]:
    usage = bench.path("usage")
    timed = ["/usr/bin/time", "--output", usage, "--format", "[%e, %U, %S, %M]", *argv]
    subprocess.run([str(word) for word in timed], check=True, stdout=subprocess.DEVNULL)
    seconds, user, system, peak_kib = json.loads(usage.read_text())
    return {"seconds": seconds, "cpu_seconds": user + system, "peak_mb": peak_kib * 1024 / 1e6}


def bench_whole_tree(bench: Bench) -> dict[str, Any]:
    say(f"a tree of {DIRECTORIES * FILES} znodes")
    source, copy, target = (Server(bench, "zkserver", name, **SETTINGS) for name in ("source", "copy", "target"))
    source.start()
    create_children(source, "/tree", 0)
    for number in range(DIRECTORIES):
        create_children(source, f"/tree/d{number}", FILES)
    source.stop()
    shutil.copytree(source.data, copy.data, dirs_exist_ok=True)
    for server in (source, copy, target):
        server.start()
    file = bench.path("tree.jsonl")
    past = (ZKSERVER, "export", "--at=0s")
    commands: dict[str, tuple[object, ...]] = {
        "`zkcli export`": (ZKCLI, "-server", source.hosts, "export", "-file", file, "/tree"),
        "`zkcli import`": (ZKCLI, "-server", target.hosts, "import", "-file", file, "/tree"),
        "`zkserver export --at=0s`, one directory": (*past, "/tree/d0", source.config),
        "`zkserver export --at=0s`, the whole tree": (*past, "/tree", source.config),
        "`zkserver verify` of two servers": (ZKSERVER, "verify", source.hosts, copy.hosts),
    }
    results = {title: measure(bench, *argv) for title, argv in commands.items()}
    for server in (source, copy, target):
        server.stop()
    return results


def describe_whole_tree(results: dict[str, Any]) -> str:
    rows = [
        [title, f"{row['seconds']:.1f}", f"{row['cpu_seconds']:.1f}", f"{row['peak_mb']:.0f}"]
        for title, row in results.items()
    ]
    head = [f"{DIRECTORIES * FILES:,} znodes of 100 bytes", "elapsed, s", "CPU time, s", "peak memory, MB"]
    text: str = table(head, rows)
    return text
