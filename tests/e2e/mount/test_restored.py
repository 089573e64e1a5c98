# SPDX-License-Identifier: Apache-2.0
"""An ensemble that went back, under a mount that knows better: its directory was replaced by an older copy, or
by an empty one. The mount shows what is there now, and raises events for what differs."""
import contextlib
import errno
import fcntl
import os
import re
import shutil
import signal

import pytest

from harness.bench import BROKEN_LINE
from harness.files import fails_with
from harness.timeouts import long_sessions
from harness.waiting import NO_FILE, NO_SERVER, OFFLINE, wait_for

pytestmark = [long_sessions, pytest.mark.watches]
WENT_BACK = r"ERROR zkc zxid regression"


@pytest.fixture
def session_s():
    """How long the mount's session lasts without it; a test's own parameter goes before."""
    return 4


@pytest.fixture
def mount(bench, new_mount, session_s):
    bench.expect_log(BROKEN_LINE, WENT_BACK, r" WARN +(lock|net|core|server|log|store) ")
    return new_mount(options=[f"session_timeout={session_s}"])


def replace_data(server, copy):
    server.stop()
    shutil.rmtree(server.data)
    if copy:
        shutil.copytree(copy, server.data)
    else:
        server.data.mkdir()
    server.start()


@contextlib.contextmanager
def paused(mount):
    mount.process.signal(signal.SIGSTOP)
    wait_for("all its threads stand still", mount.process.stands_still)
    try:
        yield
    finally:
        mount.process.signal(signal.SIGCONT)


def shows(mount, name, value):
    wait_for(f"{name} is {value}", lambda: mount.read(name) == value, ignoring=OFFLINE + NO_FILE)


@pytest.mark.parametrize(
    ("who_is_ahead", "session_s"), [("mount", 4), ("server", 600), ("server without the session", 4)]
)
@pytest.mark.slow
def test_older_copy(bench, server, mount, zk, who_is_ahead):
    """The server turns a client away that has seen a later zxid than its own. It may be past that, too, when
    the client comes, whose session it knows from the copy, or knew."""
    for name in ("changed", "same", "deleted"):
        zk.create(f"/{name}", b"old")
    assert mount.read("same") == b"old"
    number = mount.session_id()
    descriptor = os.open(mount / ".zk/ephemeral/of-session", os.O_CREAT | os.O_RDWR)
    server.close_clients()
    server.stop()
    copy = bench.path("copy")
    shutil.copytree(server.data, copy)
    server.start()
    zk = server.client()
    zk.set("/changed", b"new")
    zk.delete("/deleted")
    zk.create("/created", b"new")
    for count in range(20):
        zk.set("/created", b"%d" % count)
    shows(mount, "changed", b"new")
    shows(mount, "created", b"19")
    holder = os.open(mount / "same", os.O_RDONLY)
    fcntl.flock(holder, fcntl.LOCK_EX)
    assert os.read(holder, 9) == b"old"
    watcher = mount.watch("", events=["modify", "create", "delete"])
    server.close_clients()
    if who_is_ahead == "mount":
        replace_data(server, copy)
    else:
        with paused(mount):
            replace_data(server, copy)
            zk = server.client()
            for _ in range(60):
                zk.set("/same", b"old")
            if who_is_ahead != "server":
                wait_for("the session ends", lambda: zk.exists("/of-session") is None, ignoring=NO_SERVER)
            server.close_clients()
    shows(mount, "changed", b"old")
    watcher.wait("changed", "MODIFY")
    watcher.wait("created", "DELETE")
    watcher.wait("deleted", "CREATE")
    assert mount.read("deleted") == b"old" and not (mount / "created").exists()
    fails_with(errno.EIO, os.pread, holder, 9, 0)
    os.close(holder)
    fails_with(errno.ESTALE, os.write, descriptor, b"x")
    os.close(descriptor)
    says_so = who_is_ahead != "server without the session"
    assert not says_so or re.search(WENT_BACK, mount.process.log())
    assert mount.session_id() != number
    mount.write("changed", b"newer")
    assert server.client().get("/changed")[0] == b"newer"


@pytest.mark.parametrize("session_s", [600])
@pytest.mark.parametrize("beats", [1, 20])
def test_restore_is_noticed_behind_rewritten_znodes(bench, server, mount, zk, beats):
    """Heartbeats are the last changes that the mount has seen, and are written again before it reconnects."""
    hearts = [f"heart{number}" for number in range(beats)]
    for name in ["setting", *hearts]:
        zk.create(f"/{name}", b"old")
    server.close_clients()
    server.stop()
    copy = bench.path("copy")
    shutil.copytree(server.data, copy)
    server.start()
    zk = server.client()
    for name in ["setting", *hearts]:
        zk.set(f"/{name}", b"new")
    for name in [*hearts, "setting"]:
        shows(mount, name, b"new")
    server.close_clients()
    with paused(mount):
        replace_data(server, copy)
        zk = server.client()
        for name in hearts * 10:
            zk.set(f"/{name}", b"newer")
    wait_for("the mount notices", lambda: re.search(WENT_BACK, mount.process.log()))
    shows(mount, "setting", b"old")


@pytest.mark.parametrize("session_s", [600])
@pytest.mark.parametrize("leaf, is_changed", [("", False), ("", True), ("/state", True)])
def test_restore_is_noticed_behind_lost_creations(bench, server, mount, zk, leaf, is_changed):
    """The items are missing after the restore, and their directory has changed again, so they prove nothing."""
    zk.create("/setting", b"old")
    zk.create("/queue")
    server.close_clients()
    server.stop()
    copy = bench.path("copy")
    shutil.copytree(server.data, copy)
    server.start()
    zk = server.client()
    zk.set("/setting", b"new")
    shows(mount, "setting", b"new")
    items = [f"queue/{number}{leaf}" for number in range(300)]
    for created in [zk.create_async(f"/{item}", b"item", makepath=True) for item in items]:
        created.get()
    for changed in [zk.set_async(f"/{item}", b"item") for item in items if is_changed]:
        changed.get()
    mount.sync()
    assert {mount.read(item) for item in items} == {b"item"}
    server.close_clients()
    with paused(mount):
        replace_data(server, copy)
        zk = server.client()
        for created in [zk.create_async(f"/queue/later{number}") for number in range(2000)]:
            created.get()
    wait_for("the mount notices", lambda: re.search(WENT_BACK, mount.process.log()))
    shows(mount, "setting", b"old")


def test_tree_built_anew(server, mount, zk):
    """By the same script, so that each znode has the number of another one."""
    for name in ("a", "b", "c"):
        zk.create(f"/{name}", name.encode())
    zk.create("/gone", b"")
    mount.shows("a", "gone")
    assert [mount.read(name) for name in "abc"] == [b"a", b"b", b"c"]
    watcher = mount.watch("", events=["create", "delete"])
    server.close_clients()
    replace_data(server, None)
    zk = server.client()
    for name in ("a", "b", "c"):
        zk.create(f"/{name}", name.upper().encode())
    for name in ("a", "b", "c"):
        shows(mount, name, name.upper().encode())
        watcher.wait(name, "CREATE")
    watcher.wait("gone", "DELETE")
    zk.set("/a", b"news")
    shows(mount, "a", b"news")
