# SPDX-License-Identifier: Apache-2.0
"""Trees that applications have created: long names, parents with data, sequence counters, ephemerals, foreign ACLs."""
import errno
import fcntl
import os

import pytest
from kazoo.security import OPEN_ACL_UNSAFE, make_acl, make_digest_acl

from harness.bench import ZKFS
from harness.files import fails_with
from harness.sasl import DIGEST, section, server_of
from harness.waiting import wait_for

pytestmark = [pytest.mark.watches, pytest.mark.apache_ci]

DATA = "user.zk.data"
SPECIAL_ACL = OPEN_ACL_UNSAFE + [make_acl("ip", "10.0.0.1", read=True)]
MASKED_ACL = b"digest:app:x:cdrwa\nworld:anyone:r\n"


def create(zk, *znodes):
    for path, data in znodes:
        zk.create(path, data)


def provider(number, size):
    """The names differ only at their ends."""
    return "dubbo%3A%2F%2F10.0.0.7%3A20880%2F".ljust(size - 1, "x") + str(number)


# ---- long names ------------------------------------------------------------------------------------------------------------


@pytest.mark.old_kernel
@pytest.mark.parametrize("size", [300, 1024, 1025, 5000])
def test_dubbo_providers_are_listed_read_watched_and_removed(new_mount, zk, size):
    names = [provider(number, size) for number in range(3)]
    create(zk, ("/p", None), ("/p/short", b""), (f"/p/{names[0]}", b"0"), (f"/p/{names[1]}", b"1"))
    mount = new_mount()
    shown = {os.getxattr(entry, "user.zk.path").decode()[3:]: entry.name for entry in os.scandir(mount / "p")}
    assert shown.keys() == {"short", *names[:2]}
    assert (shown[names[0]] == names[0]) == (size <= 1024)
    fresh = new_mount("fresh")
    assert [fresh.read(f"p/{shown[name]}") for name in names[:2]] == [b"0", b"1"]

    watcher = fresh.watch("p", events=["create", "delete", "close_write"])
    zk.create(f"/p/{names[2]}", b"2")
    fresh.sync()
    (new,) = set(os.listdir(fresh / "p")) - set(shown.values())
    zk.delete(f"/p/{names[2]}")
    zk.set(f"/p/{names[0]}", b"changed")
    fresh.sync()
    seen = {(event.path, flag) for event in watcher.events for flag in event.flags}
    assert {(f"p/{new}", "CREATE"), (f"p/{new}", "DELETE"), (f"p/{shown[names[0]]}", "CLOSE_WRITE")} <= seen
    assert not (fresh / "p" / new).exists()

    os.unlink(fresh / "p" / shown[names[0]])
    os.rename(fresh / "p" / shown[names[1]], fresh / "p/renamed")
    assert sorted(zk.get_children("/p")) == ["renamed", "short"]


def test_alias_of_a_directory_leads_to_its_children_and_cannot_be_copied(new_mount, zk):
    name = provider(0, 2000)
    create(zk, ("/p", None), ("/q", None), (f"/p/{name}", None), (f"/p/{name}/f", b"old"))
    mount = new_mount()
    (alias,) = os.listdir(mount / "p")
    mount.write(f"p/{alias}/f", b"new")
    assert zk.get(f"/p/{name}/f")[0] == b"new"
    fails_with(errno.EINVAL, os.mkdir, mount / "q" / alias)
    fails_with(errno.ENAMETOOLONG, os.stat, mount / "p" / name)


# ---- file or directory -----------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("data", [b"", b"10.0.0.7"])
def test_dirs_shows_the_first_instance_of_a_service(new_mount, zk, data):
    create(zk, ("/a", None), ("/a/providers", data), ("/a/other", data))
    mount = new_mount(options=["dirs=/unused:/*/providers"])
    assert (mount / "a/providers").is_dir() and (mount / "a/other").is_file()
    watcher = mount.watch("a/providers", events=["create"])
    zk.create("/a/providers/one", b"")
    mount.sync()
    assert [event.path for event in watcher.events] == ["a/providers/one"]
    (mount / "b").mkdir()
    fails_with(errno.EISDIR, mount.write, "b/providers", b"x")
    fails_with(errno.EISDIR, os.rename, mount / "a/other", mount / "b/providers")


def test_file_with_data_gets_its_first_child(new_mount, zk):
    create(zk, *[(f"/c{i}", b"10.0.0.7") for i in range(20)])
    mount = new_mount()
    for i in range(20):
        os.setxattr(mount / f"c{i}", "user.zk.kind", b"directory")
        os.mkdir(mount / f"c{i}/rule")
        assert zk.get_children(f"/c{i}") == ["rule"] and zk.get(f"/c{i}")[0] == b"10.0.0.7"


@pytest.mark.parametrize("data", [b"", b"8080"])
def test_znode_that_is_created_and_then_set_is_a_file(mount, zk, data):
    zk.create("/port", None)
    mount.announces("port")
    assert os.listdir(mount / "port") == []
    zk.set("/port", data)
    mount.sync()
    assert mount.read("port") == data


# ---- a parent's data -------------------------------------------------------------------------------------------------------


def test_data_attribute_keeps_null_and_empty_apart(new_mount, zk):
    values = {"null": None, "empty": b"", "binary": b"\0\xff"}
    for name, data in values.items():
        create(zk, (f"/{name}", data), (f"/{name}/child", b"c"))
    mount = new_mount()
    assert [DATA in os.listxattr(mount / name) for name in (*values, "binary/child")] == [False, True, True, False]
    fails_with(errno.ENODATA, os.getxattr, mount / "null", DATA)
    assert [os.getxattr(mount / name, DATA) for name in ("empty", "binary")] == [b"", b"\0\xff"]

    os.setxattr(mount / "binary", DATA, b"\0\xff")
    os.removexattr(mount / "binary", DATA)
    assert zk.exists("/binary").version == 0, "neither is a change"
    os.setxattr(mount / "null", DATA, b"")
    assert zk.get("/null")[0] == b""
    fails_with(errno.ENOTDIR, os.setxattr, mount / "binary/child", DATA, b"x")


def test_dir_data_lists_the_data_as_a_file(bench, new_mount, zk):
    large = b"x" * 70_000
    create(zk, ("/t", large), ("/t/none", None), ("/t/own", b"hidden"), ("/t/own/_data", b"child"))
    plain, mount = new_mount("plain"), new_mount(options=["dir_data=_data"])
    assert sorted(os.listdir(plain / "t")) == ["none", "own"]
    bench.expect_log("cannot read user.zk.data path=/t")
    fails_with(errno.E2BIG, os.getxattr, plain / "t", DATA)
    assert [sorted(os.listdir(mount / d)) for d in ("t", "t/none", "t/own")] == [["_data", "none", "own"], [], ["_data"]]
    assert mount.read("t/_data") == large and mount.read("t/own/_data") == b"child"

    watcher = mount.watch("t", events=["modify"])
    zk.set("/t", b"replicas")
    mount.sync()
    assert "t/_data" in [event.path for event in watcher.events] and mount.read("t/_data") == b"replicas"
    bench.sh(f"cd {mount.path} && echo edited > new && mv new t/_data && echo first > t/none/_data")
    assert [zk.get(path)[0] for path in ("/t", "/t/none")] == [b"edited\n", b"first\n"]
    assert zk.get_children("/t/none") == []
    bench.run(["rm", "-r", mount / "t"])
    assert zk.exists("/t") is None


# ---- renames ---------------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    "path, arguments, error, cause",
    [
        ("/d/z/plain", {}, errno.EXDEV, ""),
        ("/d/z/data/child", {"makepath": True}, errno.EFBIG, "a copy would lose the data of /d/z/data"),
        ("/d/z/acl", {"acl": SPECIAL_ACL}, errno.EFBIG, "a copy would lose the ACL of /d/z/acl"),
        ("/d/z/n-", {"sequence": True}, errno.EFBIG, "a copy would reset the sequence counter of /d/z"),
        ("/d/z/" + "x" * 1025, {}, errno.EFBIG, "a copy would lose the name of /d/z/xxx"),
        ("/d/z/owned", {"ephemeral": True}, errno.EPERM, "it contains the ephemeral /d/z/owned"),
    ],
    ids=["plain", "data", "acl", "sequential", "alias", "ephemeral"],
)
def test_large_rename_is_exdev_only_if_a_copy_loses_nothing(new_mount, zk, path, arguments, error, cause):
    create(zk, ("/d", None), ("/d/z", None), *[(f"/d/{i}", b"x" * 4000) for i in range(5)])
    zk.create(path, b"", **arguments)
    if zk.exists("/d/z/data"):
        zk.set("/d/z/data", b"replicas")
    mount = new_mount(options=["max_data=8192"])
    fails_with(error, os.rename, mount / "d", mount / "e")
    assert cause in mount.process.log() and zk.exists("/e") is None


def test_rename_carries_all_sequence_counters(new_mount, zk):
    create(zk, ("/t", None), ("/t/log", None), ("/t/drained", b""))
    for queue, left in (("/t/log", 1), ("/t/drained", 0)):
        for name in [zk.create(f"{queue}/n-", sequence=True) for _ in range(5)][left:]:
            zk.delete(name)
    mount = new_mount()
    os.rename(mount / "t", mount / "u")
    assert [zk.create(f"/u/{queue}/n-", sequence=True)[-10:] for queue in ("log", "drained")] == ["0000000005"] * 2
    assert sorted(zk.get_children("/u/log")) == ["n-0000000000", "n-0000000005"]


# ---- restores --------------------------------------------------------------------------------------------------------------


LOCAL = make_acl("ip", "127.0.0.1", all=True)


@pytest.mark.parametrize("entry", [
    *(make_digest_acl(user, "pw", read=True) for user in ("hello world", "a,ip", " padded", "two\nworld", "100%41")),
    make_acl("sasl", "a,b", read=True), make_acl("sasl", "a:r\nworld:anyone", read=True), make_acl("sasl", '"quoted" ', read=True),
], ids=lambda entry: repr(entry.id.id[:12]))
@pytest.mark.parametrize("server_kind", ["zkserver"])
def test_copy_keeps_an_acl_with_any_id(bench, new_server, new_mount, entry):
    jaas = bench.path("jaas.conf")
    jaas.write_text(section("Server", DIGEST, user_bob="secret"))
    server = server_of(new_server, "zkserver", jaas).start()
    zk = server.client()
    zk.create("/f", b"secret", acl=[LOCAL, entry])
    mount = new_mount(hosts=server.hosts)
    bench.run(["cp", "-a", mount / "f", mount / "copy"])
    assert zk.get_acls("/copy")[0] == [LOCAL, entry]


def test_copy_of_an_acl_that_no_attribute_holds_is_never_more_open(bench, mount, zk):
    bench.expect_log("cannot copy an ACL of more than 64 KiB")
    bench.expect_log("path=/copy.*cause=")
    acl = [LOCAL, *(make_digest_acl(f"service-{number}", "pw", read=True) for number in range(1400))]
    zk.create("/f", b"secret", acl=acl)
    zk.create("/d", None, acl=acl)
    assert bench.run(["cp", "-a", mount / "f", mount / "copy"], check=False).returncode == 1
    assert bench.run(["rsync", "-aX", mount / "f", mount / "synced"], check=False).returncode == 23
    bench.run(["cp", "-a", mount / "d", mount / "directory"])
    for path in "/copy", "/synced", "/directory":
        copied = zk.get_acls(path)[0]
        assert len(copied) > 1000 and copied == acl[:len(copied)], path
    fails_with(errno.E2BIG, os.setxattr, mount / "f", "user.zk.acl", os.getxattr(mount / "f", "user.zk.acl"))
    assert zk.get_acls("/f")[0] == acl


def test_masked_acl_is_never_written(bench, mount, zk):
    bench.expect_log("cannot set a masked ACL")
    create(zk, ("/d", None), ("/d/f", b"v"))
    mount.shows("d/f")
    fails_with(errno.EINVAL, os.setxattr, mount / "d/f", "user.zk.acl", MASKED_ACL)
    fails_with(errno.EINVAL, mount.write, "d/.zk/acl", MASKED_ACL)
    with open(mount / "d/copy.tmp", "wb") as scratch:
        fails_with(errno.EINVAL, os.setxattr, scratch.fileno(), "user.zk.acl", MASKED_ACL)
    os.rename(mount / "d/copy.tmp", mount / "d/copy")
    assert [zk.get_acls(path)[0] for path in ("/d", "/d/f", "/d/copy")] == [OPEN_ACL_UNSAFE] * 3


def test_restore_of_an_ephemeral_fails(bench, mount):
    bench.expect_log("cannot set user.zk.ephemeralOwner path=/leader")
    mount.write("leader", b"a")
    os.setxattr(mount / "leader", "user.zk.ephemeralOwner", b"0x0")
    fails_with(errno.EPERM, os.setxattr, mount / "leader", "user.zk.ephemeralOwner", b"0x100000a")
    assert "cannot set user.zk.ephemeralOwner" in mount.process.log()


@pytest.mark.parametrize("program", ["install", "mv", "cp --remove-destination"])
def test_replaced_ephemeral_stays_ephemeral(bench, mount, zk, program):
    zk.create("/member", b"old", ephemeral=True)
    zk.create("/fixed", b"old", ephemeral=True, acl=[make_acl("world", "anyone", read=True)])
    mount.shows("member", "fixed")
    with open(mount / ".zk/ephemeral/own", "wb", buffering=0) as own:
        own.write(b"old")
        for name, succeeds in (("member", True), ("fixed", False), ("own", False)):
            bench.path("new").write_text("new")
            done = bench.run([*program.split(), bench.path("new"), mount / name], check=False)
            data, stat = zk.get(f"/{name}")
            assert (done.returncode == 0, data) == (succeeds, b"new" if succeeds else b"old") and stat.ephemeralOwner


# ---- locks -----------------------------------------------------------------------------------------------------------------


def test_lock_dir_keeps_queues_out_of_the_directory(new_mount, zk):
    create(zk, ("/members", b""), ("/members/pg1", b"host"))
    one, two = [new_mount(name, options=["lock_dir=/zkfs/locks"]) for name in ("one", "two")]
    with open(one / "members/pg1") as held, open(two / "members/pg1") as other:
        fcntl.flock(held, fcntl.LOCK_EX)
        fails_with(errno.EWOULDBLOCK, fcntl.flock, other, fcntl.LOCK_SH | fcntl.LOCK_NB)
        assert zk.get_children("/zkfs/locks") == [".zklock.members%2Fpg1"]
    wait_for("the queue is removed", lambda: zk.get_children("/zkfs/locks") == [])
    assert zk.exists("/members").cversion == 1


def test_lock_dir_that_cannot_be_created(bench, new_mount, zk):
    bench.expect_log("lock_dir=/closed/locks does not exist")
    zk.create("/closed", acl=[make_acl("world", "anyone", read=True)])
    zk.create("/f")
    with open(new_mount(options=["lock_dir=/closed/locks"]) / "f") as file:
        fails_with(errno.ENOLCK, fcntl.flock, file, fcntl.LOCK_EX)


def test_last_holder_removes_the_queue_unless_kazoo_made_it(new_mount, zk):
    create(zk, ("/ours", b""), ("/shared", b""))
    mount = new_mount()
    with zk.Lock("/.zklock.shared"):
        pass
    for name in ("ours", "shared"):
        with open(mount / name) as file:
            fcntl.flock(file, fcntl.LOCK_SH)
            fcntl.flock(file, fcntl.LOCK_UN)
    mount.sync()
    assert [name for name in zk.get_children("/") if "lock" in name] == [".zklock.shared"]


@pytest.mark.parametrize("option", ["dirs=a/b", "dirs=/a:", "dirs=/a/", "lock_dir=/", "lock_dir=locks", "dir_data=a/b", "dir_data=.zk"])
def test_bad_option_is_refused(bench, option):
    done = bench.run([ZKFS, "localhost:1", bench.folder, "-o", option], check=False)
    assert done.returncode != 0 and f"{option}: expected" in done.stderr


def test_name_max_keeps_events_within_an_ordinary_buffer(new_mount, zk):
    mount = new_mount(options=["name_max=255"])
    watcher = mount.watch(".")
    for name in ("k" * 255, "n" * 256, "next"):
        zk.create(f"/{name}", b"value")
    watcher.wait("next", "CREATE")
    kept, following, alias = sorted(set(os.listdir(mount.path)) - {"zookeeper"})
    assert (kept, following, len(os.fsencode(alias))) == ("k" * 255, "next", 255)
    watcher.wait(alias, "CREATE")
    assert mount.read(alias) == b"value" and os.statvfs(mount.path).f_namemax == 255
    fails_with(errno.ENAMETOOLONG, mount.write, "m" * 256, b"")
