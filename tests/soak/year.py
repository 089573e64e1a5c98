#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""make soak: what operators do to an ensemble within a year, one thing after the other in a random order, while
clients and a mount work on. Nothing that was acknowledged may be lost, and nobody may be told what a single
correct server could not have said."""
import argparse
import os
import random
import shutil
import sys
import tempfile
import threading
import time
from pathlib import Path
from types import SimpleNamespace

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "e2e"))

from harness import history as h
from harness import workload as w
from harness.bench import ZKSERVER, Bench
from harness.certificates import Authority
from harness.members import Filed, everybody_has
from harness.mounts import Mount
from harness.ports import free_port
from harness.scene import EXPECTED_LOG, check, make_registers
from harness.servers import LOOPBACK
from harness.waiting import NO_FILE, OFFLINE, TIMEOUT, wait_for

SPARE = 7  # members that there may be in turn
EXPECTED = (
    *EXPECTED_LOG,
    r" WARN +zkc (connection lost|cannot connect|no server|session expired)",
    r" WARN +net election connection",
    r" WARN +zab server\.\d+ rejoined with a log up to \S+, but had acknowledged \S+: its data directory",
    r" WARN +store \S+ has no database, and this server is not to begin an empty one",
)


class Reader:
    """Creates files in a mount and reads the registers there, and remembers what it is told."""

    def __init__(self, mount):
        self.mount, self.ops, self.saws = mount, [], []
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._thread.start()

    def _run(self):
        number = 0
        while not self._stop.wait(0.05):
            number += 1
            self._create(f"{w.PLAIN_PARENT}/mount-{number:06}", f"by the mount {number}")
            for path in w.REGISTERS:
                self._read(path)

    def _create(self, path, value):
        begin = time.monotonic()
        try:
            with open(f"{self.mount.path}{path}", "x", encoding="ascii") as file:
                file.write(value)
        except OSError:
            return  # nothing was promised
        now = time.monotonic()
        self.ops.append(h.Op("mount", h.CREATE, path, begin, now, value=value))

    def _read(self, path):
        """One version, if it has not changed meanwhile."""
        file = f"{self.mount.path}{path}"
        try:
            before = os.getxattr(file, "user.zk.version")
            value = Path(file).read_text(encoding="ascii")
            after = os.getxattr(file, "user.zk.version")
        except OSError:
            return
        if before == after:
            self.saws.append(h.Saw("mount", 0, path, value, int(after)))

    def stop(self):
        self._stop.set()
        self._thread.join(TIMEOUT)
        assert not self._thread.is_alive(), "a call on the mount does not come back"


class Year:
    """Servers 1 to SPARE, of whom some are members."""

    def __init__(self, bench, seed):
        bench.expect_log(*EXPECTED)
        self.bench, self.random = bench, random.Random(seed)
        self.authority = Authority(bench.path("certificates"))
        stores = self.authority.stores("ssl.quorum", self.authority.make("server"))
        self.ensemble = Filed(
            bench,
            ["zkserver"] * SPARE,
            sslQuorum="true",
            sslQuorumReloadCertFiles="true",
            syncLimit=25,
            maxSessionTimeout=10000,
            snapCount=2000,
            preAllocSize=64,
            **stores,
        )
        self.members = [1, 2, 3]
        self.ensemble.start_some(self.members, self.members)
        self.begin = time.monotonic()

    # ---- who watches ----------------------------------------------------------------------------

    def open(self):
        """Clients that go to any of the servers."""
        admin = self.client()
        make_registers(admin)
        admin.stop()
        self.clients = [
            w.Client(
                self.bench,
                SimpleNamespace(name=f"c{number}", prefix=()),
                self.ensemble.servers[number:] + self.ensemble.servers[:number],
                f"{self.random.random()}",
                library,
                session_s=8.0,
            )
            for number, library in enumerate(w.PROGRAMS)
        ]
        hosts = ",".join(server.hosts for server in self.ensemble.servers)
        self.mount = Mount(self.bench, hosts, "mnt").start()
        self.reader = Reader(self.mount)
        w.wait_for_writes(self.clients, 0)

    def close(self):
        """Everything that they were told, against itself and against the tree."""
        self.reader.stop()
        for client in self.clients:
            client.rest()
        for client in self.clients:
            wait_for(f"{client.name} rests", client.owns)
        tree = self.ensemble.assert_equal_trees()
        end = {p: h.State(tree[p][0].decode(), tree[p][1].version) for p in w.REGISTERS}
        wait_for("the mount shows the end", lambda: all(
            self.mount.read(path[1:]).decode() == state.value for path, state in end.items()), ignoring=OFFLINE + NO_FILE)
        self.mount.close()
        for client in self.clients:
            client.stop()
        ops = self.reader.ops + [op for client in self.clients for op in client.ops]
        check(ops, self.ensemble.assert_equal_trees())
        saws = [saw for client in self.clients for saw in client.saw]
        of_mount = self.reader.saws + [h.Saw("mount", 0, p, *state) for p, state in end.items()]
        assert h.check_watches(saws + of_mount, end) == []
        return len(ops), len(saws + of_mount)

    # ---- what operators do ----------------------------------------------------------------------

    def client(self):
        return self.ensemble.client([self.server(sid) for sid in self.members])

    def server(self, sid):
        return self.ensemble.servers[sid - 1]

    def any_member(self):
        return self.server(self.random.choice(self.members))

    def in_any_order(self):
        return self.random.sample(self.members, len(self.members))

    def serves(self, server):
        wait_for(server._why_not, server.is_serving)

    def change_members(self, new):
        """New files on all that stay, one after the other; then those that are too many are stopped."""
        added = [sid for sid in new if sid not in self.members]
        removed = [sid for sid in self.members if sid not in new]
        for sid in added:
            shutil.rmtree(self.server(sid).data / "version-2", ignore_errors=True)
        self.ensemble.start_some(added, new)
        self.ensemble.roll([sid for sid in self.in_any_order() if sid in new], new)
        everybody_has(self.ensemble, sorted(new), [self.server(sid) for sid in new])
        for sid in removed:
            self.server(sid).stop()
        self.members = sorted(new)

    def others(self, count):
        return self.random.sample([s for s in range(1, SPARE + 1) if s not in self.members], count)

    def restart_all(self):
        """restarts each server"""
        self.ensemble.roll(self.in_any_order(), self.members)

    def grow_or_shrink(self):
        """has five members instead of three, or three instead of five"""
        if len(self.members) == 3:
            self.change_members(self.members + self.others(2))
        else:
            self.change_members(self.random.sample(self.members, 3))

    def replace(self):
        """replaces a member by a new one"""
        kept = self.random.sample(self.members, len(self.members) - 1)
        self.change_members(kept + self.others(1))

    def move(self):
        """moves a member to another address"""
        moved = self.random.choice(self.members)
        self.ensemble.lines[moved] = f"{LOOPBACK.address}:{free_port()}:{free_port()}"
        self.ensemble.roll([moved], self.members)
        self.ensemble.roll([sid for sid in self.members if sid != moved], self.members)

    def lose_disk(self):
        """puts an empty disk into a server that has crashed"""
        server = self.any_member()
        server.kill9()
        shutil.rmtree(server.data / "version-2")
        self.bench.run([ZKSERVER, "initialize", "--force", "--join", server.config])
        server.start(wait=False)
        self.serves(server)

    def old_disk(self):
        """puts back the disk of some time ago"""
        server = self.any_member()
        old = self.bench.path("old-disk")
        server.stop()
        shutil.copytree(server.data, old)
        server.start(wait=False)
        self.serves(server)
        w.wait_for_writes(self.clients, time.monotonic(), count=50)
        server.stop()
        shutil.rmtree(server.data)
        old.rename(server.data)
        server.start(wait=False)
        self.serves(server)

    def restore(self):
        """restores one member from a backup"""
        server = self.any_member()
        made = self.bench.run([ZKSERVER, "snapshot", server.config]).stdout.strip()
        backup = shutil.copy(made, self.bench.folder)
        w.wait_for_writes(self.clients, time.monotonic(), count=50)
        server.stop()
        self.bench.run([ZKSERVER, "restore", backup, server.config])
        server.start(wait=False)
        self.serves(server)

    def renew_certificate(self):
        """renews the certificate of all servers, and restarts one"""
        self.authority.make("server")
        server = self.any_member()
        server.stop()
        server.start(wait=False)
        self.serves(server)

    def purge(self):
        """removes old logs and snapshots"""
        for sid in self.members:
            self.bench.run([ZKSERVER, "snapshot", self.server(sid).config])
            self.bench.run([ZKSERVER, "cleanup", "-n", "3", self.server(sid).config])

    def change_limits(self):
        """changes limits"""
        for sid in range(1, SPARE + 1):
            self.server(sid).settings.update({
                "jute.maxbuffer": self.random.choice([1048575, 4194304]),
                "syncLimit": self.random.choice([25, 30]),
                "commitLogCount": self.random.choice([50, 10000]),
                "maxClientCnxns": self.random.choice([0, 100]),
            })
        self.restart_all()

    def suspend(self):
        """suspends the host of a server, and then that of the mount"""
        for process in (self.any_member().process, self.mount.process):
            process.signal(19)
            time.sleep(7)  # longer than syncLimit, and than a client waits for a reply
            process.signal(18)

    def crash_all(self):
        """has a power cut"""
        for sid in self.members:
            self.server(sid).kill9()
        self.ensemble.start_some(self.in_any_order(), self.members)

    def yield_lead(self):
        """takes the lead away from a server"""
        self.bench.run([ZKSERVER, "yield", self.ensemble.leader().config])

    STEPS = (restart_all, grow_or_shrink, replace, move, lose_disk, old_disk, restore, renew_certificate, purge,
             change_limits, suspend, crash_all, yield_lead)

    def play(self, count):
        """So many steps: all of them in a random order, and again."""
        steps = []
        while len(steps) < count:
            steps += self.random.sample(self.STEPS, len(self.STEPS))
        for step in steps[:count]:
            begin = time.monotonic()
            print(f"{begin - self.begin:6.0f} s  the operator {step.__doc__}", end="", flush=True)
            step(self)
            self.ensemble.wait_until_applied()
            w.wait_for_writes(self.clients, time.monotonic())
            gap = w.longest_gap(self.clients, begin, time.monotonic())
            print(f": members {self.members}, no write for {gap:.1f} s", flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=int(time.time()))
    parser.add_argument("--steps", type=int, default=2 * len(Year.STEPS), help="of them all in turn")
    options = parser.parse_args()
    print(f"an operator's year, --seed {options.seed} --steps {options.steps}")
    folder = Path(tempfile.mkdtemp(prefix="zkfs-year-"))
    bench = Bench("year", folder / "run")
    year = Year(bench, options.seed)
    verdict = f"FAILED; logs are in {folder}"
    try:
        year.open()
        year.play(options.steps)
        answers, reads = year.close()
        verdict = f"nothing was lost; {answers} answers and {reads} reads are as one server's"
    finally:
        year.ensemble.close()
        complaints = bench.close()
        for complaint in complaints:
            print(complaint)
        print("year:", f"FAILED; logs are in {folder}" if complaints else verdict, flush=True)
    if not complaints:
        shutil.rmtree(folder)
    return int(bool(complaints))


if __name__ == "__main__":
    sys.exit(main())
