# SPDX-License-Identifier: Apache-2.0
"""Who the mount is to the ensemble, and who may use it on this host."""
import errno
import os
import re
import subprocess
from pathlib import Path

import pytest
from kazoo.exceptions import NoAuthError
from kazoo.security import make_acl, make_digest_acl

from harness.bench import BIN, ZKFS
from harness.files import fails_with, mode
from harness.servers import APACHE_IS_39
from harness.timeouts import expire
from harness.waiting import wait_for

PASSWORD = "pass-word:with-colon"
BOB = make_digest_acl("bob", PASSWORD, all=True)
READ_ONLY = make_acl("world", "anyone", read=True)


@pytest.fixture
def auth_file(bench):
    path = bench.path("auth")
    path.write_text(f"# who we are\n\ndigest:bob:{PASSWORD}\ndigest:carol:other\n")
    path.chmod(0o600)
    return path


@pytest.fixture
def bob(server):
    return server.client(auth_data=[("digest", f"bob:{PASSWORD}")])


# Of a znode that may not be read. What else the ACL grants cannot be told; servers since 3.8.4 deny even its Stat.
TELLS_STATS = {"apache": not APACHE_IS_39, "zkserver": False}
UNREADABLE = {kind: "--w-------" if tells else "----------" for kind, tells in TELLS_STATS.items()}


# ---- identities ----------------------------------------------------------------------------------


def denials(log):
    return re.findall(r"denied by the znode's ACL path=(\S+) permission=(\w+) login=([^;\s]+)", log)


@pytest.mark.parametrize("chroot", ["", "/web"])
def test_wrong_password_is_logged_once(bench, server, bob, chroot):
    """In the background, where the first denials come before the log is open."""
    bob.create("/web", None, acl=[BOB])
    bob.create("/web/conf", b"v", acl=[BOB])
    point, log, login = bench.path("mnt"), bench.path("daemon-output"), bench.path("login")
    point.mkdir()
    login.write_text("digest:bob:mistyped\n")
    login.chmod(0o600)
    assert bench.run([ZKFS, server.hosts + chroot, point, "-o", f"auth_file={login},log_file={log}"]).stderr == ""
    try:
        for _ in range(3):
            with pytest.raises(OSError):
                (point / ("conf" if chroot else "web/conf")).read_bytes()
    finally:
        bench.run(["umount", point])
    wait_for("the daemon ends", lambda: not bench.pids_of("zkfs"))
    found = denials(log.read_text())
    assert ("/" if chroot else "/web", "read", "digest:bob") in found and len(found) == len(set(found))
    assert "mistyped" not in log.read_text()


def test_denied_change_is_logged_with_the_znode_that_decides(mount, bob):
    bob.create("/d", None, acl=[BOB, READ_ONLY])
    bob.create("/d/f", b"v", acl=[BOB, READ_ONLY])
    mount.shows("d/f")
    for _ in range(2):
        fails_with(errno.EACCES, mount.write, "d/f", b"w")
        fails_with(errno.EACCES, os.mkdir, mount / "d/new")
        fails_with(errno.EACCES, os.unlink, mount / "d/f")
        fails_with(errno.EACCES, os.setxattr, mount / "d", "user.zk.acl", b"world:anyone:r")
    expected = [("/d/f", "write", "none"), *(("/d", permission, "none") for permission in ("create", "delete", "admin"))]
    wait_for(mount.process.log, lambda: denials(mount.process.log()) == expected)


def test_many_unreadable_znodes_do_not_fill_the_log(mount, bob):
    for directory, count in ("many", 30), ("one", 1):
        bob.create(f"/{directory}", None)
        for n in range(count):
            bob.create(f"/{directory}/{n}", b"v", acl=[BOB])
        mount.shows(*(f"{directory}/{n}" for n in range(count)))
    wait_for("the last one is logged", lambda: ("/one/0", "read", "none") in denials(mount.process.log()))
    assert len(denials(mount.process.log())) == 11
    assert "further unreadable znodes of its directory are not logged" in mount.process.log()


def test_advice_for_a_missing_subtree_has_the_acl_and_the_login(bench, server, bob, auth_file):
    bench.path("mnt").mkdir()
    options = f"auth_file={auth_file},acl=auth::cdrwa,acl=world:anyone:r"
    done = bench.run([ZKFS, f"{server.hosts}/app", bench.path("mnt"), "-o", options], check=False)
    bench.sh(f"{BIN}/" + re.search("`(zkcli .*)`", done.stderr)[1])
    acl = bob.get_acls("/app")[0]
    assert BOB in acl and [entry for entry in acl if entry.id.scheme == "world"] == [READ_ONLY]


def test_open_top_directory_draws_a_warning_in_spite_of_the_acl_option(bench, server, bob, auth_file):
    bob.create("/private", None, acl=[BOB])
    bob.create("/public", None, acl=[BOB, READ_ONLY])
    bob.create("/open", None)
    point = bench.path("mnt")
    point.mkdir()

    def warnings(chroot, *mounts):
        commands = [[ZKFS, server.hosts + chroot, point, "-o", f"auth_file={auth_file},{more}"] for more in mounts]
        try:
            return [bench.run(command).stderr.count("every client may ") for command in commands]
        finally:
            bench.run(["umount", point])
            wait_for("the daemon ends", lambda: not bench.pids_of("zkfs"))

    assert warnings("/open", "acl=auth::cdrwa") == [1]
    assert warnings("/open", "rw") == warnings("/public", "acl=auth::cdrwa") == warnings("/private", "rw") == [0]


def test_acl_that_the_servers_reject_is_reported(bench, server, zk):
    """The mount still starts, since it can read."""
    point, log = bench.path("mnt"), bench.path("daemon-output")
    point.mkdir()
    address = "fd00::/64" if server.kind == "zkserver" else "10.0.0.0/24"  # Apache 3.8.0 rejects IPv6
    for acl, is_rejected in (f"ip:{address}:r", False), ("digets:bob:x:cdrwa", True):
        said = bench.run([ZKFS, server.hosts, point, "-o", f"acl={acl},log_file={log}"]).stderr
        try:
            for name in "ab" * is_rejected:
                fails_with(errno.EINVAL, os.mkdir, point / name)
        finally:
            bench.run(["umount", point])
        wait_for("the daemon ends", lambda: not bench.pids_of("zkfs"))
        assert said.count("the servers reject acl=") == log.read_text().count("the servers reject the ACL") == is_rejected
    assert zk.get_children("/") == ["zookeeper"]


def test_acl_that_denies_the_mount_itself_is_reported_and_blocks_no_lock(bench, server, zk):
    point = bench.path("mnt")
    point.mkdir()
    zk.create("/job", b"")
    for network, is_denied in ("10.0.1.0/24", True), ("127.0.0.0/8", False):
        said = bench.run([ZKFS, server.hosts, point, "-o", f"acl=ip:{network}:cdrwa"]).stderr
        try:
            assert (bench.run(["flock", point / "job", "true"], check=False).returncode != 0) == is_denied
            wait_for("no queue is left", lambda: sorted(zk.get_children("/")) == ["job", "zookeeper"])
        finally:
            bench.run(["umount", point])
        wait_for("the daemon ends", lambda: not bench.pids_of("zkfs"))
        assert said.count("acl= does not admit this mount") == is_denied


def test_password_in_the_acl_option_is_refused(bench):
    """Also a generated one, which looks like a hash."""
    login = bench.path("login")
    for scheme, password in ("digest:", "secret"), ("digest:", "fyVmFCpVbTJYrznoSu1koqYEdr0="), ("", "secret"):
        login.write_text(f"digest:bob:{password}\n")
        login.chmod(0o600)
        options = f"auth_file={login},acl={scheme}bob:{password}:cdrwa"
        done = bench.run([ZKFS, "127.0.0.1:1", bench.folder, "-o", options], check=False)
        assert done.returncode == 1 and "not the password" in done.stderr and password not in done.stderr


@pytest.mark.apache_ci
def test_acl_of_what_is_created(new_mount, zk, bob, auth_file):
    """With acl=, by every way in which a mount creates."""
    options = [f"auth_file={auth_file}", "acl=auth::cdrwa", "acl=world:anyone:r"]
    mount = new_mount(options=options)
    (mount / "d").mkdir()
    mount.write("d/f", b"v")
    os.rename(mount / "d/f", mount / "d/moved")
    mount.write(".zk/sequential/s-", b"v")
    sequential = next(n for n in zk.get_children("/") if n.startswith("s-"))
    held = [os.open(mount / f".zk/{m}/x", os.O_RDWR | os.O_CREAT) for m in ("ephemeral",)]
    carol = make_digest_acl("carol", "other", all=True)
    for path in ("/d", "/d/moved", f"/{sequential}", "/x"):
        assert sorted(bob.get_acls(path)[0]) == sorted([BOB, carol, READ_ONLY]), path
        assert zk.get(path)
        with pytest.raises(NoAuthError):
            zk.set(path, b"x")
    with pytest.raises(NoAuthError):
        zk.create("/d/new", b"")
    assert (mode(mount / "d"), mode(mount / "d/moved")) == ("drwxr-xr-x", "-rw-r--r--")
    for fd in held:
        os.close(fd)


@pytest.mark.apache_ci
def test_mode_bits_are_what_the_acl_grants(server, new_mount, bob, auth_file):
    acls = {
        "ours": [BOB],
        "both": [BOB, READ_ONLY],
        "others": [make_digest_acl("eve", "x", all=True)],
        "read": [READ_ONLY],
        "write": [make_acl("world", "anyone", write=True)],
    }
    for name, acl in acls.items():
        bob.create(f"/{name}", b"v", acl=acl)
        bob.create(f"/d-{name}", None, acl=acl)
    mount = new_mount(options=[f"auth_file={auth_file}"])
    shown = {name: mode(mount / name) for name in acls}
    assert shown == {
        "ours": "-rw-r--r--",
        "both": "-rw-r--r--",
        "others": UNREADABLE[server.kind],
        "read": "-r--r--r--",
        "write": UNREADABLE[server.kind],
    }
    assert (mode(mount / "d-ours"), mode(mount / "d-read")) == ("drwxr-xr-x", "dr-xr-xr-x")
    stranger = new_mount("stranger")
    assert mode(stranger / "ours") == UNREADABLE[server.kind]
    assert mode(stranger / "both") == "-r--r--r--"


@pytest.mark.apache_ci
def test_what_may_not_be_read_is_there_and_can_be_deleted(new_mount, zk):
    """ZooKeeper asks for the delete permission of the parent only, and so does POSIX."""
    zk.create("/d", None)
    mount, stranger = new_mount(), new_mount("stranger")
    watcher = mount.watch("d", events=["create", "delete"])
    for name in ("d/f", "d/g"):
        zk.create(f"/{name}", b"v", acl=[make_digest_acl("eve", "x", all=True)])
        watcher.wait(name, "CREATE")
    assert sorted(os.listdir(mount / "d")) == ["f", "g"]
    fails_with(errno.EACCES, mount.read, "d/f")
    os.unlink(mount / "d/f")
    subprocess.run(["rm", "-f", stranger / "d/g"], check=True)
    watcher.wait("d/g", "DELETE")
    assert os.listdir(mount / "d") == []
    fails_with(errno.ENOENT, os.stat, mount / "d/f")


@pytest.mark.apache_ci
def test_what_may_be_read_at_last_looks_so(mount, zk, bob):
    bob.create("/f", b"value", acl=[BOB])
    assert mode(mount / "f") != "-rw-r--r--"
    bob.set_acls("/f", [BOB, make_acl("world", "anyone", read=True, write=True)])
    assert mount.read("f") == b"value"
    assert mode(mount / "f") == "-rw-r--r--"
    assert os.stat(mount / "f").st_size == 5


@pytest.mark.apache_ci
def test_watch_that_the_server_has_forgotten(mount, zk):
    """It tells nobody of a change who may not read the file. Who writes it hears of the next ones again."""
    zk.create("/f", b"old")
    mount.shows("f")
    assert mount.read("f") == b"old"
    zk.set_acls("/f", [make_acl("world", "anyone", write=True, admin=True)])
    zk.set("/f", b"hidden")
    zk.set_acls("/f", [make_acl("world", "anyone", all=True)])
    mount.write("f", b"ours")
    zk.set("/f", b"theirs")
    wait_for("the mount shows it", lambda: mount.read("f") == b"theirs")


@pytest.mark.apache_ci
def test_changes_that_no_watch_tells_of(new_mount, zk):
    """The mount looks at what it knows now and then: so who only reads or watches misses nothing for good."""
    zk.create("/d", None)
    for name in ("closed", "shut"):
        zk.create(f"/d/{name}", b"old")
    mount = new_mount(options=["recheck_time=1"])
    watcher = mount.watch("d", events=["attrib", "close_write"])
    assert [mount.read(f"d/{name}") for name in ("closed", "shut")] == [b"old"] * 2
    for name in ("closed", "shut"):
        zk.set_acls(f"/d/{name}", [make_acl("world", "anyone", write=True, admin=True)])
        zk.set(f"/d/{name}", b"hidden")
    wait_for("neither may be read", lambda: not can_read(mount, "d/shut") and not can_read(mount, "d/closed"))
    zk.set_acls("/d/closed", [make_acl("world", "anyone", all=True)])
    wait_for("the mount shows it", lambda: can_read(mount, "d/closed"))
    assert mount.read("d/closed") == b"hidden"
    watcher.wait("d/closed", "CLOSE_WRITE")  # or two changes would be told as one
    zk.set("/d/closed", b"new")
    watcher.wait("d/closed", "CLOSE_WRITE", count=2)
    wait_for("the mount shows it", lambda: mount.read("d/closed") == b"new")


@pytest.mark.apache_ci
def test_acl_that_others_have_changed_is_announced(new_mount, zk):
    zk.create("/d", None)
    zk.create("/d/f", b"")
    mount = new_mount(options=["recheck_time=1"])
    watcher = mount.watch("d", events=["attrib"])
    zk.set_acls("/d/f", [make_acl("world", "anyone", read=True)])
    watcher.wait("d/f", "ATTRIB")
    assert mode(mount / "d/f") == "-r--r--r--"


def can_read(mount, name):
    try:
        return mount.read(name) is not None
    except PermissionError:
        return False


@pytest.mark.apache_ci
def test_size_of_what_may_not_be_read_is_the_present_one(mount, server, zk):
    """Where the server tells it; else none."""
    before, after = (1, 6) if TELLS_STATS[server.kind] else (0, 0)
    zk.create("/f", b"v", acl=[make_acl("world", "anyone", write=True)])
    assert os.stat(mount / "f").st_size == before
    zk.set("/f", b"longer")
    wait_for("it is longer", lambda: os.stat(mount / "f").st_size == after)


@pytest.mark.apache_ci
def test_what_is_below_an_unreadable_directory(new_mount, server, zk, bob):
    """Where the server does not tell that it is one, a mount of its own has what is in it."""
    for path in ("/d", "/d/sub"):
        zk.create(path, None)
    zk.create("/d/sub/f", b"value")
    zk.set_acls("/d", [BOB])
    mount, inner = new_mount(), new_mount("inner", hosts=f"{server.hosts}/d")
    assert sorted(os.listdir(mount.path)) == ["d", "zookeeper"]
    fails_with(errno.EACCES, mount.read, "d")
    fails_with(errno.EACCES, os.listdir, inner.path)
    if TELLS_STATS[server.kind]:
        assert mount.read("d/sub/f") == b"value"
    else:
        fails_with(errno.ENOTDIR, mount.read, "d/sub/f")
    assert inner.read("sub/f") == b"value" and os.listdir(inner / "sub") == ["f"]
    inner.write("sub/f", b"new")
    assert zk.get("/d/sub/f")[0] == b"new"


@pytest.mark.apache_ci
def test_eacces(new_mount, zk, bob):
    """Each call that the ensemble denies says so, and nothing changes."""
    everything_but = {
        "read": make_acl("world", "anyone", write=True, create=True, delete=True),
        "write": make_acl("world", "anyone", read=True, create=True, delete=True),
        "create": make_acl("world", "anyone", read=True, write=True, delete=True),
        "delete": make_acl("world", "anyone", read=True, write=True, create=True),
    }
    for what, acl in everything_but.items():
        bob.create(f"/{what}", b"v", acl=[acl, BOB])
    for what in ("create", "delete"):
        bob.create(f"/{what}/f", b"v")
    mount = new_mount()
    mount.shows("delete/f")
    fails_with(errno.EACCES, mount.read, "read")
    fails_with(errno.EACCES, mount.write, "write", b"x")
    fails_with(errno.EACCES, os.truncate, mount / "write", 0)
    for call, path in ((os.mkdir, "create/d"), (Path.touch, "create/new")):
        fails_with(errno.EACCES, call, mount / path)
    fails_with(errno.EACCES, os.open, mount / "create/.zk/ephemeral/e", os.O_CREAT | os.O_RDWR)
    fails_with(errno.EACCES, os.unlink, mount / "delete/f")
    fails_with(errno.EACCES, os.rename, mount / "delete/f", mount / "delete/g")
    for what in everything_but:
        fails_with(errno.EACCES, os.setxattr, mount / what, "user.zk.acl", b"world:anyone:cdrwa")
    assert bob.get("/write")[1].version == 0 and bob.get_children("/delete") == ["f"]
    assert bob.get_children("/create") == ["f"]


@pytest.mark.apache_ci
def test_identity_comes_back_with_the_connection_and_with_a_session(server, tap, new_mount, bob, auth_file):
    bob.create("/secret", b"1", acl=[BOB])
    mount = new_mount(hosts=tap.hosts, options=[f"auth_file={auth_file}"])
    assert mount.read("secret") == b"1"
    before = mount.session_id()
    tap.cut()
    wait_for("it notices", lambda: mount.session()["state"] != "connected")
    tap.mend()
    bob.set("/secret", b"2")
    wait_for("connected again", lambda: mount.session()["state"] == "connected")
    wait_for("the new value", lambda: mount.read("secret") == b"2")
    expire(server, tap, mount)
    tap.mend()
    wait_for("a new session", lambda: mount.session_id() != before)
    bob.set("/secret", b"3")
    wait_for("the newest value", lambda: mount.read("secret") == b"3")
    mount.write("secret", b"4")
    assert bob.get("/secret")[0] == b"4"


def test_secrets_are_told_to_the_ensemble_alone(bench, new_mount, auth_file):
    mount = new_mount(options=[f"auth_file={auth_file}", "log_level=trace"], arguments=["-d"])
    mount.write("f", b"v")
    texts = {"log": mount.process.log()}
    for pid in bench.tagged_pids():
        for file in ("cmdline", "environ"):
            texts[f"{pid} {file}"] = Path(f"/proc/{pid}/{file}").read_text(errors="replace")
    for name in os.listdir(mount / ".zk"):
        if (mount / ".zk" / name).is_file():
            texts[name] = mount.read(f".zk/{name}").decode()
    texts["mountinfo"] = Path("/proc/self/mountinfo").read_text()
    command = [ZKFS, "--print-config", *mount.command()[1:]]
    texts["--print-config"] = bench.run(command).stdout
    assert f"auth_file={auth_file}" in texts["--print-config"]
    assert [name for name, text in texts.items() if PASSWORD in text or "pass-word" in text] == []


@pytest.mark.parametrize(
    "make_wrong, told",
    [
        (lambda path: path.unlink(), "No such file"),
        (lambda path: path.chmod(0o644), "others may read it"),
        (lambda path: path.write_text("digest:b:p\n", "utf-16"), "is saved as UTF-16; save it as UTF-8"),
        (lambda path: path.write_text(f"digest:bob:{PASSWORD} \n:"), "line 1: the blank at its end counts"),
        (lambda path: path.write_text("digest"), "line 1: expected scheme:credentials"),
        (lambda path: path.write_text(f"\n:{PASSWORD}"), "line 2: expected scheme:credentials"),
    ],
)
def test_auth_file_that_is_wrong(bench, auth_file, make_wrong, told):
    make_wrong(auth_file)
    point = bench.path("mnt")
    point.mkdir()
    command = [ZKFS, "127.0.0.1:1", point, "-o", f"auth_file={auth_file}"]
    done = bench.run(command, check=False)
    assert done.returncode == 1
    assert told in done.stderr and PASSWORD not in done.stderr


@pytest.mark.apache_ci
def test_scheme_that_the_ensemble_refuses(bench, server, auth_file):
    auth_file.write_text("nosuchscheme:me\n")
    point = bench.path("mnt")
    point.mkdir()
    command = [ZKFS, server.hosts, point, "-o", f"auth_file={auth_file},mount_timeout=600"]
    done = bench.run(command, check=False)
    assert done.returncode == 32
    assert "refuses this identity" in done.stderr


# ---- the users of this host ----------------------------------------------------------------------

AS_USER = ["setpriv", "--reuid=1234", "--regid=1234", "--clear-groups"]


def test_other_users(bench, new_mount, zk):
    """allow_other with uid=, gid= and umask=: the kernel holds the mode bits against who comes."""
    for folder in (bench.folder, bench.folder.parent):
        folder.chmod(0o755)
    zk.create("/f", b"v")
    closed = new_mount("closed")
    done = bench.run(AS_USER + ["cat", closed / "f"], check=False)
    assert "Permission denied" in done.stderr

    shared = new_mount("shared", options=["allow_other"])
    assert bench.run(AS_USER + ["cat", shared / "f"]).stdout == "v"
    done = bench.run(AS_USER + ["sh", "-c", f"echo x > {shared.path}/f"], check=False)
    assert "Permission denied" in done.stderr and zk.get("/f")[0] == b"v"
    done = bench.run(AS_USER + ["mkdir", shared / "d"], check=False)
    assert "Permission denied" in done.stderr and not zk.exists("/d")

    options = ["allow_other", "uid=1234", "gid=4321", "umask=027"]
    owned = new_mount("owned", options=options)
    told = bench.run(AS_USER + ["stat", "-c", "%u %g %A", owned / "f"]).stdout
    assert told == "1234 4321 -rw-r-----\n"
    bench.run(AS_USER + ["sh", "-c", f"echo x > {owned.path}/f; mkdir {owned.path}/d"])
    assert zk.get("/f")[0] == b"x\n" and zk.exists("/d")
    other = ["setpriv", "--reuid=999", "--regid=999", "--clear-groups", "cat", owned / "f"]
    assert "Permission denied" in bench.run(other, check=False).stderr
    group = ["setpriv", "--reuid=999", "--regid=4321", "--clear-groups", "cat", owned / "f"]
    assert bench.run(group).stdout == "x\n"


def test_events_of_files_that_nobody_may_write(new_mount, zk):
    """The event helper must not be stopped by the mode bits that the kernel checks."""
    zk.create("/f", b"1")
    zk.set_acls("/f", [READ_ONLY])
    zk.create("/g", b"1", acl=[READ_ONLY, BOB])
    mount = new_mount(options=["allow_other", "uid=1234"])
    watcher = mount.watch("", events=["close_write", "delete"])
    assert mode(mount / "f") == mode(mount / "g") == "-r--r--r--"
    zk.delete("/f")
    watcher.wait("f", "DELETE")
    zk.add_auth("digest", f"bob:{PASSWORD}")
    zk.set("/g", b"2")
    watcher.wait("g", "CLOSE_WRITE")


@pytest.mark.parametrize("server_kind", ["zkserver"])
def test_change_during_a_connection_that_was_denied_arrives_on_the_next(bench, new_mount, tap, zk):
    """As when one server sees the host from an address outside an ip ACL. It consumes the watch, and sends no event."""
    bench.expect_log(" WARN +zkc an earlier connection was denied")
    zk.create("/conf", b"")
    zk.set("/conf", b"old")  # the mount asks for the last change that it has seen
    mount = new_mount(hosts=tap.hosts, options=["recheck_time=0"])
    assert mount.read("conf") == b"old"

    def reconnect(acl):
        before = mount.stats()["zkfs_reconnects_total"]
        tap.cut()
        zk.set_acls("/conf", [acl])
        tap.mend()
        wait_for("it has reconnected", lambda: mount.stats()["zkfs_reconnects_total"] > before)
        mount.sync()

    reconnect(make_acl("world", "anyone", write=True, admin=True))
    zk.set("/conf", b"new")
    mount.sync()
    reconnect(make_acl("world", "anyone", all=True))
    wait_for("the change arrives", lambda: mount.read("conf") == b"new")
