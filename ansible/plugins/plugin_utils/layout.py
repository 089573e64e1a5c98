# SPDX-License-Identifier: Apache-2.0
"""Lists the znodes that a deployment needs, with their ACLs, for the module znodes. The module is pure.

docs/reference/least-privilege.md explains the layout, and what a follower's login can still do.
"""
from __future__ import annotations

from typing import Any

from .settings import SHARED

CLOSED = {"admin": "cdrwa", "anyone": "r"}
PUBLISHED = {"publisher": "cdrwa", "follower": "r"}
# The ACL of the znodes that each login's mount creates.
ACL_OF_MOUNT = {
    "publisher": PUBLISHED,
    "follower": {"publisher": "cdrwa", "follower": "cdrw"},
    # The publisher may create nothing here. Its znodes do not admit the writers, so one lock file would keep them all out.
    "writer": {**PUBLISHED, "publisher": "drwa", "writer": "cdrwa"},
}


def znode(path: str, acl: dict[str, str], existing: str, is_directory: bool = True) -> dict[str, Any]:
    return {"path": path, "acl": acl, "existing": existing, "is_directory": is_directory}


def list_parents(path: str) -> list[str]:
    return [path[:end] for end in range(1, len(path)) if path[end] == "/"]


def list_top_znodes(subtree: str, has_writers: bool) -> list[dict[str, Any]]:
    """The administrator sets these. With an open /zookeeper/quota, any client could stop all publishing."""
    # Mounts pin the ACLs of private files, so that Apache's server can load its snapshots.
    pins = {**CLOSED, "publisher": "c", **({"writer": "c"} if has_writers else {})}
    return [
        *(znode(path, CLOSED, "set") for path in ("/", "/zookeeper", "/zookeeper/quota")),
        znode("/zookeeper/zkfs", pins, "set"),
        *(znode(path, CLOSED, "keep") for path in list_parents(subtree)),
        znode(subtree, PUBLISHED, "keep", is_directory=False),
    ]


def list_subtree_znodes(subtree: str, groups: list[str], has_writers: bool) -> list[dict[str, Any]]:
    """The publisher sets these."""
    parents = sorted({parent for group in groups for parent in list_parents(group)})
    znodes = [znode(path, PUBLISHED, "keep") for path in list_parents(subtree)]
    znodes += [znode(subtree, PUBLISHED, "own")]
    znodes += [znode(f"{subtree}/{parent}", PUBLISHED, "keep") for parent in parents]
    for group in sorted(set(groups)):
        znodes += [
            znode(f"{subtree}/{group}", PUBLISHED, "set"),
            # If followers had to create this file, they could also take the publisher's lock in the same directory.
            znode(f"{subtree}/{group}/retry", PUBLISHED, "set", is_directory=False),
            znode(f"{subtree}/{group}/hosts", {**PUBLISHED, "follower": "cdr"}, "set"),
            znode(f"{subtree}/{group}/turns", {**PUBLISHED, "follower": "cr"}, "set"),
            znode(f"{subtree}/{group}/members", {**PUBLISHED, "follower": "cr"}, "set"),
        ]
    return znodes + ([znode(f"{subtree}/{SHARED}", ACL_OF_MOUNT["writer"], "set")] if has_writers else [])
