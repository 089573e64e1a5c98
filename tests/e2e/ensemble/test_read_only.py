# SPDX-License-Identifier: Apache-2.0
"""A server without a quorum serves whoever only wants to read, and a leader that serves nobody: ours
and Apache's in the same stories."""
import contextlib
import errno
import os
import select
import socket
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness import rawzk as z
from harness.bench import NO_QUORUM, ZKCLI
from harness.ensemble import SESSION_MS
from harness.mounts import Mount
from harness.tap import Tap
from harness.waiting import OFFLINE, TIMEOUT, wait_for

NOT_READ_ONLY = -119
FAR_AHEAD = 1 << 40
CHANGES = [
    (z.CREATE, z.create_body("/new")),
    (z.CREATE2, z.create_body("/new")),
    (z.CREATE_CONTAINER, z.create_body("/new", flags=4)),
    (z.CREATE_TTL, z.ttl_body("/new")),
    (z.DELETE, z.versioned("/f")),
    (z.SET_DATA, z.set_body("/f", b"w")),
    (z.SET_ACL, z.jstr("/f") + z.jacl(z.OPEN_ACL) + z.jint(-1)),
    (z.CHECK, z.versioned("/f")),
    (z.MULTI, z.multi_body([(z.CHECK, z.versioned("/f"))])),
    (z.SYNC, z.jstr("/f")),
]


def read_only_ensemble(new_ensemble, kinds):
    """Apache's needs local sessions for it, and does not take the other setting from zoo.cfg. Every
    server knows /f."""
    local = "true" if "apache" in kinds else None
    settings = {"localSessionsEnabled": local, "readonlymode.enabled": "true"}
    ensemble = new_ensemble(kinds, **settings)
    for server in ensemble.servers:
        server.jvm = [*server.jvm, "-Dreadonlymode.enabled=true"]
    ensemble.start()
    client = ensemble.client([ensemble.servers[1]])
    client.create("/f", b"v")
    client.stop()
    ensemble.wait_until_applied()
    return ensemble


def leave_alone(ensemble, last):
    for server in ensemble.servers:
        server.close_clients()
    for server in ensemble.servers:
        if server is not last:
            server.kill9()
    wait_for("it serves reads", lambda: ensemble.mode(last) == "read-only")


def start_the_others(ensemble, last):
    for server in ensemble.servers:
        if server is not last:
            server.start(wait=False)
    wait_for("a quorum", lambda: ensemble.mode(last) in ("follower", "leader"))
    ensemble.wait_until_serving()


@pytest.mark.parametrize("kind", ["apache", "zkserver"])
def test_a_server_that_is_left_alone(new_ensemble, bench, kind):
    bench.expect_log(NO_QUORUM)
    kinds = [kind, "zkserver", "zkserver"]
    ensemble = read_only_ensemble(new_ensemble, kinds)
    last = ensemble.servers[0]
    leave_alone(ensemble, last)
    assert last.four_letter("isro") == "ro"
    assert "READ-ONLY mode; serving only read-only clients" in last.four_letter("srvr")
    writer = last.tcp()
    writer.send_frame(z.connect_body())
    assert writer.is_closed()
    future = last.tcp()
    future.send_frame(z.connect_body(last_zxid=FAR_AHEAD, read_only=True))
    assert future.is_closed()
    reader = last.tcp()
    session = reader.connect(read_only=True)
    assert session.read_only and session.session >> 56 == last.sid
    script = "get /f\nset /f w\ngetAllChildrenNumber /\n"
    shell = bench.run([ZKCLI, "-r", "-server", last.hosts], stdin=script)
    assert (shell.stdout, shell.stderr) == ("v\n4\n", "Not a read-only call: /f\n")
    for op, body in CHANGES:
        assert reader.call(op, body).err == NOT_READ_ONLY, op
    assert reader.ok(z.GET_DATA, z.watched("/f", True))[0] == b"v"
    assert reader.ok(z.GET_CHILDREN, z.watched("/")) == ["f", "zookeeper"]
    assert reader.call(z.EXISTS, z.watched("/new")).err == -101
    assert reader.call(z.PING).xid == -2
    start_the_others(ensemble, last)
    assert reader.is_closed()
    assert last.four_letter("isro") == "rw"
    back = ensemble.servers[1].tcp()
    assert not back.connect(read_only=True).read_only
    back.ok(z.SET_DATA, z.set_body("/f", b"w"))
    ensemble.assert_equal_trees()


@pytest.mark.threads
def test_what_outlives_the_time_without_a_quorum(new_ensemble, bench):
    """Ours let a session read that was begun when there was a quorum, which Apache's do not, and it
    has lost nothing when there is one again. So has a mount, with ro_ok."""
    bench.expect_log(NO_QUORUM)
    ensemble = read_only_ensemble(new_ensemble, ["zkserver"] * 3)
    last = ensemble.servers[0]
    mount = Mount(bench, ensemble.hosts, options=["ro_ok", "session_timeout=40"]).start()
    of_mount = mount.session_id()
    descriptor = os.open(mount / ".zk/ephemeral/of-mount", os.O_CREAT | os.O_RDWR)
    conn = last.raw(timeout=SESSION_MS)
    session = conn.session
    conn.ok(z.CREATE, z.create_body("/held", b"h", flags=1))
    ensemble.wait_until_applied()
    leave_alone(ensemble, last)
    resumed = {"session": session.session, "password": session.password, "timeout": SESSION_MS}
    reader = last.tcp()
    answer = reader.connect(read_only=True, **resumed)
    assert answer.read_only and answer.session == session.session
    assert reader.ok(z.EXISTS, z.watched("/held")).owner == session.session
    wrong = last.tcp()
    assert wrong.connect(read_only=True, **{**resumed, "password": b"x" * 16}).session == 0
    wait_for("the mount reads there", lambda: mount.session()["state"] == "read-only")
    assert mount.read("f") == b"v" and "of-mount" in os.listdir(mount.path)
    with pytest.raises(OSError) as refused:
        mount.write("f", b"x")
    assert refused.value.errno == errno.EROFS
    start_the_others(ensemble, last)
    back = ensemble.servers[2].tcp()
    answer = back.connect(**resumed)
    assert answer.session == session.session and not answer.read_only
    back.ok(z.SET_DATA, z.set_body("/held", b"still"))

    wait_for("the mount writes again", lambda: mount.write("f", b"w") or True, ignoring=[*OFFLINE, errno.EROFS])
    assert mount.session()["state"] == "connected" and mount.session_id() == of_mount
    assert "of-mount" in os.listdir(mount.path)
    os.close(descriptor)
    mount.close()


# ---- leaderServes=no -----------------------------------------------------------------------------


@pytest.mark.parametrize("kinds", [("zkserver",) * 3, ("zkserver", "zkserver", "apache")], ids="-".join)
def test_a_leader_that_only_leads(new_ensemble, kinds):
    """The last one. Its four-letter words Apache's leader does not answer then, ours does."""
    ensemble = new_ensemble(kinds, leaderServes="no")
    first, second, leader = ensemble.servers
    for server in (leader, first, second):
        server.jvm = [*server.jvm, "-Dzookeeper.leaderServes=no"]
        server.start(wait=False)
        if server is not leader:  # the first two are a quorum, and the larger sid leads
            wait_for("a follower serves", server.is_serving)
    assert ensemble.mode(leader) == ("leader" if leader.kind == "zkserver" else None)
    refused = leader.tcp()
    refused.send_frame(z.connect_body())
    assert refused.is_closed()
    client = ensemble.client([leader, first, second])
    client.create("/a", b"through a follower")
    first.kill9()
    first.start()
    assert first.raw().ok(z.GET_DATA, z.watched("/a"))[0] == b"through a follower"


# ---- a mount's reads are on their way when a server with a quorum appears ------------------------


FILES = 20


class Moving:
    """A mount of two servers, one of which has no quorum, and the other is not there yet."""

    def __init__(self, bench, server, *more_hosts):
        zk = server.client()
        for number in range(FILES):
            zk.create(f"/f{number}", b"%d" % number)
        self.first, self.second = Tap(bench, server.port), Tap(bench, server.port)
        self.first.is_read_only = True
        self.second.cut()
        hosts = ",".join([self.first.hosts, self.second.hosts, *more_hosts])
        options = ["ro_ok", "session_timeout=10", "child_watches=0"]
        self.mount = Mount(bench, hosts, options=options).start()
        assert self.state() == "read-only"

    def state(self):
        return self.mount.session()["state"]

    def descriptors(self):
        return len(os.listdir(f"/proc/{self.mount.process.pid}/fd"))

    def read_all(self, pool):
        return [pool.submit(self.mount.read, f"f{number}") for number in range(FILES)]

    def close(self):
        self.mount.close()
        self.first.close()
        self.second.close()


@pytest.fixture
def moving(bench, new_server):
    moving = Moving(bench, new_server("zkserver").start())
    yield moving
    moving.close()


@pytest.mark.parametrize("appears", ["the same", "another"])
@pytest.mark.threads
def test_reads_under_way_are_answered_by_the_better_server(moving, appears):
    """libzookeeper, left to itself, calls them answered, without data."""
    before = moving.descriptors()
    with ThreadPoolExecutor(FILES) as pool:
        moving.first.forget()
        moving.first.lose_answers()
        reads = moving.read_all(pool)
        wait_for("they are on their way", lambda: len(moving.first.asked) >= FILES)
        if appears == "the same":
            moving.first.is_read_only = False
            wait_for("it hangs up", lambda: moving.state() == "connecting")
            moving.first.mend()
        else:
            moving.second.mend()
        assert [read.result() for read in reads] == [b"%d" % number for number in range(FILES)]
    wait_for("it has moved", lambda: moving.state() == "connected")
    moving.mount.write("f0", b"written")
    wait_for("nothing is left open", lambda: moving.descriptors() <= before)


def test_read_only_server_that_falls_silent_is_left(moving):
    moving.first.hold()
    moving.second.mend()
    wait_for("it has moved", lambda: moving.state() == "connected")
    assert moving.mount.read("f1") == b"1"


@pytest.mark.threads
def test_reads_do_not_wait_for_the_search(bench, new_server):
    """libzookeeper, left to itself, stands still for a second while the server does not say whether it has a quorum."""

    def read_overtakes_probe():
        with silent.accept()[0] as probe:
            is_probe = probe.recv(4) == b"isro"
            acl = moving.mount.read(".zk/acl")
            has_given_up = select.select([probe], [], [], 0)[0]
            return is_probe and acl and not has_given_up

    server = new_server("zkserver").start()
    with socket.socket() as silent:
        silent.bind(("127.0.0.1", 0))
        silent.settimeout(TIMEOUT)
        with contextlib.closing(Moving(bench, server, "%s:%d" % silent.getsockname())) as moving:
            silent.listen()
            wait_for("a read completes while a probe is unanswered", read_overtakes_probe)


def test_search_for_a_better_server_leaves_nothing_open(moving):
    """While the other one is dead."""
    before = moving.descriptors()
    time.sleep(3)  # it looks after 0.2 s, 0.4 s, 0.8 s ...
    wait_for("nothing is left open", lambda: moving.descriptors() <= before)
    assert moving.state() == "read-only" and moving.mount.read("f1") == b"1"
