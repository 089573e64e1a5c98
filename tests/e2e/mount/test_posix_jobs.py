# SPDX-License-Identifier: Apache-2.0
"""-o posix under ordinary jobs: copies, overlays, chown and set-uid files."""
import errno
import os
import stat

import pytest
from kazoo.security import make_acl, make_digest_acl

from harness.files import fails_with
from harness.servers import SUPER
from harness.waiting import wait_for

USER = ["setpriv", "--reuid=1234", "--regid=1234", "--groups=77"]
THEN_NS = 1_577_880_000_123_456_789


@pytest.fixture
def here(bench, new_mount):
    for folder in (bench.folder, bench.folder.parent):
        folder.chmod(0o755)
    return new_mount("here", options=["posix", "allow_other", "umask=022"])


def mode_of(path):
    return stat.S_IMODE(os.stat(path).st_mode)


def test_parent_without_children_keeps_its_x_bits(here, zk):
    for name, data in (("owned", b"data"), ("shared", b""), ("secret", b"data")):
        zk.create(f"/{name}", data)
    here.sync()
    os.chown(here / "owned", 7, 8)
    os.chown(here / "shared", 7, 8)
    os.chmod(here / "shared", 0o660)
    os.chmod(here / "secret", 0o600)
    (here / "dir").mkdir(0o644)
    assert [mode_of(here / name) for name in ("owned", "shared")] == [0o644, 0o660]
    for name in ("owned", "shared", "secret", "dir"):
        zk.create(f"/{name}/child")
    here.sync()
    assert [mode_of(here / name) for name in ("owned", "shared", "secret", "dir")] == [0o755, 0o770, 0o600, 0o644]
    os.chmod(here / "owned", 0o744)
    assert mode_of(here / "owned") == 0o744


def test_cp_keeps_the_times_of_directories_and_empty_files(bench, here, zk):
    source = bench.path("source")
    (source / "dir/empty").mkdir(parents=True)
    names = ["dir/file", "dir/nothing", "dir/empty", "dir", "."]
    (source / "dir/file").write_text("x")
    (source / "dir/nothing").touch()
    os.chown(source / "dir", 7, 8)
    for name in names:
        os.utime(source / name, ns=(THEN_NS, THEN_NS))
    for _ in ("new", "over the first copy"):
        bench.run(["cp", "-aT", source, here / "copy"])
        wait_for("the truncation", lambda: zk.get("/copy/dir/nothing")[0] == b"")
        here.sync()
        assert {name: os.stat(here / "copy" / name).st_mtime_ns for name in names} == dict.fromkeys(names, THEN_NS)
        (here / "copy/dir/nothing").write_text("old")
        assert os.stat(here / "copy/dir/nothing").st_mtime_ns > THEN_NS


def test_unannounced_chmod_does_not_hide_the_next_write(bench, here, zk):
    bench.expect_log("cannot notify other mounts")
    zk.create("/f", b"old", acl=[make_acl("world", "anyone", read=True, admin=True)])
    os.utime(here / "f", ns=(THEN_NS, THEN_NS))
    os.chmod(here / "f", 0o640)
    zk.add_auth("digest", SUPER)
    zk.set("/f", b"new")
    here.sync()
    assert os.stat(here / "f").st_mtime_ns > THEN_NS


def test_chmod_without_the_admin_permission_is_denied(here, zk):
    zk.create("/f", b"x", acl=[make_acl("world", "anyone", read=True), make_digest_acl("bob", "secret", all=True)])
    fails_with(errno.EACCES, os.chmod, here / "f", 0o600)


@pytest.mark.parametrize("script", ["echo x >>$0", "echo x >$0", "truncate -s 1 $0"])
def test_write_by_another_user_clears_set_uid(bench, here, zk, script):
    for name, mode in (("both", 0o6777), ("locking", 0o2666), ("roots", 0o6777)):
        (here / name).write_text("old")
        os.chmod(here / name, mode)
        bench.run([*(USER if name != "roots" else []), "sh", "-c", script, here / name])
    assert [mode_of(here / name) for name in ("both", "locking", "roots")] == [0o777, 0o2666, 0o6777]
    assert zk.get_acls("/both")[0][1].id.id == "zkfs1;mode=0777;uid=0;gid=0:-"
    assert zk.get("/both")[0] == zk.get("/roots")[0] != b"old"


def test_overlayfs_copies_up_a_link(bench, here):
    (here / "lower").mkdir()
    (here / "lower/link").symlink_to("target")
    script = """mkdir rw; mount -t tmpfs none rw; cd rw; mkdir upper work all
                mount -t overlay none -o lowerdir=$0,upperdir=upper,workdir=work all
                chown -h 7 all/link; readlink upper/link"""
    out = bench.run(["unshare", "-m", "sh", "-ec", script, here / "lower"], cwd=bench.folder)
    assert out.stdout == "target\n"
