# SPDX-License-Identifier: Apache-2.0
"""An ensemble with one disk that is slow, hangs or cannot be written: the others go on, and nobody loses a
session."""
import time

import pytest
from harness import rawzk as z
from harness.admin import AdminPort
from harness.disks import LEFT, give_orders
from harness.waiting import wait_for

SYNC_MS = 2000


def slowest_read(conns, seconds):
    """Of all of them, in turn, for so long."""
    slowest, end = 0, time.monotonic() + seconds
    while time.monotonic() < end:
        for conn in conns:
            begin = time.monotonic()
            conn.ok(z.GET_DATA, z.watched("/x"))
            slowest = max(slowest, time.monotonic() - begin)
        time.sleep(0.01)
    return slowest


def test_one_disk_of_three(new_ensemble, bench):
    bench.expect_log("a sync of the transaction log took", LEFT, "Read-only file system")
    # A sync ends well within syncLimit.
    ensemble = new_ensemble(minSessionTimeout=6000, maxSessionTimeout=6000, syncLimit=40)
    for server in ensemble.servers:
        give_orders(bench, server)
    ensemble.start()
    leader, follower = ensemble.leader(), ensemble.followers()[0]
    conns = {server: server.raw() for server in ensemble.servers}
    readers = [server.raw() for server in ensemble.servers]
    conns[leader].ok(z.CREATE, z.create_body("/x", b"0"))
    for conn in readers:
        conn.ok(z.SYNC, z.jstr("/"))

    for slow in (follower, leader):
        slow.order.write_text(str(SYNC_MS))
        for conn in conns.values():
            conn.request(z.SET_DATA, z.set_body("/x", b"1"))
        assert slowest_read(readers, SYNC_MS / 1000 + 0.5) < SYNC_MS / 2000
        assert all(conn.answer().err == 0 for conn in conns.values())
        slow.order.unlink()
        assert ensemble.leader() is leader
    for conn in (*conns.values(), *readers):
        assert conn.ping(), "a session that has ended closes its connection"

    follower.order.write_text("readonly")
    conns[leader].ok(z.SET_DATA, z.set_body("/x", b"2"))
    wait_for("it leaves", lambda: LEFT in follower.process.log())
    conns[leader].ok(z.SET_DATA, z.set_body("/x", b"3"))
    follower.order.unlink()
    wait_for("it is back", lambda: follower.is_serving() and ensemble.mode(follower) == "follower")
    assert follower.raw().ok(z.GET_DATA, z.watched("/x"))[0] == b"3"
    ensemble.assert_equal_trees()


@pytest.mark.parametrize("role", ["follower", "leader"])
def test_a_disk_that_hangs(new_ensemble, bench, role):
    """Whoever has it lets its clients go within syncLimit, since they would see a tree that stands still."""
    left = "cannot sync the transaction log within syncLimit, " + LEFT
    bench.expect_log("a sync of the transaction log took", left)
    ensemble = new_ensemble(minSessionTimeout=6000, maxSessionTimeout=6000)
    ports = {server.sid: AdminPort(server) for server in ensemble.servers}
    for server in ensemble.servers:
        give_orders(bench, server)
    ensemble.start()
    hung = ensemble.leader() if role == "leader" else ensemble.followers()[0]
    others = [server for server in ensemble.servers if server is not hung]
    reader, writer = hung.raw(), others[0].raw()
    writer.ok(z.CREATE, z.create_body("/x", b"old"))
    reader.ok(z.SYNC, z.jstr("/"))
    hung.order.write_text("hang")
    writer.request(z.SET_DATA, z.set_body("/x", b"new"))
    assert reader.is_closed()
    answer = ports[hung.sid].get("/ready")
    assert (answer.status, answer.text) == (503, "not ready: the disk fails or hangs\n")
    assert left in hung.process.log()
    wait_for("the others serve", lambda: all(ensemble.mode(server) for server in others))
    moved, session = others[0].tcp(), reader.session
    assert moved.connect(session=session.session, password=session.password).session
    moved.ok(z.SET_DATA, z.set_body("/x", b"newer"))
    hung.order.unlink()
    wait_for("it is back", lambda: ports[hung.sid].get("/ready").status == 200)
    ensemble.assert_equal_trees()
