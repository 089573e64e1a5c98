# SPDX-License-Identifier: Apache-2.0
"""Servers that are known by name, through a private /etc/hosts or a name server, and can change their address."""
from .ensemble import Ensemble
from .hosts import NetHost
from .namespaces import LET_GO_OF_MOUNTS
from .scene import EXPECTED_LOG
from .switch import DEVICE
from .waiting import wait_for

# A JVM remembers for ten seconds that a name was unknown, which only its security properties change.
NO_CACHE = "networkaddress.cache.ttl=0\nnetworkaddress.cache.negative.ttl=0\n"
LISTENS_LATER = r" WARN +net cannot listen on the"


def ipv6_of(address):
    return f"fd73::{address.split('.')[-1]}"


class Names:
    """Servers zk1, zk2 ... that can move between two hosts each."""

    def __init__(self, bench, network, kinds):
        bench.expect_log(*EXPECTED_LOG, LISTENS_LATER)
        self._bench = bench
        self.file, self.resolver = bench.path("hosts"), bench.path("resolv.conf")
        self.name_server = network[network.EYE].address
        self.has_ipv6 = False
        self.resolver.write_text(f"nameserver {self.name_server}\n")
        self.set_known({})  # name -> address
        self.places = {
            sid: [self._place(network[f"{side}{sid}"]) for side in "ab"]
            for sid in range(1, len(kinds) + 1)
        }
        jvm_security = bench.path("java.security")
        jvm_security.write_text(NO_CACHE)
        self.ensemble = Ensemble(bench, kinds, [places[0] for places in self.places.values()])
        for server in self.ensemble.servers:
            server.jvm = [*server.jvm, f"-Djava.security.properties={jvm_security}"]
            for sid in self.places:
                _, ports = server.settings[f"server.{sid}"].split(":", 1)
                server.settings[f"server.{sid}"] = f"{self.name_of(sid)}:{ports}"
            server.write_config()

    @staticmethod
    def name_of(sid):
        return f"zk{sid}"

    def _place(self, host):
        place = NetHost(host.name, host.namespace, host.address)
        script = f"{LET_GO_OF_MOUNTS} mount --bind {self.file} /etc/hosts"
        script += f' && mount --bind {self.resolver} /etc/resolv.conf && exec "$@"'
        place.prefix = (*host.prefix, "unshare", "--mount", "sh", "-c", script, "sh")
        return place

    def add_ipv6(self):
        """Where a server is, there is such an address, too, for which its name stands besides."""
        self.has_ipv6 = True
        for place, _ in self.places.values():
            address = ["address", "add", f"{ipv6_of(place.address)}/64", "dev", DEVICE, "nodad"]
            self._bench.run([*place.prefix, "ip", *address])

    def _write(self):
        lines = [f"{address} {name}" for name, address in self.known.items()]
        if self.has_ipv6:
            lines += [f"{ipv6_of(address)} {name}" for name, address in self.known.items()]
        self.file.write_text("\n".join(["127.0.0.1 localhost", *lines]) + "\n")

    def make_known(self, servers):
        """Their names stand for where they are now."""
        self.known.update({f"zk{s.sid}": s.host.address for s in servers})
        self._write()

    def set_known(self, known):
        self.known = known
        self._write()

    def move(self, server):
        """To its other host; it must not run."""
        places = self.places[server.sid]
        server.host = places[1 - places.index(server.host)]
        server.settings["clientPortAddress"] = server.host.address
        server.write_config()


def until_serving(servers):
    for server in servers:
        wait_for(f"server.{server.sid} serves", server.is_serving)
