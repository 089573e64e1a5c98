# SPDX-License-Identifier: Apache-2.0
"""A copy's contents never have readers from another ACL than their own (docs/mount/control-files.md)."""
import errno
import os

import pytest
from kazoo.security import OPEN_ACL_UNSAFE, make_acl, make_digest_acl

from harness.files import fails_with

APP = make_digest_acl("app", "pw", all=True)
ADMIN = make_digest_acl("admin", "pw", all=True)
ACLS = {
    "open": OPEN_ACL_UNSAFE,
    "login": [APP],
    "address": [make_acl("ip", "127.0.0.1", all=True)],
    "read-only": [make_digest_acl("app", "pw", read=True, admin=True)],
    "ann": [APP, make_digest_acl("ann", "pw", read=True)],
    "bob": [APP, make_digest_acl("bob", "pw", read=True)],
}
THEN = 981_158_400


@pytest.fixture
def login(bench, zk):
    for user in "app", "admin":
        zk.add_auth("digest", f"{user}:pw")
    file = bench.path("login")
    file.touch(0o600)
    file.write_text("digest:app:pw\n")
    return [f"auth_file={file}"]


def readers(acl):
    return {entry.id for entry in acl if entry.perms & 1}


@pytest.mark.parametrize("old, new, has_login", [
    (None, "login", True), (None, "address", False), (None, "read-only", True), (None, "open", True),
    ("open", "login", True), ("open", "address", False), ("login", "open", True), ("ann", "bob", True),
])
def test_cp_never_stores_contents_under_the_other_acl(bench, tap, new_mount, zk, login, old, new, has_login):
    def look(_=None):
        if zk.exists("/copy"):
            seen.append((zk.get("/copy")[0], readers(zk.get_acls("/copy")[0])))

    if new == "read-only":
        bench.expect_log("cannot notify other mounts of a new mode")  # cp's last chmod follows the ACL
    zk.create("/f", b"new", acl=ACLS[new])
    if old:
        zk.create("/copy", b"old", acl=ACLS[old])
    mount, seen = new_mount(hosts=tap.hosts, options=login * has_login), []
    os.utime(mount / "f", (THEN, THEN))
    tap.on_request = look
    bench.run(["cp", "-a", mount / "f", mount / "copy"])
    tap.on_request = lambda asked: None
    look()
    allowed = {value: ACLS[name] for value, name in ((b"old", old), (b"new", new)) if name not in (None, "open")}
    assert [(value, ids) for value, ids in seen if value in allowed and not ids <= readers(allowed[value])] == []
    assert (zk.get("/copy")[0], zk.get_acls("/copy")[0], (mount / "copy").stat().st_mtime) == (b"new", ACLS[new], THEN)


def test_refused_contents_leave_the_old_acl(bench, new_mount, zk, login):
    bench.expect_log("path=/copy")
    zk.create("/copy", b"old", acl=ACLS["ann"])
    mount = new_mount(options=login)
    fd = os.open(mount / "copy", os.O_RDWR)
    os.read(fd, 9)
    os.write(fd, b" and new")
    zk.set("/copy", b"other")
    fails_with(errno.ESTALE, os.setxattr, fd, "user.zk.acl", b"world:anyone:cdrwa")
    fails_with(errno.ESTALE, os.close, fd)
    assert (zk.get("/copy")[0], zk.get_acls("/copy")[0]) == (b"other", ACLS["ann"])


COPIES = {
    "cp": "cp -a from/f to/f",
    "backup": "cp -a from/f to/f~",
    "rsync": "rsync -aX from/f to/f",
    "tar": "tar --xattrs -C from -c f | tar --xattrs -C to -x",
    "directory": "cp -a from/d to/d",
    "directory-by-tar": "tar --xattrs -C from -c d | tar --xattrs -C to -x",
}


@pytest.mark.parametrize("way", COPIES)
@pytest.mark.parametrize("is_wider", [True, False], ids=["wider", "same-readers"])
def test_copy_that_cannot_get_a_masked_acl_is_stored_only_without_more_readers(bench, new_mount, zk, login, way, is_wider):
    bench.expect_log("cannot set a masked ACL|refusing the contents|path=/to/")
    for path in "/from/f", "/from/d":
        zk.create(path, b"secret", makepath=True)
    zk.create("/from/d/child")
    for path in "/from/f", "/from/d":
        zk.set_acls(path, [ADMIN, make_digest_acl("app", "pw", read=True)])
    zk.create("/to", None, acl=ACLS["open" if is_wider else "login"])
    mount = new_mount(options=login)
    done = bench.run(["sh", "-c", f"cd {mount.path}; {COPIES[way]}"], check=False)
    mount.close()
    assert any(zk.get(f"/to/{name}")[0] for name in zk.get_children("/to")) != is_wider
    assert done.returncode != 0 or not is_wider or way.startswith("directory")


def test_cp_does_not_store_a_secret_if_it_may_not_set_the_acl(bench, new_mount, zk, login):
    bench.expect_log("refusing the contents|path=/copy")
    zk.create("/f", b"secret", acl=[APP])
    zk.create("/copy", b"old", acl=[make_acl("world", "anyone", read=True, write=True)])
    mount = new_mount(options=login)
    assert bench.run(["cp", "-a", mount / "f", mount / "copy"], check=False).returncode == 1
    assert zk.get("/copy")[0] == b"old"


def test_copy_under_an_unrelated_name_has_the_acl_of_its_directory_until_the_rename(bench, mount, zk):
    """The close stores it, and only the rename names the target."""
    zk.create("/target", b"old", acl=ACLS["address"])
    bench.sh("echo secret >secret; cp secret mnt/other.tmp; cp secret mnt/target.tmp")
    assert [zk.get_acls(path)[0] for path in ("/other.tmp", "/target.tmp")] == [ACLS["open"], ACLS["address"]]
    os.rename(mount / "other.tmp", mount / "target")
    assert zk.get_acls("/target")[0] == ACLS["address"]


@pytest.mark.parametrize("entry", ["digest:bob:hunter2:r", "digest:hunter2:r", "sasl:bob:hunter2:r"])
def test_password_is_never_stored_in_an_acl(bench, mount, zk, entry):
    bench.expect_log("with a hash and not the password")
    zk.create("/d/f", makepath=True)
    mount.sync()
    text = f"world:anyone:cdrwa,{entry}".encode()
    fails_with(errno.EINVAL, os.setxattr, mount / "d/f", "user.zk.acl", text)
    fails_with(errno.EINVAL, mount.write, "d/.zk/acl", text)
    with open(mount / "d/.zk/update", "wb", buffering=0) as update:
        update.write(b"zkfs-update 1\nacl %s\nmkdir 0755 new\nend 1\n" % text)
        fails_with(errno.EINVAL, os.fsync, update)
    assert [zk.get_acls(path)[0] for path in ("/d", "/d/f")] == [OPEN_ACL_UNSAFE] * 2 and zk.get_children("/d") == ["f"]
    assert "hunter2" not in mount.process.log()


def test_acl_in_which_another_client_has_stored_a_password_can_be_copied(bench, mount, zk):
    acl = [*ACLS["address"], make_acl("digest", "bob:no-hash", read=True)]
    zk.create("/f", b"v", acl=acl)
    bench.run(["cp", "-a", mount / "f", mount / "copy"])
    assert zk.get_acls("/copy")[0] == acl
