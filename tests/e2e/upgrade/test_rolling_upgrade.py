# SPDX-License-Identifier: Apache-2.0
"""Rolling upgrades from the last release to this build and back, on the same data and configuration files. A kazoo and a
libzookeeper client read, write and watch throughout, and Scene.finish checks their history."""
import pytest

from harness import rawzk as z
from harness.bench import ZKSERVER
from harness.config_forms import FORMS, Tls
from harness.ensemble import freeze
from harness.members import everybody_has
from harness.releases import released_program
from harness.servers import SUPER
from harness.waiting import TIMEOUT, wait_for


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

    def finish(self):
        self.scene.finish()
        tree = self.ensemble.assert_equal_trees()
        assert {path: tree[path][0] for path in self.files} == self.files
        for client in self.scene.clients:
            assert len(client.sessions()) == 1, f"{client.name} lost its session"


@pytest.mark.parametrize("form_type", FORMS)
def test_upgrade_and_downgrade(new_scene, form_type):
    deployment = Deployment(new_scene, form_type, released_program("zkserver"))
    deployment.roll_to(ZKSERVER)
    deployment.roll_to(released_program("zkserver"))
    deployment.finish()


def test_an_upgraded_ensemble_keeps_its_clients_through_an_election(new_scene):
    """The members use TLS, and the client has connected while the last release was leading."""
    deployment = Deployment(new_scene, Tls, released_program("zkserver"))
    ensemble = deployment.ensemble
    old_leader, followers = ensemble.leader(), ensemble.followers()
    for server in followers:
        deployment.restart(server, ZKSERVER)
    conns = {server: server.raw() for server in followers}
    deployment.restart(old_leader, ZKSERVER)

    leader = ensemble.leader()
    [conn] = [conn for server, conn in conns.items() if server is not leader]
    freeze(leader)
    conn.request(z.CREATE, z.create_body("/once-", flags=2))
    leader.kill9()
    name = conn.result(z.CREATE)
    leader.start(wait=False)
    deployment.scene.heal(count=5)
    assert [child for child in conn.ok(z.GET_CHILDREN, z.watched("/")) if child.startswith("once-")] == [name[1:]]
    deployment.finish()
