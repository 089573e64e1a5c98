# SPDX-License-Identifier: Apache-2.0
"""The files of zkfsctl, in the tree and on a follower's host."""
import functools
import os
import struct

import pytest

from harness.bench import BIN
from harness.ctl import ZKFSCTL
from harness.files import tree_on_disk
from harness.namespaces import mounted
from harness.publishing import entries_of, files_of, words_of
from harness.samples import each_release, identify_directory
from harness.waiting import TIMEOUT


@each_release("queue")
def test_queue_delivers_its_items_in_order_and_counts_the_earlier_attempt(ctl, mount, zk):
    done = ctl.run("consume", mount / "queue", "--until-empty", "--attempts", 2, "--delay", 0, "--", "sh", "-c", "! tee -a items | grep -q first")
    assert ctl.lines("items") == ["first", "second", "third"], done.stderr
    left = files_of(zk, "/queue")
    assert left.pop(".failed/item-0000000000") == b"first\n"
    assert b"\nattempts 2\n" in left.pop(".failed/.item-0000000000.attempts") and left == {}


@each_release("group")
def test_group_still_holds_a_failed_version(bench, ctl, mount):
    words = ["follow", mount / "conf", "--group", mount / "rollout", "--name", "new", "--to", "installed", "--once", "--settle", 0, "--", "true"]
    done = ctl.run(*words)
    assert done.returncode == 1 and "held" in done.stderr and "old" in done.stderr and ctl.lines("installed") == [], done.stderr
    mount.write("conf", b"better\n")
    assert ctl.run(*words).returncode == 0 and ctl.lines("installed") == ["better"]


# ---- a follower's host --------------------------------------------------------------------------


def name_work(parent):
    """The name of a working directory in the state directory begins with a hash of the identity of the installed file's parent."""
    name = ".zkfsctl-work.file~"
    hashed = struct.pack("=3Q", *parent) + name.encode()
    return f"{functools.reduce(lambda state, byte: (state ^ byte) * 0x100000001B3 % 2**64, hashed, 0xCBF29CE484222325):016x}{name}"


@pytest.fixture
def follow(bench, sample, mount):
    """follow(source, name) runs a follower once, with the sample's /var/lib. Its reload prints the installed value."""
    for work in (sample / "lib/zkfsctl").glob("*"):
        assert work.name == name_work(sample.read_note("parent"))
        work.rename(work.with_name(name_work(identify_directory(bench, sample / "lib/app"))))

    def run(source, name):
        words = ["follow", mount / source, "--to", f"/var/lib/app/{name}", "--once", "--", "sh", "-c", 'grep -Rh . "$ZKFS_FILE" >>reloads']
        return bench.run([*mounted("--bind", sample / "lib", "/var/lib"), ZKFSCTL, *words], check=False)

    return run


def assert_has_only(sample, value):
    copy = os.readlink(sample / "lib/app/directory")
    assert tree_on_disk(sample / "lib") == {
        "app": None, "app/file": value, "app/directory": copy.encode(), f"app/{copy}": None, f"app/{copy}/main": value,
    }


@each_release("installed")
def test_installed_version_needs_no_reload_and_is_replaced(sample, ctl, mount, follow):
    for name, file in ("file", "file"), ("directory", "directory/main"):
        assert follow(name, name).returncode == 0
        mount.write(file, b"third\n")
        assert follow(name, name).returncode == 0
    assert ctl.lines("reloads") == ["third", "third"]
    assert_has_only(sample, b"third\n")


@each_release("interrupted")
def test_interrupted_install_is_rolled_back(sample, ctl, follow):
    for name in "file", "directory":
        done = follow("missing", name)
        assert done.returncode == 69 and "the previous file is restored and reloaded" in done.stderr, done.stderr
    assert ctl.lines("reloads") == ["first", "first"]
    assert_has_only(sample, b"first\n")


# ---- histories ----------------------------------------------------------------------------------


@each_release("file-history", "directory-history")
def test_history_is_continued_by_a_rollback(sample, ctl, new_mount, zk):
    def read(path):
        return zk.get(path)[0] if sample.name == "file-history" else files_of(zk, path)

    def holding(word):
        value = f"{word}\n".encode()
        return value if sample.name == "file-history" else {"main": value, "sub/empty": b"", "sub/nothing": None}

    mount, before = new_mount(options=["posix"]), entries_of(zk)
    done = ctl.run(*words_of(mount, mount / "history/2"))
    assert done.returncode == 0, done.stderr
    entries = entries_of(zk)
    assert [entry[:3] for entry in entries[:-1]] == [entry[:3] for entry in before]
    assert [" ".join(entry[3:]) for entry in entries[:-1]] == [
        "found", "stored a \\x5c and ü", "applied", "failed", "restored the value of 3", "replaced",
    ]
    assert (entries[-1][0], entries[-1][3]) == ("7", "stored")
    values = ["found", "stored", "applied", "bad", "applied", "unfinished", "stored"]
    assert [read(f"/history/{number}") for number in range(1, 8)] == list(map(holding, values))
    assert read("/conf") == holding("stored")


@each_release("skipped-number")
def test_history_is_continued_after_a_skipped_number(ctl, mount, zk):
    assert ctl.run(*words_of(mount), stdin="third\n").returncode == 0
    assert [(entry[0], zk.get(f"/history/{entry[0]}")[0]) for entry in entries_of(zk)] == [("1", b"first\n"), ("3", b"second\n"), ("4", b"third\n")]
    assert zk.exists("/history/2/notes")


@each_release("waves")
def test_interrupted_waves_are_finished(bench, ctl, mount, zk):
    for wave in "a", "b":
        group = [mount / wave / "value", "--group", mount / wave / "rollout"]
        ctl.start("follow", *group, "--name", "old", "--to", wave, "--settle", 0, "--debounce", 0, "--", "true")
        assert ctl.run("wait", *group, "--hosts", 1, "--timeout", TIMEOUT).returncode == 0
    assert (ctl.lines("a"), ctl.lines("b")) == (["new"], ["earlier"])
    bench.run([BIN / "zkfs-publish-waves", "-", mount.path, "a", "b"], stdin="new\n", env={"PATH": f"{BIN}:{os.environ['PATH']}"})
    assert ctl.lines("a") == ctl.lines("b") == ["new"] and not zk.exists("/unfinished")
