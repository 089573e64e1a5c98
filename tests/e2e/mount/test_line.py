# SPDX-License-Identifier: Apache-2.0
"""The line between a mount and its ensemble: names and addresses of which some lead nowhere, or
elsewhere by now, servers that fall silent, and connections that end at the wrong moment. It heals by
itself, and says what is wrong meanwhile."""
import contextlib
import errno
import fcntl
import os
import re
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from harness.bench import BROKEN_LINE, NO_QUORUM, ZKFS
from harness.ensemble import Ensemble
from harness.mounts import Mount
from harness.name_server import NameServer
from harness.servers import LOOPBACK, Host, Server
from harness.timeouts import LONG_SESSION, SHORT_SESSION, long_sessions
from harness.waiting import NO_FILE, NO_SERVER, TIMEOUT, holds_for, wait_for

NOBODY = "10.73.0.200"
# A mount namespace of its own, whose mounts below a shared one are seen outside.
OWN_FILES = """
mount --make-private / && mount --bind {folder}/hosts /etc/hosts
mount --bind {folder}/resolv.conf /etc/resolv.conf && exec "$@"
"""


class Names:
    """A host whose daemons have an /etc/hosts and a name server of their own."""

    def __init__(self, bench, host):
        self.folder = bench.path("names")
        self.folder.mkdir()
        bench.run(["mount", "-t", "tmpfs", "names", self.folder])
        bench.run(["mount", "--make-shared", self.folder])
        self.set()
        self.use_name_server("127.0.0.1")
        script = OWN_FILES.format(folder=self.folder)
        unshare = ["unshare", "--mount", "--propagation", "unchanged", "sh", "-c", script, "sh"]
        self.host = Host(host.address, (*host.prefix, *unshare))

    def set(self, *entries):
        """(name, address) pairs; a name can have several."""
        lines = [f"{address} {name}" for name, address in entries]
        (self.folder / "hosts").write_text("\n".join(["127.0.0.1 localhost", *lines]) + "\n")

    def use_name_server(self, address):
        """A query that gets no reply blocks for longer than any test waits."""
        (self.folder / "resolv.conf").write_text(f"nameserver {address}\noptions timeout:30 attempts:5\n")


@pytest.fixture
def new_names(bench):
    """new_names(host=LOOPBACK): Names, of which a test has one."""
    made = []

    def make(host=LOOPBACK):
        made.append(Names(bench, host))
        return made[-1]

    yield make
    for names in made:
        bench.run(["umount", "-l", names.folder])


@pytest.fixture
def start_mount(bench):
    """start_mount(hosts, host, options): a mount whose host has Names; unmounted at the end."""
    mounts = []

    def make(hosts, names, options=(), wait=True):
        mount = Mount(bench, hosts, options=options, host=names.host)
        mount.path = names.folder / "mnt"
        mount.path.mkdir()
        mounts.append(mount)
        return mount.start() if wait else mount

    bench.expect_log(BROKEN_LINE)
    yield make
    for mount in mounts:
        mount.close()


def is_connected(mount):
    return mount.session()["state"] == "connected"


def log_has(mount, pattern):
    return re.search(pattern, mount.process.log())


def is_asleep(process):
    """Never true of a process with a thread in a busy loop."""
    return all((thread / "stat").read_text().rpartition(") ")[2][0] == "S" for thread in process.threads())


# ---- addresses -----------------------------------------------------------------------------------


@pytest.mark.parametrize("server_kind", ["zkserver"])
@pytest.mark.parametrize("dead", [1, 2, 3, 4])
@long_sessions
@pytest.mark.threads
def test_name_with_addresses_that_refuse(server, new_names, start_mount, zk, dead):
    """Whatever their number: the one that answers is found again."""
    names = new_names()
    names.set(("zk", "127.0.0.1"), *(("zk", f"127.0.0.{n + 2}") for n in range(dead)))
    mount = start_mount(f"zk:{server.port}", names, [LONG_SESSION])
    number = mount.session_id()
    for value in (b"1", b"2"):
        server.kill9()
        wait_for("it knows", lambda: not is_connected(mount))
        server.start()
        mount.write("f", value)
        assert mount.session_id() == number and server.client().get("/f")[0] == value


@pytest.mark.slow
def test_addresses_that_swallow_packets(bench, new_network, new_names, start_mount):
    """Most hosts of a name are gone, and nothing says so: the session lives on all the same."""
    network = new_network(["c", "s1", "s2", "s3"])
    names = new_names(network["c"])
    servers = Ensemble(bench, ["zkserver"] * 3, [network[f"s{n}"] for n in (1, 2, 3)], maxSessionTimeout=20_000)
    for server in servers.servers:
        server.settings["clientPort"] = server.port = 2181
        server.write_config()
    try:
        servers.start()
        names.set(*(("zk", s.host.address) for s in servers.servers), ("zk", NOBODY))
        mount = start_mount("zk", names, ["session_timeout=20"])
        mount.write("f", b"1")
        number = mount.session_id()
        for _ in range(2):
            here = mount.session()["server"].rpartition(":")[0]
            names_of_hosts = sorted(s.host.name for s in servers.servers if s.host.address != here)
            alive = network[names_of_hosts[0]]
            mute = [s.host.name for s in servers.servers if s.host is not alive]
            network.drop(way for name in mute for way in [("c", name), (name, "c")])
            wait_for("another server", lambda h=here: h not in mount.session()["server"])
            wait_for("it is connected", lambda: is_connected(mount))
            assert mount.session_id() == number
            mount.write("f", b"2")
            network.join()
    finally:
        for mount in bench.own_mounts():
            bench.run(["umount", mount[0]], check=False)
        servers.close()


@pytest.mark.slow
def test_server_that_accepts_and_falls_silent(bench, new_network, new_names, start_mount):
    """Its kernel takes the connection, its process is stopped."""
    network = new_network(["c", "s1", "s2", "s3"])
    names = new_names(network["c"])
    servers = Ensemble(bench, ["zkserver"] * 3, [network[f"s{n}"] for n in (1, 2, 3)], maxSessionTimeout=20_000)
    try:
        servers.start()
        mount = start_mount(servers.hosts, names, ["session_timeout=20"])
        mount.write("f", b"1")
        number = mount.session_id()
        here = mount.session()["server"]
        stopped = next(s for s in servers.servers if s.hosts == here)
        stopped.process.signal(signal.SIGSTOP)
        try:
            wait_for("another server", lambda: mount.session()["server"] not in ("-", here))
            assert mount.session_id() == number
        finally:
            stopped.process.signal(signal.SIGCONT)
    finally:
        for mount in bench.own_mounts():
            bench.run(["umount", mount[0]], check=False)
        servers.close()


def test_new_addresses_are_used_at_the_next_connect(bench, new_names, start_mount):
    """As of a Kubernetes service: one name, and other servers behind it by now."""
    names = new_names()
    addresses = ["127.0.0.1", "127.0.0.2", "127.0.0.3"]
    servers = Ensemble(bench, ["zkserver"] * 3, [Host(a, ()) for a in addresses])
    for server in servers.servers:
        server.settings["clientPort"] = server.port = servers.servers[0].port
        server.write_config()
    try:
        servers.start()
        names.set(("zk", addresses[0]))
        mount = start_mount(f"zk:{servers.servers[0].port}", names)
        number = mount.session_id()
        for server, address in zip(servers.servers, addresses[1:]):
            names.set(("zk", address))
            mount.write("f", address.encode())
            assert not mount.session()["server"].startswith(address), "it stays while it can"
            server.stop()
            wait_for("the new one", lambda a=address: mount.session()["server"].startswith(a))
            server.start(wait=False)
            servers.wait_until_serving()
            assert mount.session_id() == number and mount.read("f") == address.encode()
    finally:
        for mount in bench.own_mounts():
            bench.run(["umount", mount[0]], check=False)
        servers.close()


def test_ipv6_address_and_a_chroot(bench, new_names, start_mount):
    """In brackets, as everywhere, and what follows the port is the mount's root."""
    host = Host("::1", ())
    server = Server(bench, "zkserver", host=host)
    server.start(wait=False)
    mount = start_mount(f"[::1]:{server.port}", new_names())
    os.makedirs(mount / "a/b")
    assert mount.unmount() == 0
    mount.hosts += "/a/b"
    mount.start()
    mount.write("f", b"v")
    assert mount.session()["server"] == f"[::1]:{server.port}"
    assert mount.unmount() == 0
    server.stop()


# ---- names ---------------------------------------------------------------------------------------


def test_name_that_does_not_resolve(bench, new_names):
    names = new_names()
    point = names.folder / "mnt"
    point.mkdir()
    with contextlib.closing(NameServer("127.0.0.1", {})):
        done = bench.run([*names.host.prefix, ZKFS, "no-such-host.invalid", point, "-o", "mount_timeout=3"], check=False)
    assert done.returncode == 32
    assert "no-such-host.invalid:2181: Name or service not known" in done.stderr


@pytest.mark.parametrize("server_kind", ["zkserver"])
@pytest.mark.threads
def test_name_that_nobody_knows_yet(server, new_names, start_mount, zk):
    """The daemon waits for it and leaves the processor to others; it says what it waits for."""
    names = new_names()
    zk.create("/f", b"v")
    mount = start_mount(f"zk:{server.port}", names, wait=False)
    starting = ThreadPoolExecutor(1).submit(mount.start)
    log = r"cannot connect to any server: zk:\d+: "
    wait_for("it says so", lambda: mount.process and log_has(mount, log))
    wait_for("it sleeps", lambda: is_asleep(mount.process), ignoring=NO_FILE)
    names.set(("zk", "127.0.0.1"))
    starting.result()
    assert mount.read("f") == b"v"
    names.set()
    server.stop()
    server.start()
    mount.write("f", b"its old address is as good as any")


@pytest.mark.parametrize("server_kind", ["zkserver"])
@long_sessions
def test_name_server_that_hangs(bench, server, new_names, new_network, start_mount, zk):
    """One name waits for an answer, and the mount does with the others; it ends at once."""
    name_server = NameServer("127.0.0.53", {})
    name_server.is_silent = True
    try:
        names = new_names()
        names.use_name_server("127.0.0.53")
        names.set(("zk", "127.0.0.1"))
        mount = start_mount(f"hangs:{server.port},zk:{server.port}", names, [LONG_SESSION])
        number = mount.session_id()
        server.kill9()
        wait_for("it says so", lambda: log_has(mount, "no answer yet"))
        server.start()
        mount.write("f", b"v")
        assert mount.session_id() == number
        assert mount.unmount() == 0
    finally:
        name_server.close()


# ---- connections ---------------------------------------------------------------------------------


@pytest.mark.threads
def test_connection_that_is_reset_behind_an_event(tap, new_mount, zk):
    """The event is not lost, and neither is what a process asked for at that moment."""
    zk.create("/f", b"0")
    for count in range(1, 6):
        zk.create(f"/cold{count}", b"cold")
    mount = new_mount(hosts=tap.hosts)
    number = mount.session_id()
    watcher = mount.watch("f", events=["close_write"])
    for count in range(1, 6):
        assert mount.read("f") == b"%d" % (count - 1)
        was_reset = tap.reset_behind_event()
        tap.forget()
        with ThreadPoolExecutor(1) as pool:
            answer = pool.submit(mount.read, f"cold{count}")
            wait_for("it has asked", lambda: tap.asked)
            mount.process.signal(signal.SIGSTOP)
            wait_for("all its threads stand still", mount.process.stands_still)
            zk.set("/f", b"%d" % count)
            assert was_reset.wait(TIMEOUT)
            mount.process.signal(signal.SIGCONT)
            assert answer.result() == b"cold"
        watcher.wait("f", "CLOSE_WRITE", count=count)
        assert mount.read("f") == b"%d" % count
    assert mount.session_id() == number


@pytest.mark.slow
def test_server_with_a_quorum_is_found_under_readers(bench, new_network, new_names, start_mount):
    """Readers of a read-only server get what they ask for while the mount moves, and no probe of a server
    that is away leaves a descriptor."""
    bench.expect_log(NO_QUORUM)
    network = new_network(["c", "s1", "s2", "s3"])
    hosts = [network[f"s{n}"] for n in (1, 2, 3)]
    servers = Ensemble(bench, ["zkserver"] * 3, hosts, **{"readonlymode.enabled": "true"})
    try:
        servers.start()
        servers.client().create("/f", b"v")
        alone = servers.followers()[0]
        others = [s.host.name for s in servers.servers if s is not alone]
        mount = start_mount(servers.hosts, new_names(network["c"]), ["ro_ok", "session_timeout=8"])
        network.split([alone.host.name, "c"], others)
        wait_for("it reads only", lambda: mount.session()["state"] == "read-only")
        descriptors = Path(f"/proc/{mount.process.pid}/fd")
        before = len(list(descriptors.iterdir()))
        over = threading.Event()
        acl = os.getxattr(mount / "f", "user.zk.acl")

        def read_on():
            while not over.is_set():
                assert os.getxattr(mount / "f", "user.zk.acl") == acl

        with ThreadPoolExecutor(8) as pool:
            readers = [pool.submit(read_on) for _ in range(8)]
            try:
                assert holds_for(3, lambda: mount.session()["state"] == "read-only")
                wait_for("no probe", lambda: len(list(descriptors.iterdir())) <= before)
                network.split([alone.host.name], others)
                wait_for("it writes", lambda: is_connected(mount))
                assert mount.session()["server"] != alone.hosts
            finally:
                over.set()
            for reader in readers:
                reader.result()
        mount.write("f", b"w")
    finally:
        for mount in bench.own_mounts():
            bench.run(["umount", mount[0]], check=False)
        servers.close()


# ---- a daemon that stood still -------------------------------------------------------------------


@contextlib.contextmanager
def stopped_until_its_session_ends(mount, zk):
    """As after a sleep of its host."""
    zk.create("/here", b"")
    mount.shows("here")
    descriptor = os.open(mount / ".zk/ephemeral/of-session", os.O_CREAT | os.O_RDWR)
    mount.process.signal(signal.SIGSTOP)
    wait_for("all its threads stand still", mount.process.stands_still)
    try:
        wait_for("its session has ended", lambda: zk.exists("/of-session") is None, ignoring=NO_SERVER)
        yield
    finally:
        mount.process.signal(signal.SIGCONT)
    os.close(descriptor)
    zk.delete("/here")


def read_when_it_goes_on(pool, descriptor):
    """A read that waits for the daemon already."""
    reading = pool.submit(os.pread, descriptor, 9, 0)
    assert holds_for(0.1, lambda: not reading.done())
    return reading


@pytest.mark.slow
def test_lock_is_not_believed_in_after_a_pause(bench, new_mount, zk):
    """Somebody else may have had it, and changed the file."""
    bench.expect_log(BROKEN_LINE, r" WARN +lock lost")
    zk.create("/f", b"old")
    mount = new_mount(options=[SHORT_SESSION])
    for _ in range(3):
        zk.set("/f", b"old")
        wait_for("the old value", lambda: mount.read("f") == b"old")
        holder = os.open(mount / "f", os.O_RDONLY)
        fcntl.flock(holder, fcntl.LOCK_EX)
        assert os.pread(holder, 9, 0) == b"old"
        with ThreadPoolExecutor(1) as pool:
            with stopped_until_its_session_ends(mount, zk):
                zk.set("/f", b"new")
                reading = read_when_it_goes_on(pool, holder)
            with pytest.raises(OSError) as error:
                reading.result()
            assert error.value.errno == errno.EIO
        os.close(holder)
        wait_for("the new value", lambda: mount.read("f") == b"new")


@long_sessions
@pytest.mark.slow
def test_lock_outlives_a_pause_that_its_session_outlives(bench, new_mount, zk):
    """It looks, and the first read after the pause is right."""
    bench.expect_log(BROKEN_LINE)
    zk.create("/f", b"v")
    mount = new_mount(options=["session_timeout=15"])
    holder = os.open(mount / "f", os.O_RDONLY)
    fcntl.flock(holder, fcntl.LOCK_EX)
    assert os.pread(holder, 9, 0) == b"v"
    with ThreadPoolExecutor(1) as pool:
        mount.process.signal(signal.SIGSTOP)
        wait_for("all its threads stand still", mount.process.stands_still)
        reading = read_when_it_goes_on(pool, holder)
        time.sleep(10.5)  # over two thirds of the session timeout, after which the lock is in doubt
        mount.process.signal(signal.SIGCONT)
        assert reading.result() == b"v"
    os.close(holder)
