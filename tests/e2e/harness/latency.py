# SPDX-License-Identifier: Apache-2.0
"""A TCP relay that adds a round-trip time and counts sequential round trips.

A request's depth is one more than that of the deepest reply that its sender had received. The greatest depth is the number of
round trips that could not overlap. It is too high where sending a burst takes longer than the round-trip time; tests use
lockstep.py, which has no such error."""
import contextlib
import queue
import socket
import threading
import time
from collections import namedtuple

Cost = namedtuple("Cost", "round_trips requests received_bytes seconds")

# Where a frame has its request id, after the length.
ZOOKEEPER, SFTP = slice(4, 8), slice(5, 9)
_PING = (-2).to_bytes(4, "big", signed=True)


def start_thread(function, *arguments):
    threading.Thread(target=function, args=arguments, daemon=True).start()


class Relay:
    def __init__(self, target_port, rtt, protocol=ZOOKEEPER):
        self._target_port, self._rtt, self._protocol = target_port, rtt, protocol
        self._depth = self._requests = self._received_bytes = 0
        self._sockets = []
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.port = self._listener.getsockname()[1]
        self.hosts = f"127.0.0.1:{self.port}"
        start_thread(self._accept)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for sock in [self._listener, *self._sockets]:
            with contextlib.suppress(OSError):
                sock.shutdown(socket.SHUT_RDWR)
            sock.close()

    def measure(self, job):
        before = self._totals()
        job()
        return Cost(*(now - then for now, then in zip(self._totals(), before)))

    def _totals(self):
        return self._depth, self._requests, self._received_bytes, time.monotonic()

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                client = self._listener.accept()[0]
                server = socket.create_connection(("127.0.0.1", self._target_port))
                self._sockets += [client, server]
                for sock in (client, server):
                    sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                self._start_forwarding(client, server)

    def _start_forwarding(self, client, server):
        depths = {}
        for source, sink in ((client, server), (server, client)):
            in_transit = queue.SimpleQueue()
            start_thread(self._receive, source, in_transit, depths, source is client)
            start_thread(self._deliver, sink, in_transit)

    def _count_requests(self, ids, depths):
        for request_id in ids:
            if request_id != _PING:
                depths[request_id] = self._depth + 1
                self._requests += 1

    def _count_replies(self, ids, depths, size):
        """Returns the greatest depth among them."""
        self._received_bytes += size
        return max((depths.pop(request_id, 0) for request_id in ids), default=0)

    def _receive(self, source, in_transit, depths, is_request):
        rest = b""
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 20):
                due, depth = time.monotonic() + self._rtt / 2, 0
                ids, rest = self._split(rest + data)
                if is_request:
                    self._count_requests(ids, depths)
                else:
                    depth = self._count_replies(ids, depths, len(data))
                in_transit.put((due, data, depth))
        in_transit.put(None)

    def _split(self, data):
        """Returns the ids of the complete frames, and the remaining bytes."""
        ids, at = [], 0
        while len(data) >= (end := at + 4 + int.from_bytes(data[at : at + 4], "big")):
            ids.append(data[at : at + 9][self._protocol])
            at = end
        return ids, data[at:]

    def _deliver(self, sink, in_transit):
        with contextlib.suppress(OSError):
            for due, data, depth in iter(in_transit.get, None):
                time.sleep(max(0.0, due - time.monotonic()))
                if depth > self._depth:
                    self._depth = depth
                sink.sendall(data)
            sink.shutdown(socket.SHUT_WR)
