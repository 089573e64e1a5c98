# SPDX-License-Identifier: Apache-2.0
"""Without acl=, a new znode gets the ACL of its directory (docs/reference/access.md)."""
import errno
import fcntl
import os

import pytest
from kazoo.security import OPEN_ACL_UNSAFE, make_acl, make_digest_acl

from harness.files import fails_with

APP = make_digest_acl("app", "pw", all=True)
ADMIN = make_digest_acl("admin", "pw", all=True)
PRIVATE = [APP, make_digest_acl("reader", "pw", read=True)]
LOCAL = [make_acl("ip", "127.0.0.1", all=True)]


@pytest.fixture
def admin(zk):
    for user in "app", "admin":
        zk.add_auth("digest", f"{user}:pw")
    return zk


@pytest.fixture
def login(bench):
    file = bench.path("login")
    file.touch(0o600)
    file.write_text("digest:app:pw\n")
    return [f"auth_file={file}"]


def acls_below(zk, top):
    paths = [f"{top}/{name}" for name in zk.get_children(top)]
    return {**{path: zk.get_acls(path)[0] for path in paths}, **{path: acl for child in paths for path, acl in acls_below(zk, child).items()}}


def apply(folder, *lines):
    with open(folder / ".zk/update", "wb", buffering=0) as update:
        count = sum(line.startswith(("create", "mkdir", "delete")) for line in lines)
        update.write("\n".join(["zkfs-update 1", *lines, f"end {count}\n"]).encode())
        os.fsync(update)


def test_every_kind_of_znode_inherits(bench, admin, new_mount, login):
    admin.create("/d", None, acl=PRIVATE)
    mount = new_mount(options=login)
    script = "echo x >f; cp f g; mkdir -p a/b; echo x >a/b/f; echo x >h.tmp; mv h.tmp h; echo x >.zk/sequential/s-"
    bench.sh(f"umask 022; {script}", cwd=mount / "d")
    apply(mount / "d", "mkdir 0755 u", "create 0644 0 u/f", "")
    with open(mount / "d/f") as locked, open(mount / "d/.zk/ephemeral/e", "wb", buffering=0) as ephemeral:
        fcntl.flock(locked, fcntl.LOCK_EX)
        ephemeral.write(b"x")
        found = acls_below(admin, "/d")
    assert len(found) >= 12 and [path for path, acl in found.items() if acl != PRIVATE] == []


def test_lock_inherits_from_lock_dir(admin, new_mount, login):
    admin.create("/locks", None, acl=PRIVATE)
    admin.create("/f", b"x")
    with open(new_mount(options=[*login, "lock_dir=/locks"]) / "f") as locked:
        fcntl.flock(locked, fcntl.LOCK_EX)
        found = acls_below(admin, "/locks")
    assert len(found) >= 2 and all(acl == PRIVATE for acl in found.values())


def test_directory_is_read_before_each_create(admin, new_mount, login):
    mount = new_mount(options=login)
    (mount / "d").mkdir()
    mount.write("d/public", b"x")
    admin.set_acls("/d", PRIVATE)
    mount.write("d/secret", b"x")
    assert acls_below(admin, "/d") == {"/d/public": OPEN_ACL_UNSAFE, "/d/secret": PRIVATE}


def test_recreated_file_stays_private_in_a_directory_that_has_been_opened(admin, new_mount, login):
    admin.create("/d", None, acl=PRIVATE)
    mount = new_mount(options=login)
    mount.write("d/f", b"old")
    admin.set_acls("/d", OPEN_ACL_UNSAFE)
    (mount / "d/f").unlink()
    mount.write("d/f", b"new")
    assert admin.get_acls("/d/f")[0] == PRIVATE


def test_file_in_memory_inherits_after_a_takeover(zk, mount):
    zk.create("/d", None, acl=LOCAL)
    with open(mount / "d/f", "wb", buffering=0) as file:
        file.write(b"secret")
        mount.take_over()
    assert zk.get_acls("/d/f")[0] == LOCAL


def test_mount_keeps_all_permissions_on_its_own_znode(admin, new_mount, login):
    admin.create("/d", None, acl=[make_acl("world", "anyone", create=True, read=True)])
    new_mount("known", options=login).write("d/known", b"x")
    new_mount("unknown").write("d/unknown", b"x")
    with_delete = make_acl("world", "anyone", create=True, delete=True, read=True)
    assert acls_below(admin, "/d") == {"/d/known": [with_delete, APP], "/d/unknown": OPEN_ACL_UNSAFE}


def test_hidden_acl_fails_the_create_unless_the_directory_is_public(bench, admin, new_mount, login):
    bench.expect_log("cannot give a new znode the ACL of its directory path=/private", "an update was refused")
    most = {"create": True, "delete": True, "read": True, "write": True}
    admin.create("/private", None, acl=[ADMIN, make_digest_acl("app", "pw", **most)])
    admin.create("/public", None, acl=[ADMIN, make_acl("world", "anyone", **most)])
    mount = new_mount(options=login)
    fails_with(errno.EACCES, os.open, mount / "private/f", os.O_WRONLY | os.O_CREAT | os.O_TRUNC)
    fails_with(errno.EACCES, os.mkdir, mount / "private/d")
    fails_with(errno.EACCES, apply, mount / "private", "acl world:anyone:cdrwa", "mkdir 0755 d")
    mount.write("public/f", b"x")
    assert acls_below(admin, "/private") == {} and admin.get_acls("/public/f")[0] == [make_acl("world", "anyone", **most), APP]


def test_moved_znode_takes_only_a_narrower_acl(bench, zk, mount):
    zk.create("/vault", None, acl=LOCAL)
    bench.sh("mkdir -p tree/sub; echo x >tree/sub/f; echo x >f.tmp; mv f.tmp tree vault; echo x >vault/g.tmp; mv vault/g.tmp g", cwd=mount.path)
    bench.sh("mv vault/f.tmp vault/f; echo x >vault/h; mv vault/h h", cwd=mount.path)
    found = acls_below(zk, "/vault")
    assert len(found) == 4 and all(acl == LOCAL for acl in found.values())
    assert zk.get_acls("/g")[0] == zk.get_acls("/h")[0] == LOCAL


def test_list_cannot_widen_an_acl_without_the_admin_permission(bench, new_mount, zk):
    bench.expect_log("the `acl` lines widen an ACL")
    mount = new_mount(options=["acl=ip:127.0.0.1:cdrw"])
    fails_with(errno.EACCES, apply, mount.path, "acl world:anyone:cdrwa", "create 0644 0 wide", "")
    apply(mount.path, "acl ip:127.0.0.1:r", "create 0644 0 narrow", "")
    fails_with(errno.EACCES, apply, new_mount("open").path, "delete any narrow", "acl ip:127.0.0.1:a", "create 0644 0 narrow", "")
    assert not zk.exists("/wide") and zk.get_acls("/narrow")[0] == [make_acl("ip", "127.0.0.1", read=True)]
