# SPDX-License-Identifier: Apache-2.0
"""From a save to the start of the reload on many hosts: `zkfsctl follow`, each on a mount of its own, beside
`etcdctl watch -- COMMAND`. Both run the same command, which reports through a pipe. The rounds alternate."""
import base64
import http.client
import json
import os
import select
import time
from collections.abc import Callable
from typing import Any

from harness.bench import Bench
from harness.ctl import ZKFSCTL
from harness.mounts import Mount
from harness.servers import Server
from harness.waiting import TIMEOUT, wait_for
from markdown_table import table
from programs import say
from rivals import start_etcd, version
from rounds import alternate, paired_ratio, spread

HOSTS = 100
ROUNDS = 30
PAUSE_SECONDS = 0.3


class Reloads:
    """A named pipe, into which each reload writes one byte."""

    def __init__(self, bench: Bench, name: str) -> None:
        path = bench.path(name)
        os.mkfifo(path)
        self.fd = os.open(path, os.O_RDWR)
        self.command = ["sh", "-c", f"echo >{path}"]

    def times(self, seconds: float = TIMEOUT) -> list[float]:
        """When each host reported, or fewer if none has for so long."""
        found: list[float] = []
        while len(found) < HOSTS and select.select([self.fd], [], [], seconds)[0]:
            found += [time.monotonic()] * len(os.read(self.fd, HOSTS))
        return found

    def measure(self, save: Callable[[bytes], object], value: bytes) -> list[float]:
        time.sleep(PAUSE_SECONDS)
        begin = time.monotonic()
        save(value)
        times = self.times()
        assert len(times) == HOSTS
        return [(at - begin) * 1000 for at in times]


def start_etcd_watchers(bench: Bench, reloads: Reloads) -> Callable[[bytes], object]:
    """Returns what saves a value."""
    _, address = start_etcd(bench)
    connection = http.client.HTTPConnection(address)

    def save(value: bytes) -> bool:
        body = {"key": base64.b64encode(b"conf").decode(), "value": base64.b64encode(value).decode()}
        connection.request("POST", "/v3/kv/put", json.dumps(body))
        return b"revision" in connection.getresponse().read()

    for _ in range(HOSTS):
        bench.spawn(["etcdctl", "--endpoints", address, "watch", "conf", "--", *reloads.command], "etcdctl")
    wait_for("all watch", lambda: save(b"0") and len(reloads.times(2)) == HOSTS)
    return save


def bench_follow(bench: Bench) -> dict[str, Any]:
    say(f"{HOSTS} followers, and as many etcdctl")
    server = Server(bench, "zkserver", maxClientCnxns=0, tickTime=2000).start()
    mounts = [Mount(bench, server.hosts, f"host{number}").start() for number in range(HOSTS + 1)]
    ours, theirs = Reloads(bench, "ours"), Reloads(bench, "theirs")
    first = len(bench.processes)
    try:
        mounts[0].write("conf", b"first")
        for mount in mounts[1:]:
            bench.spawn([ZKFSCTL, "follow", mount / "conf", "--debounce", "0", "--", *ours.command], "zkfsctl")
        assert len(ours.times()) == HOSTS
        sides = {
            "zkfsctl follow": (ours, lambda value: mounts[0].write("conf", value)),
            f"etcdctl watch {version(bench, 'etcdctl')}": (theirs, start_etcd_watchers(bench, theirs)),
        }
        rounds: dict[str, list[list[float]]] = {name: [] for name in sides}
        for number, name in alternate(sides, ROUNDS):
            reloads, save = sides[name]
            rounds[name].append(reloads.measure(save, b"value %d" % number))
    finally:
        for process in reversed(bench.processes[first:]):
            process.terminate()
        for mount in mounts:
            mount.unmount()
        server.stop()
        os.close(ours.fd)
        os.close(theirs.fd)
    places = {"first": 0, "median": HOSTS // 2, "last": HOSTS - 1}
    return {
        name: {key: [times[at] for times in found] for key, at in places.items()}
        for name, found in rounds.items()
    }


def describe_follow(results: dict[str, Any]) -> str:
    ours, theirs = results.values()
    rows = [[f"the {key} host", spread(ours[key]), spread(theirs[key]), paired_ratio(ours[key], theirs[key])] for key in ours]
    text: str = table([f"ms from the save to the reload, {HOSTS} hosts, {ROUNDS} rounds", *results, "ratio"], rows)
    return text
