# SPDX-License-Identifier: Apache-2.0
"""In a middling directory one setWatches sets the watches of all entries, and each entry costs one getACL."""
import os
import subprocess

import pytest
from kazoo.security import make_acl, make_digest_acl

from harness import rawzk as z
from harness.bench import BROKEN_LINE
from harness.large_tree import FILES_PER_DIRECTORY, create_all, create_large_tree
from harness.mounts import forget_everything
from harness.servers import mntr, watches
from harness.waiting import wait_for

NAMES = [f"f{number}" for number in range(FILES_PER_DIRECTORY)]
OTHERS_ONLY = [make_digest_acl("other", "password", all=True)]


@pytest.fixture
def middling(server):
    """/top/d with NAMES."""
    with server.raw() as conn:
        create_all(conn, ["/top", "/top/d"], None)
        create_all(conn, [f"/top/d/{name}" for name in NAMES], b"old")


@pytest.mark.apache_ci
@pytest.mark.parametrize("options", [[], ["posix"]], ids=["plain", "posix"])
def test_walk_costs_about_one_request_per_znode(server, tap, new_mount, options):
    znodes = 1000
    create_large_tree(server, "/tree", znodes)
    mount = new_mount(hosts=tap.hosts, options=options)
    tap.forget()
    found = subprocess.run(["find", mount / "tree"], check=True, capture_output=True).stdout
    assert len(found.splitlines()) == znodes + 2
    assert len(tap.asked) < 1.25 * znodes
    assert all(asked.op != z.ADD_WATCH for asked in tap.asked)


def test_large_directory_with_a_subdirectory_costs_two_requests_per_file(server, tap, new_mount, zk):
    """The first read finds the subdirectory, for which the recursive watch is given up."""
    files = 300
    with server.raw() as conn:
        create_all(conn, ["/d", "/d/below", "/d/below/f", *(f"/d/f{number}" for number in range(files))])
    mount = new_mount(hosts=tap.hosts)
    tap.forget()
    watcher = mount.watch("d", events=["close_write"])
    assert len(tap.asked) < 2.25 * files
    zk.set("/d/f7", b"new")
    watcher.wait("d/f7", "CLOSE_WRITE")


@pytest.mark.apache_ci
@pytest.mark.usefixtures("middling")
@pytest.mark.parametrize("reconnects", [False, True], ids=["connected", "reconnected"])
def test_each_file_has_both_watches(tap, new_mount, zk, reconnects):
    """A recursive watch would not report the unreadable child."""
    mount = new_mount(hosts=f"{tap.hosts}/top", options=["recheck_time=0"])
    watcher = mount.watch("d", events=["close_write", "create", "delete"])
    if reconnects:
        tap.cut()
    zk.set("/top/d/f1", b"new")
    zk.delete("/top/d/f2")
    zk.create("/top/d/f3/child", b"", acl=OTHERS_ONLY)
    tap.mend()
    watcher.wait("d/f1", "CLOSE_WRITE")
    watcher.wait("d/f2", "DELETE")
    watcher.wait("d/f3", "CREATE", "ISDIR")
    assert mount.read("d/f1") == b"new"


@pytest.mark.apache_ci
@pytest.mark.usefixtures("middling")
def test_change_between_the_watch_and_the_read_loses_no_later_event(server, tap, new_mount, zk):
    def change_first(asked):
        if asked == (z.GET_ACL, "/top/d/f40") and not changed:
            wait_for("the server has the watches", lambda: watches(server) >= len(NAMES))
            changed.append(zk.set("/top/d/f40", b"between"))
            zk.delete(zk.create("/top/d/f41/child", b""))

    changed = []
    tap.piece_bytes, tap.on_request = 16, change_first
    mount = new_mount(hosts=tap.hosts, options=["recheck_time=0"])
    watcher = mount.watch("top/d", events=["close_write", "create"])
    assert changed
    zk.set("/top/d/f40", b"later")
    zk.create("/top/d/f41/child", b"")
    watcher.wait("top/d/f40", "CLOSE_WRITE")
    watcher.wait("top/d/f41", "CREATE", "ISDIR")


@pytest.mark.usefixtures("middling")
def test_file_that_may_be_administered_but_not_read_is_not_cached(new_mount, zk):
    """A server may send no event for it."""
    zk.set_acls("/top/d/f5", [make_acl("world", "anyone", write=True, admin=True)])
    mount = new_mount(options=["recheck_time=0"])
    before = {entry.name: entry.stat().st_size for entry in os.scandir(mount / "top/d")}
    zk.set("/top/d/f5", b"longer than before")
    assert sorted(before) == sorted(NAMES)
    if before["f5"]:
        wait_for("the size changes", lambda: os.stat(mount / "top/d/f5").st_size == len(b"longer than before"))


@pytest.mark.usefixtures("middling")
def test_unreadable_directory_has_the_same_type_as_among_few_files(new_mount, zk):
    for path in ("/top/d/closed", "/top/few/closed"):
        zk.create(f"{path}/child", b"", makepath=True)
        zk.set_acls(path, [make_acl("world", "anyone", create=True, delete=True, admin=True)])
    mount = new_mount()
    types = [{entry.name: entry.is_dir() for entry in os.scandir(mount / "top" / name)} for name in ("d", "few")]
    assert types[0]["closed"] == types[1]["closed"]


@pytest.mark.own_server()
@pytest.mark.usefixtures("middling")
def test_no_watch_outlives_its_inode(server, new_mount, zk):
    """Neither the child watch of a subdirectory that was never entered, nor those of an unreadable file."""
    zk.create("/top/d/f1/child", b"")
    zk.set_acls("/top/d/f2", OTHERS_ONLY)
    mount = new_mount()
    mount.sync()
    before = int(mntr(server)["zk_watch_count"]) + 1  # /top stays known, and keeps its child watch
    assert sorted(os.listdir(mount / "top/d")) == sorted(NAMES)
    assert int(mntr(server)["zk_watch_count"]) >= 2 * len(NAMES)
    forget_everything(mount)
    wait_for("they are removed", lambda: int(mntr(server)["zk_watch_count"]) <= before)


@pytest.mark.parametrize("server_kind", ["zkserver"])
@pytest.mark.own_server(maxClientWatches=30)
@pytest.mark.usefixtures("middling")
def test_limit_on_watches_ends_the_connection_at_most_once(bench, new_mount, zk):
    """The server closes the connection of a setWatches that exceeds it, but only refuses a read."""
    bench.expect_log(BROKEN_LINE)
    bench.expect_log(r" WARN +(limits refusing watch|zkc )", r" WARN .*a background read was refused")
    zk.create("/f", b"value")
    mount = new_mount()
    assert mount.read("f") == b"value"
    session = mount.session_id()
    for _ in range(3):
        subprocess.run(["ls", "-l", mount / "top/d"], check=False, capture_output=True)
    mount.write("f", b"new")
    assert zk.get("/f")[0] == b"new" and mount.session_id() == session
    assert mount.stats()["zkfs_reconnects_total"] <= 1
