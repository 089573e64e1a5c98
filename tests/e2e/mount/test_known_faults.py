# SPDX-License-Identifier: Apache-2.0
"""The mount's faults in docs/known-faults.md that no other test shows. Each test asserts the faulty result, and some also try
the remedy. If a repair makes one fail, turn it into a test of the repair and remove the fault from that page."""
import errno
import fcntl
import os
import signal
import sys

import pytest
from kazoo.exceptions import NoAuthError
from kazoo.security import OPEN_ACL_UNSAFE, make_digest_acl

from harness.files import fails_with
from harness.inotify import Inotify
from harness.mounts import helper_of, write_login
from harness.servers import NEVER_MS
from harness.stops import take_lock_after
from harness.takeover import PATIENT
from harness.waiting import wait_for

pytestmark = [pytest.mark.long("known faults"), pytest.mark.own_server(maxSessionTimeout=NEVER_MS)]


@pytest.fixture
def server_kind():
    return "zkserver"


def test_second_save_with_a_backup_replaces_a_znode_of_solr(bench, new_mount, zk):
    zk.create("/security.json", b"1\n")
    czxid = zk.exists("/security.json").czxid
    mount = new_mount(options=["layout=solr"])
    bench.sh("sed -i.bak s/1/2/ security.json", cwd=mount.path)
    wait_for("the backup is stored", lambda: zk.exists("/security.json.bak"))
    mount.sync()
    bench.sh("echo 3 | dd of=security.json conv=fsync", cwd=mount.path)
    assert zk.exists("/security.json").czxid == czxid
    bench.sh("sed -i.bak s/3/4/ security.json", cwd=mount.path)
    assert zk.exists("/security.json").czxid != czxid


def test_empty_wait_ends_while_the_server_is_silent(new_mount, tap, zk):
    mount = new_mount(hosts=tap.hosts, options=[*PATIENT, "empty_wait=3"])
    watcher = mount.watch("", events=["create", "close_write"])
    zk.create("/f", b"")
    watcher.wait("f", "CREATE")
    assert mount.read("f") == b""
    tap.hold()
    zk.set("/f", b"value")
    assert not watcher.of_kind("CLOSE_WRITE")
    watcher.wait("f", "CLOSE_WRITE", "CLOSE")
    assert mount.read("f") == b""


MAP_A_GROWN_FILE = """
import mmap, resource
resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
reader = open("f", "rb", buffering=0)
reader.read()
with open("f", "wb") as file:
    file.write(b"b" * 14000)
writer = open("f", "wb", buffering=0)
writer.write(b"c" * 14000)
mmap.mmap(reader.fileno(), 0, mmap.MAP_PRIVATE, mmap.PROT_READ)[:]
"""


def test_mapping_of_a_grown_file_raises_sigbus(bench, new_mount, zk):
    """Most attempts show the fault, but not all."""
    directories = [str(number) for number in range(20)]
    for name in directories:
        zk.create(f"/{name}/f", b"a" * 6000, makepath=True)
    mount = new_mount(options=["page_cache"])
    argv = [sys.executable, "-IS", "-c", MAP_A_GROWN_FILE]
    assert -signal.SIGBUS in (bench.run(argv, cwd=mount / name, check=False).returncode for name in directories)


# Forbids itself to remove any file, and then removes f in both ways. These system calls have one number on every architecture.
REMOVE_UNDER_LANDLOCK = r"""
import ctypes, os, struct
CREATE_RULESET, RESTRICT_SELF, REMOVE_FILE, PR_SET_NO_NEW_PRIVS = 444, 446, 1 << 5, 38
libc = ctypes.CDLL(None)
ruleset = libc.syscall(CREATE_RULESET, struct.pack("Q", REMOVE_FILE), 8, 0)
assert libc.prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == libc.syscall(RESTRICT_SELF, ruleset, 0) == 0, "this test needs Landlock"
assert libc.unlink(b"f") == -1
with open(".zk/update", "wb", buffering=0) as update:
    update.write(b"zkfs-update 1\ndelete any f\nend 1\n")
    os.fsync(update)
"""


def test_list_removes_a_file_that_landlock_protects(bench, mount, zk):
    mount.write("f", b"value")
    bench.run([sys.executable, "-IS", "-c", REMOVE_UNDER_LANDLOCK], cwd=mount.path)
    assert not zk.exists("/f")


def test_lease_swallows_the_event_of_a_remote_change(new_mount, zk):
    zk.create("/f", b"old")
    mount = new_mount()
    watcher = mount.watch("")
    with open(mount / "f", "rb") as holder:
        fcntl.fcntl(holder, fcntl.F_SETSIG, signal.SIGURG)  # which is ignored by default
        fcntl.fcntl(holder, fcntl.F_SETLEASE, fcntl.F_RDLCK)
        zk.set("/f", b"new")
        mount.sync()
    mount.sync()
    assert mount.read("f") == b"new"
    assert not watcher.of("f", "MODIFY")
    zk.set("/f", b"newer")
    watcher.wait("f", "MODIFY")


def test_bind_mount_has_no_events_after_a_restart_of_the_helper(bench, new_mount, zk):
    bench.expect_log(r" WARN +notify the event helper exited")
    zk.create("/f", b"0")
    mount = new_mount()
    bound = bench.path("bound")
    bound.mkdir()
    bench.run(["mount", "--bind", mount.path, bound])
    watcher = Inotify(bench, bound, [bound])
    bench.run(["umount", mount.path])
    try:
        zk.set("/f", b"1")
        watcher.wait("f", "CLOSE_WRITE")
        os.kill(helper_of(mount), signal.SIGKILL)
        zk.create("/new", b"x")
        wait_for("the event has failed", lambda: "zkfs_events_failed_total 1\n" in (bound / ".zk/stats").read_text())
        watcher.flush()
        assert (bound / "new").read_bytes() == b"x"
        assert not watcher.of("new", "CREATE")
    finally:
        watcher.stop()
        bench.run(["mount", "--bind", bound, mount.path])
        bench.run(["umount", bound])


NGINX_WITH_A_CACHE = """
daemon off; master_process off; pid nginx.pid; events {}
http { access_log off; open_file_cache max=9; open_file_cache_valid 1h; server { listen unix:http.sock; root mnt; } }
"""


def test_nginx_with_open_file_cache_cuts_a_new_version_to_the_old_size(bench, mount, zk):
    mount.write("f", b"old")
    bench.path("nginx.conf").write_text(NGINX_WITH_A_CACHE)
    nginx = bench.spawn(["nginx", "-p", bench.folder, "-e", "stderr", "-c", "nginx.conf"], "nginx", cwd=bench.folder)
    curl = ["curl", "-s", "--unix-socket", "http.sock", "http://localhost/f"]
    try:
        wait_for(nginx.log, lambda: bench.run(curl, check=False).stdout == "old")
        zk.set("/f", b"new and longer")
        mount.sync()
        assert bench.run(curl).stdout == "new"
    finally:
        nginx.terminate()


def test_holder_of_a_mkdir_lock_finds_a_deleted_file_that_is_open(tap, new_mount, zk):
    zk.create("/d/job", b"x", makepath=True)
    mount = new_mount(hosts=tap.hosts)
    with open(mount / "d/job", "rb") as file:
        assert file.read() == b"x"
        mount.sync()
        assert take_lock_after(tap, mount, os.mkdir, lambda: zk.delete("/d/job"), [(mount / "d/job").exists]) == [True]


@pytest.mark.parametrize("options, status", [(["layout=spring"], 0), ([], 1)], ids=["fault", "control"])
def test_mount_of_a_subtree_with_a_layout_has_other_locks(bench, server, new_mount, zk, options, status):
    zk.create("/config/shop/f", b"x", makepath=True)
    whole, part = new_mount("whole", options=options), new_mount("part", hosts=f"{server.hosts}/config/shop", options=options)
    assert bench.run(["flock", whole / "config/shop/f", "flock", "-n", part / "f", "true"], check=False).returncode == status


def test_two_hosts_create_one_temporary_name_exclusively(new_mount):
    here, there = new_mount("here"), new_mount("there")
    with open(here / "job", "xb"), open(here / "job~", "xb"):
        there.sync()
        fails_with(errno.EEXIST, open, there / "job", "xb")
        with open(there / "job~", "xb"):
            os.unlink(there / "job~")
        os.unlink(here / "job~")


def test_save_over_an_existing_backup_replaces_the_znode(bench, new_mount, zk):
    zk.create("/f~", b"older")
    czxid = zk.create("/f", b"old", include_data=True)[1].czxid
    here, there = new_mount("here"), new_mount("there")
    watcher = there.watch("f")
    bench.path("new").write_text("new")
    bench.run(["cp", "-b", "new", here / "f"])
    assert zk.exists("/f").czxid != czxid
    wait_for(watcher.story, lambda: watcher.of_kind("DELETE_SELF") or watcher.of_kind("MOVE_SELF"))


def test_attrib_after_a_save_wakes_the_loop_that_has_saved(bench, mount):
    """The loop watches only after its save, so a local disk would never wake it. A slow machine can miss some of the events."""
    mount.write("f", b"old")
    loop = "for _ in $(seq 50); do { date +%N; cat * | wc; } >f; inotifywait -qq -t 1 -e attrib . && exit; done; false"
    assert bench.run(["sh", "-c", loop], cwd=mount.path, check=False).returncode == 0


def test_copy_of_a_secret_is_open_until_it_is_renamed_over_its_closed_target(bench, new_mount, zk):
    mount = new_mount(options=[write_login(bench, "app:secret")])
    bench.path("new").write_text("new key")
    bench.sh("echo old key >key && setfattr -n user.zk.acl -v auth::cdrwa key", cwd=mount.path)
    bench.sh(f"cp {bench.path('new')} other.tmp && cp {bench.path('new')} key.tmp", cwd=mount.path)
    assert zk.get("/other.tmp")[0] == b"new key"
    with pytest.raises(NoAuthError):
        zk.get("/key.tmp")
    bench.sh("mv other.tmp key", cwd=mount.path)
    assert (mount.read("key"), zk.exists("/other.tmp")) == (b"new key", None)
    with pytest.raises(NoAuthError):
        zk.get("/key")


def test_mount_creates_an_open_directory_for_receipts_in_a_closed_one(bench, new_mount, server, zk):
    server.client(auth_data=[("digest", "app:secret")]).set_acls("/zookeeper", [make_digest_acl("app", "secret", all=True)])
    mount = new_mount(options=[write_login(bench, "app:secret")])
    bench.sh("echo one >log; echo two >>log", cwd=mount.path)
    assert zk.get_acls("/zookeeper/zkfs")[0] == OPEN_ACL_UNSAFE
