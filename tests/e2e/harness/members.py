# SPDX-License-Identifier: Apache-2.0
"""Ensembles whose members change, and how an administrator asks for that."""
import re

from .bench import ZKSERVER
from .ensemble import TICK, Ensemble
from .ports import free_port
from .servers import LOOPBACK, SUPER, Server
from .waiting import NO_SERVER, wait_for

CONFIG = "/zookeeper/config"
OURS, APACHE = "zkserver", "apache"
OURS5 = (OURS,) * 5
THREE, FIVE = (1, 2, 3), (1, 2, 3, 4, 5)


class Filed(Ensemble):
    """Each server's own file says who the members are."""

    def __init__(self, bench, kinds, **settings):
        super().__init__(bench, kinds, **settings)
        self.lines = {
            sid: self.servers[0].settings[f"server.{sid}"] for sid in range(1, len(kinds) + 1)
        }

    def write_file(self, server, sids):
        for sid, line in self.lines.items():
            server.settings[f"server.{sid}"] = line if sid in sids else None
        server.write_config()

    def start_some(self, sids, members):
        for sid in sids:
            self.write_file(self.servers[sid - 1], members)
            self.servers[sid - 1].start(wait=False)
        return self.wait_until_serving()

    def roll(self, order, members):
        """The next one only when the last one serves."""
        for sid in order:
            server = self.servers[sid - 1]
            server.stop()
            if server.kind == "apache" and any(s.sid not in members for s in self.running()):
                self.let_one_lead_of(members)
            self.write_file(server, members)
            server.start(wait=False)
            wait_for(server._why_not, server.is_serving)

    def shrink_to_the_first(self):
        """Turns the other running servers into observers, stops them, and removes their lines."""
        first, *others = self.running()
        voters, sids = dict(self.lines), [server.sid for server in self.running()]
        for server in self.running():
            server.settings["standaloneEnabled"] = "false"
        for server in others:
            self.lines[server.sid] += ":observer"
        self.roll(reversed(sids), sids)
        wait_for("they observe", lambda: everybody_has(self, sids).count(b":observer") == len(others))
        for server in others:
            server.stop()
        self.lines = voters
        self.roll([first.sid], [first.sid])
        everybody_has(self, [first.sid])

    def let_one_lead_of(self, members):
        """Apache's servers follow nobody whom their own files do not name. The lead may be on its way already."""

        def look():
            leader = self.leader()
            if leader.sid not in members:
                self.bench.run([ZKSERVER, "yield", leader.config], check=False)
            return leader.sid in members

        wait_for(f"one of {members} leads", look, pause=0.5)


class Changing(Ensemble):
    """All servers with a client port in their line, as reconfig wants it."""

    def __init__(self, bench, kinds, hosts=None, observers=(), **settings):
        super().__init__(bench, kinds, hosts, observers, reconfigEnabled="true", **settings)
        self.settings = settings
        for server in self.servers:
            ports = server.settings[f"server.{server.sid}"].removesuffix(":observer")
            role = "observer" if server.sid in observers else "participant"
            server.line = f"{ports}:{role};{server.hosts}"
        for server in self.servers:
            server.settings.update({f"server.{s.sid}": s.line for s in self.servers})
            server.write_config()

    def add(self, kind, role="participant"):
        """One more server that knows the others and itself; it is started, and no member yet."""
        sid = max(s.sid for s in self.servers) + 1
        server = Server(self.bench, kind, f"server{sid}", reconfigEnabled="true", **{**TICK, **self.settings})
        server.sid = sid
        server.line = f"{LOOPBACK.address}:{free_port()}:{free_port()}:{role};{server.hosts}"
        for other in self.servers:
            server.settings[f"server.{other.sid}"] = other.line
        server.settings[f"server.{sid}"] = server.line
        server.write_config()
        (server.data / "myid").write_text(f"{sid}\n")
        self.servers.append(server)
        server.start()
        return server

    def admin(self, servers=None):
        return self.client(servers, auth_data=[("digest", SUPER)])


def members(text):
    return sorted(int(n) for n in re.findall(rb"^server\.(\d+)=", text, re.M))


def everybody_has(ensemble, sids, among=None):
    """The configuration is the same, and names these, wherever one asks."""
    seen = set()

    def look():
        seen.clear()
        for server in among or ensemble.running():
            client = ensemble.client([server])
            seen.add(client.get(CONFIG)[0])
            client.stop()
            client.close()
        return len(seen) == 1 and members(next(iter(seen))) == sids

    wait_for(lambda: f"{sids} everywhere, not {seen}", look, ignoring=NO_SERVER)
    return next(iter(seen))


def line_of(server, role="participant"):
    return server.line.replace("participant", role).replace("observer", role)


def join(admin, server, role="participant"):
    line = f"server.{server.sid}={line_of(server, role)}"
    return admin.reconfig(joining=line, leaving=None, new_members=None)


def leave(admin, server):
    return admin.reconfig(joining=None, leaving=str(server.sid), new_members=None)


def replace(admin, lines, version=-1):
    return admin.reconfig(
        joining=None, leaving=None, new_members="\n".join(lines), from_config=version
    )


def expect_other_file(bench, kinds):
    if APACHE in kinds:
        bench.expect_log(r" WARN +zab risk of split brain")


def ours(ensemble):
    """Who can tell the members that are in force: Apache's show their own files."""
    return [server for server in ensemble.running() if server.kind == OURS]
