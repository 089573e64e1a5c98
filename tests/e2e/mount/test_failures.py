# SPDX-License-Identifier: Apache-2.0
"""When things break: the ensemble, the line, the daemon, its helper, the machine's memory. Nothing
hangs that cannot be interrupted, nothing is lost without an error, and all heals by itself."""
import contextlib
import errno
import os
import resource
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest

from harness import rawzk as z
from harness import write_as
from harness.bench import DISCARDED_APPEND, DROPPED_SAVE
from harness.ensemble import Ensemble
from harness.files import fails_with
from harness.mounts import helper_and_begin, helper_of, helpers
from harness.timeouts import LONG_SESSION, SHORT_SESSION, SHORT_TIMEOUT, long_sessions
from harness.waiting import NO_FILE, OFFLINE, holds_for, wait_for

# ---- the ensemble does not answer ----------------------------------------------------------------


@long_sessions
@pytest.mark.threads
def test_connection_lost_and_found_again(bench, tap, new_mount, zk):
    """The cache serves on; what needs the ensemble waits, and is done when it is back."""
    zk.create("/d", None)
    zk.create("/d/hot", b"hot")
    mount = new_mount(hosts=tap.hosts, options=[LONG_SESSION])
    assert mount.read("d/hot") == b"hot" and os.listdir(mount / "d") == ["hot"]
    number = mount.session_id()
    tap.cut()
    wait_for("it knows", lambda: mount.session()["state"] == "connecting")
    assert mount.read("d/hot") == b"hot" and os.listdir(mount / "d") == ["hot"]
    assert os.stat(mount / "d" / "hot").st_size == 3
    writer = bench.spawn(["sh", "-c", f"echo new > {mount.path}/d/new"], "writer")
    assert holds_for(0.3, writer.is_running)
    tap.mend()
    assert writer.wait() == 0
    assert zk.get("/d/new")[0] == b"new\n"
    assert mount.session_id() == number


@pytest.mark.settings
@pytest.mark.own_server()
@pytest.mark.parametrize("offline", ["stale", "error"])
@pytest.mark.slow
def test_no_server_for_longer_than_the_session(server, new_mount, zk, offline):
    """Changes fail with EHOSTDOWN. Cached files stay readable, except with offline=error."""
    zk.create("/f", b"cached")
    mount = new_mount(options=[SHORT_SESSION, f"offline={offline}"])
    assert mount.read("f") == b"cached"
    server.stop()
    wait_for("it knows", lambda: mount.session()["state"] == "offline")
    fails_with(errno.EHOSTDOWN, mount.write, "f", b"lost")
    fails_with(errno.EHOSTDOWN, os.mkdir, mount / "d")
    fails_with(errno.EHOSTDOWN, os.unlink, mount / "f")
    if offline == "stale":
        assert mount.read("f") == b"cached"
    else:
        fails_with(errno.EHOSTDOWN, mount.read, "f")
    server.start()
    wait_for("it heals", lambda: mount.write("f", b"back") or mount.read("f") == b"back", ignoring=OFFLINE)


@pytest.mark.parametrize("server_kind", ["zkserver"])  # it has an ensemble of its own
@pytest.mark.slow
def test_ensemble_without_a_quorum(bench, new_mount):
    """As a connection that is lost: the one server that is left is not asked for what is cached."""
    ensemble = Ensemble(bench, ["zkserver"] * 3).start()
    try:
        ensemble.client().create("/f", b"v")
        mount = new_mount(hosts=ensemble.hosts, options=[SHORT_TIMEOUT])
        assert mount.read("f") == b"v"
        stopped = ensemble.followers()[0], ensemble.leader()
        for server in stopped:
            server.stop()
        wait_for("it knows", lambda: mount.session()["state"] in ("connecting", "offline"))
        assert mount.read("f") == b"v"
        with pytest.raises(OSError) as error:
            mount.write("f", b"lost")
        assert error.value.errno in (errno.ETIMEDOUT, errno.EHOSTDOWN)
        for server in stopped:
            server.start(wait=False)
        wait_for("it heals", lambda: mount.write("f", b"back") or True, ignoring=OFFLINE)
        assert mount.read("f") == b"back"
    finally:
        for mount in bench.own_mounts():
            subprocess.run(["umount", mount[0]], check=False)
        ensemble.close()


OPERATIONS = {
    "stat": "os.stat('dir/f')",
    "open": "open('cold').read()",
    "list": "os.listdir('dir')",
    "absent": "os.path.exists('nothing')",
    "getxattr": "os.getxattr('hot', 'user.zk.acl')",
    "create": "open('new', 'x')",
    "mkdir": "os.mkdir('newdir')",
    "unlink": "os.unlink('hot')",
    "rmdir": "os.rmdir('dir')",
    "rename": "os.rename('hot', 'hotter')",
    "exchange": "os.rename('dir', 'directory')",
    "truncate": "os.truncate('hot', 0)",
    "touch": "os.utime('hot')",
    "fsync": "f = os.open('hot', os.O_WRONLY); os.write(f, b'x'); os.fsync(f)",
    "close": "f = os.open('hot', os.O_WRONLY); os.write(f, b'x'); os.close(f)",
    "append": "f = os.open('hot', os.O_WRONLY | os.O_APPEND); os.write(f, b'x'); os.close(f)",
    "ftruncate": "f = os.open('cold2', os.O_RDWR); os.ftruncate(f, 1)",
    "write": "f = os.open('cold3', os.O_RDWR); os.write(f, b'x')",
}


BEGIN = """
import os, signal, sys, time
signal.signal(signal.SIGINT, signal.SIG_DFL)
print("ready", flush=True)
while not os.path.exists(sys.argv[1]): time.sleep(0.01)
print("go", flush=True)
{code}
"""


@long_sessions
def test_every_operation_can_be_interrupted(bench, server, tap, new_mount, zk):
    """^C works while the ensemble is silent, whatever a process waits for."""
    # The operations conflict, and their callers are killed. For example, the unlink can precede the append.
    bench.expect_log(DROPPED_SAVE + " path=/(hot|cold)", DISCARDED_APPEND + "path=/hot ")
    zk.create("/dir", None)
    for name in ("hot", "cold", "cold2", "cold3", "dir/f"):
        zk.create(f"/{name}", b"0123456789")
    mount = new_mount(hosts=tap.hosts, options=[LONG_SESSION])
    assert mount.read("hot")
    waiting, is_silent = {}, bench.path("is-silent")
    for name, code in OPERATIONS.items():
        argv = [sys.executable, "-I", "-c", BEGIN.format(code=code), is_silent]
        waiting[name] = bench.spawn(argv, name, cwd=mount.path)
        waiting[name].killed_by_test = True
    wait_for("all run", lambda: all(p.log() == "ready\n" for p in waiting.values()))
    tap.hold()
    is_silent.touch()
    try:
        wait_for("all have begun", lambda: all("go" in p.log() for p in waiting.values()))
        blocked = [p for name, p in waiting.items() if name not in ("getxattr", "absent")]
        assert holds_for(0.5, lambda: all(p.is_running() for p in blocked)), "they wait for the ensemble"
        for process in waiting.values():
            process.signal(signal.SIGINT)
        for name, process in waiting.items():
            assert process.wait() in ([-signal.SIGINT] if process in blocked else [-signal.SIGINT, 0]), name
    finally:
        tap.release()
    wait_for("it works again", lambda: os.listdir(mount.path), ignoring=OFFLINE)


def test_slow_server(tap, new_mount, zk):
    """A fifth of a second for each answer: slow, and right."""
    zk.create("/f", b"1")
    mount = new_mount(hosts=tap.hosts)
    tap.delay = 0.1
    mount.write("f", b"2")
    assert zk.get("/f")[0] == b"2"
    mount.write("g", b"3")
    os.rename(mount / "g", mount / "f")
    assert (mount.read("f"), zk.get("/f")[0], zk.exists("/g")) == (b"3", b"3", None)
    watcher = mount.watch("f", events=["close_write"])
    zk.set("/f", b"4")
    watcher.wait("f", "CLOSE_WRITE")
    assert mount.read("f") == b"4"


@pytest.mark.parametrize(
    "garbage",
    [
        b"\xff\xff\xff\xff" * 8,  # a negative length
        b"\x7f\xff\xff\xff" + b"x" * 64,  # a length of two gigabytes
        b"\x00\x00\x00\x03abc",  # too short for a header
        b"\x00\x00\x00\x10" + b"\x00" * 16,  # the answer to a request that nobody made
        b"HTTP/1.1 400 Bad Request\r\n\r\n",
    ],
    ids=["negative", "huge", "short", "stranger", "http"],
)
@pytest.mark.slow
def test_server_that_answers_with_garbage(tap, new_mount, zk, garbage):
    zk.create("/f", b"v")
    zk.create("/g", b"w")
    mount = new_mount(hosts=tap.hosts, options=[SHORT_SESSION])
    assert mount.read("f") == b"v"
    # libzookeeper asks for as much memory as it is told to, and is refused.
    tap.bench.expect_log(r"AddressSanitizer( failed to allocate|: requested allocation)")
    tap.garble(garbage)
    try:
        assert mount.read("g") == b"w"
    except OSError as error:
        assert error.errno in (errno.EIO, errno.ETIMEDOUT)
    wait_for("it heals", lambda: mount.read("g") == b"w", ignoring=OFFLINE)
    zk.set("/f", b"after")
    wait_for("it hears of changes", lambda: mount.read("f") == b"after")


def test_frame_with_a_negative_length_ends_the_connection_at_once(tap, new_mount, zk):
    zk.create("/f", b"v")
    mount = new_mount(hosts=tap.hosts, options=["session_timeout=30", "timeout=10"])
    tap.garble(b"\xff" * 32)
    assert mount.read("f") == b"v"
    assert mount.stats()["zkfs_reconnects_total"] == 1


@pytest.mark.slow
def test_slow_server_is_waited_for_while_it_answers(tap, new_mount, zk):
    """Everything that is asked about a large directory is asked at once, and waits for its turn. The session outlives
    that, though the server would hear nothing for longer."""
    zk.create("/d")
    for number in range(500):
        zk.create_async(f"/d/n{number}", b"v")
    zk.sync("/")
    mount = new_mount(hosts=tap.hosts, options=[SHORT_TIMEOUT, "session_timeout=6"])
    tap.pace = 0.018
    begin = time.monotonic()
    assert sum(entry.stat().st_size for entry in os.scandir(mount / "d")) == 500
    assert time.monotonic() - begin > 8
    tap.pace = 0
    mount.write("d/n0", b"new")
    assert "session expired" not in mount.process.log()


# ---- the mount goes ------------------------------------------------------------------------------


def test_unmount_with_open_files(bench, new_mount, zk):
    zk.create("/f", b"v")
    mount = new_mount()
    with open(mount / "f", "rb") as file:
        done = bench.run(["umount", mount.path], check=False)
        assert done.returncode != 0 and "busy" in done.stderr
        assert file.read() == b"v"
    assert mount.unmount() == 0


def test_lazy_unmount_lets_open_files_go_on(bench, new_mount, zk):
    zk.create("/f", b"v")
    mount = new_mount()
    with open(mount / "f", "r+b", buffering=0) as file:
        bench.run(["umount", "-l", mount.path])
        assert not mount.is_mounted() and mount.process.is_running()
        assert file.read() == b"v"
        file.write(b"w")
        os.fsync(file.fileno())
        assert zk.get("/f")[0] == b"vw"
    mount.process.killed_by_test = True
    assert mount.process.wait() == 0, "the last user has gone"


@pytest.mark.settings
def test_daemon_that_crashes_under_all_kinds_of_use(bench, server, new_mount, zk):
    """ENOTCONN for everybody, nobody in D state, and the mount point is free again."""
    zk.create("/f", b"v")
    mount = new_mount(options=["takeover_timeout=0"])
    loops = ["cat f", "ls -l", "echo x > g; rm g", "mkdir d; rmdir d", "stat f nothing"]
    users = [
        bench.spawn(["sh", "-c", f"while {what}; cat .zk/stat; do :; done"], "user", cwd=mount.path)
        for what in loops
    ]
    descriptor = os.open(mount / "f", os.O_RDONLY)
    wait_for("they use it", lambda: zk.exists("/f") and all(u.is_running() for u in users))
    mount.process.killed_by_test = True
    mount.process.signal(signal.SIGABRT)
    mount.process.wait()
    for user in users:
        user.wait()
    fails_with(errno.ENOTCONN, os.getxattr, descriptor, "user.zk.version")
    os.close(descriptor)
    wait_for("nobody in D state", lambda: "D" not in bench.process_states().values())
    mount.remove_dead()
    assert new_mount().read("f") == b"v"


@pytest.mark.no_sanitizer("RLIMIT_AS does not limit a sanitizer's allocator as it limits malloc")
def test_daemon_that_gets_no_memory(bench, new_mount, zk):
    """The write that finds none says so; everything else goes on, and nothing half is written."""
    bench.expect_log(DROPPED_SAVE)
    zk.create("/f", b"value")
    # The room holds any small allocations and new threads, whose failure would abort the daemon, but not the file.
    room, size = 32 << 20, 256 << 20
    mount = new_mount(options=[f"max_data={2 * size}"])
    daemon = mount.process.pid
    used = int(Path(f"/proc/{daemon}/statm").read_text().split()[0]) * resource.getpagesize()
    unlimited = resource.prlimit(daemon, resource.RLIMIT_AS, (used + room, resource.RLIM_INFINITY))
    descriptor = os.open(mount / "f", os.O_WRONLY)
    os.write(descriptor, b"half")
    fails_with(errno.ENOMEM, os.pwrite, descriptor, b"w", size)
    fails_with(errno.ENOMEM, os.close, descriptor)
    assert (mount / "f").read_bytes() == b"value"
    assert "f" in os.listdir(mount.path)
    resource.prlimit(daemon, resource.RLIMIT_AS, unlimited)
    assert zk.get("/f")[0] == b"value"
    mount.write("f", b"new")
    assert zk.get("/f")[0] == b"new"


# ---- the event helper goes -----------------------------------------------------------------------


@pytest.mark.threads
def test_killed_event_helper_is_replaced_and_nothing_missed(bench, new_mount, zk):
    """Three times: of what dies more often within ten seconds faults/test_backoff.py tells."""
    bench.expect_log(r" WARN +notify the event helper exited")
    zk.create("/d", None)
    zk.create("/d/f", b"0")
    mount = new_mount()
    watcher = mount.watch("d", events=["close_write", "create", "delete"])
    killed = [(None, None)]

    def kill_helper():
        """The present one: the last may be dying still."""
        wait_for(
            lambda: f"another one than {killed} of {mount.process.pid}; there are {list(helpers())}",
            lambda: helper_and_begin(mount) not in killed,
        )
        killed.append(helper_and_begin(mount))
        os.kill(killed[-1][0], signal.SIGKILL)

    kill_helper()
    zk.set("/d/f", b"1")
    watcher.wait("d/f", "CLOSE_WRITE")
    assert mount.read("d/f") == b"1"
    kill_helper()
    zk.create("/d/new", b"")
    watcher.wait("d/new", "CREATE")
    kill_helper()
    zk.delete("/d/new")
    watcher.wait("d/new", "DELETE")


@contextlib.contextmanager
def held_up(helper):
    """No event is made meanwhile, as when the helper waits for a directory that is in use."""
    os.kill(helper, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(helper, signal.SIGCONT)


def wait_until_known(mount, zk, directory):
    """The mount has heard of the last name that was made or deleted there."""
    pzxid = b"0x%x" % zk.get(f"/{directory}")[1].pzxid
    wait_for("it knows", lambda: os.getxattr(mount / directory, "user.zk.pzxid") == pzxid)


def test_who_looks_before_the_event_is_made_takes_it_from_nobody(new_mount, zk):
    """A name that is looked up between its end and the DELETE: there is one all the same, and it is
    not taken for the end of the new file of that name."""
    zk.create("/d", None)
    zk.create("/d/gone", b"")
    zk.create("/d/replaced", b"old")
    mount = new_mount()  # behind them: it tells nobody how they were made
    directory = mount.watch("d", events=["create", "delete"])
    with held_up(helper_of(mount)):
        zk.delete("/d/gone")
        with zk.transaction() as replace:
            replace.delete("/d/replaced")
            replace.create("/d/replaced", b"new")
        zk.create("/d/last", b"")
        wait_until_known(mount, zk, "d")
        assert not (mount / "d/gone").exists()
        wait_for("the new file", lambda: mount.read("d/replaced") == b"new", ignoring=NO_FILE)
        file = mount.watch("d/replaced")
    directory.wait("d/last", "CREATE")
    directory.wait("d/replaced", "CREATE")
    assert directory.kinds("d/gone") == ["DELETE"]
    assert directory.kinds("d/replaced") == ["DELETE", "CREATE"]
    zk.set("/d/replaced", b"newer")
    file.wait("d/replaced", "MODIFY")
    assert not file.of("d/replaced", "DELETE_SELF")


def test_file_that_was_looked_up_and_ends_before_its_create_is_made(mount, zk):
    """It is not there for ever, and who watches it hears of its end."""
    zk.create("/d", None)
    mount.sync()
    directory = mount.watch("d")
    with held_up(helper_of(mount)):
        zk.create("/d/first", b"")
        wait_for("its event is being made", (mount / "d/first").exists)
        zk.create("/d/short", b"")
        wait_for("it is there", (mount / "d/short").exists)
        file = mount.watch("d/short")
        zk.delete("/d/short")
        wait_until_known(mount, zk, "d")
    file.wait("d/short", "DELETE_SELF")
    directory.wait("d/short", "DELETE")
    assert not (mount / "d/short").exists()


def test_file_that_is_deleted_here_before_its_create_is_made(mount, zk):
    """There is no CREATE behind the DELETE."""
    zk.create("/d", None)
    mount.sync()
    directory = mount.watch("d", events=["create", "delete"])
    with held_up(helper_of(mount)):
        zk.create("/d/short", b"")
        wait_for("its event is being made", (mount / "d/short").exists)
        os.unlink(mount / "d/short")
    mount.sync()
    assert directory.kinds("d/short") == ["DELETE"]


@pytest.mark.parametrize("how", ["created", "renamed"])
def test_name_that_is_taken_here_before_its_delete_is_made(mount, zk, how):
    """The last event tells what is there, and who watches the new file goes on hearing of it."""
    zk.create("/d", None)
    zk.create("/d/name", b"old")
    zk.create("/d/other", b"new")
    mount.sync()
    directory = mount.watch("d", events=["create", "delete", "moved_to"])
    with held_up(helper_of(mount)):
        zk.create("/d/first", b"")
        wait_for("its event is being made", (mount / "d/first").exists)
        zk.delete("/d/name")
        wait_for("the mount knows", lambda: "name" not in os.listdir(mount / "d"))
        if how == "created":
            mount.write("d/name", b"new")
            file = mount.watch("d/name")
        else:
            file = mount.watch("d/other")
            os.rename(mount / "d/other", mount / "d/name")
    mount.sync()
    begins = "CREATE" if how == "created" else "MOVED_TO"
    assert directory.kinds("d/name") == [begins, "DELETE", "CREATE"]
    zk.set("/d/name", b"newer")
    file.wait("d/name" if how == "created" else "d/other", "MODIFY")
    assert not file.of_kind("DELETE_SELF")


def test_no_stranger_is_taken_for_the_helper(bench, new_mount, zk):
    """Whoever gets the process id of a dead helper has his writes stored as everybody has."""
    bench.expect_log(r" WARN +notify the event helper exited")
    zk.create("/f", b"0")
    mount = new_mount()
    for attempt in range(10):
        old = helper_of(mount)
        os.kill(old, signal.SIGKILL)
        watcher = mount.watch("f", events=["close_write"])
        zk.set("/f", b"by the cluster %d" % attempt)  # the daemon finds out
        watcher.wait("f", "CLOSE_WRITE")
        if bench.run([sys.executable, "-IS", write_as.__file__, old, mount / "f", "by a stranger"], check=False).returncode == 0:
            break
    assert zk.get("/f")[0] == b"by a stranger"


def test_daemon_and_helper_killed_together_leave_nothing(bench, new_mount, zk):
    zk.create("/f", b"0")
    mount = new_mount(options=["auto_unmount"])
    mount.read("f")
    helper = helper_of(mount)
    mount.process.killed_by_test = True
    os.kill(helper, signal.SIGKILL)
    mount.kill9()
    mount.remove_dead()
    wait_for("nothing is left", lambda: mount.process.pid not in bench.tagged_pids())


def test_server_is_not_asked_more_after_each_failure(tap, new_mount, zk):
    """A reconnect costs what it must: watches are set again, not everything is read."""
    for number in range(50):
        zk.create(f"/n{number}", b"v")
    mount = new_mount(hosts=tap.hosts)
    for number in range(50):
        assert mount.read(f"n{number}") == b"v"
    for _ in range(3):
        tap.cut()
        wait_for("it knows", lambda: mount.session()["state"] == "connecting")
        tap.forget()
        tap.mend()
        mount.sync()
        assert mount.read("n7") == b"v"
        reads = [a for a in tap.asked if a.op in (z.GET_DATA, z.EXISTS, z.GET_CHILDREN2)]
        assert len(reads) < 5, reads
