# SPDX-License-Identifier: Apache-2.0
"""Servers on the loopback network that are known by name. Each has its own /etc/hosts, so their views can differ."""
import socket

from .bench import ZKSERVER
from .members import THREE, Filed
from .names import LISTENS_LATER, NO_CACHE
from .namespaces import LET_GO_OF_MOUNTS
from .servers import LOOPBACK, Host
from .waiting import NO_SERVER, wait_for

NAME_SERVER = "127.0.2.53"
NOT_JOINING = r" ERROR +zab not joining server"
DATA = {"/first", "/paid"}


class Site(Filed):
    """Server N is zkN, at 127.0.1.N. Use it in a `with` statement."""

    def __init__(self, bench, kind="zkserver", count=3, **settings):
        super().__init__(bench, [kind] * count, **settings)
        bench.expect_log(LISTENS_LATER)
        bench.path("java.security").write_text(NO_CACHE)
        self.addresses = {}
        for server in self.servers:
            files = ("hosts", "nsswitch.conf", "resolv.conf")
            mounts = " && ".join(f"mount --bind {server.folder / file} /etc/{file}" for file in files)
            script = f'{LET_GO_OF_MOUNTS} {mounts} && exec "$@"'
            server.host = Host(LOOPBACK.address, ("unshare", "--mount", "sh", "-c", script, "sh"))
            server.jvm = [*server.jvm, f"-Djava.security.properties={bench.path('java.security')}"]
            (server.folder / "nsswitch.conf").write_text("hosts: files\n")
            (server.folder / "resolv.conf").write_text(f"nameserver {NAME_SERVER}\n")
            self.rename(server.sid, f"zk{server.sid}", f"127.0.1.{server.sid}")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def __getitem__(self, sid):
        return self.servers[sid - 1]

    def rename(self, sid, name, address):
        """Its old name no longer exists. The new one is in each zoo.cfg that is written from now on."""
        old, ports = self.lines[sid].split(":", 1)
        self.lines[sid] = f"{name}:{ports}"
        self.addresses.pop(old, None)
        self.addresses[name] = address
        self.publish(self.addresses)

    def publish(self, addresses, servers=None):
        lines = [f"127.0.0.1 localhost {socket.gethostname()}", *(f"{at} {name}" for name, at in addresses.items())]
        for server in servers or self.servers:
            (server.folder / "hosts").write_text("\n".join(lines) + "\n")

    def use_name_server(self):
        """Names that are not published are asked of NAME_SERVER. Call it before the servers start."""
        for server in self.servers:
            (server.folder / "nsswitch.conf").write_text("hosts: files dns\n")

    def launch(self, sid, members):
        """Starts a server without waiting until it serves."""
        self.write_file(self[sid], members)
        return self[sid].start(wait=False)

    def force(self, sid, members):
        """Runs `force-members` with these lines on a stopped server, and starts it."""
        self.write_file(self[sid], members)
        self.bench.run([ZKSERVER, "force-members", self[sid].config])
        return self[sid].start(wait=False)

    def wait_for_paths(self, paths):
        wait_for(f"all have {paths}", lambda: all(self.paths(s) == paths for s in self.running()), ignoring=NO_SERVER)

    def create(self, *paths, at=None):
        """Returns the last zxid. Leaves no session behind."""
        server = at or self.leader()
        client = self.client([server])
        zxids = [client.create(path, include_data=True)[1].czxid for path in paths]
        server.close_clients()
        return zxids[-1]

    def start_with_data(self, members=THREE):
        self.start_some(members, members).create(*sorted(DATA))
        self.wait_until_applied()
        return self

    def paths(self, server):
        """The users' children of the root, once the server serves."""
        wait_for(server._why_not, server.is_serving)
        client = self.client([server])
        names = client.retry(client.get_children, "/")
        server.close_clients()
        return {f"/{name}" for name in names} - {"/zookeeper"}


def wait_for_log(server, text, count=1):
    wait_for(lambda: f"{text!r} in:\n{server.process.log()}", lambda: server.process.log().count(text) >= count)
