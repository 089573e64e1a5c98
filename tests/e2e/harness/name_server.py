# SPDX-License-Identifier: Apache-2.0
"""A name server for a few names, which can fall silent."""
import socket
import struct
import threading

from . import privileges
from .waiting import TIMEOUT

A, NO_SUCH_NAME = 1, 3


class NameServer:
    """Answers on UDP port 53 of an address, with what `known` (name -> address) has then."""

    def __init__(self, address, known):
        privileges.require(privileges.NAMESPACES)
        self.known, self.is_silent = known, False
        self._socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self._socket.bind((address, 53))
        self._thread = threading.Thread(target=self._serve, daemon=True)
        self._thread.start()

    def _serve(self):
        while True:
            query, client = self._socket.recvfrom(512)
            if not query:
                return
            if not self.is_silent:
                self._socket.sendto(self._answer(query), client)

    def _answer(self, query):
        name, at = [], 12
        while length := query[at]:
            name.append(query[at + 1 : at + 1 + length].decode())
            at += 1 + length
        (kind,) = struct.unpack_from(">H", query, at + 1)
        address = self.known.get(".".join(name))
        found = b""
        if address and kind == A:
            found = struct.pack(">HHHIH", 0xC00C, A, 1, 0, 4) + socket.inet_aton(address)
        status = 0 if address else NO_SUCH_NAME
        head = query[:2] + struct.pack(">HHHHH", 0x8180 | status, 1, bool(found), 0, 0)
        return head + query[12 : at + 5] + found

    def close(self):
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as wake:
            wake.sendto(b"", self._socket.getsockname())
        self._thread.join(TIMEOUT)
        self._socket.close()
