# SPDX-License-Identifier: Apache-2.0
"""Builds random trees with a ZooKeeper client, moves and copies them through a mount, and compares them with the client.
The result is equal, refused, or differs as docs/mount/programs.md says. With -o posix, random operations on two mounts
are compared with a local directory. TREE_SEEDS=N runs more trees."""
import errno
import os
import random
import stat
from collections import Counter, namedtuple

import pytest
from kazoo.security import OPEN_ACL_UNSAFE, make_acl, make_digest_acl

from harness.files import metadata_on_disk, tree_on_disk
from harness.tree import tree_in_zookeeper
from harness.waiting import NO_ZNODE, wait_for

SEEDS = int(os.environ.get("TREE_SEEDS", 40))
ACLS = [OPEN_ACL_UNSAFE + [extra] for extra in (make_acl("ip", "10.0.0.1", read=True), make_digest_acl("app", "pw", all=True))]
FEATURES = ["parent data", "large", "long name", "alias", "acl", "sequential", "ephemeral"]

Znode = namedtuple("Znode", "data acl is_ephemeral counter")

# The command, and the fields that it keeps.
COPIES = {
    "cp -a": ("cp -a $from $to", ["data", "acl"]),
    "rsync": ("rsync -aX $from/ $to", ["data", "acl"]),
    "tar": ("mkdir $to && tar --xattrs -C $from -cf - . | tar --xattrs -C $to -xf -", ["data", "acl"]),
    "dir_data": ("cp -r $from $to", ["data"]),
}


class Builder:
    """Each tree has about a third of the features, so that every outcome occurs."""

    def __init__(self, zk, seed):
        self.zk, self.random = zk, random.Random(seed)
        self.features = {feature for feature in FEATURES if self.random.random() < 0.35}

    def uses(self, feature):
        return feature in self.features and self.random.random() < 0.4

    def value(self):
        return self.random.choice([None, b"", self.random.randbytes(3000 if "large" in self.features else 20)])

    def add(self, path, depth):
        is_parent = depth == 0 or (depth < 3 and self.random.random() < 0.4)
        path = self.zk.create(
            path,
            self.value() if not is_parent or self.uses("parent data") else self.random.choice([None, b""]),
            acl=self.random.choice(ACLS) if self.uses("acl") else OPEN_ACL_UNSAFE,
            ephemeral=not is_parent and self.uses("ephemeral"),
            sequence=depth > 0 and self.uses("sequential"),
        )
        for _ in range(self.random.randrange(3) if is_parent else 0):
            self.zk.delete(self.zk.create(f"{path}/gone"))
        for i in range(self.random.randint(2, 5) if is_parent else 0):
            size = 1100 if self.uses("alias") else 400 if self.uses("long name") else 0
            self.add(f"{path}/{f'n{i}'.ljust(size, '%')}-", depth + 1)


def read(zk, top):
    """{path below top: Znode}"""
    tree, todo = {}, [top] if zk.exists(top) else []
    while todo:
        path = todo.pop()
        data, found = zk.get(path)
        counter = (found.cversion + found.numChildren) // 2
        tree[path[len(top):]] = Znode(data, zk.get_acls(path)[0], found.ephemeralOwner != 0, counter)
        todo += [f"{path}/{name}" for name in zk.get_children(path)]
    return tree


def project(tree, fields):
    return {path: [getattr(znode, field) for field in fields] for path, znode in tree.items()}


def has_alias(tree):
    return any(len(name) > 1024 for path in tree for name in path.split("/"))


@pytest.mark.settings
@pytest.mark.apache_ci
def test_mv_is_exact_or_refused(bench, new_mount, zk):
    """A moved subtree keeps its data, ACLs and sequential names, or the move fails and changes nothing."""
    mount = new_mount(options=["max_data=16384"])
    outcomes = Counter()
    for seed in range(SEEDS):
        Builder(zk, seed).add(f"/from{seed}", 0)
        before = read(zk, f"/from{seed}")
        mount.sync()
        done = bench.run(["mv", "-v", f"from{seed}", f"to{seed}"], cwd=mount.path, check=False)
        mount.sync()
        source, target = read(zk, f"/from{seed}"), read(zk, f"/to{seed}")
        if done.returncode == 0:
            has_sequential = any(path[-10:].isdigit() for path in before)
            fields = Znode._fields if has_sequential else ["data", "acl", "is_ephemeral"]
            assert (source, project(target, fields)) == ({}, project(before, fields)), f"seed {seed}"
        else:
            assert (source, target) == (before, {}), f"seed {seed}: {done.stderr}"
        outcomes["refused" if done.returncode else "copied" if "removed" in done.stdout else "renamed"] += 1
    assert outcomes.keys() == {"refused", "copied", "renamed"}


@pytest.mark.parametrize("how", COPIES)
def test_copy_is_equal_or_reported(bench, new_mount, zk, how):
    bench.expect_log("cannot set user.zk.ephemeralOwner")
    command, fields = COPIES[how]
    mount = new_mount(options=["dir_data=_data"] if how == "dir_data" else [])
    compared = 0
    for seed in range(SEEDS // 2):
        Builder(zk, seed).add(f"/from{seed}", 0)
        before = read(zk, f"/from{seed}")
        mount.sync()
        done = bench.run(["bash", "-c", f"from=from{seed} to=to{seed}; {command}"], cwd=mount.path, check=False)
        mount.sync()
        assert read(zk, f"/from{seed}") == before, f"seed {seed}"
        if has_alias(before):
            assert done.returncode != 0, f"seed {seed}"
            continue
        ephemerals = [path for path, znode in before.items() if znode.is_ephemeral]
        if ephemerals and how != "dir_data":
            assert f"ephemeralOwner path=/to{seed}/" in mount.process.log(), f"seed {seed}"
        else:
            assert (done.returncode, done.stderr) == (0, ""), f"seed {seed}"
        if how == "dir_data":  # only the attribute tells empty from null
            parents = {path.rpartition("/")[0] for path in before if path}
            before = {p: z._replace(data=z.data or None) if p in parents else z for p, z in before.items()}
        assert project(read(zk, f"/to{seed}"), fields) == project(before, fields), f"seed {seed}: {done.stderr}"
        compared += 1
    assert compared >= SEEDS // 5


# ---- with -o posix: random operations, compared with a local directory ---------------------------

NAMES = ["a", "b", "c", "a.tmp", "b~", "d", "d/a", "d/b", "e", "e/a"]


def write(path, flags, mode, data):
    with open(os.open(path, os.O_WRONLY | os.O_CREAT | flags, mode), "wb") as file:
        file.write(data)


def random_operation(rng):
    """Returns a description, and a function of the top directory. A link leads to a name in its own directory."""
    name, other, target = rng.choice(NAMES), rng.choice(NAMES), rng.choice("abcde")
    mode, owner, data = rng.randrange(0o1000), rng.randrange(3), rng.randbytes(rng.randrange(1, 9))
    flags = rng.choice([os.O_TRUNC, os.O_EXCL, os.O_APPEND])
    operations = {
        "write": lambda top: write(top / name, flags, mode, data),
        "mkdir": lambda top: os.mkdir(top / name[0], mode),
        "symlink": lambda top: os.symlink(target, top / name),
        "chmod": lambda top: os.chmod(top / name, mode | stat.S_ISGID * (top / name).is_dir()),
        "chown": lambda top: os.lchown(top / name, owner, owner + 1),
        "rename": lambda top: os.rename(top / name, top / other),
        "unlink": lambda top: os.unlink(top / name),
        "rmdir": lambda top: os.rmdir(top / name),
    }
    kind = rng.choices(list(operations), weights=[4, 1, 2, 2, 2, 5, 1, 1])[0]
    return f"{kind} {name} ({other=} {target=} {mode=:o} {owner=} {flags=:o})", operations[kind]


def outcome(operation, top):
    try:
        operation(top)
    except OSError as error:
        return errno.errorcode[error.errno]
    return "ok"


def snapshot(top):
    return tree_on_disk(top), metadata_on_disk(top)


@pytest.mark.apache_ci
def test_modes_and_links_as_in_a_local_directory(bench, new_mount, zk):
    mounts = [new_mount(name, options=["posix"]) for name in ("here", "there")]
    done = set()
    for seed in range(SEEDS // 8):
        rng, local, history = random.Random(seed), bench.path(f"local{seed}"), [f"seed {seed}"]
        local.mkdir()
        for _ in range(4):
            here, there = (mount / str(seed) for mount in mounts)
            here.mkdir(exist_ok=True)
            for _ in range(30):
                text, operation = random_operation(rng)
                history.append(text)
                expected = outcome(operation, local)
                assert outcome(operation, here) == expected, history
                done.add((text.split()[0], expected))
            assert snapshot(here) == snapshot(local), history
            for path in here.rglob("*"):  # fsync stores a scratch file
                if path.is_file():
                    with open(path, "rb") as file:
                        os.fsync(file.fileno())
            wait_for(
                "deferred unlinks are done",
                lambda: tree_in_zookeeper(zk, f"/{seed}") == tree_on_disk(local),
                ignoring=NO_ZNODE,
            )
            mounts[1].sync()
            assert snapshot(there) == snapshot(local), history
            mounts.reverse()
    assert {kind for kind, result in done if result == "ok"} >= {"write", "symlink", "chmod", "chown", "rename"}
