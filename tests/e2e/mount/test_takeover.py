# SPDX-License-Identifier: Apache-2.0
"""Running programs do not notice that the daemon was replaced."""
import contextlib
import errno
import fcntl
import os
import random
import select
import struct
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from harness import rawzk
from harness.bench import BROKEN_LINE, DROPPED_SAVE, ZKFS
from harness.ctl import ZKFSCTL
from harness.large_tree import create_all
from harness.latency import Relay
from harness.mounts import Mount, forget_everything
from harness.ports import free_port
from harness.sasl import DIGEST, kazoo, section, server_of
from harness.servers import NEVER_MS
from harness.takeover import HOW, PATIENT, is_locked, prepare_successor, replace
from harness.waiting import NO_ZNODE, TIMEOUT, wait_for

pytestmark = pytest.mark.own_server(maxSessionTimeout=NEVER_MS)


@pytest.fixture
def server_kind():
    return "zkserver"


@pytest.fixture
def mount(new_mount):
    return new_mount(options=PATIENT)


def errno_of(call, *args):
    with pytest.raises(OSError) as raised:
        call(*args)
    return raised.value.errno


# ---- what survives -------------------------------------------------------------------------------


@pytest.mark.parametrize("new", [b"new", b"x" * 200_000, None], ids=["small", "large", "null"])
def test_open_data_of_a_directory_gets_a_change_in_the_gap(mount, zk, new):
    zk.create("/d", b"old")
    zk.create("/d/child")
    mount.sync()
    with open(mount / "d/.zk/data", "rb", buffering=0) as data:
        assert data.read() == b"old"
        replace(mount, "kill", meanwhile=lambda: zk.set("/d", new))
        mount.sync()
        assert os.pread(data.fileno(), 300_000, 0) == (new or b"")


@pytest.mark.threads
@pytest.mark.old_kernel
@pytest.mark.parametrize("how", HOW)
def test_descriptors_locks_and_services_survive(bench, mount, new_mount, zk, how):
    other = new_mount("other")
    zk.create("/app/old", b"first version", makepath=True)
    for name in ("job", "log", "polled"):
        zk.create(f"/app/{name}", b"")
    mount.shows("app/old")
    other.shows("app/job")
    session = mount.session_id()
    names = ["old", "job", "log", "polled"]
    reader, job, log, polled = (os.open(mount / "app" / n, os.O_RDWR | os.O_APPEND * (n == "log")) for n in names)
    new = os.open(mount / "app/new", os.O_CREAT | os.O_WRONLY | os.O_TRUNC)
    service = os.open(mount / "app/.zk/service/web", os.O_CREAT | os.O_WRONLY)
    directory = os.open(mount / "app", os.O_RDONLY)
    try:
        fcntl.flock(job, fcntl.LOCK_EX)
        assert os.read(reader, 5) == b"first"
        os.write(log, b"half a ")
        os.write(new, b"written before, ")
        os.write(service, b"host:80")
        number = os.fstat(reader).st_ino
        poller = select.poll()
        poller.register(polled, select.POLLPRI)
        zk.set("/app/old", b"2")

        with ThreadPoolExecutor() as pool:
            change = pool.submit(poller.poll, TIMEOUT * 1000)
            replace(mount, how)
            zk.set("/app/polled", b"changed")
            assert change.result() == [(polled, select.POLLPRI)]

        assert mount.session_id() == session
        assert os.read(reader, 100) == b" version", "a pass continues in its version"
        assert os.fstat(reader).st_ino == number
        assert sorted(os.listdir(directory)) == sorted([*names, "new", "web"])
        assert is_locked(other / "app/job")
        assert zk.get("/app/web")[0] == b"host:80"
        os.write(service, b"host:81")
        assert zk.get("/app/web")[0] == b"host:81"
        os.write(log, b"line\n")
        os.write(new, b"and after")
    finally:
        for fd in (reader, job, log, polled, new, service, directory):
            os.close(fd)
    assert zk.get("/app/log")[0] == b"half a line\n"
    assert zk.get("/app/new")[0] == b"written before, and after"
    wait_for("the lock and the service end", lambda: not is_locked(other / "app/job") and not zk.exists("/app/web"))
    wait_for("the old guard has exited", lambda: len(bench.pids_of("zkfs-guard")) == 2)


@pytest.mark.old_kernel
@pytest.mark.parametrize("options", [[], ["page_cache"], ["child_watches=2", "tree_watch=2"]], ids=",".join)
def test_changes_during_the_gap_raise_their_events(new_mount, zk, options):
    for name in ("same", "changed", "cached", "deleted"):
        zk.create(f"/app/{name}", b"1", makepath=True)
    mount = new_mount(options=PATIENT + options)
    watcher = mount.watch("app", events=["create", "delete", "close_write"])
    assert mount.read("app/cached") == b"1" and not (mount / "app/created").exists()
    mount.sync()

    def change():
        zk.set("/app/changed", b"2")
        zk.set("/app/cached", b"22")
        zk.delete("/app/deleted")
        zk.create("/app/created", b"3")

    replace(mount, "kill", change)
    mount.sync()
    assert sorted(watcher.story()) == [
        "app/cached:CLOSE,CLOSE_WRITE",
        "app/changed:CLOSE,CLOSE_WRITE",
        "app/created:CLOSE,CLOSE_WRITE",
        "app/created:CREATE",
        "app/deleted:DELETE",
    ]
    assert (mount.read("app/cached"), mount.read("app/created")) == (b"22", b"3")


def test_scratch_files_and_deleted_files_keep_their_bytes(mount, zk):
    zk.create("/gone", b"still readable")
    with open(mount / "gone", "rb") as gone, open(mount / ".f.swp", "xb+", buffering=0) as swap:
        os.unlink(mount / "gone")
        swap.write(b"x" * 300_000)
        os.pwrite(swap.fileno(), b"head", 0)
        replace(mount, "kill")
        assert gone.read() == b"still readable"
        assert mount.read(".f.swp") == b"head" + b"x" * 299_996
        os.unlink(mount / ".f.swp")
    assert zk.get_children("/") == ["zookeeper"]


@pytest.mark.old_kernel
def test_a_process_that_waits_for_a_lock_gets_it(bench, mount, new_mount, zk):
    zk.create("/job", b"")
    with open(new_mount("other") / "job") as held:
        fcntl.flock(held, fcntl.LOCK_EX)
        waiter = bench.spawn(["flock", mount / "job", "true"], "waiter")
        wait_for("it is in the queue", lambda: len(zk.get_children("/.zklock.job")) == 2, ignoring=NO_ZNODE)
        replace(mount, "kill")
        assert waiter.is_running()
    assert waiter.wait() == 0


def test_a_lock_ends_with_a_session_that_expired_during_the_gap(bench, new_mount, zk):
    bench.expect_log(BROKEN_LINE, r"WARN +lock lost")
    zk.create("/job", b"")
    mount = new_mount(options=["session_timeout=4", f"takeover_timeout={TIMEOUT}"])
    with open(mount / "job", "rb", buffering=0) as job:
        fcntl.flock(job, fcntl.LOCK_EX)
        queue = "/.zklock.job"
        replace(mount, "kill", lambda: wait_for("it expires", lambda: not zk.exists(queue).numChildren))
        assert errno_of(job.read) == errno.EIO


@pytest.mark.parametrize("how", ["kill", "reload"])
@pytest.mark.settings("user")
def test_as_an_ordinary_user(mount, zk, how):
    with open(mount / ".zk/ephemeral/leader", "wb", buffering=0) as leader:
        replace(mount, how)
        leader.write(b"me")
        assert zk.get("/leader")[0] == b"me"


def test_a_service_is_recreated_if_its_session_expired_during_the_gap(bench, new_mount, zk):
    bench.expect_log(BROKEN_LINE)
    mount = new_mount(options=["session_timeout=4", f"takeover_timeout={TIMEOUT}"])
    with open(mount / ".zk/service/web", "wb", buffering=0) as service:
        service.write(b"host:80")
        replace(mount, "kill", lambda: wait_for("it expires", lambda: not zk.exists("/web")))
        wait_for("it is back", lambda: zk.exists("/web"))
        assert zk.get("/web")[0] == b"host:80"


def test_modes_and_links(new_mount, zk):
    mount = new_mount(options=[*PATIENT, "posix"])
    secret = os.open(mount / "secret", os.O_CREAT | os.O_WRONLY, 0o600)
    os.write(secret, b"key")
    os.symlink("secret", mount / "link")
    os.mknod(mount / "null", 0o20600, os.makedev(1, 3))
    node = os.open(mount / "null", os.O_PATH)
    replace(mount, "kill")
    os.close(secret)
    os.chmod(f"/proc/self/fd/{node}", 0o640)
    assert (os.fstat(node).st_mode, os.fstat(node).st_rdev) == (0o20640, os.makedev(1, 3))
    os.close(node)
    for place in (mount, new_mount("other", options=["posix"])):
        assert (place.read("link"), os.stat(place / "link").st_mode) == (b"key", 0o100600)


def test_during_an_outage_the_successor_serves_the_cache_dir(bench, new_mount, tap, zk):
    bench.expect_log(BROKEN_LINE, r"WARN +cache no server answers")
    zk.create("/app/config", b"1", makepath=True)
    mount = new_mount(hosts=tap.hosts, options=[*PATIENT, f"cache_dir={bench.path('cache')}"])
    mount.options += ["session_timeout=1"]  # how long the successor waits for a server
    wait_for("the copy is current", lambda: mount.session()["cache"] == "current")
    watcher = mount.watch("app", events=["close_write"])
    tap.cut()
    replace(mount, "kill")
    assert mount.read("app/config") == b"1"
    zk.set("/app/config", b"2")
    tap.mend()
    watcher.wait("app/config", "CLOSE_WRITE")
    assert mount.read("app/config") == b"2"


def test_with_tls_and_sasl(bench, new_server, authority):
    jaas, auth, port = bench.path("jaas.conf"), bench.path("auth"), free_port()
    jaas.write_text(section("Server", DIGEST, user_bob="secret"))
    auth.write_text("sasl:bob:secret\n")
    auth.chmod(0o600)
    stores = authority.stores("ssl", authority.folder / "server.pem")
    server = server_of(new_server, "zkserver", jaas, secureClientPort=port, maxSessionTimeout=NEVER_MS, **stores).start()
    tls = ["tls", f"tls_ca={authority.pem}", f"tls_cert={authority.folder}/client.pem"]
    mount = Mount(bench, f"localhost:{port}", options=[*PATIENT, *tls, f"auth_file={auth}", "acl=sasl:bob:cdrwa"]).start()
    with open(mount / ".zk/ephemeral/leader", "wb", buffering=0) as leader:
        replace(mount, "kill")
        leader.write(b"bob")
        assert server.client(**kazoo("bob", "secret")).get("/leader")[0] == b"bob"
    mount.close()


@pytest.mark.parametrize("how", ["kill", "reload"])
def test_with_an_embedded_server(bench, how):
    mount = Mount(bench, None, options=PATIENT, arguments=[f"--embedded={bench.path('data')}"]).start()
    with open(mount / ".zk/ephemeral/leader", "wb", buffering=0) as leader:
        replace(mount, how)
        leader.write(b"me")
        assert mount.read("leader") == b"me"
    mount.close()


# ---- writes in flight ----------------------------------------------------------------------------


def kill_under(mount, tap, call, op, meanwhile=lambda: None):
    """Kills the daemon when the server has applied a request, whose reply is lost. Returns the call's future."""
    start = prepare_successor(mount)
    with ThreadPoolExecutor() as pool:
        killed = tap.lose_answer(op, then=mount.kill9)
        future = pool.submit(call)
        wait_for("the daemon is killed", killed.is_set)
        meanwhile()
        assert start()
    return future


@pytest.mark.old_kernel
def test_an_append_in_flight_is_stored_once(new_mount, tap, zk):
    zk.create("/log", b"1\n")
    mount = new_mount(hosts=tap.hosts, options=PATIENT)
    log = os.open(mount / "log", os.O_WRONLY | os.O_APPEND)
    kill_under(mount, tap, lambda: (os.write(log, b"2\n"), os.close(log)), rawzk.SET_DATA).result()
    value, stat = zk.get("/log")
    assert (value, stat.version) == (b"1\n2\n", 1)


@pytest.mark.parametrize("is_applied", [True, False])
def test_first_line_of_an_emptied_log_survives_a_crash_in_an_outage(new_mount, tap, zk, is_applied):
    zk.create("/log", b"old\n")
    mount = new_mount(hosts=tap.hosts, options=[*PATIENT, "timeout=2"])
    mount.options += ["session_timeout=4"]  # how long the successor waits for a server
    start = prepare_successor(mount)
    log = os.open(mount / "log", os.O_WRONLY | os.O_APPEND | os.O_TRUNC)
    killed = tap.lose_answer(rawzk.SET_DATA, before=not is_applied, then=lambda: (mount.kill9(), tap.cut()))
    os.write(log, b"1\n")
    wait_for("the daemon is killed", killed.is_set)
    assert start()
    errno_of(os.mkdir, mount / "times-out")
    tap.mend()
    wait_for("it is connected", lambda: mount.session()["state"] == "connected")
    mount.sync()
    os.write(log, b"2\n")
    os.close(log)
    assert zk.get("/log")[0] == b"1\n2\n"


@pytest.mark.old_kernel
def test_a_write_of_unknown_outcome_fails_and_is_not_repeated(bench, new_mount, tap, zk):
    bench.expect_log(DROPPED_SAVE)
    zk.create("/f", b"old")
    mount = new_mount(hosts=tap.hosts, options=PATIENT)
    file = os.open(mount / "f", os.O_WRONLY | os.O_TRUNC)
    os.write(file, b"mine")
    synced = kill_under(mount, tap, lambda: os.fsync(file), rawzk.SET_DATA, lambda: zk.set("/f", b"later"))
    assert synced.exception().errno == errno.EIO
    assert errno_of(os.write, file, b"more") == errno.EIO
    assert errno_of(os.close, file) == errno.EIO
    assert zk.get("/f")[0] == b"later"


def test_install_does_not_notice_a_planned_handover(bench, server, new_mount):
    """Its exclusive create takes the place of a deferred unlink, and waits for a read."""
    with Relay(server.port, 0.01) as relay:
        mount = new_mount(hosts=relay.hosts, options=PATIENT)
        loop = bench.spawn(["sh", "-ec", f"until [ -e stop ]; do install -m 644 /etc/passwd {mount / 'f'}; echo saved; done"], "install")
        for _ in range(6):
            before = loop.log().count("saved")
            wait_for(loop.log, lambda: loop.log().count("saved") > before + 1 or not loop.is_running())
            replace(mount, "reload")
        bench.path("stop").touch()
        assert loop.wait() == 0, loop.log()
        mount.unmount()


def test_a_chmod_in_flight_reaches_other_mounts(new_mount, tap):
    mount = new_mount(hosts=tap.hosts, options=[*PATIENT, "posix"])
    other = new_mount("other", options=["posix", "recheck_time=0"])
    mount.write("f", b"1")
    other.announces("f")
    kill_under(mount, tap, lambda: os.chmod(mount / "f", 0o600), rawzk.SET_ACL)
    wait_for("the new mode", lambda: os.stat(other / "f").st_mode == 0o100600)


def test_an_election_in_flight_fails_and_leaves_no_znode(new_mount, tap, zk):
    mount = new_mount(hosts=tap.hosts, options=PATIENT)
    elected = kill_under(mount, tap, lambda: open(mount / ".zk/ephemeral/leader", "wb"), rawzk.CREATE2)
    assert elected.exception().errno == errno.EIO
    wait_for("the znode is deleted", lambda: not zk.exists("/leader"))


# ---- no takeover ---------------------------------------------------------------------------------


@pytest.mark.old_kernel
def test_without_a_successor_calls_fail_and_the_mount_stays(bench, new_mount):
    mount = new_mount(options=["takeover_timeout=0.3"])
    mount.kill9()
    assert errno_of(mount.write, "f", b"1") in (errno.ENOTCONN, errno.ECONNABORTED)
    wait_for("the guard has exited", lambda: not bench.pids_of("zkfs-guard"))
    assert mount.is_mounted()
    assert "taken over" not in mount.start().process.log()


def state_of(mount):
    (fd,) = [fd for fd in Path(f"/proc/{mount.process.pid}/fd").iterdir() if "zkfs-state" in os.readlink(fd)]
    return fd


def set_format(mount, version):
    with open(state_of(mount), "r+b") as state:
        state.seek(8)
        state.write(struct.pack("=I", version))


def erase_settings(mount):
    """Gives each SETTINGS record an unknown type. docs/dev/takeover.md has the format."""
    log, settings, unknown = 4416 << 10, bytes([2 * 36]), bytes([2 * 63])
    with open(state_of(mount), "r+b", buffering=0) as state:
        (committed,) = struct.unpack("=Q", os.pread(state.fileno(), 8, 16))
        at, end = log + (committed >> 32), log + (committed & 0xFFFFFFFF)
        while at < end:
            length, kind = struct.unpack("=Ic", os.pread(state.fileno(), 5, at))
            if kind == settings:
                os.pwrite(state.fileno(), unknown, at + 4)
            at += 4 + length


def test_a_daemon_that_has_saved_no_settings_keeps_serving(bench, mount, zk):
    with open(mount / "f", "wb", buffering=0) as file:
        file.write(b"before, ")
        erase_settings(mount)
        done = bench.run([ZKFS, mount.hosts, mount.path, "-o", "takeover"], check=False)
        assert done.returncode == 32 and "too old; take it over with zkfs 0.9.0 first, or unmount" in done.stderr
        file.write(b"after")
    assert mount.process.is_running() and zk.get("/f")[0] == b"before, after"


def test_inherited_page_cache_is_reported_until_it_is_requested(bench, new_mount):
    """The state is made to look like that of a daemon which has chosen the page cache by itself."""

    def is_reported():
        return "mixed-reads" in bench.run([ZKFSCTL, "check", mount.path], check=False).stdout

    mount = new_mount(options=[*PATIENT, "page_cache"])
    with open(state_of(mount), "r+b") as state:
        state.seek(state.read(4096).index(b"rw,page_cache"))
        state.write(b"rw\0")
    mount.options = list(PATIENT)
    replace(mount, "reload")
    wait_for("the read mode is logged", lambda: "read mode: page_cache, inherited" in mount.process.log())
    assert is_reported()
    mount.options = [*PATIENT, "page_cache"]
    replace(mount, "reload")
    assert not is_reported()


def test_a_successor_that_cannot_continue_leaves_the_daemon_serving(bench, mount, server):
    def refusal(hosts, options):
        done = bench.run([ZKFS, hosts, mount.path, "-o", options], check=False)
        assert done.returncode == 32
        return done.stderr

    assert "already mounted" in refusal(server.hosts, "rw")
    assert "cannot change to rw,allow_other" in refusal(server.hosts, "takeover,allow_other")
    assert f"it shows {server.hosts}" in refusal(server.hosts + "/other", "takeover")
    assert f"it shows {server.hosts}" in refusal("127.0.0.1:1", "takeover")
    set_format(mount, 99)
    assert "has format 99" in refusal(server.hosts, "takeover")
    mount.write("f", b"1")
    assert mount.process.is_running()


@pytest.mark.parametrize("option", ["rw", "takeover"])
def test_after_a_crash_such_a_successor_mounts_anew(bench, mount, option):
    mount.options = [*mount.options, option]
    bench.expect_log(r"WARN +takeover cannot take over .* has format 99")
    with open(mount / ".zk/session", "rb", buffering=0) as old:
        set_format(mount, 99)
        mount.kill9()
        mount.start().write("f", b"1")
        assert errno_of(old.read) == errno.ENOTCONN


KNOCK = """
import socket, sys
s = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
s.connect("\\0" + sys.argv[1])
print(len(socket.recv_fds(s, 1, 4)[1]))
"""


def test_the_state_is_private(bench, mount):
    device = os.stat(mount.path).st_dev
    prefix = f"@zkfs/{os.major(device)}:{os.minor(device)}/"
    (name,) = {word[1:] for word in Path("/proc/net/unix").read_text().split() if word.startswith(prefix)}
    knock = [sys.executable, "-IS", "-c", KNOCK, name]
    assert bench.run(knock).stdout == "3\n"
    assert bench.run(["setpriv", "--reuid=65534", *knock], cwd="/").stdout == "0\n"
    assert os.stat(state_of(mount)).st_mode & 0o077 == 0


@pytest.mark.old_kernel
@pytest.mark.parametrize("end", ["SIGTERM", "umount", "auto_unmount"])
def test_a_successor_ends_as_any_daemon(bench, new_mount, zk, end):
    mount = new_mount(options=PATIENT + ["auto_unmount"] * (end == "auto_unmount"))
    replace(mount, "restart")
    if end == "SIGTERM":
        with open(mount / ".zk/ephemeral/leader", "wb"):
            assert mount.process.terminate() == 0
        assert not zk.exists("/leader")
    elif end == "umount":
        assert mount.unmount() == 0
    else:
        mount.kill9()
    wait_for("mount and guard are gone", lambda: not mount.is_mounted() and not bench.pids_of("zkfs-guard"))


@pytest.mark.old_kernel
def test_the_guard_exits_when_a_mount_without_a_daemon_is_removed(bench, mount):
    mount.kill9()
    bench.run(["umount", "-l", mount.path])
    mount.path.rmdir()  # and its copies in other tests' mount namespaces
    wait_for("the guard has exited", lambda: not bench.pids_of("zkfs-guard"))


# ---- under load ----------------------------------------------------------------------------------

COPIES = 1000  # how often the file app/config repeats its version of 8 bytes


class Load:
    """Programs on a mount whose daemon is killed, and a rival for its lock on another mount."""

    def __init__(self, mount, other, zk):
        self.mount, self.other, self.zk = mount, other, zk
        self.is_over = threading.Event()
        self.acknowledged, self.in_doubt = [], []
        self.rounds = {}
        self.holder = None
        self.version = 0

    def repeat(self, name, action, *args):
        while not self.is_over.is_set():
            action(*args)
            self.rounds[name] = self.rounds.get(name, 0) + 1

    def read(self):
        value = self.mount.read("app/config")
        assert value == value[:8] * COPIES, "one version"

    def change(self):
        self.version += 1
        self.zk.set("/app/config", b"%08d" % self.version * COPIES)
        self.is_over.wait(0.01)

    def append(self, name):
        line = f"{name} {self.rounds.get(name, 0)}"
        try:
            with open(self.mount / "app/log", "a") as log:
                log.write(line + "\n")
            self.acknowledged.append(line)
        except OSError as error:
            assert error.errno == errno.EIO
            self.in_doubt.append(line)
        self.is_over.wait(0.002)

    def lock(self, mount):
        with open(mount / "app/job", "rb") as job:
            fcntl.flock(job, fcntl.LOCK_EX)
            assert self.holder is None, "two hold the lock"
            self.holder = mount
            job.read()
            self.is_over.wait(0.005)
            assert self.holder is mount, "two hold the lock"
            self.holder = None

    def start(self, pool):
        programs = {
            "reader 1": [self.read],
            "reader 2": [self.read],
            "changer": [self.change],
            "a": [self.append, "a"],
            "b": [self.append, "b"],
            "holder": [self.lock, self.mount],
            "rival": [self.lock, self.other],
        }
        self.futures = {name: pool.submit(self.repeat, name, *program) for name, program in programs.items()}

    def await_progress(self):
        before = dict(self.rounds)
        for name, future in self.futures.items():
            wait_for(f"{name} continues", lambda: future.done() or self.rounds.get(name, 0) > before.get(name, 0))
            assert not future.done(), future.result()


@pytest.mark.old_kernel
@pytest.mark.parametrize("ways", [HOW * 3, pytest.param(["kill"] * 100, marks=pytest.mark.slow)], ids=["mixed", "100-kills"])
@pytest.mark.threads
def test_replacements_under_load(mount, new_mount, zk, ways):
    zk.create("/app/config", b"0" * 8 * COPIES, makepath=True)
    zk.create("/app/log", b"")
    zk.create("/app/job", b"")
    mount.shows("app/config")
    load = Load(mount, new_mount("other", options=PATIENT), zk)
    watcher = mount.watch("app", events=["create"])
    with open(mount / "app/.zk/service/web", "wb", buffering=0) as service, ThreadPoolExecutor(8) as pool:
        service.write(b"host:80")
        registered = zk.exists("/app/web")
        load.start(pool)
        try:
            for turn, how in enumerate(ways):
                load.await_progress()
                load.is_over.wait(random.random() / 100)
                replace(mount, how, lambda: zk.create(f"/app/gap-{turn}", b"1"))
                watcher.wait(f"app/gap-{turn}", "CREATE")
        finally:
            load.is_over.set()
        for future in load.futures.values():
            future.result()
        assert zk.exists("/app/web") == registered
    lines = zk.get("/app/log")[0].decode().splitlines()
    assert sorted(lines) == sorted(load.acknowledged) and not load.in_doubt


@pytest.mark.parametrize("options", [["tree_watch=0"], ["child_watches=100"]], ids=["each-known", "too-many"])
def test_listings_and_lookup_counts_survive_kills(server, new_mount, options):
    """The kernel gets every entry once, and the daemon frees each inode that the kernel forgets."""
    names = sorted(f"f{number}" for number in range(2000))
    with server.raw() as conn:
        create_all(conn, ["/d"], None)
        create_all(conn, [f"/d/{name}" for name in names], b"12345")
    mount = new_mount(options=PATIENT + options)
    is_over, listings = threading.Event(), []

    def list_again_and_again():
        while not is_over.is_set():
            sizes = [(entry.name, entry.stat().st_size) for entry in os.scandir(mount / "d")]
            assert sizes == [(name, 5) for name in names]
            listings.append(len(sizes))

    with ThreadPoolExecutor() as pool:
        lister = pool.submit(list_again_and_again)
        try:
            for _ in range(8):
                is_over.wait(random.random() / 50)
                replace(mount, "kill")
            before = len(listings)
            wait_for("one more listing", lambda: lister.done() or len(listings) > before)
        finally:
            is_over.set()
        lister.result()
    forget_everything(mount)
    wait_for(lambda: f"the inodes are freed: {mount.stats()['zkfs_inodes']}", lambda: mount.stats()["zkfs_inodes"] < 10)


def test_a_write_that_arrives_with_the_kill_is_not_failed_by_the_kernel(mount, zk):
    """The daemon shares one CPU with this test, at idle priority, so that it reads the request after SIGKILL was sent."""
    value, cpus = b"x" * 60000, os.sched_getaffinity(0)
    for _ in range(3):
        start = prepare_successor(mount)
        with open(mount / "f", "wb", buffering=0) as file, ThreadPoolExecutor() as pool:
            file.write(b"first")
            for thread in map(int, os.listdir(f"/proc/{mount.process.pid}/task")):
                with contextlib.suppress(ProcessLookupError):
                    os.sched_setaffinity(thread, {min(cpus)})
                    os.sched_setscheduler(thread, os.SCHED_IDLE, os.sched_param(0))
            os.sched_setaffinity(0, {min(cpus)})
            try:
                written = pool.submit(file.write, value)
                mount.kill9()
            finally:
                os.sched_setaffinity(0, cpus)
            assert start()
            assert written.result() == len(value)
        assert zk.get("/f")[0] == b"first" + value
