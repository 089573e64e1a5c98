# SPDX-License-Identifier: Apache-2.0
"""An ACL shuts a mount out, znodes change, and the ACL is repaired. No test waits for the periodic recheck."""
import errno
import fcntl
import os
import time

import pytest
from kazoo.security import OPEN_ACL_UNSAFE, make_digest_acl

from harness.files import fails_with
from harness.waiting import wait_for

CLOSED = [make_digest_acl("app", "secret", all=True)]
LOGIN = [("digest", "app:secret")]
NO_RECHECK = "recheck_time=0"
RARE_RECHECK = "recheck_time=3600"
WATCHES = pytest.mark.parametrize("watches", ["tree_watch=0", "tree_watch=1"])
only_zkserver = pytest.mark.parametrize("server_kind", ["zkserver"])


@pytest.fixture
def owner(server):
    return server.client(auth_data=LOGIN)


def set_acls(owner, paths, acl):
    for path in paths:
        owner.set_acls(path, acl)


def change_unseen(owner, path, value):
    owner.set_acls(path, CLOSED)
    owner.set(path, value)
    owner.set_acls(path, OPEN_ACL_UNSAFE)


def watch_directory(owner, mount, names):
    """Returns an inotify watcher of d, whose files the mount has cached."""
    for name in names:
        owner.create(f"/d/{name}", b"old", makepath=True)
    mount.sync()
    watcher = mount.watch("d", events=["close_write", "create", "delete"])
    assert [mount.read(f"d/{name}") for name in names] == [b"old"] * len(names)
    mount.sync()
    return watcher


@only_zkserver
@WATCHES
def test_every_kind_of_change_is_announced(new_mount, owner, watches):
    mount = new_mount(options=[NO_RECHECK, watches])
    watcher = watch_directory(owner, mount, ["changed", "deleted", "replaced", "reopened", "same"])
    set_acls(owner, ["/d", "/d/changed", "/d/deleted", "/d/replaced", "/d/reopened", "/d/same"], CLOSED)
    owner.set("/d/changed", b"new")
    owner.delete("/d/deleted")
    owner.create("/d/created", b"new", acl=CLOSED)
    for name, acl in ("replaced", CLOSED), ("reopened", OPEN_ACL_UNSAFE):
        owner.delete(f"/d/{name}")
        owner.create(f"/d/{name}", b"new", acl=acl)
    set_acls(owner, ["/d/changed", "/d/created", "/d/replaced", "/d/same", "/d"], OPEN_ACL_UNSAFE)
    watcher.wait("d/deleted", "DELETE")
    for name in ("changed", "created", "replaced", "reopened"):
        watcher.wait(f"d/{name}", "CLOSE_WRITE")
        assert mount.read(f"d/{name}") == b"new"
    assert sorted(os.listdir(mount / "d")) == ["changed", "created", "reopened", "replaced", "same"]


@WATCHES
@pytest.mark.apache_ci
def test_files_whose_first_read_was_denied_are_announced(new_mount, owner, watches):
    """A denied read sets no watch. This happens when a recursive setAcl reaches a directory before its new files."""
    mount = new_mount(options=[RARE_RECHECK, watches])
    watch_directory(owner, mount, ["a", "b"])
    names = [f"d/new-{number}" for number in range(20)]
    for name in names:
        owner.create(name, b"new", acl=CLOSED)
    wait_for("the mount lists them", lambda: len(os.listdir(mount / "d")) == 22)
    for name in names:
        fails_with(errno.EACCES, mount.read, name)
    watcher = mount.watch("d", events=["attrib"])
    set_acls(owner, names, OPEN_ACL_UNSAFE)
    for name in names:
        watcher.wait(name, "ATTRIB")


@pytest.mark.slow
def test_secrets_cost_one_request_per_second(new_mount, owner):
    names = [f"secret-{number}" for number in range(50)]
    for name in names:
        owner.create(name, b"secret", acl=CLOSED)
    mount = new_mount(options=[RARE_RECHECK])
    for name in names:
        fails_with(errno.EACCES, mount.read, name)
    mount.sync()
    began, before = time.monotonic(), mount.requests()
    wait_for("it has tried again", lambda: mount.requests() >= before + 3)
    assert mount.requests() - before <= time.monotonic() - began + 2


@WATCHES
@pytest.mark.apache_ci
def test_lock_holder_reads_the_change(new_mount, owner, watches):
    mount = new_mount(options=[NO_RECHECK, watches])
    watch_directory(owner, mount, ["count", "other"])
    change_unseen(owner, "/d/count", b"newer")
    with open(mount / "d/count", "rb") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        assert (os.stat(mount / "d/count").st_size, mount.read("d/count"), file.read()) == (5, b"newer", b"newer")


@pytest.mark.apache_ci
def test_update_under_the_lock_of_another_file_is_not_lost(bench, server, new_mount, owner):
    """Apache's server lets the holder read the old value, so the mount refuses the first save."""
    bench.expect_log("cause=conflict")
    owner.create("/count", b"1")
    owner.create("/lock", b"")
    mount = new_mount(options=[NO_RECHECK])
    assert mount.read("count") == b"1"
    mount.sync()
    change_unseen(owner, "/count", b"10")
    increment = ["flock", mount / "lock", "sh", "-c", 'n=$(cat "$0"); printf $((n + 1)) >"$0"', mount / "count"]
    if bench.run(increment, check=server.kind == "zkserver").returncode != 0:
        bench.run(increment)
    assert owner.get("/count")[0] == b"11"


@pytest.mark.apache_ci
def test_any_read_of_an_acl_reveals_the_change(new_mount, owner):
    mount = new_mount(options=[NO_RECHECK])
    watcher = watch_directory(owner, mount, ["f"])
    change_unseen(owner, "/d/f", b"new")
    owner.set_acls("/d", CLOSED)
    owner.create("/d/g", b"new")
    owner.set_acls("/d", OPEN_ACL_UNSAFE)
    for name in ("d/f", "d"):
        os.getxattr(mount / name, "user.zk.acl")
    for name in ("d/f", "d/g"):
        watcher.wait(name, "CLOSE_WRITE")


@pytest.mark.slow
@only_zkserver
@WATCHES
@pytest.mark.parametrize("check", ["false", "true"])
def test_change_is_announced_by_another_member(bench, new_ensemble, new_mount, watches, check):
    """The member that has withheld the events stops, after it has told the mount of a later zxid."""
    bench.expect_log(" WARN +(zkc|zab|net) ")
    ensemble = new_ensemble(checkRestoredWatches=check)
    ensemble.start()
    owner = ensemble.leader().client(auth_data=LOGIN)
    mount = new_mount(hosts=",".join(server.hosts for server in ensemble.followers()), options=[NO_RECHECK, watches])
    watcher = watch_directory(owner, mount, ["f", "g"])
    set_acls(owner, ["/d", "/d/f"], CLOSED)
    owner.set("/d/f", b"new")
    owner.create("/d/h", b"new")
    mount.write("later", b"")
    [first] = [server for server in ensemble.followers() if server.hosts == mount.session()["server"]]
    first.stop()
    wait_for("it has moved", lambda: mount.session()["server"] not in ("-", first.hosts))
    mount.sync()
    set_acls(owner, ["/d/f", "/d"], OPEN_ACL_UNSAFE)
    for name in ("d/f", "d/h"):
        watcher.wait(name, "CLOSE_WRITE")
        assert mount.read(name) == b"new"
    mount.unmount()


def test_client_hears_nothing_until_it_may_read(server, zk, owner):
    heard = []
    owner.create("/f", b"1")
    zk.get("/f", watch=lambda event: heard.append(event.type))
    for acl in (CLOSED, OPEN_ACL_UNSAFE, CLOSED):
        owner.set_acls("/f", acl)
    owner.set("/f", b"2")
    owner.set_acls("/f", CLOSED)
    zk.exists("/marker", watch=lambda event: heard.append("marker"))
    owner.create("/marker")
    wait_for("the later event has arrived", lambda: heard)
    assert heard == ["marker"]
    if server.kind == "zkserver":
        owner.set_acls("/f", OPEN_ACL_UNSAFE)
        wait_for("the withheld event has arrived", lambda: heard == ["marker", "CHANGED"])
