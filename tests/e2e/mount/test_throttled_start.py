# SPDX-License-Identifier: Apache-2.0
"""An overloaded server answers requests with THROTTLEDOP."""
import struct

from harness.tap import Tap

THROTTLED = struct.pack(">i", -127)
HEADER_BYTES, STAT_BYTES = 16, 68


class ThrottlingTap(Tap):
    """Throttles the first replies that hold only a Stat."""

    left = 3

    def _answer(self, data, pieces):
        frames = b""
        while len(data) >= 4 and len(data) >= (end := 4 + struct.unpack(">i", data[:4])[0]):
            frame, data = data[:end], data[end:]
            if self.left > 0 and end == 4 + HEADER_BYTES + STAT_BYTES:
                self.left -= 1
                frame = struct.pack(">i", HEADER_BYTES) + frame[4:16] + THROTTLED
            frames += frame
        return super()._answer(frames, pieces) + data


def test_mount_waits_for_a_server_that_throttles(bench, server, new_mount, zk):
    bench.expect_log(r" WARN .*[Tt]hrottle")
    zk.create("/f", b"v")
    tap = ThrottlingTap(bench, server.port)
    mount = new_mount(hosts=tap.hosts)
    assert tap.left == 0
    assert mount.read("f") == b"v"
    mount.close()
    tap.close()
