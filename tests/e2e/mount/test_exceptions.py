# SPDX-License-Identifier: Apache-2.0
"""Exceptions to the guarantees of docs/mount that no other test shows. If one of these fails, the manual may promise more."""
import errno
import fcntl
import mmap
import os
import signal
import subprocess
import sys

import pytest
from kazoo.security import OPEN_ACL_UNSAFE, make_acl, make_digest_acl

from harness import rawzk
from harness.bench import DROPPED_SAVE
from harness.files import fails_with
from harness.mounts import Mount
from harness.waiting import wait_for

pytestmark = pytest.mark.parametrize("server_kind", ["zkserver"])

EXCLUSIVE = os.O_WRONLY | os.O_CREAT | os.O_EXCL
READ_ONLY = [make_acl("world", "anyone", read=True, admin=True)]
LOCAL_ONLY = [make_acl("ip", "127.0.0.1", all=True)]


@pytest.fixture
def f(mount, zk):
    zk.create("/f", b"o" * 9000)
    mount.sync()
    return mount / "f"


def mapping_of(file):
    return mmap.mmap(file.fileno(), 0, mmap.MAP_PRIVATE, mmap.PROT_READ)


def before(tap, op, action):
    """Calls action once, before the server gets the next request of this kind."""
    actions = [action]
    tap.on_request = lambda asked: asked.op == op and actions and actions.pop()()


@pytest.mark.parametrize("mode, start", [("rb", b""), ("r+b", b"\x7fELF")], ids=["data", "program-that-is-open-for-writing"])
def test_mapping_changes_in_place(mount, zk, mode, start):
    zk.create("/f", start + b"old")
    mount.sync()
    with open(mount / "f", mode) as file, mapping_of(file) as mapped:
        assert mapped[:] == start + b"old"
        zk.set("/f", start + b"new")
        mount.sync()
        assert mapped[:] == start + b"new"


@pytest.mark.parametrize("masked, seen", [("d/f", "new\n"), ("d", "")], ids=["file", "directory"])
def test_remote_rename_removes_the_mask_of_a_file_but_not_of_its_directory(bench, mount, new_mount, zk, masked, seen):
    there = new_mount("there")
    zk.create("/d/f", b"old\n", makepath=True)
    zk.create("/d/g", b"new\n")
    mount.sync()
    there.sync()
    bench.path("empty/d").mkdir(parents=True)
    bench.path("empty/d/f").touch()
    script = f"mount --bind {bench.path('empty')}/{masked} {mount / masked}; ls {mount / 'd'}; echo masked; read -r _; cat {mount / 'd/f'}"
    with subprocess.Popen(["unshare", "-m", "sh", "-ec", script], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as box:
        assert "masked\n" in box.stdout
        os.rename(there / "d/g", there / "d/f")
        mount.sync()
        assert mount.read("d/f") == b"new\n"
        assert box.communicate("\n")[0] == seen


def test_mapping_past_the_cut_raises_sigbus(bench, mount, zk, f):
    script = "import mmap; f = open('f'); m = mmap.mmap(f.fileno(), 0, mmap.MAP_PRIVATE, 1); print(m[0], flush=True); input(); m[8500]"
    argv = ["sh", "-c", 'ulimit -c 0; cd "$0"; exec "$@"', mount.path, sys.executable, "-IS", "-c", script]
    with subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=bench.environment()) as reader:
        assert reader.stdout.readline()
        zk.set("/f", b"short")
        mount.sync()
        assert f.stat().st_size == 5
        reader.communicate(b"\n")
    assert reader.returncode == -signal.SIGBUS


@pytest.mark.parametrize("syncs, expected", [(False, b"first"), (True, b"second")])
def test_unsaved_writes_prevail_in_a_removed_file(f, syncs, expected):
    with open(f, "wb", buffering=0) as first:
        first.write(b"first")
        if syncs:
            os.fsync(first.fileno())
        f.write_bytes(b"second")
        with open(f, "rb", buffering=0) as reader:
            f.unlink()
            assert reader.read() == expected


def test_pages_of_a_mapped_writer_are_shared(zk, f):
    """If a writer also maps its file, the mappings of other programs on this host show its unsaved bytes."""
    with open(f, "r+b", buffering=0) as writer, mapping_of(writer) as own, open(f, "rb") as reader:
        assert own[:3] == b"ooo"
        writer.write(b"new")
        with mapping_of(reader) as other:
            assert other[:3] == b"new"
        assert zk.get("/f")[0][:3] == b"ooo"


def test_with_page_cache_pread_moves_on_after_the_lock_of_a_child(new_mount, zk):
    """The daemon does not see cached reads, so it takes every pread for a jump, which gets the current version."""
    zk.create("/f", b"a1b1")
    zk.create("/lock")
    mount = new_mount(options=["page_cache"])
    with open(mount / "f", "rb") as file, open(mount / "lock", "rb") as lock:
        assert os.pread(file.fileno(), 2, 0) == b"a1"
        zk.set("/f", b"a2b2")
        mount.sync()
        subprocess.run(["flock", str(lock.fileno())], pass_fds=[lock.fileno()], check=True)
        assert os.pread(file.fileno(), 2, 2) == b"b2"


def test_with_page_cache_sendfile_moves_on_after_a_read(bench, new_mount, zk):
    zk.create("/f", b"old")
    mount = new_mount(options=["page_cache"])
    with open(mount / "f", "rb", buffering=0) as file, open(bench.path("sent"), "wb") as sent:
        assert file.read() == b"old"
        zk.set("/f", b"")
        mount.sync()
        os.sendfile(sent.fileno(), file.fileno(), 0, 100)
        assert bench.path("sent").read_bytes() in (b"old", b"")  # the kernel may have reclaimed the page
        assert os.pread(file.fileno(), 100, 0) == b""
        assert os.sendfile(sent.fileno(), file.fileno(), 0, 100) == 0


@pytest.mark.parametrize("mode", ["ab", "r+b"], ids=["append", "locked"])
def test_any_close_stores_an_append_or_a_locked_file(zk, f, mode):
    with open(f, mode, buffering=0) as file:
        if mode == "r+b":
            fcntl.flock(file, fcntl.LOCK_EX)
        file.write(b"new")
        subprocess.run("true", pass_fds=[file.fileno()], check=True)
        assert b"new" in zk.get("/f")[0]


def test_o_append_that_is_set_later_leaves_a_change_in_place(bench, zk, f):
    bench.expect_log(DROPPED_SAVE)
    fd = os.open(f, os.O_WRONLY)
    fcntl.fcntl(fd, fcntl.F_SETFL, os.O_APPEND)
    os.write(fd, b"line\n")
    zk.set("/f", b"other")
    fails_with(errno.ESTALE, os.close, fd)


def test_appended_bytes_follow_a_renamed_file(mount, zk, f):
    with open(f, "ab", buffering=0) as file:
        file.write(b"new")
        f.rename(mount / "g")
        assert zk.get("/g")[0] == b"o" * 9000
    assert zk.get("/g")[0] == b"o" * 9000 + b"new"


def test_rename_makes_a_container_persistent(bench, new_server, server_kind):
    server = new_server(server_kind, znode__container__checkIntervalMs=50).start()
    mount = Mount(bench, server.hosts).start()
    for name in ("moved", "control"):
        os.close(os.open(mount / ".zk/container" / name, os.O_WRONLY | os.O_CREAT))
        wait_for("it is a directory", (mount / name).is_dir)
        mount.sync()
        mount.write(f"{name}/child", b"")
    os.rename(mount / "moved", mount / "new")
    for name in ("new", "control"):
        os.unlink(mount / name / "child")
    wait_for("the server has deleted the container", lambda: "control" not in os.listdir(mount.path))
    assert "new" in os.listdir(mount.path)
    mount.close()


def test_rename_misses_a_concurrent_set_acl(new_mount, tap, zk):
    zk.create("/f", b"value")
    mount = new_mount(hosts=tap.hosts)
    before(tap, rawzk.MULTI, lambda: zk.set_acls("/f", [make_digest_acl("other", "password", all=True)]))
    os.rename(mount / "f", mount / "g")
    assert zk.get_acls("/g")[0] == OPEN_ACL_UNSAFE


def test_name_that_another_host_creates_gets_that_hosts_acl(mount, new_mount, zk):
    zk.create("/f", b"secret", acl=LOCAL_ONLY)
    mount.sync()
    os.unlink(mount / "f")
    new_mount("other").write("f", b"new")
    assert zk.get_acls("/f")[0] == OPEN_ACL_UNSAFE


def test_loser_of_an_exclusive_create_under_a_read_only_acl_fails_at_close(bench, mount, zk):
    bench.expect_log(DROPPED_SAVE)
    zk.create("/f", b"old", acl=READ_ONLY)
    mount.sync()
    os.listdir(mount.path)
    os.unlink(mount / "f")
    fd = os.open(mount / "f", EXCLUSIVE)
    os.write(fd, b"ours")
    zk.create("/f", b"theirs")
    fails_with(errno.EEXIST, os.close, fd)
    assert zk.get("/f")[0] == b"theirs"


def test_write_in_flight_goes_into_a_znode_that_replaces_its_file(new_mount, tap, zk):
    zk.create("/f", b"old")
    mount = new_mount(hosts=tap.hosts, options=["posix"])
    before(tap, rawzk.SET_DATA, lambda: (zk.delete("/f"), zk.create("/f", b"theirs")))
    mount.write("f", b"ours")
    assert zk.get("/f")[0] == b"ours"


def test_new_mode_of_a_directory_does_not_stop_a_process_below_it(bench, new_mount):
    mount = new_mount(options=["posix", "allow_other"])
    bench.sh("umask 022; mkdir -p d/e; echo value >d/e/f", cwd=mount.path)
    script = "cd d/e; chmod 700 ..; setpriv --reuid=1234 --regid=1234 --clear-groups sh -c 'cat f; ls .. || echo closed' 2>/dev/null"
    assert bench.sh(script, cwd=mount.path).split() == ["value", "closed"]


def test_root_reads_a_file_with_invalid_metadata(bench, new_mount, zk):
    bench.expect_log("cannot parse the metadata path=/f")
    zk.create("/f", b"value", acl=[*OPEN_ACL_UNSAFE, make_acl("digest", "zkfs1;mode=?:-")])
    assert new_mount(options=["posix"]).read("f") == b"value"


def test_scratch_file_is_accepted_under_an_acl_that_has_changed_unseen(mount, zk):
    zk.create("/d", None)
    mount.sync()
    assert os.access(mount / "d", os.W_OK) and os.listdir(mount / "d") == []
    zk.set_acls("/d", READ_ONLY)
    with open(mount / "d/f.tmp", "wb"):
        zk.set_acls("/d", OPEN_ACL_UNSAFE)
        os.unlink(mount / "d/f.tmp")


def test_recheck_finds_an_unreadable_first_child_in_a_large_directory(new_mount, zk):
    for name in ("f", "g"):
        zk.create(f"/d/{name}", b"value", makepath=True)
    mount = new_mount(options=["tree_watch=1", "recheck_time=0.1"])
    watcher = mount.watch("d", events=["create"])
    zk.create("/d/f/child", b"", acl=[make_digest_acl("other", "password", all=True)])
    watcher.wait("d/f", "CREATE", "ISDIR")


def test_writer_on_another_mount_delays_a_truncation(bench, new_mount, zk):
    """The close cannot report the refusal, because the truncation is sent only after the close has returned."""
    late_refusal = "cannot store after the last close; the writer got no error path=/f"
    bench.expect_log(late_refusal)
    zk.create("/f", b"old")
    mount, other = new_mount(), new_mount("other")
    with open(other / "f", "r+b"):
        fd = os.open(mount / "f", os.O_WRONLY | os.O_TRUNC)
        zk.set_acls("/f", READ_ONLY)
        os.close(fd)
        wait_for("the refusal is logged", lambda: late_refusal in mount.process.log())
    assert zk.get("/f")[0] == b"old"
