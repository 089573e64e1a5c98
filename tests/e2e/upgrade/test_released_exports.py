# SPDX-License-Identifier: Apache-2.0
"""This build imports what a released zkcli has exported."""
import pytest
from kazoo.security import ACL, OPEN_ACL_UNSAFE, READ_ACL_UNSAFE, Id

from harness.bench import ZKCLI
from harness.releases import program_of, releases_since
from harness.tree import read_tree

METADATA = ACL(0, Id("digest", "zkfs1;mode=0640;uid=5;gid=33:-"))


def contents(server, top):
    """path below top -> data and ACL."""
    return {path[len(top) :]: (data, acl) for path, (data, _, acl) in read_tree(server, top).items()}


@pytest.mark.parametrize("release", releases_since("57638739"))
def test_released_export_is_imported_whole(bench, new_server, release):
    old, new = new_server("zkserver", "old"), new_server("zkserver", "new")
    old.program = program_of(release, "zkserver")
    zk = old.start().client()
    zk.create("/app", 'é "quoted" \\\n'.encode())
    zk.create("/app/null", None)
    zk.create("/app/empty", b"")
    zk.create("/app/binary", bytes(range(256)) * 2000)
    zk.create("/app/read only", b"r", acl=READ_ACL_UNSAFE)
    zk.create("/app/posix", b"p", acl=[*OPEN_ACL_UNSAFE, METADATA])
    zk.create("/app/a/b/ü", b"deep", makepath=True)
    zk.create("/app/queue", None)
    items = [zk.create("/app/queue/n-", b"item", sequence=True) for _ in range(3)]
    zk.delete(items[-1])
    export = bench.run([program_of(release, "zkcli"), "-server", old.hosts, "export", "/app"]).stdout

    zkcli = [ZKCLI, "-server", new.start().hosts]
    bench.run([*zkcli, "import", "/restored"], stdin=export)
    assert contents(new, "/restored") == contents(old, "/app")
    assert bench.run([*zkcli, "import", "/restored"], stdin=export).stdout == "0 created, 0 updated, 0 deleted\n"
    assert new.client().create("/restored/queue/n-", sequence=True) == "/restored/queue/n-0000000003"
