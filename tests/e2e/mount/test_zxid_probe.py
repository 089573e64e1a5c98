# SPDX-License-Identifier: Apache-2.0
"""While servers refuse its session, a mount asks in another session whether the ensemble has lost changes."""
import contextlib
import queue
import select
import socket
import struct
import threading

import pytest

from harness.bench import BROKEN_LINE
from harness.waiting import TIMEOUT, holds_for, wait_for

PROBE_TIMEOUT_MS = 4000  # in its connect request


def relay(client, port):
    with client, socket.create_connection(("127.0.0.1", port)) as server, contextlib.suppress(OSError):
        while True:
            source = select.select([client, server], [], [])[0][0]
            if not (data := source.recv(65536)):
                return
            (server if source is client else client).sendall(data)


class Gate:
    """Relays the mount's connections while it is open, and closes them otherwise. Probes wait in a queue."""

    def __init__(self, port):
        self.port, self.is_open, self.client, self.probes = port, True, None, queue.Queue()
        self.listener = socket.create_server(("127.0.0.1", 0))
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                client, _ = self.listener.accept()
                head = client.recv(20, socket.MSG_PEEK | socket.MSG_WAITALL)
                if head[16:] == struct.pack(">i", PROBE_TIMEOUT_MS):
                    self.probes.put(client)
                elif self.is_open:
                    self.client = client
                    threading.Thread(target=relay, args=(client, self.port), daemon=True).start()
                else:
                    client.close()

    def shut(self):
        self.is_open = False
        self.client.shutdown(socket.SHUT_RDWR)


@pytest.mark.slow
@pytest.mark.own_server(minSessionTimeout=600_000, maxSessionTimeout=600_000)  # offline, but not expired
def test_probe_from_before_a_connection_proves_no_regression(bench, server, new_mount):
    bench.expect_log(BROKEN_LINE, r" WARN +zkc ")
    gate = Gate(server.port)
    mount = new_mount(hosts=f"127.0.0.1:{gate.listener.getsockname()[1]}", options=["session_timeout=1", "timeout=100"])
    gate.shut()
    probe = gate.probes.get(timeout=TIMEOUT)
    gate.is_open = True
    wait_for("it is connected", lambda: mount.session()["server"] != "-")
    relay(probe, server.port)
    mount.write("later", b"v")
    assert holds_for(0.1, lambda: mount.session()["server"] != "-")  # a shorter one counts as a failed attempt
    gate.shut()
    gate.probes.get(timeout=TIMEOUT).close()
    assert "zxid regression" not in mount.process.log()
    gate.listener.close()
