# SPDX-License-Identifier: Apache-2.0
"""A proxy in front of a server that reads along: which requests does a client send, and what does
it do when the line is cut or goes silent?"""
import queue
import socket
import struct
import threading
import time
from collections import namedtuple

from . import rawzk
from .bench import BROKEN_LINE
from .waiting import TIMEOUT

Asked = namedtuple("Asked", "op path")

_WITHOUT_PATH = {
    rawzk.PING,
    rawzk.AUTH,
    rawzk.CLOSE,
    rawzk.MULTI,
    rawzk.SET_WATCHES,
    rawzk.SET_WATCHES2,
    rawzk.SASL,
    rawzk.WHO_AM_I,
}


_NOTIFICATION = b"\xff" * 4  # its xid
_UNIMPLEMENTED = -6
_CONFIG = struct.pack(">i", 17) + b"/zookeeper/config"
_RECEIPTS = "/zookeeper/zkfs"
_RECEIPT = b"/zookeeper/zkfs/.zklock.receipt-"
_NO_XID = bytes(4)  # the answer to the connect request has a version there

_Loss = namedtuple("_Loss", "ops before then done")


def _path_of(op, body):
    """A multi that begins with a create, as that of an unfinished file does, has that znode's path."""
    if op == rawzk.MULTI and struct.unpack(">i", body[:4])[0] in (rawzk.CREATE, rawzk.CREATE2):
        return rawzk.Cursor(body[9:]).str()
    return None if op in _WITHOUT_PATH else rawzk.Cursor(body).str()


def _without_receipt(op, body):
    """Returns the op and body of an append as it would be without a receipt, and None for the creates of receipts."""
    if op == rawzk.CREATE and (_RECEIPT in body or rawzk.Cursor(body).str() == _RECEIPTS):
        return None, body
    if op != rawzk.MULTI:
        return op, body
    first = struct.unpack(">i", body[:4])[0]
    if _RECEIPT in body and first != rawzk.CHECK:
        return (rawzk.CREATE2 if first == rawzk.CREATE else first), body[9:]
    return op, body


class Tap:
    """Listens on a port of its own. `asked` is the list of requests, without pings and reads of the members.
    A multi that adds a receipt to one operation counts as that operation, and the creates of receipts are only
    counted in `receipt_creates`."""

    def __init__(self, bench, target_port):
        self.bench, self.target_port = bench, target_port
        self.asked = []
        self.on_request = lambda asked: None  # is called before the request is forwarded
        self.receipt_creates = 0
        self.events_told = 0  # by the server, of what is watched
        self.round_trips = 0  # requests that were sent while no other was outstanding
        self._last_xid = None  # of the newest request, until its reply is forwarded
        self._holds_replies = True
        self.reachable = True
        self._answers_get_lost = False
        self.is_read_only = False  # what it makes of the server: one without a quorum
        self.word_delay = 0.0  # seconds that it takes to say so
        self.delay = 0.0  # seconds that each piece takes on its way, in either direction
        self.pace = 0.0  # seconds between one answer and the next
        self.piece_bytes = 65536  # if few, earlier requests have been forwarded when on_request is called
        self._garbage = None
        self._flowing = threading.Event()
        self._flowing.set()
        self._loss = self._lost_xid = self._reset = None
        self._refused = ()
        self._sockets = set()
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.port = self._listener.getsockname()[1]
        threading.Thread(target=self._accept, daemon=True).start()

    @property
    def hosts(self):
        return f"127.0.0.1:{self.port}"

    def forget(self):
        self.asked = []

    def cut(self):
        """Breaks all connections and refuses new ones until mend()."""
        self.bench.expect_log(BROKEN_LINE)
        self.reachable = False
        self._close_all()

    def mend(self):
        self.reachable = True
        self._answers_get_lost = False

    def lose_answers(self):
        """What the server says is lost until cut() and mend(); requests arrive."""
        self.bench.expect_log(BROKEN_LINE)
        self._answers_get_lost = True

    def hold(self, replies=True):
        """Forwards nothing until release(); with replies=False only requests are held. They are seen all the same."""
        self._holds_replies = replies
        self.bench.expect_log(BROKEN_LINE)
        self._flowing.clear()

    def release(self):
        self._flowing.set()

    def lose_answer(self, *ops, before=False, then=None):
        """The server gets the next request of one of these kinds, or, with before, does not get it;
        then() is called, and instead of an answer the line breaks. Returns an event that tells so.
        """
        self.bench.expect_log(BROKEN_LINE)
        self._lost_xid, self._loss = None, _Loss(ops, before, then, threading.Event())
        return self._loss.done

    def reset_behind_event(self):
        """Nothing is answered any more; the next notification arrives, and right behind it the connection
        is reset. Returns an event that tells so."""
        self.bench.expect_log(BROKEN_LINE)
        self._reset = threading.Event()
        return self._reset

    def refuse(self, *ops):
        """Requests of these kinds are answered as by a server that does not know them: it ends the connection, too."""
        self.bench.expect_log(BROKEN_LINE)
        self._refused = ops

    def _answer_unknown(self, client, frame):
        """The frame's xid, and no zxid."""
        client.sendall(struct.pack(">i", 16) + frame[:4] + struct.pack(">qi", 0, _UNIMPLEMENTED))
        self._close_all()

    def _break_line(self, loss):
        if loss.then:
            loss.then()
        self._close_all()
        loss.done.set()

    def garble(self, data):
        """The next frame from the server is replaced by these bytes."""
        self.bench.expect_log(BROKEN_LINE)
        self._garbage = data

    def close(self):
        self._listener.close()
        self._flowing.set()
        self._close_all()

    def _close_all(self):
        for sock in list(self._sockets):
            try:
                sock.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass

    def _accept(self):
        while True:
            try:
                client, _ = self._listener.accept()
            except OSError:
                return
            try:
                assert self.reachable
                server = socket.create_connection(("127.0.0.1", self.target_port), timeout=TIMEOUT)
                server.settimeout(None)
            except (OSError, AssertionError):
                client.close()
                continue
            for sock in (client, server):
                # A frame comes in pieces, each of which is passed on at once.
                sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self._sockets |= {client, server}
            if not self.reachable:  # cut() has missed this connection while it was being set up
                self._close_all()
            for ends in ((client, server, True), (server, client, False)):
                threading.Thread(target=self._pump, args=ends, daemon=True).start()

    def _pump(self, source, sink, is_request):
        """Reads along without end; what was read is passed on by a thread of its own, in its time."""
        pieces = queue.Queue()
        passing_on = (pieces, sink, is_request)
        threading.Thread(target=self._pass_on, args=passing_on, daemon=True).start()
        pending, frames = b"", 0
        try:
            while piece := source.recv(self.piece_bytes if is_request else 65536):
                if piece == b"isro":
                    time.sleep(self.word_delay)
                    self._flowing.wait()
                    source.sendall(b"ro" if self.is_read_only else b"rw")
                    break
                if is_request:
                    pending, frames, passes = self._note(pending + piece, frames, source)
                    if passes:
                        pieces.put((time.monotonic(), piece))
                else:
                    pending = self._answer(pending + piece, pieces)
        except OSError:
            pass
        pieces.put(None)

    def _pass_on(self, pieces, sink, is_request):
        try:
            while entry := pieces.get():
                arrived, piece = entry
                time.sleep(max(0.0, arrived + self.delay - time.monotonic()))
                if is_request or self._holds_replies:
                    self._flowing.wait()
                if not is_request:
                    time.sleep(self.pace)
                    if piece[4:8] == self._last_xid:
                        self._last_xid = None
                if is_request or not self._answers_get_lost:
                    sink.sendall(piece)
                if self._reset and not is_request and piece[4:8] == _NOTIFICATION:
                    self._reset_line(sink)
                    break
            else:
                sink.shutdown(socket.SHUT_RDWR)
        except OSError:
            pass
        self._sockets.discard(sink)
        sink.close()

    def _reset_line(self, client):
        client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        client.shutdown(socket.SHUT_RD)  # its reader lets go of it
        client.close()
        done, self._reset = self._reset, None
        done.set()

    def _answer(self, data, pieces):
        """Passes on whole frames up to the one that is to be lost."""
        while len(data) >= 4:
            end = 4 + struct.unpack(">i", data[:4])[0]
            if len(data) < end:
                break
            if self._lost_xid is not None and data[4:8] == self._lost_xid:
                self._lost_xid = None
                self._break_line(self._loss)
                return b""
            self.events_told += data[4:8] == _NOTIFICATION
            frame, self._garbage = self._garbage or data[:end], None
            if self.is_read_only and frame[4:8] == _NO_XID:
                frame = frame[:-1] + rawzk.jbool(True)
            if not self._reset or frame[4:8] == _NOTIFICATION:
                pieces.put((time.monotonic(), frame))
            data = data[end:]
        return data

    def _note(self, data, frames, client):
        passes = True
        while len(data) >= 4:
            length = struct.unpack(">i", data[:4])[0]
            if len(data) < 4 + length:
                break
            frame, data = data[4 : 4 + length], data[4 + length :]
            frames += 1
            if frames > 1 and len(frame) >= 8:  # the first frame is the connect request
                op = struct.unpack(">i", frame[4:8])[0]
                if op == rawzk.GET_DATA and frame[8:].startswith(_CONFIG):
                    continue  # a mount reads it on each connection
                op, body = _without_receipt(op, frame[8:])
                if op is None:
                    self.receipt_creates += 1
                    continue
                if self._loss and op in self._loss.ops and not self._loss.done.is_set():
                    if self._loss.before:
                        passes = False
                        self._break_line(self._loss)
                    elif self._lost_xid is None:
                        self._lost_xid = frame[:4]
                if op in self._refused:
                    passes = False
                    self._answer_unknown(client, frame)
                path = _path_of(op, body)
                if op != rawzk.PING:
                    self.on_request(Asked(op, path))
                    self.asked.append(Asked(op, path))
                    self.round_trips += self._last_xid is None
                    self._last_xid = frame[:4]
        return data, frames, passes
