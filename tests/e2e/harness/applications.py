# SPDX-License-Identifier: Apache-2.0
"""An application on three zkservers, and an operator who types the manual's commands."""
import contextlib
import http.client
import itertools
import os
import re
import signal
import threading

from .bench import BIN, NO_QUORUM, REPO
from .ensemble import freeze
from .maven import java_command
from .mounts import Mount
from .pages import APPLICATION_PAGES
from .waiting import NO_FILE, TIMEOUT, wait_for

PAUSE = 0.5  # between requests to a JVM


def fetch(port, path, body=None):
    """Returns the status and the text of a GET, or of a POST of JSON."""
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=TIMEOUT)) as conn:
        conn.request("POST" if body else "GET", path, body, {"Content-Type": "application/json"})
        reply = conn.getresponse()
        return reply.status, reply.read().decode()


def ask(port, *words):
    """Sends a command to a driver (Commands.java)."""
    return fetch(port, "/" + "/".join(words))[1]


def becomes(expected, function, *arguments):
    seen = []

    def is_equal():
        seen[:] = [function(*arguments)]
        return seen == [expected]

    wait_for(lambda: f"{expected!r}, not {seen}", is_equal, ignoring=[*NO_FILE, ConnectionError], pause=PAUSE)


def await_start(process, text="DRIVER READY"):
    wait_for(f"{process.name} logs {text}", lambda: text in process.log() or not process.is_running(), pause=PAUSE)
    assert process.is_running(), process.log()[-3000:]


def list_owners(servers):
    """Returns {(address, session): paths} for the connections of these servers whose sessions own ephemeral znodes."""
    owned = dict(re.findall(r"^(0x\w+):\n((?:\t.*\n)+)", servers[0].four_letter("dump"), re.M))
    assert owned
    connections = re.findall(r"^ (\S+)\[.*sid=(0x\w+),", "".join(server.four_letter("cons") for server in servers), re.M)
    return {(address, session): set(owned[session].split()) for address, session in connections if session in owned}


class Writes:
    """Calls put(key) with new keys in a thread, and lists those for which it returns true."""

    def __init__(self, put):
        self.acknowledged = []
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._run, args=[put], daemon=True)
        self._thread.start()

    def _run(self, put):
        for key in map("key{}".format, itertools.count()):
            if self._stop.wait(0.2):
                return
            with contextlib.suppress(OSError, http.client.HTTPException):
                if put(key):
                    self.acknowledged.append(key)

    def go_on(self):
        count = len(self.acknowledged)
        wait_for("ten more writes are acknowledged", lambda: len(self.acknowledged) >= count + 10, pause=PAUSE)

    def stop(self):
        self._stop.set()
        self._thread.join()

    def not_once_in(self, keys):
        print(f"{len(self.acknowledged)} acknowledged writes")
        return [key for key in self.acknowledged if keys.count(key) != 1]


class Story(contextlib.ExitStack):
    """`name` selects the jars, the drivers, the section of the manual and the example. A command is named by its comment there."""

    def __init__(self, bench, ensemble, name):
        super().__init__()
        bench.expect_log(NO_QUORUM)
        self.bench, self.ensemble, self.name = bench, ensemble, name
        page = (REPO / APPLICATION_PAGES[0]).read_text()
        self.text = re.search(rf"^## {name}\b.*?^## ", page, re.M | re.S | re.I)[0]
        if (example := f"examples/{name}/README.md") in APPLICATION_PAGES:
            self.text += (REPO / example).read_text()
        mount_line, *lines = self.block("sh").replace("\\\n", "").splitlines()
        self.commands = {comment: command for command, comment in (line.split(" # ") for line in lines)}
        assert len(self.commands) == len(lines)
        self.not_run = set(self.commands)
        chroot, options = re.fullmatch(r"zkfs zk1,zk2,zk3(\S*) /mnt/zk -o (\S+)", mount_line).groups()
        self.hosts = ensemble.hosts + chroot
        self.zk = ensemble.client()
        self.zk.ensure_path(chroot or "/")
        ensemble.wait_until_applied()
        self.mount = Mount(bench, self.hosts, options=[options, "session_timeout=40"]).start()
        self.callback(self.mount.close)
        self.env = {"HOME": str(bench.folder), "PATH": f"{BIN}:{REPO}/examples/{name}:{os.environ['PATH']}", "no_proxy": "*"}

    def block(self, language):
        """Returns the manual's blocks of this language, with the test's paths."""
        text = "".join(re.findall(rf"^```{language}\n(.*?)^```", self.text, re.M | re.S))
        return re.sub("/etc/nginx/|/run/", f"{self.bench.folder}/", text).replace("/mnt/zk/", f"{self.bench.path('mnt')}/")

    def _take(self, comment):
        self.not_run.discard(comment)
        return self.commands[comment]

    def sh(self, script, cwd=None):
        return self.bench.sh(script, env=self.env, cwd=cwd or self.mount.path)

    def type(self, comment, cwd=None):
        return self.sh(self._take(comment), cwd)

    def start(self, comment):
        """Types a command that keeps running."""
        argv = ["sh", "-c", f"exec {self._take(comment)}"]
        process = self.bench.spawn(argv, comment.replace(" ", "-"), env=self.env, cwd=self.mount.path)
        self.callback(process.terminate)
        return process

    def java(self, name, *arguments, **options):
        process = self.bench.spawn([*java_command(self.bench, self.name, **options), *arguments], name)
        self.callback(process.kill9)
        return process

    def write(self, put):
        writes = Writes(put)
        self.callback(writes.stop)
        writes.go_on()
        return writes

    def _leader_and_followers(self):
        """Restarts leaders until some client of a follower owns an ephemeral znode, since clients choose their servers at random."""
        while not list_owners(self.ensemble.followers()):
            self.ensemble.leader().restart()
            wait_for("an owner has reconnected", lambda: list_owners(self.ensemble.servers), pause=PAUSE)
        return self.ensemble.leader(), self.ensemble.followers()

    @contextlib.contextmanager
    def _keeping_clients_of(self, servers):
        """Their clients that own ephemeral znodes keep those znodes, which stand for roles, and their connections."""
        before = list_owners(servers)
        print(f"the followers' clients own {before}")
        assert before
        yield
        after = list_owners(servers)
        assert {client: after.get(client, set()) & paths for client, paths in before.items()} == before

    def fail_leaders(self, check):
        """Kills ZooKeeper's leader, and then freezes the next one. Calls check() while each is away."""
        leader, others = self._leader_and_followers()
        with self._keeping_clients_of(others):
            leader.kill9()
            self.ensemble.leader()
            check()
        leader.start()
        leader, others = self._leader_and_followers()
        with self._keeping_clients_of(others):
            freeze(leader)
            wait_for("another server leads", lambda: "leader" in map(self.ensemble.mode, others), pause=PAUSE)
            check()
        leader.process.signal(signal.SIGCONT)
        becomes("follower", self.ensemble.mode, leader)
        self.ensemble.wait_until_applied()
        self.mount.sync()
