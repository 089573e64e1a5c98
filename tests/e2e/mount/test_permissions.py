# SPDX-License-Identifier: Apache-2.0
"""The ACL that bytes have after a rename, and what access(2) reports."""
import errno
import os

import pytest
from kazoo.security import OPEN_ACL_UNSAFE, make_acl, make_digest_acl

from harness.files import LIMIT, fails_with, rename2
from harness.txnlog import read_changes

RENAME_EXCHANGE = 2

PRIVATE = [make_acl("ip", "127.0.0.1", all=True)]
READABLE = PRIVATE + [make_acl("world", "anyone", read=True)]
BOB = [make_digest_acl("bob", "pw", all=True)]


def state(zk, path):
    return zk.get(path)[0], zk.get_acls(path)[0]


@pytest.mark.parametrize("copy", [pytest.param("db.new", marks=pytest.mark.old_kernel), "db.tmp"])
def test_rename_carries_the_acl_that_was_set(mount, zk, copy):
    mount.write("db", b"placeholder")
    mount.write(copy, b"")
    os.setxattr(mount / copy, "user.zk.acl", b"ip:127.0.0.1:cdrwa")
    mount.write(copy, b"secret")
    os.rename(mount / copy, mount / "db")
    assert state(zk, "/db") == (b"secret", PRIVATE)
    assert mount.read("db") == b"secret" and not zk.exists(f"/{copy}")


@pytest.mark.settings
@pytest.mark.parametrize("names", [("secret", "db"), ("secret", "secret~", "db")], ids=["direct", "scratch"])
def test_rename_never_widens_the_acl(zk, new_mount, names):
    zk.create("/secret", b"secret", acl=PRIVATE)
    zk.create("/db", b"placeholder", acl=READABLE)
    mount = new_mount()
    for old, new in zip(names, names[1:]):
        os.rename(mount / old, mount / new)
    assert state(zk, "/db") == (b"secret", PRIVATE)
    stat = zk.exists("/db")
    assert (stat.version, stat.aversion) == (0, 0), "created with these bytes and this ACL"


@pytest.mark.parametrize("acl", [OPEN_ACL_UNSAFE, READABLE, PRIVATE], ids=["open", "wider", "same"])
def test_target_that_grants_no_more_keeps_its_znode(zk, new_mount, acl):
    zk.create("/copy", b"new", acl=acl)
    zk.create("/db", b"old", acl=PRIVATE)
    czxid = zk.exists("/db").czxid
    mount = new_mount()
    os.rename(mount / "copy", mount / "db")
    assert state(zk, "/db") == (b"new", PRIVATE) and zk.exists("/db").czxid == czxid


@pytest.mark.parametrize("default", ["ip:127.0.0.1:cdrwa", "auth::cdrwa", "auth::rw"])
def test_plain_copy_takes_the_acl_of_the_target(bench, zk, new_mount, default):
    auth = bench.path("auth")
    auth.write_text("digest:bob:pw\n")
    auth.chmod(0o600)
    zk.create("/db", b"old", acl=READABLE)
    czxid = zk.exists("/db").czxid
    mount = new_mount(options=[f"auth_file={auth}", f"acl={default}"])
    mount.write("copy", b"new")
    os.rename(mount / "copy", mount / "db")
    assert state(zk, "/db") == (b"new", READABLE) and zk.exists("/db").czxid == czxid


@pytest.mark.parametrize("names", ["ab", "ba"])
@pytest.mark.parametrize(
    "before, after", [(OPEN_ACL_UNSAFE, PRIVATE + BOB), (READABLE, READABLE)], ids=["plain", "protected"]
)
def test_exchange_never_widens_an_acl(server, zk, new_mount, names, before, after):
    zk.create("/a", b"secret", acl=PRIVATE + BOB)
    zk.create("/b", b"other", acl=before)
    mount = new_mount()
    zxid = read_changes(server)[-1].zxid
    rename2(mount / names[0], mount / names[1], RENAME_EXCHANGE)
    assert state(zk, "/b") == (b"secret", PRIVATE + BOB) and state(zk, "/a") == (b"other", after)
    assert len({txn.zxid for txn in read_changes(server, after=zxid)}) == 1
    assert (mount.read("a"), mount.read("b")) == (b"other", b"secret")


@pytest.mark.settings
def test_rename_fails_if_it_cannot_carry_the_acl(zk, new_mount):
    zk.create("/masked", b"secret", acl=BOB + [make_acl("ip", "127.0.0.1", read=True)])
    zk.create("/large", b"x" * (LIMIT - 100), acl=PRIVATE)
    zk.create("/secret", b"secret", acl=PRIVATE)
    zk.create("/db", b"old")
    zk.create("/owned", b"old", ephemeral=True)
    mount = new_mount()
    fails_with(errno.EACCES, os.rename, mount / "masked", mount / "db")
    fails_with(errno.EFBIG, os.rename, mount / "large", mount / "db")  # after EXDEV, mv would copy
    fails_with(errno.EPERM, rename2, mount / "secret", mount / "owned", RENAME_EXCHANGE)
    fails_with(errno.EPERM, os.rename, mount / "secret", mount / "owned")
    assert state(zk, "/db") == state(zk, "/owned") == (b"old", OPEN_ACL_UNSAFE)


@pytest.mark.parametrize("source", ["d/f", "f.tmp"])
def test_rename_to_a_scratch_name_needs_create_permission(mount, zk, source):
    os.mkdir(mount / "d")
    mount.write(source, b"value")
    zk.set_acls("/d", [make_acl("world", "anyone", read=True, delete=True, admin=True)])
    fails_with(errno.EACCES, os.rename, mount / source, mount / "d/f~")
    assert mount.read(source) == b"value" and not (mount / "d/f~").exists()


def test_open_file_replaces_a_scratch_file(zk, new_mount):
    zk.create("/f", b"secret", acl=PRIVATE)
    mount = new_mount()
    with open(mount / "f", "r+b"), open(mount / "g.tmp", "w+b", buffering=0) as replaced:
        replaced.write(b"old")
        os.rename(mount / "f", mount / "g.tmp")
        assert os.pread(replaced.fileno(), 9, 0) == b"old"
    assert state(zk, "/g.tmp") == (b"secret", PRIVATE) and not zk.exists("/f")


@pytest.mark.parametrize(
    "options", [pytest.param([], marks=pytest.mark.old_kernel), ["default_permissions"]], ids=["daemon", "kernel"]
)
def test_access_agrees_with_the_x_bits(bench, new_mount, options):
    mount = new_mount(options=options)
    os.mkdir(mount / "d")
    mount.write("d/f", b"text")
    mount.write("d/f.tmp", b"text")
    for name in ("d/f", "d/f.tmp", "d/.zk/data"):
        assert not os.access(mount / name, os.X_OK) and not os.access(mount / name, os.R_OK | os.X_OK)
        assert os.access(mount / name, os.F_OK) and os.access(mount / name, os.R_OK | os.W_OK)
    for name in (".", "d", "d/.zk"):
        assert os.access(mount / name, os.R_OK | os.X_OK)
        bench.run(["env", "--chdir", mount / name, "true"])


@pytest.mark.parametrize("is_saved_again", [False, True])
def test_backup_keeps_its_acl_if_another_client_takes_its_name(mount, zk, is_saved_again):
    acl = [make_acl("ip", "127.0.0.1", all=True)]
    zk.create("/f", b"secret", acl=acl)
    os.rename(mount / "f", mount / "#f#")
    zk.create("/#f#", b"public")
    if is_saved_again:
        mount.write("f", b"new")
    mount.unmount()
    assert (zk.get("/#f#")[0], zk.get_acls("/#f#")[0]) == (b"secret", acl)
