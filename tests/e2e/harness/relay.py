# SPDX-License-Identifier: Apache-2.0
"""A recording relay in front of the quorum ports of an ensemble whose servers have hosts of their
own: what each says as a learner, and what it is told, is written down. The servers do not know."""
import socket
import threading
import time

from .namespaces import NAMESPACES, enter
from .ports import free_port
from .waiting import TIMEOUT

# What comes from other hosts; the relay is on the server's own.
REDIRECT = """
table ip relay {{
    chain arriving {{
        type nat hook prerouting priority dstnat;
        iifname eth0 tcp dport {quorum_port} redirect to :{relay_port}
    }}
}}
"""


class Conversation:
    """One connection: what each side has said."""

    def __init__(self, learner, leader):
        self.learner, self.leader = learner, leader  # servers
        self.by_learner, self.by_leader = bytearray(), bytearray()


class Relays:
    """For an ensemble that is not started yet."""

    def __init__(self, ensemble):
        self.conversations = []
        self._listeners, self._sockets = [], []
        self._by_address = {server.host.address: server for server in ensemble.servers}
        for leader in ensemble.servers:
            self._put_before(leader)

    def _put_before(self, leader):
        host, relay_port = leader.host, free_port()
        quorum_port = int(leader.settings[f"server.{leader.sid}"].split(":")[1])
        host.filter(REDIRECT.format(quorum_port=quorum_port, relay_port=relay_port))
        with open("/proc/thread-self/ns/net", "rb") as home:
            with open(NAMESPACES / host.namespace, "rb") as there:
                enter(there)
            try:
                listener = socket.create_server((host.address, relay_port))
                self._listeners.append(listener)
                threading.Thread(
                    target=self._accept, args=(listener, leader, quorum_port), daemon=True
                ).start()
            finally:
                enter(home)

    def _accept(self, listener, leader, quorum_port):
        while True:
            try:
                near, (address, _) = listener.accept()
            except OSError:  # closed
                return
            far = self._reach((leader.host.address, quorum_port))
            if not far:
                near.close()
                continue
            self._sockets += [near, far]
            talk = Conversation(self._by_address[address], leader)
            self.conversations.append(talk)
            for source, sink, record in (
                (near, far, talk.by_learner),
                (far, near, talk.by_leader),
            ):
                threading.Thread(
                    target=self._copy, args=(source, sink, record), daemon=True
                ).start()

    @staticmethod
    def _reach(target):
        """A server listens on its quorum port a moment after it was elected. Until then it would
        refuse, and the learner try again; here the learner is accepted and waits."""
        deadline = time.monotonic() + TIMEOUT
        while time.monotonic() < deadline:
            try:
                return socket.create_connection(target)
            except ConnectionRefusedError:
                time.sleep(0.01)
            except OSError:  # the test is over, and its network gone
                return None
        return None

    def _copy(self, source, sink, record):
        try:
            while piece := source.recv(65536):
                record += piece
                sink.sendall(piece)
        except OSError:
            pass
        for sock in (source, sink):
            try:
                sock.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass

    def close(self):
        for sock in (*self._listeners, *self._sockets):
            sock.close()
