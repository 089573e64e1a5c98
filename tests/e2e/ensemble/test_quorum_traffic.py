# SPDX-License-Identifier: Apache-2.0
"""What our servers send as leader, follower and observer, to Apache's and to each other, read field
by field (harness/quorum.py) and held against what Apache's were recorded to send."""
import itertools
import json
import re

import pytest
from kazoo.exceptions import ConnectionLoss

from harness import rawzk as z
from harness.bench import REPO
from harness.ensemble import Ensemble
from harness.members import Changing, everybody_has, join, leave
from harness.operations import a_session_moves, everything
from harness.quorum import form_of, read_stream
from harness.relay import Relays
from harness.waiting import wait_for

CAPTURES = sorted((REPO / "tests/data/zab").glob("*.jsonl"))

# What the captures have no example of: from the tables of the protocol (docs/dev/zab.md).
TXN = "zxid=N TxnHeader{clientId=N, cxid=N, zxid=N, time=N, type=N}"
DIGEST = "TxnDigest{version=N, treeDigest=N} authinfo=null"
ACL = "[{perms=N, id={scheme=S, id=S}}]"
REQUEST = "REQUEST type=N zxid=M sessionId=N cxid=N"
# Ours say that they understand HANDOVER, and which members their zoo.cfg names.
INFO = "LearnerInfo{serverid=N, protocolVersion=N, configVersion=N} understands=N members=N"
OURS = {f"{kind} type=N zxid=N {INFO} authinfo=null" for kind in ("FOLLOWERINFO", "OBSERVERINFO")}
OURS |= {text.replace(" authinfo", " origin=N authinfo") for text in OURS}
OURS.add("SNAP type=N zxid=N shared=N authinfo=null")
OURS.add("PING type=N zxid=N learners=[{id=N, synced=N}] authinfo=null")
OURS.add("REVALIDATE type=N zxid=N sessionId=N valid=N authinfo=null")
OURS.add("LEADERINFO type=N zxid=N protocolVersion=N database=S authinfo=null")
NOT_CAPTURED = {
    "leader": {
        f"{kind} type=N {TXN} {txn} {DIGEST}"
        for kind in ("PROPOSAL", "INFORM")
        for txn in (
            "CloseSessionTxn{paths2Delete=[]}",
            "CloseSessionTxn{paths2Delete=[S]}",
            "CreateTxn{path=S, data=null, acl=%s, ephemeral=false, parentCVersion=N}" % ACL,
            "CreateTxn{path=S, data=hex:H, acl=%s, ephemeral=true, parentCVersion=N}" % ACL,
            "CreateContainerTxn{path=S, data=hex:H, acl=%s, parentCVersion=N}" % ACL,
            "CreateTTLTxn{path=S, data=hex:H, acl=%s, parentCVersion=N, ttl=N}" % ACL,
            "DeleteTxn{path=S}",
            "SetACLTxn{path=S, acl=%s, version=N}" % ACL,
            "SetDataTxn{path=S, data=hex:H, version=N}",
            "MultiTxn{txns=MULTI}",
        )
    }
    | {f"INFORM type=N {TXN} ErrorTxn{{err=N}} (no digest) authinfo=null"},
    "learner": {
        f"{REQUEST} op=N({op}) {record} authinfo=[{{scheme=S, id=S}}]"
        for op, record in (
            ("create", "CreateRequest{path=S, data=null, acl=%s, flags=N}" % ACL),
            ("delete", "DeleteRequest{path=S, version=N}"),
            ("setACL", "SetACLRequest{path=S, acl=%s, version=N}" % ACL),
            ("create2", "CreateRequest{path=S, data=hex:H, acl=%s, flags=N}" % ACL),
            ("createContainer", "CreateRequest{path=S, data=hex:H, acl=%s, flags=N}" % ACL),
            ("createTTL", "CreateTTLRequest{path=S, data=hex:H, acl=%s, flags=N, ttl=N}" % ACL),
        )
    }
    | {f"{REQUEST} op=N(closeSession) authinfo=[{{scheme=S, id=S}}]"},
}


def captured():
    """(who, bytes, text) of each packet of the captures."""
    for path in CAPTURES:
        for line in filter(str.strip, path.read_text().splitlines()):
            packet = json.loads(line)
            if not packet["decoded"].startswith("SNAP stream"):
                yield packet["from"], bytes.fromhex(packet["hex"]), packet["decoded"]


def test_the_captures_are_read_as_they_were():
    count = 0
    for who, data, text in captured():
        (packet,) = read_stream(data, who == "leader")
        assert packet.text == text
        count += 1
    assert count == 466


# The last of the first three leads, the fourth observes.
ROLES = {
    "leader": ("apache", "zkserver", "zkserver", "apache"),
    "follower and observer": ("zkserver", "apache", "apache", "zkserver"),
}


def before_the_end(packets):
    """A leader of ours that is told to end hands the lead over, if it has not noticed that the others are gone."""
    return list(itertools.takewhile(lambda packet: packet.kind not in ("HANDOVER", "LEAVE"), packets))


@pytest.fixture
def record(bench, new_network):
    """record(kind_of_ensemble, role, story): [(conversation, what the learner said, what the leader
    said)] with those who led."""

    def live(make, role, story, **settings):
        network = new_network([f"s{sid}" for sid in range(1, 5)])
        hosts = [network[f"s{sid}"] for sid in range(1, 5)]
        ensemble = make(bench, ROLES[role], hosts, observers=[4], **settings)
        relays = Relays(ensemble)
        try:
            story(ensemble)
        finally:
            ensemble.close()
            relays.close()
        talks = []
        for talk in relays.conversations:
            learner = read_stream(bytes(talk.by_learner), by_leader=False)
            leader = read_stream(bytes(talk.by_leader), by_leader=True)
            if leader:
                talks.append((talk, before_the_end(learner), before_the_end(leader)))
        return talks

    return live


@pytest.mark.parametrize("role", ROLES)
@pytest.mark.apache
@pytest.mark.apache_ci
def test_what_we_send(record, role):
    talks = record(Ensemble, role, live_through_everything, commitLogCount=20, snapshotSizeFactor=0)
    senders, seen = all_is_right(talks)
    for talk, learner, leader in talks:
        members_stay(talk, learner, leader)
    for who, forms in NOT_CAPTURED.items():
        assert forms - seen[who] == set(), f"no example of this by any {who}"
    ours = {(who, kind) for who, kind, server in senders if server == "zkserver"}
    assert ours == {
        "leader": {
            ("leader", "FOLLOWERINFO"),
            ("leader", "OBSERVERINFO"),
            ("learner", "FOLLOWERINFO"),
        },
        "follower and observer": {("learner", "FOLLOWERINFO"), ("learner", "OBSERVERINFO")},
    }[role]


@pytest.mark.parametrize("role", ROLES)
@pytest.mark.apache
@pytest.mark.apache_ci
def test_what_we_send_when_members_change(record, role):
    talks = record(Changing, role, members_change)
    all_is_right(talks)
    seen = set()
    for talk, _, leader in talks:
        ours = talk.leader if role == "leader" else talk.learner
        seen |= {(packet.kind, ours.kind) for packet in activations(leader)}
    assert seen >= {("COMMITANDACTIVATE", "zkserver"), ("INFORMANDACTIVATE", "zkserver")}
    asked = {talk.learner.kind for talk, learner, _ in talks if "(reconfig)" in str(learner)}
    assert asked == {ROLES[role][0]}


def all_is_right(talks):
    """In itself, and each packet has a form that Apache's have. Returns who was what, (leader or
    learner, how the learner introduced itself, kind of server), and the forms."""
    by_apache = known_forms()
    senders, seen = set(), {"learner": set(), "leader": set()}
    for talk, learner, leader in talks:
        learner_is_right(talk, learner, leader)
        leader_is_right(learner, leader)
        for who, server, packets in (
            ("learner", talk.learner, learner),
            ("leader", talk.leader, leader),
        ):
            forms = set(map(form, packets))
            allowed = by_apache[who] | NOT_CAPTURED[who]
            allowed |= OURS if server.kind == "zkserver" else set()
            assert forms - allowed == set(), f"{server.kind} as {who}"
            seen[who] |= forms
            senders.add((who, learner[0].kind, server.kind))
    return senders, seen


def start_in_order(ensemble):
    """So that the third server leads."""
    first, second, leader, observer = ensemble.servers
    leader.start(wait=False)
    first.start(wait=False)
    ensemble.wait_until_serving()
    second.start()
    observer.start()
    assert ensemble.leader() is leader
    return ensemble.servers


def live_through_everything(ensemble):
    _, second, leader, observer = start_in_order(ensemble)
    for server in ensemble.servers:
        everything(server, f"/s{server.sid}")
        what_the_captures_lack(server, f"/s{server.sid}/more")
    a_session_moves(ensemble)
    for server in (second, observer):
        server.kill9()
    conn = leader.raw()
    for number in range(3):
        conn.ok(z.CREATE, z.create_body(f"/missed-{number}"))
    second.start()  # by DIFF
    for file in (observer.data / "version-2").iterdir():
        file.unlink()
    observer.start()  # by SNAP
    ensemble.assert_equal_trees()


def members_change(ensemble):
    """A follower leaves and comes back, the observer gets a vote and loses it, and the leader
    leaves: another one is named in its place."""
    first, second, leader, observer = start_in_order(ensemble)
    admin = ensemble.admin([first])
    leave(admin, second)
    everybody_has(ensemble, [1, 3, 4])
    join(admin, second)
    everybody_has(ensemble, [1, 2, 3, 4])
    for role, mode in (("participant", "follower"), ("observer", "observer")):
        join(admin, observer, role)
        wait_for(f"it is a {role}", lambda m=mode: ensemble.mode(observer) == m)
    try:
        leave(admin, leader)
    except ConnectionLoss:  # Apache's servers may let their clients go before the answer
        pass
    wait_for("another one leads", lambda: ensemble.mode(leader) != "leader")
    everybody_has(ensemble, [1, 2, 4])
    ensemble.assert_equal_trees()


def what_the_captures_lack(server, path):
    conn = server.raw()
    conn.ok(z.CREATE2, z.create_body(path))
    conn.ok(z.SET_ACL, z.jstr(path) + z.jacl(z.OPEN_ACL) + z.jint(-1))
    conn.ok(z.DELETE, z.versioned(path))
    conn.ok(z.SYNC, z.jstr("/"))


def form(packet):
    text = form_of(packet.text)
    head, multi, rest = text.partition("MultiTxn{txns=")
    return head + multi + "MULTI}" + rest[rest.index("} TxnDigest") + 1 :] if multi else text


def known_forms():
    forms = {"leader": set(), "learner": set()}
    for who, data, _ in captured():
        forms[who].add(form(read_stream(data, who == "leader")[0]))
    return forms


def kinds(packets):
    return [packet.kind for packet in packets]


def of_kind(packets, *names):
    return [packet for packet in packets if packet.kind in names]


def learner_is_right(talk, learner, leader):
    """Who it is, what it had; then, behind NEWLEADER, the first thing is its acknowledgement."""
    role = learner[0].kind
    assert role in ("OBSERVERINFO", "FOLLOWERINFO")
    assert kinds(learner[1:2]) == ["ACKEPOCH"][: len(learner) - 1]
    assert f"LearnerInfo{{serverid={talk.learner.sid}, protocolVersion=65536," in learner[0].text
    # 0x8 says that its history has never had a user's znode, which must hold before its first epoch.
    # 0x20 says that it is in doubt, which these servers are only if they join late with an empty disk.
    # 0x40 offers the pulse, and 0x80 says that it has kept its clients since it lost a leader.
    bits = 0x45 if " origin=" in learner[0].text else 0x41
    allowed = [bits | more for more in ([0x8, 0x28] if learner[0].zxid == 0 else [0, 0x8, 0x80, 0x88])]
    assert any(f" understands={value:#x} " in learner[0].text for value in allowed) == (talk.learner.kind == "zkserver")
    both_ours = talk.learner.kind == talk.leader.kind == "zkserver"
    assert (' database="#database=1,' in leader[0].text) == both_ours
    new_leader = of_kind(leader, "NEWLEADER")
    if not new_leader or len(learner) < 3:
        return
    epoch_begin = new_leader[0].zxid
    # Apache's server logs proposals in a thread of its own, whose acknowledgements can come first.
    firsts = learner[2:3] if talk.learner.kind == "zkserver" else of_kind(learner[2:], "ACK")
    assert epoch_begin in [packet.zxid for packet in of_kind(firsts, "ACK")], talk.learner.kind
    assert set(kinds(learner[2:])) <= {"ACK", "PING", "REQUEST", "REVALIDATE"}
    acks = [a.zxid for a in of_kind(learner[2:], "ACK") if a.zxid != epoch_begin]
    if role == "OBSERVERINFO":
        assert acks == []
    else:
        proposed = [p.zxid for p in of_kind(leader, "PROPOSAL")]
        assert acks == [zxid for zxid in proposed if zxid in acks], "each once, in their order"
        synced = leader.index(new_leader[0])
        later = [p.zxid for p in of_kind(leader[synced:], "PROPOSAL")]
        due = {zxid for zxid in later if acks and zxid < acks[-1]}
        assert due <= set(acks), "none is left out"
    # Those before UPTODATE need no answer.
    serving = kinds(leader).index("UPTODATE") if "UPTODATE" in kinds(leader) else len(leader)
    pinged = [p.zxid for p in of_kind(leader[serving:], "PING")]
    answered = [p.zxid for p in of_kind(learner, "PING")]
    early = len(of_kind(leader[:serving], "PING"))
    assert any(answered[n:] == pinged[: len(answered[n:])] for n in range(early + 1))


def leader_is_right(learner, leader):
    """LEADERINFO, the way of synchronisation, NEWLEADER, UPTODATE; then proposals without a gap, and
    exactly what was proposed is committed, in that order."""
    assert leader[0].kind == "LEADERINFO"
    epoch_begin = leader[0].zxid
    assert epoch_begin & 0xFFFFFFFF == 0
    if len(leader) < 2:
        return
    assert leader[1].kind in ("DIFF", "TRUNC", "SNAP")
    milestones = kinds(of_kind(leader, "NEWLEADER", "UPTODATE"))
    assert milestones == ["NEWLEADER", "UPTODATE"][: len(milestones)]
    for packet in of_kind(leader, "NEWLEADER"):
        assert packet.zxid == epoch_begin
    txns = of_kind(leader, "PROPOSAL", "INFORM", "INFORMANDACTIVATE")
    for packet in txns:
        assert f"zxid={packet.zxid:#x}, time=" in packet.text, "packet and header agree"
    zxids = [packet.zxid for packet in txns]
    for one, other in zip(zxids, zxids[1:]):
        assert other == one + 1 or other & 0xFFFFFFFF == 1, f"a gap: {one:#x} {other:#x}"
    committed = [packet.zxid for packet in of_kind(leader, "COMMIT", "COMMITANDACTIVATE")]
    if learner[0].kind == "OBSERVERINFO":
        assert [p.zxid for p in of_kind(leader, "PROPOSAL")] == committed
    else:
        assert committed == [p.zxid for p in of_kind(leader, "PROPOSAL")][: len(committed)]


def members_stay(talk, learner, leader):
    """Their configuration has no version."""
    role = "OBSERVERINFO" if talk.learner.settings["peerType"] == "observer" else "FOLLOWERINFO"
    assert learner[0].kind == role and "configVersion=0}" in learner[0].text
    for packet in of_kind(leader, "NEWLEADER"):
        lines = packet.data.decode().split("\n")
        # Ours also say since when they are the members, in a comment.
        *servers, version = [line for line in lines if not line.startswith("#since=")]
        assert version == "version=0"
        assert [line.split("=")[0] for line in servers] == [f"server.{n}" for n in range(1, 5)]


def activations(leader):
    """What makes a configuration the active one. It was proposed as a txn, whose zxid is its
    version; one of its voters is named to lead on."""
    proposed = {}
    for packet in of_kind(leader, "PROPOSAL", "INFORMANDACTIVATE"):
        data = re.search(r'"/zookeeper/config", data=hex:([0-9a-f]+), version=-1}', packet.text)
        if data:
            proposed[packet.zxid] = bytes.fromhex(data[1]).decode()
    found = of_kind(leader, "COMMITANDACTIVATE", "INFORMANDACTIVATE")
    for packet in found:
        config = proposed[packet.zxid]
        assert config.endswith(f"\nversion={packet.zxid:x}")
        designated = re.search(r" designatedLeader=(\d+) ", packet.text)[1]
        assert re.search(rf"^server\.{designated}=.*:participant;", config, re.M)
    if "UPTODATE" in kinds(leader):
        later = leader[kinds(leader).index("UPTODATE") :]
        assert not proposed.keys() & {packet.zxid for packet in of_kind(later, "COMMIT")}
    return found
