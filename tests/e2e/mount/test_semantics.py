# SPDX-License-Identifier: Apache-2.0
"""The guarantees of docs/mount/semantics.md about writes, in each setting of harness/settings.py."""
import contextlib
import errno
import mmap
import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest
from kazoo.security import make_acl

from harness.bench import DISCARDED_APPEND, DROPPED_SAVE
from harness.files import fails_with
from harness.settings import IS_OLD_KERNEL, mount_in
from harness.waiting import wait_for

pytestmark = [pytest.mark.settings, pytest.mark.old_kernel, pytest.mark.parametrize("server_kind", ["zkserver"])]

REPLACE = os.O_WRONLY | os.O_CREAT | os.O_TRUNC
READ_ONLY = [make_acl("world", "anyone", read=True, admin=True)]
# A daemon in another PID namespace cannot identify the opener.
OPENER_IS_KNOWN = pytest.mark.settings("host", "user", "page_cache")


class Target:
    """The file d/f, which may exist at first."""

    def __init__(self, mount, zk, exists):
        self.path, self._zk, self._exists = mount / "d/f", zk, exists
        zk.create("/d", None)
        if exists:
            zk.create("/d/f", b"old")
        mount.sync()
        os.listdir(mount / "d")

    def stored(self):
        """The value, and how often the test has stored one."""
        if not self._zk.exists("/d/f"):
            return None, 0
        value, stat = self._zk.get("/d/f")
        return value, stat.version + (not self._exists)


@pytest.fixture(params=["existing", "new"])
def target(request, mount, zk):
    return Target(mount, zk, request.param == "existing")


def test_close_by_a_child_stores_nothing(target):
    with open(target.path, "wb", buffering=0) as file:
        for part in (b"one ", b"two"):
            subprocess.run("true", check=True)
            file.write(part)
    assert target.stored() == (b"one two", 1)


@OPENER_IS_KNOWN
@pytest.mark.parametrize("shell", ["bash", "dash"])
def test_output_of_several_commands_is_stored_once(bench, target, shell):
    bench.run([shell, "-c", f"{{ /bin/echo one; /bin/echo two; }} > {target.path}"])
    assert target.stored() == (b"one\ntwo\n", 1)


@OPENER_IS_KNOWN
def test_any_thread_of_the_opener_stores_what_children_wrote(target):
    with ThreadPoolExecutor(1) as thread, thread.submit(open, target.path, "wb").result() as file:
        subprocess.run("/bin/echo one; /bin/echo two", shell=True, stdout=file, check=True)
    assert target.stored() == (b"one\ntwo\n", 1)


@pytest.mark.settings("pid-namespace")
def test_close_of_each_unknown_writer_stores(bench, mount, target):
    bench.sh(f"{{ /bin/echo one; /bin/echo two; }} > {target.path}")
    assert target.stored() == (b"one\ntwo\n", 2)
    assert mount.process.log().count("replacers= is off") == 1


def test_last_close_stores_what_the_opener_left(target):
    with open(target.path, "wb") as file:
        child = subprocess.Popen("cat", stdin=subprocess.PIPE, stdout=file)
    child.communicate(b"late")
    assert target.path.read_bytes() == b"late"
    assert target.stored() == (b"late", 1)


def test_last_close_writes_into_a_file_that_another_client_created(mount, zk):
    fd = os.open(mount / "f", os.O_WRONLY | os.O_CREAT)
    child = subprocess.Popen(["dd", "status=none"], stdin=subprocess.PIPE, stdout=fd)
    os.close(fd)
    zk.create("/f", b"their value")
    child.communicate(b"THEIR")
    assert mount.read("f") == b"THEIR value"


@pytest.mark.threads
def test_empty_file_is_stored_before_the_next_operation(target, zk):
    for number in range(20):
        os.close(os.open(target.path, REPLACE))
        (target.path.parent / str(number)).mkdir()
        assert target.stored() == (b"", 2 * number + 1)
        target.path.write_bytes(b"full")


def test_unstored_bytes_are_private(bench, target, mount):
    """Local readers see only those of a new file. They cause no empty znode, and get an event when the bytes are stored."""
    before = target.stored()
    watcher = mount.watch("d")
    with open(target.path, "wb", buffering=0) as file:
        file.write(b"value")
        assert os.fstat(file.fileno()).st_size == 5
        script = "ls -l >/dev/null; ls; test -r f && cat f; mkdir a; mv a b"
        assert bench.sh(script, cwd=target.path.parent) == "f\n" + (before[0] or b"value").decode()
        mount.sync()
        assert target.stored() == before
        events = len(watcher.of("d/f", "MODIFY"))
    assert target.stored() == (b"value", 1)
    watcher.wait("d/f", "MODIFY", count=events + 1)


def test_close_of_a_child_reports_a_new_acl(bench, target, zk):
    bench.expect_log(DROPPED_SAVE)
    before = target.stored()
    fd = os.open(target.path, REPLACE)
    zk.set_acls("/d/f" if before[0] else "/d", READ_ONLY)
    child = subprocess.run(["/bin/echo", "new"], stdout=fd, stderr=subprocess.PIPE, env=bench.environment())
    fails_with(errno.EACCES, os.fsync, fd)
    fails_with(errno.EACCES, os.close, fd)
    assert child.returncode == 1 and b"Permission denied" in child.stderr
    assert target.stored() == before


def test_failed_write_is_not_stored_by_a_later_truncate(bench, target):
    """As rsync --inplace does it."""
    bench.expect_log(DROPPED_SAVE)
    before = target.stored()
    fd = os.open(target.path, REPLACE)
    os.write(fd, b"part")
    fails_with(errno.EFBIG, os.pwrite, fd, b"x", 2_000_000)
    os.ftruncate(fd, 4)
    fails_with(errno.EFBIG, os.close, fd)
    assert target.stored() == before


@pytest.mark.parametrize("name, flag", [("f", os.O_TRUNC), ("f", os.O_APPEND), ("f.tmp", os.O_TRUNC)])
def test_writes_fail_once_the_directory_is_gone(bench, target, mount, zk, name, flag):
    bench.expect_log(DROPPED_SAVE)
    if flag == os.O_APPEND:
        bench.expect_log(DISCARDED_APPEND)
    fd = os.open(target.path.with_name(name), os.O_WRONLY | os.O_CREAT | flag)
    os.write(fd, b"unstored")
    zk.delete("/d", recursive=True)
    mount.sync()
    for call in (os.fsync, lambda fd: os.write(fd, b"more\n"), os.close):
        fails_with(errno.ESTALE, call, fd)


def test_scratch_file_needs_the_create_permission(mount, zk):
    zk.create("/d", None, acl=READ_ONLY)
    fails_with(errno.EACCES, os.open, mount / "d/f.tmp", REPLACE)
    zk.set_acls("/d", [make_acl("world", "anyone", all=True)])
    mount.write("d/f.tmp", b"value")


def test_o_trunc_affects_only_its_own_open(bench, mount, zk):
    zk.create("/f", b"old")
    opens = "import os\nwhile True: os.close(os.open('f', os.O_RDWR)); print(flush=True)"
    other = bench.spawn([sys.executable, "-IS", "-c", opens], "opener", cwd=mount.path)
    wait_for("it has opened the file", other.log)
    for number in range(100, 0, -1):
        mount.write("f", b"%d" % number)
        assert mount.read("f") == b"%d" % number
    other.kill9()
    assert zk.get("/f")[1].version == 100
    os.close(os.open(mount / "f", os.O_RDONLY | os.O_TRUNC))
    assert zk.get("/f")[0] == b""


def test_appends_are_ordered_within_a_descriptor(mount, zk):
    with open(mount / "log", "ab", buffering=0) as one, open(mount / "log", "ab", buffering=0) as two:
        for file, line in ((one, b"1\n"), (two, b"2\n"), (one, b"3\n")):
            file.write(line)
    assert b"".join(zk.get("/log")[0].split()) in (b"123", b"132", b"213")


def test_lock_of_another_process_does_not_end_a_pass(bench, mount, zk):
    zk.create("/f", b"old value")
    with open(mount / "f", "rb", buffering=0) as file:
        start = file.read(2)
        zk.set("/f", b"NEW VALUE")
        mount.sync()
        bench.run(["mkdir", mount / "lock"])
        assert start + file.read() == b"old value"


@pytest.mark.parametrize("where", ["host", "pid-namespace", "user"])
@pytest.mark.settings("host")
@pytest.mark.usefixtures("setting")  # all three cases are to run on the old kernel
def test_direct_io_is_the_default_on_every_kernel(bench, server, zk, where):
    zk.create("/f", b"value")
    with contextlib.closing(mount_in(where, bench, server.hosts, "mnt").start()) as mount, open(mount / "f", "rb") as file:
        wait_for("the read mode is logged", lambda: "read mode" in mount.process.log())
        assert where == "host" or "cannot inspect all callers" in mount.process.log()
        assert "read mode: direct I/O" in mount.process.log()
        shared = (file.fileno(), 0, mmap.MAP_SHARED, mmap.PROT_READ)
        if IS_OLD_KERNEL:
            fails_with(errno.ENODEV, mmap.mmap, *shared)
        else:
            with mmap.mmap(*shared) as mapped:
                assert mapped[:] == b"value"


@pytest.mark.settings("host", "pid-namespace", "user")
def test_writable_mapping_is_stored_or_refused(bench, target):
    """Another process's stat and read must not make the kernel discard dirty pages."""
    with open(target.path, "w+b") as file:
        file.truncate(8192)
        if IS_OLD_KERNEL:
            fails_with(errno.ENODEV, mmap.mmap, file.fileno(), 8192)
            return
        with mmap.mmap(file.fileno(), 8192) as mapped:
            mapped[:5000] = b"a" * 5000
            bench.sh(f"ls -l {target.path}; cat {target.path}")
            mapped[5000:] = b"b" * 3192
    assert target.path.read_bytes() == target.stored()[0] == b"a" * 5000 + b"b" * 3192
