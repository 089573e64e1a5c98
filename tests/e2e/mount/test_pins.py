# SPDX-License-Identifier: Apache-2.0
"""The znodes that keep ACLs with metadata in use, for Apache's snapshots (docs/dev/metadata.md)."""
import errno
import os

import pytest
from kazoo.security import OPEN_ACL_UNSAFE, READ_ACL_UNSAFE, make_acl, make_digest_acl

from harness.bench import ZKCLI, ZKSERVER
from harness.files import fails_with
from harness.servers import SUPER
from harness.waiting import wait_for

ROOT = "/zookeeper/zkfs"

pytestmark = pytest.mark.own_server()


def entry(mode, uid=0):
    return make_acl("digest", f"zkfs1;mode={mode:04o};uid={uid};gid=0:-")


def create(path, mode, data=b"x"):
    with open(path, "wb", opener=lambda name, flags: os.open(name, flags, mode)) as file:
        file.write(data)


@pytest.fixture
def pinned(server):
    """pinned(acl): the zxid at which the ACL was pinned, or None."""
    admin = server.client(auth_data=[("digest", SUPER)])

    def find(acl):
        names = admin.get_children(ROOT) if admin.exists(ROOT) else []
        pins = [admin.get_acls_async(f"{ROOT}/{name}") for name in names]
        return min((stat.czxid for found, stat in (pin.get() for pin in pins) if found == acl), default=None)

    return find


@pytest.mark.apache_ci
def test_acl_is_pinned_before_its_first_use_outside_the_chroot(bench, server, zk, new_mount, pinned):
    zk.create("/app", None)
    login = bench.path("login")
    login.write_text("digest:bob:secret\n")
    login.chmod(0o600)
    bob = make_digest_acl("bob", "secret", all=True)
    zk.add_auth("digest", "bob:secret")
    mount = new_mount(hosts=f"{server.hosts}/app", options=["posix", f"auth_file={login}", "acl=auth::cdrwa"])
    wait_for("the common modes", lambda: pinned([bob, entry(0o600)]))

    create(mount / "file", 0o604)
    (mount / "dir").mkdir(0o701)
    for name, mode in (("file", 0o604), ("dir", 0o701)):
        assert pinned([bob, entry(mode)]) < zk.exists(f"/app/{name}").czxid
    os.chown(mount / "file", 7, 0)
    assert pinned([bob, entry(0o604, 7)]) < zk.exists("/app/file").pzxid
    wait_for("the new owner's common modes", lambda: pinned([bob, entry(0o640, 7)]))
    assert sorted(zk.get_children("/app")) == ["dir", "file"]

    mount.sync()  # the pins of the other common modes may still be on their way
    before = server.zxid()
    create(mount / "second", 0o604)
    assert server.zxid() == before + 1


def test_acl_that_was_read_is_pinned_before_its_last_znode_goes(zk, new_mount, pinned):
    acl = [*OPEN_ACL_UNSAFE, entry(0o604, 9)]
    zk.create("/key", b"x", acl=acl)
    mount = new_mount(options=["posix"])
    assert mount.read("key") == b"x" and not pinned(acl)
    os.unlink(mount / "key")
    assert pinned(acl) < zk.exists("/").pzxid


def test_only_writable_posix_mounts_pin_and_all_hide_the_pins(zk, new_mount):
    plain = new_mount("plain")
    create(plain / "f", 0o600)
    assert new_mount("reader", options=["posix", "ro"]).read("f") == b"x"
    assert not zk.exists(ROOT)
    mount = new_mount(options=["posix"])
    assert zk.get_children(ROOT) and os.listdir(mount / ROOT[1:]) == []


def test_zkcli_pins_and_leaves_pins_alone(bench, server, zk, pinned):
    def zkcli(*words, stdin=""):
        return bench.run([ZKCLI, "-server", server.hosts, *words], stdin=stdin, check="-dryrun" not in words).stdout

    zk.create("/a/key", b"x", acl=[*OPEN_ACL_UNSAFE, entry(0o600)], makepath=True)
    export = zkcli("export", "/a")
    assert "/b/key" in zkcli("import", "-dryrun", "/b", stdin=export.replace("0600", "0601"))
    assert not zk.exists(ROOT)
    zkcli("import", "/b", stdin=export.replace("0600", "0601"))
    zkcli("cp", "-r", "/a", "/c")
    zkcli("setAcl", "-R", "/c", "world:anyone:ra")
    assert pinned([*OPEN_ACL_UNSAFE, entry(0o601)]) < zk.exists("/b").czxid
    assert pinned([*OPEN_ACL_UNSAFE, entry(0o600)]) < zk.exists("/c").czxid
    assert pinned([make_acl("world", "anyone", read=True, admin=True), entry(0o600)])
    assert f"{ROOT}/" not in zkcli("ls", "-R", "/")
    exports = [zkcli("export", top) for top in ("/", "/zookeeper")]
    if server.kind == "zkserver":
        exports.append(bench.run([ZKSERVER, "export", "/zookeeper", server.config]).stdout)
    assert all('"end":true' in text and '/zkfs"' not in text for text in exports)


def test_refused_pins_are_reported_once(bench, zk, new_mount):
    zk.create("/d", None)
    for closed in "/zookeeper", "/":
        zk.set_acls(closed, READ_ACL_UNSAFE)
    bench.expect_log("cannot pin ACLs")
    mount = new_mount(options=["posix"])
    for mode in (0o604, 0o605):
        create(mount / f"d/{mode:o}", mode)
        assert zk.get(f"/d/{mode:o}")[0] == b"x"
    wait_for("the warning", lambda: "cannot pin ACLs" in mount.process.log())
    mount.sync()
    assert mount.process.log().count("cannot pin ACLs") == 1


def test_pins_go_into_the_top_directory_if_zookeeper_is_closed(server, zk, new_mount):
    zk.create("/app", None)
    zk.set_acls("/zookeeper", READ_ACL_UNSAFE)
    mount = new_mount(hosts=f"{server.hosts}/app")
    mount.write("f", b"x")
    os.chmod(mount / "f", 0o600)
    (pin,) = wait_for("the pin", lambda: set(zk.get_children("/app")) - {"f"})
    assert zk.get_acls(f"/app/{pin}")[0] == zk.get_acls("/app/f")[0] and os.listdir(mount.path) == ["f"]


@pytest.mark.own_server(DigestAuthenticationProvider__enabled="false")
def test_servers_without_the_digest_scheme_fail_each_create(bench, server, zk, new_mount):
    bench.expect_log("the servers refuse the ACL of new files", "connection lost", "cannot connect")
    mount = new_mount(options=["posix"])
    assert "DigestAuthenticationProvider.enabled" in mount.process.log()
    for name in ("file", "scratch.tmp"):
        fails_with(errno.EINVAL, os.open, mount / name, os.O_CREAT | os.O_WRONLY | os.O_TRUNC)
    fails_with(errno.EINVAL, os.mkdir, mount / "dir")
    fails_with(errno.EINVAL, os.chmod, mount.path, 0o700)
    assert zk.get_children("/") == ["zookeeper"]

    server.settings["DigestAuthenticationProvider.enabled"] = "true"
    server.write_config()
    server.restart()
    wait_for("a create", lambda: create(mount / "file", 0o600) is None, ignoring=(errno.EINVAL,))


@pytest.mark.apache
@pytest.mark.apache_versions
@pytest.mark.parametrize("server_kind", ["apache"])
@pytest.mark.own_server(snapCount=400, snapshot__compression__method="gz")
@pytest.mark.parametrize("mode", [0o600, 0o604], ids=["pinned", "first use"])
def test_apache_restarts_after_keys_were_replaced_during_a_snapshot(bench, server, zk, new_mount, mode):
    """After a first use it does so only by the manual's recipe: move the newest snapshot away."""

    def snapshots():
        return sorted((server.data / "version-2").glob("snapshot.*"), key=lambda path: int(path.name.split(".")[1], 16))

    def are_written():
        return server.process.log().count("Snapshot taken") == len(snapshots())

    mount = new_mount(options=["posix"])
    bench.sh("mkdir a b; echo old >b/one; echo old >b/two", cwd=mount.path)
    for number in range(40):  # compressing these takes over a second, and /a is written before /b
        zk.create(f"/a/{number}", os.urandom(1_000_000))
    count = len(snapshots())
    while len(snapshots()) == count:
        zk.set("/a", b"")
    wait_for("the table of ACLs", lambda: snapshots()[-1].stat().st_size > 100_000)
    for name in ("one", "two"):
        os.unlink(mount / "b" / name)
        create(mount / "b" / name, mode, b"new")
    assert snapshots()[-1].stat().st_size < 39_000_000, "the snapshot was faster than the test"
    wait_for("the snapshot", are_written)
    zk.create("/last", b"")
    mount.close()
    server.stop()

    if mode == 0o604:
        failed = bench.run(server.command(), check=False)
        assert failed.returncode != 0 and "Failed to fetch acls" in failed.stdout + failed.stderr
        snapshots()[-1].rename(bench.path("damaged"))
    zk = server.start().client()
    assert sorted(zk.get_children("/")) == ["a", "b", "last", "zookeeper"] and len(zk.get_children("/a")) == 40
    for name in ("one", "two"):
        assert zk.get(f"/b/{name}")[0] == b"new"
        assert zk.get_acls(f"/b/{name}")[0] == [*OPEN_ACL_UNSAFE, entry(mode)]


def test_pins_of_other_logins_are_removed(bench, server, zk, new_mount):
    login = bench.path("login")
    login.write_text("digest:bob:secret\n")
    login.chmod(0o600)
    mount = new_mount(options=["posix", f"auth_file={login}", "acl=auth::cdrwa"])
    mount.write("f", b"v")
    mount.unmount()
    assert zk.get_children(ROOT)
    bench.run([ZKCLI, "-server", server.hosts, "deleteall", ROOT])
    assert not zk.exists(ROOT)


def test_pins_stay_out_of_the_top_directory_if_their_own_is_open(server, zk, new_mount):
    zk.create("/app", None)
    zk.create("/zookeeper/zkfs", None)
    zk.set_acls("/zookeeper", READ_ACL_UNSAFE)
    mount = new_mount(hosts=f"{server.hosts}/app")
    mount.write("f", b"x")
    for mode in 0o600, 0o400:
        os.chmod(mount / "f", mode)
    assert zk.get_children("/app") == ["f"] and len(zk.get_children("/zookeeper/zkfs")) == 2
