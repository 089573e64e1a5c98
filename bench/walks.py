# SPDX-License-Identifier: Apache-2.0
"""What a walk through a mount costs the ensemble: requests, bytes and watches, the first time and again."""
import re
import subprocess
import sys
import time
from typing import Any

from harness import rawzk as z
from harness.bench import Bench
from harness.mounts import Mount
from harness.servers import Server, mntr
from traffic import Connections

COMMANDS = {
    "find": "find . > /dev/null",
    "find -ls": "find . -ls > /dev/null",
    "du": "du -s --apparent-size . > /dev/null",
    "grep -r": "grep -r nothing . || true",
}
# 20,000 znodes each: a few large directories, and many small ones in one another.
WIDE = [f"d{folder}" for folder in range(20)], 999
DEEP = [f"a{a}" for a in range(12)], 8
DEEP[0].extend([f"a{a}/b{b}" for a in range(12) for b in range(12)])
DEEP[0].extend([f"a{a}/b{b}/c{c}" for a in range(12) for b in range(12) for c in range(14)])
TREES = {"wide": WIDE, "deep": DEEP}


def create_tree(server: Server, root: str, folders: list[str], files: int) -> None:
    conn = server.raw()
    conn.ok(z.CREATE, z.create_body(root, None))
    for folder in folders:
        conn.request(z.CREATE, z.create_body(f"{root}/{folder}", None))
        for number in range(files):
            conn.request(z.CREATE, z.create_body(f"{root}/{folder}/f{number}", b"v" * 100))
        for _ in range(files + 1):
            assert conn.answer().err == 0
    conn.close()


def requests(server: Server, mount: Mount) -> dict[str, int]:
    """The mount's, so far, by kind. Only the server counts setWatches."""
    text = (mount / ".zk/stats").read_text()
    found = re.findall(r'zkfs_zookeeper_requests_total\{op="(\w+)"\} (\d+)', text)
    return {op: int(count) for op, count in [*found, ("set_watches", mntr(server)["zk_op_count_set_watches"])]}


def walk(server: Server, mount: Mount, folder: str, command: str) -> dict[str, Any]:
    connections = Connections(server)
    before, passed, begin = requests(server, mount), connections.total(), time.monotonic()
    subprocess.run(["sh", "-c", command], cwd=mount / folder, check=True)
    seconds = time.monotonic() - begin
    asked = {op: count - before[op] for op, count in requests(server, mount).items() if count > before[op]}
    return {
        "requests": sum(asked.values()),
        "kinds": asked,
        "kilobytes": (connections.total() - passed) // 1000,
        "watches": int(mntr(server)["zk_watch_count"]),
        "ms": round(seconds * 1000),
    }


def bench_walks(bench: Bench, servers: dict[str, Server]) -> dict[str, Any]:
    """{tree: {command: [first, again]}}, on a new mount each."""
    server = servers["zkserver"]
    rows: dict[str, Any] = {}
    for tree, (folders, files) in TREES.items():
        create_tree(server, f"/{tree}", folders, files)
        rows[tree] = {"znodes": 1 + len(folders) * (files + 1)}
        for title, command in COMMANDS.items():
            print(f"    {title}, {tree} ...", file=sys.stderr, flush=True)
            mount = Mount(bench, server.hosts, f"mnt-{tree}-{title.replace(' ', '')}").start()
            rows[tree][title] = [walk(server, mount, tree, command) for _ in range(2)]
            mount.unmount()
    return rows
