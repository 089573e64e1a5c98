# SPDX-License-Identifier: Apache-2.0
"""follow --once before a service's start, beside the service's follower."""
import os
import shutil
import signal
from pathlib import Path

import pytest

from harness.bench import BIN, REPO
from harness.ctl import ZKFSCTL, await_log
from harness.waiting import wait_for

FAST = ["--debounce", "0", "--settle", "0"]


@pytest.mark.parametrize("has_group", [False, True], ids=["alone", "group"])
def test_service_that_its_follower_restarts_comes_up(bench, ctl, mount, has_group):
    words = ["follow", str(mount / "conf"), "--to", "conf", *["--group", str(mount / "group")] * has_group]
    restart = ["sh", "-c", f"{ZKFSCTL} {' '.join(words)} --once && cat conf >>starts"]
    mount.write("conf", b"one\n")
    bench.run(restart)
    follower = ctl.start(*words, *FAST, "--verify", "! grep harm", "--", *restart)
    await_log(follower, "applied")
    bench.run(restart)
    mount.write("conf", b"two\n")
    await_log(follower, "applied", 2)
    mount.write("conf", b"harm\n")
    await_log(follower, "restored and reloaded")
    assert "has rejected this version" in bench.run(restart).stderr
    assert ctl.lines("starts") == ["one", "one", "two", "harm", "two", "two"]


@pytest.mark.slow
@pytest.mark.parametrize("below", ["", "/f"], ids=["file", "directory"])
def test_hosts_that_boot_with_a_bad_version_report_it_and_take_the_next(bench, ctl, mount, near_state_dir, below):
    def words(name):
        return ["follow", mount / "conf", "--to", near_state_dir / name, "--group", mount / "group", "--name", name]

    if below:
        (mount / "conf").mkdir()
    for text in b"older", b"good", b"harm":
        mount.write(f"conf{below}", text)
        assert [ctl.run(*words(name), "--once").returncode for name in "ab"] == [0, 0]
    assert len(os.listdir(near_state_dir)) == (4 if below else 2)
    for name in "ab":
        ctl.start(*words(name), *FAST, "--verify", f'grep -q good "$ZKFS_FILE{below}"', "--", "true")
    for follower in ctl.started:
        await_log(follower, "failed: verify")
    wait = ["wait", mount / "conf", "--group", mount / "group", "--hosts", 2]
    assert ctl.run(*wait).returncode == 1
    mount.write(f"conf{below}", b"good")
    assert ctl.run(*wait).returncode == 0
    assert [(near_state_dir / f"{name}{below}").read_text() for name in "ab"] == ["good", "good"]


@pytest.mark.parametrize("has_attributes", [True, False], ids=["xattr", "ramfs"])
def test_service_that_is_still_starting_is_verified_once_and_not_reloaded(bench, ctl, mount, has_attributes):
    mount.write("conf", b"one")
    bench.path("etc").mkdir()
    bench.run(["mount", *(["--bind", "etc"] if has_attributes else ["-t", "ramfs", "none"]), "etc"])
    try:
        words = ["follow", mount / "conf", "--to", "etc/conf", "--group", mount / "group"]
        assert ctl.run(*words, "--once").returncode == 0
        for _ in range(2):
            follower = ctl.start(*words, *FAST, "--verify", "echo v >>log; [ $(wc -l <log) -gt 1 ]", "--", "sh", "-c", "echo reload >>log")
            await_log(follower, "applied")
            follower.terminate()
        assert ctl.lines("log") == ["v", "v"] and os.listdir(bench.path("etc")) == ["conf"]
    finally:
        bench.run(["umount", "-l", "etc"])


def boot_unverified(ctl, mount, *reload):
    """Starts a host of a group whose service is not up. The short --timeout makes the follower report that early."""
    words = ["follow", mount / "conf", "--to", "conf", "--group", mount / "group", *FAST]
    assert ctl.run(*words, "--once").returncode == 0
    follower = ctl.start(*words, "--timeout", 3, "--verify", "[ -e up ]", "--", *reload)
    await_log(follower, "failed: verify")
    return words, follower


def test_slow_service_is_not_reloaded_and_holds_no_host(bench, ctl, mount):
    mount.write("conf", b"good")
    bench.sh("printf old | tee conf used")
    _, follower = boot_unverified(ctl, mount, "touch", "reloaded")
    words = ["follow", mount / "conf", "--group", mount / "group", *FAST]
    assert ctl.run("wait", mount / "conf", "--group", mount / "group").returncode == 1
    await_log(ctl.start(*words, "--to", "running", "--name", "running", "--", "true"), "applied")
    for name in "fresh", "used":
        assert ctl.run(*words, "--to", name, "--name", name, "--once").returncode == 0
        assert bench.path(name).read_text() == "good"
    bench.path("up").touch()
    await_log(follower, "applied")
    assert bench.path("conf").read_text() == "good" and not bench.path("reloaded").exists()


def test_service_that_cannot_start_gets_the_corrected_version_outside_the_group(bench, ctl, mount):
    mount.write("conf", b"bad")
    words, follower = boot_unverified(ctl, mount, "test", "-e", "up")
    mount.write("conf", b"good")
    await_log(follower, "restored, but")
    follower.terminate()
    assert ctl.run(*words[:4], "--once").returncode == 0
    assert bench.path("conf").read_text() == "good"
    bench.path("up").touch()
    await_log(ctl.start(*follower.popen.args[1:]), "applied")
    assert ctl.run("wait", mount / "conf", "--group", mount / "group", "--retry").returncode == 0


def test_failed_reload_holds_the_group_even_if_no_verification_has_passed(bench, ctl, mount):
    """The service may have been running, with a dependency down."""
    mount.write("conf", b"good")
    words, follower = boot_unverified(ctl, mount, "false")
    mount.write("conf", b"harm")
    await_log(follower, "restored, but")
    assert ctl.run(*words, "--once").returncode == 0 and bench.path("conf").read_text() == "good"
    await_log(ctl.start(*words[:2], *words[4:], "--to", "other", "--name", "other", "--", "true"), "held")


def test_repair_on_the_host_stays_until_the_next_version(bench, ctl, mount):
    mount.write("conf", b"bad\n")
    _, follower = boot_unverified(ctl, mount, "sh", "-c", "cat >>reloads")
    bench.sh("echo repaired >conf; touch up")
    await_log(follower, "leaving the changed file")
    assert ctl.lines("conf") == ["repaired"] and not ctl.lines("reloads")
    mount.write("conf", b"good\n")
    await_log(follower, "applied")
    assert ctl.lines("reloads") == ["good"]


@pytest.mark.parametrize("news", ["version", "stop"])
def test_verification_that_waits_for_the_service_delays_nothing(bench, ctl, mount, news):
    mount.write("conf", b"bad")
    words = ["follow", mount / "conf", "--to", "conf"]
    assert ctl.run(*words, "--once").returncode == 0
    follower = ctl.start(*words, *FAST, "--timeout", 200, "--verify", "grep -q good || { touch tried; sleep 200; }", "--", "true")
    wait_for("it verifies", bench.path("tried").exists)
    if news == "version":
        mount.write("conf", b"good")
        await_log(follower, "applied")
    assert follower.terminate() == 0 and "failed" not in follower.log()


def test_rejected_version_is_installed_only_after_its_follower_has_stopped(bench, ctl, mount):
    bench.path("conf").write_text("old")
    mount.write("conf", b"new")
    words = ["follow", mount / "conf", "--to", "conf"]
    follower = ctl.start(*words, *FAST, "--", "grep", "-q", "old")
    await_log(follower, "restored and reloaded")
    for more, status in ([], 0), (["--group", mount / "group"], 0), (["--", "true"], 1):
        done = ctl.run(*words, "--once", *more)
        assert (done.returncode, bench.path("conf").read_text()) == (status, "old") and "stop that follower" in done.stderr
    follower.terminate()
    assert ctl.run(*words, "--once").returncode == 0 and bench.path("conf").read_text() == "new"


def test_later_version_that_takes_the_service_down_is_not_installed_at_its_start(bench, ctl, mount):
    mount.write("conf", b"old")
    words = ["follow", mount / "conf", "--to", "conf"]
    follower = ctl.start(*words, *FAST, "--", "sh", "-c", "grep -q old || touch down; test ! -e down")
    await_log(follower, "applied")
    mount.write("conf", b"new")
    await_log(follower, "restored, but")
    assert ctl.run(*words, "--once").returncode == 0 and bench.path("conf").read_text() == "old"


def test_version_that_arrives_while_the_service_is_down_is_installed_at_its_start(bench, ctl, mount):
    bench.path("conf").write_text("old")
    mount.write("conf", b"new")
    words = ["follow", mount / "conf", "--to", "conf"]
    await_log(ctl.start(*words, *FAST, "--", "false"), "restored, but")
    assert ctl.run(*words, "--once").returncode == 0 and bench.path("conf").read_text() == "new"


@pytest.mark.parametrize("attempt", [1, 2], ids=["install", "rollback"])
def test_start_during_the_followers_first_verification_gets_the_new_version(bench, ctl, mount, attempt):
    """At a boot the reload of a stopped unit succeeds. systemd repeats a start that has failed."""
    bench.path("conf").write_text("old")
    mount.write("conf", b"new")
    words = ["follow", mount / "conf", "--to", "conf"]
    verify = f"echo v >>tries; [ $(wc -l <tries) != {attempt} ] || until [ -e go ]; do sleep 0.02; done; false"
    follower = ctl.start(*words, *FAST, "--timeout", "1h", "--verify", verify, "--", "true")
    ctl.await_lines("tries", ["v"] * attempt)
    early = ctl.run(*words, "--once", "--timeout", 1)
    bench.path("go").touch()
    assert early.returncode == 75
    await_log(follower, "restored, but")
    assert ctl.run(*words, "--once").returncode == 0 and bench.path("conf").read_text() == "new"


@pytest.mark.parametrize("reload", ["rm up", "rm up; false"])
def test_version_that_kills_the_service_of_a_group_is_not_installed_at_its_start(bench, ctl, mount, reload):
    bench.sh("printf good >conf; touch up")
    mount.write("conf", b"harm")
    words = ["follow", mount / "conf", "--to", "conf", "--group", mount / "group"]
    await_log(ctl.start(*words, *FAST, "--verify", "[ -e up ]", "--", "sh", "-c", reload), "restored, but")
    assert ctl.run(*words, "--once").returncode == 0 and bench.path("conf").read_text() == "good"


def test_superseded_version_of_once_is_not_reloaded(bench, ctl, mount):
    mount.write("conf", b"bad\n")
    words = ["follow", mount / "conf", "--to", "conf"]
    assert ctl.run(*words, "--once").returncode == 0
    follower = ctl.start(*words, *FAST, "--verify", "touch tried; grep -q good", "--", "sh", "-c", "cat >>reloads")
    wait_for("it verifies", bench.path("tried").exists)
    mount.write("conf", b"good\n")
    await_log(follower, "applied")
    assert ctl.lines("reloads") == ["good"]


@pytest.mark.parametrize("reload", [[], ["--", "grep", "good"]], ids=["prestart", "reload"])
def test_interrupted_install_is_not_called_applied_in_a_sandbox(bench, ctl, mount, near_state_dir, reload):
    """The bind mount, as of ReadWritePaths=, keeps the working directory from being moved back."""
    target = near_state_dir / "conf"
    target.write_text("good")
    mount.write("conf", b"harm")
    words = ["follow", mount / "conf", "--to", target, "--once", *([] if reload else ["--group", mount / "group"])]
    assert ctl.run(*words, "--", "sh", "-c", "kill -9 $PPID").returncode == -signal.SIGKILL
    sandbox = ["unshare", "-m", "sh", "-c", 'mount --bind "$0" "$0" && exec "$@"', near_state_dir]
    assert bench.run([*sandbox, ZKFSCTL, *words, *reload], check=False).returncode == 1
    assert ctl.run(*words, "--", "grep", "good").returncode == 1
    assert (target.read_text(), os.listxattr(target), os.listdir(near_state_dir)) == ("good", [], ["conf"])


def test_interrupted_install_without_a_reload_is_tried_once_more_in_a_sandbox(bench, ctl, mount, near_state_dir):
    target = near_state_dir / "conf"
    target.write_text("one\n")
    mount.write("conf", b"two\n")
    words = ["follow", mount / "conf", "--to", target, "--once", *FAST, "--verify"]
    assert ctl.run(*words, "kill -9 $PPID").returncode == -signal.SIGKILL
    assert os.listxattr(target) == ["user.zkfsctl.unverified"]  # without a group, only this outlasts the state directory
    sandbox = ["unshare", "-m", "sh", "-c", 'mount --bind "$0" "$0" && exec "$@"', near_state_dir]
    for _ in range(2):
        bench.run([*sandbox, ZKFSCTL, *words, "cat >>verified"])
        assert ctl.lines("verified") == ["two"]
    assert ctl.run(*words, "true").returncode == 0  # empties the state directory


def test_once_succeeds_while_the_follower_verifies_its_file(bench, ctl, mount):
    mount.write("map", b"one")
    words = ["follow", mount / "map", "--to", "map"]
    assert ctl.run(*words, "--once", "--", "true").returncode == 0
    follower = ctl.start(*words, *FAST, "--verify", "touch asked; until [ -e up ]; do sleep 0.02; done", "--", "true")
    wait_for("it verifies", bench.path("asked").exists)
    assert ctl.run(*words, "--once", "--", "true").returncode == 0
    bench.path("up").touch()
    await_log(follower, "applied")


def test_followers_exclude_each_other_while_the_working_directory_is_away(bench, ctl, mount, near_state_dir):
    mount.write("conf", b"one")
    words = ["follow", mount / "conf", "--to", near_state_dir / "conf"]
    follower = ctl.start(*words, "--", "sh", "-c", "touch reloading; until [ -e go ]; do sleep 0.02; done")
    wait_for("it reloads", bench.path("reloading").exists)
    assert ctl.run(*words, "--once", "--", "true").returncode == 75
    bench.path("go").touch()
    await_log(follower, "applied")


@pytest.mark.long("it boots systemd")
def test_under_systemd(bench):
    """The system is an overlay of this one, and has only the units of the story."""
    story = bench.path("story")
    story.mkdir()
    for file in Path(__file__).with_name("once_under_systemd.sh"), BIN / "zkfs", BIN / "zkserver", ZKFSCTL:
        shutil.copy(file, story)
    (story / "story.service").write_text(
        "[Unit]\nDefaultDependencies=no\nSuccessAction=exit-force\nFailureAction=exit-force\n"
        "[Service]\nType=oneshot\nExecStart=/bin/sh /story/once_under_systemd.sh\nStandardOutput=file:/story/output\n"
    )
    script = f"""mkdir top; mount -t tmpfs top top; cd top; mkdir upper work root; cp -r ../story upper
        mount -t overlay -o lowerdir=/,upperdir=upper,workdir=work root root
        unshare --mount --pid --fork --kill-child --net --uts --ipc --cgroup {REPO}/tests/packages/boot "$PWD/root" \
            env SYSTEMD_UNIT_PATH=/story SYSTEMD_GENERATOR_PATH=/none /lib/systemd/systemd --unit=story.service || true
        cat upper/story/output upper/story/log"""
    said = bench.run(["unshare", "--mount", "sh", "-ec", script], check=False)
    assert "\nthe story has ended\n" in said.stdout, said.stdout + said.stderr
