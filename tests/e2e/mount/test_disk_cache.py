# SPDX-License-Identifier: Apache-2.0
"""-o cache_dir: a copy of the tree that the mount serves while no server answers."""
import errno
import fcntl
import os
import re
import sqlite3
import stat
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path
from types import SimpleNamespace

import pytest
from kazoo.security import make_acl, make_digest_acl

from harness import disks, rawzk
from harness.bench import ZKFS
from harness.files import fails_with
from harness.mounts import forget_everything
from harness.takeover import PATIENT, prepare_successor, replace
from harness.timeouts import LONG_SESSION, SHORT_SESSION, SHORT_TIMEOUT, expire, long_sessions
from harness.waiting import wait_for

SERVING = r" WARN +cache no server answers; serving the copy"


class Host:
    """Mounts with one cache directory, which reach the server through the tap."""

    def __init__(self, bench, tap, new_mount):
        self.bench, self.tap, self.new_mount = bench, tap, new_mount
        self.dir = bench.path("cache")
        self.file = self.dir / "tree.db"
        self.count = 0

    def mount(self, *options, chroot=""):
        self.count += 1
        return self.new_mount(f"mnt{self.count}", self.tap.hosts + chroot, options=[f"cache_dir={self.dir}", *options])

    def online(self, *options, **where):
        self.tap.mend()
        mount = self.mount("mount_timeout=120", *options, **where)
        wait_until_current(mount)
        return mount

    def boot(self, *options, **where):
        self.tap.cut()
        self.bench.expect_log(SERVING)
        return self.mount("mount_timeout=0.1", *options, **where)

    def refusal(self, *options, chroot=""):
        """The error output of a mount that fails without a server."""
        self.tap.cut()
        point = self.bench.path("refused")
        point.mkdir(exist_ok=True)
        options = ",".join([f"cache_dir={self.dir}", "mount_timeout=0.1", *options])
        done = self.bench.run([ZKFS, "-f", self.tap.hosts + chroot, point, "-o", options], check=False)
        assert done.returncode != 0
        return done.stderr

    def paths(self):
        with closing(sqlite3.connect(self.file, timeout=120)) as db:
            return {os.path.join(*row) or "/" for row in db.execute("SELECT parent, name FROM znode")}


@pytest.fixture
def host(bench, tap, new_mount):
    return Host(bench, tap, new_mount)


def wait_until_current(mount):
    wait_for("it is connected", lambda: mount.session()["state"] == "connected")
    mount.sync()
    wait_for(lambda: f"the copy is current: {mount.session()}", lambda: mount.session()["cache"] == "current")


def create(zk, files):
    for path, value in files.items():
        zk.create(path, value, makepath=True)


def files_of(top):
    """The mode, time and bytes of everything below a directory."""
    found = {}
    for folder, dirs, files in os.walk(top, onerror=pytest.fail):
        for path in (os.path.join(folder, name) for name in dirs + files):
            st = os.stat(path)
            value = None
            if stat.S_ISREG(st.st_mode):
                with open(path, "rb") as file:
                    value = file.read(), st.st_mtime_ns
            found[os.path.relpath(path, top)] = st.st_mode, value
    return found


@pytest.mark.threads
@pytest.mark.apache_ci
def test_boot_during_an_outage(host, zk):
    create(zk, {"/app/same": b"1", "/app/changed": b"old", "/app/deleted": b"x", "/app/empty": b"", "/app/dir": None})
    create(zk, {f"/app/many/f{i}": b"%d" % i for i in range(120)})
    zk.create("/app/readonly", b"r", acl=[make_acl("world", "anyone", read=True)])
    zk.create("/services/web", b"host", ephemeral=True, makepath=True)
    first = host.online("allow_other")
    with open(first / "app/same") as locked:
        fcntl.flock(locked, fcntl.LOCK_EX)
        wait_until_current(first)
        assert not [path for path in host.paths() if "lock" in path or path.endswith("/web")]
    expected = files_of(first / "app")
    assert first.unmount() == 0
    assert [stat.filemode(path.stat().st_mode) for path in (host.dir, *host.dir.iterdir())] == [
        "drwx------",
        "-rw-------",
    ]

    mount = host.boot("allow_other")
    events = mount.watch("app", "services")
    session = mount.session()
    assert (session["cache"], session["server"]) == ("serving", "-") and int(session["cache_age_s"]) >= 0
    assert files_of(mount / "app") == expected
    assert os.getxattr(mount / "app/readonly", "user.zk.acl") == b"world:anyone:r\n"
    fails_with(errno.ENOENT, mount.read, "app/missing")
    fails_with(errno.EHOSTDOWN, os.listdir, mount / "services")
    fails_with(errno.EROFS, mount.write, "app/same", b"2")
    fails_with(errno.EROFS, mount.write, "app/new", b"2")
    fails_with(errno.EROFS, os.mkdir, mount / "app/new")
    fails_with(errno.EROFS, os.unlink, mount / "app/same")
    with open(mount / "app/same") as file:
        fails_with(errno.EROFS, fcntl.flock, file, fcntl.LOCK_EX)

    zk.set("/app/changed", b"new")
    zk.delete("/app/deleted")
    zk.create("/app/missing", b"created")
    host.tap.mend()
    wait_until_current(mount)
    events.wait("app/changed", "CLOSE_WRITE")
    events.wait("app/deleted", "DELETE")
    events.wait("app/missing", "CREATE")
    events.wait("services/web", "CREATE")
    assert not events.of("app/same", "MODIFY")
    assert (mount.read("app/changed"), mount.read("app/missing")) == (b"new", b"created")
    mount.write("app/same", b"2")
    assert zk.get("/app/same")[0] == b"2"


@pytest.mark.threads
@pytest.mark.apache_ci
def test_copy_follows_the_tree(host, server, zk):
    """Also where the mount has a recursive watch, after it has removed its own watches, and in a new session."""
    create(zk, {"/t/forgotten/f": b"old", "/t/gone/deep/f": b"x", "/t/leaf": b"x", "/t/again": b"old"})
    create(zk, {f"/t/many/f{i}": b"old" for i in range(5)})
    mount = host.online("tree_watch=2")
    with open(mount / "t/many/f0"):
        mount.read("t/forgotten/f")
        removals = 'zkfs_zookeeper_requests_total{op="unwatch"}'

        def has_removed_watches():
            forget_everything(mount)
            return mount.stats()[removals] > 0

        wait_for("the mount removes watches", has_removed_watches)
        wait_until_current(mount)
        zk.set("/t/forgotten/f", b"new")
        zk.set("/t/many/f1", b"new")
        create(zk, {"/t/many/f2/child": b"x", "/t/many/added": b"x", "/t/leaf/child": b"x"})
        zk.delete("/t/gone", recursive=True)
        wait_until_current(mount)
    assert {"/t/many/f2/child", "/t/many/added", "/t/leaf/child"} <= host.paths()
    assert "/t/gone/deep/f" not in host.paths()
    with closing(sqlite3.connect(host.file, timeout=120)) as db:
        assert db.execute("SELECT count(*) FROM znode WHERE substr(body, -3) = ?", [b"new"]).fetchone() == (2,)
    if server.kind == "zkserver":
        expire(server, host.tap, mount)
    zk.delete("/t/again")
    zk.create("/t/again", b"new")
    host.tap.mend()
    wait_until_current(mount)
    expected = files_of(mount / "t")
    assert mount.unmount() == 0
    assert files_of(host.boot() / "t") == expected


def create_large(zk):
    create(zk, {f"/many/f{i}": b"old" for i in range(100)})


def await_copy(host, zk):
    expected = {f"/many/{name}" for name in zk.get_children("/many")}
    wait_for("the copy has the entries", lambda: {path for path in host.paths() if path.startswith("/many/")} == expected)


@pytest.mark.threads
@pytest.mark.apache_ci
def test_large_directory_is_not_listed_again_for_a_new_file(host, zk):
    create_large(zk)
    mount = host.online("recheck_time=0")
    host.tap.forget()
    for number in range(2):
        zk.create(f"/many/new{number}", b"x")
        zk.delete(f"/many/f{number}")
        await_copy(host, zk)
        wait_until_current(mount)
    assert (rawzk.GET_CHILDREN2, "/many/new0") in host.tap.asked
    assert (rawzk.GET_CHILDREN2, "/many") not in host.tap.asked


@pytest.mark.threads
@pytest.mark.apache_ci
def test_busy_file_of_a_large_directory_ends_the_caches_recursive_watch(host, zk):
    """The removal takes the mount's own watches of the directory along, and the cache's addWatch does so before 3.9."""
    create_large(zk)
    zk.create("/many/sub/f", b"x", makepath=True)  # so that only the cache wants a recursive watch
    mount = host.online("recheck_time=0")
    assert len(os.listdir(mount / "many")) == 101
    for name in "first", "second":
        host.tap.forget()
        wait_for("the watch is removed", lambda: zk.set("/many/f0", b"busy") and (rawzk.REMOVE_WATCHES, "/many") in host.tap.asked)
        for new in name, f"{name}-next":
            zk.create(f"/many/{new}", b"x")
            wait_for("the mount shows the file", lambda: new in os.listdir(mount / "many"))
            wait_for("the copy has the file", lambda: f"/many/{new}" in host.paths())
            wait_until_current(mount)


@pytest.mark.threads
def test_large_directory_gets_the_files_that_no_event_names(host, zk):
    """One is created between two connections, and the mount may not read the other."""
    create_large(zk)
    mount = host.online("recheck_time=0")
    host.tap.cut()
    zk.create("/many/unseen", b"x")
    host.tap.mend()
    await_copy(host, zk)
    wait_until_current(mount)
    zk.create("/many/private", b"x", acl=[make_digest_acl("other", "secret", all=True)])
    zk.create("/many/public", b"x")
    await_copy(host, zk)


@long_sessions
@pytest.mark.threads
@pytest.mark.parametrize("options", [[SHORT_SESSION], [LONG_SESSION, SHORT_TIMEOUT]], ids=["offline", "same session"])
@pytest.mark.slow
def test_outage_of_a_running_mount(host, zk, options):
    """What was never read comes from the copy, and ephemerals that the mount knows stay."""
    create(zk, {"/a/b/c/unread": b"old"})
    zk.create("/services/web", b"host", ephemeral=True, makepath=True)
    mount = host.online(*options)
    services = mount.watch("services")
    host.bench.expect_log(SERVING)
    host.tap.cut()
    assert mount.read("a/b/c/unread") == b"old"
    fails_with(errno.EHOSTDOWN, mount.read, "services/web")
    assert os.listdir(mount / "services") == ["web"]
    events = mount.watch("a/b/c")
    zk.set("/a/b/c/unread", b"new")
    host.tap.mend()
    events.wait("a/b/c/unread", "CLOSE_WRITE")
    assert mount.read("a/b/c/unread") == b"new"
    wait_until_current(mount)
    assert not services.of_kind("DELETE")


@pytest.mark.long("the last update has a fixed timeout")
def test_unmount_stores_the_last_changes(host):
    mount = host.online()
    mount.write("f", b"last")
    assert mount.unmount() == 0
    assert host.boot().read("f") == b"last"


def test_named_subtrees(host, zk):
    """What is not in the copy fails. It must not look deleted."""
    create(zk, {"/tenant/a/kept/f": b"1", "/tenant/a/keptnot/f": b"2", "/tenant/other": b"3"})
    paths = "cache_paths=/a/kept:/later/dir"
    mount = host.online(paths, chroot="/tenant")
    create(zk, {"/tenant/later/dir/f": b"4"})
    wait_until_current(mount)
    assert mount.unmount() == 0
    assert host.paths() == {"/", "/a", "/a/kept", "/a/kept/f", "/later", "/later/dir", "/later/dir/f"}
    mount = host.boot(paths, chroot="/tenant")
    assert (mount.read("a/kept/f"), mount.read("later/dir/f")) == (b"1", b"4")
    assert os.listdir(mount / "a/kept") == ["f"]
    fails_with(errno.ENOENT, os.stat, mount / "a/kept/missing")
    fails_with(errno.EHOSTDOWN, os.stat, mount / "a/keptnot")
    fails_with(errno.EHOSTDOWN, os.stat, mount / "other")
    fails_with(errno.EHOSTDOWN, os.listdir, mount / "a")
    fails_with(errno.EHOSTDOWN, os.listdir, mount.path)


def test_modes_owners_and_links(host):
    first = host.online("posix", "allow_other")
    (first / "d").mkdir(0o750)
    first.write("d/key", b"secret")
    (first / "d/link").symlink_to("key")
    wait_until_current(first)
    os.chmod(first / "d/key", 0o600)
    os.chown(first / "d/key", 33, 34)
    wait_until_current(first)
    assert first.unmount() == 0
    mount = host.boot("posix", "allow_other")
    key = os.stat(mount / "d/key")
    assert (key.st_mode, key.st_uid, key.st_gid) == (stat.S_IFREG | 0o600, 33, 34)
    assert os.stat(mount / "d").st_mode == stat.S_IFDIR | 0o750
    assert (os.readlink(mount / "d/link"), mount.read("d/link")) == ("key", b"secret")


def test_revoked_access_reaches_the_copy(host, zk):
    """No watch reports a new ACL."""
    zk.create("/secret", b"the former password")
    mount = host.online("recheck_time=0.1")
    assert b"the former password" in host.file.read_bytes()
    zk.set_acls("/secret", [make_digest_acl("bob", "password", all=True)])
    wait_for("the value is erased", lambda: b"the former password" not in host.file.read_bytes())
    assert mount.unmount() == 0
    mount = host.boot()
    assert "secret" in os.listdir(mount.path)
    fails_with(errno.EACCES, mount.read, "secret")


@pytest.mark.slow
def test_refused_value_is_not_served_from_memory_in_an_outage(host, zk):
    zk.create("/secret", b"v")
    mount = host.online("recheck_time=0.1", SHORT_SESSION, SHORT_TIMEOUT)
    assert mount.read("secret") == b"v"
    zk.set_acls("/secret", [make_digest_acl("bob", "password", all=True)])

    def is_refused():
        try:
            return not mount.read("secret")
        except PermissionError:
            return True

    wait_for("the mount refuses it", is_refused)
    host.bench.expect_log(SERVING)
    host.tap.cut()
    wait_for("it is noticed", lambda: not mount.stats()["zkfs_connected"])
    assert is_refused()


def test_unusable_copy_is_ignored_and_replaced(host, bench, zk):
    auth = bench.path("auth")
    auth.touch(0o600)
    auth.write_text("digest:bob:password\n")
    as_bob = f"auth_file={auth}"
    zk.create("/app/f", b"the stored value", makepath=True)
    assert host.online(as_bob).unmount() == 0
    assert b"password" not in host.file.read_bytes()
    assert "belongs to another identity" in host.refusal()
    assert "belongs to another ensemble or chroot" in host.refusal(as_bob, chroot="/app")
    host.file.write_bytes(host.file.read_bytes().replace(b"the stored value", b"the stored valuE"))
    assert "tree.db: damaged" in host.refusal(as_bob)
    bench.expect_log(r" WARN +cache ignoring .* damaged")
    assert host.online(as_bob).unmount() == 0
    assert host.boot(as_bob).read("app/f") == b"the stored value"


@pytest.mark.slow
def test_tree_above_the_limit_keeps_the_last_copy(host, bench, zk):
    bench.expect_log(r" WARN +cache .* exceeds cache_max=10000")
    zk.create("/small", b"1")
    mount = host.online("cache_max=10000")
    zk.create("/large", bytes(10000))
    wait_for("the copy is stale", lambda: "exceeds cache_max" in mount.process.log())
    assert "/small" in host.paths() and "/large" not in host.paths()
    zk.set("/large", b"")
    wait_for("updates resume", lambda: "/large" in host.paths())


@pytest.mark.slow
def test_full_disk_keeps_the_last_copy(host, bench, zk):
    bench.expect_log(r" WARN +cache cannot write .*tree.db")
    host.dir.mkdir()
    bench.run(["mount", "-t", "tmpfs", "-o", "size=256k,mode=700", "tmpfs", host.dir])
    try:
        mount = host.online()
        ballast = disks.fill(host.dir)
        mount.write("f", bytes(20000))
        wait_for("the write fails", lambda: "cannot write" in mount.process.log())
        assert "/" in host.paths() and "/f" not in host.paths()
        ballast.unlink()
        wait_for("updates resume", lambda: "/f" in host.paths())
    finally:
        bench.run(["umount", "-l", host.dir])


def test_directory_is_checked(host, bench):
    assert "must be outside the mount point" in host.refusal(f"cache_dir={bench.path('refused')}/a/b")
    assert "No such file or directory" in host.refusal(f"cache_dir={host.dir}/a/b")
    assert "exclude each other" in host.refusal("offline=error")
    assert "expected absolute paths" in host.refusal("cache_paths=/a:b")
    host.dir.mkdir()
    host.dir.chmod(0o777)
    assert "not be writable by others" in host.refusal()


@pytest.mark.slow
def test_two_mounts_cannot_share_a_directory(host):
    first = host.online()
    assert "in use by another mount" in host.refusal("keep_trying")
    assert first.unmount() == 0
    host.online()


@pytest.mark.slow
def test_new_mount_waits_for_an_earlier_daemon_of_its_mount_point(host, bench):
    """An open file keeps a lazily unmounted daemon alive, as a container does."""
    point, log = bench.path("point"), bench.path("daemon-output")
    point.mkdir()
    command = [ZKFS, host.tap.hosts, point, "-o", f"cache_dir={host.dir},log_file={log}"]
    bench.run(command)
    with open(point / "f", "w"):
        bench.run(["umount", "-l", point])
        told = bench.run(command).stderr
        wait_for("the warning", lambda: "still in use by an earlier daemon" in told + log.read_text())
        wait_for("it has no copy", lambda: "cache none\n" in (point / ".zk/session").read_text())
    wait_for("it has the copy", lambda: "cache current\n" in (point / ".zk/session").read_text())
    bench.run(["umount", point])
    wait_for("the daemons end", lambda: not bench.pids_of("zkfs"))


def make_secrets(mount):
    for name in ("key", "token", "kept"):
        mount.write(name, b"the secret " + name.encode())
    wait_until_current(mount)


def withdraw_secrets(mount):
    os.chmod(mount / "key", 0o600)
    os.unlink(mount / "token")


def assert_withdrawn(host):
    mount = host.boot("posix")
    assert os.stat(mount / "key").st_mode & 0o077 == 0
    fails_with(errno.ENOENT, mount.read, "token")
    assert mount.read("kept") == b"the secret kept"
    assert b"the secret token" not in host.file.read_bytes()
    return mount


@pytest.mark.slow
def test_withdrawals_reach_a_copy_above_its_limit(host, bench, zk):
    """Also those that happened while no daemon ran."""
    bench.expect_log(r" WARN +cache .* exceeds cache_max=10000")
    zk.create("/later/deleted", b"v", makepath=True)
    mount = host.online("posix", "cache_max=10000")
    make_secrets(mount)
    zk.create("/large", bytes(30000))
    wait_for("the copy is stale", lambda: mount.stats()['zkfs_disk_cache_state{state="stale"}'])
    withdraw_secrets(mount)
    assert mount.unmount() == 0
    zk.delete("/later/deleted")
    mount = host.mount("mount_timeout=120", "cache_max=10000")
    wait_for("the deletion is stored", lambda: "/later/deleted" not in host.paths())
    assert mount.unmount() == 0
    assert assert_withdrawn(host).read("key") == b"the secret key"


@pytest.mark.threads
def test_withdrawals_just_before_an_outage(host):
    mount = host.online("posix")
    make_secrets(mount)
    withdraw_secrets(mount)
    host.tap.cut()
    wait_for("the deletion is stored", lambda: "/token" not in host.paths())
    assert mount.unmount() == 0
    assert_withdrawn(host)


@pytest.mark.slow
def test_withdrawals_reach_a_copy_on_a_full_disk(host, bench):
    bench.expect_log(r" WARN +cache cannot write .*tree.db")
    host.dir.mkdir()
    bench.run(["mount", "-t", "tmpfs", "-o", "size=256k,mode=700", "tmpfs", host.dir])
    try:
        mount = host.online("posix")
        make_secrets(mount)
        disks.fill(host.dir)
        withdraw_secrets(mount)
        wait_for("the deletion is stored", lambda: "/token" not in host.paths())
        assert mount.unmount() == 0
        assert_withdrawn(host)
    finally:
        bench.run(["umount", "-l", host.dir])


@pytest.mark.slow
def test_copy_that_cannot_take_a_withdrawal_is_discarded(host, bench):
    bench.expect_log(r" WARN +cache (cannot write|discarding the copy|ignoring)")
    mount = host.online("posix")
    make_secrets(mount)
    with closing(sqlite3.connect(host.file, timeout=120)) as db:
        db.execute("CREATE TRIGGER refuse BEFORE DELETE ON znode BEGIN SELECT raise(FAIL, 'broken'); END")
    withdraw_secrets(mount)
    host.tap.cut()
    wait_for("the file is deleted", lambda: not host.file.exists())
    wait_for("there is no copy", lambda: mount.session()["cache"] == "none")


def test_new_password_keeps_the_copy(host, bench, zk):
    auth = bench.path("auth")
    auth.touch(0o600)
    auth.write_text("digest:bob:old\n")
    zk.create("/f", b"v")
    assert host.online(f"auth_file={auth}").unmount() == 0
    auth.write_text("digest:eve:old\n")
    assert "belongs to another identity" in host.refusal(f"auth_file={auth}")
    auth.write_text("digest:bob:new\ndigest:bob:old\n")
    assert host.boot(f"auth_file={auth}").read("f") == b"v"


@pytest.mark.slow
def test_start_rewrites_only_what_differs(host, zk):
    batch = zk.transaction()
    for i in range(400):
        batch.create(f"/f{i}", bytes(1000))
    batch.commit()
    assert host.online().unmount() == 0
    zk.set("/f7", b"new")
    zk.delete("/f8")
    mount = host.online()
    written = re.search(r"wchar: (\d+)", Path(f"/proc/{mount.process.pid}/task/{cache_thread(mount)}/io").read_text())
    assert 0 < int(written[1]) < host.file.stat().st_size / 4
    assert "/f8" not in host.paths()
    assert mount.unmount() == 0
    assert host.boot().read("f7") == b"new"


def cache_thread(mount):
    tasks = Path(f"/proc/{mount.process.pid}/task").iterdir()
    return next(task.name for task in tasks if (task / "comm").read_text() == "zkfs-cache\n")


@pytest.mark.slow
def test_running_mount_does_not_list_a_directory_of_ephemerals_as_empty(host, zk):
    zk.create("/a/b/services/web", b"host", ephemeral=True, makepath=True)
    zk.create("/a/b/empty", None)
    mount = host.online(SHORT_SESSION)
    host.bench.expect_log(SERVING)
    host.tap.cut()
    wait_for("the copy is served", lambda: mount.session()["cache"] == "serving")
    assert os.listdir(mount / "a/b/empty") == []
    fails_with(errno.EHOSTDOWN, os.listdir, mount / "a/b/services")
    fails_with(errno.EHOSTDOWN, os.stat, mount / "a/b/services/web")


def services_of(mount):
    stats = mount.stats()
    return stats["zkfs_services"], stats["zkfs_services_unregistered"]


def open_service(path):
    return open(path, "wb", buffering=0)


@pytest.mark.threads
@pytest.mark.parametrize("how", ["", pytest.param("kill", marks=pytest.mark.slow)])
def test_service_starts_while_the_copy_is_served(host, zk, how):
    create(zk, {"/web/taken": b"v"})
    zk.create("/closed", None, acl=[make_acl("world", "anyone", read=True)])
    assert host.online().unmount() == 0
    mount = host.boot(SHORT_SESSION)
    stats = mount.stats()
    assert (stats["zkfs_connected"], stats['zkfs_disk_cache_state{state="serving"}']) == (0, 1)
    open_service(mount / "web/.zk/service/brief").close()
    with open_service(mount / "web/.zk/service/a") as service:
        service.write(b"first")
        service.write(b"here:80")
        fails_with(errno.ENODATA, os.getxattr, service.fileno(), "user.zk.path")
        fails_with(errno.EEXIST, open_service, mount / "web/.zk/service/a")
        fails_with(errno.EEXIST, open_service, mount / "web/.zk/service/taken")
        fails_with(errno.EACCES, open_service, mount / "closed/.zk/service/a")
        fails_with(errno.EROFS, open, mount / "web/.zk/service/b", "x")
        fails_with(errno.EROFS, open_service, mount / "web/.zk/ephemeral/leader")
        if how:
            replace(mount, how)
        assert services_of(mount) == (1, 1)
        host.tap.mend()
        wait_for("it is registered", lambda: services_of(mount) == (1, 0))
        value, stat = zk.get("/web/a")
        assert (value, stat.version, stat.ephemeralOwner) == (b"here:80", 0, mount.session_id())
        assert sorted(zk.get_children("/web")) == ["a", "taken"]
    wait_for("it ends with its descriptor", lambda: not zk.exists("/web/a"))


@long_sessions
@pytest.mark.slow
def test_service_is_written_in_an_outage_that_its_session_outlasts(host, zk):
    mount = host.online(LONG_SESSION, SHORT_TIMEOUT)
    with open_service(mount / ".zk/service/s") as service:
        service.write(b"old")
        czxid = zk.exists("/s").czxid
        host.tap.cut()
        wait_for("it is noticed", lambda: not mount.stats()["zkfs_connected"])
        service.write(b"new")
        assert services_of(mount) == (1, 1)
        host.tap.mend()
        wait_for("it is stored", lambda: services_of(mount) == (1, 0))
        value, stat = zk.get("/s")
        assert (value, stat.czxid) == (b"new", czxid)


def test_calls_are_served_while_a_takeover_waits_for_the_disk(bench, new_mount, zk):
    disk = disks.give_orders(bench, SimpleNamespace(name="cache"))
    mount = new_mount(options=[f"cache_dir={bench.path('cache')}", *PATIENT], env=disk.environment)
    wait_until_current(mount)
    old = mount.process
    mount.options.append("takeover")
    start = prepare_successor(mount)
    disk.order.write_text("hang")
    zk.create("/changed")
    wait_for("a commit has begun", bench.path("cache/tree.db-journal").exists)
    with ThreadPoolExecutor(1) as pool:
        taken_over = pool.submit(start)
        try:
            wait_for("it is asked to leave", lambda: "to a new daemon" in old.log())
            for number in range(20):
                (mount / f"d{number}").mkdir()
            assert old.is_running()
        finally:
            disk.order.unlink()
        assert taken_over.result()
    assert old.wait() == 0
    wait_until_current(mount)
