# SPDX-License-Identifier: Apache-2.0
"""Many mounts that watch one large directory: what each costs its server while nothing happens, for a change
and for a new name, and when all of them come back at once."""
import re
import statistics
import time
from pathlib import Path
from typing import Any

from harness import rawzk as z
from harness.bench import Bench
from harness.inotify import Inotify
from harness.mounts import Mount
from harness.servers import Server
from harness.waiting import wait_for
from programs import create_children, say
from traffic import Connections, watches

MOUNTS = 100
FILES = 5000
CHANGES = 20
CALM_SECONDS = 2
SETTLE_SECONDS = 60  # until the watches of single files are removed


def anonymous_kb(server: Server) -> int:
    """Of its memory, what is no file."""
    status = Path(f"/proc/{server.process.pid}/status").read_text()
    found = re.search(r"RssAnon:\s+(\d+) kB", status)
    assert found
    return int(found[1])


def processor_us(pid: int) -> float:
    """That all its threads have used."""
    threads = Path(f"/proc/{pid}/task").iterdir()
    return sum(int((t / "schedstat").read_text().split()[0]) for t in threads) / 1000


def helpers_us(pid: int) -> float:
    """The same of a daemon's children, of which the event helper is one."""
    children = Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
    return sum(processor_us(int(child)) for child in children)


class Fleet:
    def __init__(self, bench: Bench, server: Server) -> None:
        self.bench, self.server = bench, server
        self.connections = Connections(server)
        self.mounts: list[Mount] = []
        self.watchers: list[Inotify] = []

    def grow(self, count: int) -> None:
        """By so many mounts, each with a watcher of the large directory."""
        names = [f"{self.server.name}-{len(self.mounts) + n}" for n in range(count)]
        new = [Mount(self.bench, self.server.hosts, name).start() for name in names]
        root = new[0].path.parent
        self.watchers.append(Inotify(self.bench, root, [m / "d" for m in new], ["create", "close_write"]))
        self.mounts += new
        self.settle()

    def heard(self, flag: str) -> list[Any]:
        return [seen for watcher in self.watchers for seen in watcher.of_kind(flag)]

    def settle(self) -> None:
        """Until each directory has one watch, and the rest of the tree some more, and it stays so."""
        few, calm = 5 * len(self.mounts), time.monotonic()
        until = calm + SETTLE_SECONDS
        while time.monotonic() < calm + CALM_SECONDS:
            assert calm < until, f"{watches(self.server)} watches are left"
            time.sleep(0.1)
            calm = time.monotonic() if watches(self.server) > few else calm

    def cost(self) -> tuple[int, float, float, float]:
        """So far: bytes, and the processor's time of the server, of the mounts' daemons and of their helpers."""
        daemons = sum(processor_us(m.process.pid) for m in self.mounts)
        helpers = sum(helpers_us(m.process.pid) for m in self.mounts)
        return self.connections.total(), processor_us(self.server.process.pid), daemons, helpers

    def close(self) -> None:
        for watcher in self.watchers:
            watcher.stop()
        for mount in self.mounts:
            mount.unmount()


def bench_changes(fleet: Fleet, flag: str, change: Any) -> dict[str, float]:
    """change(client, number) is what all are to hear of."""
    client, count = fleet.server.client(), len(fleet.mounts)
    told, heard = [], len(fleet.heard(flag))
    before = fleet.cost()
    for number in range(CHANGES):
        change(client, number)
        begin, heard = time.monotonic(), heard + count
        wait_for("all have heard", lambda h=heard: len(fleet.heard(flag)) >= h)
        told.append(max(seen.at for seen in fleet.heard(flag)) - begin)
        time.sleep(0.2)
    used = [(b - a) / CHANGES / count for a, b in zip(before, fleet.cost())]
    return {
        "bytes": used[0],
        "server_us": used[1],
        "mount_us": used[2],
        "helper_us": used[3],
        "all_told_ms": statistics.median(told) * 1000,
    }


def bench_return(fleet: Fleet) -> dict[str, float]:
    """Kills the server, and measures from its start until every mount has announced a new write. Counting the connections
    would not do, because a server accepts them long before it has restored their watches."""
    before, count = fleet.connections.total(), len(fleet.mounts)
    heard = len(fleet.heard("CLOSE_WRITE")) + count
    fleet.server.kill9()
    begin = time.monotonic()
    fleet.server.start()
    with fleet.server.raw() as conn:
        conn.ok(z.SET_DATA, z.set_body("/d/n0", b"after the restart"))
        conn.call(z.CLOSE)
    wait_for("all have heard", lambda: len(fleet.heard("CLOSE_WRITE")) >= heard)
    back = max(seen.at for seen in fleet.heard("CLOSE_WRITE")) - begin
    assert all(mount.read("d/n0") == b"after the restart" for mount in fleet.mounts)
    time.sleep(3)  # the watches of single files are removed later, over some minutes
    server_us = processor_us(fleet.server.process.pid)
    passed = fleet.connections.total() - before
    return {"ms": back * 1000, "bytes": passed / count, "server_us": server_us / count}


def bench_fleet(bench: Bench, servers: dict[str, Server]) -> dict[str, Any]:
    """{kind: figures for each mount}"""
    result = {}
    for kind, server in servers.items():
        say(f"{MOUNTS} mounts of {kind}")
        create_children(server, "/d", FILES)
        fleet = Fleet(bench, server)
        empty = anonymous_kb(server)
        fleet.grow(MOUNTS)
        result[kind] = {
            "mounts": MOUNTS,
            "files": FILES,
            # With the room that the watches of single files have taken for a moment. A JVM's memory tells nothing of that.
            "server_kb": (anonymous_kb(server) - empty) / MOUNTS if kind == "zkserver" else None,
            "set": bench_changes(fleet, "CLOSE_WRITE", lambda c, n: c.set(f"/d/n{n}", b"new")),
            "create": bench_changes(fleet, "CREATE", lambda c, n: c.create(f"/d/new{n}", b"new")),
            "return": bench_return(fleet),
        }
        fleet.close()
    return result
