# SPDX-License-Identifier: Apache-2.0
"""Rolling upgrades from each release to this build and back, on the same data and configuration files. A kazoo and a
libzookeeper client read, write and watch throughout, and Scene.finish checks their history."""
import itertools
import signal

import pytest

from harness.bench import ZKSERVER
from harness.config_forms import FORMS, QUORUM_PORTS, Form, Ipv6, Ipv6Wildcard, Wildcard
from harness.members import everybody_has
from harness.releases import RELEASES, zkserver_of
from harness.servers import SUPER
from harness.waiting import TIMEOUT, wait_for

# d9804b6 aborts when a peer's election handshake carries a wildcard address. The last two tests cover these cases.
ABORTS = [("d9804b6", Wildcard), ("d9804b6", Ipv6Wildcard)]


class Deployment:
    """A running ensemble with its clients."""

    def __init__(self, new_scene, form_type, program):
        # Frequent snapshots, so that each version loads the other's snapshots as well as its logs.
        self.form = form_type(new_scene, clients=2, snapCount=50)
        self.scene, self.ensemble = self.form.scene, self.form.scene.ensemble
        self.files = {}  # written through mounts: path -> value
        for server in self.scene.servers:
            server.program = program
        # In an election among three, a released server may wait for syncLimit for a leader that follows the third.
        for group in self.scene.servers[:2], self.scene.servers[2:]:
            for server in group:
                server.start(wait=False)
            self.ensemble.wait_until_serving()
        self.scene.start_clients(session_s=TIMEOUT)

    def restart(self, server, program):
        """The server misses some writes, catches up, and then takes a write from a mount."""
        assert server.stop() == 0
        self.scene.writes_go_on(count=5)
        server.program = program
        server.start()
        self.scene.writes_go_on(count=5)
        name, value = f"restart-{len(self.files)}", server.name.encode()
        with self.form.mounted(server) as root:
            (root / name).write_bytes(value)
        self.files[f"/{name}"] = value

    def roll_to(self, program):
        """The leader last, as in docs/server/runbook.md. It first rejoins unchanged, so that each version leads the other."""
        leader = self.ensemble.leader()
        for server in self.scene.servers:
            if server is not leader:
                self.restart(server, program)
        assert self.ensemble.leader() is leader
        self.reconfigure_if_dynamic()
        self.restart(leader, leader.program)
        assert self.ensemble.leader().program == program != leader.program
        self.reconfigure_if_dynamic()
        self.restart(leader, program)

    def reconfigure_if_dynamic(self):
        """Commits the same members again. Every server writes a new dynamic file, which it reads at its next start."""
        leader = self.ensemble.leader()
        if "dynamicConfigFile" not in leader.settings:
            return
        admin = self.ensemble.client([leader], auth_data=[("digest", SUPER)])
        config, _ = admin.reconfig(f"server.{leader.sid}={self.form.line(leader, leader)}", None, None)
        admin.stop()
        assert everybody_has(self.ensemble, [1, 2, 3]) == config
        file = f"zoo.cfg.dynamic.{config.decode().rpartition('version=')[2]}"
        wait_for(f"every zoo.cfg names {file}", lambda: all(file in s.config.read_text() for s in self.scene.servers))

    def roll_own_address(self, address_of):
        """A rolling restart that changes only each server's own server.N line."""
        for server in [*self.ensemble.followers(), self.ensemble.leader()]:
            server.settings[f"server.{server.sid}"] = f"{address_of(server)}:{QUORUM_PORTS}"
            server.write_config()
            self.restart(server, server.program)

    def finish(self):
        self.scene.finish()
        tree = self.ensemble.assert_equal_trees()
        assert {path: tree[path][0] for path in self.files} == self.files
        for client in self.scene.clients:
            assert len(client.sessions()) == 1, f"{client.name} lost its session"


@pytest.mark.parametrize("release, form_type", [c for c in itertools.product(RELEASES, FORMS) if c not in ABORTS])
def test_upgrade_and_downgrade(new_scene, release, form_type):
    deployment = Deployment(new_scene, form_type, zkserver_of(release))
    deployment.roll_to(ZKSERVER)
    deployment.roll_to(zkserver_of(release))
    deployment.finish()


@pytest.mark.parametrize("form_type, wildcard", [(Form, "0.0.0.0"), (Ipv6, "[::]")], ids=["ipv4", "ipv6"])
def test_wildcards_between_an_upgrade_from_d9804b6_and_the_downgrade(new_scene, form_type, wildcard):
    deployment = Deployment(new_scene, form_type, zkserver_of("d9804b6"))
    deployment.roll_to(ZKSERVER)
    deployment.roll_own_address(lambda server: wildcard)
    deployment.roll_own_address(lambda server: deployment.form.address(server, server))
    deployment.roll_to(zkserver_of("d9804b6"))
    deployment.finish()


@pytest.mark.parametrize("release, form_type", ABORTS)
def test_this_build_ends_the_outage_after_an_upgrade_that_aborts(new_scene, release, form_type):
    deployment = Deployment(new_scene, form_type, zkserver_of("b4454e6"))
    *majority, last = deployment.scene.servers
    for server in majority:
        assert server.stop() == 0
        server.program = zkserver_of(release)
        run = server.bench.run(["prlimit", "--core=0", *server.command()], check=False)
        assert run.returncode == -signal.SIGABRT and "double free" in run.stderr, run.stderr
    for server in majority:
        server.program = ZKSERVER
        server.start(wait=False)
    deployment.ensemble.wait_until_serving()
    deployment.restart(last, ZKSERVER)
    deployment.finish()
