# SPDX-License-Identifier: Apache-2.0
"""A Kubernetes StatefulSet: pods that are replaced from the last to the first, each with a new address, under a name that is
known only while it runs, and from a moment after its start. All of them get a new zoo.cfg when their number changes."""
import time
from types import SimpleNamespace

import pytest

from harness import workload as w
from harness.members import APACHE, FIVE, OURS, OURS5, THREE, everybody_has, expect_other_file, ours
from harness.name_server import NameServer
from harness.names import Names, until_serving
from harness.scene import check, make_registers

# How long nobody knows where a new pod is.
LATE_S = 1.5
# Apache's servers cannot lead if their names came after them. So theirs has the smallest id, which wins no draw.
WITH_APACHES = (APACHE, OURS, OURS, OURS, OURS)


class StatefulSet(Names):
    """Servers 1, 2 ... are the pods zk-0, zk-1 ..., each with a disk that stays."""

    def __init__(self, bench, network, kinds):
        super().__init__(bench, network, kinds)
        self.known_pods = {}
        self.cluster_dns = NameServer(self.name_server, self.known_pods)
        settings = self.ensemble.servers[0].settings
        self.lines = {sid: settings[f"server.{sid}"] for sid in self.places}

    @staticmethod
    def name_of(sid):
        return f"zk-{sid - 1}.zk"

    def begin(self, sids, members):
        """Pods that come at the same time."""
        servers = [self.ensemble.servers[sid - 1] for sid in sids]
        for server in servers:
            self.move(server)
            for sid, line in self.lines.items():
                server.settings[f"server.{sid}"] = line if sid in members else None
            server.write_config()
            server.start(wait=False)
        time.sleep(LATE_S)
        self.known_pods.update({self.name_of(s.sid): s.host.address for s in servers})
        until_serving(servers)

    def end(self, sid):
        self.ensemble.servers[sid - 1].stop()
        del self.known_pods[self.name_of(sid)]

    def roll(self, sids, members):
        """From the last to the first, and the next one only when the last one is ready."""
        for sid in sorted(sids, reverse=True):
            self.end(sid)
            self.begin([sid], members)

    def client(self, bench):
        """It tries all the places where a server may be, and remembers what it is told. libzookeeper would pass over
        each second one."""
        places = [
            SimpleNamespace(hosts=f"{place.address}:{server.port}", kind=server.kind)
            for sid, server in zip(THREE, self.ensemble.servers)
            for place in self.places[sid]
        ]
        host = SimpleNamespace(name="c", prefix=())
        return w.Client(bench, host, places, "pods", "kazoo", session_s=8.0)

    def close(self):
        self.ensemble.close()
        self.cluster_dns.close()


@pytest.fixture
def new_set(bench, new_network):
    made = []

    def make(kinds):
        hosts = [f"{side}{sid}" for sid in range(1, len(kinds) + 1) for side in "ab"]
        made.append(StatefulSet(bench, new_network(hosts), kinds))
        return made[-1]

    yield make
    for stateful_set in made:
        stateful_set.close()


@pytest.mark.parametrize("kinds", [OURS5, WITH_APACHES], ids=["ours", "with one of Apache's"])
@pytest.mark.slow
def test_a_stateful_set_grows_and_shrinks(bench, new_set, kinds):
    """When it shrinks, the pods that are too many go before the others hear of it."""
    expect_other_file(bench, kinds)
    pods = new_set(kinds)
    ensemble = pods.ensemble
    pods.begin(THREE, THREE)
    admin = ensemble.client(ensemble.servers[:3])
    make_registers(admin)
    admin.stop()
    client = pods.client(bench)
    w.wait_for_writes([client], 0)

    pods.begin([4], FIVE)
    pods.begin([5], FIVE)
    pods.roll(THREE, FIVE)
    everybody_has(ensemble, list(FIVE), ours(ensemble))
    w.wait_for_writes([client], time.monotonic())

    pods.end(5)
    pods.end(4)
    pods.roll(THREE, THREE)
    everybody_has(ensemble, list(THREE), ours(ensemble))
    w.wait_for_writes([client], time.monotonic())
    client.stop()
    check(client.ops, ensemble.assert_equal_trees())
