# SPDX-License-Identifier: Apache-2.0
"""A raw session outlasts any wait of its test."""
from harness import rawzk as z


def test_idle_raw_session_outlives_a_silent_one(new_server):
    server = new_server("zkserver", maxSessionTimeout=6000).start()
    idle = server.raw()
    assert idle.err(z.EXISTS, z.watched("/f", True)) != 0
    assert server.raw(timeout=6000).is_closed()
    assert idle.ok(z.CREATE, z.create_body("/f")) == "/f"
    assert idle.events == [z.Event("created", 3, "/f")]
    assert idle.ping().xid == z.PING_XID
