# SPDX-License-Identifier: Apache-2.0
"""A mount that runs out of memory: each allocation whose size somebody else decides fails once in
turn, until an operation needs no more of them. What fails says ENOMEM and changes nothing, and
everything else goes on."""
import contextlib
import errno
import fcntl
import mmap
import os
import struct

import pytest

from harness.bench import BIN, DISCARDED_APPEND, DROPPED_SAVE
from harness.waiting import NO_FILE, wait_for

ALLOCATIONS_MAX = 2000
LARGE = 100_000


class Faults:
    """The count of allocations until one fails, which the daemon has mapped too."""

    def __init__(self, path):
        path.write_bytes(bytes(8))
        self.path = path
        with open(path, "r+b") as file:
            self._count = mmap.mmap(file.fileno(), 8)

    def fail(self, nth):
        struct.pack_into("q", self._count, 0, nth)

    def stop(self):
        """How many were still to come."""
        left = struct.unpack_from("q", self._count, 0)[0]
        self.fail(0)
        return left


@pytest.fixture
def faults(bench):
    return Faults(bench.path("faults"))


@pytest.fixture
def mount(new_mount, faults):
    return new_mount(program=BIN / "zkfs-faults", env={"ZKFS_ALLOC_FAULT": str(faults.path)})


class Turns:
    """The turns of one test: numbers that make each turn's data its own."""

    def __init__(self, faults):
        self.faults, self.number = faults, 0

    def run(self, act, before=lambda: None, after=lambda is_done: None):
        """act() until no allocation of it is left to fail. after(is_done) looks at what it has
        done. Returns how many allocations have failed."""
        for nth in range(1, ALLOCATIONS_MAX):
            self.number = nth
            before()
            self.faults.fail(nth)
            is_done = True
            try:
                act()
            except OSError as problem:
                assert problem.errno == errno.ENOMEM, (nth, problem)
                is_done = False
            left = self.faults.stop()
            assert is_done or left == 0
            after(is_done)
            if left > 0:
                return nth - 1
        raise AssertionError(f"{ALLOCATIONS_MAX} allocations, and no end")

    def data(self):
        return (f"{self.number} " * LARGE).encode()[: LARGE + self.number]


@pytest.fixture
def turns(faults):
    return Turns(faults)


def write(path, data, flags):
    """Saves as a program does that looks at every errno."""
    fd = os.open(path, os.O_WRONLY | flags, 0o666)
    try:
        while data:
            data = data[os.write(fd, data) :]
    finally:
        os.close(fd)


def test_reading_and_writing_files(bench, zk, mount, turns):
    bench.expect_log(DISCARDED_APPEND, DROPPED_SAVE)
    zk.create("/f", b"old")
    mount.shows("f")

    def has(data):
        assert zk.get("/f")[0] == data
        wait_for("the mount shows it", lambda: mount.read("f") == data)

    seen = []
    failed = turns.run(
        act=lambda: seen.append(mount.read("f")),
        before=lambda: zk.set("/f", turns.data()),
        after=lambda is_done: has(turns.data()),
    )
    assert failed > 0 and seen

    for flags in (os.O_TRUNC, 0, os.O_APPEND):
        before = [zk.get("/f")[0]]

        def check(is_done, flags=flags, before=before):
            new = turns.data()
            whole = {
                os.O_TRUNC: new,
                os.O_APPEND: before[0] + new,
                0: new + before[0][len(new) :],
            }[flags]
            has(whole if is_done else before[0])
            before[0] = zk.get("/f")[0]

        failed = turns.run(
            act=lambda flags=flags: write(mount / "f", turns.data(), flags), after=check
        )
        assert failed > 0, flags

    size = [len(zk.get("/f")[0])]

    def truncate():
        os.truncate(mount / "f", 1000 + turns.number)

    def has_size(is_done):
        size[0] = 1000 + turns.number if is_done else size[0]
        assert len(zk.get("/f")[0]) == size[0]

    assert turns.run(truncate, after=has_size) > 0
    assert turns.run(lambda: os.utime(mount / "f")) > 0


def test_names(zk, mount, turns):
    """What is made, deleted, and listed."""
    zk.create("/d", None)
    for number in range(300):
        zk.create(f"/d/child{number:03}", b"x")
    expected = {f"child{number:03}" for number in range(300)}
    mount.shows("d/child299")

    def list_them():
        with os.scandir(mount / "d") as entries:
            found = {entry.name: entry.stat().st_size for entry in entries}
        assert set(found) == expected

    # Elsewhere a name comes or goes: the listing is read again.
    def change():
        name = f"new{turns.number}"
        zk.create(f"/d/{name}", b"x")
        expected.add(name)
        wait_for("the name is there", (mount / "d" / name).exists)

    assert turns.run(list_them, before=change) > 0

    def make():
        (mount / "d" / f"made{turns.number}").touch(exist_ok=False)

    def was_made(is_done):
        name = f"made{turns.number}"
        assert zk.exists(f"/d/{name}") is not None or not is_done
        wait_for("the mount agrees", lambda: (mount / "d" / name).exists() or not is_done)

    turns.run(make, after=was_made)
    turns.run(lambda: os.mkdir(mount / f"dir{turns.number}"))
    turns.run(
        lambda: os.unlink(mount / "gone"),
        before=lambda: zk.exists("/gone") or (zk.create("/gone"), mount.shows("gone")),
    )


def test_names_that_come_while_there_is_no_memory(zk, mount, faults, turns):
    """A listing that could not be kept is read again: no event is lost, and nobody waits for it."""
    zk.create("/d", None)
    mount.shows("d")
    watcher = mount.watch("d")

    def raise_event():
        zk.create(f"/d/n{turns.number:03}", b"x")
        watcher.wait(f"d/n{turns.number:03}", "CREATE")

    def raise_another(is_done):
        zk.delete(f"/d/n{turns.number:03}")
        watcher.wait(f"d/n{turns.number:03}", "DELETE")

    assert turns.run(raise_event, after=raise_another) > 0
    assert sorted(os.listdir(mount / "d")) == sorted(zk.get_children("/d"))


def test_renames(zk, mount, turns):
    def prepare_files():
        for name in ("from", "to"):
            data = name.encode() * LARGE
            if zk.exists(f"/{name}") is None:
                zk.create(f"/{name}", data)
            zk.set(f"/{name}", data[: LARGE + turns.number])
        wait_for("both are there", lambda: len(mount.read("to")) == LARGE + turns.number, ignoring=NO_FILE)
        mount.shows("from")

    def check_files(is_done):
        data = zk.get("/to")[0]
        assert (zk.exists("/from") is None) == is_done
        assert data[:2] == (b"fr" if is_done else b"to")
        wait_for("the mount shows it", lambda: mount.read("to") == data)

    def rename():
        os.rename(mount / "from", mount / "to")

    assert turns.run(rename, before=prepare_files, after=check_files) > 0

    def prepare_tree():
        for name in ("/tree", "/tree/a", "/tree/a/b"):
            if zk.exists(name) is None:
                zk.create(name, b"data" * 100)
        wait_for("it is there", lambda: mount.read("tree/a/b") == b"data" * 100, ignoring=NO_FILE)

    def check_tree(is_done):
        assert (zk.exists("/tree") is None) == is_done
        if is_done:
            assert zk.get("/moved/a/b")[0] == b"data" * 100
            zk.delete("/moved", recursive=True)
            wait_for("it is gone", lambda: not (mount / "moved").exists())

    def rename_tree():
        os.rename(mount / "tree", mount / "moved")

    assert turns.run(rename_tree, before=prepare_tree, after=check_tree) > 0


def test_scratch_files(bench, zk, mount, turns):
    """An editor's save, in both ways: through a temporary name, and past a backup."""
    bench.expect_log(DROPPED_SAVE)
    zk.create("/f", b"old")
    mount.shows("f")

    def save_through_temporary():
        write(mount / "sedAAAAAA", turns.data(), os.O_CREAT | os.O_TRUNC)
        os.rename(mount / "sedAAAAAA", mount / "f")

    def was_saved(is_done):
        if is_done:
            assert zk.get("/f")[0] == turns.data()
        with contextlib.suppress(FileNotFoundError):
            os.unlink(mount / "sedAAAAAA")
        assert sorted(zk.get_children("/")) == ["f", "zookeeper"]

    assert turns.run(save_through_temporary, after=was_saved) > 0

    def save_past_backup():
        os.rename(mount / "f", mount / "f~")
        write(mount / "f", turns.data(), os.O_CREAT | os.O_TRUNC)
        os.unlink(mount / "f~")

    def nothing_is_lost(is_done):
        """The old bytes or the new ones, under one of the names."""
        with contextlib.suppress(FileNotFoundError):
            os.rename(mount / "f~", mount / "f")
        assert mount.read("f") in (turns.data(), kept[0]) if kept else mount.read("f")
        kept[:] = [mount.read("f")]
        wait_for("it is there", lambda: zk.exists("/f") and zk.get("/f")[0] == kept[0])

    kept = []
    assert turns.run(save_past_backup, after=nothing_is_lost) > 0


def test_attributes_and_control_files(bench, zk, mount, turns):
    bench.expect_log(DROPPED_SAVE)
    zk.create("/d", None)
    zk.create("/d/f", b"x")
    mount.shows("d/f")
    assert turns.run(lambda: os.getxattr(mount / "d/f", "user.zk.acl")) > 0
    acls = ["world:anyone:cdrwa\n", "world:anyone:cdrwa\nip:127.0.0.1:r\n"]
    turns.run(lambda: os.setxattr(mount / "d/f", "user.zk.acl", acls[turns.number % 2].encode()))
    assert turns.run(lambda: (mount / "d/.zk/acl").read_text()) > 0
    turns.run(lambda: write(mount / "d/.zk/acl", acls[turns.number % 2].encode(), os.O_TRUNC))
    turns.run(lambda: write(mount / "d/.zk/acl", b"ip:127.0.0.1:w\n", os.O_APPEND))
    assert turns.run(lambda: (mount / ".zk/stats").read_text()) > 0
    turns.run(lambda: write(mount / "d/.zk/data", turns.data(), os.O_TRUNC))
    turns.run(lambda: (mount / "d/.zk/data").read_bytes())

    def register():
        fd = os.open(mount / f"d/.zk/ephemeral/e{turns.number}", os.O_RDWR | os.O_CREAT)
        try:
            os.write(fd, turns.data())
        finally:
            os.close(fd)

    def is_gone(is_done):
        wait_for("it is gone", lambda: zk.exists(f"/d/e{turns.number}") is None)

    assert turns.run(register, after=is_gone) > 0


def test_locks(zk, mount, turns):
    zk.create("/f", b"x")
    mount.shows("f")
    fd = os.open(mount / "f", os.O_RDWR)

    def hold():
        fcntl.flock(fd, fcntl.LOCK_EX)
        try:
            os.pwrite(fd, turns.data(), 0)
            os.fsync(fd)
        finally:
            fcntl.flock(fd, fcntl.LOCK_UN)

    def is_free(is_done):
        """Nobody is left in the queue."""
        queue = "/.zklock.f"
        wait_for("it is free", lambda: not (stat := zk.exists(queue)) or stat.numChildren == 0)
        if not is_done:
            os.ftruncate(fd, 0)  # what could not be written is not to be written any more
            os.pwrite(fd, b"x", 0)
            os.fsync(fd)

    assert turns.run(hold, after=is_free) > 0
    os.close(fd)
