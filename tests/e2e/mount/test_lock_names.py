# SPDX-License-Identifier: Apache-2.0
"""Locks and claims exclude other hosts, whatever the file is called."""
import errno
import fcntl
import os
import signal
import threading

import pytest
from kazoo.security import OPEN_ACL_UNSAFE, make_acl

from harness import rawzk as z
from harness.bench import ZKCLI
from harness.files import fails_with
from harness.takeover import PATIENT, is_locked
from harness.waiting import TIMEOUT, wait_for

pytestmark = pytest.mark.parametrize("server_kind", ["zkserver"])

NARROW = [make_acl("ip", "127.0.0.1", all=True)]


@pytest.fixture
def other(new_mount):
    return new_mount("other")


def create_exclusively(path, mode=0o644):
    os.close(os.open(path, os.O_RDWR | os.O_CREAT | os.O_EXCL, mode))


@pytest.mark.settings
def test_lock_of_a_scratch_name_excludes_other_hosts(mount, other):
    for lock in (fcntl.flock, fcntl.lockf):
        for name in ("state.tmp", "state~", ".state.swp", "config.lock"):
            with open(mount / name, "wb", buffering=0) as file:
                lock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
                other.sync()
                assert is_locked(other / name), name
                file.write(b"mine")
                lock(file, fcntl.LOCK_UN)
                with open(other / name, "rb") as next_holder:
                    fcntl.flock(next_holder, fcntl.LOCK_EX)
                    assert next_holder.read() == b"mine"
                    fcntl.flock(next_holder, fcntl.LOCK_UN)
            os.unlink(mount / name)


@pytest.mark.settings
@pytest.mark.parametrize("script", ["rm f", "echo new > f.tmp && mv f.tmp f"])
def test_file_that_this_host_has_replaced_is_locked_by_its_name(bench, mount, other, script):
    mount.write("f", b"old")
    other.sync()
    with open(mount / "f", "rb") as here, open(other / "f", "rb") as there:
        bench.sh(script, cwd=mount.path)
        fcntl.flock(here, fcntl.LOCK_EX | fcntl.LOCK_NB)
        assert here.read() == b"old"
        fails_with(errno.EAGAIN, fcntl.flock, there, fcntl.LOCK_EX | fcntl.LOCK_NB)
        here.close()
        fcntl.flock(there, fcntl.LOCK_EX)


@pytest.mark.settings
def test_exclusive_create_of_config_lock_has_one_winner(mount, other):
    mount.write("config", b"")
    for name in ("config.lock", ".gitconfig.lock"):
        with open(mount / name, "xb"):
            fails_with(errno.EEXIST, create_exclusively, other / name)


@pytest.mark.parametrize("may_delete", [True, False])
def test_git_config_keeps_the_znode_and_its_acl(bench, new_mount, zk, may_delete):
    zk.create("/d", None, acl=[make_acl("world", "anyone", read=True, write=True, create=True, admin=True, delete=may_delete)])
    zk.create("/d/config", b"[a]\n\ttoken = old\n", acl=NARROW)
    czxid = zk.exists("/d/config").czxid
    mount = new_mount()
    bench.run(["git", "config", "-f", mount / "d/config", "a.token", "new"])
    value, stat = zk.get("/d/config")
    assert (b"new" in value, stat.czxid, zk.get_acls("/d/config")[0], zk.get_children("/d")) == (True, czxid, NARROW, ["config"])
    (mount / "d/config.lock").touch()  # as flock(1) creates it, for all hosts
    assert zk.get_acls("/d/config.lock")[0] == OPEN_ACL_UNSAFE


def test_git_config_is_a_write_for_other_hosts(bench, mount, other):
    mount.write("config", b"")
    other.announces("config")
    watcher = other.watch("")
    for number in range(3):
        bench.run(["git", "config", "-f", mount / "config", "a.b", str(number)])
        other.sync()
    assert watcher.kinds("config") == ["OPEN", "MODIFY", "CLOSE,CLOSE_WRITE"] * 3


@pytest.mark.own_server(enforceQuota="true")
@pytest.mark.parametrize("free", [0, 1])
def test_git_config_saves_at_a_full_count_quota(bench, server, mount, zk, free):
    bench.expect_log("[Qq]uota")
    zk.create("/d/config", b"", makepath=True)
    bench.run([ZKCLI, "-server", server.hosts, "setquota", "-N", str(2 + free), "/d"])
    mount.sync()
    bench.run(["git", "config", "-f", mount / "d/config", "a.b", "new"])
    assert b"new" in zk.get("/d/config")[0] and zk.get_children("/d") == ["config"]
    assert ("excludes no other host" in mount.process.log()) == (free == 0)


@pytest.mark.parametrize("held", [z.MULTI, z.GET_DATA], ids=["create", "read"])
@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGUSR1], ids=["fatal", "handled"])
def test_config_lock_is_removed_if_its_create_outlives_the_caller(bench, tap, new_mount, zk, number, held):
    def hold(asked):
        seen.append(asked.op)
        if asked.op == held and z.MULTI in seen and not is_held.is_set():
            tap.hold()
            is_held.set()

    seen, is_held = [], threading.Event()
    mount = new_mount(hosts=tap.hosts, options=[*PATIENT, "allow_other", f"timeout={TIMEOUT}"])
    tap.on_request = hold
    caller = bench.spawn(["sh", "-Cc", f"trap : USR1; : > {mount / 'config.lock'}"], "caller")
    caller.killed_by_test = True
    wait_for("the request is sent", is_held.is_set)
    caller.signal(number)
    tap.release()
    if number == signal.SIGTERM:
        assert caller.wait() == -number
        wait_for("the lock is removed", lambda: (z.DELETE, "/config.lock") in tap.asked and not zk.exists("/config.lock"))
        mount.sync()
        assert os.listdir(mount.path) == os.listdir(new_mount("other").path)
    else:
        assert caller.wait() == 0
        mount.sync()
        assert zk.exists("/config.lock")


def test_config_lock_is_removed_after_an_outage(tap, new_mount, zk):
    mount = new_mount(hosts=tap.hosts, options=[*PATIENT, "timeout=3"])
    create_exclusively(mount / "config.lock")
    mount.sync()
    tap.cut()
    with pytest.raises(OSError):
        os.unlink(mount / "config.lock")
    tap.mend()
    wait_for("the lock is removed", lambda: not zk.exists("/config.lock"))


@pytest.mark.parametrize("is_removed", [False, True])
def test_config_lock_has_the_acl_of_config(mount, zk, is_removed):
    zk.create("/config", b"secret", acl=NARROW)
    mount.shows("config")
    if is_removed:
        os.unlink(mount / "config")
    with open(mount / "config.lock", "xb"):
        assert zk.get_acls("/config.lock")[0] == NARROW


@pytest.mark.settings
def test_claim_by_rename_has_one_winner(mount, other):
    """Both hosts have read the job, and made the new name as mkstemp does."""
    for pattern in ("job.{}.tmp", ".job.{}"):
        mount.write("job", b"work")
        other.sync()
        mine, theirs = mount / pattern.format("aB3dE6"), other / pattern.format("Zy9xW7")
        assert mount.read("job") == other.read("job")
        create_exclusively(mine, 0o600)
        os.rename(mount / "job", mine)
        create_exclusively(theirs, 0o600)
        with pytest.raises(FileNotFoundError):
            os.rename(other / "job", theirs)
        assert mine.read_bytes() == b"work"


@pytest.mark.settings
def test_removal_of_any_lock_directory_stores_the_appended_lines(mount, zk):
    with open(mount / "journal", "ab", buffering=0) as journal:
        for count in range(1, 4):
            os.mkdir(mount / "busy")
            journal.write(b"done\n")
            os.rmdir(mount / "busy")
            assert zk.get("/journal")[0] == b"done\n" * count


@pytest.mark.settings
def test_only_the_removal_of_its_own_lock_stores_a_rewrite(mount, zk):
    for name in ("rewritten", "edited", "input"):
        mount.write(name, b"old")
    for name in ("directory", "rewritten.lock"):
        os.mkdir(mount / name)
    with open(mount / "rewritten", "wb", buffering=0) as rewritten, open(mount / "edited", "r+b", buffering=0) as edited:
        rewritten.write(b"new")
        edited.write(b"new")
        os.unlink(mount / "input")
        os.rmdir(mount / "directory")
        assert (zk.get("/rewritten")[0], zk.get("/edited")[0]) == (b"old", b"old")
        os.rmdir(mount / "rewritten.lock")
        assert (zk.get("/rewritten")[0], zk.get("/edited")[0]) == (b"new", b"old")
