# SPDX-License-Identifier: Apache-2.0
"""Modes, owners, special files, pins and disk caches."""
import os
import stat

import pytest

from harness import privileges
from harness.files import metadata_on_disk, tree_on_disk
from harness.mounts import Mount, write_login
from harness.samples import CLIENT_PORT, LOGIN, describe_tree, each_release

FILES = {
    "binary": (bytes(range(256)), "-rw-r--r--", 0, 0),
    "foreign": (b"", "-rw-r--r--", 5, 6),
    "login": (b"for ann\n", "-rw-r--r--", 0, 0),
    "private": (None, "drwxr-x---", 0, 0),
    "private/key": (b"key\n", "-rw-r-----", 5, 6),
    "tool": (b"run\n", "-rwxr-xr-x", 0, 0),
    "empty": (b"", "-rw-r--r--", 0, 0),
    "link": (b"private/key", "lrwxrwxrwx", 0, 0),
}


def shown(mount):
    metadata = metadata_on_disk(mount / "app")
    return {path: (content, *metadata[path]) for path, content in tree_on_disk(mount / "app").items()}


@each_release("posix")
def test_modes_owners_and_links(bench, new_mount):
    assert shown(new_mount(options=["posix", write_login(bench, LOGIN)])) == FILES


@each_release("special")
def test_special_files_and_their_pins(server, new_mount):
    def list_pins():
        pins = {path: acl for path, (_, _, acl) in describe_tree(server).items() if path.startswith("/zookeeper/zkfs/")}
        return sorted(path for path, acl in pins.items() if "rdev=1.3" in str(acl))

    (pin,) = list_pins()
    mount = new_mount(options=["posix"])
    assert {path: found for path, found in metadata_on_disk(mount.path).items() if not path.startswith("zookeeper")} == {
        "fifo": ("prw--w----", 5, 6), "char": ("crw----r--", 0, 0), "block": ("br--rw----", 0, 0), "socket": ("srw-------", 0, 0),
    }
    assert [(mount / name).lstat().st_rdev for name in ("char", "block")] == [os.makedev(1, 3), os.makedev(7, 9)]
    os.mknod(mount / "another", stat.S_IFCHR | 0o604, os.makedev(1, 3))
    assert list_pins() == [pin]


@pytest.fixture
def boot(bench, sample):
    """boot(login) mounts the sample's disk cache. No server listens at its address."""
    privileges.require(privileges.MOUNT)
    bench.expect_log(r" WARN +cache no server answers; serving the copy", r" WARN +mount no server .* has answered yet")
    mount = Mount(bench, f"127.0.0.1:{CLIENT_PORT}", options=["posix", f"cache_dir={sample / 'cache'}", "mount_timeout=0.1"])

    def start(login):
        mount.options.append(write_login(bench, login))
        return mount.start()

    yield start
    mount.close()


@each_release("posix")
def test_disk_cache_is_served_without_a_server(boot):
    assert shown(boot(LOGIN)) == FILES


@each_release("posix", since="0.2.0")
def test_disk_cache_outlasts_a_change_of_the_password(boot):
    assert shown(boot(LOGIN.replace("first", "second"))) == FILES
