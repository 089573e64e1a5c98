# SPDX-License-Identifier: Apache-2.0
"""Common ways to write an ensemble's zoo.cfg. A form configures a Scene that has not started yet."""
import contextlib

from .certificates import Authority
from .mounts import Mount
from .namespaces import LET_GO_OF_MOUNTS
from .switch import DEVICE
from .waiting import TIMEOUT

# Each server has its own network namespace, so all use the usual ports.
QUORUM_PORTS = "2888:3888"
SECURE_PORT = 2281

# A stalled machine causes neither an election nor a session expiry.
TIMEOUTS = {
    "tickTime": 1000,
    "initLimit": int(TIMEOUT),
    "syncLimit": int(TIMEOUT),
    "minSessionTimeout": int(TIMEOUT * 1000),
    "maxSessionTimeout": int(TIMEOUT * 1000),
}


class Form:
    """Three voters, listed by their IPv4 addresses."""

    observers = ()
    mount_options = ()

    def __init__(self, new_scene, clients, **settings):
        self.scene = new_scene(3 + len(self.observers), clients, observers=self.observers, **TIMEOUTS, **settings)
        self.bench, self.servers = self.scene.bench, self.scene.servers
        self.prepare_hosts()
        for server in self.servers:
            self.write_config(server)

    def prepare_hosts(self):
        pass

    def address(self, member, reader):
        """The member's address in the zoo.cfg of the server `reader`."""
        return member.host.address

    def line(self, member, reader):
        role = ":observer" if member.sid in self.observers else ""
        return f"{self.address(member, reader)}:{QUORUM_PORTS}{role}"

    def settings(self, server):
        return {f"server.{member.sid}": self.line(member, server) for member in self.servers}

    def write_config(self, server):
        server.settings.update({"clientPortAddress": None, **self.settings(server)})
        server.write_config()

    def client_address(self, server):
        return server.hosts

    @contextlib.contextmanager
    def mounted(self, server):
        """The path of a mount that uses only this server."""
        mount = Mount(self.bench, self.client_address(server), options=self.mount_options)
        with contextlib.closing(mount):
            yield mount.start().path


class Wildcard(Form):
    """Each server lists itself as 0.0.0.0, as is usual with Docker."""

    def address(self, member, reader):
        return "0.0.0.0" if member is reader else super().address(member, reader)


def _ipv6_of(host):
    return f"fd73::{host.address.rpartition('.')[2]}"


class Ipv6(Form):
    def prepare_hosts(self):
        for host in self.scene.network.hosts.values():
            self.bench.run([*host.prefix, "ip", "address", "add", f"{_ipv6_of(host)}/64", "dev", DEVICE, "nodad"])

    def address(self, member, reader):
        return f"[{_ipv6_of(member.host)}]"

    def client_address(self, server):
        return f"[{_ipv6_of(server.host)}]:{server.port}"


class Ipv6Wildcard(Ipv6):
    def address(self, member, reader):
        return "[::]" if member is reader else super().address(member, reader)


class HostNames(Form):
    """The servers resolve the names in a private /etc/hosts."""

    def prepare_hosts(self):
        file = self.bench.path("hosts")
        file.write_text("127.0.0.1 localhost\n" + "".join(f"{s.host.address} {s.host.name}\n" for s in self.servers))
        script = f'{LET_GO_OF_MOUNTS} mount --bind "$0" /etc/hosts && exec "$@"'
        for server in self.servers:
            server.host.prefix += ("unshare", "--mount", "sh", "-c", script, str(file))

    def address(self, member, reader):
        return member.host.name


class Tls(HostNames):
    """Mutual TLS between the servers and for mounts. The harness uses the plain client port."""

    def prepare_hosts(self):
        super().prepare_hosts()
        self.ca = Authority(self.bench.path("certificates"))
        self.mount_options = ["tls", f"tls_ca={self.ca.pem}", f"tls_cert={self.ca.make('client')}"]

    def settings(self, server):
        pem = self.ca.make(server.name, san=f"DNS:{server.host.name},IP:{server.host.address}")
        stores = {**self.ca.stores("ssl", pem), **self.ca.stores("ssl.quorum", pem)}
        return {**super().settings(server), **stores, "sslQuorum": "true", "secureClientPort": SECURE_PORT}

    def client_address(self, server):
        return f"{server.host.address}:{SECURE_PORT}"


class Observers(Form):
    observers = (4,)


class DynamicFile(Form):
    """The members and their client ports are in a dynamicConfigFile."""

    def line(self, member, reader):
        return f"{super().line(member, reader)}:participant;{member.port}"

    def settings(self, server):
        lines = super().settings(server)
        file = server.folder / "zoo.cfg.dynamic"
        file.write_text("".join(f"{key}={line}\n" for key, line in lines.items()))
        return {**dict.fromkeys(lines), "clientPort": None, "dynamicConfigFile": file, "reconfigEnabled": "true"}


FORMS = (Wildcard, Ipv6Wildcard, HostNames, Ipv6, Observers, DynamicFile, Tls)
