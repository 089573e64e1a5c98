# SPDX-License-Identifier: Apache-2.0
"""An ensemble with one disk that is slow, hangs or cannot be written: the others go on, and nobody loses a
session."""
import pytest
from harness import rawzk as z
from harness.admin import AdminPort
from harness.disks import LEFT, give_orders
from harness.ensemble import NEVER, SESSION_MS
from harness.waiting import wait_for

pytestmark = pytest.mark.threads


def test_one_disk_of_three(new_ensemble, bench):
    bench.expect_log("a sync of the transaction log took", LEFT, "Read-only file system")
    ensemble = new_ensemble(minSessionTimeout=SESSION_MS, syncLimit=NEVER)
    for server in ensemble.servers:
        give_orders(bench, server)
    ensemble.start_led_by_the_last()
    leader, follower = ensemble.leader(), ensemble.followers()[0]
    conns = {server: server.raw() for server in ensemble.servers}
    readers = [server.raw() for server in ensemble.servers]
    conns[leader].ok(z.CREATE, z.create_body("/x", b"0"))

    for slow in (follower, leader):
        ensemble.wait_until_applied()
        slow.order.write_text("hang")
        for conn in conns.values():
            conn.request(z.SET_DATA, z.set_body("/x", b"1"))
        wait_for("its sync hangs", lambda s=slow: s.order.with_suffix(".held").exists())
        for conn in readers * 20:
            conn.ok(z.GET_DATA, z.watched("/x"))
        slow.order.unlink()
        assert all(conn.answer().err == 0 for conn in conns.values())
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
@pytest.mark.slow
def test_a_disk_that_hangs(new_ensemble, bench, role):
    """Whoever has it lets its clients go within syncLimit, since they would see a tree that stands still."""
    left = "cannot sync the transaction log within syncLimit, " + LEFT
    bench.expect_log("a sync of the transaction log took", left)
    ensemble = new_ensemble(minSessionTimeout=SESSION_MS)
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
    ensemble.wait_until_applied(servers=others)
    moved, session = others[0].tcp(), reader.session
    assert moved.connect(session=session.session, password=session.password).session
    moved.ok(z.SET_DATA, z.set_body("/x", b"newer"))
    hung.order.unlink()
    wait_for("it is back", lambda: ports[hung.sid].get("/ready").status == 200)
    ensemble.assert_equal_trees()
