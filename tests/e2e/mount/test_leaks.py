# SPDX-License-Identifier: Apache-2.0
"""What a mount takes it gives back: memory, descriptors, sessions, watches; after many operations,
after many mounts, and as valgrind counts it. LEAK_ROUNDS=1000 makes that 100,000 operations."""
import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from harness import rawzk
from harness.bench import ZKFS
from harness.large_tree import create_large_tree
from harness.memory import also_checks_memory, resident_kib
from harness.mounts import Mount, forget_everything, metric
from harness.servers import Host, watches
from harness.waiting import TIMEOUT, wait_for

ROUNDS = int(os.environ.get("LEAK_ROUNDS", "100"))
AT_ONCE = 4
# Removed names that the kernel has not forgotten yet; it does when /proc/sys/vm/drop_caches is set.
REMEMBERED = 50

# PREFIX ROUNDS: a round is a hundred requests that reach the daemon, and leaves nothing.
WORKER = r"""
import fcntl, os, sys
prefix, rounds = sys.argv[1], int(sys.argv[2])
for number in range(rounds):
    top = f"{prefix}-{number}"
    os.mkdir(top)
    for name in range(5):
        path = f"{top}/{name}"
        fd = os.open(path, os.O_RDWR | os.O_CREAT | os.O_EXCL, 0o644)
        os.write(fd, b"%d\n" % number * (1 + number % 700))
        os.close(fd)
        fd = os.open(path, os.O_RDONLY)
        os.read(fd, 10_000)
        os.close(fd)
        os.stat(path)
        os.rename(path, path + ".new")
    fd = os.open(f"{top}/0.new", os.O_WRONLY | os.O_APPEND)
    os.write(fd, b"more")
    if number % 20 == 0:
        fcntl.flock(fd, fcntl.LOCK_EX)
    os.fsync(fd)
    os.truncate(fd, 2)
    os.close(fd)
    os.close(os.open(f"{top}/.zk/ephemeral/e", os.O_WRONLY | os.O_CREAT, 0o644))
    fd = os.open(f"{top}/x~", os.O_WRONLY | os.O_CREAT, 0o644)
    os.write(fd, b"scratch")
    os.close(fd)
    os.rename(f"{top}/x~", f"{top}/1.new")
    os.getxattr(f"{top}/1.new", "user.zk.czxid")
    os.rename(top, top + ".moved")
    top += ".moved"
    for name in sorted(os.listdir(top)):
        try:
            os.unlink(f"{top}/{name}")
        except FileNotFoundError:
            assert name == "e", name  # the ephemeral, which is about to go by itself
    os.rmdir(top)
"""

GAUGES = ["inodes", "open_files", "scratch_files", "scratch_bytes", "data_watches", "child_watches"]


def holdings(server, mount):
    """What the daemon has at this moment, and what the server has for its sake."""
    mntr = dict(line.split("\t", 1) for line in server.four_letter("mntr").splitlines())
    found = {name: metric(mount, f"zkfs_{name}") for name in GAUGES}
    found["descriptors"] = len(os.listdir(f"/proc/{mount.process.pid}/fd"))
    for name in ("znode_count", "watch_count", "ephemerals_count", "num_alive_connections"):
        found[name] = int(float(mntr[f"zk_{name}"]))
    receipts = server.four_letter("dump").count("/.zklock.receipt-")
    assert receipts <= AT_ONCE, "a mount keeps one for each append that it has had in flight at once"
    found["znode_count"] -= receipts
    found["ephemerals_count"] -= receipts
    return found


def work(bench, mount, rounds, at_once=AT_ONCE):
    workers = [
        bench.spawn(
            [sys.executable, "-c", WORKER, f"w{n}", rounds // at_once], f"worker{n}", cwd=mount.path
        )
        for n in range(at_once)
    ]
    for worker in workers:
        assert worker.wait() == 0, worker.log()[-1000:]


def operations(mount):
    """Requests of the kernel so far."""
    text = (mount / ".zk/stats").read_text()
    return sum(map(int, re.findall(r"^zkfs_fuse_requests_total.* (\d+)$", text, re.MULTILINE)))


@pytest.mark.own_server()
@pytest.mark.timeout(600 + 8 * ROUNDS)
@also_checks_memory
def test_many_operations(bench, server, new_mount, checks_memory):
    mount = new_mount()
    os.listdir(mount.path)
    work(bench, mount, 40)  # threads, and what malloc keeps
    mount.sync()
    before, begin = holdings(server, mount), operations(mount)
    kib = resident_kib(mount.process.pid)
    work(bench, mount, ROUNDS)
    done = operations(mount) - begin
    assert done >= 80 * ROUNDS

    def grown():
        now = holdings(server, mount)
        now["inodes"] -= REMEMBERED
        return {name: (before[name], now[name]) for name in now if now[name] > before[name]}

    wait_for(lambda: f"all is given back: {grown()}", lambda: not grown())
    if checks_memory:
        assert resident_kib(mount.process.pid) - kib < 4096


@pytest.mark.slow
def test_a_hundred_mounts(bench, server, zk, mounts):
    """Ten at a time, each of which does a little."""
    zk.create("/f", b"v")
    for wave in range(10):
        mounts += [Mount(bench, server.hosts, f"m{wave}-{n}") for n in range(10)]
        for mount in mounts[-10:]:
            mount.process = bench.spawn(mount.command(), f"zkfs-{mount.name}", ours=True)
        for mount in mounts[-10:]:
            wait_for(f"{mount.name} answers", mount.answers)
            assert mount.read("f") == b"v"
            mount.write(mount.name, b"1")
        for mount in mounts[-10:]:
            assert mount.unmount() == 0
    assert len(zk.get_children("/")) == 100 + 2
    wait_for("the sessions are closed", lambda: server.four_letter("cons").count("sid=") == 1)


MEMCHECK = ["valgrind", "--sim-hints=fuse-compatible", "--leak-check=full", "--error-exitcode=9"]
MEMCHECK += ["--errors-for-leak-kinds=definite,indirect,possible"]


@pytest.fixture
def memcheck(bench):
    """What to write before zkfs. Events are not raised: valgrind does not know openat2."""
    bench.expect_log("openat2 is not available")
    shim = bench.path("shim.so")
    bench.run(["cc", "-shared", "-fPIC", "-o", shim, Path(__file__).parents[1] / "clients/memcheck.c"])
    return ["env", f"ZKFS_SELF={ZKFS}", f"LD_PRELOAD={shim}", *MEMCHECK]


@pytest.mark.interop
def test_memcheck(bench, server, zk, mounts, memcheck):
    """All that a round does, changes from elsewhere, a lock that waits, the end of the mount."""
    zk.create("/d", None)
    zk.create("/d/f", b"1")
    mounts.append(Mount(bench, server.hosts, host=Host("127.0.0.1", memcheck)))
    mount = mounts[-1].start()
    work(bench, mount, 4, at_once=2)
    assert mount.read("d/f") == b"1"
    zk.set("/d/f", b"2")
    wait_for("the change", lambda: mount.read("d/f") == b"2")
    zk.create("/d/new", b"")
    mount.shows("d/new")
    zk.delete("/d/new")
    wait_for("it is gone", lambda: os.listdir(mount / "d") == ["f"])
    lock = "flock d/f sleep 0.5 & sleep 0.2; flock -w 0.1 d/f true; flock d/f true; wait"
    bench.sh(lock, cwd=mount.path)
    assert mount.unmount() == 0, mount.process.log()[-3000:]
    bench.expect_log("ERROR SUMMARY: 0 errors")
    assert "ERROR SUMMARY: 0 errors" in mount.process.log()


# ---- watches that nobody needs -------------------------------------------------------------------

LOOKED_AT = 10_000


@pytest.mark.slow
def test_watches_of_what_is_forgotten_are_removed_at_the_server(server, zk, new_mount):
    zk.create("/d", None)
    for start in range(0, LOOKED_AT, 1000):
        created = [zk.create_async(f"/d/f{n}", b"x") for n in range(start, start + 1000)]
        assert all(one.get(timeout=TIMEOUT) for one in created)
    mount = new_mount(options=["tree_watch=0"])
    assert sum(entry.stat().st_size for entry in os.scandir(mount / "d")) == LOOKED_AT
    assert watches(server) > LOOKED_AT
    forget_everything(mount)
    wait_for("they are gone", lambda: watches(server) < 20)
    # And what is looked at again in the middle of that hears of every change.
    list(os.scandir(mount / "d"))
    forget_everything(mount)
    wait_for("it has begun", lambda: watches(server) < LOOKED_AT * 0.9, pause=0.001)
    names = [f"d/f{number}" for number in range(0, LOOKED_AT, 20)]
    assert all(mount.read(name) == b"x" for name in names)
    changed = [zk.set_async(f"/{name}", b"new") for name in names]
    assert all(one.get(timeout=TIMEOUT) for one in changed)
    wait_for("news", lambda: all(mount.read(name) == b"new" for name in names))


@pytest.mark.own_server()
@pytest.mark.slow
def test_walk_through_a_large_tree_leaves_few_watches(server, zk, new_mount):
    """What somebody waits for is still heard of, and what was read can still be read without a server."""
    folders, most = 12, 10_000
    for folder in range(folders):
        zk.create(f"/{folder}", None)
        created = [zk.create_async(f"/{folder}/f{n}", b"x") for n in range(1000)]
        assert all(one.get(timeout=TIMEOUT) for one in created)
    mount = new_mount(options=["idle_time=2,tree_watch=0"])
    watcher = mount.watch("3/f3", events=["close_write"])
    assert mount.read("5/f5") == b"x"
    command = ["find", mount.path, "-name", "f*", "-size", "1c"]
    found = subprocess.run(command, capture_output=True, check=True)
    assert len(found.stdout.splitlines()) == folders * 1000
    assert mount.requests() > folders * 1000
    wait_for("most are gone", lambda: watches(server) < most)
    zk.set("/3/f3", b"new")
    watcher.wait("3/f3", "CLOSE_WRITE")
    assert mount.read("3/f3") == b"new"
    requests = metric(mount, 'zkfs_zookeeper_requests_total{op="get"}')
    assert mount.read("5/f5") == b"x"
    assert metric(mount, 'zkfs_zookeeper_requests_total{op="get"}') == requests


@pytest.mark.own_server()
@pytest.mark.slow
def test_eviction_keeps_the_files_that_were_read_last(server, zk, new_mount, tap):
    folders, kept = 11, 10_000
    for folder in range(folders):
        zk.create(f"/{folder}", None)
        created = [zk.create_async(f"/{folder}/f{n}", b"x") for n in range(1000)]
        assert all(one.get(timeout=TIMEOUT) for one in created)
    zk.create("/app/config", b"v", makepath=True)
    mount = new_mount(hosts=tap.hosts, options=["idle_time=0.3,log_level=debug"])

    def wait_for_rounds(count):
        before = mount.process.log().count("znodes held")
        wait_for("eviction", lambda: mount.process.log().count("znodes held") >= before + count)

    mount.bench.run(["grep", "-rq", "nothing", *(mount / str(n) for n in range(folders))], check=False)
    assert metric(mount, 'zkfs_fuse_requests_total{op="open"}') >= folders * 1000
    with open(mount / "app/config", "rb") as file:
        assert file.read() == b"v"
        wait_for_rounds(2)
    wait_for_rounds(3)
    wait_for("the rest is evicted", lambda: metric(mount, "zkfs_inodes") < kept + 100)
    tap.forget()
    assert mount.read("app/config") == b"v"
    assert (rawzk.GET_DATA, "/app/config") not in tap.asked


@pytest.mark.own_server()
@pytest.mark.no_sanitizer("sanitizers keep freed memory resident")
def test_memory_of_forgotten_znodes_is_returned(bench, server, new_mount):
    create_large_tree(server, "/tree", 20_000)
    mount = new_mount()
    before = resident_kib(mount.process.pid)

    def grown():
        return resident_kib(mount.process.pid) - before

    bench.run(["find", mount / "tree", "-name", "nothing"])
    walked = grown()
    assert walked > 15_000
    forget_everything(mount)  # as an eviction does, which could begin in the middle of the walk
    wait_for(lambda: f"a third of {walked} KiB is left, not {grown()}", lambda: grown() <= walked / 3)


@pytest.mark.own_server()
def test_names_that_are_gone_before_they_are_looked_at_leave_no_watches(server, zk, new_mount):
    """As the items of a queue are that others work on."""
    zk.create("/queue", None)
    mount = new_mount()
    assert os.listdir(mount / "queue") == []
    before = watches(server)
    for number in range(200):
        for item in range(number * 10, number * 10 + 10):
            zk.create_async(f"/queue/{item:010}", b"")
            last = zk.delete_async(f"/queue/{item:010}")
        last.get(timeout=TIMEOUT)
    wait_for("they are gone", lambda: watches(server) <= before)


@pytest.mark.apache_ci
def test_directory_that_grows_beyond_child_watches(zk, new_mount):
    """It is watched then as one that had so many from the beginning."""
    zk.create("/d", None)
    mount = new_mount(options=["child_watches=50"])
    watcher = mount.watch("d")
    for number in range(100):
        zk.create(f"/d/{number:03}", b"")
    watcher.wait("d/099", "CREATE")
    forget_everything(mount)
    wait_for("its children are let go", lambda: metric(mount, "zkfs_data_watches") < 10)
    assert metric(mount, "zkfs_partially_watched_directories_total") == 1
    zk.delete("/d/050")
    watcher.wait("d/050", "DELETE")
