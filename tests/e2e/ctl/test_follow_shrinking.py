# SPDX-License-Identifier: Apache-2.0
"""zkfsctl follow takes no part of a directory that is being removed."""
import os
import time

import pytest

from harness.bench import BROKEN_LINE
from harness.ctl import await_log
from harness.publishing import make
from harness.waiting import holds_for, wait_for

NAMES = ["a", "b", "c", "sub/d", "sub/e", "sub/f"]
PAUSE = "has become smaller; waiting until it stops shrinking"


@pytest.fixture
def source(bench, ctl, mount):
    """It is published, since a directory that a transaction has left needs no pause until it is changed by hand."""
    assert ctl.run("publish", make(bench, "new", dict.fromkeys(NAMES, b"1")), mount / "conf").returncode == 0
    return mount / "conf"


def follow(ctl, source, *options):
    """Each reload appends the number of installed files to `counts`."""
    reload = "find copy/ -type f | wc -l >>counts"
    return ctl.start("follow", source, "--to", "copy", "--settle", 0, "--debounce", 0, *options, "--", "sh", "-c", reload)


@pytest.mark.apache_old
@pytest.mark.parametrize("where", ["here", "there"])
def test_slow_removal_leaves_the_whole_copy(ctl, mount, new_mount, source, where):
    """The removal takes longer than one pause."""
    followed = mount if where == "here" else new_mount("there")
    follower = follow(ctl, followed / "conf", "--group", followed / "rollout")
    ctl.await_lines("counts", ["6"])
    for name in reversed(NAMES):
        (source / name).unlink()
        time.sleep(0.4)
    (source / "sub").rmdir()
    source.rmdir()
    await_log(follower, "cannot read")
    assert PAUSE in follower.log() and ctl.lines("counts") == ["6"]


def test_follower_that_starts_during_a_removal_compares_with_its_copy(ctl, source):
    assert ctl.run("follow", source, "--to", "copy", "--once").returncode == 0
    (source / "a").unlink()
    follower = follow(ctl, source)
    await_log(follower, PAUSE)
    (source / "b").unlink()
    ctl.await_lines("counts", ["4"])
    follower.terminate()
    (source / "c").unlink()
    assert ctl.run("follow", source, "--to", "copy", "--once").returncode == 0
    assert os.listdir(ctl.bench.path("copy")) == ["sub"]


def test_emptied_directory_is_installed_after_the_pause(bench, ctl, source):
    follow(ctl, source)
    ctl.await_lines("counts", ["6"])
    bench.sh(f"rm -r {source}/*")
    ctl.await_lines("counts", ["6", "0"])


def test_edits_transactions_switched_links_and_instances_need_no_pause(bench, ctl, mount, zk, source):
    def installs(count):
        wait_for(f"{count} files are installed", lambda: ctl.lines("counts")[-1:] == [str(count)])

    bench.path("link").symlink_to(source)
    follower = follow(ctl, bench.path("link"))
    installs(6)
    mount.write("conf/a", b"2")
    zk.create("/conf/sub/instance", b"1", ephemeral=True)
    installs(7)
    zk.delete("/conf/sub/instance")
    installs(6)
    bench.sh(f"cp -r {source} base; rm new/sub/d")
    assert ctl.run("publish", "new", source, "--base", "base").returncode == 0
    installs(5)
    bench.sh(f"mkdir {mount / 'next'}; echo 1 >{mount / 'next/a'}; ln -s {mount / 'next'} next; mv -T next link")
    installs(1)
    assert PAUSE not in follower.log()


@pytest.mark.slow
@pytest.mark.parametrize("server_kind", ["zkserver"])
def test_outage_is_not_the_end_of_a_removal(bench, ctl, new_mount, tap, source):
    """Without --to, a follower needs no server to apply what its mount has in memory."""
    bench.expect_log(BROKEN_LINE)
    cut = new_mount("cut", hosts=tap.hosts, options=["session_timeout=40"])
    follower = ctl.start("follow", f"{cut / 'conf'}/", "--debounce", 0, "--settle", 0, "--", "sh", "-c", "echo reload >>reloads")
    ctl.await_lines("reloads", ["reload"])
    (source / "a").unlink()
    await_log(follower, PAUSE)
    tap.cut()
    holds_for(4, lambda: ctl.lines("reloads") == ["reload"])
    tap.mend()
    ctl.await_lines("reloads", ["reload"] * 2)
