# SPDX-License-Identifier: Apache-2.0
"""What a shell's saves cost: the round trips of a single one, and the requests of each one in a loop."""
import time
from functools import partial
from pathlib import Path
from typing import Any

from harness.bench import Bench
from harness.latency import Relay
from harness.mounts import Mount
from harness.servers import Server, mntr
from programs import say
from trips import creates, send, shell

LOOPS = 300
RTT_SECONDS = 0.02
PAUSE_SECONDS = 0.3  # longer than the mount reuses a server's answer

# $i counts the saves, and the files f and old$i exist.
COMMANDS = {
    "`echo > f`, one file": "echo $i >f",
    "`echo > f`, many files": "echo $i >old$i",
    "`echo >> f`": "echo $i >>f",
    "`echo > NEW`": "echo $i >new$i",
    "`cp local NEW`": 'cp "$source" new$i',
    "`echo > f.tmp; mv f.tmp f`": "echo $i >f.tmp; mv f.tmp f",
    "`cp local f.tmp; mv f.tmp f`": 'cp "$source" f.tmp; mv f.tmp f',
    "`cat f`, cached": "cat f",
}


def repeat(command: str, source: Path, first: int, count: int) -> str:
    return f'source="{source}"; i={first}; while [ $i -lt {first + count} ]; do {command}; i=$((i + 1)); done'


def count_requests(server: Server, mount: Mount, folder: str, script: str) -> int:
    """Includes the reads that renew watches afterwards."""

    def count(job: str) -> int:
        before = int(mntr(server)["zk_packets_received"])
        shell(job, mount / folder)
        mount.sync()
        return int(mntr(server)["zk_packets_received"]) - before

    mount.sync()
    return count(script) - count("true")


def measure(bench: Bench, server: Server, folder: str, command: str) -> dict[str, float]:
    source = bench.path("source")
    source.write_text("value\n")
    with Relay(server.port, RTT_SECONDS) as relay:
        mount = Mount(bench, relay.hosts).start()
        try:
            shell(f"ls -l; cat f; {repeat(command, source, 0, 1)}", mount / folder)
            mount.sync()
            time.sleep(PAUSE_SECONDS)
            single = relay.measure(partial(shell, repeat(command, source, 1, 1), mount / folder))
        finally:
            mount.unmount()
    mount = Mount(bench, server.hosts).start()
    try:
        shell(f"ls -l; cat f; {repeat(command, source, 2, 1)}", mount / folder)
        requests = count_requests(server, mount, folder, repeat(command, source, 3, LOOPS))
    finally:
        mount.unmount()
    return {"round_trips": single.round_trips, "requests": round(requests / LOOPS, 1)}


def bench_saves(bench: Bench) -> dict[str, Any]:
    """{command: figures}, in a directory of its own each."""
    server = Server(bench, "zkserver", "zkserver", tickTime=2000).start()
    rows = {}
    try:
        for number, (title, command) in enumerate(COMMANDS.items()):
            say(title)
            names = ["f", *(f"old{i}" for i in range(LOOPS + 3))]
            send(server.raw(), [creates([f"/d{number}"], [f"/d{number}/{name}" for name in names])])
            rows[title] = measure(bench, server, f"d{number}", command)
    finally:
        server.close_clients()
        server.stop()
    return rows
