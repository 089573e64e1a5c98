# SPDX-License-Identifier: Apache-2.0
"""The system under test: the hosts A and B, which share one tree. `Cluster` has two mounts, `LocalHosts` local directories."""
import contextlib
import os
import re
import signal
import stat
from typing import NamedTuple

from harness import rawzk as z
from harness.bench import BROKEN_LINE, ZKFS
from harness.mounts import Mount
from harness.releases import released_program
from harness.servers import NEVER_MS, Server
from harness.tap import Tap
from harness.waiting import TIMEOUT, wait_for

LOGIN = "app:secret"
ROOT = "/tree"
METADATA = re.compile(r"zkfs1;mode=(\d+);uid=(\d+);gid=(\d+)(;type=link)?:-")
NO_AUTH, NO_NODE = -102, -101


class Entry(NamedTuple):
    type: str  # file, directory or link
    data: bytes
    access: tuple  # mode, uid and gid; empty without -o posix


def read_directory(root, with_access):
    """Returns the Entry of each path below a local directory."""
    tree = {}
    for path in root.rglob("*"):
        status = path.lstat()
        access = (stat.S_IMODE(status.st_mode), status.st_uid, status.st_gid) if with_access else ()
        if stat.S_ISLNK(status.st_mode):
            entry = Entry("link", os.readlink(bytes(path)), access)
        elif stat.S_ISDIR(status.st_mode):
            entry = Entry("directory", b"", access)
        else:
            entry = Entry("file", path.read_bytes(), access)
        tree[str(path.relative_to(root))] = entry
    return tree


@contextlib.contextmanager
def ramfs(bench, name):
    """Unlike tmpfs, ramfs has no POSIX ACLs, which change what `cp -a` and `mv` do."""
    path = bench.path(name)
    path.mkdir()
    bench.run(["mount", "-t", "ramfs", "-o", "mode=777", "ramfs", path])
    try:
        yield path
    finally:
        bench.run(["umount", "-l", path])


class LocalHosts:
    """The control: a tester that finds something here is wrong itself."""

    has_ensemble = False

    def __init__(self, setup, a, b):
        self.setup, self.roots = setup, {"A": a, "B": b}

    def barrier(self, _):
        pass

    def note_directory(self, _):
        pass

    def outage(self, *_):
        return contextlib.nullcontext()

    def tree(self):
        return read_directory(self.roots["A"], self.setup.is_posix)


class Cluster:
    """A server, and two mounts with one login. Each mount connects through its own proxy."""

    has_ensemble = True

    def __init__(self, bench, setup, stack):
        self.bench, self.setup = bench, setup
        self.server = Server(bench, setup.server, maxSessionTimeout=NEVER_MS).start()
        stack.callback(self.server.stop)
        stack.callback(self.server.close_clients)
        self._connect()
        self.client.ok(z.CREATE, z.jstr(ROOT) + z.jbuf(None) + z.jacl(z.OPEN_ACL) + z.jint(0))
        login = bench.path("login")
        login.touch(0o600)
        login.write_text(f"digest:{LOGIN}\n")
        self.taps, self.mounts = {}, {}
        for host in "AB":
            # Neither a session nor the guard gives up on a loaded machine.
            options = [f"auth_file={login}", "session_timeout=300", f"takeover_timeout={TIMEOUT}"]
            options += [f"cache_dir={bench.path('cache' + host)}" if o == "cache_dir" else o for o in setup.options if o != "quiet"]
            self.taps[host] = Tap(bench, self.server.port)
            stack.callback(self.taps[host].close)
            program = released_program("zkfs") if host == setup.released else ZKFS
            self.mounts[host] = Mount(bench, self.taps[host].hosts + ROOT, host, [*options, "no_follow_members"], program=program)
            stack.callback(self.mounts[host].close)
            self.mounts[host].start()
        self.roots = {host: mount.path for host, mount in self.mounts.items()}
        self.roots["A"].chmod(0o777)
        self.barrier("A")
        self.note_directory("")

    def _connect(self):
        self.client, self.stranger = self.server.raw(timeout=NEVER_MS), self.server.raw(timeout=NEVER_MS)
        assert self.client.auth("digest", LOGIN.encode()).err == 0

    def _restart_server(self):
        """Apache's server may never answer a connection that it accepts while starting. With these long sessions a mount
        would wait minutes for that, so the mounts connect only once the server serves."""
        self.server.stop()
        for tap in self.taps.values():
            tap.cut()
        self.server.start()
        for tap in self.taps.values():
            tap.mend()
        self._connect()

    def barrier(self, acting):
        """Returns when both mounts show all that the acting host has done."""
        for host in acting, other(acting):
            self.mounts[host].sync()

    @contextlib.contextmanager
    def outage(self, kind, host):
        """The host misses what happens in the block. After a takeover or a server restart, it is still recovering then."""
        mount, tap = self.mounts[host], self.taps[host]
        self.bench.expect_log(BROKEN_LINE)
        session, old = mount.session_id(), mount.process
        if kind in ("reconnect", "expiry"):
            tap.cut()
        if kind == "expiry":
            with self.server.tcp() as conn:
                assert conn.connect(session=session, password=z.password_of(session)).session == session
                assert conn.call(z.CLOSE).err == 0
        elif kind == "crash":
            mount.kill9()
        elif kind == "takeover":
            mount.program = ZKFS
            mount.take_over()
        elif kind == "server-restart":
            self._restart_server()
        else:
            assert kind == "reconnect", f"no such outage: {kind}"
        try:
            yield
            self.mounts[other(host)].sync()
        finally:
            tap.mend()
            if kind == "crash":
                assert old.wait() == -signal.SIGKILL
                mount.start()
        if kind == "expiry":
            wait_for(f"{host} has a new session", lambda: mount.session_id() not in (0, session))
        else:
            mount.sync()
            assert mount.session_id() == session, f"{host} lost its session in a {kind}"

    def note_directory(self, name):
        """Takes a new directory, which both mounts show."""
        for root in self.roots.values() if "quiet" in self.setup.options else ():
            os.setxattr(root / name, "user.zk.quiet", b"1")

    def set_data(self, name, data):
        self.client.ok(z.SET_DATA, z.jstr(f"{ROOT}/{name}") + z.jbuf(data) + z.jint(-1))

    def is_protected(self, name):
        """Whether the server refuses the znode's data to a client without a login."""
        return self.stranger.err(z.GET_DATA, z.watched(f"{ROOT}/{name}")) == NO_AUTH

    def tree(self):
        """Reads through a ZooKeeper client, which leaves the caches of the mounts and the kernel as they are."""
        tree, todo = {}, [ROOT]
        while todo:
            path = todo.pop()
            for op, body in (z.GET_DATA, z.watched(path)), (z.GET_ACL, z.jstr(path)), (z.GET_CHILDREN, z.watched(path)):
                self.client.request(op, body)
            replies = [(op, self.client.answer()) for op in (z.GET_DATA, z.GET_ACL, z.GET_CHILDREN)]
            if any(reply.err == NO_NODE for _, reply in replies):
                continue
            (data, _), (acl, _), children = (z.decode_body(op, reply.body) for op, reply in replies)
            todo += [f"{path}/{child}" for child in children]
            tree[path[len(ROOT) + 1 :]] = self._entry(data, acl)
        del tree[""]
        return tree

    def _entry(self, data, acl):
        kind, access = "directory" if data is None else "file", ()
        for _, _, identity in acl:
            if found := METADATA.fullmatch(identity):
                kind, access = "link" if found[4] else kind, (int(found[1], 8), int(found[2]), int(found[3]))
        return Entry(kind, data or b"", access if self.setup.is_posix else ())


def other(host):
    return "B" if host == "A" else "A"
