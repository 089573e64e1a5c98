# SPDX-License-Identifier: Apache-2.0
"""One thread that pings idle raw sessions, as a client library would. Without it, a session expires whenever its test waits for
something else for longer than the session timeout."""
import functools
import threading
import time
import weakref

_connections = weakref.WeakSet()
_lock = threading.Lock()


def _run():
    while True:
        time.sleep(0.25)
        _ping_idle()


def _ping_idle():
    with _lock:
        for conn in _connections:
            conn.ping_if_idle()


@functools.cache
def _start():
    threading.Thread(target=_run, name="keepalive", daemon=True).start()


def add(conn):
    with _lock:
        _start()
        _connections.add(conn)


def remove(conn):
    """After it returns, the thread no longer uses the connection's socket."""
    with _lock:
        _connections.discard(conn)
