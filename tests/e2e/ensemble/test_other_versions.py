# SPDX-License-Identifier: Apache-2.0
"""Followers of later versions differ in when they acknowledge what they were synchronised with: our
leader must get along with each, and count what it is told. The follower is made of packets, since
there is no such version to be installed."""
import signal

import pytest

from harness.ensemble import NEVER, freeze, log_bytes
from harness.learner import Learner
from harness.waiting import TIMEOUT, holds_for, wait_for


def log_at_once(learner, epoch_begin, synced, _):
    """3.8.0: each proposal is acknowledged when it is logged, which may be before UPTODATE."""
    learner.ack(epoch_begin)
    for zxid in synced:
        learner.ack(zxid)
    learner.receive_until("UPTODATE")
    learner.ack(epoch_begin)


def log_late(learner, epoch_begin, synced, _):
    """3.8.x later: NEWLEADER, UPTODATE, then what came before them, committed or not."""
    learner.ack(epoch_begin)
    learner.receive_until("UPTODATE")
    learner.ack(epoch_begin)
    for zxid in synced:
        learner.ack(zxid)


def log_silently(learner, epoch_begin, synced, committed):
    """3.9: what is committed is never acknowledged, the rest after UPTODATE."""
    learner.ack(epoch_begin)
    learner.receive_until("UPTODATE")
    learner.ack(epoch_begin)
    for zxid in synced:
        if zxid not in committed:
            learner.ack(zxid)


@pytest.mark.parametrize("logs", [log_at_once, log_late, log_silently])
def test_follower_acknowledges_as_its_version_does(new_ensemble, logs):
    """It joins while a write is outstanding, which needs its acknowledgement, and so does the next
    one: the other follower stands still."""
    ensemble = new_ensemble(initLimit=NEVER, syncLimit=NEVER)
    other, leader, third = ensemble.servers
    for server in (other, leader):
        server.start(wait=False)
    ensemble.wait_until_serving()
    assert ensemble.leader() is leader
    client = ensemble.client([leader])
    for number in range(5):
        client.create(f"/committed-{number}")
    freeze(other)
    outstanding = client.create_async("/outstanding", b"")
    wait_for("the leader logs it", lambda: b"/outstanding" in log_bytes(leader))

    host, port, _ = leader.settings[f"server.{leader.sid}"].split(":", 2)
    learner = Learner((host, int(port)), third.sid)
    try:
        epoch_begin = learner.discover() << 32
        before, new_leader = learner.receive_until("NEWLEADER")
        assert new_leader.zxid == epoch_begin
        synced, committed = what_came(before)
        assert holds_for(0.3, lambda: not outstanding.ready()), "nobody has acknowledged it"
        logs(learner, epoch_begin, synced, committed)
        commits, last = learner.receive_until("COMMIT")
        assert [p.kind for p in commits if p.kind != "PROPOSAL"] == []
        assert last.zxid == max(synced)
        assert outstanding.get(timeout=TIMEOUT) == "/outstanding"
        later = client.create_async("/later", b"")
        proposal = learner.expect("PROPOSAL")
        assert proposal.zxid == last.zxid + 1, "no gap"
        assert holds_for(0.3, lambda: not later.ready())
        learner.ack(proposal.zxid)
        assert learner.expect("COMMIT").zxid == proposal.zxid
        assert later.get(timeout=TIMEOUT) == "/later"
        other.process.signal(signal.SIGCONT)
        client.stop()
    finally:
        learner.close()


def what_came(packets):
    """(zxids of the proposals, zxids of those that are committed), without a gap: 3.9 hangs up at
    one."""
    assert packets[0].kind == "DIFF"
    assert {p.kind for p in packets[1:]} <= {"PROPOSAL", "COMMIT"}
    proposed = [p.zxid for p in packets if p.kind == "PROPOSAL"]
    assert proposed == list(range(proposed[0], proposed[0] + len(proposed)))
    assert proposed[0] & 0xFFFFFFFF == 1
    return proposed, {p.zxid for p in packets if p.kind == "COMMIT"}
