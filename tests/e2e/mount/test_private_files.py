# SPDX-License-Identifier: Apache-2.0
"""Private modes on mounts without -o posix (docs/mount/security.md)."""
import errno
import os
import re
import stat
import subprocess
import sys
import time

import pytest
from kazoo.security import OPEN_ACL_UNSAFE, make_acl

from harness.bench import REPO
from harness.collection import Site, paths
from harness.ctl import ZKFSCTL
from harness.files import fails_with
from harness.latency import Relay
from harness.takeover import PATIENT
from harness.waiting import wait_for

GROUP = 900
SHARED = ["allow_other", "umask=000"]


def as_user(uid, group=None):
    return ["setpriv", f"--reuid={uid}", f"--regid={uid}", f"--groups={group}" if group else "--clear-groups"]


@pytest.fixture(autouse=True)
def open_to_users(bench):
    for folder in (bench.folder, bench.folder.parent):
        folder.chmod(0o755)


@pytest.fixture
def shell(bench):
    """$KEY is a local file of mode 0600, and $TEXT one of mode 0644."""
    for name, mode in ("secret", 0o600), ("text", 0o644):
        bench.path(name).write_text(name)
        bench.path(name).chmod(mode)
    env = {"KEY": str(bench.path("secret")), "TEXT": str(bench.path("text")), "ZKFSCTL": str(ZKFSCTL)}
    return lambda mount, script, user=(): bench.run([*user, "sh", "-ec", f"umask 022; cd {mount.path}; {script}"], env=env)


@pytest.fixture
def reads(bench):
    def read(mount, name, user=as_user(1001)):
        mount.sync()
        return bench.run([*user, "cat", mount / name], check=False).stdout

    return read


def stored(zk, path):
    """Returns the stored mode, uid and gid, or None."""
    found = [re.match(r"zkfs1;mode=(\d+);uid=(\d+);gid=(\d+)", entry.id.id) for entry in zk.get_acls(path)[0] if not entry.perms]
    return (int(found[0][1], 8), int(found[0][2]), int(found[0][3])) if found else None


# ---- who can read -------------------------------------------------------------------------------


def options_of_the_collection(tmp_path):
    site = Site(tmp_path)
    site.deploy()
    texts = [text for (host, path), text in site.contents.items() if path.startswith(paths.CLIENT_DIRECTORY) and path.endswith(".conf")]
    lines = [re.search(r"^ZKFS_OPTIONS=(.*)", text, re.M)[1].split(",") for text in texts]
    assert len(lines) == 2
    return [[option for option in line if not re.match("auth_file=|tls|acl=|cache_", option)] for line in lines]


def options_of_the_chart(_):
    template = (REPO / "examples/kubernetes/chart/templates/zkfs.yaml").read_text()
    unconditional = re.search(r"^ +- /run/zkfs/tree\n((?: +- .*\n)+)", template, re.M)[1]
    return [[option for option in re.findall(r"- (.*)", unconditional) if not option.startswith("cache_dir=")]] * 2


@pytest.mark.parametrize("find_options", [options_of_the_collection, options_of_the_chart], ids=["collection", "chart"])
def test_default_deployment_keeps_a_key_from_the_users_of_another_host(tmp_path, new_mount, shell, reads, find_options):
    """The mounts have no login here, so publish needs --expose for the open ACL."""
    here, there = (new_mount(name, options=options) for name, options in zip(("here", "there"), find_options(tmp_path)))
    shell(here, "cp $TEXT public; umask 077; printf secret >written; $ZKFSCTL publish --expose --mode 600 $KEY published")
    shell(here, "umask 077; cp $KEY copied; printf secret | $ZKFSCTL publish - piped; cat $KEY >f.tmp; mv f.tmp renamed")
    member, keys = as_user(1001, GROUP), ("written", "published", "copied", "piped", "renamed")
    assert [reads(there, name, member) for name in ("public", *keys)] == ["text", *[""] * len(keys)]
    assert {there.read(name) for name in keys} == {b"secret"}


def test_default_mount_stores_a_chmod_that_hides_a_file(new_mount, zk, shell, reads):
    here, there = new_mount("here"), new_mount("there", options=["allow_other"])
    shell(here, "cp $TEXT f; chown 1000 f; mkdir d; cp $TEXT d/f")
    assert (stored(zk, "/f"), reads(there, "f"), reads(there, "d/f")) == (None, "text", "text")
    shell(here, "chmod 600 f; chmod 700 d; sed -i s/text/secret/ f")
    assert (stored(zk, "/f"), stored(zk, "/d")) == ((0o600, 1000, 0), (0o700, 0, 0))
    assert (reads(there, "f"), reads(there, "d/f"), reads(there, "f", as_user(1000))) == ("", "", "secret")
    shell(here, "chmod 755 f d")
    assert zk.get_acls("/f")[0] == zk.get_acls("/d")[0] == OPEN_ACL_UNSAFE and reads(there, "f") == "secret"


def test_order_of_chmod_and_chown_does_not_matter(new_mount, zk, shell):
    """perl -i sets the mode of its copy first, and sed -i the owner."""
    mount = new_mount(options=["allow_other", f"gid={GROUP}", "umask=007"])
    shell(mount, "cp $TEXT a; chmod 640 a; chgrp 1002 a; cp $TEXT b; chgrp 1002 b; chmod 640 b")
    shell(mount, "cp $TEXT public; chmod 644 public; chgrp 1002 public")
    assert [stored(zk, path) for path in ("/a", "/b", "/public")] == [(0o640, 0, 1002), (0o640, 0, 1002), None]
    shell(mount, f"perl -i -pe s/t/T/ a; sed -i s/t/T/ a; chgrp {GROUP} b; chgrp 1002 b")
    assert stored(zk, "/a") == stored(zk, "/b") == (0o640, 0, 1002)
    user = ["setpriv", "--reuid=1002", "--regid=1002", f"--groups={GROUP}"]
    shell(mount, "install -m 600 $TEXT c; chgrp 1002 c; chmod 640 c; perl -i -pe s/t/T/ c", user)
    assert stored(zk, "/c") == (0o640, 1002, 1002)


def test_user_makes_a_public_file_private_after_creating_it(new_mount, zk, shell):
    mount, user = new_mount(options=["allow_other", f"gid={GROUP}", "umask=007"]), as_user(1002, GROUP)
    shell(mount, "touch a; chmod 600 a; cat $TEXT >b.tmp; chmod 600 b.tmp; mv b.tmp b; cp $TEXT c; chmod 644 c; chmod 600 c", user)
    shell(mount, "mkdir d; chmod 700 d; cat $TEXT >e; cp $TEXT f", user)
    assert [stored(zk, f"/{name}") for name in "abcde"] == [*[(0o600, 1002, GROUP)] * 3, (0o700, 1002, GROUP), None]
    shell(mount, "! chmod 600 e", as_user(1001, GROUP))
    shell(mount, "chmod 600 e; chown 1002 f; chmod 600 f")
    assert (stored(zk, "/e"), stored(zk, "/f")) == ((0o600, 0, GROUP), (0o600, 1002, GROUP)), "other hosts have shown e as root's"


def test_chown_does_not_bring_back_a_mode_that_another_host_has_removed(new_mount, zk, shell):
    here, there = new_mount("here"), new_mount("there")
    shell(here, "cp $TEXT f; chmod 600 f")
    there.sync()
    shell(there, "chmod 644 f")
    here.sync()
    shell(here, "stat f; chown 1000 f")
    assert stored(zk, "/f") is None


def test_default_mount_leaves_no_trace(bench, mount, zk, shell):
    bench.sh("mkdir -p tree/sub; cp text tree/sub/f; chown -R 1000:1000 tree")
    shell(mount, "cp -p ../tree/sub/f f; rsync -a ../tree/ d; sed -i s/t/T/ f; umask 077; mkdir e; echo x >e/f")
    assert [zk.get_acls(path)[0] for path in ("/f", "/d", "/d/sub/f", "/e", "/e/f")] == [OPEN_ACL_UNSAFE] * 5
    assert not zk.exists("/zookeeper/zkfs")


def test_umask_stays_an_upper_limit(new_mount, shell, reads):
    posix, closed = new_mount("posix", options=["posix"]), new_mount("closed", options=["allow_other", f"gid={GROUP}", "umask=027"])
    shell(posix, "cp $TEXT wide; chmod 666 wide; cp $TEXT odd; chmod 606 odd; chgrp 1001 .; chmod 750 .")
    assert reads(closed, "wide") == ""
    assert [stat.S_IMODE((closed / name).stat().st_mode) for name in ("wide", "odd", "")] == [0o640, 0o600, 0o700]


def test_mount_whose_files_are_all_private_never_opens_one_by_accident(new_mount, zk, shell):
    shell(new_mount("other"), "cp $KEY f; chmod 600 f")
    mount = new_mount(options=["allow_other", "umask=077"])
    shell(mount, "chmod 400 f; cp $KEY g; cp $KEY f.new; mv f.new f")
    assert (stored(zk, "/f"), stored(zk, "/g")) == ((0o400, 0, 0), None)
    shell(mount, "chmod 644 f")
    assert stored(zk, "/f") is None


def test_zkfsctl_shares_its_own_files_whatever_the_umask(bench, new_mount, zk, shell):
    mount = new_mount(options=["allow_other"])
    shell(mount, "cp $TEXT conf; umask 077; $ZKFSCTL lock a/job -- true; $ZKFSCTL follow conf --to ../copy --group g --name h --once")
    assert [stored(zk, path) for path in ("/a", "/a/job", "/g", "/g/hosts")] == [None] * 4
    shell(mount, "mkdir -m 700 closed; $ZKFSCTL lock closed/job --directory -- true; umask 077; echo x | $ZKFSCTL enqueue queue")
    assert [stored(zk, path) for path in ("/closed/job", "/queue", "/queue/item-0000000000")] == [(0o700, 0, 0), None, (0o600, 0, 0)]


def test_list_stores_a_private_mode_and_respects_one(bench, new_mount, zk, shell):
    def apply(item):
        return f"printf 'zkfs-update 1\\n{item}\\nx\\nend 1\\n' | dd of=.zk/update conv=fsync"

    bench.expect_log("an update was refused")
    mount = new_mount(options=SHARED)
    shell(mount, apply("create 0600 1 f"), as_user(1000))
    assert stored(zk, "/f") == (0o600, 1000, 0)
    shell(mount, f"! {apply('set any 1 f')}", as_user(1001))
    assert "the mode of the file denies this user" in mount.process.log()


# ---- saves --------------------------------------------------------------------------------------

SAVES = {
    "mktemp": ("t=$(mktemp -p .); cat $KEY >$t; mv $t f", (0o600, 0, 0)),
    "scratch": ("umask 077; cat $KEY >f.tmp; mv f.tmp f", (0o600, 0, 0)),
    "install": ("install -m 600 $KEY f", (0o600, 0, 0)),
    "group": (f"cp $KEY g; chown 1002:{GROUP} g; chmod 640 g; mv g f", (0o640, 1002, GROUP)),
    "public": ("cat $KEY >g; mv g f", None),
    "public-scratch": ("cat $KEY >f.tmp; mv f.tmp f", None),
}


@pytest.mark.parametrize("way", SAVES)
def test_save_keeps_the_znode_and_brings_its_mode(new_mount, zk, shell, way):
    here, there = new_mount("here", options=SHARED), new_mount("there", options=SHARED)
    script, wanted = SAVES[way]
    for before in "022", "077":
        shell(here, f"rm -f f; umask {before}; echo old >f", as_user(1000))
        czxid = zk.exists("/f").czxid
        there.sync()
        shell(there, script)
        here.sync()
        assert (zk.exists("/f").czxid, stored(zk, "/f"), here.read("f")) == (czxid, wanted, b"secret")
        assert [(mount / "f").stat().st_mode & 0o777 for mount in (here, there)] == [wanted[0] if wanted else 0o666] * 2


def test_second_user_installs_over_a_private_file(new_mount, zk, shell):
    mount = new_mount(options=SHARED)
    shell(mount, "install -m 600 $KEY f")
    czxid = zk.exists("/f").czxid
    shell(mount, "install -m 600 $TEXT f", as_user(1000))
    assert (zk.exists("/f").czxid, stored(zk, "/f"), zk.get("/f")[0]) == (czxid, (0o600, 1000, 0), b"text")


def test_refused_rename_leaves_the_old_mode(bench, new_mount, zk, shell):
    bench.expect_log("cannot notify other mounts of a new mode")
    zk.create("/f", b"old", acl=[make_acl("world", "anyone", read=True, admin=True)])
    shell(new_mount(options=["allow_other"]), "cp $KEY g; ! mv -f g f")
    assert (zk.get("/f")[0], stored(zk, "/f")) == (b"old", None)


def test_rename_that_cannot_set_the_mode_stores_nothing(new_mount, zk, shell):
    zk.create("/f", b"old", acl=[make_acl("world", "anyone", read=True, write=True)])
    mount = new_mount(options=["allow_other"])
    shell(mount, "cp $KEY g")
    fails_with(errno.EACCES, os.rename, mount / "g", mount / "f")
    assert zk.get("/f")[0] == b"old"


def test_watcher_hears_again_when_a_file_gains_readers(new_mount):
    here, there = new_mount("here", options=["allow_other"]), new_mount("there", options=["allow_other"])
    watcher = there.watch("", events=["close_write"])
    with open(os.open(here / "f", os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "wb", buffering=0) as file:
        file.write(b"text")
        os.fsync(file)
        wait_for("the contents arrive", lambda: (there / "f").exists() and there.read("f") == b"text")
        there.sync()
        early = len(watcher.of("f", "CLOSE_WRITE"))
        os.fchmod(file.fileno(), 0o644)
    wait_for("another event arrives", lambda: len(watcher.of("f", "CLOSE_WRITE")) > early)
    assert stat.S_IMODE((there / "f").stat().st_mode) == 0o644


@pytest.mark.parametrize("server_kind", ["zkserver"])
@pytest.mark.own_server(DigestAuthenticationProvider__enabled="false")
def test_create_fails_at_once_if_the_servers_reject_its_acl(bench, new_mount, zk):
    bench.expect_log("reject")
    mount = new_mount(options=["allow_other"])
    mount.write("public", b"x")
    fails_with(errno.EINVAL, os.open, mount / "private", os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600)
    wrong = new_mount("wrong", options=["acl=sasl:alice:cdrwa"])
    fails_with(errno.EINVAL, os.open, wrong / "new", os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o644)
    assert sorted(zk.get_children("/")) == ["public", "zookeeper"]


# ---- users who have been shut out ---------------------------------------------------------------

# Reads its descriptor from the start for each line of input.
HOLDER = """
import os, sys
fd = os.open(sys.argv[1], int(sys.argv[2]))
for _ in sys.stdin:
    try:
        print(os.pread(fd, 99, 0).decode(), flush=True)
    except OSError as error:
        print(error.strerror, flush=True)
"""


@pytest.mark.parametrize("flags", [os.O_RDONLY, os.O_RDWR], ids=["reader", "writer"])
def test_older_descriptor_misses_later_versions_while_it_is_shut_out(new_mount, shell, flags):
    def reread():
        there.sync()
        for holder in holders:
            holder.stdin.write("\n")
            holder.stdin.flush()
        return [holder.stdout.readline().strip() for holder in holders]

    here, there = new_mount("here"), new_mount("there", options=SHARED)
    here.write("f", b"public")
    there.sync()
    argv = ["/usr/bin/python3", "-IS", "-c", HOLDER, there / "f", str(flags)]
    holders = [subprocess.Popen([*as_user(1001, group), *argv], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) for group in (None, GROUP)]
    with holders[0], holders[1]:
        assert reread() == ["public"] * 2
        shell(here, f"chgrp {GROUP} f; chmod 640 f")
        assert reread() == ["public"] * 2
        here.write("f", b"secret")
        assert reread() == ["Permission denied", "secret"]
        there.take_over()
        assert reread() == ["Permission denied", "secret"]
        shell(here, "chmod 644 f")
        assert reread() == ["secret"] * 2
        shell(there, "chmod 640 f; printf later >f; cat f; rm f")
        assert reread()[0] == "Permission denied"


# Opens the file as another user, in a new thread for each line of input, and prints what it could read.
OVERLAPPING_OPENS = """
import contextlib, os, sys, threading
os.setgroups([]); os.setgid(1001); os.setuid(1001)
def read():
    with contextlib.suppress(OSError):
        os.write(1, os.read(os.open(sys.argv[1], os.O_RDONLY), 99))
print(flush=True)
for _ in sys.stdin:
    threading.Thread(target=read).start()
"""


@pytest.mark.slow
@pytest.mark.parametrize("options", [[], ["posix"]], ids=["plain", "posix"])
def test_none_of_several_overlapping_opens_reads_a_file_that_has_been_made_private(server, new_mount, options):
    """The opens are spread over the reader's round trips."""

    def leaks(name):
        near.write(name, b"public")
        far.sync()
        assert far.read(name) == b"public"
        argv = [sys.executable, "-IS", "-c", OVERLAPPING_OPENS, name]
        with subprocess.Popen(argv, cwd=far.path, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0) as reader:
            reader.stdout.readline()
            (near / name).chmod(0o600)
            near.write(name, b"secret")
            for _ in range(8):
                reader.stdin.write(b"\n")
                time.sleep(0.025)
            return b"secret" in reader.communicate()[0]

    with Relay(server.port, 0.08) as relay:
        near = new_mount("near", options=options)
        far = new_mount("far", hosts=relay.hosts, options=[*options, "allow_other", "no_follow_members", *PATIENT])
        has_leaked = any(leaks(str(attempt)) for attempt in range(8))
        far.close()
    assert not has_leaked
