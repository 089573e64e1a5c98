# SPDX-License-Identifier: Apache-2.0
"""The same conversation held with two servers, or with two ensembles. Both start empty, so every number
of every answer must agree; only what belongs to one run (clock times, session ids) is replaced by a name
first."""
import itertools
import json
from pathlib import Path

from . import rawzk as z
from .requests import UNREADABLE
from .servers import APACHE_IS_39
from .waiting import NotComing, wait_for

RECORDED = Path(__file__).resolve().parents[2] / "data" / "client.jsonl"
# No session may expire during a conversation, not even while a busy machine restarts Apache's server.
SESSION_MS = 120000


def take_events(conn):
    """What it was notified of; since 3.9 with the zxids of the changes."""
    events, zxids = conn.events, conn.event_zxids
    conn.events, conn.event_zxids = [], []
    return list(zip(events, zxids)) if APACHE_IS_39 else events


class Conversation:
    """Several sessions on a fresh server. Every step gives an answer in comparable form. Of several servers
    each connection goes to the next one, so that sessions move."""

    def __init__(self, servers):
        self.servers = itertools.cycle(servers)
        self.conns = {}
        self.pacers = [server.raw() for server in servers] if len(servers) > 1 else []

    def settle(self):
        """Waits until all servers have applied what was answered: what the next one knows would be chance. One sync
        would not do, which a leader of Apache's answers too early."""

        def have_one_zxid():
            replies = [conn.call(z.SYNC, z.jstr("/")) for conn in self.pacers]
            if any(reply.err for reply in replies):
                raise NotComing(f"a sync has failed: {replies}")
            return len({reply.zxid for reply in replies}) <= 1

        wait_for("all have one zxid", have_one_zxid)

    def open(self, name):
        conn = next(self.servers).raw(timeout=SESSION_MS)
        self.conns[name] = conn
        return ("connected", conn.session.timeout, conn.session.read_only)

    def burst(self, name, requests):
        """All requests at once; all answers, and then what every session was told by way of
        notification."""
        conn = self.conns[name]
        for op, body in requests:
            conn.request(op, body)
        answers = []
        for op, _ in requests:
            reply = conn.answer()
            if reply is None:
                return answers + ["closed"]
            told = take_events(conn)
            plain = self._plain(op, reply) if reply.err == 0 else reply.body
            answers.append((reply.xid, reply.zxid, reply.err, plain, told))
        return answers, self._notices()

    def sweep(self, name, parent):
        """Deletes the sequential children of a node."""
        conn = self.conns[name]
        reply = conn.call(z.GET_CHILDREN, z.watched(parent))
        if reply.err:
            return reply.err
        children = [c for c in z.decode_body(z.GET_CHILDREN, reply.body) if c[-10:].isdigit()]
        paths = [f"{parent.rstrip('/')}/{child}" for child in children]
        return paths, self.burst(name, [(z.DELETE, z.versioned(path)) for path in paths])

    def greet(self, fields):
        """A session that only comes and goes; fields as for connect_body."""
        conn = next(self.servers).tcp()
        session = conn.connect(**fields)
        if session and session.session:
            conn.call(z.CLOSE)
        conn.close()
        return session and (session.timeout, session.session != 0, session.read_only)

    def auth(self, name, scheme, data):
        reply = self.conns[name].auth(scheme, data)
        return (reply.zxid, reply.err), self.conns[name].is_closed() if reply.err else None

    def reconnect(self, name, zxid):
        """The same session over another connection: its watches and ids are gone. zxid: that
        the client has seen, relative to what it has."""
        seen = self._last_zxid(name)
        self.conns[name].close()
        return self._resume(name, max(seen + zxid, 0))

    def restart(self):
        """The one server is killed and starts again from its files; all sessions come back."""
        server = next(self.servers)
        seen = {name: self._last_zxid(name) for name in self.conns}
        server.kill9()
        server.start()
        return [self._resume(name, zxid) for name, zxid in seen.items()]

    def _last_zxid(self, name):
        conn = self.conns[name]
        return 0 if conn.is_over else conn.ping().zxid

    def _resume(self, name, seen):
        old = self.conns[name]
        server = next(self.servers)
        conn = server.tcp()
        conn.session = conn.connect(
            timeout=SESSION_MS,
            session=old.session.session,
            password=old.session.password,
            last_zxid=seen,
        )
        self.conns[name] = conn
        if conn.session is None:
            return "refused"
        same = conn.session.session == old.session.session
        if same and self.pacers and server.kind == "apache":
            # A leader of ours records the move in a txn. A failed write uses up the same zxid.
            assert self.pacers[0].err(z.SET_DATA, z.set_body("/no-such-znode", b"")) != 0
        return ("resumed", same, conn.session.timeout, conn.session.read_only)

    def close(self, name):
        reply = self.conns[name].call(z.CLOSE)
        self.conns.pop(name).close()
        # Its ephemerals go in no defined order: Apache's is that of a hash table.
        told = {n: (zxid, sorted(events)) for n, (zxid, events) in self._notices().items()}
        return (reply.zxid, reply.err), told

    def _notices(self):
        """A ping on each session: what was queued for it before has then arrived."""
        told = {}
        self.settle()
        for conn in self.conns.values():
            conn.request(z.PING, xid=-2)
        for name, conn in self.conns.items():
            zxid = conn.answer().zxid
            told[name] = (zxid, take_events(conn))
        return told

    def _plain(self, op, reply):
        value = z.decode_body(op, reply.body)
        if op == z.MULTI:
            # Apache 3.8.0 answers a create2 inside a multi as a create; later ones do as we do.
            value = [(z.CREATE, v[0]) if kind == z.CREATE2 else (kind, v) for kind, v in value]
        return self._named(value)

    def _named(self, value):
        if isinstance(value, z.Stat):
            owner = next(
                (n for n, c in self.conns.items() if c.session.session == value.owner), value.owner
            )
            times = "same" if value.ctime == value.mtime else "later"
            return value._replace(
                owner=owner, ctime="T", mtime=times if value.mzxid == value.czxid else "T"
            )
        if isinstance(value, (list, tuple)):
            return [self._named(v) for v in value]
        return value


def hold(servers, steps):
    """Every answer of one server, or of an ensemble's, to a list of steps: (what, name, more ...), the methods
    of Conversation."""
    talk = Conversation(servers)
    answers = []
    for what, *arguments in steps:
        answers.append(getattr(talk, what)(*arguments))
        talk.settle()
    return answers


def first_difference(steps, ours, theirs):
    """None, or a text that shows the first step that was answered differently, and the answer in it."""
    for number, (step, a, b) in enumerate(zip(steps, ours, theirs)):
        if a == b:
            continue
        request = None
        if step[0] == "burst" and isinstance(a, tuple) and isinstance(b, tuple):
            pairs = [(r, x, y) for r, x, y in zip(step[2], a[0], b[0]) if x != y]
            if pairs:
                request, a, b = pairs[0]
        before = "\n".join(f"    {s}" for s in steps[max(0, number - 3) : number])
        return (
            f"step {number}: {step}\n  request: {request}\n  one:   {a}\n  other: {b}\n"
            f"  after:\n{before}"
        )
    return None


def recorded_steps(ops):
    """The requests of the recorded captures that use these opcodes and do not end the connection,
    in one session each for the recording's main and other client."""
    steps = [("open", "main"), ("open", "other")]
    for line in RECORDED.read_text().splitlines():
        entry = json.loads(line)
        if entry["section"] == "Connect" or entry["request"] is None:
            continue
        frame = bytes.fromhex(entry["request"])[4:]
        op = int.from_bytes(frame[4:8], "big", signed=True)
        xid = int.from_bytes(frame[:4], "big", signed=True)
        if op in UNREADABLE and "truncated" in entry["title"]:
            continue
        if op in ops and xid > 0:
            name = "other" if "other session" in entry["title"] else "main"
            steps.append(("burst", name, [(op, frame[8:])]))
    return steps
