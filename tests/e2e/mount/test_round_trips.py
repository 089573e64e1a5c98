# SPDX-License-Identifier: Apache-2.0
"""What jobs cost across a network, counted in sequential round trips, requests and bytes."""
import fcntl
import os
import threading

import pytest

from harness import rawzk as z
from harness.lockstep import LockstepRelay
from harness.timeouts import LONG_SESSION, long_sessions
from harness.waiting import NO_ZNODE, wait_for

pytestmark = long_sessions

DIRS = [f"d{n}" for n in range(40)]
FILES = [f"{d}/f{n}" for d in DIRS for n in range(10)]


def create(server, dirs, files=(), value=b"value\n"):
    with server.raw() as conn:
        nodes = [(path, None) for path in dirs] + [(path, value) for path in files]
        for begin in range(0, len(nodes), 500):
            burst = nodes[begin : begin + 500]
            for path, data in burst:
                conn.request(z.CREATE, z.create_body(path, data))
            assert all(conn.answer().err == 0 for _ in burst)


def create_tree(server):
    create(server, ["/t", *(f"/t/{d}" for d in DIRS)], [f"/t/{f}" for f in FILES])


@pytest.fixture
def relay(server):
    with LockstepRelay(server) as relay:
        yield relay


@pytest.fixture
def far(bench, relay, new_mount):
    """far(*options) returns a mount behind a relay; mount.cost(command) runs a shell command in it."""

    def make(*options):
        mount = new_mount(hosts=relay.hosts, options=[LONG_SESSION, "recheck_time=0", *options])

        def cost(command):
            mount.sync()
            # With cwd=, Python would block the relay's thread until the mount has replied.
            return relay.measure(lambda: bench.sh(f"cd {mount.path} && {command}"))

        mount.relay, mount.cost = relay, cost
        return mount

    return make


def runs(cost):
    """Returns how often the mount may have started anew: a stall of 1 s ends a run of creates, and one of 2 s read-ahead."""
    return 1 + int(cost.stalled_seconds / 0.7)


def test_cold_path_takes_one_round_trip_a_level(server, far):
    create(server, ["/a", "/a/b", "/a/b/c", "/a/b/c/d", "/a/b/c/d/e"], ["/a/b/c/d/e/f"])
    mount = far()
    assert mount.cost("cat a/b/c/d/e/f").round_trips <= 8
    assert mount.cost("cat a/b/c/d/e/f").requests == 0


@pytest.mark.parametrize(
    "command, most, options",
    [
        ("test $(find t -type f | wc -l) = 400", 25, []),
        ("test $(find t -type f | wc -l) = 400", 25, ["posix"]),
        ("test $(ls -l t | wc -l) = 41", 25, ["posix"]),
        ("test $(grep -r value t | wc -l) = 400", 50, []),
        ("test $(tar c t | tar xO | wc -l) = 400", 50, ["posix"]),
    ],
)
def test_walk_reads_ahead(server, far, command, most, options):
    """Without read-ahead each of the 40 directories takes two round trips, and each file one."""
    create_tree(server)
    cost = far(*options).cost(command)
    assert cost.round_trips <= most * runs(cost)


@pytest.mark.settings("pid-namespace")
@pytest.mark.parametrize("command", ["find t", "ls -l t"])
def test_read_ahead_does_not_need_proc(server, far, command):
    create_tree(server)
    cost = far().cost(command)
    assert cost.round_trips <= 25 * runs(cost)


def test_read_ahead_in_a_directory_of_too_many_files(server, far):
    create(server, ["/d"], [f"/d/f{n:04}" for n in range(1500)])
    mount = far("child_watches=100")
    assert mount.cost("cat d/f0700").requests < 20
    assert mount.cost("cat d/f0900 d/f0100 d/f0500 d/f0300").requests < 50
    cost = mount.cost("cat d/f000?")
    assert cost.requests < 400 * runs(cost)  # the window grows with use
    cost = mount.cost("test $(cat d/* | wc -l) = 1500")
    assert cost.round_trips <= 25 * runs(cost)


def test_read_ahead_is_bounded_in_bytes(server, far):
    create(server, ["/d"], [f"/d/f{n:04}" for n in range(200)], bytes(60_000))
    cost = far().cost("cat d/f00[0-4]? >/dev/null")
    assert cost.received_bytes < 50 * 60_000 + (4 << 20) * runs(cost) + 100_000


def test_copy_takes_two_round_trips_a_file_and_removal_one(bench, far, zk):
    files = FILES[:100]
    for name in files:
        bench.path("local", name).parent.mkdir(parents=True, exist_ok=True)
        bench.path("local", name).write_text(name)
    mount = far()
    cost = mount.cost(f"cp -r {bench.path('local')} t")
    stored = [zk.get(f"/t/{name}") for name in files]
    assert [value for value, _ in stored] == [name.encode() for name in files]
    # A file that stays open for some milliseconds is created empty, and then written.
    delays = sum(stat.version for _, stat in stored) + 10 * (runs(cost) - 1)
    assert cost.round_trips < 2.6 * len(files) + delays
    cost = mount.cost("rm -r t")
    assert cost.round_trips < 1.5 * len(files) + 10 * (runs(cost) - 1)


def test_run_of_creates_sees_what_came_before_its_last_one(mount, zk):
    """An exclusive create is a lock, also when lookups are answered from the listing."""
    os.mkdir(mount / "d")
    for turn in range(10):
        for number in range(6):
            os.close(os.open(mount / f"d/{turn}-{number}", os.O_CREAT | os.O_EXCL))
        zk.create(f"/d/{turn}-other", b"v")
        os.close(os.open(mount / f"d/{turn}-lock", os.O_CREAT | os.O_EXCL))
        assert mount.read(f"d/{turn}-other") == b"v"


def test_first_lock_takes_two_round_trips(server, far):
    create(server, [], ["/f"])
    mount = far()
    with open(mount / "f", "rb") as file:
        mount.sync()
        assert mount.relay.measure(lambda: fcntl.flock(file, fcntl.LOCK_EX)).round_trips == 2


def test_local_waiters_do_not_list_the_queue(server, mount, zk):
    create(server, [], ["/f"])
    holders, listings = [], 'zkfs_zookeeper_requests_total{op="children"}'

    def hold():
        with open(mount / "f", "rb") as file:
            fcntl.flock(file, fcntl.LOCK_EX)
            holders.append(min(zk.get_children("/.zklock.f"), key=lambda name: name[-10:]))

    waiters = [threading.Thread(target=hold) for _ in range(30)]
    with open(mount / "f", "rb") as first:
        fcntl.flock(first, fcntl.LOCK_EX)
        mount.sync()
        before = mount.stats()[listings]
        for waiter in waiters:
            waiter.start()
        wait_for("all wait", lambda: len(zk.get_children("/.zklock.f")) == 31, ignoring=NO_ZNODE)
        mount.sync()
    for waiter in waiters:
        waiter.join()
    assert len(set(holders)) == 30
    assert mount.stats()[listings] - before < 5


def test_job_from_a_long_queue_takes_few_requests(server, far):
    create(server, ["/q"], [f"/q/job-{n:010}" for n in range(2000)])
    mount = far("child_watches=100")
    mount.cost("ls q")
    assert mount.cost('for i in 1 2 3 4 5; do rm "q/$(ls q | sed -n 1p)"; done').requests < 100


def cost_of_changes(mount, zk):
    def change():
        for _ in range(20):
            zk.delete(zk.create("/queue/job", b"x"))
            mount.sync()

    return mount.relay.measure(change).requests - mount.relay.measure(mount.sync).requests * 20


@pytest.mark.parametrize("command, idle_time", [("ls -l", 0), ("ls -l queue", 0.2)])
def test_busy_directory_is_not_followed_for_good(server, far, zk, command, idle_time):
    """One that was never opened needs no eviction."""
    create(server, ["/queue"])
    mount = far(f"idle_time={idle_time}")
    mount.cost(command)
    wait_for("changes cost nothing", lambda: cost_of_changes(mount, zk) == 0)
    zk.create("/queue/last", b"x")
    assert os.listdir(mount / "queue") == ["last"]


def test_busy_directory_is_followed_while_it_is_watched(server, far, zk):
    create(server, ["/queue"])
    mount = far("idle_time=0.1", "log_level=debug")
    watcher = mount.watch("queue", events=["create"])
    wait_for("evictions", lambda: cost_of_changes(mount, zk) and mount.process.log().count("znodes held") > 2)
    zk.create("/queue/last", b"x")
    watcher.wait("queue/last", "CREATE")


@pytest.mark.parametrize("server_kind", ["zkserver"])  # Apache's heap is too small
@pytest.mark.no_sanitizer("its allocator is not the C library's")
def test_memory_of_closed_files_is_returned(server, mount):
    def resident_mb():
        with open(f"/proc/{mount.process.pid}/statm", encoding="ascii") as statm:
            return int(statm.read().split()[1]) * os.sysconf("SC_PAGESIZE") >> 20

    names = [f"f{n}" for n in range(200)]
    create(server, [], [f"/{name}" for name in names], bytes(1_000_000))
    files = [os.open(mount / name, os.O_RDONLY) for name in names]
    assert resident_mb() > 180
    for file in files:
        os.close(file)
    wait_for("only the cache is left", lambda: resident_mb() < 120)
