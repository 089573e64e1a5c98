# SPDX-License-Identifier: Apache-2.0
"""Our servers and Apache's in one ensemble: whoever leads, the others get what they miss, by each of
the three ways, and neither side finds anything to complain about in what the other one sends.

What Apache's servers log is held against what three of Apache's log in the same stories: no WARN or
ERROR may be of a kind that they do not print among themselves."""
import re

import pytest

from harness import rawzk as z
from harness.disks import give_orders
from harness.ensemble import NEVER, freeze, log_bytes
from harness.load import Writer
from harness.operations import a_session_moves, digests_agree, everything, wipe, write
from harness.servers import QUICK_JVM
from harness.waiting import wait_for

pytestmark = [pytest.mark.apache, pytest.mark.apache_versions]

# The last one leads first. Each mix lives through one story; the fault tests run on more.
ONLY_APACHE = ("apache",) * 3
MIXES = {
    "operations": [("apache", "zkserver", "zkserver"), ("zkserver", "apache", "apache")],
    "synchronisation": [("zkserver", "zkserver", "apache"), ("apache", "apache", "zkserver")],
}


def name_of(kinds):
    return "-".join(kinds)


# ---- stories -------------------------------------------------------------------------------------


@pytest.mark.parametrize("kinds", [ONLY_APACHE, *MIXES["operations"]], ids=name_of)
def test_every_operation_through_every_server(new_ensemble, nothing_new, kinds):
    ensemble = new_ensemble(kinds).start_led_by_the_last()
    for server in ensemble.servers:
        everything(server, f"/s{server.sid}")
    a_session_moves(ensemble)
    digests_agree(ensemble)
    ensemble.assert_equal_trees()
    nothing_new(ensemble)


@pytest.mark.apache_ci
def test_requests_that_cannot_be_read_harm_nobody(new_ensemble):
    """Through ours, to a leader of Apache's: one of 3.9 would propose each failure under the last zxid
    again, which ends Apache's followers, or all writes."""
    ensemble = new_ensemble(("zkserver", "apache", "apache")).start_led_by_the_last()
    conn = ensemble.servers[0].raw()
    for op in (z.CREATE, z.CREATE_TTL, z.DELETE, z.SET_DATA, z.SET_ACL, z.MULTI, z.RECONFIG):
        assert conn.call(op, b"").err == -5
        conn.ok(z.CREATE, z.create_body(f"/behind-{op}"))
    without_acl = z.multi_body([(z.CREATE2, z.create_body("/x", acl=None)), (z.DELETE, z.versioned("/"))])
    assert conn.ok(z.MULTI, without_acl) == [(-1, -114), (-1, -2)]
    conn.ok(z.CREATE, z.create_body("/behind-it"))
    assert all(server.process.is_running() for server in ensemble.servers)
    digests_agree(ensemble)
    ensemble.assert_equal_trees()


FIVES = [
    ("zkserver", "apache", "zkserver", "zkserver", "apache"),
    ("apache", "zkserver", "apache", "apache", "zkserver"),
]


@pytest.mark.parametrize("kinds", [("apache",) * 5, *FIVES], ids=name_of)
def test_five_servers(new_ensemble, nothing_new, kinds):
    """Three of one kind and two of the other. The two kinds lead in turn, and each deletes the
    containers and TTL nodes that were made under the other."""
    ensemble = new_ensemble(kinds)
    for server in ensemble.servers:  # Apache takes it from the command line, ours from zoo.cfg
        server.jvm = [*QUICK_JVM, "-Dznode.container.checkIntervalMs=300"]
        server.settings["znode.container.checkIntervalMs"] = 300
        server.write_config()
    ensemble.start_led_by_the_last()
    for server in ensemble.servers:
        everything(server, f"/s{server.sid}")
    kept = containers_and_ttl(ensemble, "/first")
    leader = ensemble.leader()
    leader.kill9()
    next_leader = ensemble.leader()
    ensemble.wait_until_serving()
    assert kinds == ("apache",) * 5 or next_leader.kind != leader.kind
    conn = next_leader.raw()
    conn.ok(z.DELETE, z.versioned(f"{kept}/x"))
    wait_for("it is deleted by the new leader", lambda: conn.call(z.EXISTS, z.watched(kept)).err)
    containers_and_ttl(ensemble, "/second")
    leader.start()
    a_session_moves(ensemble)
    digests_agree(ensemble)
    ensemble.assert_equal_trees()
    nothing_new(ensemble)


def containers_and_ttl(ensemble, root):
    """Makes them through every server; they go when their time is over. Returns one that stays as
    long as it has a child, x."""
    for server in ensemble.running():
        conn = server.raw()
        conn.call(z.CREATE, z.create_body(root))
        container = f"{root}/c{server.sid}"
        conn.ok(z.CREATE_CONTAINER, z.create_body(container, b"", flags=4))
        conn.ok(z.CREATE, z.create_body(f"{container}/x"))
        conn.ok(z.DELETE, z.versioned(f"{container}/x"))
        conn.ok(z.CREATE_TTL, z.ttl_body(f"{root}/t{server.sid}", ttl=1))
    conn.ok(z.CREATE_CONTAINER, z.create_body(f"{root}/kept", b"", flags=4))
    conn.ok(z.CREATE, z.create_body(f"{root}/kept/x"))
    wait_for(
        "all are gone but the one with a child",
        lambda: conn.ok(z.GET_CHILDREN, z.watched(root)) == ["kept"],
    )
    return f"{root}/kept"


@pytest.mark.parametrize("kinds", [ONLY_APACHE, *MIXES["synchronisation"]], ids=name_of)
def test_diff_snap_and_trunc(new_ensemble, nothing_new, kinds):
    """A follower comes back to what it missed, more than the leader has in memory, and to a tree that
    it never had; and the old leader with a write that nobody else has, before the new one has
    written anything and after."""
    settings = {"commitLogCount": 20, "snapshotSizeFactor": 0}
    ensemble = new_ensemble(kinds, **settings).start_led_by_the_last()
    follower = ensemble.servers[0]
    write(follower, "/before", 5)
    comes_back(ensemble, follower, "diff")
    comes_back(ensemble, follower, "snap")
    the_old_leader_comes_back(ensemble, "/never", "trunc")
    the_old_leader_comes_back(ensemble, "/nor-this", "trunc or snap", writes=5)
    digests_agree(ensemble)
    nothing_new(ensemble)


def test_a_tree_that_changes_while_it_is_sent(new_ensemble, bench):
    """Apache's leader goes on applying txns, so what arrives is no state that ever was. That is no
    difference between two histories, and no reason to ask for another tree again and again."""
    ensemble = new_ensemble(("zkserver", "zkserver", "apache"), snapshotSizeFactor=0)
    ensemble.start_led_by_the_last()
    follower, _, leader = ensemble.servers
    conn = leader.raw()
    for number in range(60):
        conn.ok(z.CREATE, z.create_body(f"/{number:02}", b"x" * 900_000))
    follower.kill9()
    wipe(follower)
    writers = [Writer(leader, f"w{i}").start() for i in range(3)]
    follower.start()
    wait_for("it has the tree", lambda: "received a snapshot" in follower.process.log())
    wait_for("it serves", follower.is_serving)
    leader.close_clients()
    for writer in writers:
        writer.join()
        assert writer.refused == []
    digests_agree(ensemble)
    ensemble.assert_equal_trees()
    assert follower.process.log().count("received a snapshot") == 1


SYNCED_BY = {
    ("zkserver", "diff"): r"serving clients as a learner",
    ("zkserver", "snap"): r"received a snapshot",
    ("zkserver", "trunc"): r"log cut behind",
    ("zkserver", "trunc or snap"): r"log cut behind|received a snapshot",
    ("apache", "diff"): r"Getting a diff from the leader",
    ("apache", "snap"): r"Getting a snapshot from leader",
    ("apache", "trunc"): r"Truncating log to get in sync",
    ("apache", "trunc or snap"): r"Truncating log to get in sync|Getting a snapshot from leader",
}


def was_synced_by(server, way):
    log = server.process.log()
    assert re.search(SYNCED_BY[server.kind, way], log), log[-3000:]
    if way == "diff":
        assert not re.search(SYNCED_BY[server.kind, "snap"], log)


def comes_back(ensemble, follower, way):
    follower.kill9()
    write(ensemble.leader(), f"/{way}", 30)
    if way == "snap":
        wipe(follower)
    follower.start()
    was_synced_by(follower, way)
    ensemble.assert_equal_trees()


def the_old_leader_comes_back(ensemble, path, way, writes=0):
    leader, followers = ensemble.leader(), ensemble.followers()
    lonely = leader.raw()
    freeze(*followers)
    lonely.request(z.CREATE, z.create_body(path))
    wait_for("the write reaches its log", lambda: path.encode() in log_bytes(leader))
    for server in [*followers, leader]:
        server.kill9()
    for follower in followers:
        follower.start(wait=False)
    ensemble.wait_until_serving()
    if writes:
        write(followers[0], "/after", writes)
    leader.start()
    was_synced_by(leader, way)
    assert path not in ensemble.assert_equal_trees()


def test_an_apache_follower_that_has_what_is_outstanding(new_ensemble, bench, nothing_new):
    """It has logged a write that no quorum has, and comes back in the middle of that: our leader has
    it cut off and proposes it again. Kept, it would be committed without having been proposed to
    that follower, for which Apache's ends its process."""
    bench.expect_log(r" WARN +log a sync of the transaction log took")
    # Neither the quorum nor the session ends while the disks hang, however long a JVM takes to start.
    ensemble = new_ensemble(("apache", "zkserver", "zkserver"), syncLimit=NEVER, maxSessionTimeout=90000)
    follower, other, leader = ensemble.servers
    disks = [give_orders(bench, server).order for server in (other, leader)]
    ensemble.start_led_by_the_last()
    conn, reader = leader.raw(timeout=90000), leader.raw(timeout=90000)
    conn.ok(z.CREATE, z.create_body("/a"))
    for disk in disks:
        disk.write_text("hang")
    conn.request(z.CREATE, z.create_body("/outstanding"))
    wait_for("the follower logs it", lambda: b"/outstanding" in log_bytes(follower))
    follower.kill9()
    follower.start(wait=False)
    wait_for("it is cut", lambda: "Truncating log to get in sync" in follower.process.log())
    assert reader.err(z.EXISTS, z.watched("/outstanding")) == -101, "no quorum has it yet"
    for disk in disks:
        disk.unlink()
    assert conn.answer().err == 0
    wait_for("it serves", follower.is_serving)
    write(follower, "/more", 10)
    assert "/outstanding" in ensemble.assert_equal_trees()
    assert follower.process.is_running()
    nothing_new(ensemble)
