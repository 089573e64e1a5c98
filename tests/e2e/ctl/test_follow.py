# SPDX-License-Identifier: Apache-2.0
"""zkfsctl follow and wait."""
import os
import re
import shutil
import signal
from pathlib import Path

import pytest

from harness.ctl import await_log
from harness.waiting import holds_for, wait_for

FAST = ["--debounce", "0", "--settle", "0"]
JUDGED = ["--check", '! grep typo "$ZKFS_FILE"', "--verify", '! grep harm "$ZKFS_FILE"']
LOGGED = ["--", "sh", "-c", "cat >>reloads"]


@pytest.mark.apache_old
def test_check_install_verify_and_roll_back(bench, ctl, mount, zk):
    zk.create("/conf", b"one\n")
    mount.shows("conf")
    target = bench.path("installed")
    target.write_text("old\n")
    target.chmod(0o640)
    os.chown(target, 12, 34)
    follower = ctl.start("follow", mount / "conf", "--to", target, *FAST, *JUDGED, *LOGGED)
    await_log(follower, "applied")
    zk.set("/conf", b"typo $(touch injected)\n")
    await_log(follower, "refused: check exited with status 1: typo")
    assert target.read_text() == "one\n"
    zk.set("/conf", b"harm\n")
    await_log(follower, "the previous file is restored and reloaded")
    assert target.read_text() == "one\n"
    zk.set("/conf", b"one\n")
    await_log(follower, "applied", 2)
    zk.set("/conf", b"two\n")
    await_log(follower, "applied", 3)
    assert follower.terminate() == 0
    await_log(ctl.start("follow", mount / "conf", "--to", target, *LOGGED), "applied")
    assert ctl.lines("reloads") == ["one", "harm", "one", "two"], "equal bytes cause no reload"
    status = target.stat()
    assert (status.st_mode & 0o777, status.st_uid, status.st_gid) == (0o640, 12, 34)
    assert not bench.path("injected").exists() and not list(bench.folder.glob(".zkfsctl*"))


def test_command_that_hangs_is_killed_and_a_daemon_that_it_starts_is_not(bench, ctl, mount):
    mount.write("conf", b"hang\n")
    daemon = "(until [ -e go ]; do sleep 0.02; done; echo late >&2; echo alive >daemon) &"
    follower = ctl.start("follow", mount / "conf", "--timeout", "0.2", "--", "sleep", "1000")
    await_log(follower, "failed: reload timed out")
    follower = ctl.start("follow", mount / "conf", "--", "sh", "-c", daemon)
    await_log(follower, "applied")
    bench.path("go").touch()
    ctl.await_lines("daemon", ["alive"])


def test_ends_on_the_last_version_whatever_happens_to_the_path(bench, ctl, new_mount, zk):
    here, there = new_mount("here", options=["posix"]), new_mount("there", options=["posix"])

    def publish(version):
        (there / "app" / version).mkdir(parents=True)
        (there / "app" / version / "conf").write_text(version)
        (there / "app/new").symlink_to(version)
        (there / "app/new").rename(there / "app/current")
        ctl.await_lines("installed", [version])

    follower = ctl.start("follow", here / "app/current/conf", "--to", "installed", *FAST)
    await_log(follower, "No such file")
    publish("v1")
    publish("v2")
    zk.delete("/app", recursive=True)
    await_log(follower, "No such file", 2)
    there.sync()
    assert ctl.lines("installed") == ["v2"]
    publish("v3")
    for number in range(100):
        zk.set("/app/v3/conf", b"%d" % number)
    ctl.await_lines("installed", ["99"])
    here.unmount()
    await_log(follower, "not on a zkfs mount")
    (here / "app/current").mkdir(parents=True)
    (here / "app/current/conf").write_text("local")
    follower.signal(signal.SIGHUP)
    assert holds_for(0.1, lambda: ctl.lines("installed") == ["99"])
    shutil.rmtree(here / "app")
    here.start()
    zk.set("/app/v3/conf", b"remounted")
    ctl.await_lines("installed", ["remounted"])


def test_directory_is_installed_or_rendered_as_a_whole(bench, ctl, mount, zk):
    zk.create("/d/sub/key", b"k1", makepath=True)
    zk.create("/d/" + "x" * 400, b"long")
    mount.announces("d/sub/key")
    target = bench.path("installed")
    verify = ["--verify", '! grep -r harm "$ZKFS_FILE"/']
    follower = ctl.start("follow", mount / "d", "--to", target, *FAST, *verify)
    ctl.start("follow", mount / "d", "--to", "rendered", "--render", 'cd "$ZKFS_SOURCE"; cat sub/* x*')
    ctl.await_lines("installed/sub/key", ["k1"])
    zk.set("/d/sub/key", b"k2")
    ctl.await_lines("installed/sub/key", ["k2"])
    ctl.await_lines("rendered", ["k2long"])
    zk.set("/d/sub/key", b"harm")
    await_log(follower, "restored and reloaded")
    assert (target / "sub/key").read_text() == "k2"
    bench.path("etc/precious").mkdir(parents=True)
    await_log(ctl.start("follow", mount / "d", "--to", "etc"), "Directory not empty")
    assert os.listdir(bench.path("etc")) == ["precious"]


def test_link_in_the_tree_cannot_copy_a_local_file(bench, ctl, new_mount):
    mount = new_mount(options=["posix"])
    bench.path("secret").write_text("secret")
    (mount / "d").mkdir()
    (mount / "d/link").symlink_to(bench.path("secret"))
    await_log(ctl.start("follow", mount / "d", "--to", "installed"), "not on a zkfs mount")
    assert not bench.path("installed").exists()


def test_empty_directory_without_a_server_is_not_empty(bench, ctl, new_mount, tap):
    mount = new_mount(hosts=tap.hosts)
    (mount / "d").mkdir()
    assert os.listdir(mount / "d") == []
    tap.cut()
    wait_for("the mount notices", lambda: mount.session()["state"] != "connected")
    follower = ctl.start("follow", mount / "d", "--to", "installed", "--render", "echo none")
    await_log(follower, "the mount has no server")
    assert not bench.path("installed").exists()
    tap.mend()
    ctl.await_lines("installed", ["none"])


def start_group(ctl, mount, count, *more):
    def start(name):
        reload = ["--", "sh", "-c", 'echo "$0 $(cat)" >>reloads; while grep -q hang "$ZKFS_FILE"; do sleep 0.02; done', name]
        words = ["--to", name, "--group", mount / "group", "--name", name, *FAST, *JUDGED, *more, *reload]
        return ctl.start("follow", mount / "conf", *words, name=name)

    return {f"h{number}": start(f"h{number}") for number in range(count)}, start


def wait(ctl, mount, *more):
    done = ctl.run("wait", mount / "conf", "--group", mount / "group", *more)
    return done.returncode, sorted(re.findall(r"^h\d (\w+)", done.stdout, re.M)), done.stdout


@pytest.mark.parametrize("parallel", [1, 2])
@pytest.mark.apache_old
def test_rollout_stops_at_the_first_failure(ctl, mount, zk, parallel):
    mount.write("conf", b"good")
    assert "has no follower" in ctl.run("wait", mount / "conf", "--group", mount / "group").stderr
    start_group(ctl, mount, 4, "--parallel", parallel)
    assert wait(ctl, mount, "--hosts", 4)[:2] == (0, ["applied"] * 4)
    zk.set("/conf", b"typo\x1b[2J")
    status, states, text = wait(ctl, mount)
    assert (status, states) == (1, ["refused"] * 4) and "check exited with status 1: typo\\x1b[2J" in text
    zk.set("/conf", b"harm")
    for retries, more in enumerate(([], ["--retry"]), 1):
        status, states, _ = wait(ctl, mount, *more)
        assert status == 1 and set(states) == {"failed", "held"} and states.count("failed") <= parallel
        assert retries <= sum("harm" in line for line in ctl.lines("reloads")) <= retries * parallel
    assert [ctl.lines(f"h{number}") for number in range(4)] == [["good"]] * 4
    assert mount.read("group/hosts/h0").startswith(b"zkfsctl 1\n")
    zk.set("/conf", b"better")
    assert wait(ctl, mount)[:2] == (0, ["applied"] * 4)


def test_host_that_dies_in_its_turn_halts_the_rollout_and_recovers(ctl, mount):
    mount.write("conf", b"good")
    followers, start = start_group(ctl, mount, 3)
    assert wait(ctl, mount, "--hosts", 3)[0] == 0
    mount.write("conf", b"hang")
    victim = wait_for("one reloads", lambda: [line[:2] for line in ctl.lines("reloads") if "hang" in line])[0]
    followers[victim].kill9()
    status, states, text = wait(ctl, mount)
    assert (status, states) == (1, ["failed", "held", "held"]) and f"{victim} did not finish its turn" in text
    await_log(start(victim), f"failed: {victim} did not finish its turn")
    assert ctl.lines("reloads")[3:] == [f"{victim} hang", f"{victim} good"]


@pytest.mark.parametrize("value", [b"good", b"harm"], ids=["applied", "held"])
def test_idle_follower_makes_no_request_and_does_not_wake(ctl, mount, new_mount, value):
    mount.write("conf", value)
    followers, _ = start_group(ctl, mount, 1)
    for name in ("h1", "h2", "h3"):
        other = new_mount(f"mount-{name}")
        ctl.start("follow", other / "conf", "--group", other / "group", "--name", name, "--", "grep", "-q", "good")
    assert wait(ctl, mount, "--hosts", 4)[0] == (value == b"harm")
    wait_for("all have reported", lambda: len(wait(ctl, mount)[1]) == 4)

    def activity():
        switches = re.findall(r"ctxt_switches:.*", Path(f"/proc/{followers['h0'].pid}/status").read_text())
        return switches, {key: value for key, value in mount.stats().items() if key.startswith("zkfs_zookeeper_requests")}

    def is_idle():
        before = activity()
        return holds_for(1.2, lambda: activity() == before, pause=0.2)

    wait_for("it is idle for longer than its retry period", is_idle)


def test_copy_is_no_more_readable_than_its_source(bench, ctl, new_mount):
    mount = new_mount(options=["posix"])
    (mount / "private").mkdir(0o700)
    (mount / "d").mkdir()
    for name in ("private/file", "d/public", "d/guarded"):
        mount.write(name, b"x")
    (mount / "d/link").symlink_to("../private/file")
    os.setxattr(mount / "d/guarded", "user.zk.acl", b"ip:127.0.0.1:cdrwa")

    def mode(name):
        return bench.path(name).stat().st_mode & 0o777

    follower = ctl.start("follow", mount / "d", "--to", "d")
    await_log(follower, "applied")
    await_log(ctl.start("follow", mount / "private/file", "--to", "file"), "applied")
    await_log(ctl.start("follow", mount / "d/guarded", "--to", "rendered", "--render", "cat"), "applied")
    assert [mode(name) for name in ("d/public", "d/guarded", "d/link", "file", "rendered")] == [0o644, *[0o600] * 4]
    (mount / "d/public").chmod(0o600)
    wait_for("the chmod arrives", lambda: mode("d/public") == 0o600)


def test_file_that_has_become_a_directory_is_not_applied(ctl, mount, zk):
    mount.write("conf", b"one\n")
    follower = ctl.start("follow", mount / "conf", "--", "sh", "-c", 'echo "[$(cat)]" >>reloads')
    await_log(follower, "applied")
    zk.create("/conf/child")
    await_log(follower, "Is a directory")
    zk.delete("/conf/child")
    zk.set("/conf", b"two\n")
    mount.sync()
    os.setxattr(mount / "conf", "user.zk.kind", b"file")
    ctl.await_lines("reloads", ["[one]", "[two]"])


def test_directory_is_no_empty_input(ctl, mount, zk):
    zk.create("/conf", b"value")
    zk.create("/conf/child", b"inside")
    mount.sync()
    follower = ctl.start("follow", mount / "conf", "--", "touch", "reloaded")
    await_log(follower, "without --to, --render or a final slash")
    ctl.start("follow", f"{mount.path}/conf/", "--", "sh", "-c", 'echo "$(cat "$ZKFS_FILE/child")" >>seen')
    ctl.await_lines("seen", ["inside"])
    zk.set("/conf/child", b"changed")
    ctl.await_lines("seen", ["inside", "changed"])
    assert not ctl.bench.path("reloaded").exists()


@pytest.mark.parametrize("parallel", [1, 2])
@pytest.mark.parametrize("between", [b"good", b"typo", b"other"])
def test_hold_ends_when_the_source_leaves_the_version(bench, ctl, mount, parallel, between):
    mount.write("conf", b"good")
    for name in ("h0", "h1", "h2"):
        words = ["--to", name, "--group", mount / "group", "--name", name, "--parallel", parallel, *FAST, *JUDGED[:2]]
        ctl.start("follow", mount / "conf", *words, "--verify", "! grep tls || test -e certificate")
    assert wait(ctl, mount, "--hosts", 3)[0] == 0
    mount.write("conf", b"tls")
    assert "held" in wait(ctl, mount)[1]
    mount.write("conf", between)
    assert wait(ctl, mount)[0] == (between == b"typo")
    bench.path("certificate").touch()
    mount.write("conf", b"tls")
    assert wait(ctl, mount)[:2] == (0, ["applied"] * 3)


def test_newcomer_that_fails_on_the_version_of_all_others_holds_nobody(ctl, mount):
    mount.write("conf", b"good")
    _, start = start_group(ctl, mount, 2)
    assert wait(ctl, mount, "--hosts", 2)[0] == 0
    ctl.start("follow", mount / "conf", "--group", mount / "group", "--name", "h8", "--", "false")
    assert wait(ctl, mount, "--hosts", 3)[:2] == (1, ["applied", "applied", "failed"])
    await_log(start("h9"), "applied")


def test_group_that_does_not_exist_is_named(ctl, mount):
    mount.write("conf", b"good")
    waiter = ctl.start("wait", mount / "conf", "--group", mount / "group", "--hosts", 1)
    await_log(waiter, "does not exist yet")
    await_log(start_group(ctl, mount, 1)[0]["h0"], "created the group")
    assert waiter.wait() == 0


def test_name_of_another_host_is_refused_without_a_request_that_waits(ctl, mount, new_mount):
    mount.write("conf", b"good")
    followers, _ = start_group(ctl, mount, 1)
    assert wait(ctl, mount, "--hosts", 1)[0] == 0
    other = new_mount("other", options=["session_timeout=600"])
    second = ctl.start("follow", other / "conf", "--group", other / "group", "--name", "h0", "--", "true")
    await_log(second, "use --name")
    followers["h0"].terminate()
    await_log(second, "applied")
