# SPDX-License-Identifier: Apache-2.0
"""With a plain zoo.cfg, a silent leader is replaced within a second, and the clients of the other members stay connected
(ZAB-24, ZAB-25). The tests use raw connections, which do not hide a disconnection by reconnecting."""
import re
import signal

import pytest

from harness import rawzk as z
from harness.admin import AdminPort
from harness.disks import give_orders
from harness.ensemble import SESSION_MS, freeze, log_bytes
from harness.waiting import holds_for, wait_for

# syncLimit is far longer than any wait of these tests, but still means only five beats.
PLAIN = {"tickTime": 60000, "initLimit": 10, "syncLimit": 5, "minSessionTimeout": 1000, "maxSessionTimeout": 600000}
LONG_SESSION_MS = 600000
PATIENCE_S = 0.7
SILENT = "the leader is silent, and a quorum has lost it"
ENDANGERED = r" WARN +zab no contact with"


@pytest.fixture
def on_hosts(new_network, new_ensemble, bench):
    """on_hosts(count, **zoo_cfg): a running ensemble of servers s1, s2 ..., and their network."""
    bench.expect_log(r" WARN +net dropping quorum link")

    def make(count=3, **settings):
        network = new_network([f"s{sid}" for sid in range(1, count + 1)])
        hosts = [network[f"s{sid}"] for sid in range(1, count + 1)]
        return new_ensemble(("zkserver",) * count, hosts=hosts, **settings).start(), network

    return make


def cut_off(network, ensemble, *servers):
    network.split([s.host.name for s in servers], [s.host.name for s in ensemble.servers if s not in servers])


class Queue:
    """A session that appends sequential znodes to a directory of its own, and watches that."""

    def __init__(self, server):
        self.conn = server.raw(timeout=LONG_SESSION_MS)
        self.path = f"/q{server.sid}"
        self.conn.ok(z.CREATE, z.create_body(self.path))
        self.sent = self.answered = 0

    def send(self, count=5):
        """Each create has a read before it, which sets a watch."""
        for _ in range(count):
            self.conn.request(z.GET_CHILDREN, z.watched(self.path, True))
            self.conn.request(z.CREATE, z.create_body(f"{self.path}/", flags=2))
        self.sent += count
        return self

    def expect(self):
        """Everything is applied once and in order, and each event precedes the reply to its write."""
        for number in range(self.answered, self.sent):
            assert len(self.conn.result(z.GET_CHILDREN)) == number
            assert self.conn.result(z.CREATE) == f"{self.path}/{number:010}"
            assert len(self.conn.events) == number + 1
        self.answered = self.sent
        self.conn.ok(z.SYNC, z.jstr("/"))
        assert len(self.conn.ok(z.GET_CHILDREN, z.watched(self.path))) == self.sent


def resume(server, conn):
    return server.raw(timeout=conn.session.timeout, session=conn.session.session, password=conn.session.password)


# ---- elections that clients do not notice --------------------------------------------------------


@pytest.mark.threads
@pytest.mark.parametrize("fault", ["frozen", "killed"])
@pytest.mark.parametrize("link", ["plain", "tls"])
def test_P1_K2_the_other_members_keep_their_clients(new_ensemble, authority, fault, link):
    tls = {"sslQuorum": "true", **authority.stores("ssl.quorum", authority.folder / "server.pem")} if link == "tls" else {}
    ensemble = new_ensemble(("zkserver",) * 4, observers=(4,), **PLAIN, **tls).start()
    leader = ensemble.leader()
    queues = [Queue(server) for server in ensemble.servers if server is not leader]
    for queue in queues:
        queue.send(100)
    freeze(leader)
    for queue in queues:
        queue.send()
    if fault == "killed":
        leader.kill9()
    for queue in queues:
        queue.expect()
    assert fault == "killed" or SILENT in ensemble.elections()


def test_a_woken_leader_keeps_its_clients(new_ensemble):
    ensemble = new_ensemble(**PLAIN).start()
    leader, follower = ensemble.leader(), ensemble.followers()[0]
    own, other = Queue(leader), Queue(follower)
    freeze(leader)
    own.send()
    other.send().expect()
    leader.process.signal(signal.SIGCONT)
    own.expect()
    assert ensemble.mode(leader) == "follower"
    ensemble.assert_equal_trees()


@pytest.mark.slow
def test_a_cut_off_leader_keeps_its_clients_until_it_is_back(on_hosts):
    ensemble, network = on_hosts(**PLAIN)
    leader, follower = ensemble.leader(), ensemble.followers()[0]
    own, other = Queue(leader), Queue(follower)
    cut_off(network, ensemble, leader)
    own.send()
    other.send().expect()
    network.heal()
    own.expect()
    ensemble.assert_equal_trees()


def test_P3_the_former_leader_stands_in_for_a_winner_whose_disk_hangs(new_ensemble, bench):
    ensemble = new_ensemble(**PLAIN)
    for server in ensemble.servers:
        give_orders(bench, server)
    leader, (healthy, winner) = ensemble.start().leader(), ensemble.followers()
    queue = Queue(healthy)
    ensemble.wait_until_applied()
    winner.order.write_text("hang")
    try:
        freeze(leader)
        wait_for("the winner's disk hangs", winner.order.with_name(f"{winner.order.name}.held").exists)
        leader.process.signal(signal.SIGCONT)
        queue.send().expect()
    finally:
        winner.order.unlink()
    ensemble.assert_equal_trees()


def test_a_member_in_recess_is_ready_but_takes_no_new_client(new_ensemble):
    """A load balancer would close the connections of a member that is not ready."""
    ensemble = new_ensemble(**PLAIN)
    ports = {server: AdminPort(server) for server in ensemble.servers}
    leader, (waiting, other) = ensemble.start().leader(), ensemble.followers()
    conn = waiting.raw(timeout=LONG_SESSION_MS)
    other.kill9()
    leader.kill9()
    wait_for("it has no leader", lambda: ensemble.mode(waiting) is None)
    assert waiting.tcp().connect() is None
    is_ready = ports[waiting].get("/ready").status == 200
    assert is_ready or "no leader in time" in waiting.process.log()
    assert conn.is_closed()
    assert ports[waiting].get("/ready").status == 503


# ---- no election ---------------------------------------------------------------------------------


@pytest.mark.slow
def test_P2_pauses_of_all_and_of_one_follower_elect_nobody(new_ensemble):
    ensemble = new_ensemble(**PLAIN).start()
    leader, followers = ensemble.leader(), ensemble.followers()
    queues = [Queue(server) for server in ensemble.servers]
    before = ensemble.elections()
    for paused in [*followers, leader], followers, followers[:1]:
        freeze(*paused)
        assert holds_for(2 * PATIENCE_S, lambda: ensemble.elections() == before)
        for server in reversed(paused):
            server.process.signal(signal.SIGCONT)
        for queue in queues:
            queue.send().expect()
    assert ensemble.elections() == before


@pytest.mark.slow
def test_P4_a_slow_data_dir_makes_the_followers_wait_out_a_pause(new_ensemble, bench):
    """Nobody writes, so only the epoch files can show how slow the disks are."""
    ensemble = new_ensemble(**PLAIN)
    for server in ensemble.servers:
        give_orders(bench, server).order.write_text("100")
    leader = ensemble.start().leader()
    before = ensemble.elections()
    freeze(leader)
    assert holds_for(2, lambda: ensemble.elections() == before)
    leader.process.signal(signal.SIGCONT)


@pytest.mark.slow
def test_P2_a_flapping_link_disconnects_nobody(on_hosts):
    ensemble, network = on_hosts(**PLAIN)
    leader, follower = ensemble.leader(), ensemble.followers()[0]
    queue = Queue(follower)
    before = ensemble.elections()
    for seconds in 0.3, 2 * PATIENCE_S, 0.3:
        network.split([leader.host.name], [follower.host.name])
        queue.send()
        assert holds_for(seconds, lambda: ensemble.elections() == before)
        network.heal()
        queue.expect()
    assert ensemble.elections() == before


@pytest.mark.slow
@pytest.mark.parametrize("odd_one", ["localSessionsEnabled", "forceSnapshotSync", "apache"])
def test_ZAB_24_one_learner_that_cannot_keep_clients_turns_the_pulse_off(new_ensemble, odd_one):
    kinds = ("zkserver",) * 3 + ("apache" if odd_one == "apache" else "zkserver",)
    ensemble = new_ensemble(kinds, observers=(4,), **PLAIN)
    if odd_one != "apache":
        ensemble.servers[3].settings[odd_one] = "true"
        ensemble.servers[3].write_config()
    leader = ensemble.start().leader()
    queue = Queue(ensemble.followers()[0])
    before = ensemble.elections()
    freeze(leader)
    assert holds_for(3 * PATIENCE_S, lambda: ensemble.elections() == before)
    leader.process.signal(signal.SIGCONT)
    queue.send().expect()


# ---- sessions that move --------------------------------------------------------------------------


def test_K3_a_write_that_was_abandoned_stays_dead(new_ensemble):
    ensemble = new_ensemble(**PLAIN).start()
    leader, (left, other) = ensemble.leader(), ensemble.followers()
    old = left.raw(timeout=LONG_SESSION_MS)
    old.ok(z.CREATE, z.create_body("/a"))
    freeze(left)
    old.request(z.SET_DATA, z.set_body("/a", b"abandoned"))
    resume(leader, old).ok(z.SET_DATA, z.set_body("/a", b"newer"))
    leader.kill9()
    left.process.signal(signal.SIGCONT)
    assert old.is_closed()
    ensemble.wait_until_applied()
    assert other.client().get("/a")[0] == b"newer"


def test_K4_a_repeated_cxid_is_no_answer(new_ensemble):
    """kazoo numbers its requests from 1 on every connection. Both connections' first writes are unanswered when the leader dies."""
    ensemble = new_ensemble(("zkserver",) * 5, **{**PLAIN, "syncLimit": 1000}).start()
    leader, (follower, *others) = ensemble.leader(), ensemble.followers()
    first = leader.raw(timeout=LONG_SESSION_MS)
    ensemble.wait_until_applied()
    freeze(*others)
    first.request(z.CREATE, z.create_body("/first"))
    wait_for("the follower has logged it", lambda: b"/first" in log_bytes(follower))
    second = resume(follower, first)
    freeze(leader)
    second.request(z.CREATE, z.create_body("/second"))
    assert second.ping().err == 0
    leader.kill9()
    for server in others:
        server.process.signal(signal.SIGCONT)
    assert second.result(z.CREATE) == "/second"
    assert second.ok(z.GET_CHILDREN, z.watched("/")) == ["first", "second", "zookeeper"]


# ---- no connection outlives its session ----------------------------------------------------------


@pytest.mark.slow
@pytest.mark.parametrize("side", ["follower", "leader", "follower with its leader"])
def test_K5_a_cut_off_member_closes_a_connection_before_its_session_expires(on_hosts, bench, side):
    bench.expect_log(ENDANGERED)
    ensemble, network = on_hosts(5, **{**PLAIN, "tickTime": 2000})
    leader, (follower, *_, far) = ensemble.leader(), ensemble.followers()
    minority = {"follower": [follower], "leader": [leader]}.get(side, [follower, leader])
    owner = minority[0].raw(timeout=4000)
    owner.ok(z.CREATE, z.create_body("/owner", flags=1))
    witness = far.raw(timeout=SESSION_MS)
    cut_off(network, ensemble, *minority)
    wait_for("the owner is disconnected", lambda: owner.ping() is None, pause=0.1)
    assert minority[0].tcp().connect() is None
    witness.ok(z.SYNC, z.jstr("/"))
    assert witness.err(z.EXISTS, z.watched("/owner", True)) == 0
    assert witness.next_event().kind == "deleted"
    assert re.search(ENDANGERED, minority[0].process.log())
