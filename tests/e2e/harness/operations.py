# SPDX-License-Identifier: Apache-2.0
"""What clients do in an ensemble, whoever its servers are."""
import pytest
from kazoo.exceptions import BadVersionError, NoNodeError, NotEmptyError

from . import rawzk as z
from .ensemble import SESSION_MS


def write(server, parent, count):
    client = server.client()
    client.ensure_path(parent)
    for number in range(count):
        client.create(f"{parent}/{number}", b"x" * 100)
    client.stop()


def wipe(server):
    """It knows nothing any more; it does not run."""
    for file in (server.data / "version-2").iterdir():
        file.unlink()


def everything(server, root):
    """Creates of each kind, failures (ErrorTxn), multis, sets, deletes, and the end of a session."""
    client = server.client()
    client.create(root, b"r")
    client.create(f"{root}/null", None)
    for _ in range(3):
        client.create(f"{root}/n-", b"", sequence=True)
    client.create(f"{root}/gone", b"", ephemeral=True)
    with pytest.raises(NoNodeError):
        client.set(f"{root}/none", b"")
    with pytest.raises(BadVersionError):
        client.set(root, b"", version=7)
    with pytest.raises(NotEmptyError):
        client.delete(root)
    client.set_acls(f"{root}/null", [*client.get_acls(root)[0]])
    good = client.transaction()
    good.check(root, 0)
    good.create(f"{root}/m", b"m")
    good.set_data(root, b"by multi")
    good.delete(f"{root}/n-0000000001")
    assert [isinstance(r, Exception) for r in good.commit()] == [False] * 4
    bad = client.transaction()
    bad.create(f"{root}/not-made", b"")
    bad.delete(f"{root}/none")
    assert all(isinstance(r, Exception) for r in bad.commit())
    raw = server.raw()
    raw.ok(z.CREATE_CONTAINER, z.create_body(f"{root}/container", b"", flags=4))
    raw.ok(z.CREATE_TTL, z.create_body(f"{root}/ttl", b"", flags=5) + z.jlong(3_600_000))
    assert raw.call(z.CLOSE).err == 0
    client.stop()


def a_session_moves(ensemble):
    """From each server to the next, and its ephemeral with it; then it is closed."""
    first, *others = ensemble.servers
    conn = first.raw(timeout=SESSION_MS)
    session = conn.session
    conn.ok(z.CREATE, z.create_body("/moving", b"", flags=1))
    conn.ok(z.CREATE, z.create_body("/watched"))
    for server in others:
        old, conn = conn, server.tcp()
        # As in real clients. A lagging follower of Apache's takes a commit for the reply to a request with the same xid.
        conn.xid = old.xid
        back = conn.connect(session=session.session, password=session.password, timeout=SESSION_MS)
        assert back and back.session == session.session
        assert conn.call(z.SYNC, z.jstr("/")).err == 0
        # The session may write from here. Only behind that has a leader of Apache's surely applied /watched.
        conn.ok(z.SET_DATA, z.set_body("/moving", b"x"))
        conn.ok(z.GET_DATA, z.watched("/watched", True))
        other = first.raw()
        other.ok(z.SET_DATA, z.set_body("/watched", b"x"))
        assert conn.next_event().path == "/watched"
        old.close()
    owner = conn.ok(z.EXISTS, z.watched("/moving")).owner
    assert owner == session.session
    assert conn.call(z.CLOSE).err == 0
    assert conn.is_closed()
    watcher = first.raw()
    assert watcher.call(z.SYNC, z.jstr("/")).err == 0
    assert watcher.call(z.EXISTS, z.watched("/moving")).err == -101


def digests_agree(ensemble):
    for server in ensemble.running():
        figures = dict(line.split("\t", 1) for line in server.four_letter("mntr").splitlines())
        assert int(float(figures.get("zk_digest_mismatches_count", 0))) == 0, server.name
