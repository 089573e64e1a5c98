# SPDX-License-Identifier: Apache-2.0
"""zkfsctl on parent znodes that show as files, as Curator and kazoo leave them."""
import contextlib
import fcntl
import os

import pytest

from harness.ctl import await_log
from harness.curator import Curator, compile_curator
from harness.waiting import wait_for

ADDRESS = b"192.0.2.1"
LIST = 'echo list; [ ! -d "$ZKFS_SOURCE" ] || ls "$ZKFS_SOURCE"'


def make_idle_parent(zk, path, data=b""):
    """Call it before mounting: a mount that sees the child keeps the directory."""
    zk.create(path, data)
    zk.delete(zk.create(f"{path}/gone"))


def test_idle_parent_becomes_a_directory_and_keeps_its_data(ctl, new_mount, zk):
    for path, data in ("/web", b""), ("/providers", ADDRESS), ("/services", b""), ("/queue", b""), ("/steps", b""):
        make_idle_parent(zk, path, data)
    mount = new_mount()
    for path in "web", "providers", "services/shop":
        await_log(ctl.start("register", mount / path, "me", "--drain", 0), "listed me")
        assert zk.get_children(f"/{path}") == ["me"]
    assert ctl.run("enqueue", mount / "queue", stdin="x").returncode == 0
    assert ctl.run("barrier", mount / "steps", 1).returncode == 0
    assert (zk.get("/web")[0], zk.get("/providers")[0]) == (None, ADDRESS)


def test_other_files_are_refused_with_advice(ctl, new_mount, zk):
    zk.create("/conf", b"value")
    zk.create("/flag", b"")
    make_idle_parent(zk, "/data", ADDRESS)
    mount = new_mount()
    refused = [ctl.run("lock", mount / "data", "--directory", "--", "echo", "ran")]
    lock_file = ctl.run("lock", mount / "flag", "--directory", "--", "echo", "ran")
    assert (lock_file.returncode, lock_file.stdout) == (69, "") and "remove it while it is free" in lock_file.stderr
    for path in "conf", "flag/below":
        refused.append(ctl.run("lock", mount / path, "--directory", "--", "echo", "ran"))
    for path in "conf", "flag", "flag/below":
        refused.append(ctl.run("register", mount / path, "me", "--", "echo", "ran"))
    for done in refused:
        assert (done.returncode, done.stdout) == (69, "") and "dirs=" in done.stderr
    assert [(mount / name).read_bytes() for name in ("conf", "flag", "data")] == [b"value", b"", ADDRESS]


def test_file_with_a_stored_mode_is_no_parent(ctl, new_mount, zk):
    """A chmod that is stored creates and deletes a child."""
    make_idle_parent(zk, "/described", b"the shop's instances")
    make_idle_parent(zk, "/protected", b"{}")
    zk.set_acls("/protected", zk.get_acls("/protected")[0])
    zk.delete(zk.create("/protected/second"))
    plain = new_mount("plain")
    plain.write("reopened", b"value")
    for mode in 0o600, 0o644:
        (plain / "reopened").chmod(mode)
    mount = new_mount(options=["posix"])
    for name, value in ("conf", b"value"), ("job.lock", b""):
        mount.write(name, value)
        (mount / name).chmod(0o600)
    zk.create("/imported", b"value", acl=zk.get_acls("/conf")[0])
    zk.delete(zk.create("/imported/gone"))
    zk.create("/owned", b"", acl=zk.get_acls("/conf")[0])
    zk.delete(zk.create("/owned/gone"))
    make_idle_parent(zk, "/chowned", b"{}")
    os.chown(new_mount("owner", options=["posix"]) / "chowned", 1234, 1234)
    (mount / "made").mkdir()
    zk.set("/made", b"{}")
    zk.delete(zk.create("/made/gone"))
    mount.write("script", b"#!/bin/sh\n")
    (mount / "script").chmod(0o755)
    mount = new_mount("later", options=["posix"])
    assert [os.getxattr(mount / name, "user.zk.hasMode") for name in ("conf", "described")] == [b"1", b"0"]
    assert "user.zk.hasMode" not in os.listxattr(mount / "conf")
    expected = dict.fromkeys(["conf", "job.lock", "imported", "script", "owned", "chowned", "made", "reopened"], 69) | {"described": 0, "protected": 0}
    assert {name: ctl.run("enqueue", mount / name, stdin="x").returncode for name in expected} == expected


def test_parent_is_not_refused_for_good_during_an_outage(ctl, tap, new_mount, zk):
    """The mount has the znode's counters in its cache, but it needs a server to tell whether the znode stores a mode."""
    make_idle_parent(zk, "/svc", b"{}")
    mount = new_mount(hosts=tap.hosts, options=["timeout=0.2"])
    assert mount.read("svc") == b"{}"
    tap.cut()
    wait_for("the mount has noticed", lambda: mount.session()["server"] == "-")
    instance = ctl.start("register", mount / "svc", "here", "--name", "a", "--", "sleep", "1000")
    wait_for("the attempt has failed", lambda: "svc" in instance.log())
    tap.mend()
    wait_for("the instance is listed", lambda: not instance.is_running() or zk.get_children("/svc") == ["a"])
    assert instance.is_running(), instance.log()


@pytest.mark.parametrize("option", ["--directory", "--campaign", "--name=me"])
def test_lock_of_an_idle_parent_excludes_kazoo(ctl, new_mount, zk, option):
    make_idle_parent(zk, "/job")
    ctl.start("lock", new_mount() / "job", option, "--", "sh", "-c", "echo up >log; exec sleep 1000")
    ctl.await_lines("log", ["up"])
    assert not zk.Lock("/job").acquire(blocking=False)


def test_lock_converts_only_under_the_files_lock(ctl, new_mount, zk):
    make_idle_parent(zk, "/job")
    here, there = (new_mount(name, options=["lock_dir=/queues"]) for name in ("here", "there"))
    with open(there / "job") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        assert ctl.run("lock", here / "job", "--directory", "--nonblock", "--", "true").returncode == 75
        assert zk.get("/job")[0] == b""
        waiters = [ctl.start("lock", mount / "job", "--directory", "--", "true") for mount in (here, there)]
    assert [waiter.wait() for waiter in waiters] == [0, 0]
    assert zk.get("/job")[0] is None


def test_locked_parent_stays_a_file(ctl, new_mount, zk):
    make_idle_parent(zk, "/job")
    with open(new_mount("there") / "job") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        here = new_mount()
        assert ctl.run("lock", here / "job/below", "--nonblock", "--", "true").returncode == 75
        done = ctl.run("enqueue", here / "job", stdin="x")
        assert done.returncode == 69 and "lock" in done.stderr and zk.get("/job")[0] == b""
        waiter = ctl.start("lock", here / "job/below", "--", "true")
    assert waiter.wait() == 0


def test_plain_lock_refuses_only_what_is_evidently_an_idle_lock(ctl, new_mount, zk):
    for name, data in ("empty", b""), ("v4", ADDRESS), ("v6", b"2001:db8:0:0:0:0:0:1"), ("day", b"20270101\n"):
        make_idle_parent(zk, f"/{name}", data)
    mount = new_mount(options=["posix"])
    assert ctl.run("lock", mount / "own", "--", "chmod", "775", mount / "own").returncode == 0
    for name, suffix, status in ("empty", "", 69), ("empty", "/", 69), ("v4", "", 69), ("v6", "", 69), ("day", "", 7), ("own", "/.zk/lock", 7):
        done = ctl.run("lock", f"{mount / name}{suffix}", "--", "flock", "-n", "-E", 7, mount / name, "true")
        assert (done.returncode, "give --directory" in done.stderr) == (status, status == 69), name
        assert (mount / name).is_file()


def test_plain_lock_fails_if_kazoo_arrives_during_its_job(ctl, mount, zk):
    holder = ctl.start("lock", mount / "job", "--", "sh", "-c", "echo up >log; until [ -e go ]; do sleep 0.02; done")
    ctl.await_lines("log", ["up"])
    theirs = zk.Lock("/job")
    assert theirs.acquire(blocking=False)
    theirs.release()
    ctl.bench.path("go").touch()
    assert holder.wait() == 76


@pytest.mark.parametrize("client", ["kazoo", pytest.param("Curator", marks=pytest.mark.interop)])
def test_real_client_excludes_a_directory_lock_and_fails_a_plain_one(bench, ctl, server, scratch, new_mount, zk, client):
    """Each mount is new, because a mount that has seen a child keeps showing a directory."""

    def lock(mount, *options):
        return ctl.run("lock", mount / "locks/job", *options, "--nonblock", "--", "echo", "ran")

    with contextlib.ExitStack() as stack:
        if client == "kazoo":
            theirs = zk.Lock("/locks/job")
            take, release = lambda: theirs.acquire(blocking=False), theirs.release
        else:
            curator = stack.enter_context(contextlib.closing(Curator(bench, compile_curator(scratch), server.hosts)))
            take, release = lambda: curator("mutex", "try", "/locks/job") == "true", lambda: curator("mutex", "release", "/locks/job")
        assert take()
        busy = new_mount("busy")
        assert (lock(busy, "--directory").returncode, lock(busy).returncode) == (75, 75)
        release()
        idle = new_mount("idle")
        plain = lock(idle)
        assert (plain.returncode, plain.stdout) == (69, "") and "give --directory" in plain.stderr
        holder = ctl.start("lock", idle / "locks/job", "--directory", "--", "sh", "-c", "echo up >log; exec sleep 1000")
        ctl.await_lines("log", ["up"])
        assert not take()
        holder.terminate()
        assert take()
        release()


def test_follower_accepts_instances_after_a_placeholder(ctl, new_mount, zk):
    zk.create("/web", b"")
    ctl.start("follow", new_mount() / "web", "--render", LIST, "--to", "copy")
    ctl.await_lines("copy", ["list"])
    zk.create("/web/first", b"x", ephemeral=True)
    ctl.await_lines("copy", ["list", "first"])
    zk.delete("/web/first")
    ctl.await_lines("copy", ["list"])


def test_follower_refuses_any_other_file_that_gets_a_child(bench, ctl, new_mount, zk):
    values = {"address": ADDRESS, "emptied": b"value", "persistent": b"", "unrendered": b""}
    for name, value in values.items():
        zk.create(f"/{name}", value)
    mount = new_mount()
    followers = {}
    for name in values:
        render = [] if name == "unrendered" else ["--render", "cat"]
        followers[name] = ctl.start("follow", mount / name, "--to", name, *render)
    ctl.await_lines("emptied", ["value"])
    zk.set("/emptied", b"")
    ctl.await_lines("emptied", [])
    for name, follower in followers.items():
        await_log(follower, "applied")
        zk.create(f"/{name}/stray", b"x", ephemeral=name != "persistent")
        await_log(follower, "add it to the mount's dirs=")
    assert bench.path("address").read_bytes() == ADDRESS


def test_only_register_takes_a_long_name(ctl, mount, zk):
    ctl.start("register", mount / "web", "me", "--name", "n" * 1024, "--drain", 0)
    wait_for("the instance is listed", lambda: zk.exists("/web/" + "n" * 1024))
    for words, limit in (["register", mount / "web", "me"], 1024), (["barrier", mount / "steps", 1], 200):
        done = ctl.run(*words, "--name", "n" * (limit + 1))
        assert done.returncode == 2 and f"at most {limit} bytes" in done.stderr
