# SPDX-License-Identifier: Apache-2.0
"""zkfsctl follow does not install a file that its writer has created and not closed yet."""
import os

import pytest

from harness.ctl import await_log

FAST = ["--debounce", "0", "--settle", "0"]
UNFINISHED = "its writer has not closed it yet"


@pytest.mark.parametrize("contents", ["new\n", ""])
def test_follower_waits_for_an_unfinished_file(bench, ctl, new_mount, contents):
    here, there = new_mount("here"), new_mount("there")
    with open(there / "conf", "x") as file:
        here.shows("conf")
        follower = ctl.start("follow", here / "conf", "--to", "installed", *FAST)
        await_log(follower, UNFINISHED)
        assert not bench.path("installed").exists()
        file.write(contents)
    await_log(follower, "applied")
    assert bench.path("installed").read_text() == contents


def test_once_gives_up_on_an_unfinished_file(bench, ctl, new_mount):
    here, there = new_mount("here"), new_mount("there")
    with open(there / "conf", "x"):
        here.shows("conf")
        done = ctl.run("follow", here / "conf", "--once", "--timeout", "1", "--to", "installed")
    assert done.returncode != 0 and UNFINISHED in done.stderr
    assert not bench.path("installed").exists()


@pytest.mark.parametrize("contents", ["new\n", ""])
def test_directory_is_installed_without_its_unfinished_file(bench, ctl, new_mount, contents):
    here, there = new_mount("here"), new_mount("there")
    (there / "d").mkdir()
    there.write("d/old", b"old\n")
    with open(there / "d/new", "x") as file:
        here.shows("d/new")
        follower = ctl.start("follow", here / "d", "--to", "installed", *FAST)
        await_log(follower, "applied")
        assert os.listdir(bench.path("installed")) == ["old"]
        file.write(contents)
    await_log(follower, "applied", 2)
    assert bench.path("installed/new").read_text() == contents
