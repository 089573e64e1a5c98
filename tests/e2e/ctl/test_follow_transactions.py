# SPDX-License-Identifier: Apache-2.0
"""zkfsctl follow on a directory that other clients change while the follower reads it."""
import itertools

import pytest

from harness import rawzk
from harness.bench import BROKEN_LINE
from harness.waiting import wait_for

FILES = ["a", "b", "sub/c", "sub/d"]
READS = (rawzk.EXISTS, rawzk.GET_DATA)


@pytest.fixture
def conf(zk):
    zk.create("/conf", None)
    zk.create("/conf/sub", None)
    for name in FILES:
        zk.create(f"/conf/{name}", b"0\n")


def commit(zk, version):
    """Changes all files in the way that .zk/update does."""
    multi = zk.transaction()
    for path in "/conf", "/conf/sub":
        multi.set_data(path, b"")
    for name in FILES:
        multi.set_data(f"/conf/{name}", b"%d\n" % version)
    multi.commit()


def installed(bench):
    return [bench.path(f"etc/{name}").read_text().strip() for name in FILES]


def test_transaction_during_the_read_makes_the_follower_read_again(bench, tap, ctl, conf, new_mount, zk):
    mount = new_mount(hosts=tap.hosts)
    versions = [1]
    tap.on_request = lambda asked: asked == (rawzk.GET_DATA, "/conf/sub/d") and versions and commit(zk, versions.pop())
    assert ctl.run("follow", mount / "conf", "--to", "etc", "--once").returncode == 0
    assert installed(bench) == ["1"] * 4


def test_directory_that_changes_too_fast_is_reported(bench, tap, ctl, conf, new_mount, zk):
    mount = new_mount(hosts=tap.hosts)
    versions = itertools.count(1)
    # The read of each file outdates the other files, unless the mount reads them all in one burst.
    reads = [(rawzk.GET_DATA, f"/conf/{name}") for name in FILES]
    tap.on_request = lambda asked: asked in reads and commit(zk, next(versions))
    follower = ctl.start("follow", mount / "conf", "--to", "etc", "--debounce", 0, "--", "sh", "-c", "sort -u etc/? etc/sub/? | wc -l >>loads")

    def is_reported():
        commit(zk, next(versions))  # makes the follower read again if it has caught up
        return "changes faster than it can be read" in follower.log()

    wait_for("the follower reports the directory", is_reported)
    tap.on_request = lambda asked: None
    wait_for("the follower has loaded a version", lambda: ctl.lines("loads"))
    assert set(ctl.lines("loads")) == {"1"}


@pytest.mark.parametrize("data", [b"", b"heartbeat"], ids=["empty", "data"])
def test_client_that_keeps_setting_the_directory_starves_no_follower(bench, tap, ctl, conf, new_mount, zk, data):
    mount = new_mount(hosts=tap.hosts)
    tap.on_request = lambda asked: asked.op in READS and zk.set("/conf", data)
    done = ctl.run("follow", mount / "conf", "--to", "etc", "--once")
    tap.on_request = lambda asked: None
    assert done.returncode == 0 and "faster" not in done.stderr and installed(bench) == ["0"] * 4


@pytest.mark.own_server(tickTime=500)
def test_directory_is_installed_from_the_disk_cache(bench, tap, ctl, conf, new_mount):
    bench.expect_log(BROKEN_LINE, r" WARN +cache no server answers")
    mount = new_mount(hosts=tap.hosts, options=["session_timeout=2", f"cache_dir={bench.path('cache')}"])
    wait_for("there is a copy", lambda: mount.session()["cache"] == "current")
    tap.cut()
    wait_for("the mount serves the copy", lambda: mount.session()["cache"] == "serving")
    ctl.start("follow", mount / "conf", "--to", "etc", "--", "sh", "-c", "echo loaded >loads")
    ctl.await_lines("loads", ["loaded"])
    assert installed(bench) == ["0"] * 4
    tap.mend()
