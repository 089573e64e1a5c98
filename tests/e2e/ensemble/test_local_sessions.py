# SPDX-License-Identifier: Apache-2.0
"""Sessions that only their server knows of: on leaders, followers and observers, ours and Apache's in
one ensemble, and what becomes of one that makes an ephemeral."""
import pytest

from harness import rawzk as z
from harness.ensemble import SESSION_MS, log_bytes
from harness.operations import digests_agree
from harness.waiting import wait_for

ON = {"localSessionsEnabled": "true"}
UPGRADING = {**ON, "localSessionsUpgradingEnabled": "true"}

# The third leads, the fourth observes.
MIXES = [("zkserver",) * 4, ("zkserver", "apache", "zkserver", "zkserver"), ("apache", "zkserver", "apache")]


def started(ensemble):
    first, second, leader, *observers = ensemble.servers
    for server in (leader, first):  # a quorum, and the larger sid leads
        server.start(wait=False)
    ensemble.wait_until_serving()
    for server in (second, *observers):
        server.start(wait=False)
    ensemble.wait_until_serving()
    assert ensemble.leader() is leader
    return ensemble


def local_count(server):
    figures = dict(line.split("\t", 1) for line in server.four_letter("mntr").splitlines())
    return int(figures["zk_local_sessions"]), int(figures["zk_global_sessions"])


def resumed(server, session):
    conn = server.tcp()
    answer = conn.connect(session=session.session, password=session.password, timeout=SESSION_MS)
    return conn, bool(answer and answer.session == session.session)


@pytest.mark.parametrize("kinds", MIXES, ids="-".join)
def test_a_local_session_and_its_upgrade(new_ensemble, kinds):
    ensemble = started(new_ensemble(kinds, observers=[4], **UPGRADING))
    servers = ensemble.servers
    for server, elsewhere in zip(servers, servers[1:] + servers[:1]):
        conn = server.raw(timeout=SESSION_MS)
        path = f"/by{server.sid}"
        conn.ok(z.CREATE, z.create_body(path))
        conn.ok(z.SET_DATA, z.set_body(path, b"x"))
        assert local_count(server) == (1, 0)
        lost = server.raw(timeout=SESSION_MS)
        _, goes_on = resumed(elsewhere, lost.session)
        assert not goes_on, "another server knows nothing of it"
        assert lost.call(z.CLOSE).err == 0
        session = conn.session.session
        conn.ok(z.CREATE, z.create_body(f"{path}/e", flags=1))
        conn.ok(z.MULTI, z.multi_body([(z.CREATE, z.create_body(f"{path}/m", flags=1))]))
        assert local_count(server) == (0, 1)
        assert conn.ok(z.EXISTS, z.watched(f"{path}/e")).owner == session
        conn.close()
        conn, goes_on = resumed(elsewhere, conn.session)
        assert goes_on, "it is everybody's now"
        conn.ok(z.SET_DATA, z.set_body(f"{path}/m", b"from elsewhere"))
        assert conn.call(z.CLOSE).err == 0
        watcher = elsewhere.raw()
        assert watcher.call(z.SYNC, z.jstr("/")).err == 0
        assert watcher.ok(z.GET_CHILDREN, z.watched(path)) == []
        assert watcher.call(z.CLOSE).err == 0
        wait_for("it is over", lambda s=server: local_count(s) == (0, 0))
    ensemble.assert_equal_trees()
    digests_agree(ensemble)


def test_no_ephemeral_without_upgrading(new_ensemble, server_kind):
    """The same answers from Apache's follower and ours, and from a leader and an observer of ours; but
    that in a multi Apache's follower lets the leader refuse it, which does not know the session."""
    kinds = ("zkserver", server_kind, "zkserver", "zkserver")
    ensemble = started(new_ensemble(kinds, observers=[4], **ON))
    for server in ensemble.servers:
        conn = server.raw()
        ephemeral = z.create_body("/e", flags=1)
        for op, body in [
            (z.CREATE, ephemeral),
            (z.CREATE2, z.create_body("/e-", flags=3)),
            (z.MULTI, z.multi_body([(z.CREATE, ephemeral)])),
        ]:
            if server.kind == "zkserver" or op != z.MULTI:
                assert conn.call(op, body).err == -120, (server.kind, op)
        conn.ok(z.CREATE, z.create_body(f"/by{server.sid}"))
        assert conn.call(z.CLOSE).err == 0
    ensemble.assert_equal_trees()


def test_a_local_session_ends_where_it_lives(new_ensemble):
    """It outlives a change of leader and not its server, expires, and leaves nothing in any log."""
    ensemble = started(new_ensemble(("zkserver",) * 3, **ON))
    follower, other, leader = ensemble.servers
    conn = follower.raw(timeout=SESSION_MS)
    session = conn.session
    silent = follower.raw(timeout=400)
    assert silent.is_closed()
    wait_for("the silent one expires", lambda: local_count(follower) == (1, 0))
    leader.kill9()
    assert conn.is_closed()
    wait_for("there is a leader", lambda: ensemble.mode(other) == "leader")
    wait_for("it serves", lambda: ensemble.mode(follower) == "follower")
    conn, goes_on = resumed(follower, session)
    assert goes_on
    conn.ok(z.CREATE, z.create_body("/a"))
    follower.kill9()
    leader.start()
    follower.start()
    _, goes_on = resumed(follower, session)
    assert not goes_on
    for server in ensemble.servers:
        assert session.session.to_bytes(8, "big") + b"\0\0\0\0" not in log_bytes(server)
