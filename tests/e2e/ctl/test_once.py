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
    states = ["failed: verify", "held"]
    wait_for("both report", lambda: all(any(state in follower.log() for follower in ctl.started) for state in states))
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


@pytest.mark.slow
def test_slow_service_is_not_reloaded_and_ends_its_hold_when_it_is_up(bench, ctl, mount, near_state_dir):
    mount.write("conf", b"good")
    (near_state_dir / "conf").write_text("old")
    words = ["follow", mount / "conf", "--group", mount / "group", *FAST]
    slow = [*words, "--to", near_state_dir / "conf"]
    assert ctl.run(*slow, "--once").returncode == 0
    follower = ctl.start(*slow, "--verify", "[ -e up ]", "--", "touch", "reloaded")
    await_log(follower, "failed: verify")
    assert (near_state_dir / "conf").read_text() == "good"
    other = ctl.start(*words, "--to", "other", "--name", "other", "--", "true")
    await_log(other, "held")
    bench.path("used").write_text("old")
    for name, text in ("fresh", "good"), ("used", "old"):  # their services can start
        assert ctl.run(*words, "--to", name, "--name", name, "--once").returncode == 0
        assert bench.path(name).read_text() == text
    bench.path("up").touch()
    await_log(follower, "applied")
    await_log(other, "applied")
    assert not bench.path("reloaded").exists()


@pytest.mark.slow
def test_hold_of_a_slow_start_ends_after_a_restart_and_spares_a_host_that_is_up(bench, ctl, mount):
    def follow(name):
        return ctl.start(*words, "--to", name, "--name", name, "--verify", f"[ -e {name}.up ]", "--", "true")

    mount.write("conf", b"good")
    words = ["follow", mount / "conf", "--group", mount / "group", *FAST]
    assert [ctl.run(*words, "--to", name, "--name", name, "--once").returncode for name in "ab"] == [0, 0]
    first = follow("a")
    await_log(first, "failed: verify")
    second = follow("b")
    await_log(second, "held")
    bench.path("b.up").touch()
    await_log(second, "applied")
    first.terminate()
    bench.sh("touch a.up c.up")
    for name in "ac":
        await_log(follow(name), "applied")


@pytest.mark.slow
def test_service_that_starts_under_the_hold_of_a_slow_start_is_reloaded_only_when_it_is_up(bench, ctl, mount):
    def boot(name):
        words = ["follow", mount / "conf", "--group", mount / "group", *FAST, "--to", name, "--name", name]
        bench.path(name).write_text("old")
        assert ctl.run(*words, "--once").returncode == 0
        return ctl.start(*words, "--verify", f"touch {name}.tried; [ -e {name}.up ]", "--", "test", "-e", f"{name}.up")

    mount.write("conf", b"new")
    await_log(boot("a"), "failed: verify")
    second = boot("b")
    await_log(second, "held")
    bench.path("a.up").touch()
    wait_for(second.log, bench.path("b.tried").exists)
    bench.path("b.up").touch()
    await_log(second, "applied")
    assert bench.path("b").read_text() == "new" and "failed:" not in second.log()


def test_output_of_a_verification_does_not_make_its_failure_a_slow_start(bench, ctl, mount):
    mount.write("conf", b"harm")
    words = ["follow", mount / "conf", "--group", mount / "group", *FAST]
    await_log(ctl.start(*words, "--to", "a", "--verify", "echo the service may still be starting; false", "--", "true"), "failed: verify")
    assert ctl.run(*words, "--to", "b", "--name", "b", "--once").returncode == 1
    assert not bench.path("b").exists()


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


def test_version_that_kills_the_service_is_not_installed_at_its_start(bench, ctl, mount):
    bench.sh("printf good >conf; touch up")
    mount.write("conf", b"harm")
    words = ["follow", mount / "conf", "--to", "conf"]
    await_log(ctl.start(*words, *FAST, "--verify", "[ -e up ]", "--", "rm", "up"), "restored, but")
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
