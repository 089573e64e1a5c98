# SPDX-License-Identifier: Apache-2.0
"""Every way to read gives the same bytes, with no stat before: see docs/mount/corner-cases.md."""
import errno
import fcntl
import os

import pytest

pytestmark = [pytest.mark.settings, pytest.mark.old_kernel, pytest.mark.parametrize("server_kind", ["zkserver"])]


def send(path, flags=os.O_RDONLY):
    """As BusyBox's cat does: sendfile, or read if that fails with EINVAL."""
    fd, out = os.open(path, flags), os.memfd_create("out")
    try:
        while os.sendfile(out, fd, None, 1 << 20):
            pass
        return os.pread(out, 1 << 20, 0)
    except OSError as error:
        assert error.errno == errno.EINVAL
        return os.read(fd, 1 << 20)
    finally:
        os.close(fd)
        os.close(out)


@pytest.mark.parametrize("flags", [os.O_RDONLY, os.O_RDWR])
def test_open_after_a_change_gets_the_whole_value(mount, zk, flags):
    zk.create("/f", b"")
    for number, size in enumerate([1, 8, 23, 5000, 9000, 4096, 7, 0, 70000]):
        value = bytes([ord("a") + number]) * size
        zk.set("/f", value)
        mount.sync()
        assert send(mount / "f", flags) == value


def test_data_of_a_directory_is_sent_whole(mount, zk):
    zk.create("/d/child", makepath=True)
    for value in (b"one", b"a longer one"):
        zk.set("/d", value)
        mount.sync()
        assert send(mount / "d/.zk/data") == value


@pytest.mark.parametrize("name", ["stat", "acl", "session", "stats"])
def test_control_files_are_not_empty_for_sendfile(bench, mount, name):
    path = mount / ".zk" / name
    lines = path.read_bytes().splitlines()
    assert path.stat().st_size == 0
    assert len(send(path).splitlines()) == len(lines) > 0
    assert bench.sh(f"tail -n 1 {path}").encode()[:3] == lines[-1][:3]


@pytest.mark.settings("host", "pid-namespace", "user")
def test_lock_holder_sends_the_whole_value_through_an_open_descriptor(mount, zk):
    zk.create("/f", b"tiny")
    with open(mount / "f", "rb") as file, open(os.memfd_create("out"), "wb") as out:
        zk.set("/f", b"x" * 9000)
        fcntl.flock(file, fcntl.LOCK_EX)
        assert os.sendfile(out.fileno(), file.fileno(), 0, 1 << 20) == 9000


def test_generated_name_is_not_empty_for_sendfile(bench, mount):
    assert bench.sh("exec 9<> .zk/ephemeral/name; echo value >&9; busybox cat <&9", cwd=mount.path) == "name\n"
