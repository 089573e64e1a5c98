# SPDX-License-Identifier: Apache-2.0
"""The log names the cause of a failed save or call. tests/unit/mount_core/test_mount_causes.c provokes the other causes."""
import errno
import fcntl
import os
import re
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness.bench import BROKEN_LINE, DROPPED_SAVE, REPO
from harness.files import fails_with
from harness.timeouts import expire
from harness.waiting import wait_for

VALUE = b"a confidential value"
QUEUE = "/d/.zklock.f"


@pytest.fixture
def server_kind():
    return "zkserver"


@pytest.fixture
def mount(bench, zk, tap, new_mount):
    bench.expect_log(DROPPED_SAVE)
    zk.create("/d/f", b"old", makepath=True)
    mount = new_mount(hosts=tap.hosts, options=["log_level=trace", "scratch_max=10000"])
    yield mount
    assert VALUE.decode() not in mount.process.log()


def expect_line(mount, line):
    wait_for(lambda: f"{line!r} in:\n{mount.process.log()}", lambda: line in mount.process.log())


def expect_failed_call(mount, subject, number, cause, *call):
    fails_with(number, *call)
    expect_line(mount, f"DEBUG call {subject} errno={number}: {os.strerror(number)}; cause={cause} (")


def expect_failed_save(mount, fd, number, cause, path="/d/f"):
    expect_failed_call(mount, f"close failed path={path}", number, cause, os.close, fd)
    expect_line(mount, f"a save has failed, and may be lost path={path}: {os.strerror(number)}; cause={cause} (")


def edit(path, lock=None):
    fd = os.open(path, os.O_RDWR | os.O_CREAT)
    if lock:
        fcntl.flock(fd, lock)
    os.write(fd, VALUE)
    return fd


def test_conflict_in_each_call_that_stores(mount, zk):
    fd = edit(mount / "d/f", fcntl.LOCK_EX)
    zk.set("/d/f", b"other")
    expect_failed_call(mount, "fsync failed path=/d/f", errno.ESTALE, "conflict", os.fsync, fd)
    expect_failed_call(mount, "rename failed path=/d/f to=/g", errno.ESTALE, "conflict", os.rename, mount / "d/f", mount / "g")
    expect_failed_call(mount, "lock failed path=/d/f", errno.ESTALE, "conflict", fcntl.flock, fd, fcntl.LOCK_UN)
    expect_failed_save(mount, fd, errno.ESTALE, "conflict")


def test_default_level_has_the_cause_of_the_save_alone(bench, zk, new_mount):
    bench.expect_log(DROPPED_SAVE)
    zk.create("/f", b"old")
    mount = new_mount()
    fd = edit(mount / "f")
    zk.delete("/f")
    mount.sync()
    fails_with(errno.ESTALE, os.close, fd)
    expect_line(mount, "path=/f: Stale file handle; cause=deleted (")
    assert mount.process.log().count("cause=") == 1


def test_directory_of_a_new_file_is_deleted(mount, zk):
    fd = edit(mount / "d/new")
    zk.delete("/d", recursive=True)
    mount.sync()
    expect_failed_save(mount, fd, errno.ESTALE, "parent_deleted", "/d/new")


def test_lock_is_deleted(bench, mount, zk):
    bench.expect_log("lock lost queue=")
    fd = edit(mount / "d/f", fcntl.LOCK_EX)
    zk.delete(QUEUE, recursive=True)
    wait_for("the lock is lost", lambda: mount.stats()["zkfs_locks_lost_total"] == 1)
    expect_failed_call(mount, "lock failed path=/d/f", errno.EIO, "lock_lost", fcntl.flock, fd, fcntl.LOCK_EX)
    expect_failed_save(mount, fd, errno.EIO, "lock_lost")


def test_session_expires_under_a_lock_and_an_ephemeral(bench, server, tap, mount):
    bench.expect_log("lock lost queue=", BROKEN_LINE)
    with open(mount / "d/.zk/ephemeral/e", "wb", buffering=0) as holder:
        holder.write(b"x")
        ephemeral = edit(mount / "d/e")
        locked = edit(mount / "d/f", fcntl.LOCK_EX)
        old = expire(server, tap, mount)
        tap.mend()
        wait_for("a new session", lambda: mount.session_id() not in (0, old))
        mount.sync()
        expect_failed_save(mount, locked, errno.EIO, "session_expired")
        expect_failed_save(mount, ephemeral, errno.ESTALE, "session_expired", "/d/e")


def test_save_is_refused_under_a_lock_directory(bench, mount, zk):
    bench.expect_log("the changes made under it are not stored")
    os.mkdir(mount / "d/f.lock")
    fd = edit(mount / "d/f")
    zk.set("/d/f", b"other")
    os.rmdir(mount / "d/f.lock")
    expect_line(mount, "are not stored: Stale file handle; cause=conflict (")
    expect_failed_save(mount, fd, errno.ESTALE, "lock_directory")


def test_scratch_file_without_room(mount):
    copy = mount / "d/f.tmp"
    fd = os.open(copy, os.O_WRONLY | os.O_CREAT | os.O_TRUNC)
    fails_with(errno.ENOSPC, os.write, fd, VALUE * 1000)
    expect_failed_call(mount, "close failed path=/d/f.tmp", errno.ENOSPC, "scratch_full", os.close, fd)
    expect_failed_call(mount, "rename failed path=/d/f.tmp to=/d/f", errno.ENOSPC, "incomplete", os.rename, copy, mount / "d/f")
    copy.unlink()


def test_rename_over_a_directory_with_entries(mount):
    os.mkdir(mount / "e")
    expect_failed_call(mount, "rename failed path=/e to=/d", errno.ENOTEMPTY, "not_empty", os.rename, mount / "e", mount / "d")


def test_update_that_is_closed_without_fsync(bench, mount):
    bench.expect_log("an update was refused")
    fd = os.open(mount / "d/.zk/update", os.O_WRONLY)
    os.write(fd, b"zkfs-update 1\ndelete any f\nend 1\n")
    expect_failed_call(mount, "close failed path=/d/.zk/update", errno.ECANCELED, "not_synced", os.close, fd)


def test_refused_locks(mount, new_mount, zk):
    subject = "lock failed path=/d/f"
    other = new_mount("other")
    with open(other / "d/f", "r+b") as there, ThreadPoolExecutor() as pool, open(mount / "d/f", "r+b") as here:
        fcntl.lockf(there, fcntl.LOCK_SH)
        expect_failed_call(mount, subject, errno.ENOLCK, "not_lockable", fcntl.lockf, here, fcntl.LOCK_EX, 1)
        expect_failed_call(mount, subject, errno.EAGAIN, "locked", fcntl.lockf, here, fcntl.LOCK_EX | fcntl.LOCK_NB)
        fcntl.lockf(here, fcntl.LOCK_SH)
        holders = len(zk.get_children(QUEUE))
        pool.submit(fcntl.lockf, there, fcntl.LOCK_EX)
        wait_for("the other host waits", lambda: len(zk.get_children(QUEUE)) > holders)
        expect_failed_call(mount, subject, errno.EDEADLK, "deadlock", fcntl.lockf, here, fcntl.LOCK_EX)


def test_every_cause_is_documented_and_tested():
    causes = re.findall(r'\[CAUSE_\w+\] =\s*{\s*"(\w+)"', (REPO / "fusefs/core/base/cause.c").read_text())
    assert causes == [name.lower() for name in re.findall(r"^    CAUSE_(\w+),", (REPO / "fusefs/core/base/cause.h").read_text(), re.M)][:-1]
    causes.remove("unknown")
    text = (REPO / "docs/troubleshooting.md").read_text()
    assert [cause for cause in causes if f"`{cause}`" not in text] == []
    files = [__file__, "tests/unit/mount_core/test_mount_causes.c", "tests/unit/mount_core/test_mount_modes.c"]
    tests = "".join((REPO / file).read_text() for file in files)
    assert [cause for cause in causes if not re.search(f'"{cause}"|cause={cause} ', tests)] == []
