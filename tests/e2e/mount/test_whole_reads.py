# SPDX-License-Identifier: Apache-2.0
"""With the default options, a copy or a buffered read that overlaps a save gets one version."""
import errno
import fcntl
import os

import pytest

from harness.files import fails_with
from harness.takeover import HOW, PATIENT, replace

pytestmark = [pytest.mark.old_kernel, pytest.mark.parametrize("server_kind", ["zkserver"])]

OLD, NEW = b"a" * 90_000, b"b" * 200_000


def save(mount, zk, value):
    zk.set("/f", value)
    mount.sync()


@pytest.fixture
def mount(new_mount, zk):
    zk.create("/f", OLD)
    return new_mount(options=PATIENT)


@pytest.fixture
def at_end(mount):
    """A reader that has met the end of OLD once."""
    with open(mount / "f", "rb", buffering=0) as file:
        assert file.read(len(NEW)) == OLD and file.read(1) == b""
        yield file


@pytest.mark.settings
def test_copy_file_range_is_refused_every_time(mount):
    with open(mount / "f", "rb") as source, open(mount / "copy", "wb") as target:
        for _ in range(2):
            fails_with(errno.EINVAL, os.copy_file_range, source.fileno(), target.fileno(), 100)


@pytest.mark.parametrize("command", ["cp f copy", "cat f >copy", "install f copy", "busybox cp f copy"])
def test_tools_copy_within_the_mount(bench, mount, zk, command):
    bench.sh(command, cwd=mount.path)
    assert zk.get("/copy")[0] == OLD


def test_buffered_reader_gets_no_tail_of_a_longer_version(mount, zk):
    with open(mount / "f", "rb") as file:
        first = file.read(65536)
        save(mount, zk, NEW)
        assert first + b"".join(iter(lambda: file.read(65536), b"")) == OLD


def test_direct_sendfile_gets_no_tail_of_a_longer_version(bench, mount, zk):
    """O_DIRECT keeps sendfile away from the page cache on every kernel."""
    with open(os.open(mount / "f", os.O_RDONLY | os.O_DIRECT), "rb") as file, open(bench.path("sent"), "wb") as out:
        os.sendfile(out.fileno(), file.fileno(), None, 8192)
        save(mount, zk, NEW)
        while os.sendfile(out.fileno(), file.fileno(), None, 1 << 23):
            pass
    assert bench.path("sent").read_bytes() == OLD


def test_follower_sees_a_rewrite_one_read_later(mount, zk, at_end):
    save(mount, zk, NEW)
    assert [at_end.read(3), at_end.read(3)] == [b"", b"bbb"]


def test_follower_sees_an_append_at_once(mount, zk, at_end):
    save(mount, zk, OLD + b"more")
    assert at_end.read(9) == b"more"


def test_own_lock_shows_a_rewrite_at_once(mount, zk, at_end):
    save(mount, zk, NEW)
    fcntl.flock(at_end, fcntl.LOCK_SH)
    assert at_end.read(3) == b"bbb"


def test_lock_of_another_program_does_not_expose_the_tail(bench, mount, zk, at_end):
    save(mount, zk, NEW)
    bench.sh("flock unrelated true", cwd=mount.path)
    assert at_end.read(3) == b""


def test_removal_does_not_expose_the_tail(mount, zk, at_end):
    save(mount, zk, NEW)
    assert mount.read("f") == NEW
    os.unlink(mount / "f")
    assert at_end.read(3) == b""


@pytest.mark.parametrize("how", HOW)
def test_end_is_repeated_once_across_a_takeover(mount, zk, at_end, how):
    replace(mount, how)
    save(mount, zk, NEW)
    assert [at_end.read(3), at_end.read(3)] == [b"", b"bbb"]
