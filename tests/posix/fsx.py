#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""fsx.py [--seed N] [--runs N] [--count N] DIR...: random operations on files and directories, each held
against a model in memory. Several DIRs are the same tree, as several mounts show it: each operation
goes through one of them, once that shows what the others have done.

A failure names the seed and prints the last operations; the seed alone repeats them."""
import argparse
import errno
import itertools
import mmap
import os
import random
import shutil
import signal
import sys
import threading
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parent))
from calls import RENAME_EXCHANGE, RENAME_NOREPLACE, rename2  # noqa: E402

NAMES = ["a", "b", "c", "dd", "..data", "e f", "ü", "-r", "*", "a:b", "%2F", "\\", "n" * 255, "日本語", "..."]
SCRATCH_NAMES = ["a~", "b.tmp"]
SIZE_MAX = 40_000
PATIENCE_SECONDS = 120
LAST_SHOWN = 12


class Failure(AssertionError):
    pass


def fail(number):
    raise OSError(number, os.strerror(number))


class Model:
    """A tree: a directory is a dictionary, a file a bytes. Paths are tuples of names."""

    def __init__(self):
        self.root = {}

    def find(self, path):
        """The node at path, or None."""
        node = self.root
        for name in path:
            node = node.get(name) if isinstance(node, dict) else None
        return node

    def parent(self, path):
        """The directory that path is in."""
        node = self.root
        for name in path[:-1]:
            if not isinstance(node, dict):
                fail(errno.ENOTDIR)
            node = node.get(name)
            if node is None:
                fail(errno.ENOENT)
        if not isinstance(node, dict):
            fail(errno.ENOTDIR)
        return node

    def file(self, path):
        node = self.parent(path).get(path[-1])
        if node is None:
            fail(errno.ENOENT)
        if isinstance(node, dict):
            fail(errno.EISDIR)
        return node

    def write(self, path, data, flags=0):
        node = self.parent(path).get(path[-1])
        if node is not None and flags & os.O_EXCL:
            fail(errno.EEXIST)
        if isinstance(node, dict):
            fail(errno.EISDIR)
        old = node if flags & os.O_APPEND and node is not None else b""
        self.parent(path)[path[-1]] = old + data

    def truncate(self, path, size):
        self.parent(path)[path[-1]] = self.file(path)[:size].ljust(size, b"\0")

    def unlink(self, path):
        self.file(path)
        del self.parent(path)[path[-1]]

    def mkdir(self, path):
        if path[-1] in self.parent(path):
            fail(errno.EEXIST)
        self.parent(path)[path[-1]] = {}

    def rmdir(self, path):
        node = self.parent(path).get(path[-1])
        if node is None:
            fail(errno.ENOENT)
        if not isinstance(node, dict):
            fail(errno.ENOTDIR)
        if node:
            fail(errno.ENOTEMPTY)
        del self.parent(path)[path[-1]]

    def rename(self, source, target, flags):
        from_dir, to_dir = self.parent(source), self.parent(target)
        node, old = from_dir.get(source[-1]), to_dir.get(target[-1])
        if node is None:
            fail(errno.ENOENT)
        if old is None and flags & RENAME_EXCHANGE:
            fail(errno.ENOENT)
        if old is not None and flags & RENAME_NOREPLACE:
            fail(errno.EEXIST)
        if source != target and target[: len(source)] == source:
            fail(errno.EINVAL)
        if source != target and source[: len(target)] == target:
            fail(errno.EINVAL if flags & RENAME_EXCHANGE else errno.ENOTEMPTY)
        if source == target:
            return
        if flags & RENAME_EXCHANGE:
            from_dir[source[-1]], to_dir[target[-1]] = old, node
            return
        if isinstance(node, dict) and old is not None and not isinstance(old, dict):
            fail(errno.ENOTDIR)
        if isinstance(old, dict) and not isinstance(node, dict):
            fail(errno.EISDIR)
        if isinstance(old, dict) and old:
            fail(errno.ENOTEMPTY)
        del from_dir[source[-1]]
        to_dir[target[-1]] = node

    def listdir(self, path):
        node = self.root if not path else self.parent(path).get(path[-1])
        if node is None:
            fail(errno.ENOENT)
        if not isinstance(node, dict):
            fail(errno.ENOTDIR)
        return sorted(node)


class Signals:
    """While it lasts this thread gets signals all the time: that of Go's runtime, for which no call may fail, and one that
    asks to be heard. A call that fails for that has done nothing, and is made again: python does so by itself."""

    NUMBERS = [signal.SIGURG, signal.SIGURG, signal.SIGALRM]

    def __enter__(self):
        self.before = {n: signal.signal(n, lambda *_: None) for n in set(self.NUMBERS)}
        self.is_over = threading.Event()
        self.sender = threading.Thread(target=self.send, args=[threading.get_ident()])
        self.sender.start()

    def send(self, target):
        for number in itertools.cycle(self.NUMBERS):
            if self.is_over.wait(0.002):
                return
            signal.pthread_kill(target, number)

    def __exit__(self, *_):
        self.is_over.set()
        self.sender.join()
        for number, before in self.before.items():
            signal.signal(number, before)


class Version(bytes):
    appended_on = None  # the mount whose append has made it


class Opened:
    """One of several descriptors of a file, and what it is to see and to do: a reader sees one
    version in each read, and never an older one than before; an editor changes the version that
    it has seen, or is told that there is a later one; a replacer and an appender always get
    through. A logger is an appender that has each line written when write returns."""

    FLAGS = {
        "reader": os.O_RDONLY,
        "editor": os.O_RDWR,
        "replacer": os.O_WRONLY | os.O_TRUNC,
        "appender": os.O_WRONLY | os.O_APPEND,
        "logger": os.O_WRONLY | os.O_APPEND | os.O_SYNC,
    }

    def __init__(self, place, kind, versions):
        self.kind, self.versions = kind, versions  # of the file, shared by all of them
        self.fd = os.open(place, self.FLAGS[kind])
        self.mount = os.stat(os.path.dirname(place) or ".").st_dev
        self.seen = len(versions) - 1
        self.data = bytearray(versions[-1] if kind == "editor" else b"")
        self.is_dirty = False
        self.adds = kind in ("appender", "logger")

    def may_read(self, offset, found):
        """Whether a reader may have got this; it has seen that version then."""
        size = len(found)
        for index in range(self.seen, len(self.versions)):
            whole = self.versions[index]
            if whole[offset : offset + size] == found and self.is_whole(whole, offset, size):
                self.seen = index
                return True
        return False

    @staticmethod
    def is_whole(version, offset, size):
        return offset + size <= len(version) or size == 0 <= offset - len(version)

    def write(self, data, offset):
        if self.adds:
            offset = len(self.data)
        self.data.extend(bytes(max(0, offset - len(self.data))))
        self.data[offset : offset + len(data)] = data
        self.is_dirty = True

    def follow_appends(self):
        """An edit that has kept the length keeps what its own mount has appended since."""
        mounts = {getattr(version, "appended_on", None) for version in self.versions[self.seen + 1 :]}
        if mounts != {self.mount} or len(self.data) != len(self.versions[self.seen]):
            fail(errno.ESTALE)
        self.data += self.versions[-1][len(self.data) :]

    def commit(self):
        """The file is what this one has made of it, or ESTALE."""
        if not self.is_dirty:
            return
        if self.kind == "editor" and self.seen != len(self.versions) - 1:
            self.follow_appends()
        version = Version((self.versions[-1] if self.adds else b"") + bytes(self.data))
        version.appended_on = self.mount if self.adds else None
        self.versions.append(version)
        self.seen = len(self.versions) - 1
        self.is_dirty = False
        if self.adds:
            self.data.clear()


class Run:
    def __init__(self, folders, seed, scratch):
        self.folders = [Path(folder) for folder in folders]
        self.random = random.Random(seed)
        self.names = NAMES + (SCRATCH_NAMES if scratch else [])
        self.seed, self.model, self.story = seed, Model(), []
        self.written = 0
        self.has_missed = False

    # ---- choosing ---------------------------------------------------------------------------------

    def any_path(self):
        """Mostly one that is there."""
        path, node = (), self.model.root
        while isinstance(node, dict) and len(path) < 3:
            known = sorted(node)
            if known and self.random.random() < 0.7:
                name = self.random.choice(known)
            else:
                name = self.random.choice(self.names)
            path, node = path + (name,), node.get(name)
            if self.random.random() < 0.4:
                break
        return path

    def any_data(self):
        size = self.random.choice(
            [0, 1, self.random.randrange(200), self.random.randrange(SIZE_MAX)]
        )
        return self.random.randbytes(size)

    def at(self, folder, path):
        return folder.joinpath(*path)

    # ---- one operation, here and in the model ------------------------------------------------------

    def shows_model(self, folder, path):
        """Whether the mount shows what the model has at path and on the way there."""
        for length in range(1, len(path) + 1):
            node, place = self.model.find(path[:length]), self.at(folder, path[:length])
            if node is None:
                return not os.path.lexists(place)
            if isinstance(node, dict) != place.is_dir():
                return False
        try:
            node = self.model.find(path)
            if isinstance(node, dict):
                return sorted(os.listdir(self.at(folder, path))) == sorted(node)
            return self.at(folder, path).read_bytes() == node
        except OSError as problem:
            if problem.errno in (errno.ENOENT, errno.ENOTDIR, errno.EISDIR, errno.ESTALE):
                return False
            raise

    def settle(self, folder, *paths):
        """Waits until what other mounts did is here."""
        deadline = time.monotonic() + PATIENCE_SECONDS
        while not all(self.shows_model(folder, path) for path in paths):
            if len(self.folders) == 1 or time.monotonic() > deadline:
                raise Failure(f"{folder} does not show {[self.model.find(path) for path in paths]}")
            time.sleep(0.002)

    def same(self, what, real, modelled):
        """Both come to the same end: a value, or an errno."""

        def end(call):
            try:
                return call()
            except OSError as problem:
                return errno.errorcode[problem.errno]

        expected, came = end(modelled), end(real)
        if came != expected:
            raise Failure(f"{what}: {shorten(came)} where {shorten(expected)} was expected")

    def step(self):
        folder = self.random.choice(self.folders)
        kind = self.random.choice(
            ["write"] * 3
            + ["edit"] * 4
            + ["rename"] * 4
            + ["handles"] * 2
            + ["linger"] * 2
            + "append create truncate unlink mkdir rmdir read list stat map exchange times".split()
        )
        path, other = self.any_path(), self.any_path()
        self.story.append((kind, str(folder), path, other))
        if len(self.folders) > 1:
            self.settle(folder, path, other)
        getattr(self, f"do_{kind}")(self.at(folder, path), path, folder, other)

    def do_write(self, place, path, *_):
        self.write(place, path, self.any_data())

    def write(self, place, path, data):
        if data == self.model.find(path):
            data += b"."  # the others could not tell when they have seen it
        self.same(
            "write", lambda: ignore(place.write_bytes(data)), lambda: self.model.write(path, data)
        )

    def open_and_write(self, place, path, data, flags):
        def real():
            fd = os.open(place, os.O_WRONLY | os.O_CREAT | flags)
            try:
                os.write(fd, data)
            finally:
                os.close(fd)

        self.same("open and write", real, lambda: self.model.write(path, data, flags))

    def do_append(self, place, path, *_):
        self.open_and_write(place, path, self.any_data(), os.O_APPEND)

    def do_create(self, place, path, *_):
        self.open_and_write(place, path, self.any_data(), os.O_EXCL)

    def do_truncate(self, place, path, *_):
        size = self.random.randrange(SIZE_MAX)
        self.same(
            "truncate", lambda: os.truncate(place, size), lambda: self.model.truncate(path, size)
        )

    def do_unlink(self, place, path, *_):
        self.same("unlink", lambda: os.unlink(place), lambda: self.model.unlink(path))

    def do_mkdir(self, place, path, *_):
        self.same("mkdir", lambda: os.mkdir(place), lambda: self.model.mkdir(path))

    def do_rmdir(self, place, path, *_):
        self.same("rmdir", lambda: os.rmdir(place), lambda: self.model.rmdir(path))

    def do_read(self, place, path, *_):
        self.same("read", place.read_bytes, lambda: self.model.file(path))

    def do_list(self, place, path, *_):
        self.same("list", lambda: sorted(os.listdir(place)), lambda: self.model.listdir(path))

    def do_stat(self, place, path, *_):
        node = self.model.find(path)
        if isinstance(node, bytes):
            self.same("size", lambda: place.stat().st_size, lambda: len(node))
        else:
            self.same("is a directory", place.is_dir, lambda: node is not None)

    def do_times(self, place, path, *_):
        """What is set is shown until the next change, which moves it, under another name too; a directory's times never go
        back."""
        if self.model.find(path) is None or path[-1] in SCRATCH_NAMES:
            return
        before, set_to = os.stat(place), self.random.randrange(1, 1 << 30)
        os.utime(place, (set_to + 1, set_to))
        self.same("times", lambda: times_of(place), lambda: (set_to + 1, set_to))
        if isinstance(self.model.find(path), bytes) and self.random.random() < 0.5:
            moved = place.with_name("moved")
            os.rename(place, moved)
            self.same("times when moved", lambda: times_of(moved), lambda: (set_to + 1, set_to))
            os.rename(moved, place)
        if os.stat(place).st_ctime_ns < before.st_ctime_ns:
            raise Failure("ctime went back")
        if isinstance(self.model.find(path), dict):
            self.do_mkdir(place / "new", path + ("new",))
            self.do_rmdir(place / "new", path + ("new",))
        else:
            self.write(place, path, self.any_data() + b"!")  # a mere truncation is stored a moment after the close
        after = os.stat(place)
        if after.st_mtime_ns < before.st_mtime_ns and before.st_mtime > 1 << 30:
            late = before.st_mtime_ns - after.st_mtime_ns
            raise Failure(f"the next change did not move mtime: {late} ns too early")

    def do_map(self, place, path, *_):
        node = self.model.find(path)
        if not node or isinstance(node, dict):
            return
        fd = os.open(place, os.O_RDONLY)
        try:
            with mmap.mmap(fd, 0, mmap.MAP_PRIVATE, mmap.PROT_READ) as mapped:
                self.same("map", lambda: mapped[:], lambda: node)
        finally:
            os.close(fd)

    def do_rename(self, place, path, folder, other):
        flags = self.random.choice([0, 0, 0, RENAME_NOREPLACE])
        target = self.at(folder, other)
        self.same(
            "rename",
            lambda: ignore(rename2(place, target, flags)),
            lambda: self.model.rename(path, other, flags),
        )

    def do_exchange(self, place, path, folder, other):
        """Of two files; directories and scratch files are refused."""
        ends = [self.model.find(path), self.model.find(other)]
        if any(isinstance(end, dict) for end in ends) or {path[-1], other[-1]} & set(SCRATCH_NAMES):
            return
        target = self.at(folder, other)
        self.same(
            "exchange",
            lambda: ignore(rename2(place, target, RENAME_EXCHANGE)),
            lambda: self.model.rename(path, other, RENAME_EXCHANGE),
        )

    def do_edit(self, place, path, *_):
        """Reads, writes and truncations through one descriptor, as fsx does them. If it is synchronous each write is seen by
        all mounts when it returns."""
        old = self.model.find(path)
        if not isinstance(old, bytes):
            return
        now = bytearray(old)
        sync = self.random.choice([0, 0, os.O_SYNC, os.O_DSYNC])
        fd = os.open(place, os.O_RDWR | sync)
        try:
            for _ in range(self.random.randrange(1, 12)):
                is_written = self.edit_once(fd, now) == "pwrite"
                if is_written and sync and path[-1] not in SCRATCH_NAMES:
                    self.model.parent(path)[path[-1]] = bytes(now)
                    self.settle(self.random.choice(self.folders), path)
        finally:
            os.close(fd)
        self.model.parent(path)[path[-1]] = bytes(now)
        self.same("after the close", place.read_bytes, lambda: bytes(now))

    def edit_once(self, fd, now):
        offset = self.random.randrange(len(now) + 500)
        kind = self.random.choice(["pread", "pwrite", "pwrite", "ftruncate", "fsync", "size"])
        self.story.append((kind, offset))
        if kind == "pread":
            size = self.random.randrange(5000)
            self.same(
                "pread", lambda: os.pread(fd, size, offset), lambda: bytes(now[offset:][:size])
            )
        elif kind == "pwrite":
            data = self.random.randbytes(self.random.randrange(1, 3000))
            os.pwrite(fd, data, offset)
            now.extend(bytes(max(0, offset - len(now))))
            now[offset : offset + len(data)] = data
        elif kind == "ftruncate":
            os.ftruncate(fd, offset)
            now.extend(bytes(max(0, offset - len(now))))
            del now[offset:]
        elif kind == "fsync":
            os.fsync(fd)
        else:
            self.same("size", lambda: os.fstat(fd).st_size, lambda: len(now))
        return kind

    def do_handles(self, place, path, folder, other):
        """Several descriptors of one znode at once, through any of the mounts."""
        old = self.model.find(path)
        if not isinstance(old, bytes) or path[-1] in SCRATCH_NAMES:
            return
        versions, opened = [old], []
        try:
            for _ in range(self.random.randrange(5, 30)):
                if len(opened) < 2 or (len(opened) < 6 and self.random.random() < 0.3):
                    opened.append(self.open_one(path, versions))
                else:
                    self.use_one(self.random.choice(opened), path, opened)
        finally:
            while opened:
                self.close_one(opened[0], path, opened)
        for mount in self.folders:
            self.settle(mount, path)

    def open_one(self, path, versions):
        folder, kind = self.random.choice(self.folders), self.random.choice(list(Opened.FLAGS))
        self.story.append(("open", str(folder), kind))
        self.settle(folder, path)
        one = Opened(self.at(folder, path), kind, versions)
        if kind in ("reader", "editor"):  # from here on it has a version
            self.read_one(one, 0, SIZE_MAX * 2)
        if kind == "replacer":  # an empty file is not written before its last close
            self.write_one(one, 0, path)
        return one

    def read_one(self, one, offset, size):
        if one.kind == "editor" and not one.is_dirty:
            self.start_over(one)
            return
        found = os.pread(one.fd, size, offset)
        if one.kind == "reader" and not one.may_read(offset, found):
            raise Failure(f"a reader got {len(found)} bytes at {offset} that no version has there")
        if one.kind == "editor":
            self.same("pread", lambda: found, lambda: bytes(one.data[offset:][:size]))

    @staticmethod
    def start_over(one):
        """An editor that has written nothing yet goes on from a later version, if there is one."""
        found = os.pread(one.fd, SIZE_MAX * 2, 0)
        known = [n for n in range(one.seen, len(one.versions)) if one.versions[n] == found]
        if not known:
            raise Failure(f"an editor got {len(found)} bytes that are no version")
        one.seen, one.data = known[-1], bytearray(found)

    def write_one(self, one, offset, path):
        """Bytes that nobody has written before, so that each version is another."""
        self.written += 1
        data = f"<{self.written}>".encode() + self.random.randbytes(self.random.randrange(2000))
        os.pwrite(one.fd, data, offset)
        one.write(data, offset)
        if one.kind == "logger":
            one.commit()
            self.model.parent(path)[path[-1]] = one.versions[-1]

    def commit_one(self, what, real, one, path):
        self.same(what, lambda: ignore(real(one.fd)), one.commit)
        self.model.parent(path)[path[-1]] = one.versions[-1]

    def use_one(self, one, path, opened):
        number, offset = opened.index(one), self.random.randrange(len(one.versions[-1]) + 500)
        kind = self.random.choice(["use"] * 3 + ["fsync", "close"])
        self.story.append((kind, number, one.kind, offset))
        if kind == "close":
            self.close_one(one, path, opened)
        elif kind == "fsync" and one.kind != "reader":
            self.commit_one("fsync", os.fsync, one, path)
        elif one.kind == "reader" or (one.kind == "editor" and self.random.random() < 0.5):
            self.read_one(one, offset, self.random.randrange(1, 5000))
        elif one.kind == "editor" and self.random.random() < 0.2:
            os.ftruncate(one.fd, offset + 1)
            one.data = one.data[: offset + 1].ljust(offset + 1, b"\0")
            self.write_one(one, offset, path)
        else:
            self.write_one(one, offset, path)

    def close_one(self, one, path, opened):
        opened.remove(one)
        self.commit_one("close", os.close, one, path)

    def read_again(self, fd):
        """The whole file by a descriptor that was opened before, as some programs do it."""
        how = self.random.choice(["size", "seek", "parts"])
        if how == "parts":
            os.lseek(fd, 0, os.SEEK_SET)
            return b"".join(iter(lambda: os.read(fd, 5000), b""))
        size = os.fstat(fd).st_size if how == "size" else os.lseek(fd, 0, os.SEEK_END)
        return os.pread(fd, size, 0)

    def next_pass(self, reader, old, new):
        """Sees the new version, or for a moment the old one, or its size, still if another mount has written it; nothing
        else, but for the one read in thousands that meets the change itself (docs/dev/mount.md)."""
        deadline = time.monotonic() + PATIENCE_SECONDS
        while (found := self.read_again(reader)) != new:
            is_old = found in (old, new[: len(old)])
            is_late = is_old and len(self.folders) > 1 and time.monotonic() < deadline
            if not is_late and self.has_missed:
                raise Failure(f"next pass: {len(found)} bytes, not {len(new)}; before {len(old)}")
            self.has_missed = self.has_missed or not is_late

    def do_linger(self, place, path, folder, _):
        """A reader that stays open while the file changes, is deleted or replaced, and is written to without a name."""
        if not isinstance(self.model.find(path), bytes) or path[-1] in SCRATCH_NAMES:
            return
        reader = os.open(place, os.O_RDONLY)
        try:
            self.same("first pass", lambda: self.read_again(reader), lambda: self.model.find(path))
            for _ in range(self.random.randrange(4)):
                writer = self.random.choice(self.folders)
                self.story.append(("change", str(writer)))
                self.settle(writer, path)
                old = self.model.find(path)
                self.do_write(self.at(writer, path), path)
                self.settle(folder, path)
                self.next_pass(reader, old, self.model.find(path))
            if self.random.random() < 0.5:
                self.write_without_name(place, path, reader)
        finally:
            os.close(reader)

    def write_without_name(self, place, path, reader):
        now = bytearray(self.model.find(path))
        fd = os.open(place, os.O_RDWR)
        try:
            if self.random.random() < 0.5:
                self.do_unlink(place, path)
            else:
                self.replace(place, path)
            for _ in range(self.random.randrange(6)):
                self.edit_once(fd, now)
                self.same("nameless", lambda: self.read_again(reader), lambda: bytes(now))
        finally:
            os.close(fd)

    def replace(self, place, path):
        """By another file that is renamed to it."""
        other = path[:-1] + ("other",)
        self.do_write(place.with_name("other"), other)
        os.rename(place.with_name("other"), place)
        self.model.rename(other, path, 0)

    # ---- the whole ---------------------------------------------------------------------------------

    def check_all(self):
        todo = [()]
        while todo:
            path = todo.pop()
            for folder in self.folders:
                self.settle(folder, path)
            node = self.model.find(path)
            if isinstance(node, dict):
                todo += [path + (name,) for name in node]

    def go(self, count):
        """Does count operations; the model at the end. A Failure tells the seed and the story."""
        try:
            with Signals():
                for _ in range(count):
                    self.step()
            self.check_all()
        except (Failure, OSError) as problem:
            story = "\n".join(f"  {step}" for step in self.story[-LAST_SHOWN:])
            raise Failure(
                f"seed {self.seed}, step {len(self.story)}: {problem}\n{story}"
            ) from problem
        return self.model


def shorten(value):
    return f"{len(value)} bytes" if isinstance(value, bytes) else value


def times_of(place):
    found = os.stat(place)
    return found.st_atime, found.st_mtime


def ignore(_):
    return None


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("dirs", nargs="+", metavar="DIR")
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 32))
    parser.add_argument("--runs", type=int, default=1)
    parser.add_argument("--count", type=int, default=1000)
    options = parser.parse_args()
    for seed in range(options.seed, options.seed + options.runs):
        print(f"fsx: seed {seed}", flush=True)
        here = f"fsx-{seed}"
        os.mkdir(Path(options.dirs[0]) / here)
        folders = [Path(folder) / here for folder in options.dirs]
        run = Run(folders, seed, scratch=len(folders) == 1)
        run.settle(folders[-1], ())
        try:
            run.go(options.count)
        except Failure as problem:
            print(problem)
            return 1
        shutil.rmtree(folders[0])
    return 0


if __name__ == "__main__":
    sys.exit(main())
