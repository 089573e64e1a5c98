# SPDX-License-Identifier: Apache-2.0
"""One host's acl= admits no mount. The other hosts must go on."""
import fcntl
import os

import pytest
from kazoo.security import OPEN_ACL_UNSAFE, make_acl

from harness.ctl import await_log
from harness.waiting import holds_for, wait_for

WRONG = "acl=ip:127.0.1.0/24:cdrwa"
CLOSED = [make_acl("ip", "127.0.1.0/24", all=True)]


@pytest.fixture
def bad_mount(bench, new_mount):
    bench.expect_log("acl= does not admit this mount")
    return lambda *more: new_mount("bad", options=[WRONG, *more])


@pytest.mark.parametrize("more", [[], ["acl=world:anyone:r"]], ids=["closed", "readable"])
def test_refused_command_leaves_no_directory(ctl, bad_mount, zk, more):
    zk.create("/conf", b"x")
    bad = bad_mount(*more)
    commands = ["lock {} -- true", "barrier {} 1", "register {} v -- true", "enqueue {}", f"follow {bad / 'conf'} --once --group {{}} -- true"]
    for command in commands + ["consume {} -- true"] * (not more):
        for path in "new", "new/below":
            assert ctl.run(*command.format(bad / path).split(), stdin="item").returncode == 69, command
            assert sorted(zk.get_children("/")) == ["conf", "zookeeper"], command


@pytest.mark.parametrize("lock_dir", ["/locks", "/locks/below"])
def test_refused_lock_leaves_no_lock_dir(bench, ctl, bad_mount, zk, lock_dir):
    bench.expect_log("this mount cannot create it")
    zk.create("/job", b"x")
    assert ctl.run("lock", bad_mount(f"lock_dir={lock_dir}") / "job", "--", "true").returncode == 69
    wait_for("it is removed", lambda: "locks" not in zk.get_children("/"))


def test_waiter_outlasts_an_entry_that_it_may_not_read(ctl, mount, zk):
    (mount / "l").mkdir()
    entry = zk.create(f"/l/{'a' * 32}__lock__", ephemeral=True, sequence=True, acl=CLOSED)
    with open(mount / "l/.zk/lock") as file, pytest.raises(BlockingIOError):
        fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
    waiter = ctl.start("lock", mount / "l", "--", "true")
    assert holds_for(0.6, waiter.is_running)
    zk.delete(entry)
    assert waiter.wait() == 0


def test_unreadable_instance_freezes_no_list(ctl, mount, bad_mount, zk):
    zk.create("/web/one", b"one\n", ephemeral=True, makepath=True)
    follower = ctl.start("follow", mount / "web", "--to", "list", "--render", 'cat "$ZKFS_SOURCE"/*')
    ctl.await_lines("list", ["one"])
    odd = ctl.start("register", bad_mount() / "web", "odd", "--drain", 0)
    await_log(odd, "acl= does not admit this mount")
    await_log(follower, "leaving out")
    zk.delete("/web/one")
    await_log(follower, "cannot read")
    assert ctl.lines("list") == ["one"], "the follower's own login may be the wrong one"
    zk.create("/web/two", b"two\n", ephemeral=True)
    ctl.await_lines("list", ["two"])
    assert ctl.run("barrier", mount / "web", 2, "--timeout", 1).returncode == 75, "it passes with two, and waits for that to leave"
    odd.terminate()
    wait_for("it is unlisted", lambda: "odd" not in zk.get_children("/web"))


def test_unreadable_file_of_a_configuration_is_not_left_out(bench, ctl, mount, zk):
    zk.create("/conf/main", b"x", makepath=True)
    zk.create("/conf/leader", b"x", ephemeral=True)
    zk.create("/conf/key", b"x", acl=CLOSED)
    assert ctl.run("follow", mount / "conf", "--to", "conf", "--once").returncode == 69 and not bench.path("conf").exists()


def test_group_goes_on_and_names_the_host(bench, ctl, mount, bad_mount):
    mount.write("conf", b"one")
    bench.path("good").write_text("one")
    await_log(ctl.start("follow", mount / "conf", "--to", "good", "--group", mount / "group", "--name", "good"), "applied")
    assert os.listdir(mount / "group/turns") == []
    bad = bad_mount()
    await_log(ctl.start("follow", bad / "conf", "--to", "odd", "--group", bad / "group", "--name", "odd"), "Permission denied")
    mount.write("conf", b"two")
    ctl.await_lines("good", ["two"])
    done = ctl.run("wait", mount / "conf", "--group", mount / "group")
    assert done.returncode == 1 and "good applied" in done.stdout and "odd unknown" in done.stdout


def test_host_may_still_write_what_it_cannot_read(ctl, bad_mount, zk):
    drop = bad_mount("acl=world:anyone:cd")
    drop.write("report", b"x")
    assert [ctl.run("enqueue", drop / "q", stdin="item").stdout for _ in range(2)] == ["item-0000000000\n", "item-0000000001\n"]
    assert ctl.run("register", drop / "web", "v", "--", "true").returncode == 0
    assert sorted(zk.get_children("/")) == ["q", "report", "web", "zookeeper"]


def without_delete(read=True):
    return [make_acl("world", "anyone", create=True, read=read, write=True, admin=True)]


@pytest.mark.parametrize("exit_status, status, read, takeover", [(0, 69, True, False), (3, 3, False, False), (0, 69, True, True)])
def test_denied_release_is_reported_and_repeated(bench, ctl, new_mount, zk, exit_status, status, read, takeover):
    bench.expect_log(" WARN +lock cannot delete the lock znodes")
    zk.create("/job", None)
    mount = new_mount()
    holder = ctl.start("lock", mount / "job", "--", "sh", "-c", f"echo up >log; until [ -e go ]; do sleep 0.02; done; exit {exit_status}")
    ctl.await_lines("log", ["up"])
    zk.set_acls("/job", without_delete(read))
    bench.path("go").touch()
    assert holder.wait() == status and "cannot release the lock" in holder.log()
    if takeover:
        mount.take_over()
    requests = 'zkfs_zookeeper_requests_total{op="multi"}'
    before = mount.stats()[requests]
    wait_for("the delete is denied again", lambda: mount.stats()[requests] > before)
    zk.set_acls("/job", OPEN_ACL_UNSAFE)
    wait_for("the lock is free", lambda: not zk.get_children("/job"))
    assert mount.process.log().count("cannot delete the lock znodes") == 1


def test_directory_that_forbids_deletes_cannot_be_locked(ctl, new_mount, zk):
    zk.create("/job", None, acl=without_delete())
    mount = new_mount()
    done = ctl.run("lock", mount / "job", "--", "echo", "ran")
    assert (done.returncode, done.stdout, zk.exists("/job").cversion) == (69, "", 0) and "Permission denied" in done.stderr
    zk.set_acls("/job", OPEN_ACL_UNSAFE)
    assert ctl.run("lock", mount / "job", "--", "true").returncode == 0


def test_denied_removal_of_a_service_is_reported_and_repeated(bench, ctl, mount, zk):
    bench.expect_log(" WARN +control cannot delete an ephemeral znode")
    allowed, denied = (ctl.start("register", mount / "web", name, "--drain", 0) for name in ("allowed", "denied"))
    await_log(allowed, "listed allowed")
    await_log(denied, "listed denied")
    allowed.terminate()
    zk.set_acls("/web", without_delete())
    denied.terminate()
    assert "cannot remove" not in allowed.log() and "cannot remove denied" in denied.log()
    assert zk.get_children("/web") == ["denied"]
    zk.set_acls("/web", OPEN_ACL_UNSAFE)
    wait_for("the delete is repeated", lambda: not zk.get_children("/web"))
