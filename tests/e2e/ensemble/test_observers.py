# SPDX-License-Identifier: Apache-2.0
"""Servers that follow and serve, but do not vote: ours on Apache's leaders, Apache's on ours, and two
of ours in an ensemble of ours that loses them, and its leader."""
import signal

import pytest

from harness import rawzk as z
from harness import workload as w
from harness.ensemble import NEVER, SHORT_LIMITS, Writer, freeze, log_bytes
from harness.mounts import Mount
from harness.operations import a_session_moves, digests_agree, everything, wipe, write
from harness.servers import mntr
from harness.waiting import NO_SERVER, holds_for, wait_for, wait_for_reply

# The last one is made an observer.
ONLY_APACHE = ("apache",) * 3
MIXES = [("apache", "apache", "zkserver"), ("zkserver", "zkserver", "apache")]

SYNCED_BY = {
    ("zkserver", "TRUNC"): "log cut behind",
    ("zkserver", "SNAP"): "received a snapshot",
    ("apache", "TRUNC"): "Truncating log to get in sync",
    ("apache", "SNAP"): "Getting a snapshot from leader",
    ("apache", "DIFF"): "Getting a diff from the leader",
}


def shows(server, **figures):
    """Waits for these figures of mntr, which Apache's threads set some time after it has begun to serve."""
    wait_for(
        lambda: f"{server.name} shows {figures}: {mntr(server)}",
        lambda: figures.items() <= mntr(server).items(),
        ignoring=[*NO_SERVER, ValueError],
    )


# ---- with Apache's -------------------------------------------------------------------------------


@pytest.mark.parametrize("kinds", [ONLY_APACHE, *MIXES, ("zkserver",) * 3], ids="-".join)
def test_observer_of_the_other_kind(new_ensemble, nothing_new, kinds):
    """It gets what it lacks in each of the three ways, serves everything that a follower serves, is
    there again after each change of leader, and counts for nothing."""
    settings = {"commitLogCount": 20, "snapshotSizeFactor": 0, "maxSessionTimeout": 60000}
    ensemble = new_ensemble(kinds, **settings)
    voters, observer = ensemble.servers[:2], ensemble.servers[2]
    a_voter_with_a_write_that_nobody_else_has(ensemble, observer, "/never")
    ensemble.set_observers([observer.sid])
    for server in voters:
        server.start(wait=False)
    ensemble.wait_until_serving()
    is_back(ensemble, observer, "TRUNC")
    everything(observer, "/by-observer")
    a_session_moves(ensemble)
    reads_its_own_sync(ensemble.leader(), observer)
    observer.kill9()
    write(ensemble.leader(), "/missed", 3)
    is_back(ensemble, observer, "DIFF")
    observer.kill9()
    wipe(observer)
    write(ensemble.leader(), "/missed-more", 30)
    is_back(ensemble, observer, "SNAP")
    a_session_outlives_the_leader(ensemble, observer)
    assert "/never" not in ensemble.assert_equal_trees()
    digests_agree(ensemble)
    nothing_new(ensemble)


def a_voter_with_a_write_that_nobody_else_has(ensemble, voter, path):
    others = [s for s in ensemble.servers if s is not voter]
    voter.start(wait=False)
    others[0].start(wait=False)
    ensemble.wait_until_serving()
    assert ensemble.leader() is voter
    others[1].start()
    lonely = voter.raw(timeout=60000)  # its end would be a txn of the next leader
    lonely.ok(z.CREATE, z.create_body("/first"))  # a leader that has never had a znode would send SNAP (I6)
    freeze(*others)
    lonely.request(z.CREATE, z.create_body(path))
    wait_for("the write reaches its log", lambda: path.encode() in log_bytes(voter))
    for server in ensemble.servers:
        server.kill9()


def is_back(ensemble, observer, way):
    observer.start()
    log = observer.process.log()
    for other in ("TRUNC", "SNAP", "DIFF"):
        said = SYNCED_BY.get((observer.kind, other))
        assert said is None or (said in log) == (way == other), log[-3000:]
    assert ensemble.mode(observer) == "observer"
    leader = ensemble.leader()
    shows(observer, zk_peer_state="observing - broadcast", zk_observer_master_id=str(leader.sid))
    shows(leader, zk_synced_observers="1", zk_quorum_size="2", zk_synced_followers="1", zk_learners="2")


def reads_its_own_sync(leader, observer):
    writer, reader = leader.raw(), observer.raw()
    writer.ok(z.CREATE, z.create_body("/seen"))
    for number in range(20):
        writer.ok(z.SET_DATA, z.set_body("/seen", b"%d" % number))
        assert reader.call(z.SYNC, z.jstr("/seen")).err == 0
        assert reader.ok(z.GET_DATA, z.watched("/seen"))[0] == b"%d" % number


def a_session_outlives_the_leader(ensemble, observer):
    """With its ephemeral; the observer finds the new leader by itself. Until then it and the other
    voter are two of three, but no majority of those who vote, and serve nobody."""
    client = ensemble.client([observer])
    session = client.client_id[0]
    client.create("/held", b"", ephemeral=True)
    leader = ensemble.leader()
    leader.kill9()
    left = ensemble.running()
    wait_for("nobody serves", lambda: all(ensemble.mode(s) is None for s in left))
    assert holds_for(1, lambda: all(ensemble.mode(s) is None for s in left))
    leader.start()
    ensemble.wait_until_serving()
    assert ensemble.mode(observer) == "observer"
    wait_for_reply(client)
    seen = []
    assert client.get("/held", watch=seen.append)[1].ephemeralOwner == session
    raw = ensemble.leader().raw()
    raw.ok(z.SET_DATA, z.set_body("/held", b"changed"))
    wait_for("the watch fires", lambda: seen)
    client.stop()
    # A write, since a leader of Apache's may answer a read with less than its observer has shown.
    assert raw.call(z.SET_DATA, z.set_body("/held", b"late")).err == -101


# ---- ours alone ----------------------------------------------------------------------------------


@pytest.fixture
def five(new_ensemble):
    """Three that vote, and two observers."""
    return new_ensemble(("zkserver",) * 5, observers=[4, 5]).start()


def test_the_ensemble_goes_on_without_its_observers(new_ensemble, bench):
    """They are killed and stopped under load, and each comes back with what it missed. No timeout would
    release a write that waited for one."""
    five = new_ensemble(("zkserver",) * 5, observers=[4, 5], syncLimit=NEVER)
    five.servers[0].start(wait=False)
    for server in five.servers[1:]:
        server.start()
    bench.expect_log(r" WARN +log a sync of the transaction log took")
    fourth, fifth = five.servers[3:]
    leader = five.leader()
    shows(leader, zk_synced_observers="2")
    voters = five.client(five.servers[:3])
    voters.create("/w")
    writer = Writer(five, "/w").start()

    def goes_on(count=100):
        so_far = len(writer.acknowledged)
        wait_for("writes go on", lambda: len(writer.acknowledged) >= so_far + count)

    goes_on()
    fourth.kill9()
    freeze(fifth)
    goes_on()
    fifth.process.signal(signal.SIGCONT)
    fourth.start()
    wait_for(
        "it has found back",
        lambda: mntr(leader)["zk_synced_observers"] == "2",
        ignoring=[*NO_SERVER, ValueError, KeyError],
    )
    goes_on()
    writer.stop()
    tree = five.assert_equal_trees()
    assert [p for p in writer.acknowledged if p not in tree] == []


@pytest.mark.slow
def test_a_silent_observer_is_dropped_and_comes_back(five):
    leader, observer = five.leader(), five.servers[4]
    shows(leader, zk_synced_observers="2")
    freeze(observer)
    shows(leader, zk_synced_observers="1")
    write(leader, "/missed", 3)
    observer.process.signal(signal.SIGCONT)
    shows(leader, zk_synced_observers="2")
    assert "/missed/2" in five.assert_equal_trees()


@pytest.mark.slow
def test_history_through_an_observer(new_scene, server_kind):
    """Clients of all four servers, one of them an observer: it is cut off, then the leader is killed,
    and then it is killed itself. What all the clients were told fits one history."""
    scene = new_scene(kinds=[server_kind, "zkserver"] * 2, observers=[4])
    observer = scene.servers[3]
    observer.settings.update(SHORT_LIMITS)
    observer.write_config()
    leader = scene.start(w.SHORT_SESSION_S).ensemble.leader()
    voters = [s for s in scene.servers if s is not observer]
    scene.network.split(scene.names([observer]), scene.names(voters) + scene.client_names)
    scene.writes_go_on(scene.clients[:3])
    wait_for("it serves nobody", lambda: scene.ensemble.mode(observer) is None)
    scene.heal(count=10)
    assert scene.ensemble.leader() is leader, "an observer costs no leader"
    leader.kill9()
    wait_for("it observes again", lambda: scene.ensemble.mode(observer) == "observer")
    leader.start(wait=False)
    scene.heal(count=10)
    observer.kill9()
    scene.writes_go_on(count=10)
    observer.start(wait=False)
    scene.heal(count=10)
    scene.finish()


def test_a_mount_through_an_observer(five, bench):
    """It is given observers only, and does not notice when the voters change their leader; when its
    observer is lost, it goes on at the other one."""
    fourth, fifth = five.servers[3:]
    mount = Mount(bench, f"{fourth.hosts},{fifth.hosts}", options=["session_timeout=40"]).start()
    bench.sh("mkdir mnt/d; echo 1 >mnt/d/f; cat mnt/d/f")
    heard = mount.watch("d")
    elsewhere = five.client([five.leader()])
    elsewhere.set("/d/f", b"2\n")
    heard.wait("d/f", "MODIFY")
    assert bench.sh("cat mnt/d/f") == "2\n"
    elsewhere.stop()
    five.leader().kill9()
    assert bench.sh("echo 3 >mnt/d/f; cat mnt/d/f") == "3\n"
    next(s for s in (fourth, fifth) if s.hosts == mount.session()["server"]).kill9()
    assert bench.sh("echo 4 >mnt/d/g; cat mnt/d/g") == "4\n"
    reader = five.client([five.leader()])
    assert reader.get("/d/g")[0] == b"4\n"
    mount.close()
