# SPDX-License-Identifier: Apache-2.0
"""A follower that is no server: it speaks on a leader's quorum port, keeps no tree, and acknowledges
when it is told to."""
import socket
import struct
import time

from .quorum import END_OF_SNAPSHOT, TYPES, Packet
from .waiting import TIMEOUT

NUMBERS = {name: number for number, name in TYPES.items()}


class Learner:
    def __init__(self, address, sid, last_zxid=0):
        self.socket = socket.create_connection(address, timeout=TIMEOUT)
        self.sid, self.last_zxid = sid, last_zxid
        self._read = b""

    def close(self):
        self.socket.close()

    def send(self, kind, zxid, data=None):
        body = struct.pack(">i", -1) if data is None else struct.pack(">i", len(data)) + data
        head = struct.pack(">iq", NUMBERS[kind], zxid)
        self.socket.sendall(head + body + struct.pack(">i", -1))

    def ack(self, zxid):
        self.send("ACK", zxid)

    def _take(self, count):
        while len(self._read) < count:
            piece = self.socket.recv(65536)
            assert piece, "the leader has closed the connection"
            self._read += piece
        taken, self._read = self._read[:count], self._read[count:]
        return taken

    def receive(self):
        """The next packet; pings are answered on the way. data is left as it is."""
        while True:
            number, zxid, length = struct.unpack(">iqi", self._take(16))
            data = self._take(length) if length >= 0 else None
            assert self._take(4) == b"\xff\xff\xff\xff", "authinfo"
            kind = TYPES[number]
            if kind == "PING":
                self.send("PING", zxid, b"")
                continue
            if kind == "SNAP":
                while END_OF_SNAPSHOT not in self._read:
                    self._read += self._take(len(self._read) + 1)
                self._read = self._read.partition(END_OF_SNAPSHOT)[2]
            return Packet(kind, zxid, "", data)

    def expect(self, kind):
        packet = self.receive()
        assert packet.kind == kind, packet
        return packet

    def discover(self):
        """Up to the leader's choice of DIFF, TRUNC or SNAP. Returns the epoch."""
        info = struct.pack(">qiq", self.sid, 0x10000, 0)
        self.send("FOLLOWERINFO", self.last_zxid >> 32 << 32, info)
        epoch = self.expect("LEADERINFO").zxid >> 32
        self.send("ACKEPOCH", self.last_zxid, struct.pack(">i", self.last_zxid >> 32))
        return epoch

    def receive_until(self, kind):
        """The packets before the one of this kind, and that one."""
        packets, deadline = [], time.monotonic() + TIMEOUT
        while time.monotonic() < deadline:
            packet = self.receive()
            if packet.kind == kind:
                return packets, packet
            packets.append(packet)
        raise AssertionError(f"no {kind} in time, but {packets}")
