# SPDX-License-Identifier: Apache-2.0
"""-o posix: modes, owners and symbolic links (docs/dev/metadata.md)."""
import errno
import os
import stat
import textwrap

import pytest
from kazoo.security import OPEN_ACL_UNSAFE, make_acl

from harness import rawzk as z
from harness.bench import BIN, DROPPED_SAVE
from harness.files import fails_with, rename2
from harness.namespaces import AS_NOBODY
from harness.timeouts import SHORT_TIMEOUT
from harness.waiting import TIMEOUT, wait_for

POSIX = ["posix", "allow_other"]
USER = ["setpriv", "--reuid=1234", "--regid=1234", "--clear-groups"]
RENAME_EXCHANGE = 2


def entry(mode, uid=0, gid=0, link=False):
    return make_acl("digest", f"zkfs1;mode={mode:04o};uid={uid};gid={gid}{';type=link' * link}:-")


def acl(zk, path):
    return zk.get_acls(path)[0]


def shown(path):
    found = os.lstat(path)
    return stat.filemode(found.st_mode), found.st_uid, found.st_gid


def create(path, mode, data=b"secret", flags=os.O_TRUNC):
    descriptor = os.open(path, os.O_CREAT | os.O_WRONLY | flags, mode)
    try:
        os.write(descriptor, data)
    finally:
        os.close(descriptor)


def changes(watcher):
    """The events of changes, without those of opening and closing."""
    return [e for e in watcher.story() if not any(word in e for word in ("OPEN", "CLOSE", "ACCESS"))]


@pytest.fixture(autouse=True)
def open_to_users(bench):
    for folder in (bench.folder, bench.folder.parent):
        folder.chmod(0o755)
    old = os.umask(0o022)
    yield
    os.umask(old)


@pytest.fixture
def here(new_mount):
    return new_mount("here", options=POSIX)


@pytest.fixture
def there(new_mount):
    return new_mount("there", options=POSIX)


# ---- modes and owners ----------------------------------------------------------------------------


@pytest.mark.apache_ci
@pytest.mark.parametrize("flags", [os.O_TRUNC, os.O_EXCL], ids=["deferred", "exclusive"])
def test_file_is_created_with_its_mode(here, there, zk, flags):
    create(here / "f", 0o666, flags=flags)
    create(here / "key", 0o600, flags=flags)
    there.sync()
    assert [shown(m / "f") for m in (here, there)] == [("-rw-r--r--", 0, 0)] * 2
    assert [shown(m / "key") for m in (here, there)] == [("-rw-------", 0, 0)] * 2
    data, found = zk.get("/key")
    assert (data, found.aversion, found.cversion) == (b"secret", 0, 0)
    assert found.version == (3 if flags == os.O_EXCL else 0)
    assert acl(zk, "/key") == [*OPEN_ACL_UNSAFE, entry(0o600)]


def test_kernel_enforces_modes_on_another_mount(bench, here, there):
    bench.sh(
        """mkdir -m 1777 tmp; mkdir -m 2775 team; chgrp 1234 team; mkdir -m 700 closed
           echo a >tmp/roots; echo b >closed/f; echo c >key; chmod 640 key; chgrp 77 key
           install -m 4755 /usr/bin/id id; printf '#!/bin/sh\\necho ran\\n' >hook; chmod +x hook""",
        cwd=here.path,
    )
    there.sync()
    script = """echo x >tmp/mine; rm -f tmp/roots || echo sticky; cat closed/f || echo closed; cat key || echo key
                chmod 777 key || echo owner; ls closed/.zk/ || echo control; echo x >.zk/ephemeral/e || echo maker
                ./hook; ./id -u"""
    done = bench.run([*USER, "sh", "-c", script], cwd=there.path)
    assert done.stdout.split() == ["sticky", "closed", "key", "owner", "control", "maker", "ran", "1234"]
    bench.sh("mkdir team/d; echo x >team/f", cwd=there.path)
    here.sync()
    assert [shown(here / name) for name in ("tmp/mine", "team/d", "team/f", "id")] == [
        ("-rw-r--r--", 1234, 1234),
        ("drwxr-sr-x", 0, 1234),
        ("-rw-r--r--", 0, 1234),
        ("-rwsr-xr-x", 0, 0),
    ]
    os.chown(here / "id", 5, -1)
    assert shown(here / "id") == ("-rwxr-xr-x", 5, 0)


@pytest.mark.parametrize("options", [[], ["page_cache"]], ids=["direct", "page_cache"])
def test_supplementary_group_counts_after_a_remote_chmod(bench, here, new_mount, options):
    there = new_mount("there", options=POSIX + options)
    member = ["setpriv", "--reuid=1234", "--regid=1234", "--groups=50"]
    create(here / "f", 0o644)
    os.chown(here / "f", 0, 50)
    there.sync()
    assert there.read("f") == b"secret"
    for mode in (0o640, 0o600, 0o660):
        os.chmod(here / "f", mode)
        there.sync()
        for user, may_read in ((member, mode != 0o600), (USER, False)):
            done = bench.run([*user, "cat", there / "f"], check=False)
            assert done.stdout == "secret" if may_read else "Permission denied" in done.stderr


@pytest.mark.apache_ci
@pytest.mark.watches
def test_chmod_raises_attrib_and_nothing_else(here, there, zk):
    create(here / "f", 0o644)
    os.mkdir(here / "d")
    os.symlink("f", here / "l")
    there.announces("f", "d", "l")
    before, mtime = zk.get("/f"), os.stat(there / "f").st_mtime_ns
    watcher = there.watch(".")
    os.chmod(here / "f", 0o600)
    os.chmod(here / "d", 0o700)
    os.lchown(here / "l", 7, 8)
    there.sync()
    assert changes(watcher) == ["f:ATTRIB", "d:ATTRIB,ISDIR", "l:ATTRIB"]
    assert [shown(there / name) for name in "fdl"] == [("-rw-------", 0, 0), ("drwx------", 0, 0), ("lrwxrwxrwx", 7, 8)]
    assert (zk.get("/f")[0], zk.get("/f")[1].mzxid, zk.get_children("/f")) == (before[0], before[1].mzxid, [])
    assert os.stat(there / "f").st_mtime_ns == mtime and zk.get("/d")[0] is None


@pytest.mark.parametrize("kind", ["ephemeral", "no children allowed", "root"])
def test_chmod_of_another_clients_znode(here, there, zk, kind):
    grants = [make_acl("world", "anyone", read=True, write=True, admin=True)] if kind != "root" else OPEN_ACL_UNSAFE
    name = "" if kind == "root" else "f"
    if name:
        zk.create("/f", b"v", acl=grants, ephemeral=kind == "ephemeral")
        here.shows("f")
        there.announces("f")
    assert shown(there / name)[0] in ("-rw-r--r--", "drwxr-xr-x")
    os.chmod(here / name, 0o750)
    there.sync()
    assert shown(there / name)[0][1:] == "rwxr-x---"
    assert acl(zk, f"/{name}") == [*grants, entry(0o750)]


@pytest.mark.settings
def test_chmod_fails_if_it_cannot_be_stored(here, zk):
    zk.create("/f", b"v", acl=[make_acl("world", "anyone", read=True, write=True), entry(0o640)])
    here.shows("f")
    fails_with(errno.EACCES, os.chmod, here / "f", 0o600)
    fails_with(errno.EPERM, os.chmod, here / ".zk/data", 0o600)
    assert shown(here / "f")[0] == "-rw-r-----", "a masked entry is still metadata"


@pytest.mark.parametrize("op", [z.SET_ACL, z.MULTI], ids=["setACL", "notification"])
@pytest.mark.parametrize("before", [False, True], ids=["reply", "request"])
def test_chmod_over_a_lost_connection(new_mount, there, tap, op, before):
    here = new_mount("here", hosts=tap.hosts, options=POSIX)
    create(here / "f", 0o644)
    there.announces("f")
    assert shown(there / "f")[0] == "-rw-r--r--"
    lost = tap.lose_answer(op, before=before)
    os.chmod(here / "f", 0o600)
    assert lost.wait(TIMEOUT)
    there.sync()
    assert shown(here / "f")[0] == shown(there / "f")[0] == "-rw-------"


@pytest.mark.settings
@pytest.mark.parametrize("op", [z.SET_ACL, z.MULTI], ids=["setACL", "notification"])
def test_chmod_is_announced_after_an_outage(bench, new_mount, tap, op):
    here = new_mount("here", hosts=tap.hosts, options=[*POSIX, SHORT_TIMEOUT])
    there = new_mount("there", options=[*POSIX, "recheck_time=0"])
    create(here / "f", 0o644)
    there.announces("f")
    assert shown(there / "f")[0] == "-rw-r--r--"
    tap.lose_answer(op, before=op == z.MULTI, then=tap.cut)
    done = bench.run(["chmod", "600", here / "f"], check=False)
    assert (done.returncode == 0) == (op == z.MULTI), done.stderr
    tap.mend()
    wait_for("the new mode", lambda: shown(there / "f")[0] == "-rw-------")


def test_fchmod_does_not_disturb_the_writer(here, zk):
    with open(here / "f", "xb", buffering=0) as file:
        file.write(b"one")
        os.fchmod(file.fileno(), 0o400)
        file.write(b"two")
    assert zk.get("/f")[0] == b"onetwo" and acl(zk, "/f")[-1] == entry(0o400)


def test_znodes_of_the_control_directory(here, zk):
    os.mkdir(here / "d")
    create(here / "d/.zk/sequential/s-", 0o640)
    assert acl(zk, "/d/s-0000000000")[-1] == entry(0o640)
    with open(os.open(here / "d/.zk/ephemeral/e", os.O_CREAT | os.O_WRONLY, 0o600), "wb"):
        assert acl(zk, "/d/e")[-1] == entry(0o600)


# ---- secrets -------------------------------------------------------------------------------------

READER = """
import os, sys
print("ready", flush=True)
while not os.path.exists(sys.argv[2]):
    try:
        with open(sys.argv[1], "rb", buffering=0) as file:
            assert b"secret" not in file.read(100)
    except OSError:
        pass
"""


@pytest.mark.settings
@pytest.mark.threads
@pytest.mark.parametrize("copy", ["f.new", "f.tmp"])
def test_secret_is_never_readable_in_between(bench, here, there, copy):
    stop = bench.path("stop")
    readers = [
        bench.spawn([*USER, "/usr/bin/python3", "-c", READER, mount / name, stop], f"reader-{mount.name}-{name}")
        for mount in (here, there)
        for name in ("f", copy)
    ]
    wait_for("the readers run", lambda: all("ready" in reader.log() for reader in readers))
    for _ in range(40):
        for mode, data in ((0o644, b"public"), (0o600, b"secret")):
            create(here / copy, mode, data)
            os.rename(here / copy, here / "f")
    stop.touch()
    assert [reader.wait() for reader in readers] == [0] * 4, [reader.log() for reader in readers]


@pytest.mark.settings
def test_new_bytes_come_with_their_mode(bench, there, zk):
    """No watch reports the setACL, and the kernel has cached the old mode."""
    zk.create("/f", b"public", acl=[*OPEN_ACL_UNSAFE, entry(0o644)])
    there.shows("f")
    assert bench.run([*USER, "cat", there / "f"]).stdout == "public"
    zk.set_acls("/f", [*OPEN_ACL_UNSAFE, entry(0o600)])
    zk.set("/f", b"secret")
    wait_for("the new bytes", lambda: there.read("f") == b"secret")
    assert "Permission denied" in bench.run([*USER, "cat", there / "f"], check=False).stderr


def test_renamed_secret_is_hidden_from_an_old_descriptor(here, there):
    create(here / "f", 0o644, b"public")
    there.announces("f")
    with open(there / "f", "rb", buffering=0) as old:
        os.chmod(here / "f", 0o600)
        create(here / "f.tmp", 0o600)
        os.rename(here / "f.tmp", here / "f")
        there.sync()
        assert there.read("f") == b"secret" and old.read(100) == b"public"


def test_wider_mode_does_not_expose_truncated_bytes(here, zk):
    create(here / "f", 0o600)
    with open(here / "f", "wb", buffering=0) as file:
        os.fchmod(file.fileno(), 0o644)
        assert zk.get("/f")[0] == b""
        file.write(b"public")
    assert zk.get("/f")[0] == b"public"


def test_secret_does_not_go_into_a_rivals_znode(bench, here, zk):
    bench.expect_log(DROPPED_SAVE)
    descriptor = os.open(here / "f", os.O_CREAT | os.O_WRONLY | os.O_TRUNC, 0o600)
    os.write(descriptor, b"secret")
    zk.create("/f", b"rival")
    fails_with(errno.EACCES, os.close, descriptor)
    here.sync()
    assert zk.get("/f")[0] == b"rival"


def test_scratch_file_and_backup_are_stored_with_their_mode(here, zk):
    create(here / "a.tmp", 0o600)
    create(here / "b", 0o640)
    create(here / "c", 0o644)
    os.rename(here / "b", here / "b~")
    create(here / "b", 0o600)
    os.rename(here / "c", here / "c~")
    os.chmod(here / "c~", 0o400)
    wait_for("they are stored", lambda: zk.exists("/a.tmp") and zk.exists("/b~"))
    modes = [acl(zk, path)[-1] for path in ("/a.tmp", "/b~", "/b", "/c~")]
    assert modes == [entry(0o600), entry(0o640), entry(0o600), entry(0o400)]


def test_rename_keeps_the_grants_and_an_equivalent_znode(here, zk):
    private = [make_acl("ip", "127.0.0.1", all=True)]
    zk.create("/f", b"old", acl=private)
    czxid = zk.exists("/f").czxid
    here.shows("f")
    create(here / "f.tmp", 0o644)
    os.rename(here / "f.tmp", here / "f")
    assert (zk.exists("/f").czxid, acl(zk, "/f")) == (czxid, private)
    create(here / "f.tmp", 0o755)
    os.rename(here / "f.tmp", here / "f")
    assert acl(zk, "/f") == [*private, entry(0o755)]


def test_exchange_and_directory_rename(here, there):
    os.mkdir(here / "d", 0o750)
    create(here / "d/f", 0o600)
    os.symlink("target", here / "d/l")
    rename2(here / "d/f", here / "d/l", RENAME_EXCHANGE)
    os.rename(here / "d", here / "e")
    there.sync()
    for mount in (here, there):
        assert [shown(mount / name)[0] for name in ("e", "e/f", "e/l")] == ["drwxr-x---", "lrwxrwxrwx", "-rw-------"]
        assert (os.readlink(mount / "e/f"), mount.read("e/l")) == ("target", b"secret")


# ---- symbolic links ------------------------------------------------------------------------------


@pytest.mark.apache_ci
@pytest.mark.watches
@pytest.mark.parametrize("old, new", [("link", "link"), ("file", "link"), ("link", "file")])
def test_events_of_links(here, there, old, new):
    make = {"link": os.symlink, "file": lambda text, path: create(path, 0o644, text.encode())}
    watcher = there.watch(".")

    def events():
        there.sync()
        found = [e for e in changes(watcher) if "MODIFY" not in e or "link" == old == new]
        watcher.events.clear()
        return found

    make[old]("v1", here / "current")
    assert events() == ["current:CREATE"]
    make[new]("v2", here / "new")
    assert events() == ["new:CREATE"]
    os.rename(here / "new", here / "current")
    assert events() == ["new:MOVED_FROM", "current:MOVED_TO"]
    assert (os.readlink(there / "current") if new == "link" else there.read("current").decode()) == "v2"
    os.unlink(here / "current")
    assert events() == ["current:DELETE"]


FOLLOWER = """
import os, sys
print("ready", flush=True)
while not os.path.exists(sys.argv[2]):
    with open(sys.argv[1], "rb") as file:
        assert file.read() in (b"v0", b"v1")
"""


@pytest.mark.settings
@pytest.mark.threads
@pytest.mark.parametrize("owners", [(0, 0), (1, 2)], ids=["one owner", "two owners"])
def test_swapping_a_link_is_atomic(bench, here, there, owners):
    for version in ("v0", "v1"):
        os.mkdir(here / version)
        create(here / version / "f", 0o644, version.encode())
    os.symlink("v1", here / "current")
    there.announces("current/f", "v0/f")
    stop = bench.path("stop")
    readers = [
        bench.spawn(["/usr/bin/python3", "-c", FOLLOWER, mount / "current/f", stop], f"reader-{mount.name}")
        for mount in (here, there)
    ]
    wait_for("the readers run", lambda: all("ready" in reader.log() for reader in readers))
    for number in range(100):
        os.symlink(f"v{number % 2}", here / "new")
        os.lchown(here / "new", owners[number % 2], -1)
        os.rename(here / "new", here / "current")
    stop.touch()
    assert [reader.wait() for reader in readers] == [0, 0], [reader.log() for reader in readers]
    there.sync()
    assert os.readlink(there / "current") == "v1"


def test_link_is_a_znode_whose_data_is_the_target(here, there, zk):
    target = "../" + "x" * 4000
    os.symlink(target, here / ".#lock")
    assert zk.get("/.#lock")[0] == target.encode() and acl(zk, "/.#lock")[-1] == entry(0o777, link=True)
    there.sync()
    assert [e.is_symlink() for e in os.scandir(there.path) if e.name == ".#lock"] == [True]
    assert os.lstat(there / ".#lock").st_size == len(target) and os.readlink(there / ".#lock") == target
    for data in (b"", b"a\0b", b"x" * 5000):
        zk.set("/.#lock", data)
        there.sync()
        fails_with(errno.EIO, os.readlink, there / ".#lock")


def test_ordinary_users_mount_gets_events_in_roots_directory(bench, server, here):
    os.mkdir(here / "d", 0o755)
    create(here / "d/f", 0o644)
    home = bench.path("home")
    home.mkdir(mode=0o777)
    home.chmod(0o777)
    bench.run(["cp", BIN / "zkfs", home])
    script = f"""
        cd {home} && mkdir mnt && ./zkfs {server.hosts} mnt -o posix || exit
        trap 'fusermount3 -u mnt' EXIT
        inotifywait -m --format '%f %e' -e attrib,create mnt/d >events 2>errors &
        until [ -e stop ]; do sleep 0.02; done; kill $!; wait"""
    user = bench.spawn([*AS_NOBODY, bench.path("fuse"), textwrap.dedent(script)], "user")
    wait_for("the watch", lambda: (home / "errors").exists() and "established" in (home / "errors").read_text())
    os.chmod(here / "d/f", 0o444)
    os.symlink("f", here / "d/l")
    wait_for("the events", lambda: (home / "events").read_text() == "f ATTRIB\nl CREATE\n")
    (home / "stop").touch()
    user.wait()


# ---- other clients and mounts --------------------------------------------------------------------


@pytest.mark.settings
@pytest.mark.parametrize(
    "entries",
    [
        [make_acl("digest", "zkfs1;mode=0999;uid=0;gid=0:-")],
        [make_acl("digest", "zkfs2;mode=0644;uid=0;gid=0:-")],
        [entry(0o644), entry(0o666)],
    ],
    ids=["malformed", "later version", "two entries"],
)
def test_invalid_metadata_grants_nothing(bench, here, zk, entries):
    bench.expect_log("cannot parse the metadata path=/f")
    zk.create("/f", b"v", acl=OPEN_ACL_UNSAFE + entries)
    here.shows("f")
    assert shown(here / "f") == ("----------", 0, 0)
    assert "Permission denied" in bench.run([*USER, "cat", here / "f"], check=False).stderr
    zk.set("/f", b"w")
    here.sync()
    wait_for("one warning", lambda: here.process.log().count("cannot parse the metadata") == 1)
    os.chmod(here / "f", 0o640)
    assert acl(zk, "/f") == [*OPEN_ACL_UNSAFE, entry(0o640)]


def test_acl_attribute_does_not_touch_the_metadata(here, zk):
    create(here / "f", 0o640)
    assert os.getxattr(here / "f", "user.zk.acl") == b"world:anyone:cdrwa\n"
    os.setxattr(here / "f", "user.zk.acl", b"ip:127.0.0.1:cdrwa\ndigest:zkfs1;mode=4777;uid=0;gid=0:-:")
    assert acl(zk, "/f") == [make_acl("ip", "127.0.0.1", all=True), entry(0o640)]


def test_mount_without_the_option_preserves_metadata(bench, here, mount, zk):
    for name in "abcd":
        create(here / name, 0o600)
    create(here / "public", 0o644)
    os.mkdir(here / "dir", 0o700)
    os.symlink("a", here / "dir/l")
    mount.sync()
    assert shown(mount / "a")[0] == "-rw-------" and mount.read("dir/l") == b"a"
    fails_with(errno.EPERM, os.symlink, "a", mount / "l")
    bench.run(["sed", "-i", "s/e/E/", mount / "a"])
    os.setxattr(mount / "b", "user.zk.acl", b"ip:127.0.0.1:cdrwa")
    os.rename(mount / "c", mount / "moved")
    os.rename(mount / "d", mount / "public")
    os.rename(mount / "dir", mount / "dir2")
    assert [acl(zk, f"/{name}")[-1] for name in ("a", "b", "moved", "public")] == [entry(0o600)] * 4
    assert acl(zk, "/dir2")[-1] == entry(0o700) and acl(zk, "/dir2/l")[-1] == entry(0o777, link=True)
