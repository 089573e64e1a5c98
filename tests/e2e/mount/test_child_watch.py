# SPDX-License-Identifier: Apache-2.0
"""A large directory reports every name, whatever its recursive watch omits."""
import os

import pytest
from kazoo.security import make_digest_acl

from harness.waiting import TIMEOUT

FILES = 120
SECRET = [make_digest_acl("other", "password", all=True)]
NO_RECHECK = "recheck_time=0"  # a recheck would hide a missing watch
OPTIMIZED = "org.apache.zookeeper.server.watch.WatchManagerOptimized"


@pytest.fixture(autouse=True)
def large(zk):
    zk.create("/top/d", None, makepath=True)
    created = [zk.create_async(f"/top/d/f{number}", b"old") for number in range(FILES)]
    assert all(one.get(timeout=TIMEOUT) for one in created)


def check_names(zk, mount, watcher, directory, prefix="new"):
    """Alternates between unreadable and readable znodes, which renew the watch in different ways."""
    for number, acl in enumerate([SECRET, None, SECRET]):
        name = f"{prefix}{number}"
        path = f"{directory}/{name}"
        zk.create(f"/top/{path}", b"x", acl=acl)
        watcher.wait(path, "CREATE")
        assert name in os.listdir(mount / directory)
        zk.delete(f"/top/{path}")
        watcher.wait(path, "DELETE")
        assert name not in os.listdir(mount / directory)


@pytest.mark.settings
@pytest.mark.threads
@pytest.mark.apache_ci
@pytest.mark.apache_versions
@pytest.mark.parametrize("child_watches", [50, 10000])
def test_unreadable_names_in_a_large_directory(zk, tap, new_mount, child_watches):
    """Created and deleted files raise their events even if the mount may not read them."""
    options = [NO_RECHECK, f"child_watches={child_watches}"]
    mount = new_mount(hosts=f"{tap.hosts}/top", options=options)
    watcher = mount.watch("d", events=["create", "delete"])
    check_names(zk, mount, watcher, "d")
    tap.cut()
    zk.delete("/top/d/f1")
    zk.create("/top/d/offline", b"x", acl=SECRET)
    tap.mend()
    watcher.wait("d/f1", "DELETE")
    watcher.wait("d/offline", "CREATE")
    check_names(zk, mount, watcher, "d", prefix="reconnected")


@pytest.mark.settings
def test_unreadable_names_below_a_large_directory(server, zk, new_mount):
    """Files that the mount may not read also raise CREATE and DELETE in the new subdirectories of a large directory."""
    mount = new_mount(hosts=f"{server.hosts}/top", options=[NO_RECHECK])
    watcher = mount.watch("d", events=["create"])
    zk.create("/top/d/empty", None)
    zk.create("/top/d/f1/child", b"x")
    os.mkdir(mount / "d/local")
    for directory in ("d/empty", "d/f1", "d/local"):
        watcher.wait(directory, "CREATE", "ISDIR")
        check_names(zk, mount, mount.watch(directory, events=["create", "delete"]), directory)


@pytest.mark.settings
@pytest.mark.apache_ci
@pytest.mark.parametrize("server_kind", ["apache"])
@pytest.mark.own_server(watchManagerName=OPTIMIZED)
def test_server_refuses_add_watch_and_keeps_the_connection(server, zk, new_mount):
    """A large directory still raises its events without a recursive watch."""
    mount = new_mount(hosts=f"{server.hosts}/top", options=[NO_RECHECK])
    watcher = mount.watch("d", events=["create", "delete", "close_write"])
    check_names(zk, mount, watcher, "d")
    zk.set("/top/d/f1", b"new")
    watcher.wait("d/f1", "CLOSE_WRITE")
