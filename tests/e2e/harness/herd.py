# SPDX-License-Identifier: Apache-2.0
"""Many clients that read one large value at the same moment, through sockets that buffer little."""
import resource
import select
import socket
from pathlib import Path

from . import rawzk as z
from .servers import NEVER_MS
from .waiting import TIMEOUT

PATH = "/big"
VALUE_BYTES = 1_000_000
SETTINGS = {"maxSessionTimeout": NEVER_MS}
_HEADER_BYTES = 20
_STAT_BYTES = 68


def allow_many_descriptors():
    """For this process, and the servers that it starts afterwards."""
    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(hard, 65536), hard))


def peak_bytes(server):
    status = Path(f"/proc/{server.process.pid}/status").read_text()
    return int(status.partition("VmHWM:")[2].split()[0]) * 1024


def _frame(op, body):
    return z.jbuf(z.jint(1) + z.jint(op) + body)


class Herd:
    def __init__(self, server, count):
        server.raw().ok(z.CREATE, z.create_body(PATH, bytes(VALUE_BYTES)))
        self.sockets = [self._connect(server) for _ in range(count)]
        for sock in self.sockets:
            sock.recv(int.from_bytes(sock.recv(4, socket.MSG_WAITALL), "big"), socket.MSG_WAITALL)
        self.reply_bytes = 0

    @staticmethod
    def _connect(server):
        """With the segments of Ethernet: those of loopback give the server a send buffer that takes a whole reply."""
        sock = socket.socket()
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1400)
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
        sock.connect((server.host.address, server.port))
        sock.sendall(z.jbuf(z.connect_body(timeout=NEVER_MS)))
        return sock

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for sock in self.sockets:
            sock.close()

    def ask(self, reads=1):
        """Each sends a write that fails, a sync and the reads, which thus wait for the leader."""
        missing = _frame(z.DELETE, z.versioned("/missing"))
        requests = missing + _frame(z.SYNC, z.jstr(PATH)) + _frame(z.GET_DATA, z.watched(PATH)) * reads
        self.reply_bytes = 2 * _HEADER_BYTES + 4 + len(PATH) + reads * (_HEADER_BYTES + 4 + VALUE_BYTES + _STAT_BYTES)
        for sock in self.sockets:
            sock.sendall(requests)

    def read(self):
        """Reads all replies, and returns the number of clients that were disconnected."""
        left = {sock.fileno(): [sock, self.reply_bytes] for sock in self.sockets}
        room = bytearray(1 << 20)
        disconnected = 0
        with select.epoll() as poll:
            for fd in left:
                poll.register(fd, select.EPOLLIN)
            while left:
                ready = poll.poll(TIMEOUT)
                assert ready, f"{len(left)} clients get no reply"
                for fd, _ in ready:
                    try:
                        got = left[fd][0].recv_into(room)
                    except ConnectionResetError:
                        got = 0
                    left[fd][1] -= got
                    disconnected += got == 0
                    if got == 0 or left[fd][1] == 0:
                        poll.unregister(fd)
                        del left[fd]
        return disconnected
