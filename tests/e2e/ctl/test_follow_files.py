# SPDX-License-Identifier: Apache-2.0
"""What zkfsctl follow leaves on the host: working files, modes and owners, and a file that changes there.

follow keeps the old copy of a directory while the command line of any process on the machine may name it. A test that expects the
copy to go must therefore install the directory under a name that no other test uses.
"""
import os
import shutil
import signal

import pytest

from harness.ctl import ZKFSCTL, await_log
from harness.files import pack_named_reader
from harness.waiting import wait_for

FAST = ["--debounce", "0", "--settle", "0"]
NOBODY = ["setpriv", "--reuid", "65534", "--regid", "65534", "--clear-groups"]


@pytest.fixture
def etc(bench):
    bench.path("etc").mkdir()
    return bench.path("etc")


def wait(ctl, mount):
    done = ctl.run("wait", mount / "conf", "--group", mount / "group", "--hosts", 1)
    return done.returncode, done.stdout


def access(path):
    status = path.stat()
    return status.st_mode & 0o7777, status.st_uid, status.st_gid


@pytest.mark.parametrize("more, checked", [([], "etc/.zkfsctl-new.web.yml"), (["--check-dir", "checks"], "checks/web.yml")])
def test_only_the_check_sees_a_working_file_with_the_suffix(bench, ctl, mount, etc, more, checked):
    bench.path("checks").mkdir()
    (etc / "web.yml").write_text("old")
    mount.write("conf", b"harm")
    look = 'echo $0 $(find etc checks -name "*.yml" | sort) >>seen'
    done = ctl.run(
        "follow", mount / "conf", "--to", etc / "web.yml", "--once", *FAST, *more,
        "--check", f"grep -q harm \"$ZKFS_FILE\" && sh -c '{look}' check", "--verify", "! grep -q harm", "--", "sh", "-c", look, "reload",
    )
    assert done.returncode == 1 and "restored and reloaded" in done.stderr
    assert ctl.lines("seen") == [f"check {checked} etc/web.yml", "reload etc/web.yml", "reload etc/web.yml"]
    assert os.listdir(etc) == ["web.yml"] and os.listdir(bench.path("checks")) == []


def test_candidate_that_waits_for_its_turn_is_hidden_and_has_the_edits_of_its_check(bench, ctl, mount, etc):
    mount.write("conf", b"one\n")
    (mount / "group/turns").mkdir(parents=True)
    mount.write("group/turns/1", b"")
    holder = ctl.start("lock", mount / "group/turns/1", "--", "sh", "-c", "echo >locked; exec sleep 1000")
    wait_for("the turn is taken", bench.path("locked").exists)
    ctl.start("follow", mount / "conf", "--to", etc / "a.yml", "--group", mount / "group", "--check", 'sed -i s/one/1/ "$ZKFS_FILE"')
    ctl.await_lines("etc/.zkfsctl-work.a.yml~/new", ["1"])
    assert os.listdir(etc) == [".zkfsctl-work.a.yml~"]
    second = ctl.run("follow", mount / "conf", "--to", etc / "a.yml", "--once")
    assert second.returncode == 75 and "another follower is installing" in second.stderr
    holder.terminate()
    assert wait(ctl, mount)[0] == 0 and ctl.lines("etc/a.yml") == ["1"]


def test_check_dir_replaces_its_own_leftover_but_no_other_file(bench, ctl, mount, etc):
    bench.path("checks").mkdir()
    mount.write("conf", b"one")
    words = ["follow", mount / "conf", "--to", etc / "a", "--once", "--check-dir", "checks", "--check"]
    assert ctl.run(*words, "kill -9 $PPID").returncode == -signal.SIGKILL and bench.path("checks/a").exists()
    assert ctl.run(*words, "true").returncode == 0 and os.listdir(bench.path("checks")) == []
    mount.write("conf", b"two")
    bench.path("checks/a").write_text("precious")
    done = ctl.run(*words, "true")
    assert done.returncode == 1 and "checks/a: File exists" in done.stderr and ctl.lines("checks/a") == ["precious"]
    assert ctl.run(*words[:-2], etc, "--check", "true").returncode == 2


def test_candidate_of_an_interrupted_check_is_removed(ctl, mount, etc):
    mount.write("conf", b"one")
    words = ["follow", mount / "conf", "--to", etc / "a", "--once"]
    assert ctl.run(*words).returncode == 0
    mount.write("conf", b"two")
    assert ctl.run(*words, "--check", "kill -9 $PPID").returncode == -signal.SIGKILL
    assert ".zkfsctl-new.a" in os.listdir(etc)
    assert ctl.run(*words).returncode == 0 and os.listdir(etc) == ["a"]


def test_directory_has_one_copy_in_sight_also_after_a_crash(ctl, mount, etc):
    def follow(text, reload):
        mount.write("d/f", text)
        script = f"echo $(cat etc/.z*/f) >>seen; {reload}"
        return ctl.run("follow", mount / "d", "--to", etc / "sighted", "--once", "--", "sh", "-c", script)

    (mount / "d").mkdir()
    assert follow(b"one", "").returncode == 0
    assert follow(b"harm", "! grep -q harm etc/sighted/f").returncode == 1
    assert follow(b"crash", "kill -9 $PPID").returncode == -signal.SIGKILL
    assert follow(b"two", "").returncode == 0
    assert ctl.lines("seen") == ["one", "harm", "one", "crash", "one", "two"]
    assert sorted(os.listdir(etc)) == [os.readlink(etc / "sighted"), "sighted"]


@pytest.fixture
def as_nobody(bench, new_mount, etc):
    """A mount, and a function that runs follow --once as the owner of etc."""
    mount = new_mount(options=["allow_other"])
    os.chown(etc, 65534, 65534)
    bench.folder.parent.chmod(0o755)
    program = shutil.copy(ZKFSCTL, bench.folder)
    return mount, lambda *words: bench.run([*NOBODY, program, "follow", "--once", *words], check=False)


@pytest.mark.no_sanitizer("an ordinary user cannot write the sanitizer's report")
@pytest.mark.parametrize("enter", ["cd etc/entered", "exec 3<etc/entered/list", "mount --bind etc/entered volume; cd volume"])
def test_copy_in_which_a_job_works_stays_until_the_job_has_ended(bench, ctl, mount, etc, enter):
    def install(text):
        mount.write("conf/list", text)
        assert ctl.run("follow", mount / "conf", "--to", etc / "entered", "--once").returncode == 0
        return sorted(path.read_text() for path in etc.glob(".zkfsctl-?.entered/list"))

    (mount / "conf").mkdir()
    mount.write("conf/notes", b"old")
    bench.path("volume").mkdir()
    install(b"one")
    script = f"top=$PWD; {enter}; echo in >$top/seen; until [ -e $top/go ]; do sleep 0.02; done"
    job = bench.spawn(["env", "-C", bench.folder, "unshare", "-m", "sh", "-c", script], "job")
    ctl.await_lines("seen", ["in"])
    resolved = (etc / "entered").resolve()
    os.unlink(mount / "conf/notes")
    assert install(b"two") == ["one", "two"] and install(b"three") == ["one", "three"]
    assert sorted(os.listdir(resolved)) == ["list", "notes"] and (resolved / "list").read_text() == "one"
    bench.path("go").touch()
    assert job.wait() == 0 and install(b"four") == ["four"] and len(os.listdir(etc)) == 2


@pytest.mark.parametrize("protection", [["--mode", "600"], ["--owner", "nobody"]], ids=["mode", "owner"])
def test_copy_that_exposes_a_file_is_hidden_although_it_is_in_use(ctl, mount, etc, protection):
    (mount / "conf").mkdir()
    mount.write("conf/key", b"secret")
    words = ["follow", mount / "conf", "--to", etc / "d", "--once"]
    assert ctl.run(*words).returncode == 0
    with open(etc / "d/key"):
        assert ctl.run(*words, *protection).returncode == 0
        assert list(etc.glob(".zkfsctl-?.d")) == [(etc / "d").resolve()]


def test_once_follows_a_file_that_is_bound_elsewhere(bench, mount, etc):
    mount.write("conf", b"one")
    bench.path("bound").touch()
    script = f"mount --bind {mount / 'conf'} bound && {ZKFSCTL} follow bound --to etc/conf --once"
    bench.run(["unshare", "-m", "sh", "-c", script], cwd=bench.folder)
    assert (etc / "conf").read_text() == "one"


def test_copy_that_cannot_be_removed_blocks_nothing(as_nobody, etc):
    mount, follow = as_nobody
    (mount / "d").mkdir()
    for version in ("one", "two", "three", "four"):
        mount.write("d/blocked", version.encode())
        done = follow(mount / "d", "--to", etc / "lasting")
        assert done.returncode == 0 and (etc / "lasting/blocked").read_text() == version
        assert ("cannot remove the old copy" in done.stderr) == (version != "one")
        assert [path.read_text() for path in etc.glob(".z*/blocked")] == [version]
        (etc / "lasting/of-root").mkdir()
        (etc / "lasting/of-root/cache").touch()


@pytest.mark.no_sanitizer("an ordinary user cannot write the sanitizer's report")
def test_owner_that_cannot_be_kept_is_named_and_can_be_chosen(as_nobody, etc):
    mount, follow = as_nobody
    mount.write("conf", b"new")
    (etc / "conf").write_text("old")
    done = follow(mount / "conf", "--to", etc / "conf")
    assert done.returncode == 1 and "its owner and group" in done.stderr and os.listdir(etc) == ["conf"]
    words = [mount / "conf", "--to", etc / "conf", "--owner", "nobody:nogroup"]
    assert follow(*words, "--settle", 0, "--verify", "grep -q old").returncode == 1 and (etc / "conf").read_text() == "old"
    assert follow(*words).returncode == 0 and (etc / "conf").read_text() == "new"


def test_mount_point_is_named(bench, mount, etc):
    mount.write("conf", b"new")
    (etc / "conf").write_text("old")
    script = f"mount --bind etc/conf etc/conf && exec {ZKFSCTL} follow {mount / 'conf'} --to etc/conf --once"
    done = bench.run(["unshare", "-m", "sh", "-c", script], check=False)
    assert done.returncode == 1 and "it is a mount point" in done.stderr and os.listdir(etc) == ["conf"]


def test_mode_and_owner_hold_for_every_version(ctl, mount, zk, etc):
    def follow(name, *more):
        assert ctl.run("follow", mount / name, "--to", etc / name, "--once", *more).returncode == 0

    (mount / "d/sub").mkdir(parents=True)
    for name in ("d/f", "d/sub/g", "conf"):
        mount.write(name, b"x")
        os.setxattr(mount / name, "user.zk.acl", b"ip:127.0.0.1:cdrwa")
        follow("d", "--mode", "640", "--owner", "12:nogroup")
    assert {access(etc / name) for name in ("d", "d/sub")} == {(0o750, 12, 65534)}
    assert {access(etc / name) for name in ("d/f", "d/sub/g")} == {(0o640, 12, 65534)}
    for more, expected in (([], (0o600, 0, 0)), (["--owner", ":7"], (0o600, 0, 7)), (["--mode", "0444"], (0o444, 0, 7)), ([], (0o444, 0, 7))):
        follow("conf", *more)
        assert access(etc / "conf") == expected


@pytest.mark.parametrize("name", ["conf", "conf/sub/f"])
def test_change_on_the_host_is_reported_and_kept(ctl, mount, etc, name):
    def reports(text):
        wait_for(lambda: f"{text} in {wait(ctl, mount)}", lambda: text in wait(ctl, mount)[1])
        assert wait(ctl, mount)[0] == (text != "applied")

    (mount / name).parent.mkdir(parents=True, exist_ok=True)
    mount.write(name, b"ours\n")
    words = ["--to", etc / "conf", "--group", mount / "group", "--debounce", "0.02", "--", "sh", "-c", f"cat etc/{name} >>reloads"]
    follower = ctl.start("follow", mount / "conf", *words)
    reports("applied")
    file = etc / name
    file.with_name("packaged").write_text("packaged\n")
    file.with_name("packaged").rename(file)
    reports(f"failed: {file} was changed on this host")
    file.unlink()
    reports(f"failed: {file} was removed on this host")
    assert ctl.lines("reloads") == ["ours"]
    follower.signal(signal.SIGHUP)
    reports("applied")
    file.write_text("fix\n")
    reports("was changed")
    assert file.read_text() == "fix\n"
    file.write_text("ours\n")
    reports("applied")
    file.write_text("fix\n")
    reports("was changed")
    mount.write(name, b"fix\n")
    reports("applied")
    assert ctl.lines("reloads") == ["ours", "ours", "ours", "fix"], "the service may have loaded any of the files"


def test_change_during_a_refusal_makes_the_revert_reload(ctl, mount, etc):
    mount.write("conf", b"good\n")
    follower = ctl.start("follow", mount / "conf", "--to", etc / "conf", *FAST, "--check", "! grep typo", "--", "sh", "-c", "cat >>reloads")
    await_log(follower, "applied")
    mount.write("conf", b"typo\n")
    await_log(follower, "refused")
    (etc / "conf").write_text("fix\n")
    await_log(follower, "was changed on this host")
    (etc / "conf").write_text("good\n")
    mount.write("conf", b"good\n")
    ctl.await_lines("reloads", ["good", "good"])


def test_file_that_a_service_adds_to_the_copy_is_no_change(ctl, mount, etc):
    (mount / "conf").mkdir()
    mount.write("conf/f", b"x")
    follower = ctl.start("follow", mount / "conf", "--to", etc / "d", "--", "mkdir", etc / "d/__pycache__")
    await_log(follower, "applied")
    assert "failed" not in follower.log()


def test_once_exits_with_the_outcome(bench, ctl, new_mount, tap, etc):
    mount = new_mount(hosts=tap.hosts)

    def once(*more):
        return ctl.run("follow", mount / "conf", "--to", etc / "conf", "--once", *FAST, *more).returncode

    assert once() == 69 and os.listdir(etc) == []
    mount.write("conf", b"")
    assert once() == 0 and (etc / "conf").read_text() == ""
    mount.write("conf", b"one")
    group = ["--group", mount / "group"]
    assert once("--check", "false") == 1 and once(*group, "--name", "a", "--verify", "! grep one") == 1
    assert once(*group, "--name", "b") == 1, "the version is held"
    assert (etc / "conf").read_text() == ""
    wait_for("they have left the group", lambda: os.listdir(mount / "group/hosts") == [])
    assert once() == 0 and once("--", "false") == 0 and (etc / "conf").read_text() == "one"
    tap.cut()
    wait_for("the mount notices", lambda: mount.session()["state"] != "connected")
    assert once("--timeout", "0.1") == 69, "an equal copy does not show that the version is the present one"
    (etc / "conf").write_text("newer")
    assert once("--timeout", "0.1") == 69 and (etc / "conf").read_text() == "newer"
    tap.mend()


def test_once_waits_for_the_version_that_an_outage_hides(ctl, new_mount, tap, zk, etc):
    mount = new_mount(hosts=tap.hosts)
    mount.write("conf", b"one")
    (etc / "conf").write_text("one")
    tap.cut()
    wait_for("the mount notices", lambda: mount.session()["state"] != "connected")
    zk.set("/conf", b"two")
    follower = ctl.start("follow", mount / "conf", "--to", etc / "conf", "--once", "--timeout", 1000)
    await_log(follower, "cannot confirm the version")
    tap.mend()
    assert follower.wait() == 0 and (etc / "conf").read_text() == "two"


def test_link_into_a_mount_is_no_target(ctl, mount, etc):
    mount.write("conf", b"template")
    (etc / "conf").symlink_to(mount / "conf")
    done = ctl.run("follow", mount / "conf", "--to", etc / "conf", "--once", "--render", "echo rendered")
    assert done.returncode == 2 and "must not be on a zkfs mount" in done.stderr and mount.read("conf") == b"template"


def test_target_that_a_mount_covers_later_is_not_written(bench, ctl, mount):
    mount.write("conf", b"one")
    mount.write("shared", b"precious")
    bench.path("later").mkdir()
    follower = ctl.start("follow", mount / "conf", "--to", bench.path("later/shared"), *FAST)
    await_log(follower, "applied")
    bench.run(["mount", "--bind", mount.path, bench.path("later")])
    try:
        mount.write("conf", b"two")
        await_log(follower, "cannot write")
        follower.terminate()
    finally:
        bench.run(["umount", "-l", bench.path("later")])
    assert mount.read("shared") == b"precious"


@pytest.mark.no_sanitizer("an ordinary user cannot write the sanitizer's report")
def test_root_rolls_back_what_the_owner_of_the_directory_left_unverified(ctl, as_nobody, near_state_dir):
    mount, follow = as_nobody
    os.chown(near_state_dir, 65534, 65534)
    words = [mount / "conf", "--to", near_state_dir / "f", "--", "sh", "-c"]
    mount.write("conf", b"good")
    assert follow(*words, "true").returncode == 0
    mount.write("conf", b"harm")
    assert follow(*words, "kill -9 $PPID").returncode == -signal.SIGKILL
    assert ctl.run("follow", "--once", *words, "grep -q good").returncode == 1
    assert (near_state_dir / "f").read_text() == "good"


def test_new_version_of_a_directory_keeps_the_named_readers_of_a_private_file(bench, ctl, new_mount):
    mount = new_mount(options=["posix"])
    (mount / "tls").mkdir()
    mount.write("tls/key", b"one")
    (mount / "tls/key").chmod(0o600)
    assert ctl.run("follow", "--once", mount / "tls", "--to", "tls").returncode == 0
    os.setxattr(bench.path("tls/key"), "system.posix_acl_access", pack_named_reader(owning_group=4))
    mount.write("tls/key", b"two")
    assert ctl.run("follow", "--once", mount / "tls", "--to", "tls").returncode == 0
    assert bench.path("tls/key").read_bytes() == b"two"
    assert os.getxattr(bench.path("tls/key"), "system.posix_acl_access") == pack_named_reader(owning_group=0)
