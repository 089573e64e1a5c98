# SPDX-License-Identifier: Apache-2.0
"""-o posix: fifos, sockets and device nodes (docs/dev/metadata.md)."""
import errno
import os
import stat

import pytest
from kazoo.security import OPEN_ACL_UNSAFE, make_acl

from harness.files import fails_with
from harness.waiting import wait_for

NODES = {
    "fifo": (stat.S_IFIFO | 0o640, 0),
    "socket": (stat.S_IFSOCK | 0o700, 0),
    "zero": (stat.S_IFCHR | 0o644, os.makedev(1, 5)),
    "block": (stat.S_IFBLK | 0o600, os.makedev(4095, 1048575)),
}


def entry(text):
    return [*OPEN_ACL_UNSAFE, make_acl("digest", f"zkfs1;{text}:-")]


def shown(path):
    found = os.lstat(path)
    return found.st_mode, found.st_rdev


@pytest.fixture
def here(new_mount):
    return new_mount("here", options=["posix", "dev"])


@pytest.mark.apache_ci
def test_nodes_are_stored_and_devices_cannot_be_opened(here, new_mount, zk):
    there = new_mount("there", options=["posix"])
    watcher = there.watch("")
    for name, (mode, device) in NODES.items():
        os.mknod(here / name, mode, device)
    there.sync()
    assert sorted(watcher.story()) == [f"{name}:MOVED_TO" for name in sorted(NODES)]
    for mount in (here, there):
        assert {name: shown(mount / name) for name in NODES} == NODES
        fails_with(errno.EACCES, os.open, mount / "zero", os.O_RDONLY)
    assert zk.get("/zero")[0] == b""
    assert zk.get_acls("/zero")[0] == entry("mode=0644;uid=0;gid=0;type=char;rdev=1.5")

    (here / "file").write_text("x")
    os.rename(here / "fifo", here / "file")
    os.rename(here / "socket", here / "socket~")  # the name of a scratch file
    os.chown(here / "zero", 7, 8)
    os.chmod(here / "zero", 0o600)
    there.sync()
    assert [shown(there / name) for name in ("file", "socket~")] == [NODES["fifo"], NODES["socket"]]
    assert zk.get_acls("/zero")[0] == entry("mode=0600;uid=7;gid=8;type=char;rdev=1.5")


def test_new_device_number_gives_a_new_inode(here, zk):
    os.mknod(here / "n", *NODES["zero"])
    zk.set_acls("/n", entry("mode=0644;uid=0;gid=0;type=char;rdev=1.3"))
    zk.set("/n", b"")
    wait_for("the new number", lambda: shown(here / "n")[1] == os.makedev(1, 3), ignoring=(errno.ENOENT, errno.ESTALE))


def test_special_files_list_no_attributes(bench, here):
    """Linux refuses to read them, so rsync -X would leave the file out, and overlayfs could not copy it up."""
    (here / "etc").mkdir()
    (here / "etc/link").symlink_to("target")
    os.mkfifo(here / "etc/fifo")
    assert [os.listxattr(here / "etc" / name, follow_symlinks=False) for name in ("link", "fifo")] == [[], []]
    bench.run(["rsync", "-aX", f"{here / 'etc'}/", bench.path("backup")])
    assert os.readlink(bench.path("backup") / "link") == "target" and (bench.path("backup") / "fifo").is_fifo()
