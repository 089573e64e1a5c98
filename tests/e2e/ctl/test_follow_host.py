# SPDX-License-Identifier: Apache-2.0
"""zkfsctl follow beside the scripts, services and mounts of its host."""
import os
import re
import shutil
import signal
from pathlib import Path

import pytest

from harness.ctl import ZKFSCTL, await_log
from harness.inotify import Inotify
from harness.waiting import holds_for, wait_for

JOB = b"""import os, time
print("begun", flush=True)
while not os.path.exists("go"): time.sleep(0.02)
import late
"""


@pytest.mark.parametrize("script", ["jobs/__main__.py", "{}/jobs/__main__.py", "{}/linked"], ids=["relative", "absolute", "link"])
def test_script_outlasts_one_version_of_its_directory(bench, ctl, mount, script):
    def install(version):
        mount.write("jobs/late.py", b"print('version %d')" % version)
        assert ctl.run("follow", mount / "jobs", "--to", "jobs", "--once", "--", "true").returncode == 0

    (mount / "jobs").mkdir()
    mount.write("jobs/__main__.py", JOB)
    install(1)
    bench.path("linked").symlink_to(bench.path("jobs/__main__.py"))
    job = bench.spawn(["/usr/bin/python3", "-B", script.format(bench.folder)], "job")
    await_log(job, "begun")
    install(2)
    install(2)
    bench.path("go").touch()
    assert job.wait() == 0 and "version 1" in job.log()
    install(3)
    assert len(list(bench.folder.glob(".zkfsctl*"))) == 1


def test_service_that_loads_every_name_finds_only_its_file(ctl, mount, near_state_dir):
    def follow(text, then=""):
        mount.write("conf", text)
        reload = f"echo $(ls -A {near_state_dir}; cat) >>seen; {then}"
        return ctl.run("follow", mount / "conf", "--to", near_state_dir / "f", "--once", "--", "sh", "-c", reload).returncode

    assert follow(b"one") == 0 and follow(b"crash", "kill -9 $PPID") == -signal.SIGKILL
    assert os.listdir(near_state_dir) == ["f"]
    assert follow(b"two") == 0 and ctl.lines("seen") == ["f one", "f crash", "f one", "f two"]


def test_such_a_service_on_a_volume_can_load_a_first_file_and_a_restored_one(bench, mount):
    follow = f"{ZKFSCTL} follow {mount / 'conf'} --to etc/f --once --"
    load = "sh -c 'cd etc; cat $(ls -A) >/dev/null'"
    script = f"""mkdir etc; mount -t tmpfs none etc
        echo one >{mount / 'conf'}; {follow} {load}; echo $?
        echo two >{mount / 'conf'}; {follow} {load}; echo $?
        {follow} false; {load}; echo $?
        echo one >{mount / 'conf'}; {follow} echo reloaded; ls -A etc"""
    done = bench.run(["unshare", "-m", "sh", "-c", script])
    assert done.stdout.split() == ["0", "1", "0", "reloaded", "f"] and "restored and reloaded" in done.stderr


def test_unverified_install_beside_the_file_is_rolled_back(ctl, mount, near_state_dir):
    work = near_state_dir / ".zkfsctl-work.f~"
    work.mkdir()
    for path, text in (work / "old", "good"), (work / "unverified", ""), (near_state_dir / "f", "harm"):
        path.write_text(text)
    assert ctl.run("follow", mount / "missing", "--to", near_state_dir / "f", "--once", "--", "cat").stdout == "good"
    assert os.listdir(near_state_dir) == ["f"]


@pytest.mark.parametrize("name", ["conf", "conf/own"])
def test_file_that_the_reload_rewrites_is_applied(bench, ctl, mount, name):
    if "/" in name:
        (mount / "conf").mkdir()
        mount.write("conf/other", b"x")
    mount.write(name, b"one\n")
    follower = ctl.start("follow", mount / "conf", "--to", "conf", "--", "sh", "-c", f"echo state >>{name}")
    await_log(follower, "applied")
    bench.sh(f"echo more >>{name}")
    assert holds_for(0.3, lambda: "failed" not in follower.log())
    mount.write(name, b"two\n")
    await_log(follower, "applied", 2)
    assert ctl.lines(name) == ["two", "state"]
    if "/" in name:
        bench.path("conf/other").write_text("y")
        await_log(follower, "other was changed on this host")


@pytest.mark.parametrize("name", ["conf", "conf/f"])
def test_reload_that_puts_the_previous_version_back_has_failed(bench, ctl, mount, name):
    (mount / name).parent.mkdir(exist_ok=True)
    mount.write(name, b"good\n")
    follower = ctl.start("follow", mount / "conf", "--to", "conf", "--", "sh", "-c", f"grep -q good {name} || echo good >{name}")
    await_log(follower, "applied")
    for count in 1, 2:
        mount.write(name, b"bad %d\n" % count)
        await_log(follower, "failed: the reload has put the previous version back", count)
    assert ctl.lines(name) == ["good"] and follower.log().count("restored and reloaded") == 2


def test_previous_version_that_returns_while_the_reload_settles_is_no_rewrite(bench, ctl, mount):
    mount.write("conf", b"good\n")
    bench.path("conf").write_text("good\n")
    follower = ctl.start("follow", mount / "conf", "--to", "conf", "--group", mount / "group", "--settle", "1h", "--", "true")
    await_log(follower, "applied")
    mount.write("conf", b"bad\n")
    wait_for("its turn has ended", lambda: b"applied" in mount.read("group/turns/1"), ignoring=[FileNotFoundError])
    bench.path("conf").write_text("good\n")
    assert follower.terminate() == 0 and "was changed on this host" in follower.log()


def test_two_versions_may_be_rewritten_to_the_same_bytes(ctl, mount):
    words = ["follow", mount / "conf", "--to", "conf", "--", "sed", "-i", "/^#/d", "conf"]
    mount.write("conf", b"# one\nport\n")
    follower = ctl.start(*words)
    await_log(follower, "applied")
    mount.write("conf", b"# two\nport\n")
    await_log(follower, "applied", 2)
    follower.terminate()
    await_log(ctl.start(*words), "applied")


def test_file_that_the_reload_removes_is_not_applied(ctl, mount):
    mount.write("conf", b"one")
    done = ctl.run("follow", mount / "conf", "--to", "conf", "--once", "--", "rm", "conf")
    assert done.returncode == 1 and "was removed" in done.stderr


@pytest.mark.parametrize("change, outcome", [("echo state >>conf", "applied"), ("rm conf", "was removed")])
def test_file_may_be_rewritten_but_not_removed_while_the_reload_settles(bench, ctl, mount, change, outcome):
    mount.write("conf", b"one\n")
    follower = ctl.start("follow", mount / "conf", "--to", "conf", "--group", mount / "group", "--settle", "1h", "--", "true")
    wait_for("its turn has ended", lambda: b"applied" in mount.read("group/turns/1"), ignoring=[FileNotFoundError])
    bench.sh(change)
    assert holds_for(0.3, lambda: "failed" not in follower.log())
    assert follower.terminate() == 0 and outcome in follower.log()


@pytest.mark.parametrize("mask, more", [("022", ""), ("027", ""), ("022", "--mode 640")])
def test_copy_keeps_the_group_of_a_set_gid_volume(bench, new_mount, mask, more):
    mount = new_mount(options=["posix"])
    bench.sh("install -d -m 2775 -g 4712 volume")
    follow = f"umask {mask}; {ZKFSCTL} follow {mount / 'd'} --to volume/d --once {more} -- true"
    (mount / "d/sub").mkdir(parents=True)
    for name in "d/sub/first", "d/sub/later":
        mount.write(name, b"x")
        bench.sh(follow)
        for path in "d", "d/sub", name:
            status = bench.path("volume", path).stat()
            assert status.st_gid == 4712 and status.st_mode & 0o040, path
    (mount / "d/sub/first").chmod(0o600)
    mount.write("d/sub/first", b"secret")
    bench.sh(follow)
    assert bench.path("volume/d/sub/first").stat().st_mode & 0o777 == (0o640 if more else 0o600)


def test_only_a_mount_on_its_paths_makes_the_follower_read_again(bench, ctl, mount):
    def bytes_read():
        return int(re.search(r"rchar: (\d+)", Path(f"/proc/{follower.pid}/io").read_text())[1])

    (mount / "a b").mkdir()
    for number in range(8):
        mount.write(f"a b/{number}", b"x" * 1000000)
    mount.write("other", b"bound")
    bench.path("unrelated").mkdir()
    mount.sync()
    follower = ctl.start("follow", mount / "a b", "--to", "copy", prefix=["unshare", "-m"])
    inside = ["nsenter", "-m", "-t", follower.pid, "mount"]
    await_log(follower, "applied")

    def is_idle():
        count = bytes_read()
        return holds_for(0.5, lambda: bytes_read() == count)

    wait_for("it is idle", is_idle)
    before = bytes_read()
    bench.run([*inside, "-t", "tmpfs", "none", bench.path("unrelated")])
    bench.run([*inside, "--bind", mount.path, bench.path("unrelated")])
    assert holds_for(1.5, lambda: bytes_read() < before + 1000000)
    bench.run([*inside, "--bind", mount / "other", mount / "a b/0"])
    wait_for("the bound file is installed", lambda: ctl.lines("copy/0") == ["bound"])


def test_follower_without_a_reload_leaves_the_installed_file_untouched(ctl, mount, near_state_dir):
    """A change would restart a service that watches the file. An attribute that stayed would fail rsync -X."""
    target = near_state_dir / "conf"
    target.write_text("one")
    mount.write("conf", b"two")
    words = ["follow", mount / "conf", "--to", target, "--group", mount / "group", "--settle", "20ms"]
    await_log(ctl.start(*words, "--verify", f"stat -c %.9Z {target} >ctime"), "applied")
    assert (target.stat().st_ctime_ns, os.listxattr(target)) == (int(ctl.lines("ctime")[0].replace(".", "")), [])


WAKE_EVENTS = [(".zkfsctl-wake.conf~", {"CREATE", "ISDIR"}), (".zkfsctl-wake.conf~", {"MOVED_FROM", "ISDIR"})]


@pytest.mark.parametrize(
    "reads_old_file, reload, events",
    [(True, [], WAKE_EVENTS), (False, [], []), (True, ["--", "true"], [("conf", {"ATTRIB"})])],
    ids=["woken-early", "not-woken-early", "reloaded"],
)
def test_watcher_of_the_directory_wakes_after_the_verification(bench, ctl, mount, near_state_dir, reads_old_file, reload, events):
    """A path unit that has loaded the old file misses the install during its job. The events are those that the working
    directory has raised before the install, so a watcher that ignores the working directory does not restart its service
    again. Neither does monit, which polls the directory's timestamps and so rarely loads the old file."""
    (near_state_dir / "conf").write_text("one")
    mount.write("conf", b"two")
    words = ["follow", mount / "conf", "--to", near_state_dir / "conf", "--group", mount / "group", "--settle", 0, "--timeout", "1h"]
    words += ["--check", f"cat {near_state_dir}/conf" if reads_old_file else "true"]
    follower = ctl.start(*words, "--verify", "touch busy; until [ -e go ]; do sleep 0.02; done", *reload)
    wait_for("the verification runs", bench.path("busy").exists)
    assert (near_state_dir / "conf").read_text() == "two"
    watcher = Inotify(bench, near_state_dir, [near_state_dir], events=["create", "delete", "move", "attrib", "close_write"])
    try:
        bench.path("go").touch()
        await_log(follower, "applied")
        watcher.flush()
    finally:
        watcher.stop()
    assert [(event.path, event.flags) for event in watcher.events] == events and os.listdir(near_state_dir) == ["conf"]


def test_file_installed_beside_another_change_wakes_its_watcher_again(ctl, mount, near_state_dir):
    """A path unit that watches both files misses the second change during its job."""
    target = near_state_dir / "conf"
    target.write_text("one")
    (near_state_dir / "other").write_text("edited")
    mount.write("conf", b"two")
    words = ["follow", mount / "conf", "--to", target, "--group", mount / "group", "--settle", "20ms", "--timeout", "1h"]
    await_log(ctl.start(*words, "--verify", f"stat -c %.9Z {target} >ctime"), "applied")
    assert target.stat().st_ctime_ns > int(ctl.lines("ctime")[0].replace(".", "")) and not os.listxattr(target)


def test_restored_file_and_the_next_version_each_get_a_later_second(bench, ctl, mount):
    bench.path("conf").write_text("good")
    mount.write("conf", b"harm")
    follower = ctl.start("follow", mount / "conf", "--to", "conf", "--", "sh", "-c", "stat -c %Y conf >>mtimes; ! grep -q harm")
    await_log(follower, "restored and reloaded")
    mount.write("conf", b"next")
    await_log(follower, "applied")
    rejected, restored, corrected = map(int, ctl.lines("mtimes"))
    assert rejected < restored < corrected


def test_failure_beside_a_settling_host_holds_no_newcomer(ctl, mount):
    def follow(name, *words):
        return ctl.start("follow", mount / "conf", "--to", name, "--group", mount / "group", "--name", name, *words)

    mount.write("conf", b"one\n")
    follow("healthy", "--settle", "1h", "--", "true")
    ctl.await_lines("healthy", ["one"])
    await_log(follow("faulty", "--", "false"), "failed")
    await_log(follow("new", "--settle", 0, "--", "true"), "applied")


def test_rollback_does_not_sleep_and_the_next_process_gets_a_later_second(bench, ctl, mount):
    """During a sleep, a service that crashes on the rejected file would use up its start limit."""
    words = ["follow", "--once", mount / "conf", "--to", "conf", "--", "sh", "-c", "stat -c %Y conf >>mtimes; ! grep -q harm && touch loaded"]
    bench.path("conf").write_text("good")
    mount.write("conf", b"harm")

    def restores_ahead():
        assert ctl.run(*words).returncode == 1
        return bench.path("loaded").stat().st_mtime_ns < bench.path("conf").stat().st_mtime_ns

    wait_for("a rollback within the rejected file's second", restores_ahead)
    mount.write("conf", b"next")
    assert ctl.run(*words).returncode == 0
    rejected, restored, corrected = map(int, ctl.lines("mtimes")[-3:])
    assert rejected < restored < corrected


def test_failed_rollback_reloads_only_once(bench, ctl, mount):
    """Each further restart counts towards the service's start limit."""
    bench.path("conf").write_text("good\n")
    mount.write("conf", b"harm\n")
    done = ctl.run("follow", "--once", mount / "conf", "--to", "conf", "--settle", 0, "--verify", "false", "--", "sh", "-c", "cat >>loaded")
    assert done.returncode == 1 and ctl.lines("loaded") == ["harm", "good"]


@pytest.mark.parametrize(("verify", "outcome"), [("false", "the file of the unfinished turn stays"), ("true", "applied")])
def test_unfinished_turn_is_verified_without_the_state_directory(bench, ctl, mount, verify, outcome):
    words = ["follow", mount / "conf", "--group", mount / "group", "--settle", 0]
    mount.write("conf", b"new")
    bench.path("conf").write_text("old")
    crashed = ctl.start(*words, "--to", "conf", "--verify", "echo begun >log; sleep 1000")
    ctl.await_lines("log", ["begun"])
    crashed.kill9()
    wait_for("the host has left", lambda: not os.listdir(mount / "group/hosts"))
    shutil.copy(bench.path("conf"), bench.path("stateless"))
    ctl.run("follow", "--once", mount / "conf", "--to", "conf")  # removes the working directory
    await_log(ctl.start(*words, "--to", "stateless", "--timeout", 1, "--verify", verify), outcome)
