# SPDX-License-Identifier: Apache-2.0
"""A mount finds out what its server lacks. zkserver plays the old versions here, through a relay."""
import concurrent.futures
import contextlib
import errno
import fcntl
import threading

import pytest

from harness import rawzk as z
from harness.bench import BROKEN_LINE
from harness.mounts import Mount
from harness.old_server import OldServer
from harness.waiting import wait_for

pytestmark = [pytest.mark.apache_versions, pytest.mark.parametrize("server_kind", ["zkserver"])]


@pytest.fixture
def mount_old(bench, server):
    """mount_old(version, has_config=None) returns the relay and its mount."""
    with contextlib.ExitStack() as stack:

        def make(*kind, options=()):
            relay = stack.enter_context(OldServer(server, *kind))
            mount = Mount(bench, relay.hosts, options=options)
            stack.callback(mount.close)
            return relay, mount.start()

        yield make


@contextlib.contextmanager
def enqueuing(mount, zk):
    """Three threads create sequential znodes, which fails if a reply is lost."""
    stop = threading.Event()

    def enqueue(queue):
        count = 0
        while count == 0 or not stop.is_set():
            mount.write(f"{queue}/.zk/sequential/job-", b"%d" % count)
            count += 1
        return count

    queues = ["q1", "q2", "q3"]
    for queue in queues:
        (mount / queue).mkdir()
    with concurrent.futures.ThreadPoolExecutor(len(queues)) as pool:
        counts = pool.map(enqueue, queues)
        try:
            yield
        finally:
            stop.set()
    assert list(counts) == [len(zk.get_children(f"/{queue}")) for queue in queues]


@pytest.mark.threads
@pytest.mark.parametrize("version, rejected", [("3.4.5", z.REMOVE_WATCHES), ("3.4", z.REMOVE_WATCHES), ("3.5", z.ADD_WATCH)])
def test_large_directory_fails_no_write(mount_old, zk, version, rejected):
    zk.create("/top/d", makepath=True)
    for created in [zk.create_async(f"/top/d/f{number}", b"old") for number in range(120)]:
        created.get()
    relay, mount = mount_old(version)
    with enqueuing(mount, zk):
        assert {file.read_bytes() for file in (mount / "top/d").iterdir()} == {b"old"}
        wait_for("the server has rejected a request", lambda: relay.rejected)
    zk.set("/top/d/f5", b"new")
    wait_for("the mount shows a change", lambda: mount.read("top/d/f5") == b"new")
    assert relay.rejected == [rejected]


def test_mount_follows_an_upgrade_and_its_rollback(bench, mount_old, zk):
    """Behind one address, as with a load balancer. A member of 3.4 keeps the /zookeeper/config of a newer leader."""
    bench.expect_log(BROKEN_LINE, "cannot create path=.*need ZooKeeper 3.5")
    relay, mount = mount_old("3.4", options=["no_follow_members"])
    for turn, kind in enumerate([(), ("3.9", False), ("3.4", True), ("3.5", True)]):
        if kind:
            relay.become(*kind)
        mount.sync()
        mount.write(f".zk/sequential/item{turn}-", b"x")
        if turn % 2:
            (mount / f".zk/container/c{turn}").write_bytes(b"")
        else:
            with pytest.raises(OSError) as refusal:
                (mount / f".zk/container/c{turn}").write_bytes(b"")
            assert refusal.value.errno == errno.EOPNOTSUPP
    assert sorted(name.split("-")[0] for name in zk.get_children("/")) == ["c1", "c3", "item0", "item1", "item2", "item3", "zookeeper"]
    assert z.CREATE2 not in relay.served  # another member may still be 3.4
    assert set(relay.rejected) == {z.REMOVE_WATCHES}
    assert "need ZooKeeper 3.5" in mount.process.log()


def test_rejected_create_is_repeated(mount_old, zk):
    relay, mount = mount_old("3.4", True)
    mount.write(".zk/sequential/item-", b"x")
    [name] = set(zk.get_children("/")) - {"zookeeper"}
    data, stat = zk.get(f"/{name}")
    assert (data, stat.mtime) == (b"x", (mount / name).stat().st_mtime_ns // 10**6)
    assert len(relay.rejected) == 1


def test_takeover_keeps_a_lock_on_3_4(mount_old, zk):
    """Only the two daemons' own connections test the server."""
    relay, mount = mount_old("3.4")
    with open(mount / "f", "wb", buffering=0) as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        mount.take_over()
        file.write(b"x")
    (mount / "d").mkdir()
    assert zk.get("/f")[0] == b"x" and len(relay.rejected) == 2


def test_network_in_the_acl_is_reported_on_3_4(bench, mount_old):
    warning = "ip:127.0.0.0/8, which needs ZooKeeper 3.5"
    bench.expect_log(warning)
    _, mount = mount_old("3.4", options=["acl=ip:127.0.0.0/8:cdrwa"])
    wait_for("the mount warns", lambda: warning in mount.process.log())


def test_new_server_without_config_keeps_its_features(mount_old):
    """A standalone server has none if its data come from 3.4."""
    relay, mount = mount_old("3.9", False)
    (mount / ".zk/container/c").write_bytes(b"")
    (mount / "d").mkdir()
    assert z.CREATE not in relay.served and mount.stats()["zkfs_reconnects_total"] == 0


def test_queues_of_crashed_hosts_are_deleted_without_containers(mount_old, zk):
    zk.create("/.zklock.crashed", None)
    zk.create("/.zklock.held", None)
    zk.create("/.zklock.held/entry", ephemeral=True)
    zk.create("/.zklock.kazoo", b"")
    zk.create("/f", b"x")
    _, mount = mount_old("3.4")
    with open(mount / "f") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
    wait_for("the empty queues are gone", lambda: not zk.exists("/.zklock.crashed") and not zk.exists("/.zklock.f"))
    mount.sync()
    assert zk.exists("/.zklock.held") and zk.exists("/.zklock.kazoo")
