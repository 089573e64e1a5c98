# SPDX-License-Identifier: Apache-2.0
"""Mount options for tests that wait for a timeout, and for tests in which none may occur."""
import pytest

from . import rawzk as z

# Short enough to wait for, long enough to survive a stall of two seconds.
SHORT_SESSION = "session_timeout=4"
SHORT_TIMEOUT = "timeout=3"

# Neither the session nor a request times out within harness.waiting.TIMEOUT. Needs @long_sessions.
LONG_SESSION = "session_timeout=600"
long_sessions = pytest.mark.own_server(maxSessionTimeout=600_000)


def expire(server, tap, mount):
    """Cuts the mount's connection and closes its session at the server. Returns the session id."""
    number = mount.session_id()
    tap.cut()
    conn = server.tcp()
    assert conn.connect(session=number, password=z.password_of(number)).session == number
    assert conn.call(z.CLOSE).err == 0
    return number
