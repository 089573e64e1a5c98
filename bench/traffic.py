# SPDX-License-Identifier: Apache-2.0
"""What a server has for its clients: bytes on their connections, and watches."""
import re
import subprocess

from harness.servers import Server


class Connections:
    """Bytes that have passed between the server and its clients, in both directions, also on connections that
    have ended since they were looked at last."""

    def __init__(self, server: Server) -> None:
        self.port = server.port
        self.ended = 0
        self.seen: dict[str, int] = {}

    def total(self) -> int:
        argv = ["ss", "-tinH", "state", "established", f"( dport = :{self.port} )"]
        told = subprocess.run(argv, check=True, capture_output=True, text=True).stdout
        for ends, figures in re.findall(r"^\d+\s+\d+\s+(\S+)[^\n]*\n(\s[^\n]*)", told, re.M):
            passed = sum(map(int, re.findall(r"bytes_(?:sent|received):(\d+)", figures)))
            if passed < self.seen.get(ends, 0):  # another one, with the same port
                self.ended += self.seen[ends]
            self.seen[ends] = passed
        return self.ended + sum(self.seen.values())


def watches(server: Server) -> int:
    """Without child watches."""
    return int(server.four_letter("wchs").rpartition("Total watches:")[2])
