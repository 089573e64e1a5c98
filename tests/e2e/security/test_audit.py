# SPDX-License-Identifier: Apache-2.0
"""The audit log, beside Apache's."""
import re

import pytest
from harness import rawzk as z
from harness.waiting import wait_for


def use(server):
    """Everything that is audited, done and refused."""
    conn, other = server.raw(), server.raw()
    conn.auth("digest", b"bob:pw")
    conn.ok(z.CREATE, z.create_body("/a", b"1"))
    conn.ok(z.CREATE2, z.create_body("/a/e", b"1", flags=1))
    conn.ok(z.CREATE, z.create_body("/a/s-", b"1", flags=2))
    conn.ok(z.CREATE_CONTAINER, z.create_body("/c", b"1", flags=4))
    conn.ok(z.SET_DATA, z.set_body("/a", b"2"))
    conn.err(z.CREATE, z.create_body("/a", b"1"))
    conn.err(z.SET_DATA, z.set_body("/no", b"1"))
    conn.err(z.DELETE, z.versioned("/a"))
    conn.ok(z.DELETE, z.versioned("/c"))
    acl = [(31, "digest", "bob:x="), (1, "world", "anyone")]
    conn.ok(z.SET_ACL, z.jstr("/a") + z.jacl(acl) + z.jint(-1))
    other.err(z.SET_DATA, z.set_body("/a", b"3"))
    create = (z.CREATE, z.create_body("/m", b""))
    conn.ok(
        z.MULTI,
        z.multi_body([create, (z.SET_DATA, z.set_body("/m", b"1")), (z.DELETE, z.versioned("/m"))]),
    )
    conn.ok(z.MULTI, z.multi_body([create, (z.DELETE, z.versioned("/no"))]))
    conn.ok(z.GET_DATA, z.watched("/a"))
    conn.call(z.CLOSE)


def audited(server):
    """Its lines without what loggers put before them; sessions by the order of their coming."""
    lines = re.findall(
        r"(?:Slf4jAuditLogger - | audit )((?:session|user)=.+)", server.process.log()
    )
    seen = {}
    return [
        re.sub(
            r"session=\w+", lambda found: f"session={seen.setdefault(found[0], len(seen))}", line
        )
        for line in lines
    ]


@pytest.mark.apache
@pytest.mark.apache_ci
def test_same_lines_as_apache(new_server):
    servers = [
        new_server(kind, kind, audit__enable="true").start() for kind in ("zkserver", "apache")
    ]
    for server in servers:
        use(server)
        wait_for(
            "the end of the session is audited", lambda: "znode=/a/e\tresult" in audited(server)[-1],
            ignoring=[IndexError],
        )
    ours, theirs = (audited(server) for server in servers)
    assert all(re.search(r"\tzxid=0x[0-9a-f]+$", line) for line in ours if "session=" in line)
    ours = [line.partition("\tzxid=")[0] for line in ours]
    # Apache puts nothing between the entries of an ACL.
    assert [line.replace(":cdrwa,world", ":cdrwaworld") for line in ours] == theirs
    assert servers[0].stop() == 0
    assert audited(servers[0])[-1] == "user=root\toperation=serverStop\tresult=invoked"


@pytest.mark.threads
def test_nobody_writes_lines_of_his_own(new_server):
    server = new_server("zkserver", audit__enable="true").start()
    conn = server.raw()
    conn.auth("digest", b"eve\nresult=success:pw")
    name = "/x" + "y" * 5000
    zxid = conn.call(z.CREATE, z.create_body(name)).zxid
    wait_for("it is audited", lambda: len(audited(server)) == 2)
    line = audited(server)[1]
    assert "user=eve\\x0aresult=success,127.0.0.1\t" in line
    assert line.endswith(f"znode={name}\tznode_type=persistent\tresult=success\tzxid={zxid:#x}")
