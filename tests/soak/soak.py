#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""make soak: an ensemble under a load that never ends up anywhere. Sessions come, move to another server and
go, in order or not; watches are left and fire; nodes are written, made and deleted; snapshots are taken and
purged. Memory and descriptors of each server are printed over time, and must not grow once the first quarter
is over."""
import argparse
import random
import shutil
import statistics
import sys
import tempfile
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "e2e"))

from harness import rawzk as z
from harness.bench import Bench
from harness.ensemble import Ensemble
from harness.waiting import wait_for

NODES = 500
SAMPLES = 40
# What the median of the last quarter may be above that of the second.
MEMORY_GROWTH, MEMORY_SLACK, DESCRIPTOR_SLACK = 0.05, 1 << 20, 10


class Load:
    """One round is a session that comes, and some of the others' doings."""

    def __init__(self, servers, rng, kept=40):
        self.servers, self.rng, self.kept = servers, rng, kept
        self.sessions = []
        self.rounds = 0

    def prepare(self):
        conn = self.servers[0].raw()
        for path in ("/soak", "/soak/members", "/soak/nodes"):
            conn.ok(z.CREATE, z.create_body(path))
        for number in range(NODES):
            conn.ok(z.CREATE, z.create_body(self.node(number), b"x"))
        conn.close()

    @staticmethod
    def node(number):
        return f"/soak/nodes/{number:04}"

    def any_node(self):
        return self.node(self.rng.randrange(NODES))

    def open(self, **fields):
        conn = z.RawConn(self.rng.choice(self.servers).port)
        conn.session = conn.connect(timeout=2000, **fields)
        return conn

    def come(self):
        conn = self.open()
        conn.ok(z.CREATE, z.create_body("/soak/members/m-", flags=3))
        conn.ok(z.GET_CHILDREN, z.watched("/soak/members", True))
        for _ in range(5):
            conn.ok(z.GET_DATA, z.watched(self.any_node(), True))
        conn.ok(z.ADD_WATCH, z.jstr(self.any_node()) + z.jint(self.rng.randrange(2)))
        self.sessions.append(conn)

    def work(self, conn):
        value = self.rng.randbytes(self.rng.randrange(2000))
        conn.ok(z.SET_DATA, z.set_body(self.any_node(), value))
        path = conn.ok(z.CREATE, z.create_body("/soak/passing-", value, flags=2))
        conn.ok(z.DELETE, z.jstr(path) + z.jint(-1))

    def move(self, conn):
        """To another server, without a word to the old one."""
        conn.close()
        old = conn.session
        conn = self.open(session=old.session, password=old.password)
        if conn.session and conn.session.session:
            conn.call(z.SET_WATCHES, z.set_watches_body(0, data=[self.any_node()]), xid=-8)
            self.sessions.append(conn)
        else:
            conn.close()  # it has expired meanwhile

    def go(self, conn):
        if self.rng.random() < 0.7:
            conn.call(z.CLOSE)
        conn.close()

    def round(self):
        self.rounds += 1
        self.come()
        self.work(self.sessions[-1])
        if len(self.sessions) > self.kept:
            oldest = self.sessions.pop(0)
            (self.move if self.rng.random() < 0.3 else self.go)(oldest)

    def end(self):
        for conn in self.sessions:
            self.go(conn)


class Record:
    """What each server takes up, over time."""

    def __init__(self, servers):
        self.servers, self.begin = servers, time.monotonic()
        self.memory = {s: [] for s in servers}
        self.descriptors = {s: [] for s in servers}
        print("  minute   rounds  " + "".join(f"{s.name:>10} MiB  fds" for s in servers) + "  files")

    def sample(self, rounds):
        cells = []
        for server in self.servers:
            self.memory[server].append(server.resident_bytes())
            self.descriptors[server].append(server.descriptors())
            cells.append(f"{self.memory[server][-1] / (1 << 20):14.1f}"
                         f"{self.descriptors[server][-1]:5}")
        files = sum(1 for s in self.servers for _ in (s.data / "version-2").iterdir())
        minute = (time.monotonic() - self.begin) / 60
        print(f"{minute:8.1f} {rounds:8}  {''.join(cells)}{files:7}", flush=True)

    def growth(self):
        """Texts about what has grown."""
        found = []
        for server in self.servers:
            for what, samples, slack, share in (
                ("bytes of memory", self.memory[server], MEMORY_SLACK, MEMORY_GROWTH),
                ("descriptors", self.descriptors[server], DESCRIPTOR_SLACK, 0),
            ):
                quarter = len(samples) // 4
                early = statistics.median(samples[quarter : 2 * quarter])
                late = statistics.median(samples[-quarter:])
                if late > early * (1 + share) + slack:
                    found.append(f"{server.name}: {what} went from {early:.0f} to {late:.0f}")
        return found


def soak(ensemble, minutes, rate, seed):
    load = Load(ensemble.servers, random.Random(seed))
    load.prepare()
    record = Record(ensemble.servers)
    end = record.begin + 60 * minutes
    for sample in range(1, SAMPLES + 1):
        until = record.begin + 60 * minutes * sample / SAMPLES
        while (now := time.monotonic()) < until:
            load.round()
            time.sleep(max(0, now + 1 / rate - time.monotonic()))
        record.sample(load.rounds)
    assert time.monotonic() >= end
    load.end()
    wait_for("all sessions are over", lambda: not ensemble.servers[0].raw().ok(
        z.GET_CHILDREN, z.watched("/soak/members")), pause=0.5)
    ensemble.assert_equal_trees()
    return record.growth()


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--minutes", type=float, default=60)
    parser.add_argument("--rate", type=float, default=50, help="rounds a second")
    parser.add_argument("--servers", type=int, default=3)
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args()
    folder = Path(tempfile.mkdtemp(prefix="zkfs-soak-"))
    bench = Bench("soak", folder / "run")
    bench.expect_log("a sync of the transaction log took")  # other work on this machine
    # Little that fills slowly, so that what grows is a leak.
    ensemble = Ensemble(bench, ["zkserver"] * options.servers, snapCount=2000, commitLogCount=500,
                        preAllocSize=1024)
    try:
        ensemble.start()
        problems = soak(ensemble, options.minutes, options.rate, options.seed)
    finally:
        ensemble.close()
        complaints = bench.close()
        shutil.rmtree(folder, ignore_errors=True)
    for problem in problems + complaints:
        print(problem)
    print("soak:", "FAILED" if problems or complaints else "nothing has grown")
    return int(bool(problems or complaints))


if __name__ == "__main__":
    sys.exit(main())
