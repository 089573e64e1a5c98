# SPDX-License-Identifier: Apache-2.0
"""user.zk.quiet: a change is read and announced only if the file was opened since its last event."""
import errno
import fcntl
import os
import sqlite3
import threading

import pytest

from harness.mounts import forget_everything
from harness.waiting import OFFLINE, TIMEOUT, wait_for

QUIET = "user.zk.quiet"
NAMES = ["opened", *(f"other{number}" for number in range(5))]


@pytest.fixture
def tree(zk):
    zk.create("/q", None)
    for name in NAMES:
        zk.create(f"/q/{name}", b"first")


def cost_of_changes(mount, zk, names, value):
    """The requests of the mount, less those of the barrier."""
    mount.sync()
    before = mount.requests()
    for name in names:
        zk.set(f"/q/{name}", value)
    mount.sync()
    return mount.requests() - before - 1


def test_attribute(mount, tree):
    def error(call, name, *value):
        with pytest.raises(OSError) as raised:
            call(mount / name, QUIET, *value)
        return raised.value.errno

    assert error(os.getxattr, "q") == errno.ENODATA
    assert (error(os.setxattr, "q", b"0"), error(os.setxattr, "q/opened", b"1")) == (errno.EINVAL, errno.ENOTDIR)
    os.setxattr(mount / "q", QUIET, b"1")
    forget_everything(mount)
    assert os.getxattr(mount / "q", QUIET) == b"1" and QUIET not in os.listxattr(mount / "q")
    assert error(os.removexattr, "q") == errno.EOPNOTSUPP


def test_parent_marks_a_subdirectory(mount, tree):
    def error(name, value):
        with pytest.raises(OSError) as raised:
            os.setxattr(mount / name, QUIET + "Child", value)
        return raised.value.errno

    mount.sync()
    os.setxattr(mount / ".zk/service", QUIET + "Child", b"q")
    assert os.getxattr(mount / "q", QUIET) == b"1"
    assert {error("q/.zk/service", value) for value in (b"", b"a\0b", b"a" * 256)} == {errno.EINVAL}
    assert {error("q/.zk/service", value) for value in (b"opened", b"missing", b"..", b".zk")} == {errno.ENOENT}
    assert error("", b"q") == errno.EOPNOTSUPP


@pytest.mark.parametrize("case", ["plain", "tree_watch", "takeover", "forgotten"])
def test_only_a_file_that_was_opened_is_read_and_announced(new_mount, zk, tree, case):
    mount = new_mount(options=["recheck_time=0", f"tree_watch={2 * (case == 'tree_watch')}"])
    events = mount.watch("q")
    for name in NAMES:
        (mount / "q" / name).stat()
    assert mount.read("q/opened") == b"first"
    os.setxattr(mount / "q", QUIET, b"1")
    if case == "tree_watch":  # its end reads each known file once more
        cost_of_changes(mount, zk, NAMES[1:], b"first")
    elif case == "takeover":
        mount.take_over()
    elif case == "forgotten":
        forget_everything(mount)
    mount.sync()
    events.events.clear()
    assert cost_of_changes(mount, zk, NAMES[1:], b"second") == 0
    assert cost_of_changes(mount, zk, ["opened"], b"second") > 0
    assert cost_of_changes(mount, zk, NAMES, b"the third") == 0
    assert [event.path for event in events.of_kind("MODIFY")] == ["q/opened"]
    fired = mount.stats()["zkfs_watches_fired_total"]
    cost_of_changes(mount, zk, NAMES, b"the fourth")
    assert mount.stats()["zkfs_watches_fired_total"] == fired, "no watch is left"
    assert (mount / "q/other0").stat().st_size == len(b"the fourth") and mount.read("q/other1") == b"the fourth"
    zk.create("/q/new", b"x")
    zk.delete("/q/other2")
    events.wait("q/new", "CREATE")
    events.wait("q/other2", "DELETE")


def test_version_before_a_skipped_change_is_not_read_in_an_outage(new_mount, tap, zk, tree):
    mount = new_mount(hosts=tap.hosts, options=["recheck_time=0", "timeout=2", "session_timeout=300"])
    os.setxattr(mount / "q", QUIET, b"1")
    assert mount.read("q/opened") == mount.read("q/other0") == b"first"
    assert cost_of_changes(mount, zk, ["opened"], b"second") > 0
    assert cost_of_changes(mount, zk, ["opened"], b"skipped") == 0
    tap.cut()
    wait_for("it is cut off", lambda: mount.session()["state"] != "connected")
    assert mount.read("q/other0") == b"first"
    with pytest.raises(OSError):
        mount.read("q/opened")
    tap.mend()
    wait_for("it reads the change", lambda: mount.read("q/opened") == b"skipped", ignoring=OFFLINE)


def test_open_file_follows_every_change(mount, zk, tree):
    os.setxattr(mount / "q", QUIET, b"1")
    with open(mount / "q/opened", "rb", buffering=0) as file:
        for value in b"second", b"third", b"fourth":
            zk.set("/q/opened", value)
            wait_for("the descriptor reads it", lambda value=value: os.pread(file.fileno(), 99, 0) == value)


def test_lock_waiter_reads_only_the_last_change(new_mount, zk, tree):
    here, there = new_mount("here", options=["recheck_time=0"]), new_mount("there")
    os.setxattr(here / "q", QUIET, b"1")
    with open(there / "q/opened", "rb") as holder, open(here / "q/opened", "rb", buffering=0) as waiter:
        fcntl.flock(holder, fcntl.LOCK_EX)
        held = len(zk.get_children("/q/.zklock.opened"))
        thread = threading.Thread(target=fcntl.flock, args=(waiter, fcntl.LOCK_EX), daemon=True)
        thread.start()
        wait_for("it waits", lambda: len(zk.get_children("/q/.zklock.opened")) > held)
        wait_for("a change costs nothing", lambda: cost_of_changes(here, zk, ["opened"], b"second") == 0)
        zk.set("/q/opened", b"the last")
        fcntl.flock(holder, fcntl.LOCK_UN)
        thread.join(TIMEOUT)
        assert waiter.read() == b"the last"


def test_waiter_for_the_directory_outlasts_its_recursive_watch(new_mount, zk, tree):
    here, there = new_mount("here", options=["tree_watch=2"]), new_mount("there")
    here.watch("q")
    with open(there / "q/.zk/lock") as holder, open(here / "q/.zk/lock") as waiter:
        fcntl.flock(holder, fcntl.LOCK_EX)
        held = len(zk.get_children("/q"))
        thread = threading.Thread(target=fcntl.flock, args=(waiter, fcntl.LOCK_EX), daemon=True)
        thread.start()
        wait_for("it waits", lambda: len(zk.get_children("/q")) > held)
        here.sync()
        os.setxattr(here / "q", QUIET, b"1")
        here.sync()
        fcntl.flock(holder, fcntl.LOCK_UN)
        thread.join(TIMEOUT)
        assert not thread.is_alive()


def copied(cache, name):
    """The record of a file of /q in the disk cache; None without one."""
    with sqlite3.connect(cache / "tree.db", timeout=TIMEOUT) as db:
        row = db.execute("SELECT body FROM znode WHERE parent = '/q' AND name = ?", [name]).fetchone()
    db.close()
    return row and row[0]


@pytest.mark.parametrize("until", ["recheck", "unmount"])
def test_disk_cache_gets_a_change_later_and_a_deletion_at_once(bench, new_mount, zk, tree, until):
    cache = bench.path("cache")
    mount = new_mount(options=[f"cache_dir={cache}", f"recheck_time={2 if until == 'recheck' else 3600}"])
    mount.sync()  # the mount has read the files ahead, and watches them
    os.setxattr(mount / "q", QUIET, b"1")
    # A second or two after the mark, the mount removes those watches, and the copy then reads the files again.
    wait_for("the watches are removed", lambda: mount.stats()['zkfs_zookeeper_requests_total{op="unwatch"}'] == len(NAMES))
    mount.sync()
    wait_for("the copy is current", lambda: mount.session()["cache"] == "current")
    for value in b"second", b"third":
        zk.set("/q/other0", value)
        zk.set("/q/other1", value)
    zk.create("/q/new", b"late")
    zk.delete("/q/other1")
    wait_for("the deletion is stored", lambda: not copied(cache, "other1"))
    if until == "recheck":
        mount.sync()
        wait_for("the copy is current", lambda: mount.session()["cache"] == "current")
    else:
        assert mount.session()["cache"] == "updating" and copied(cache, "other0").endswith(b"first")
        mount.unmount()
    assert copied(cache, "other0").endswith(b"third") and copied(cache, "new").endswith(b"late")
