# SPDX-License-Identifier: Apache-2.0
"""A leader that gives its role away, and one whose zxids are used up: nobody's write fails, and there
is no election. Where Apache's servers are needed for a quorum, there is one."""
import signal
import time

import pytest

from harness import history as h
from harness.disks import give_orders
from harness.ensemble import ELECTING, Writer, log_bytes
from harness.servers import ZKSERVER
from harness.waiting import wait_for


def failed(clients):
    """Operations whose outcome a client was not told."""
    return [op for c in clients for op in c.update().ops if op.outcome == h.UNKNOWN]


def ask_to_yield(bench, server, **options):
    """As on the server's host, however it was started."""
    yielding = [*server.host.prefix, ZKSERVER, "yield", server.config]
    return bench.run(yielding, **options).stdout


def epoch(server):
    return int(server.srvr()["Zxid"], 16) >> 32


@pytest.mark.threads
def test_yield_costs_no_write_and_no_connection(bench, new_scene):
    scene = new_scene(servers=3, clients=4).start()
    elections = scene.ensemble.elections()
    for _ in range(5):
        leader = scene.leader_among(scene.servers)
        before = epoch(leader)
        assert "YIELDED" in ask_to_yield(bench, leader)
        scene.leader_among([s for s in scene.servers if s is not leader])
        wait_for("the next epoch", lambda: epoch(leader) == before + 1, ignoring=ELECTING)
        scene.writes_go_on(count=5)
    assert failed(scene.clients) == []
    assert scene.ensemble.elections() == elections
    follower = next(s for s in scene.servers if scene.ensemble.mode(s) == "follower")
    refused = ask_to_yield(bench, follower, check=False)
    assert "it does not lead (mode: follower)" in refused
    scene.finish()


@pytest.mark.threads
def test_sigterm_of_a_leader_hands_over_first(new_scene):
    """Clients of the others notice nothing; its own get their answers and go on elsewhere."""
    scene = new_scene(servers=3, clients=6).start()
    expired = scene.ensemble.expired_limits()
    for number in range(3):
        leader = scene.leader_among(scene.servers)
        sessions = {c.name: c.sessions() for c in scene.clients}
        assert leader.stop() == 0
        log = leader.process.log()
        assert "handing the lead over" in log and "was handed the lead" in log
        assert "looking for a leader" not in log.split("handing the lead over")[1]
        scene.writes_go_on(count=5)
        if number == 0:  # whose clients they are is known
            others = [c for c in scene.clients if c.first_server is not leader]
            assert failed(others) == []
        assert all(c.sessions() == sessions[c.name] for c in scene.clients if sessions[c.name])
        leader.start()
    assert scene.ensemble.expired_limits() == expired
    scene.finish()


def test_the_zxids_of_an_epoch_are_used_up(new_scene):
    scene = new_scene(servers=3, clients=4, testingonly__zxidCounterMax=150).start()
    leader = scene.leader_among(scene.servers)
    first = epoch(leader)
    wait_for("five epochs begin", lambda: epoch(leader) >= first + 5, ignoring=ELECTING)
    assert scene.leader_among(scene.servers) is leader
    assert failed(scene.clients) == []
    scene.finish()


def test_the_real_end_of_the_zxids_alone(new_server):
    """Its snapshot says that it has gone through nearly all zxids of epoch 1."""
    server = new_server("zkserver").start()
    server.client().create("/before")
    server.close_clients()
    server.process.signal(signal.SIGUSR2)
    wait_for("a snapshot", lambda: len(list(server.data.glob("version-2/snapshot.*"))) > 1)
    server.stop()
    *older, newest = sorted(
        server.data.glob("version-2/snapshot.*"), key=lambda p: int(p.suffix[1:], 16)
    )
    for file in [*older, *server.data.glob("version-2/log.*")]:
        file.unlink()
    newest.rename(newest.with_name("snapshot.1fffffff0"))
    server.start()
    client = server.client()
    answers = [client.create_async(f"/n{n}") for n in range(40)]
    assert [a.get() for a in answers] == [f"/n{n}" for n in range(40)]
    zxids = [client.exists(f"/n{n}").czxid for n in range(40)]
    assert 0x1FFFFFFFE in zxids and 0x200000001 in zxids
    assert all(zxid & 0xFFFFFFFF not in (0, 0xFFFFFFFF) for zxid in zxids)
    client.stop()
    server.restart()
    assert len(server.client().get_children("/")) == 42
    assert server.client().exists("/n39").czxid == zxids[-1]


# ---- with Apache's -------------------------------------------------------------------------------

USED_UP = "the zxids of this epoch are used up"


# Apache's leaders begin so many zxids before the end of their epoch.
LEFT = 100


def start_near_the_end(servers):
    for server in servers:
        near_the_end = 0xFFFFFFFF - LEFT
        server.jvm = [*server.jvm, f"-Dzookeeper.testingonly.initialZxid={near_the_end}"]
        server.start(wait=False)


@pytest.mark.apache
def test_apaches_among_themselves(new_ensemble, nothing_new):
    """The measure of what they may complain of in the stories below: an epoch ends, a leader is
    stopped, and another server."""
    ensemble = new_ensemble(("apache",) * 3, forceSnapshotSync="true")
    start_near_the_end(ensemble.servers)
    ensemble.wait_until_serving()
    first = epoch(ensemble.leader())
    client = ensemble.client()
    client.retry(client.ensure_path, "/w")
    writer = Writer(ensemble, "/w").start()
    wait_for("their epoch ends", lambda: epoch(ensemble.leader()) > first, ignoring=ELECTING)
    for server in (ensemble.leader(), ensemble.followers()[0]):
        server.stop()
        begin = time.monotonic()
        wait_for("writes go on", lambda b=begin: writer.next_after(b) is not None)
        server.start()
    writer.stop()
    ensemble.assert_equal_trees()
    nothing_new(ensemble)


@pytest.mark.apache
def test_with_one_of_apaches_ours_are_enough(bench, new_scene, nothing_new):
    """New epochs, and hand-overs, are made out between the two of ours: their clients lose nothing. The
    one of Apache's looks for its leader each time, and a server that ends waits for that."""
    kinds = ["apache", "zkserver", "zkserver"]
    scene = new_scene(kinds=kinds, clients=3, testingonly__zxidCounterMax=300).start()
    apaches, *ours = scene.servers
    clients_of_ours = [c for c in scene.clients if c.first_server is not apaches]
    leader = scene.leader_among(ours)
    first = epoch(leader)
    wait_for("the next epoch", lambda: epoch(leader) > first, ignoring=ELECTING)
    scene.writes_go_on(count=5)
    wait_for("Apache's follows again", apaches.is_serving)
    assert scene.leader_among(ours) is leader
    assert "YIELDED" in ask_to_yield(bench, leader)
    scene.writes_go_on(count=5)
    wait_for("Apache's follows again", apaches.is_serving)
    assert scene.leader_among(ours) is not leader
    assert "was handed the lead" in leader.process.log()
    leader = scene.leader_among(ours)
    assert leader.stop() == 0
    scene.writes_go_on(count=5)
    assert all("looking for a leader" not in server.process.log() for server in ours)
    assert failed([c for c in clients_of_ours if c.first_server is not leader]) == []
    leader.start()
    scene.finish()
    nothing_new(scene.ensemble)


@pytest.mark.apache
def test_a_leader_that_ends_waits_for_the_slow_disk_of_apaches(bench, new_ensemble):
    """Apache's 3.8.0 drops what is not in its log when its leader goes, and lacks it after its next start."""
    ensemble = new_ensemble(("zkserver", "apache", "zkserver"))
    _, apaches, leader = ensemble.servers
    give_orders(bench, apaches)
    ensemble.start_led_by_the_last()
    ensemble.client().create("/w")
    apaches.order.write_text("1500")
    writer = Writer(ensemble, "/w").start()
    wait_for("writes wait behind a sync", lambda: len(writer.acknowledged) > 20)
    assert leader.stop() == 0
    apaches.order.unlink()
    leader.start()
    ensemble.wait_until_serving()
    writer.stop()
    ensemble.client([apaches]).create("/behind-them")
    wait_for("it has logged that", lambda: b"/behind-them" in log_bytes(apaches))
    apaches.restart()
    assert set(writer.acknowledged) <= set(ensemble.assert_equal_trees())


@pytest.mark.apache
def test_where_apaches_are_needed_there_is_an_election(new_ensemble, nothing_new):
    """At the end of the zxids, whoever leads, and when ours is asked to yield. Apache's leaders begin
    near the end; ours, which allows no gap, comes when they have written there."""
    ensemble = new_ensemble(
        ("apache", "apache", "zkserver"), testingonly__zxidCounterMax=LEFT, forceSnapshotSync="true"
    )
    *theirs, ours = ensemble.servers
    start_near_the_end(theirs)
    ensemble.wait_until_serving()
    ensemble.client().create("/w")
    ours.start()
    assert ensemble.leader() in theirs and ours.zxid() > 0x1FFFFFF00
    first = epoch(ours)
    writer = Writer(ensemble, "/w").start()
    wait_for("their epoch ends", lambda: epoch(ours) > first, ignoring=ELECTING)
    wait_for("so does ours", lambda: USED_UP in ours.process.log())
    wait_for("ours leads again", lambda: ensemble.mode(ours) == "leader")
    begin = time.monotonic()
    ours.process.signal(signal.SIGUSR1)
    wait_for("another one leads", lambda: ensemble.mode(ours) == "follower")
    wait_for("writes go on", lambda: writer.next_after(begin) is not None)
    assert "asked to let another server lead" in ours.process.log()
    writer.stop()
    tree = ensemble.assert_equal_trees()
    assert set(writer.acknowledged) <= set(tree)
    nothing_new(ensemble)
