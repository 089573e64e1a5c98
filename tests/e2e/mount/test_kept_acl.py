# SPDX-License-Identifier: Apache-2.0
"""No file operation widens an ACL, and an attribute needs the same right as its file in .zk."""
import errno
import os
import signal
import stat

import pytest
from kazoo.security import OPEN_ACL_UNSAFE, make_acl, make_digest_acl

from harness import rawzk as z
from harness.bench import BROKEN_LINE
from harness.files import fails_with
from harness.txnlog import read_changes
from harness.waiting import wait_for

POSIX = ["posix", "allow_other"]
MEMBER = ["setpriv", "--reuid=1002", "--regid=1001", "--clear-groups"]
OWNER = ["setpriv", "--reuid=1000", "--regid=1000", "--clear-groups"]

PRIVATE = [make_acl("ip", "127.0.0.1", all=True)]
READ_ONLY = [make_acl("ip", "127.0.0.1", read=True)]
BOB = [make_digest_acl("bob", "pw", all=True)]

# Each replaces $F by the local file $NEW.
REPLACEMENTS = {
    "install": 'install -m 640 "$NEW" "$F"',
    "mv": 'cp -p "$NEW" "$NEW.1"; mv -f "$NEW.1" "$F"',
    "cp": 'cp -p --remove-destination "$NEW" "$F"',
    "tar": 'tar -C "${NEW%/*}" -c --transform "s|.*|$F|" "${NEW##*/}" | tar -x',
    "install-backup": 'install -b "$NEW" "$F"',
    "rsync-backup": 'rsync -b --suffix=.old "$NEW" "$F"',
    "sed-backup": 'sed -i.old s/old/secret/ "$F"',
    "reader": 'exec 3<"$F"; python3 -c "import os, sys; os.unlink(sys.argv[1]); open(sys.argv[1], \'w\').write(\'secret\')" "$F"',
    "rm": 'rm "$F"; cat "$NEW" >"$F"',
    "rm-mv": 'cp "$NEW" "$F.new"; rm "$F"; mv "$F.new" "$F"',
    "aside": 'mv "$F" "$F.old"; cp "$NEW" "$F"',
}


def grants(zk, path):
    return [entry for entry in zk.get_acls(path)[0] if entry.perms]


def state(zk, path):
    return zk.get(path)[0], grants(zk, path)


@pytest.fixture(autouse=True)
def open_to_users(bench):
    for folder in (bench.folder, bench.folder.parent):
        folder.chmod(0o755)


@pytest.fixture
def shell(bench):
    new = bench.path("new")
    new.write_text("secret")
    new.chmod(0o640)

    def run(mount, script, name="f", user=(), check=True):
        argv = [*user, "sh", "-ec", f"umask 022; cd {mount.path}; {script}"]
        return bench.run(argv, env={"F": name, "NEW": str(new)}, check=check)

    return run


# ---- replacing a file ----------------------------------------------------------------------------


@pytest.mark.settings
@pytest.mark.parametrize("options", [[], ["posix"], ["posix", "replacers=off", "scratch=off"]], ids=",".join)
def test_name_keeps_its_acl(zk, new_mount, shell, options):
    for name in REPLACEMENTS:
        zk.create(f"/{name}", b"old", acl=PRIVATE)
    mount = new_mount(options=options)
    for name, script in REPLACEMENTS.items():
        shell(mount, script, name)
    assert {name: state(zk, f"/{name}") for name in REPLACEMENTS} == dict.fromkeys(REPLACEMENTS, (b"secret", PRIVATE))


@pytest.mark.parametrize("logins", [["bob"], ["bob", "eve"]], ids=",".join)
def test_name_keeps_its_acl_with_auth_in_the_default(bench, zk, new_mount, shell, logins):
    auth = bench.path("auth")
    auth.touch(0o600)
    auth.write_text("".join(f"digest:{login}:pw\n" for login in logins))
    zk.add_auth("digest", "bob:pw")
    scripts = {name: REPLACEMENTS[name] for name in ("rm", "rm-mv", "aside")} | {"sed": 'sed -i s/old/secret/ "$F"'}
    for name in scripts:
        zk.create(f"/{name}", b"old", acl=BOB)
    mount = new_mount(options=["posix", f"auth_file={auth}", "acl=auth::cdrwa", "acl=world:anyone:r"])
    for name, script in scripts.items():
        shell(mount, script, name)
    assert {name: state(zk, f"/{name}") for name in scripts} == dict.fromkeys(scripts, (b"secret", BOB))


def test_copy_of_the_data_of_a_directory_is_a_file(zk, new_mount, shell):
    zk.create("/d", b"secret", acl=PRIVATE)
    zk.create("/d/child")
    mount = new_mount()
    shell(mount, "cp -a d/.zk/data f")
    assert mount.read("f") == b"secret" and grants(zk, "/f") == PRIVATE


def test_acl_that_no_watch_has_reported_is_kept(zk, new_mount, shell):
    zk.create("/f", b"old")
    mount = new_mount()
    os.stat(mount / "f")
    zk.set_acls("/f", PRIVATE)
    shell(mount, REPLACEMENTS["rm"])
    assert state(zk, "/f") == (b"secret", PRIVATE)


@pytest.mark.parametrize("script", ["rm -r d; cp -r copy d", "mv d old; mv copy d", "rm d/f; mv -T copy d"])
@pytest.mark.parametrize("has_option", [True, False], ids=["acl", "inherited"])
def test_tree_keeps_its_acls(zk, new_mount, shell, script, has_option):
    zk.create("/d", None, acl=PRIVATE)
    zk.create("/d/f", b"old", acl=PRIVATE + BOB)
    mount = new_mount(options=["acl=world:anyone:cdrwa"] * has_option)
    shell(mount, f'mkdir copy; cp "$NEW" copy/f; cp "$NEW" copy/g; {script}')
    wanted = [PRIVATE, PRIVATE + BOB, OPEN_ACL_UNSAFE] if has_option else [PRIVATE] * 3
    assert [grants(zk, path) for path in ("/d", "/d/f", "/d/g")] == wanted


def test_large_tree_is_not_copied_over_protected_names(zk, new_mount):
    zk.create("/d", None)
    zk.create("/d/f", b"old", acl=PRIVATE)
    for name in "fg":
        zk.create(f"/copy/{name}", b"x" * 600_000, makepath=True)
    mount = new_mount()
    os.rename(mount / "d", mount / "old")
    fails_with(errno.EFBIG, os.rename, mount / "copy", mount / "d")
    fails_with(errno.EXDEV, os.rename, mount / "copy", mount / "other")


def test_large_tree_is_not_copied_if_that_changes_owners_or_modes(zk, new_mount, shell):
    for name in "fg":
        zk.create(f"/foreign/{name}", b"x" * 600_000, makepath=True)
    mount = new_mount(options=POSIX)
    fails_with(errno.EFBIG, os.rename, mount / "foreign", mount / "moved")
    shell(mount, "chmod 777 .; cp -r foreign d; chown -R 1000:1000 d; chmod 777 d")
    assert "File too large" in shell(mount, "mv d e", user=MEMBER, check=False).stderr
    shell(mount, "mv d e", user=OWNER)


def test_removed_name_follows_its_directory(zk, new_mount, shell):
    zk.create("/d", None)
    zk.create("/d/f", b"old", acl=PRIVATE)
    shell(new_mount(), 'rm d/f; mv d e; mkdir d; cp "$NEW" d/f; cp "$NEW" e/f')
    assert state(zk, "/d/f") == state(zk, "/e/f") == (b"secret", PRIVATE)


def test_wider_acl_is_not_inherited(zk, new_mount, shell):
    zk.create("/f", b"old")
    shell(new_mount(options=["acl=ip:127.0.0.1:cdrwa"]), REPLACEMENTS["rm"])
    assert state(zk, "/f") == (b"secret", PRIVATE)


def test_acl_that_was_opened_stays_open(zk, new_mount, shell):
    zk.create("/f", b"old", acl=PRIVATE)
    mount = new_mount()
    shell(mount, REPLACEMENTS["rm"])
    zk.delete("/f")
    mount.sync()
    mount.write("f", b"new")
    assert grants(zk, "/f") == OPEN_ACL_UNSAFE


def test_replacer_leaves_the_name_free_at_no_moment(server, zk, new_mount, shell):
    zk.create("/f", b"old", acl=PRIVATE)
    zxid = zk.exists("/f").czxid
    shell(new_mount(options=["posix"]), 'install -m 600 "$NEW" f')
    deletes = [txn.zxid for txn in read_changes(server, after=zxid) if (txn.kind, txn.path) == ("delete", "/f")]
    assert deletes == [zk.exists("/f").czxid]
    assert state(zk, "/f") == (b"secret", PRIVATE)


def test_read_only_file_is_replaced_with_its_acl(zk, new_mount, shell):
    zk.create("/f", b"old", acl=READ_ONLY)
    mount = new_mount()
    shell(mount, 'cp --remove-destination "$NEW" f')
    assert state(zk, "/f") == (b"secret", READ_ONLY)
    shell(mount, "rm f; echo new >f")
    assert state(zk, "/f") == (b"new\n", OPEN_ACL_UNSAFE), "rm is the only way to get rid of such an ACL"


@pytest.mark.settings
@pytest.mark.parametrize("acl", [BOB, BOB + READ_ONLY, BOB + [make_acl("ip", "127.0.0.1", read=True, write=True)]], ids=["-", "r", "rw"])
def test_replacement_fails_if_the_acl_cannot_be_kept(bench, zk, new_mount, shell, acl, setting):
    bench.expect_log("cannot replace the file and keep its ACL")
    zk.add_auth("digest", "bob:pw")
    zk.create("/f", b"old", acl=acl)
    mount = new_mount(options=["posix"])
    assert "Permission denied" in shell(mount, REPLACEMENTS["install"], check=False).stderr
    if setting == "pid-namespace":  # replacers= is off, so install has removed the file
        assert not zk.exists("/f")
        return
    assert state(zk, "/f") == (b"old", acl)
    os.unlink(mount / "f")
    fails_with(errno.EACCES, mount.write, "f", b"secret")
    shell(mount, "echo new >f")
    assert state(zk, "/f") == (b"new\n", OPEN_ACL_UNSAFE)


def test_acl_is_kept_if_the_reply_to_the_delete_is_lost(bench, zk, tap, new_mount):
    bench.expect_log(BROKEN_LINE)
    zk.create("/f", b"old", acl=PRIVATE)
    mount = new_mount(hosts=tap.hosts)
    tap.lose_answer(z.DELETE)
    os.unlink(mount / "f")
    mount.write("f", b"secret")
    assert state(zk, "/f") == (b"secret", PRIVATE)


def test_acl_is_kept_over_a_crash(bench, zk, new_mount):
    bench.expect_log(BROKEN_LINE)
    zk.create("/f", b"old", acl=PRIVATE + BOB)
    mount = new_mount()
    os.unlink(mount / "f")
    old = mount.process
    mount.kill9()
    assert old.wait() == -signal.SIGKILL
    mount.start()
    mount.sync()
    mount.write("f", b"secret")
    assert state(zk, "/f") == (b"secret", PRIVATE + BOB)


def test_scratch_file_keeps_the_acl_of_the_znode_that_it_replaces(zk, new_mount):
    mount = new_mount(options=["posix"])
    with open(mount / "f.tmp", "wb", buffering=0) as file:
        file.write(b"secret")
        zk.create("/f.tmp", b"old", acl=PRIVATE)
        os.fsync(file.fileno())
    assert state(zk, "/f.tmp") == (b"secret", PRIVATE)


@pytest.mark.parametrize("name, copies", [("f", [".f.un~", "f.~12~"]), (".env", [".env.swp", ".env.un~", ".env.~1~", ".env.tmp"])])
def test_copies_of_editors_get_the_acl(zk, new_mount, shell, name, copies):
    zk.create(f"/{name}", b"secret", acl=PRIVATE)
    zk.create("/env", b"public")
    mount = new_mount()
    for copy in copies:
        shell(mount, f"cat {name} >$F", copy)
    wait_for("the copies are stored", lambda: all(zk.exists(f"/{copy}") for copy in copies))
    assert [copy for copy in copies if state(zk, f"/{copy}") != (b"secret", PRIVATE)] == []


def test_swap_file_gets_the_acl_of_a_file_that_another_host_has_removed(bench, zk, mount):
    zk.create("/f", b"secret", acl=PRIVATE)
    mount.sync()
    editor = bench.spawn(["sh", "-c", f"cd {mount.path}; read -r text <f; echo $text >.f.swp; exec sleep 600"], "editor")
    wait_for("the swap file is there", (mount / ".f.swp").exists)
    mount.sync()
    zk.delete("/f")
    editor.kill9()
    wait_for("it is stored", lambda: zk.exists("/.f.swp"))
    assert grants(zk, "/.f.swp") == PRIVATE


def test_masked_acl_refuses_a_backup_by_rename_and_a_chmod(zk, new_mount):
    zk.create("/f", b"old", acl=BOB + READ_ONLY)
    mount = new_mount(options=["posix"])
    fails_with(errno.EACCES, os.rename, mount / "f", mount / "f~")
    fails_with(errno.EACCES, os.chmod, mount / "f", 0o600)


def test_mv_does_not_copy_protected_bytes_into_an_open_directory(zk, new_mount, shell):
    zk.create("/f", b"secret", acl=PRIVATE)
    zk.create("/open", None)
    zk.create("/closed", None, acl=PRIVATE)
    mount = new_mount(options=["dir_data=_data"])
    fails_with(errno.EACCES, os.rename, mount / "f", mount / "open/_data")
    fails_with(errno.EXDEV, os.rename, mount / "f", mount / "closed/_data")


def test_mv_does_not_copy_a_private_file_into_a_readable_directory(new_mount, shell):
    mount = new_mount(options=["posix", "dir_data=_data"])
    shell(mount, "mkdir open; umask 077; mkdir closed; echo secret >f")
    fails_with(errno.EACCES, os.rename, mount / "f", mount / "open/_data")
    fails_with(errno.EXDEV, os.rename, mount / "f", mount / "closed/_data")


# ---- who may change it ---------------------------------------------------------------------------


def test_acl_and_kind_belong_to_the_owner(zk, new_mount, shell):
    mount = new_mount(options=[*POSIX, "acl=ip:127.0.0.1:cdrwa"])
    shell(mount, "mkdir d; : >f; chown 1000:1001 d f; chmod 770 d f")
    changes = [
        "setfattr -n user.zk.acl -v world:anyone:cdrwa f",
        "setfattr -n user.zk.acl -v world:anyone:cdrwa d",
        "echo world:anyone:cdrwa >d/.zk/acl",
        "setfattr -n user.zk.kind -v directory f",
        "setfattr -n user.zk.kind -v file d",
    ]
    assert [change for change in changes if shell(mount, change, user=MEMBER, check=False).returncode == 0] == []
    assert (state(zk, "/f"), state(zk, "/d")) == ((b"", PRIVATE), (None, PRIVATE))
    shell(mount, "setfattr -n user.zk.acl -v ip:127.0.0.1:cdrwa f; setfattr -n user.zk.kind -v file f", user=MEMBER)
    shell(mount, "; ".join(changes), user=OWNER)
    assert (state(zk, "/f"), state(zk, "/d")) == ((None, OPEN_ACL_UNSAFE), (b"", OPEN_ACL_UNSAFE))


def test_acl_of_a_scratch_file_belongs_to_the_owner(new_mount, shell):
    mount = new_mount(options=POSIX)
    with open(mount / "f.tmp", "wb") as file:
        os.fchmod(file.fileno(), 0o666)
        assert "not permitted" in shell(mount, "setfattr -n user.zk.acl -v world:anyone:r f.tmp", user=MEMBER, check=False).stderr


def test_data_of_a_directory_needs_one_right_at_each_entrance(zk, new_mount, shell):
    mount = new_mount(options=[*POSIX, "dir_data=_data"])
    entrances = ["setfattr -n user.zk.data -v a $F", "echo b >$F/.zk/data", "echo c >$F/_data"]
    for mode, is_allowed in (0o770, True), (0o750, False), (0o760, False), (0o1777, False):
        shell(mount, f"mkdir -p $F/child; chgrp 1001 $F; chmod {mode:o} $F", name=f"{mode:o}")
        outcomes = [shell(mount, entrance, f"{mode:o}", MEMBER, check=False).returncode == 0 for entrance in reversed(entrances)]
        assert (outcomes, zk.get(f"/{mode:o}")[0]) == ([is_allowed] * 3, b"a" if is_allowed else None), oct(mode)


# ---- modes that other clients change -------------------------------------------------------------


def test_erased_mode_is_logged(bench, zk, new_mount, shell):
    bench.expect_log("has erased the mode and owner")
    mount = new_mount(options=POSIX)
    shell(mount, "umask 077; echo secret >f")
    zk.set_acls("/f", PRIVATE)
    zk.set("/f", b"new")
    wait_for("the mount has seen it", lambda: stat.S_IMODE(os.stat(mount / "f").st_mode) != 0o600)
    wait_for("one warning", lambda: mount.process.log().count("erased the mode and owner path=/f: they were mode=0600 uid=0 gid=0") == 1)


def test_copy_of_a_directorys_data_is_a_file(bench, mount, zk):
    zk.create("/d", b"data")
    zk.create("/d/child")
    mount.sync()
    bench.run(["cp", "-a", mount / "d/.zk/data", mount / "copy"])
    assert mount.read("copy") == b"data"
    assert os.getxattr(mount / "d/.zk/data", "user.zk.kind") == b"directory"
