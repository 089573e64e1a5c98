# SPDX-License-Identifier: Apache-2.0
"""Lines between servers are cut, servers are killed and stopped, disks are full and torn, while
clients work: harness/scene.py says what must hold afterwards."""
import signal
import time

import pytest

from harness import workload as w
from harness.disks import LEFT, fill, newest_log, tear
from harness.ensemble import NEVER, SHORT_LIMITS, TICK, freeze
from harness.waiting import holds_for, wait_for

SYNC_LIMIT_S = SHORT_LIMITS["syncLimit"] * TICK["tickTime"] / 1000

MIXED = {
    "ours": ["zkserver"] * 3,
    "one of Apache's": ["zkserver", "zkserver", "apache"],
    "two of Apache's": ["apache", "zkserver", "apache"],
}
with_any_kinds = pytest.mark.parametrize("kinds", MIXED.values(), ids=list(MIXED))


# ---- partitions ----------------------------------------------------------------------------------


@with_any_kinds
def test_leader_cut_off_from_the_others(new_scene, kinds):
    three = new_scene(kinds=kinds, **SHORT_LIMITS).start(w.SHORT_SESSION_S)
    leader = three.ensemble.leader()
    others = [s for s in three.servers if s is not leader]
    three.network.split(three.names([leader]), three.names(others))
    three.leader_among(others)
    three.writes_go_on()
    three.gives_way(leader)
    three.heal()
    three.finish()


@pytest.mark.slow
def test_splits_with_clients_on_both_sides(new_scene):
    """Five servers: the leader with the minority, then a follower with it."""
    five = new_scene(servers=5, **SHORT_LIMITS).start(w.SHORT_SESSION_S)
    for side in ("leader", "followers"):
        leader = five.ensemble.leader()
        followers = [s for s in five.servers if s is not leader]
        minority = [leader, followers[0]] if side == "leader" else followers[:2]
        majority = [s for s in five.servers if s not in minority]
        five.network.split(
            five.names(minority) + five.client_names[:1],
            five.names(majority) + five.client_names[1:],
        )
        cut = time.monotonic()
        five.leader_among(majority)
        five.writes_go_on(five.clients[1:])
        assert five.clients[0].writes_since(cut) == [], "the minority acknowledges writes"
        five.heal()
    five.finish()


@pytest.mark.parametrize("deaf", [True, False], ids=["deaf", "mute"])
@pytest.mark.threads
@pytest.mark.slow
def test_leader_that_is_heard_or_hears_only(new_scene, deaf):
    """It sends but does not receive, or receives but is not heard. It gives way, and
    although it has the best vote, and the deaf one tells everybody, it is not elected again."""
    three = new_scene(**SHORT_LIMITS).start(w.SHORT_SESSION_S)
    leader = three.ensemble.leader()
    others = [s for s in three.servers if s is not leader]
    name, away = leader.host.name, three.names(others) + three.client_names
    elected = f"server.{leader.sid} is elected"
    before = [server.process.log().count(elected) for server in others]
    three.network.drop([(other, name) if deaf else (name, other) for other in away])
    three.gives_way(leader)  # test_zab_leader_rules.c checks when
    three.leader_among(others)
    three.writes_go_on()
    assert holds_for(4 * SYNC_LIMIT_S, lambda: three.ensemble.mode(leader) != "leader", pause=0.1)
    three.writes_go_on()
    assert [server.process.log().count(elected) for server in others] == before
    three.heal()
    three.finish()


@pytest.mark.slow
def test_follower_that_does_not_hear_its_leader(new_scene):
    """The others go on without it, and without an election."""
    three = new_scene()
    follower = three.servers[0]  # the smallest sid does not win the first election
    follower.settings.update(SHORT_LIMITS)
    follower.write_config()
    leader = three.start().ensemble.leader()
    three.network.drop([(leader.host.name, follower.host.name)])
    wait_for(
        "it notices", lambda: three.ensemble.mode(follower) != "follower", pause=0.1
    )
    three.writes_go_on()
    assert three.ensemble.mode(leader) == "leader"
    three.heal()
    three.finish()


@pytest.mark.slow
def test_an_elected_server_without_followers_is_no_second_leader(new_network, new_ensemble):
    """It reports itself as leading until initLimit expires, but acknowledges nothing."""
    network = new_network(["s1", "s2", "s3"])
    hosts = [network[f"s{sid}"] for sid in (1, 2, 3)]
    ensemble = new_ensemble(hosts=hosts, tickTime=50, initLimit=240, syncLimit=200)
    voter, stranded, leader = ensemble.servers
    quorum_port = stranded.settings["server.2"].split(":")[1]
    stranded.host.filter(f"add rule inet faults arriving tcp dport {quorum_port} drop\n")
    for server in (voter, stranded):
        server.start(wait=False)
    wait_for("it is elected", lambda: "elected to lead" in stranded.process.log())
    network.split(["s2"], ["s1", "s3"])
    voter.kill9()
    voter.start(wait=False)
    leader.start()
    network.split(["s2"], ["s1"])
    wait_for("it gives up", lambda: "within initLimit" in stranded.process.log())
    assert "two leaders" not in leader.process.log()


# ---- processes -----------------------------------------------------------------------------------


@with_any_kinds
@pytest.mark.threads
@pytest.mark.slow
def test_kill_9_of_one_after_the_other(new_scene, kinds):
    three = new_scene(kinds=kinds).start()
    for _ in range(3):
        leader = three.ensemble.leader()
        leader.kill9()
        three.leader_among(three.ensemble.running())
        three.writes_go_on(count=3)
        leader.start(wait=False)
        three.heal()
    three.finish()


@pytest.mark.apache
@pytest.mark.apache_versions
@pytest.mark.parametrize("kinds", [["zkserver", "zkserver", "apache"], ["apache", "zkserver", "apache"]], ids=["one", "two"])
def test_twenty_failovers_beside_apaches_servers(new_scene, kinds):
    three = new_scene(kinds=kinds).start()
    assert {server.kind for server in three.kill_leaders(20)} == {"zkserver", "apache"}
    three.finish()


@with_any_kinds
@pytest.mark.slow
def test_leader_that_stands_still_for_longer_than_sync_limit(new_scene, kinds):
    """When it moves again it finds requests to read, and believes that it leads: what it answers
    must not be older than what the new leader has acknowledged meanwhile."""
    three = new_scene(kinds=kinds, **SHORT_LIMITS).start(w.SHORT_SESSION_S)
    leader = three.ensemble.leader()
    logged = len(leader.process.log())
    others = [s for s in three.servers if s is not leader]
    elsewhere = [c for c in three.clients if c.first_server is not leader]
    reader = three.ensemble.client([leader])
    begin = time.monotonic()
    freeze(leader)
    way = w.way_ahead_of_a_read(three.servers)
    asked = {path: (w.ask_ahead_of_a_read(reader, way), reader.get_async(path)) for path in w.REGISTERS}
    three.leader_among(others)
    three.writes_go_on(elsewhere)
    leader.process.signal(signal.SIGCONT)
    for path, (_, got) in asked.items():
        three.note_read(path, begin, got)
    three.writes_go_on()
    three.heal()
    assert "looking" in leader.process.log()[logged:].lower(), "it has not stepped down"
    reader.stop()
    three.finish()


@with_any_kinds
def test_all_killed_at_once(new_scene, kinds):
    three = new_scene(kinds=kinds).start()
    for server in three.servers:
        server.process.signal(signal.SIGKILL)
    for server in three.servers:
        server.kill9()
    for server in three.servers:
        server.start(wait=False)
    three.heal()
    three.finish()


@pytest.mark.slow
def test_no_start_of_an_epoch_takes_an_init_limit(new_scene):
    """In whatever order the acks of NEWLEADER and of the proposals behind it come, the leader begins
    to serve as soon as it has enough of them."""
    three = new_scene(initLimit=NEVER).start()
    for number in range(12):
        who = "all" if number % 3 == 2 else "the leader"
        killed = three.servers if who == "all" else [three.ensemble.leader()]
        for server in killed:
            server.kill9()
        for server in killed if who == "all" else []:
            server.start(wait=False)
        three.writes_go_on(count=1)
        for server in killed if who != "all" else []:
            server.start(wait=False)
        three.ensemble.wait_until_serving()
    three.finish()


# ---- disks ---------------------------------------------------------------------------------------


@pytest.mark.parametrize("role", ["follower", "leader"])
@pytest.mark.threads
@pytest.mark.slow
def test_full_disk(small_disk, new_scene, bench, role):
    """The server leaves the quorum, the others go on; with space again it comes back by itself."""
    bench.expect_log(r"No space left on device")
    three = new_scene()
    for server in three.servers:
        small_disk(server)
    three.start()
    leader, (follower, _) = three.ensemble.leader(), three.ensemble.followers()
    full = leader if role == "leader" else follower
    others = [s for s in three.servers if s is not full]
    ballast = fill(full.data)
    wait_for("it leaves", lambda: LEFT in full.process.log(), pause=0.1)
    three.leader_among(others)
    three.writes_go_on()
    ballast.unlink()
    three.ensemble.wait_until_serving()
    three.heal()
    assert full.process.is_running()
    three.finish()


def test_torn_end_of_a_log(new_scene, bench):
    """A part of the last write of a follower has not reached its disk."""
    bench.expect_log(r" WARN .*truncating the log there")
    three = new_scene().start()
    follower = three.ensemble.followers()[0]
    follower.kill9()
    tear(newest_log(follower))
    three.writes_go_on()
    follower.start(wait=False)
    three.heal()
    assert "truncating the log there" in follower.process.log()
    three.finish()
