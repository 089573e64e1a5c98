# SPDX-License-Identifier: Apache-2.0
"""zkfsctl lock, barrier and follow while the mount has no server."""
import contextlib
import fcntl
import os
import shutil
from pathlib import Path

import pytest

from harness.bench import BROKEN_LINE, NO_QUORUM
from harness.ctl import ZKFSCTL, await_log
from harness.ensemble import freeze, log_bytes
from harness.mounts import Mount
from harness.publishing import start_followers
from harness.waiting import wait_for

VERBS = {"lock": [], "barrier": [1]}


def open_files_of(pid):
    files = []
    for fd in Path(f"/proc/{pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):
            files.append(os.readlink(fd))
    return files


@pytest.mark.own_server(tickTime=500)
@pytest.mark.parametrize("has_cache", [False, True], ids=["plain", "cache_dir"])
@pytest.mark.threads
def test_wait_outlasts_an_outage(bench, ctl, new_mount, tap, zk, has_cache):
    bench.expect_log(BROKEN_LINE, r" WARN +cache no server answers")
    for verb in VERBS:
        zk.create(f"/{verb}/.keep", makepath=True)
    mount = new_mount(hosts=tap.hosts, options=["session_timeout=2", *[f"cache_dir={bench.path('cache')}"] * has_cache])
    wait_for("there is a copy", lambda: not has_cache or mount.session()["cache"] == "current")
    tap.cut()
    wait_for("it is offline", lambda: ctl.run("status", "--timeout", 60, mount.path).returncode == 4, pause=0.1)
    wait_for("it serves the copy", lambda: not has_cache or mount.session()["cache"] == "serving")
    waiters = [ctl.start(verb, mount / verb, *VERBS[verb], "--timeout", "1h", "--", "true") for verb in VERBS]
    for waiter in waiters:
        await_log(waiter, "the mount has no server")
    done = ctl.run("lock", mount / "lock", "--nonblock", "--", "true")
    assert done.returncode == 69 and "the mount has no server" in done.stderr
    tap.mend()
    assert [waiter.wait() for waiter in waiters] == [0, 0]


@pytest.mark.own_server(maxSessionTimeout=3600000)
def test_timeout_ends_the_wait_for_a_silent_server(ctl, new_mount, tap):
    """The mount itself would wait for an hour."""
    mount = new_mount(hosts=tap.hosts, options=["session_timeout=3600"])
    for verb in VERBS:
        assert ctl.run(verb, mount / verb, *VERBS[verb], "--", "true").returncode == 0
    tap.hold()
    try:
        waiters = [
            (ctl.start(verb, mount / name, *VERBS[verb], "--timeout", 0.2, "--", "true"), status)
            for verb, status in (("lock", 69), ("barrier", 75))
            for name in (verb, f"unknown-{verb}/path")
        ]
        for waiter, status in waiters:
            assert waiter.wait() == status and "no answer in time" in waiter.log() and "is locked" not in waiter.log()
    finally:
        tap.release()


@pytest.mark.slow
def test_lock_released_on_a_read_only_server_is_free_when_the_quorum_returns(bench, new_ensemble):
    bench.expect_log(NO_QUORUM)
    ensemble = new_ensemble(["zkserver"] * 3, maxSessionTimeout=3600000, **{"readonlymode.enabled": "true"}).start()
    last, *others = ensemble.servers
    mount = Mount(bench, last.hosts, options=["ro_ok", "session_timeout=3600"]).start()
    try:
        (mount / "l").mkdir()
        with open(mount / "l/.zk/lock") as file:
            fcntl.flock(file, fcntl.LOCK_EX)
            for server in others:
                server.kill9()
            wait_for("it reads only", lambda: mount.session()["state"] == "read-only")
            fcntl.flock(file, fcntl.LOCK_UN)
        waiter = bench.spawn([ZKFSCTL, "lock", mount / "l", "--timeout", 100, "--", "true"], "waiter")
        await_log(waiter, "the mount has no server")
        for server in others:
            server.start(wait=False)
        assert waiter.wait() == 0
    finally:
        mount.close()


@pytest.mark.slow
def test_lock_requested_as_the_quorum_goes_is_granted_when_it_returns(bench, new_ensemble):
    bench.expect_log(NO_QUORUM)
    ensemble = new_ensemble(["zkserver"] * 3, maxSessionTimeout=3600000, **{"readonlymode.enabled": "true"}).start()
    leader, followers = ensemble.leader(), ensemble.followers()
    mount = Mount(bench, leader.hosts, options=["ro_ok", "session_timeout=3600"]).start()
    try:
        (mount / "l").mkdir()
        assert b"__lock__" not in log_bytes(leader)
        freeze(*followers)
        waiter = bench.spawn([ZKFSCTL, "lock", mount / "l", "--timeout", 60, "--", "true"], "waiter")
        wait_for("only the leader has logged the request", lambda: b"__lock__" in log_bytes(leader))
        for server in followers:
            server.kill9()
        wait_for("it reads only", lambda: mount.session()["state"] == "read-only")
        await_log(waiter, "the mount has no server")
        followers[0].start(wait=False)
        assert waiter.wait() == 0
    finally:
        mount.close()


@pytest.mark.parametrize("ending", ["server returns", "mount is replaced"])
def test_follower_keeps_its_turn_through_an_outage(bench, ctl, new_mount, tap, zk, ending):
    bench.expect_log(BROKEN_LINE)
    zk.create("/conf", b"old")
    cut, direct = new_mount("cut", hosts=tap.hosts, options=["session_timeout=40", "timeout=0.2"]), new_mount("direct")
    bench.path("link").symlink_to(cut.path)
    start_followers(ctl, bench.path("link"), "a")
    follower = ctl.started[-1]
    bench.path("hold-a").touch()
    zk.set("/conf", b"new")
    wait_for("the follower verifies the value", bench.path("busy").exists)
    tap.cut()
    bench.path("hold-a").unlink()
    await_log(follower, "cannot record the outcome")
    wait_for("the follower has reported", lambda: "conf: applied" in follower.log().partition("cannot record the outcome")[2])
    turn = str(cut / "rollout/turns/1")
    assert turn in open_files_of(follower.pid)
    if ending == "mount is replaced":
        bench.run(["ln", "-sfn", direct.path, "link"])
        wait_for("the follower lets go", lambda: turn not in open_files_of(follower.pid))
    tap.mend()
    wait_for("the outcome is recorded", lambda: b"state applied" in zk.get("/rollout/turns/1")[0])


def test_read_only_mount_is_no_outage(ctl, new_mount, zk):
    zk.create("/d/.keep", makepath=True)
    mount = new_mount(options=["ro"])
    for verb in VERBS:
        done = ctl.run(verb, mount / "d", *VERBS[verb], "--", "true")
        assert done.returncode == 69 and "Read-only file system" in done.stderr


@pytest.mark.no_sanitizer("the leak check needs a process too")
def test_eagain_of_another_call_is_no_taken_lock(bench, new_mount):
    mount = new_mount(options=["allow_other", "umask=0"])
    bench.folder.parent.chmod(0o755)
    unable_to_fork = ["setpriv", "--reuid=4321", "--regid=4321", "--clear-groups", "prlimit", "--nproc=1"]
    done = bench.run([*unable_to_fork, shutil.copy(ZKFSCTL, bench.folder), "lock", mount / "l", "--nonblock", "--", "true"], check=False)
    assert done.returncode == 69 and "Resource temporarily unavailable" in done.stderr


@pytest.mark.no_sanitizer("the leak check needs a process too")
def test_lock_explains_every_lack_of_processes(bench, new_mount):
    mount = new_mount(options=["allow_other", "umask=0"])
    bench.folder.parent.chmod(0o755)
    uid = 100_000 + os.getpid()  # the limit counts all processes of the user
    lock = [shutil.copy(ZKFSCTL, bench.folder), "lock", mount / "l", "--nonblock", "--", "true"]
    for limit in range(1, 8):
        user = ["setpriv", f"--reuid={uid}", f"--regid={uid}", "--clear-groups", "prlimit", f"--nproc={limit}"]
        done = bench.run([*user, *lock], check=False)
        assert (done.returncode == 0) != ("Resource temporarily unavailable" in done.stderr), limit
    assert done.returncode == 0


def test_first_install_in_an_outage_warns_and_stays_private(bench, ctl, new_mount, tap, zk):
    bench.expect_log(BROKEN_LINE)
    zk.create("/dir/main", b"1", makepath=True)
    mount = new_mount(hosts=tap.hosts, options=["session_timeout=40", "timeout=0.2"])
    sources = {"file": mount / "dir/main", "copy": mount / "dir"}
    for name, source in sources.items():
        done = wait_for("it installs", lambda: (run := ctl.run("follow", source, "--to", f"usual-{name}", "--once")).returncode == 0 and run)
        assert "warning" not in done.stderr and bench.path(f"usual-{name}").stat().st_mode & 0o004
    tap.cut()
    wait_for("the mount has no server", lambda: mount.session()["state"] != "connected")
    followers = [ctl.start("follow", source, "--to", name, "--", "true") for name, source in sources.items()]
    for follower in followers:
        await_log(follower, "is installed with private modes")
    tap.mend()
    zk.set("/dir/main", b"key")
    for name in "file", "copy/main":
        ctl.await_lines(name, ["key"])
        assert bench.path(name).stat().st_mode & 0o077 == 0
    assert [follower.log().count("use chmod or --mode") for follower in followers] == [1, 1]
