# SPDX-License-Identifier: Apache-2.0
"""What a descriptor can rely on while it is open: writes that are synchronous, and a file that stays when its name
is gone."""
import errno
import fcntl
import os
import tempfile
import threading
import time

import pytest

from harness.bench import DROPPED_SAVE
from harness.timeouts import SHORT_TIMEOUT
from harness.waiting import NO_FILE, TIMEOUT, wait_for

# ---- O_SYNC and O_DSYNC --------------------------------------------------------------------------


@pytest.mark.parametrize("flag", [os.O_SYNC, os.O_DSYNC], ids=["O_SYNC", "O_DSYNC"])
def test_synchronous_write_is_in_the_ensemble_when_it_returns(mount, zk, flag):
    zk.create("/f", b"0123456789")
    file = os.open(mount / "f", os.O_RDWR | flag)
    for offset, data, expected in [(2, b"AB", b"01AB456789"), (9, b"xyz", b"01AB45678xyz")]:
        os.pwrite(file, data, offset)
        assert zk.get("/f")[0] == expected
    os.close(file)
    assert zk.get("/f")[1].version == 2, "the close has nothing left to write"
    file = os.open(mount / "f", os.O_WRONLY | os.O_TRUNC | flag)
    os.write(file, b"new")
    assert zk.get("/f")[0] == b"new"
    os.close(file)


def test_one_write_can_be_synchronous(mount, zk):
    zk.create("/f", b"")
    file = os.open(mount / "f", os.O_WRONLY)
    os.pwritev(file, [b"a"], 0)
    assert zk.get("/f")[0] == b""
    os.pwritev(file, [b"b"], 1, os.RWF_DSYNC)
    assert zk.get("/f")[0] == b"ab"
    os.pwritev(file, [b"c"], 2, os.RWF_SYNC)
    assert zk.get("/f")[0] == b"abc"
    os.close(file)


def test_synchronous_appends_of_many_are_all_there(new_mount, zk):
    zk.create("/log", b"")
    mounts = [new_mount("here"), new_mount("there")]

    def append(mount, who):
        file = os.open(mount / "log", os.O_WRONLY | os.O_APPEND | os.O_SYNC)
        for number in range(20):
            os.write(file, b"%s%d\n" % (who, number))
            assert b"%s%d\n" % (who, number) in zk.get("/log")[0]
        os.close(file)

    threads = [threading.Thread(target=append, args=x) for x in zip(mounts * 2, [b"a", b"b", b"c", b"d"])]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    lines = zk.get("/log")[0].decode().split()
    assert sorted(lines) == sorted(f"{who}{number}" for who in "abcd" for number in range(20))


def test_synchronous_write_tells_what_became_of_it(bench, mount, zk):
    bench.expect_log(DROPPED_SAVE)
    zk.create("/f", b"old")
    mount.shows("f")
    file = os.open(mount / "f", os.O_RDWR | os.O_SYNC)
    assert os.read(file, 10) == b"old"
    zk.set("/f", b"theirs")
    with pytest.raises(OSError) as problem:
        os.pwrite(file, b"x", 0)
    assert problem.value.errno == errno.ESTALE
    with pytest.raises(OSError):
        os.close(file)
    assert zk.get("/f")[0] == b"theirs"


def test_append_that_was_refused_does_not_come_later(server, tap, new_mount, zk):
    """Who is told that a write has failed writes again: then the line must not be there twice."""
    zk.create("/log", b"")
    mount = new_mount(hosts=tap.hosts, options=[SHORT_TIMEOUT])
    mount.shows("log")
    file = os.open(mount / "log", os.O_WRONLY | os.O_APPEND | os.O_SYNC)
    os.write(file, b"one\n")
    tap.cut()
    with pytest.raises(OSError):
        os.write(file, b"two\n")
    tap.mend()
    wait_for("the line is back", lambda: mount.session()["state"] == "connected")
    os.write(file, b"two\n")
    os.close(file)
    assert zk.get("/log")[0] == b"one\ntwo\n"


@pytest.mark.parametrize("shell", ["bash", "dash"])
@pytest.mark.parametrize("command", ["echo line", "date", "cat /etc/hostname"])
@pytest.mark.slow
def test_shell_is_told_of_an_append_that_nobody_took(bench, tap, new_mount, zk, shell, command):
    """Its own commands write by themselves, and it does not look at the close."""
    zk.create("/log", b"first\n")
    mount = new_mount(hosts=tap.hosts, options=[SHORT_TIMEOUT])
    mount.shows("log")
    tap.cut()
    wait_for("it is known", lambda: mount.session()["state"] != "connected")
    ran = bench.run([shell, "-c", f"{command} >>log"], cwd=mount.path, check=False)
    assert ran.returncode != 0 and ran.stderr
    tap.mend()
    wait_for("the line is back", lambda: mount.session()["state"] == "connected")
    assert zk.get("/log")[0] == b"first\n"


# ---- lock files ----------------------------------------------------------------------------------------


@pytest.mark.parametrize("lock", ["mkdir", "O_EXCL", "flock"])
@pytest.mark.settings
@pytest.mark.old_kernel
def test_who_takes_a_lock_reads_what_the_last_holder_wrote(mount, zk, lock):
    """Also in the middle of a file that he had open before, as SQLite does."""
    zk.create("/f", b"a" * 1000)
    mount.shows("f")
    file = os.open(mount / "f", os.O_RDWR)
    assert os.pread(file, 10, 0) == b"a" * 10
    for number, letter in enumerate((b"b", b"c")):
        zk.set("/f", letter * 1000)
        if lock == "mkdir":
            (mount / f"lock{number}").mkdir()
        elif lock == "O_EXCL":
            os.close(os.open(mount / f"lock{number}", os.O_CREAT | os.O_EXCL))
        else:
            with open(mount / "lock", "w", encoding="ascii") as other:
                fcntl.flock(other, fcntl.LOCK_EX)
        assert os.pread(file, 10, 24) == letter * 10
    os.pwrite(file, b"mine", 0)
    os.close(file)
    assert zk.get("/f")[0] == b"mine" + b"c" * 996


# ---- logs that stay open ----------------------------------------------------------------------------


@pytest.mark.parametrize("is_new", [True, False], ids=["new", "old"])
@pytest.mark.settings
def test_lines_of_a_log_are_there_while_it_is_open(new_mount, zk, is_new):
    """A line that is not complete yet is not torn."""
    if not is_new:
        zk.create("/log", b"zero\n")
    here, there = new_mount("here"), new_mount("there")
    before = b"" if is_new else b"zero\n"
    file = os.open(here / "log", os.O_WRONLY | os.O_APPEND | os.O_CREAT)
    os.write(file, b"one\ntwo\nth")
    wait_for("two lines are there", lambda: there.read("log") == before + b"one\ntwo\n", ignoring=NO_FILE)
    with open(there / "log", "ab") as other:
        other.write(b"other\n")
    os.write(file, b"ree\nfour")
    whole = before + b"one\ntwo\nother\nthree\n"
    wait_for("the third one", lambda: there.read("log") == whole)
    os.close(file)
    assert zk.get("/log")[0] == whole + b"four"


def test_logs_that_stay_open_lose_no_line(new_mount, zk):
    """Many write the same one, and each longer than a moment."""
    zk.create("/log", b"")
    mounts = [new_mount("here"), new_mount("there")]
    may_close = threading.Event()

    def append(mount, who):
        with open(mount / "log", "a", buffering=1) as log:
            for number in range(150):
                log.write(f"{who}{number}\n")
                time.sleep(0.02)
            may_close.wait(2 * TIMEOUT)

    threads = [threading.Thread(target=append, args=x) for x in zip(mounts * 2, "abcd")]
    for thread in threads:
        thread.start()
    wait_for("some are there", lambda: set("abcd") <= set(zk.get("/log")[0].decode()))
    may_close.set()
    for thread in threads:
        thread.join()
    lines = zk.get("/log")[0].decode().split()
    for who in "abcd":
        assert [line for line in lines if line[0] == who] == [f"{who}{n}" for n in range(150)]


def test_a_log_that_was_full_goes_on_when_it_is_emptied(new_mount, zk):
    """Its writer was told of the line that is missing."""
    zk.create("/log", bytes(10**6))
    here, there = new_mount("here"), new_mount("there")
    file = os.open(here / "log", os.O_WRONLY | os.O_APPEND)
    with pytest.raises(OSError) as problem:
        os.write(file, bytes(10**5))
    assert problem.value.errno == errno.EFBIG
    os.truncate(there / "log", 0)
    wait_for("it is empty", lambda: os.stat(here / "log").st_size == 0)
    os.write(file, b"one\n")
    wait_for("the next line", lambda: there.read("log") == b"one\n")
    os.close(file)
    assert zk.get("/log")[0] == b"one\n"


def test_a_log_that_its_writer_empties_stays_so(mount, zk):
    with open(mount / "log", "a", buffering=1) as log:
        for _ in range(300):
            log.write("line\n")
            log.truncate(0)
            time.sleep(0.01)
        log.write("last\n")
    assert zk.get("/log")[0] == b"last\n"


# ---- files that are deleted while they are open --------------------------------------------------


def shared_file(mount, name):
    """Three descriptors of one file: one for reading through the page cache, one to write, one to append."""
    reader = os.open(mount / name, os.O_RDONLY)
    assert os.pread(reader, 100, 0) == b"0123456789"
    return reader, os.open(mount / name, os.O_RDWR), os.open(mount / name, os.O_RDWR | os.O_APPEND)


def check_lives_on(reader, editor, appender):
    assert os.fstat(reader).st_nlink == 0 and os.fstat(reader).st_size == 10
    os.pwrite(editor, b"AB", 2)
    assert [os.pread(fd, 100, 0) for fd in (reader, editor, appender)] == [b"01AB456789"] * 3
    os.write(appender, b"end")
    assert [os.pread(fd, 100, 0) for fd in (reader, editor, appender)] == [b"01AB456789end"] * 3
    assert [os.fstat(fd).st_size for fd in (reader, editor)] == [13, 13]
    os.ftruncate(editor, 4)
    assert [os.pread(fd, 100, 0) for fd in (reader, editor)] == [b"01AB"] * 2
    os.write(appender, b"!")
    os.fsync(appender)
    os.ftruncate(editor, 7)
    assert os.pread(reader, 100, 0) == b"01AB!\0\0" and os.lseek(reader, 0, os.SEEK_END) == 7
    for fd in (reader, editor, appender):
        os.close(fd)


def test_deleted_file_lives_on_for_all_who_have_it_open(mount, zk):
    zk.create("/d", None)
    zk.create("/d/f", b"0123456789")
    opened = shared_file(mount, "d/f")
    inode = os.fstat(opened[0]).st_ino
    os.unlink(mount / "d/f")
    assert zk.exists("/d/f") is None and os.listdir(mount / "d") == []
    assert os.fstat(opened[0]).st_ino == inode
    mount.write("d/f", b"another")
    check_lives_on(*opened)
    assert zk.get("/d/f")[0] == b"another"
    os.unlink(mount / "d/f")
    os.rmdir(mount / "d")


def test_replaced_file_lives_on_for_all_who_have_it_open(mount, zk):
    zk.create("/f", b"0123456789")
    zk.create("/new", b"new")
    opened = shared_file(mount, "f")
    os.rename(mount / "new", mount / "f")
    check_lives_on(*opened)
    assert zk.get("/f")[0] == b"new" == mount.read("f")


def test_what_was_written_before_the_deletion_is_still_there(mount, zk):
    zk.create("/f", b"old")
    writer = os.open(mount / "f", os.O_RDWR)
    os.pwrite(writer, b"written", 0)
    appender = os.open(mount / "f", os.O_RDWR | os.O_APPEND)
    os.write(appender, b" and added")
    os.unlink(mount / "f")
    assert os.pread(writer, 100, 0) == b"written and added"
    os.close(writer)
    assert os.pread(appender, 100, 0) == b"written and added"
    os.close(appender)
    assert zk.exists("/f") is None


def test_value_that_was_never_read_is_there_after_the_deletion(mount, zk):
    zk.create("/f", b"x" * 500_000)
    with open(mount / "f", "ab", buffering=0) as file:
        os.unlink(mount / "f")
        again = os.open(f"/proc/self/fd/{file.fileno()}", os.O_RDONLY)
        assert os.pread(again, 1_000_000, 0) == b"x" * 500_000
        os.close(again)


def test_temporary_files(mount, zk):
    with tempfile.TemporaryFile(dir=mount.path) as file:
        file.write(b"abc" * 10_000)
        file.seek(0)
        assert file.read() == b"abc" * 10_000
        file.truncate(5)
        file.seek(0)
        assert file.read() == b"abcab"
    assert zk.get_children("/") == ["zookeeper"]


def test_file_that_others_deleted_can_be_read_and_not_written(mount, zk):
    zk.create("/f", b"0123456789")
    reader, editor, appender = shared_file(mount, "f")
    zk.delete("/f")
    wait_for("it has gone", lambda: not (mount / "f").exists())
    assert os.pread(reader, 100, 0) == b"0123456789"
    with pytest.raises(OSError, match="Stale"):
        os.pwrite(editor, b"x", 0)
    with pytest.raises(OSError) as problem:
        os.close(editor)
    assert problem.value.errno == errno.ESTALE and zk.exists("/f") is None
    os.close(reader)
    os.close(appender)
