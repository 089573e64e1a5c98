# SPDX-License-Identifier: Apache-2.0
"""A relay whose count of sequential round trips does not depend on the machine's speed.

With a fixed delay, a burst of requests that takes longer than that delay to send counts as several round trips. This relay
holds all replies until the test's processes are blocked, as if the network were infinitely slower than the CPU."""
import contextlib
import os
import select
import socket
import time
from collections import namedtuple

from .latency import Cost, Relay, start_thread

# stalled_seconds: the sum of the intervals above _STALL_SECONDS in which no reply was released.
LockstepCost = namedtuple("LockstepCost", [*Cost._fields, "stalled_seconds"])

_STALL_SECONDS = 0.1
_WATCH_EVENT = (-1).to_bytes(4, "big", signed=True)


def _read(path):
    with open(path, "rb", buffering=0) as file:
        return file.read(8192)


def _pids():
    return [int(name) for name in os.listdir("/proc") if name.isdigit()]


class _Descendants:
    """The processes that this one has started, directly or not, except some and their own descendants."""

    def __init__(self, excluded_pids):
        self._is_member = dict.fromkeys(excluded_pids, False)

    def are_blocked(self):
        """A thread that has run between two samples has another count of context switches."""
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # one has just exited
            first = self._sample()
            return first is not None and first == self._sample()
        return False

    def _sample(self):
        """Returns None if a thread is runnable, or sleeps for a fixed time as with STALLS=1."""
        switches = {}
        for pid in self._members():
            for tid in os.listdir(f"/proc/{pid}/task"):
                status = _read(f"/proc/{pid}/task/{tid}/status")
                if b"\nState:\tR" in status or b"nanosleep" in _read(f"/proc/{pid}/task/{tid}/wchan"):
                    return None
                switches[tid] = [line for line in status.splitlines() if b"ctxt_switches" in line]
        return switches

    def _members(self):
        pids = _pids()
        self._is_member = {pid: self._is_member[pid] for pid in pids if pid in self._is_member}
        return [pid for pid in pids if self._includes(pid)]

    def _includes(self, pid):
        if pid not in self._is_member:
            parent = int(_read(f"/proc/{pid}/stat").rpartition(b")")[2].split()[1])
            self._is_member[pid] = parent == os.getpid() or (parent != 0 and self._includes(parent))
        return self._is_member[pid]


class LockstepRelay(Relay):
    def __init__(self, server):
        # Not only this server: an idle JVM that other tests share has timers, and is never seen blocked under load.
        self._earlier_pids = _pids()
        self._release_times = []
        super().__init__(server.port, rtt=0)

    def measure(self, job):
        times = self._release_times = [time.monotonic()]
        cost = super().measure(job)
        times = [*times, time.monotonic()]
        intervals = (end - begin for begin, end in zip(times, times[1:]))
        return LockstepCost(*cost, sum(seconds for seconds in intervals if seconds > _STALL_SECONDS))

    def _start_forwarding(self, client, server):
        start_thread(self._forward, client, server)

    def _forward(self, client, server):
        """One thread, so that no request is between its socket and the count when the replies are released."""
        processes = _Descendants(self._earlier_pids)
        unsent, partial = {client: b"", server: b""}, {client: b"", server: b""}
        held, held_depth, depths, unanswered = bytearray(), 0, {}, 0
        with contextlib.suppress(OSError, ValueError):  # ValueError: a socket has been closed
            while True:
                is_due = held and unanswered == 0 and not unsent[client] and processes.are_blocked()
                timeout = 0 if is_due else 0.001 if held else None
                readable, writable = _poll(unsent, timeout)
                if is_due and not readable:
                    self._depth = max(self._depth, held_depth)
                    self._release_times.append(time.monotonic())
                    unsent[client], held = bytes(held), bytearray()
                for sink in writable:
                    unsent[sink] = unsent[sink][sink.send(unsent[sink], socket.MSG_DONTWAIT) :]
                for source in readable:
                    if not (data := source.recv(1 << 20)):
                        client.sendall(unsent[client] + held)
                        client.shutdown(socket.SHUT_RDWR)
                        return
                    ids, partial[source] = self._split(partial[source] + data)
                    if source is client:
                        self._count_requests(ids, depths)
                        unanswered += len(ids)
                        unsent[server] += data
                    else:
                        held_depth = max(held_depth, self._count_replies(ids, depths, len(data)))
                        unanswered -= len(ids) - ids.count(_WATCH_EVENT)
                        held += data


def _poll(unsent, timeout):
    """Returns the readable sockets, and the writable ones among those with unsent bytes."""
    poller = select.poll()
    for sock, data in unsent.items():
        poller.register(sock, select.POLLIN | (select.POLLOUT if data else 0))
    events = dict(poller.poll(None if timeout is None else timeout * 1000))
    ready = {sock: events.get(sock.fileno(), 0) for sock in unsent}
    return [s for s in ready if ready[s] & ~select.POLLOUT], [s for s in ready if ready[s] & select.POLLOUT]
