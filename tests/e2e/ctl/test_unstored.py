# SPDX-License-Identifier: Apache-2.0
"""On the writer's own host, zkfsctl takes only the bytes that other hosts see too."""
import contextlib
import os

import pytest

from harness.ctl import await_log
from harness.waiting import wait_for

FAST = ["--debounce", "0", "--settle", "0"]
# Without O_EXCL the file has no znode until it is stored; with it, an empty one.
CREATES = pytest.mark.parametrize("flags", [os.O_TRUNC, os.O_EXCL], ids=["deferred", "exclusive"])


@contextlib.contextmanager
def unfinished(path, flags):
    """Writes half of a new file, and the rest at the end of the block."""
    fd = os.open(path, os.O_WRONLY | os.O_CREAT | flags)
    try:
        os.write(fd, b"first\n")
        yield fd
        os.write(fd, b"last\n")
    finally:
        os.close(fd)


@CREATES
def test_consumer_waits_for_the_rest_of_an_item(ctl, mount, zk, flags):
    (mount / "q").mkdir()
    ctl.start("consume", mount / "q", "--", "sh", "-c", "cat >>got")
    with unfinished(mount / "q/a", flags):
        mount.write("q/b", b"whole\n")
        ctl.await_lines("got", ["whole"])
        assert bool(zk.exists("/q/a")) == (flags == os.O_EXCL), "looking at the file does not create its znode"
    ctl.await_lines("got", ["whole", "first", "last"])


def test_consumer_waits_for_an_appender_whose_first_line_is_stored(ctl, mount, zk):
    (mount / "q").mkdir()
    with unfinished(mount / "q/a", os.O_APPEND):
        wait_for("the line is stored", lambda: zk.exists("/q/a"))
        mount.write("q/b", b"whole\n")
        ctl.start("consume", mount / "q", "--", "sh", "-c", "cat >>got")
        ctl.await_lines("got", ["whole"])
    ctl.await_lines("got", ["whole", "first", "last"])


@pytest.mark.parametrize("name", ["a", "b"], ids=["handled", "queued"])
def test_consumer_waits_for_the_rest_of_a_replacement(bench, ctl, mount, name):
    (mount / "q").mkdir()
    for item in "abc":
        mount.write(f"q/{item}", f"{item}\n".encode())
    ctl.start("consume", mount / "q", "--", "sh", "-c", "cat >>got; until [ -e go ]; do sleep 0.02; done")
    ctl.await_lines("got", ["a"])
    others = ["a", "b", "c"] if name == "a" else ["a", "c"]
    with unfinished(mount / "q" / name, os.O_TRUNC):
        bench.path("go").touch()
        ctl.await_lines("got", others)
    ctl.await_lines("got", [*others, "first", "last"])


def test_consumer_waits_for_a_producer_whose_half_a_rename_has_stored(ctl, mount):
    """The consumer renames an item to delete it, and back if a producer has just begun to replace it."""
    (mount / "q").mkdir()
    mount.write("q/a", b"old\n")
    with unfinished(mount / "q/a", os.O_TRUNC):
        os.rename(mount / "q/a", mount / "q/.away")
        os.rename(mount / "q/.away", mount / "q/a")
        mount.write("q/b", b"whole\n")
        ctl.start("consume", mount / "q", "--", "sh", "-c", "cat >>got")
        ctl.await_lines("got", ["whole"])
    ctl.await_lines("got", ["whole", "first", "last"])


@CREATES
def test_follower_installs_no_part_of_a_new_file(ctl, mount, zk, flags):
    (mount / "etc").mkdir()
    with unfinished(mount / "etc/conf", flags):
        follower = ctl.start("follow", mount / "etc/conf", *FAST, "--", "sh", "-c", "cat >>got")
        await_log(follower, "has not closed it yet" if flags == os.O_EXCL else "No such file")
        assert ctl.lines("got") == []
        assert bool(zk.exists("/etc/conf")) == (flags == os.O_EXCL)
    ctl.await_lines("got", ["first", "last"])


@CREATES
def test_follower_of_a_directory_gets_a_new_file_when_it_is_stored(ctl, mount, flags):
    (mount / "etc").mkdir()
    ctl.start("follow", mount / "etc", "--to", "copy", *FAST)
    with unfinished(mount / "etc/a", flags) as fd:
        mount.write("etc/b", b"whole\n")
        ctl.await_lines("copy/b", ["whole"])
        assert ctl.lines("copy/a") == []
        os.fsync(fd)
        ctl.await_lines("copy/a", ["first"])
    ctl.await_lines("copy/a", ["first", "last"])


def test_follower_of_a_directory_gets_a_scratch_file_that_is_left_over(ctl, mount, zk):
    (mount / "etc").mkdir()
    await_log(ctl.start("follow", mount / "etc", "--to", "copy", *FAST), "applied")
    mount.write("etc/left.tmp", b"over\n")
    wait_for("it is stored", lambda: zk.exists("/etc/left.tmp"))
    ctl.await_lines("copy/left.tmp", ["over"])


def test_data_of_a_directory_can_be_followed(ctl, mount, zk):
    zk.create("/dir", b"own\n")
    zk.create("/dir/child")
    ctl.start("follow", mount / "dir/.zk/data", "--to", "copy")
    ctl.await_lines("copy", ["own"])
