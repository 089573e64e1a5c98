# SPDX-License-Identifier: Apache-2.0
"""Trees of up to millions of znodes, and what a mount has asked for."""
import re

from . import rawzk as z

GROUP_ZNODES = 1000
# Too few for a recursive watch, so that each znode has watches of its own.
FILES_PER_DIRECTORY = 49


def create_all(conn, paths, value=b"v" * 100):
    """In transactions of GROUP_ZNODES creates."""
    for first in range(0, len(paths), GROUP_ZNODES):
        creates = [(z.CREATE, z.create_body(path, value)) for path in paths[first : first + GROUP_ZNODES]]
        conn.ok(z.MULTI, z.multi_body(creates))
    assert conn.err(z.EXISTS, z.jstr(paths[-1]) + z.jbool(False)) == 0


def create_large_tree(server, root, znodes):
    """ROOT/gN/dN/fN, with about that many znodes."""
    groups = [f"{root}/g{number}" for number in range(znodes // GROUP_ZNODES)]
    per_group = GROUP_ZNODES // (FILES_PER_DIRECTORY + 1)
    directories = [f"{group}/d{number}" for group in groups for number in range(per_group)]
    with server.raw() as conn:
        create_all(conn, [root, *groups, *directories], None)
        create_all(conn, [f"{name}/f{number}" for name in directories for number in range(FILES_PER_DIRECTORY)])
        conn.call(z.CLOSE)


def count_requests(mount, ops=r"\w+"):
    """Sent by the mount so far, without setWatches. ops: a pattern for their kinds."""
    pattern = re.compile(rf'zkfs_zookeeper_requests_total\{{op="({ops})"\}}')
    return sum(count for name, count in mount.stats().items() if pattern.fullmatch(name))
