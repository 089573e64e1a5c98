# SPDX-License-Identifier: Apache-2.0
"""Empty files, new files, renames of open files, and locks: see docs/mount/semantics.md."""
import contextlib
import errno
import fcntl
import mmap
import os
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest
from kazoo.security import make_acl

from harness.bench import DROPPED_SAVE
from harness.files import fails_with
from harness.settings import IS_OLD_KERNEL
from harness.waiting import wait_for

pytestmark = [pytest.mark.settings, pytest.mark.old_kernel, pytest.mark.parametrize("server_kind", ["zkserver"])]

REPLACE = os.O_WRONLY | os.O_CREAT | os.O_TRUNC
READ_ONLY = [make_acl("world", "anyone", read=True)]

EMPTIES = """
import fcntl, os, sys
os.close(fcntl.fcntl(2, fcntl.F_DUPFD, 1000))  # the descriptor table stays large
for line in sys.stdin:
    open(line.strip(), "w").close()
    print(flush=True)
"""


def test_empty_file_is_stored_at_its_last_close(mount, zk, setting):
    """The daemon inspects only 128 open files of the opener and its children, and a pytest worker with its servers can have more."""
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
    with subprocess.Popen([sys.executable, "-IS", "-c", EMPTIES], cwd=mount.path, **pipes) as opener:

        def empty(name):
            print(name, file=opener.stdin, flush=True)
            assert opener.stdout.readline()
            if setting in ("pid-namespace", "user"):  # the daemon cannot count the descriptors, and stores just after the close
                wait_for("it is stored", lambda: zk.exists(f"/{name}") and not zk.get(f"/{name}")[0])

        for number in range(20):
            empty(f"marker{number}")
            assert zk.exists(f"/marker{number}")
            mount.write("f", b"full")
            empty("f")
            assert zk.get("/f")[0] == b""


def test_close_reports_a_refused_truncation(bench, mount, zk):
    bench.expect_log(DROPPED_SAVE)
    zk.create("/f", b"old")
    mount.announces("f")
    fd = os.open(mount / "f", REPLACE)
    zk.set_acls("/f", READ_ONLY)
    fails_with(errno.EACCES, os.close, fd)
    assert zk.get("/f")[0] == b"old"


@pytest.mark.parametrize("script", ["exec cat", "exec 3<&0; cat <&3 &"])
def test_close_stores_no_empty_file_while_a_descendant_has_it(mount, zk, script):
    zk.create("/f", b"old")
    with open(mount / "f", "wb") as file:
        child = subprocess.Popen(["sh", "-c", script], stdin=subprocess.PIPE, stdout=file, stderr=subprocess.PIPE)
        if script.endswith("&"):
            child.wait()
    assert zk.get("/f")[0] == b"old"
    child.communicate(b"late")


@pytest.mark.parametrize("flags", [os.O_TRUNC, os.O_EXCL])
def test_host_reads_the_new_file_that_it_is_writing(bench, mount, zk, flags):
    with open(os.open(mount / "f", os.O_WRONLY | os.O_CREAT | flags), "wb", buffering=0) as file:
        for expected in (b"part", b"partpart"):
            file.write(b"part")
            assert shutil.copyfile(mount / "f", bench.path("copy")).read_bytes() == expected
            assert bench.sh("stat -c %s f; cat f", cwd=mount.path) == f"{len(expected)}\n{expected.decode()}"
        assert not zk.exists("/f") or zk.get("/f")[0] == b""
        number = os.fstat(file.fileno()).st_ino
    assert zk.get("/f")[0] == b"partpart"
    mount.sync()
    assert (mount / "f").stat().st_ino == number  # or a log follower reads the file again


@pytest.mark.parametrize("flags", [os.O_TRUNC, os.O_EXCL, os.O_APPEND])
def test_rename_stores_its_source_first(mount, zk, flags):
    zk.create("/f", b"old")
    with open(os.open(mount / "new", os.O_WRONLY | os.O_CREAT | flags), "wb", buffering=0) as file:
        file.write(b"new")
        os.replace(mount / "new", mount / "f")
        value, stat = zk.get("/f")
        assert (value, stat.version) == (b"new", 1)
        file.write(b" and more")
    assert zk.get("/f")[0] == b"new and more"


@pytest.mark.parametrize("name, flags", [("new", os.O_TRUNC), ("new", os.O_EXCL), ("new.tmp", os.O_TRUNC)])
def test_rename_after_a_failed_write_fails(bench, mount, zk, name, flags):
    bench.expect_log(DROPPED_SAVE)
    zk.create("/f", b"old")
    fd = os.open(mount / name, os.O_WRONLY | os.O_CREAT | flags)
    fails_with(errno.EFBIG, os.pwrite, fd, b"x", 2_000_000)
    fails_with(errno.EFBIG, os.replace, mount / name, mount / "f")
    os.closerange(fd, fd + 1)
    assert zk.get("/f")[0] == b"old"


@pytest.mark.parametrize("taker", ["thread", "child"])
def test_lock_ends_the_pass_of_the_thread_that_opened_the_lock_file(mount, zk, taker):
    zk.create("/f", b"head-old")
    with open(mount / "f", "rb", buffering=0) as file, open(mount / "lock", "w") as lock:
        assert file.read(5) == b"head-"
        zk.set("/f", b"head-new")
        if taker == "thread":
            with ThreadPoolExecutor(1) as thread:
                thread.submit(fcntl.flock, lock, fcntl.LOCK_EX).result()
        else:
            subprocess.run(["flock", str(lock.fileno())], pass_fds=[lock.fileno()], check=True)
        assert file.read() == b"new"


@pytest.mark.settings("host", "page_cache")
@pytest.mark.parametrize("length", [0, 4])
def test_truncate_by_path_is_stored_beside_an_open_writer(mount, zk, length):
    zk.create("/log", b"one\ntwo\n")
    with open(mount / "log", "ab"):
        os.truncate(mount / "log", length)
        assert zk.get("/log")[0] == b"one\n"[:length]


@pytest.mark.parametrize("redirection", [">", ">>"])
def test_earlier_o_trunc_does_not_erase_what_another_open_has_stored(bench, mount, zk, redirection):
    zk.create("/f", b"old\n")
    bench.sh(f"{{ echo new {redirection} /dev/stdout; }} > f", cwd=mount.path)
    assert mount.read("f") == zk.get("/f")[0] == b"new\n"


@pytest.mark.settings("host", "pid-namespace", "user")  # with page_cache it does; see corner-cases.md
@pytest.mark.parametrize("claim", ["mkdir", "O_EXCL"])
def test_exclusive_create_does_not_end_a_sequential_pass(new_mount, zk, claim):
    """tar creates each member between two reads of its archive."""
    mount = new_mount()
    zk.create("/f", b"head-old")
    with open(mount / "f", "rb", buffering=0) as file:
        assert file.read(5) == b"head-"
        zk.set("/f", b"HEAD-new")
        if claim == "mkdir":
            (mount / "member").mkdir()
        else:
            open(mount / "member", "x").close()
        assert file.read() == b"old"


def test_scratch_file_is_not_stored_or_renamed_after_a_failed_write(bench, mount, zk):
    bench.expect_log(r" WARN +scratch cannot store a scratch file")
    zk.create("/f", b"old")
    fd = os.open(mount / "f.tmp", REPLACE)
    os.write(fd, b"part")
    fails_with(errno.EFBIG, os.pwrite, fd, b"x", 2_000_000)
    fails_with(errno.EFBIG, os.fsync, fd)  # which stores a scratch file at once
    fails_with(errno.EFBIG, os.close, fd)
    fails_with(errno.EFBIG, os.replace, mount / "f.tmp", mount / "f")
    assert not zk.exists("/f.tmp")
    mount.write("f.tmp", b"new")
    os.replace(mount / "f.tmp", mount / "f")
    assert zk.get("/f")[0] == b"new"


def test_file_that_a_failed_write_has_left_empty_is_not_renamed(mount, zk):
    """As in `cp big f.new; mv f.new f`."""
    zk.create("/f", b"old")
    fd = os.open(mount / "f.new", os.O_WRONLY | os.O_CREAT | os.O_EXCL)
    fails_with(errno.EFBIG, os.pwrite, fd, b"x", 2_000_000)
    fails_with(errno.EFBIG, os.close, fd)
    fails_with(errno.EFBIG, os.replace, mount / "f.new", mount / "f")
    mount.write("f.new", b"new")
    os.replace(mount / "f.new", mount / "f")
    assert zk.get("/f")[0] == b"new"


@pytest.mark.parametrize("release", [fcntl.LOCK_UN, fcntl.LOCK_SH], ids=["unlock", "downgrade"])
def test_giving_up_an_exclusive_lock_stores_writes_and_mapped_pages(mount, zk, release, setting):
    zk.create("/f", b"000")
    with open(mount / "f", "r+b", buffering=0) as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        file.write(b"1")
        fcntl.flock(file, release)
        assert zk.get("/f")[0] == b"100"
        if IS_OLD_KERNEL or setting == "page_cache":
            fails_with(errno.ENODEV, mmap.mmap, file.fileno(), 3)
            return
        with mmap.mmap(file.fileno(), 3) as mapped:
            for digit in b"23":
                fcntl.flock(file, fcntl.LOCK_EX)
                mapped[1] = digit
                fcntl.flock(file, release)
                assert zk.get("/f")[0] == b"1%c0" % digit


def test_appended_lines_are_tried_again_after_a_refusal(mount, zk):
    zk.create("/log", b"", acl=[make_acl("world", "anyone", all=True)])
    with open(mount / "log", "ab", buffering=0) as log:
        log.write(b"first\n")
        os.fsync(log)
        mount.sync()  # so that only the refusal tells the mount of the new ACL
        zk.set_acls("/log", [make_acl("world", "anyone", read=True, admin=True)])
        log.write(b"line\n")
        wait_for("the mount was refused", lambda: not os.stat(mount / "log").st_mode & 0o200)
        zk.set_acls("/log", [make_acl("world", "anyone", all=True)])
        wait_for("the line is stored", lambda: zk.get("/log")[0] == b"first\nline\n")


@pytest.mark.settings("host")
@pytest.mark.parametrize("how", ["msync", "unlock", "close"])
def test_mapped_write_is_stored_whichever_open_file_has_mapped_last(mount, zk, how):
    zk.create("/f", b"0")
    with contextlib.ExitStack() as stack:
        files = [stack.enter_context(open(mount / "f", "r+b", buffering=0)) for _ in range(2)]
        if IS_OLD_KERNEL:
            fails_with(errno.ENODEV, mmap.mmap, files[0].fileno(), 1)
            return
        mappings = [stack.enter_context(mmap.mmap(file.fileno(), 1)) for file in files]
        for digit, writer in zip(b"1234", (0, 0, 1, 0)):
            if how == "unlock":
                fcntl.flock(files[writer], fcntl.LOCK_EX)
            mappings[writer][0] = digit
            if how == "unlock":
                fcntl.flock(files[writer], fcntl.LOCK_UN)
            elif how == "msync":
                mappings[writer].flush()
            else:
                os.close(os.dup(files[writer].fileno()))
            assert zk.get("/f")[0] == b"%c" % digit


@pytest.mark.settings("host", "page_cache")
def test_touch_on_the_same_host_is_no_conflict(mount, zk):
    zk.create("/f", b"old")
    with open(mount / "f", "r+b", buffering=0) as file:
        assert file.read() == b"old"
        os.utime(mount / "f")
        assert zk.exists("/f").version == 1
        file.write(b"+new")
    assert zk.get("/f")[0] == b"old+new"


@pytest.mark.settings("host", "page_cache")
def test_earlier_o_trunc_does_not_erase_a_change_in_place(mount, zk):
    """As in `(flock 9; edit f) 9> f`."""
    zk.create("/f", b"old")
    with open(mount / "f", "wb"), open(mount / "f", "r+b") as file:
        file.write(b"new")
    mount.sync()
    assert zk.get("/f")[0] == b"new"


@pytest.mark.settings("host")
def test_file_that_is_renamed_to_a_scratch_name_keeps_what_others_write(mount, zk):
    zk.create("/log", b"old\n")
    zk.create("/pid", b"old")
    for name in "log", "pid":
        os.rename(mount / name, mount / f"{name}~")
    zk.set("/log", b"old\nthere\n")
    with open(mount / "log", "ab") as log:
        log.write(b"here\n")
    assert zk.get("/log")[0] == b"old\nthere\nhere\n"
    zk.delete("/pid")
    zk.create("/pid", b"there")
    fails_with(errno.EEXIST, open, mount / "pid", "x")
    assert mount.read("pid") == b"there"
