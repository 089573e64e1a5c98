# SPDX-License-Identifier: Apache-2.0
"""Unless snapCount is set, the interval between snapshots grows with the tree."""
import signal

import pytest

from harness import rawzk as z
from harness.large_tree import create_all
from harness.waiting import wait_for

DEFAULT_SNAP_COUNT = 100_000
ZNODES = 2 * DEFAULT_SNAP_COUNT + 10_000
BURST = 1000


def newest_snapshot_zxid(server):
    names = [path.name for path in (server.data / "version-2").glob("snapshot.*")]
    return max(int(name.split(".")[1], 16) for name in names if name.count(".") == 1)


def write(server, count):
    request = z.jint(z.SET_DATA) + z.jstr("/f0") + z.jbuf(b"v") + z.jint(-1)
    with server.raw() as conn:
        for _ in range(count // BURST):
            conn.send(b"".join(z.jbuf(z.jint(xid + 1) + request) for xid in range(BURST)))
            assert all(conn.answer().err == 0 for _ in range(BURST))
        conn.call(z.CLOSE)


def start_large(new_server, **settings):
    """Returns a server that has loaded ZNODES from a snapshot, and the zxid of that."""
    server = new_server("zkserver", **settings).start()
    with server.raw() as conn:
        create_all(conn, [f"/f{number}" for number in range(ZNODES)], b"v" * 20)
        conn.call(z.CLOSE)
    zxid = server.zxid()
    server.process.signal(signal.SIGUSR2)
    wait_for("the snapshot", lambda: newest_snapshot_zxid(server) >= zxid)
    server.restart()
    return server, zxid


@pytest.mark.slow
def test_default_interval_grows_with_the_tree(new_server):
    server, zxid = start_large(new_server)
    write(server, DEFAULT_SNAP_COUNT + BURST)
    assert newest_snapshot_zxid(server) == zxid
    write(server, ZNODES - DEFAULT_SNAP_COUNT)
    wait_for("the next snapshot", lambda: newest_snapshot_zxid(server) > zxid)
    assert ZNODES // 2 <= newest_snapshot_zxid(server) - zxid
    last = server.zxid()
    server.kill9()
    server.start().stop()
    assert newest_snapshot_zxid(server) == last, "a stop completes the snapshot of the start"
    assert server.start().client().exists("/f0").version == ZNODES + BURST


@pytest.mark.slow
def test_snap_count_that_is_set_keeps_its_meaning(new_server):
    server, zxid = start_large(new_server, snapCount=DEFAULT_SNAP_COUNT)
    write(server, DEFAULT_SNAP_COUNT + BURST)
    wait_for("the next snapshot", lambda: newest_snapshot_zxid(server) > zxid)
