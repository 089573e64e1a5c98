# SPDX-License-Identifier: Apache-2.0
"""From a save to the start of the reload on many hosts: `zkfsctl follow`, each on a mount of its own, beside
`etcdctl watch -- COMMAND`. Both run the same command, which reports through a pipe. The rounds alternate."""
import base64
import http.client
import json
import os
import select
import statistics
import time
from collections.abc import Callable
from typing import Any

from harness.bench import Bench
from harness.ctl import ZKFSCTL
from harness.mounts import Mount
from harness.ports import free_port
from harness.servers import Server
from harness.waiting import TIMEOUT, wait_for
from markdown_table import table
from programs import say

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


def start_etcd(bench: Bench, reloads: Reloads) -> Callable[[bytes], object]:
    """Returns what saves a value."""
    port, peer = free_port(), f"http://127.0.0.1:{free_port()}"
    url = f"http://127.0.0.1:{port}"
    addresses = ["--listen-client-urls", url, "--advertise-client-urls", url, "--listen-peer-urls", peer]
    cluster = ["--initial-advertise-peer-urls", peer, "--initial-cluster", f"default={peer}"]
    bench.spawn(["etcd", "--data-dir", bench.path("etcd"), *addresses, *cluster], "etcd")
    connection = http.client.HTTPConnection("127.0.0.1", port)

    def save(value: bytes) -> bool:
        body = {"key": base64.b64encode(b"conf").decode(), "value": base64.b64encode(value).decode()}
        connection.request("POST", "/v3/kv/put", json.dumps(body))
        return b"revision" in connection.getresponse().read()

    wait_for("etcd serves", lambda: bench.run(["etcdctl", "--endpoints", url, "put", "conf", "0"], check=False).returncode == 0)
    for _ in range(HOSTS):
        bench.spawn(["etcdctl", "--endpoints", url, "watch", "conf", "--", *reloads.command], "etcdctl")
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
            "zkfsctl": (ours, lambda value: mounts[0].write("conf", value)),
            "etcdctl": (theirs, start_etcd(bench, theirs)),
        }
        rounds: dict[str, list[list[float]]] = {name: [] for name in sides}
        for number in range(ROUNDS):
            for name, (reloads, save) in sides.items():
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
        name: {key: statistics.median(times[at] for times in found) for key, at in places.items()}
        for name, found in rounds.items()
    }


def describe_follow(results: dict[str, Any]) -> str:
    rows = [[f"the {key} host", *(f"{results[name][key]:.1f}" for name in ("zkfsctl", "etcdctl"))] for key in results["zkfsctl"]]
    text: str = table([f"ms from the save to the reload, {HOSTS} hosts", "zkfsctl follow", "etcdctl watch"], rows)
    return text
