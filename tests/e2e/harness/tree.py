# SPDX-License-Identifier: Apache-2.0
"""A whole tree as a dictionary, to be compared with another one."""
from . import rawzk as z

# Kept by each server for itself, not part of what is replicated or promised.
OWN = "/zookeeper"

# So many are asked for at once: a round trip for each takes minutes on a busy machine.
BATCH = 100


def read_tree(server, path="/"):
    """path -> (data, stat, acl) of every node, read with super rights."""
    conn = server.raw()
    tree = read_tree_with(conn, path)
    conn.call(z.CLOSE)
    return tree


def read_tree_with(conn, path="/", idle=()):
    """As read_tree, in an open session, so that reading causes no transaction. Keeps the idle sessions alive."""
    reply = conn.auth("digest", b"super:secret")
    assert reply and reply.err == 0, reply
    tree, todo = {}, [path]
    while todo:
        batch, todo = todo[:BATCH], todo[BATCH:]
        for other in idle:
            other.ping()
        for path in batch:
            conn.request(z.GET_DATA, z.watched(path))
            conn.request(z.GET_ACL, z.jstr(path))
            conn.request(z.GET_CHILDREN2, z.watched(path))
        for path in batch:
            data, stat = conn.result(z.GET_DATA)
            acl, _ = conn.result(z.GET_ACL)
            tree[path] = (data, stat, acl)
            children, same = conn.result(z.GET_CHILDREN2)
            assert same == stat, f"getData and getChildren2 disagree about {path}"
            todo += [f"{path.rstrip('/')}/{child}" for child in children]
    return tree


def differences(one, other):
    """One line for each node that differs; empty if the trees are equal."""
    lines = []
    for path in sorted(one.keys() | other.keys()):
        if one.get(path) != other.get(path):
            lines.append(f"{path}: {one.get(path)} | {other.get(path)}")
    return lines


def tree_in_zookeeper(zk, top):
    """The same of the znodes below top, without the queues of locks."""
    tree = {}
    for name in zk.get_children(top):
        if name.startswith(".zklock."):
            continue
        data, found = zk.get(f"{top}/{name}")
        tree[name] = None if found.children_count or data is None else data
        below = tree_in_zookeeper(zk, f"{top}/{name}")
        tree.update({f"{name}/{path}": value for path, value in below.items()})
    return tree


def create_children(server, path, count, value=b"0"):
    """path/n0 ... by one client, in bursts."""
    conn = server.raw()
    conn.ok(z.CREATE, z.create_body(path, None))
    for begin in range(0, count, 500):
        numbers = range(begin, min(count, begin + 500))
        for number in numbers:
            conn.request(z.CREATE, z.create_body(f"{path}/n{number}", value))
        for _ in numbers:
            assert conn.answer().err == 0
    conn.close()


def put(server, path, data=b"x"):
    """In a session that ends at once, as kazoo's would take a while."""
    conn = server.raw()
    conn.ok(z.CREATE, z.create_body(path, data))
    conn.call(z.CLOSE)
