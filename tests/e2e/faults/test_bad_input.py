# SPDX-License-Identifier: Apache-2.0
"""Strangers at every port of a live ensemble: random bytes, huge lengths, things cut short or said at the
wrong time, and silence. Nobody else notices."""
import random
import socket
import struct
import threading
import time

import pytest

from harness import rawzk as z
from harness.admin import HttpPort
from harness.certificates import Authority
from harness.ensemble import SESSION_MS
from harness.learner import NUMBERS
from harness.ports import free_port
from harness.waiting import TIMEOUT, wait_for

MB = 1 << 20
# Strangers are refused, with few lines.
COMPLAINTS = (r" WARN +net ", r" WARN +zab ignoring a vote from server.*: malformed notification")


class Witness(threading.Thread):
    """A session that reads, writes and watches all the time."""

    def __init__(self, server):
        super().__init__(daemon=True)
        self.conn, self.path = server.raw(timeout=SESSION_MS), f"/witness{server.sid}"
        self.conn.ok(z.CREATE, z.create_body(self.path, b"0", flags=1))
        self.rounds, self.problem = 0, None
        self.is_over = threading.Event()

    def run(self):
        try:
            while not self.is_over.is_set():
                self.round(b"%d" % self.rounds)
                self.rounds += 1
                time.sleep(0.01)
        except Exception as error:  # told by the test
            self.problem = error

    def round(self, value):
        conn = self.conn
        conn.ok(z.GET_DATA, z.watched(self.path, True))
        conn.ok(z.SET_DATA, z.set_body(self.path, value))
        assert conn.next_event().kind == "changed"
        assert conn.ok(z.GET_DATA, z.watched(self.path))[0] == value

    def end(self):
        self.is_over.set()
        self.join(TIMEOUT)
        assert self.problem is None, self.problem


def packet(kind, zxid, data, authinfo=b"\xff\xff\xff\xff"):
    return struct.pack(">iqi", NUMBERS[kind], zxid, len(data)) + data + authinfo


def client_inputs():
    connect = z.jint(len(z.connect_body())) + z.connect_body()
    deep = z.jint(z.DELETE) + z.jbool(False) + z.jint(-1)
    return [
        connect[:-3],
        connect + z.jint(0x7FFFFFFF),
        connect + z.jint(12) + z.jint(1) + z.jint(z.GET_DATA) + z.jint(0x7FFFFFFF),
        connect + z.jint(8 + 900 * len(deep)) + z.jint(1) + z.jint(z.MULTI) + 900 * deep,
        connect + z.jint(8) + z.jint(1) + z.jint(-10),
    ]


def quorum_inputs():
    """The last of them would write as the super user, and lead to the last epoch there is."""
    info = struct.pack(">qiq", 99, 0x10000, 0)
    create = struct.pack(">qii", 7, 1, z.CREATE) + z.create_body("/forged")
    proven = z.jint(1) + z.jstr("super") + z.jstr("")
    joined = packet("FOLLOWERINFO", 0, info)
    return [
        struct.pack(">iqi", 11, 0, 0x7FFFFFFF),
        struct.pack(">iqi", 11, 0, -7),
        joined[:-6],
        joined + packet("ACK", 1 << 40, b""),
        joined + packet("ACKEPOCH", 0, b"x"),
        packet("ACKEPOCH", 0, z.jint(0)),
        packet("UPTODATE", -1, b""),
        packet("REQUEST", -1, create, proven),
        joined + packet("REQUEST", -1, create, proven),
        packet("FOLLOWERINFO", 0x7FFFFFFF << 32, info),
    ]


def election_inputs():
    vote = struct.pack(">iqqqqii", 0, 99, 1 << 62, 1 << 62, 1 << 62, 2, -1)
    address = b"127.0.0.1:1"

    def hello(sid, length=len(address)):
        return struct.pack(">qqi", -65536, sid, length) + address

    return [
        struct.pack(">q", -1),
        hello(99) + z.jint(len(vote)) + vote,
        hello(1 << 60),
        hello(1, 0x7FFFFFFF),
        hello(2, -5),
        struct.pack(">q", 99) + z.jint(0x7FFFFFFF),
    ]


def http_inputs():
    """For the admin port."""
    head = b" HTTP/1.1\r\nHost: x\r\n"
    return [
        b"GET /commands/mntr HTTP/1.1\r\nHost",
        b"GET /" + b"a" * 100_000,
        b"GET /commands/%00%ff" + head + b"\r\n",
        b"GET /commands/stat" + head + b"X: " + b"x" * 100_000,
        b"PUT /znode?path=/x" + head + b"Content-Length: 99999999999999999999\r\n\r\n",
        b"PUT /znode?path=/x" + head + b"Content-Length: 1000000\r\n\r\n" + bytes(500_000),
        b"POST /commands/stat" + head + b"Transfer-Encoding: chunked\r\n\r\nFFFFFFFFFFFFFFFFF\r\n",
    ]


def knock(port, data):
    """Says it, and stays; nothing is expected."""
    sock = socket.create_connection(("127.0.0.1", port), timeout=TIMEOUT)
    sock.settimeout(5)  # the server need not read it all
    try:
        sock.sendall(data)
    except OSError:
        pass  # it has heard enough
    return sock


def ports_of(server):
    """(port, what may be said there)"""
    quorum, election = server.settings[f"server.{server.sid}"].split(":")[1:3]
    return [
        (server.port, client_inputs()),
        (server.settings["secureClientPort"], client_inputs()),
        (server.admin.port, http_inputs()),
        (int(election), election_inputs()),
        (int(quorum), quorum_inputs()),
    ]


def attack(server, rng):
    socks = []
    for port, inputs in ports_of(server):
        noise = [rng.randbytes(rng.choice((1, 40, 3000, 100_000))) for _ in range(8)]
        silence = [b""] * 70  # more than the members' ports let wait
        for data in silence + inputs + noise:
            try:
                socks.append(knock(port, data))
            except ConnectionRefusedError:
                break  # only a leader has its quorum port open
    return socks


@pytest.mark.threads
def test_strangers_at_every_port(new_ensemble, bench):
    bench.expect_log(*COMPLAINTS)
    authority = Authority(bench.path("certificates"))
    ensemble = new_ensemble(**authority.stores("ssl", authority.make("server")))
    for server in ensemble.servers:
        server.settings["secureClientPort"] = free_port()
        server.admin = HttpPort(server, "admin.serverPort", admin__enableServer="true")
    ensemble.start()
    ensemble.client().create("/kept", b"as it is")
    before = ensemble.assert_equal_trees()
    leader, epoch = ensemble.leader(), ensemble.leader().zxid() >> 32
    sizes = {s: (s.resident_bytes(), s.descriptors()) for s in ensemble.servers}
    witnesses = [Witness(server) for server in ensemble.servers]
    for witness in witnesses:
        witness.start()

    rng, begin = random.Random(6), time.monotonic()
    for _ in range(2):
        socks = [sock for server in ensemble.servers for sock in attack(server, rng)]
        done = [w.rounds for w in witnesses]
        wait_for("all go on", lambda: all(w.rounds > n + 5 or w.problem
                                          for w, n in zip(witnesses, done)))
        for sock in socks:
            sock.close()

    for witness in witnesses:
        witness.end()
    assert ensemble.leader() is leader and leader.zxid() >> 32 == epoch
    for server, (resident, descriptors) in sizes.items():
        assert server.admin.get("/commands/ruok").status == 200
        wait_for("all strangers are gone", lambda: server.descriptors() <= descriptors + 2)
        assert server.resident_bytes() - resident < 48 * MB
        assert len(server.process.log().splitlines()) < 150 + time.monotonic() - begin, "the rate limit is 1 line/s"
    after = ensemble.assert_equal_trees()
    assert set(after) - set(before) == {w.path for w in witnesses}
    assert after["/kept"] == before["/kept"]
