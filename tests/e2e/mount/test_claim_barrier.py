# SPDX-License-Identifier: Apache-2.0
"""Files that the previous holder of a mkdir lock has deleted, in the situations that test_claim_matrix.py does not cover."""
import ctypes
import os

import pytest

from harness.confine import NOBODY
from harness.stops import CREATES, Call, Stop, stop_at, take_lock_after
from harness.waiting import wait_for

pytestmark = pytest.mark.old_kernel
with_zkserver = pytest.mark.parametrize("server_kind", ["zkserver"])
LIBC = ctypes.CDLL(None)
GROUP = 50


def look_twice(mount, look):
    """The first look sets the watches, and the kernel keeps the replies to the second."""
    for _ in range(2):
        look()
        mount.sync()


def append(path):
    with open(os.open(path, os.O_WRONLY | os.O_APPEND | os.O_CREAT), "wb", buffering=0) as file:
        file.write(b"mine\n")


@with_zkserver
@pytest.mark.settings()
def test_append_that_begins_in_an_outage_reaches_a_new_file(tap, new_mount, zk):
    zk.create("/d/jobs", b"old\n", makepath=True)
    mount = new_mount(hosts=tap.hosts)
    look_twice(mount, lambda: (os.listdir(mount / "d"), mount.read("d/jobs")))
    create, reread = Stop("/d/lock", *CREATES), Stop()
    stop_at(tap, create, reread)
    taking = Call(os.mkdir, mount / "d/lock")
    create.wait()
    zk.delete("/d/jobs")
    create.release()
    taking.result()
    tap.cut()
    reread.release()
    wait_for("the mount has lost its connection", lambda: mount.session()["state"] != "connected")
    appending = Call(append, mount / "d/jobs")
    assert appending.waits()
    tap.mend()
    appending.result()
    assert zk.get("/d/jobs")[0] == b"mine\n"


@with_zkserver
def test_deleted_files_stay_usable_through_descriptors_and_bind_mounts(bench, tap, new_mount, zk):
    mount = new_mount(hosts=tap.hosts, options=["posix"])
    other = new_mount("other", options=["posix"])
    (other / "d").mkdir()
    (other / "d/link").symlink_to("target")
    for name in "bound", "open":
        other.write(f"d/{name}", b"old")
    look_twice(mount, lambda: [path.is_file() and path.read_bytes() for path in (mount / "d").iterdir()])
    bound = bench.path("bound")
    bound.touch()
    bench.run(["mount", "--bind", mount / "d/bound", bound])
    flags = {"open": os.O_RDONLY, "link": os.O_PATH | os.O_NOFOLLOW}
    held = {name: os.open(mount / "d" / name, flags[name]) for name in flags}
    try:
        take_lock_after(tap, mount, os.mkdir, lambda: [zk.delete(f"/d/{name}") for name in ("bound", *held)], [])
        mount.sync()
        for _ in range(2):
            assert os.access(bound, os.R_OK)
            assert bound.read_bytes() == os.pread(held["open"], 9, 0) == b"old"
            assert os.readlink("", dir_fd=held["link"]) == "target"
    finally:
        for fd in held.values():
            os.close(fd)
        bench.run(["umount", "-c", bound])


@with_zkserver
def test_removed_directory_can_be_entered_through_a_descriptor(tap, new_mount, zk, monkeypatch):
    """find and rm restore their working directory in this way, and the kernel does not repeat an fchdir after ESTALE."""
    zk.create("/d/folder", None, makepath=True)
    mount = new_mount(hosts=tap.hosts)
    look_twice(mount, lambda: os.listdir(mount / "d/folder"))
    held = os.open(mount / "d/folder", os.O_PATH)
    try:
        take_lock_after(tap, mount, os.mkdir, lambda: zk.delete("/d/folder"), [])
        mount.sync()
        with monkeypatch.context() as patch:
            patch.chdir("/")
            os.fchdir(held)
            assert os.readlink("/proc/self/cwd").startswith(str(mount / "d/folder"))
    finally:
        os.close(held)


@with_zkserver
def test_group_member_opens_a_file_through_a_link_that_was_recreated_unchanged(tap, new_mount):
    """The kernel repeats an open only once, and the first open after a change of mode needs that repetition."""
    mount = new_mount(hosts=tap.hosts, options=["posix", "allow_other"])
    other = new_mount("other", options=["posix"])
    (other / "d").mkdir()
    other.write("d/key", b"secret")
    (other / "d/link").symlink_to("key")
    look_twice(mount, lambda: mount.read("d/link"))
    os.chown(other / "d/key", 0, GROUP)
    os.chmod(other / "d/key", 0o640)
    look_twice(mount, lambda: mount.read("d/link"))
    folder = os.open(mount / "d", os.O_PATH)

    def relink():
        (other / "d/link").unlink()
        (other / "d/link").symlink_to("key")

    def read_as_member():
        """The C library changes the groups of all threads, but the file system ids of this thread only."""
        LIBC.setfsgid(NOBODY)
        LIBC.setfsuid(NOBODY)
        with open(os.open("link", os.O_RDONLY, dir_fd=folder), "rb") as file:
            return file.read()

    groups = os.getgroups()
    os.setgroups([GROUP])
    try:
        assert take_lock_after(tap, mount, os.mkdir, relink, [read_as_member]) == [b"secret"]
    finally:
        os.setgroups(groups)
        os.close(folder)
