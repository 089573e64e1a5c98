# SPDX-License-Identifier: Apache-2.0
"""A planned takeover either succeeds, or changes nothing and says why."""
import errno
import fcntl
import os
import signal

import pytest
from kazoo.security import make_digest_acl

from harness.bench import BROKEN_LINE, ZKFS
from harness.servers import NEVER_MS
from harness.successor import SteppedSuccessor, Users
from harness.takeover import PATIENT, replace
from harness.waiting import wait_for

pytestmark = pytest.mark.own_server(maxSessionTimeout=NEVER_MS)

BEFORE_COMMIT = ["step: check the options and files", "step: try a connection", "connected session=", "step: check the state"]
AFTER_COMMIT = ["step: wait until the daemon has left", "step: restore the state", "step: resume the session"]


@pytest.fixture
def server_kind():
    return "zkserver"


@pytest.fixture
def mount(new_mount):
    return new_mount(options=PATIENT)


@pytest.fixture
def users(mount, new_mount, zk):
    with Users(mount, new_mount("other"), zk) as users:
        yield users


def run(mount, options, hosts=None):
    return mount.bench.run([ZKFS, hosts or mount.hosts, mount.path, "-o", options], check=False)


def refusal(mount, options, hosts=None):
    done = run(mount, ",".join(["takeover", *PATIENT, options]), hosts)
    assert done.returncode == 32 and "its daemon keeps serving" in done.stderr
    assert mount.process.is_running()
    return done.stderr


def take_over(mount, *options):
    old, mount.options = mount.process, [*options, "takeover"]
    mount.start()
    assert "taken over" in mount.process.log() and old.wait() == 0


def held_at(mount, step, options=()):
    successor = SteppedSuccessor(mount, options)
    successor.hold_at(step)
    successor.killed_by_test = True
    return successor


# ---- at each step --------------------------------------------------------------------------------


def test_the_daemon_serves_on_if_its_successor_ends_or_hangs_before_the_commit(bench, mount, users):
    bench.expect_log("ERROR +takeover cannot take over .*: interrupted; its daemon keeps serving")
    for step in BEFORE_COMMIT:
        for number, status in ((signal.SIGINT, 8), (signal.SIGKILL, -signal.SIGKILL)):
            successor = held_at(mount, step)
            users.noticed_nothing()
            successor.release_after(number)
            assert successor.wait() == status, successor.log()
            users.noticed_nothing()
            assert mount.process.is_running()


def test_a_successor_that_is_interrupted_after_the_commit_completes_the_takeover(bench, mount, users):
    bench.expect_log("WARN +mount .* ignored: the previous daemon has left")
    for step, number in zip(AFTER_COMMIT, (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)):
        old, mount.process = mount.process, held_at(mount, step)
        mount.process.release_after(number)
        assert old.wait() == 0
        wait_for(mount.process.log, mount.answers)
        users.noticed_nothing()


def test_the_next_daemon_continues_if_a_successor_dies_after_the_commit(mount, users):
    for step in AFTER_COMMIT:
        successor = held_at(mount, step)
        assert mount.process.wait() == 0
        successor.release_after(signal.SIGKILL)
        successor.wait()
        assert "taken over" in mount.start().process.log()
        users.noticed_nothing()


def test_a_successor_that_hangs_after_the_commit_is_killed(mount, users):
    successor = held_at(mount, "step: restore the state", ["takeover_timeout=0"])
    wait_for("its guard kills it", lambda: not successor.is_running())
    successor.release()
    assert successor.wait() == -signal.SIGKILL
    assert "taken over" in mount.start().process.log()
    users.noticed_nothing()


def test_a_successor_that_fails_after_the_commit_leaves_the_session_and_the_mount(bench, mount, users):
    bench.expect_log("ERROR +mount cannot serve .* after its daemon has left", "ERROR +cache ")
    cache = bench.path("cache")
    successor = held_at(mount, "step: wait until the daemon has left", [f"cache_dir={cache}"])
    cache.rmdir()
    cache.touch()
    successor.release()
    assert successor.wait() == 32
    assert "taken over" in mount.start().process.log()
    users.noticed_nothing()


def test_the_session_is_resumed_before_a_large_state_is_restored(bench, new_mount, tap, zk):
    mount = new_mount(hosts=tap.hosts, options=PATIENT)
    session = mount.session_id()
    for name in "ab":
        mount.write(f".{name}.swp", b"x" * 900_000)
    replace(mount, "kill")
    assert mount.process.log().count(f"connected session={session:#x}") == 2
    assert mount.session_id() == session
    for name in "ab":
        os.unlink(mount / f".{name}.swp")


# ---- refusals ------------------------------------------------------------------------------------


def test_wrong_settings_change_nothing(bench, mount, users):
    auth = bench.path("auth")
    auth.write_text("unknown:scheme\n")
    auth.chmod(0o600)
    assert "refuses this identity" in refusal(mount, f"auth_file={auth}")
    for option in ("pid_file", "log_file", "cache_dir"):
        assert f"{option}={auth}/below" in refusal(mount, f"{option}={auth}/below")
    assert "must be outside the mount" in refusal(mount, f"log_file={mount.path}/log")
    assert "lock_dir= cannot change while /app/job is locked" in refusal(mount, "lock_dir=/locks")
    assert "lock_dir= cannot change while /app/job is locked" in refusal(mount, "layout=kafka")
    assert "session_timeout= cannot fall" in refusal(mount, "session_timeout=100")
    assert "the servers reject acl=" in refusal(mount, "acl=unknown:bob:cdrwa")
    for limit, lacking in (("--nofile=20", "too few descriptors"), ("--fsize=5000000", "file size limit")):
        assert lacking in bench.run(["prlimit", limit, *mount.command(), "-o", "takeover"], check=False).stderr
    users.noticed_nothing()


@pytest.mark.parametrize("others, cause", [("a", "may not read /d,"), ("r", "may not delete /d/web,")])
def test_a_login_that_loses_access_is_refused(bench, new_mount, others, cause):
    for name in ("right", "wrong"):
        bench.path(name).write_text(f"digest:bob:{name}\n")
        bench.path(name).chmod(0o600)
    options = [*PATIENT, "acl=auth::cdrwa", f"acl=world:anyone:{others}"]
    mount = new_mount(options=[*options, f"auth_file={bench.path('right')}"])
    (mount / "d").mkdir()
    with open(mount / "d/.zk/service/web", "wb", buffering=0) as service:
        service.write(b"host:80")
        assert cause in refusal(mount, ",".join([*options, f"auth_file={bench.path('wrong')}"]))
        take_over(mount, *mount.options)
        assert mount.read("d/web") == b"host:80"


def test_a_takeover_is_refused_if_unstored_bytes_would_be_lost_or_exposed(bench, new_mount, zk):
    bench.path("auth").write_text("digest:bob:secret\n")
    bench.path("auth").chmod(0o600)
    login, acl = f"auth_file={bench.path('auth')}", "acl=auth::cdrwa,acl=world:anyone:r"
    mount = new_mount(options=[*PATIENT, login, acl])
    (mount / "d").mkdir()
    mount.write("d/f", b"1")
    with open(mount / "d/f", "wb", buffering=0) as file:
        file.write(b"x" * 5000)
        assert "may not write /d/f," in refusal(mount, "rw")
        assert "max_data= cannot fall while /d/f" in refusal(mount, f"{login},{acl},max_data=2048")
    mount.write("d/.f.swp", b"secret")
    assert "may not create in /d," in refusal(mount, "rw")
    assert "acl= cannot change while /d/.f.swp" in refusal(mount, login)
    bench.path("auth").write_text("digest:bob:secret\ndigest:bob:next\n")
    take_over(mount, *mount.options)
    os.unlink(mount / "d/.f.swp")
    assert (zk.get_children("/d"), zk.get("/d/f")[0]) == (["f"], b"x" * 5000)


def test_the_same_login_is_not_refused_for_access_that_it_has_lost_already(mount, zk):
    zk.create("/d/f", makepath=True)
    mount.shows("d/f")
    (mount / "d/new").mkdir()
    zk.set_acls("/d", [make_digest_acl("bob", "secret", all=True)])
    take_over(mount, *PATIENT)


def test_a_pid_file_never_replaces_a_special_file(bench, new_mount):
    bench.expect_log("WARN +mount cannot write pid file")
    fifo = bench.path("fifo")
    os.mkfifo(fifo)
    mount = new_mount(options=[*PATIENT, f"pid_file={fifo}"])
    assert f"pid_file={fifo}: File exists" in refusal(mount, f"pid_file={fifo}")
    assert mount.unmount() == 0
    assert fifo.is_fifo()


def test_a_control_directory_appears_where_it_was_absent(new_mount):
    mount = new_mount(options=[*PATIENT, "control=off"])
    assert os.listdir(mount.path) and not (mount / ".zk").exists()
    take_over(mount, *PATIENT)
    wait_for("it is there", (mount / ".zk").exists)


def test_a_successor_does_not_share_the_cache_dir_of_another_mount(bench, new_mount):
    mount, _ = (new_mount(name, options=[*PATIENT, f"cache_dir={bench.path(name)}.cache"]) for name in "ab")
    assert "in use by another mount" in refusal(mount, f"cache_dir={bench.path('b.cache')}")
    take_over(mount, *PATIENT, f"cache_dir={bench.path('a.cache')}/")


def test_lock_dir_changes_only_without_a_file_lock(new_mount, zk):
    zk.create("/job")
    mount = new_mount(options=[*PATIENT, "lock_dir=/locks"])
    with open(mount / "job") as job:
        fcntl.flock(job, fcntl.LOCK_EX)
        assert "lock_dir= cannot change" in refusal(mount, "rw")
        assert "lock_dir= cannot change" in refusal(mount, "lock_dir=/other")
        take_over(mount, *PATIENT, "lock_dir=/locks")
    mount.sync()
    take_over(mount, *PATIENT)


def test_takeover_judges_the_options_of_a_layout(new_mount, zk):
    zk.create("/job", b"1")
    mount = new_mount(options=[*PATIENT, "lock_dir=/zkfs/locks"])
    with open(mount / "job") as held:
        fcntl.flock(held, fcntl.LOCK_EX)
        take_over(mount, *PATIENT, "layout=patroni")
        assert "lock_dir= cannot change" in refusal(mount, "dirs=/service/*/members")
        assert "lock_dir= cannot change" in refusal(mount, "lock_dir=/other,layout=patroni")
        assert zk.get_children("/zkfs/locks/.zklock.job")


def test_order_of_options_is_free_and_posix_can_be_removed(new_mount):
    mount = new_mount(options=[*PATIENT, "posix", "allow_other", "noexec", "noatime"])
    mount.write("key", b"secret")
    (mount / "key").chmod(0o600)
    assert "cannot change to" in refusal(mount, "posix,allow_other,noexec,noatime,exec")
    take_over(mount, *PATIENT, "noatime", "nosuid", "exec", "noexec", "allow_other")
    assert (mount / "key").stat().st_mode & 0o777 == 0o600


def test_direct_io_can_be_dropped_but_not_added(new_mount):
    assert "cannot change to rw,direct_io" in refusal(new_mount("plain", options=PATIENT), "direct_io")
    mount = new_mount(options=[*PATIENT, "direct_io"])
    assert "cannot change to rw,page_cache" in refusal(mount, "page_cache")
    take_over(mount, *PATIENT)
    wait_for("the read mode is kept", lambda: "direct I/O without shared mappings" in mount.process.log())
    take_over(mount, *PATIENT, "direct_io")


def test_the_mount_may_be_in_path(mount, zk):
    zk.create("/bin/tool", b"1", makepath=True)
    mount.env = {"PATH": f"{mount.path}/bin:{os.environ['PATH']}"}
    take_over(mount, *PATIENT)
    mount.kill9()
    assert "taken over" in mount.start().process.log()


# ---- outages -------------------------------------------------------------------------------------


def test_during_an_outage_a_takeover_is_refused_and_a_restart_keeps_the_values(bench, new_mount, tap, zk):
    bench.expect_log(BROKEN_LINE)
    zk.create("/app/config", b"1", makepath=True)
    mount = new_mount(hosts=tap.hosts, options=PATIENT)
    assert mount.read("app/config") == b"1"
    mount.sync()
    tap.cut()
    wait_for("the mount notices", lambda: mount.session()["state"] != "connected")
    assert "no server of" in refusal(mount, "nofail,mount_timeout=0,session_timeout=0.2")
    assert mount.read("app/config") == b"1"
    mount.options += ["session_timeout=0.2"]  # how long the successor waits for a server
    replace(mount, "restart")
    assert mount.read("app/config") == b"1"
    bench.path("auth").write_text("digest:another:login\n")
    bench.path("auth").chmod(0o600)
    mount.options += [f"auth_file={bench.path('auth')}"]
    replace(mount, "restart")
    with pytest.raises(OSError):
        mount.read("app/config")


def test_calls_that_were_never_sent_do_not_fail(bench, new_mount, tap, zk):
    bench.expect_log(BROKEN_LINE)
    for name in ("log", "attributed", "a/old", "b/deleted", "c/other"):
        zk.create(f"/{name}", b"1\n", makepath=True)
    mount = new_mount(hosts=tap.hosts, options=PATIENT)
    for name in ("log", "attributed", "a/old", "b/deleted", "c/other"):
        mount.read(name)
    assert not (mount / "c/new").exists()
    mount.sync()
    tap.cut()
    wait_for("the mount notices", lambda: mount.session()["state"] != "connected")
    scripts = ["mkdir c/new", "rm b/deleted", "echo 2 >>log", "echo 3 >attributed"]
    calls = [bench.spawn(["sh", "-ec", f"cd {mount.path}; {script}"], "call") for script in scripts]
    wait_for(lambda: f"they wait: {mount.stats()}", lambda: mount.stats()["zkfs_pending_requests"] >= len(calls))
    replace(mount, "restart", tap.mend)
    assert [(call.wait(), call.log()) for call in calls] == [(0, "")] * len(calls)
    assert zk.exists("/c/new") and not zk.exists("/b/deleted")
    assert (zk.get("/log")[0], zk.get("/attributed")[0]) == (b"1\n2\n", b"3\n")


# ---- the guard -----------------------------------------------------------------------------------


def test_a_guard_that_was_killed_is_replaced(bench, mount):
    bench.expect_log("WARN +guard the guard was killed; started another")
    with open(mount / ".zk/ephemeral/leader", "wb", buffering=0) as leader:
        for how in ("reload", "kill"):
            wait_for("there is one guard", lambda: len(bench.pids_of("zkfs-guard")) == 1)
            os.kill(*bench.pids_of("zkfs-guard"), signal.SIGKILL)
            wait_for("it is replaced", lambda: "started another" in mount.process.log())
            replace(mount, how)
        leader.write(b"me")


def test_a_takeover_completes_if_the_guard_is_killed_while_the_daemon_leaves(bench, mount):
    (guard,) = bench.pids_of("zkfs-guard")
    session, old = mount.session_id(), mount.process
    old.signal(signal.SIGSTOP)
    wait_for("it is stopped", old.stands_still)
    mount.process = held_at(mount, "step: wait until the daemon has left")
    os.kill(guard, signal.SIGKILL)
    old.kill9()  # for the successor the same as an exit that was under way
    mount.process.release()
    wait_for(mount.process.log, mount.answers)
    assert mount.session_id() == session
    replace(mount, "kill")


# ---- after a crash -------------------------------------------------------------------------------


def test_a_strict_takeover_changes_nothing_after_a_crash(new_mount, zk, monkeypatch):
    monkeypatch.setenv("ZKFS_TAKEOVER", "strict")
    options = ["takeover", *PATIENT]
    mount = new_mount(options=options)
    with Users(mount, new_mount("other"), zk) as users:

        def attempts():
            for changed, cause in (
                ("allow_other", "cannot change to rw,allow_other"),
                ("lock_dir=/locks", "lock_dir= cannot change"),
                ("acl=unknown:bob:r", "the servers reject acl="),
            ):
                done = run(mount, ",".join([*options, changed]))
                assert done.returncode == 32 and cause in done.stderr

        mount.sync()
        replace(mount, "kill", attempts)
        users.noticed_nothing()


# ---- remount -------------------------------------------------------------------------------------


def test_a_remount_fails_if_it_cannot_apply_an_option(new_mount):
    mount = new_mount(options=["umask=027", "noatime"])
    for options, cause in (
        ("umask=077", "umask=0027 cannot change to umask=0077"),
        ("umask=022", "umask=0027 cannot change to umask=0022"),
        ("layout=kafka", "layout= cannot change to layout=kafka"),
        ("log_level=debug", "log_level=info cannot change"),
        ("allow_other", "allow_other cannot be added"),
        ("atime", "cannot change to ro,atime"),
    ):
        done = run(mount, f"remount,ro,{options}")
        assert done.returncode == 32 and cause in done.stderr
    assert "hosts=" in run(mount, "remount", mount.hosts + "/other").stderr
    mount.write("f", b"1")
    assert run(mount, "remount,ro,umask=027").returncode == 0
    with pytest.raises(OSError) as raised:
        mount.write("f", b"2")
    assert raised.value.errno == errno.EROFS
    take_over(mount, "ro", "noatime")
    assert run(mount, "remount,rw,noexec").returncode == 0
    assert "a remount has lifted ro" in refusal(mount, "ro,noatime")
    take_over(mount, "rw", "noatime")
    mount.write("f", b"3")


def test_ro_is_kept_where_the_mount_table_lacks_it(bench, new_mount):
    """As in a container to which the mount was propagated."""
    mount = new_mount(options=[*PATIENT, "ro"])
    bench.run(["mount", "-i", "-o", "remount,bind,rw", mount.path])
    assert "its options ro cannot change to rw" in refusal(mount, "rw")
    take_over(mount, *PATIENT, "ro")
    with pytest.raises(OSError) as raised:
        mount.write("f", b"1")
    assert raised.value.errno == errno.EROFS
