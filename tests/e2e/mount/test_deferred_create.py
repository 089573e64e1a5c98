# SPDX-License-Identifier: Apache-2.0
"""A new file is born with its first value, in one request: others never see it empty."""
import contextlib
import errno
import fcntl
import os
import select
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from kazoo.security import make_acl

from harness.bench import DROPPED_SAVE
from harness.files import fails_with
from harness.txnlog import read_changes
from harness.waiting import wait_for

FLAGS = os.O_WRONLY | os.O_CREAT | os.O_TRUNC


@pytest.fixture
def folder(server, zk, mount):
    """A directory, and changes() in it: (kind, path) of every transaction, except for the receipts of appends."""
    zk.create("/d", None)
    mount.announces("d")
    os.listdir(mount / "d")
    before = zk.get("/d")[1].czxid
    mount.changes = lambda: [(t.kind, t.path) for t in read_changes(server, after=before) if not t.path.startswith("/zookeeper/zkfs")]
    return mount / "d"


WRITERS = {
    "bash": "echo value > f",
    "bash >>": "echo value >> f",
    "bash, descriptor 200": "bash -c 'exec 200> f; echo value >&200'",
    "dd, not emptying": "dd if=$VALUE of=f conv=notrunc status=none",
    "python": """python3 -c 'open("f", "w").write("value\\n")'""",
    "perl": """perl -e 'open(F, ">", "f"); print F "value\\n"'""",
    "awk": """awk 'BEGIN { print "value" > "f" }'""",
}


@pytest.mark.parametrize("script", WRITERS.values(), ids=WRITERS.keys())
@pytest.mark.settings
def test_new_file_has_its_content_at_once(bench, folder, mount, zk, script):
    bench.path("value").write_text("value\n")
    bench.sh(script, cwd=folder, env={"VALUE": str(bench.path("value"))})
    assert zk.get("/d/f")[0] == b"value\n" == mount.read("d/f")
    assert mount.changes() == [("create", "/d/f")]


def test_new_file_for_reading_and_writing_has_its_content_at_once(bench, folder, mount, zk):
    """Unless it gets a stat first, as it does from the kernel with default_permissions."""
    bench.sh("echo value 1<> f", cwd=folder)
    assert (mount.changes(), zk.get("/d/f")[0]) == ([("create", "/d/f")], b"value\n")


def register(fd):
    """As Go does with every file that it opens."""
    with select.epoll() as poller:
        poller.register(fd)


PREPARATIONS = {
    "epoll": register,
    "fchmod": lambda fd: os.fchmod(fd, 0o600),
    "fchown": lambda fd: os.fchown(fd, os.getuid(), os.getgid()),
    "ftruncate": lambda fd: os.ftruncate(fd, 0),
    "fallocate": lambda fd: os.posix_fallocate(fd, 0, 1),
    "label": lambda fd: os.getxattr(fd, "security.selinux"),
    "attribute": lambda fd: os.setxattr(fd, "user.mime_type", b"text/plain"),
    "no POSIX ACL": lambda fd: os.removexattr(fd, "system.posix_acl_access"),
}


@pytest.mark.parametrize("prepare", PREPARATIONS.values(), ids=PREPARATIONS.keys())
@pytest.mark.parametrize("name", ["f", ".zk/sequential/f"])
def test_what_a_writer_prepares_does_not_make_an_empty_znode(folder, mount, zk, name, prepare):
    fd = os.open(folder / name, FLAGS)
    with contextlib.suppress(OSError):
        prepare(fd)
    os.write(fd, b"value")
    os.close(fd)
    [(kind, path)] = [change for change in mount.changes() if not change[1].startswith("/zookeeper/")]  # a private mode has a pin
    assert (kind, zk.get(path)[0]) == ("create", b"value")


def test_each_of_many_new_files_has_its_content_at_once(bench, folder, mount):
    """The mount reads the directory's names again only in a pause."""
    bench.sh("for n in $(seq 200); do echo value > f$n; done", cwd=folder)
    assert mount.changes() == [("create", f"/d/f{n}") for n in range(1, 201)]


def test_new_file_among_many_that_nobody_has_listed_has_its_content_at_once(bench, new_mount, zk):
    zk.create("/many", None)
    for made in [zk.create_async(f"/many/f{n}", b"1") for n in range(500)]:
        made.get()
    bench.sh("echo value > many/new", cwd=new_mount().path)
    value, stat = zk.get("/many/new")
    assert (value, stat.version) == (b"value\n", 0)


def test_no_empty_value_under_the_paths_of_a_container(bench, folder, mount, zk):
    """It has one directory of the mount, or one file, by another name."""
    zk.create("/d/old", b"old")
    zk.create("/d/q", None)
    mount.shows("d/q")
    place = bench.path("container")
    (place / "config").mkdir(parents=True)
    (place / "app.conf").touch()
    story = f"""mount --bind {folder} config && mount --bind {folder}/old app.conf
        echo new > config/f; echo new > app.conf; echo job > config/q/.zk/sequential/a-"""
    bench.run(["unshare", "--mount", "bash", "-ec", story], cwd=place)
    assert mount.changes()[2:] == [("create", "/d/f"), ("setData", "/d/old"), ("create", "/d/q/a-0000000000")]


def test_failure_after_the_last_close_is_logged(bench, folder, mount, zk):
    message = "cannot store after the last close; the writer got no error path=/d/f: Permission denied"
    bench.expect_log(message)
    zk.create("/d/f", b"old")
    with open(folder / "f", "wb") as file:
        holder = subprocess.Popen("cat", stdin=subprocess.PIPE, stdout=file)
    zk.set_acls("/d/f", [make_acl("world", "anyone", read=True)])
    holder.communicate()
    wait_for("the warning", lambda: message in mount.process.log())


@pytest.mark.settings
@pytest.mark.parametrize("name", ["f", ".zk/sequential/f"])
def test_slow_writer_never_shows_an_empty_file(bench, folder, mount, name):
    bench.sh(f"{{ sleep 1.2; echo value; }} > {name}", cwd=folder)
    assert [kind for kind, _ in mount.changes()] == ["create"]


def open_overtaken(tap, mount, zk, flags, value):
    """Opens a new file f. The mount hears only at tap.release() that another host has made one too."""
    os.listdir(mount.path)
    fd = os.open(mount / "f", os.O_CREAT | flags)
    tap.hold()
    zk.create("/f", value)
    return fd


@pytest.mark.parametrize(
    "flags, written, left",
    [
        (0, b"", b"of another host"),
        (0, b"by", b"by another host"),
        (os.O_TRUNC, b"", b""),
        (os.O_APPEND, b"!", b"of another host!"),
        (os.O_APPEND, b"of another host", b"of another host" * 2),
    ],
)
def test_another_host_makes_the_file_while_it_is_opened(tap, new_mount, zk, flags, written, left):
    mount = new_mount(hosts=tap.hosts)
    fd = open_overtaken(tap, mount, zk, os.O_WRONLY | flags, b"of another host")
    os.write(fd, written)
    tap.release()
    os.close(fd)
    assert mount.read("f") == left == zk.get("/f")[0]


def write_at(fd, end):
    os.pwrite(fd, b"!", end)


def write_twice(fd):
    os.write(fd, b"T")
    write_at(fd, 6)


def write_and_cut(fd):
    os.write(fd, b"our")
    os.ftruncate(fd, 3)


EDITS = {
    "read": (os.O_RDWR, lambda fd: write_at(fd, len(os.read(fd, 100)))),
    "read, appending": (os.O_RDWR | os.O_APPEND, lambda fd: os.write(fd, os.read(fd, 100).upper())),
    "fstat": (os.O_RDWR, lambda fd: write_at(fd, os.fstat(fd).st_size)),
    "lseek": (os.O_WRONLY, lambda fd: write_at(fd, os.lseek(fd, 0, os.SEEK_END))),
    "cut": (os.O_WRONLY, lambda fd: os.ftruncate(fd, 3)),
    "empty": (os.O_WRONLY, lambda fd: os.ftruncate(fd, 0)),
    "behind the start": (os.O_WRONLY, lambda fd: write_at(fd, 6)),
    "two places": (os.O_WRONLY, write_twice),
    "write and cut": (os.O_WRONLY, write_and_cut),
}


@pytest.mark.parametrize("flags, edit", EDITS.values(), ids=EDITS.keys())
def test_who_edits_a_new_file_builds_on_what_another_host_has_just_put_there(bench, tap, new_mount, zk, flags, edit):
    """The same is done to a local file, which is the measure."""
    local = bench.path("local")
    local.write_bytes(b"theirs")
    mount = new_mount(hosts=tap.hosts)
    overtaken = open_overtaken(tap, mount, zk, flags, b"theirs")
    threading.Timer(0.2, tap.release).start()
    for fd in overtaken, os.open(local, flags):
        edit(fd)
        os.close(fd)
    assert zk.get("/f")[0] == local.read_bytes() == mount.read("f")


def test_who_has_not_emptied_a_new_file_replaces_nothing_unseen(bench, folder, zk):
    bench.expect_log(DROPPED_SAVE)
    fd = os.open(folder / "f", os.O_WRONLY | os.O_CREAT)
    os.write(fd, b"ours")
    os.getxattr(fd, "user.zk.czxid")
    zk.set("/d/f", b"of another host")
    fails_with(errno.ESTALE, os.close, fd)
    assert zk.get("/d/f")[0] == b"of another host"


def test_what_another_host_has_written_first_is_replaced(folder, zk):
    """No file is ever of two values."""
    fd = os.open(folder / "f", FLAGS)
    zk.create("/d/f", b"a long value of another host")
    os.write(fd, b"short")
    os.close(fd)
    assert zk.get("/d/f")[0] == b"short"


LOOKS = {
    "second writer": lambda folder, fd: os.close(os.open(folder / "f", os.O_WRONLY)),
    "lock": lambda folder, fd: fcntl.flock(fd, fcntl.LOCK_EX),
    "fsync": lambda folder, fd: os.fsync(fd),
    "attribute": lambda folder, fd: os.getxattr(fd, "user.zk.czxid"),
    "times": lambda folder, fd: os.utime(fd),
}


@pytest.mark.parametrize("look", LOOKS.values(), ids=LOOKS.keys())
def test_operation_that_needs_the_znode_creates_it(folder, zk, look):
    fd = os.open(folder / "f", FLAGS)
    look(folder, fd)
    assert zk.exists("/d/f")
    os.write(fd, b"value")
    os.close(fd)
    assert zk.get("/d/f")[0] == b"value"


def test_file_that_is_opened_without_a_connection_is_created_empty_first(tap, new_mount, zk):
    """This is a documented limit. The open waits for the server, and the contents follow at the close."""
    mount = new_mount(hosts=tap.hosts)
    mount.write("connected", b"value")
    tap.cut()
    wait_for("the outage", lambda: mount.session()["state"] != "connected")
    with ThreadPoolExecutor(1) as pool:
        opened = pool.submit(os.open, mount / "f", FLAGS)
        wait_for("the open waits", lambda: mount.stats()["zkfs_pending_requests"])
        tap.mend()
    with open(opened.result(), "wb") as file:
        assert zk.get("/f")[0] == b""
        file.write(b"value")
    assert zk.get("/f")[0] == b"value"
    assert (zk.exists("/connected").version, zk.exists("/f").version) == (0, 3)


def test_unread_new_file_gets_another_inode_number_when_it_is_stored(folder, mount):
    """This is a documented limit, because of which rsyslog can deliver a new log's first lines twice. O_EXCL avoids it."""
    kept = {}
    for name, flags in {"plain": FLAGS, "exclusive": FLAGS | os.O_EXCL}.items():
        with open(os.open(folder / name, flags), "wb") as file:
            number = os.fstat(file.fileno()).st_ino
            file.write(b"value")
        mount.sync()
        kept[name] = os.stat(folder / name).st_ino == number
    assert kept == {"plain": False, "exclusive": True}


def test_renamed_and_deleted_at_once(folder, mount, zk):
    fd = os.open(folder / "f", FLAGS)
    os.rename(folder / "f", folder / "g")
    os.write(fd, b"value")
    os.close(fd)
    assert zk.get_children("/d") == ["g"] and zk.get("/d/g")[0] == b"value"
    fd = os.open(folder / "f", FLAGS)
    os.unlink(folder / "f")
    fails_with(errno.ENOENT, os.stat, folder / "f")
    os.close(fd)
    os.close(os.open(folder / "f", FLAGS))
    os.unlink(folder / "f")
    os.rename(folder, mount / "e")
    assert zk.get_children("/e") == ["g"]


def test_events_are_those_of_a_local_directory(folder, mount):
    watcher = mount.watch("d")
    (folder / "f").write_bytes(b"value")
    os.unlink(folder / "f")
    watcher.wait("d/f", "DELETE")
    assert watcher.kinds("d/f") == ["CREATE", "OPEN", "MODIFY", "CLOSE,CLOSE_WRITE", "DELETE"]


def test_errors_reach_the_writer(mount, zk):
    zk.create("/locked", None, acl=[make_acl("world", "anyone", read=True)])
    mount.shows("locked")
    fails_with(errno.EACCES, os.open, mount / "locked/f", FLAGS)
    fails_with(errno.ENOENT, os.open, mount / "none/f", FLAGS)


def test_nothing_is_stored_of_a_value_that_is_too_large(bench, mount, zk):
    """Whoever does not look at what write says hears it from close."""
    bench.expect_log(DROPPED_SAVE)
    fd = os.open(mount / "f", FLAGS)
    os.write(fd, b"x" * 1_000_000)
    for _ in range(2):
        fails_with(errno.EFBIG, os.write, fd, b"x" * 100_000)
    fails_with(errno.EFBIG, os.close, fd)
    assert not zk.exists("/f")


@pytest.mark.settings
def test_same_name_from_two_hosts(folder, mount, new_mount, zk):
    """As on a local disk: who opens it without O_EXCL opens the one that is there."""
    folders = [folder, new_mount("other") / "d"]
    script = "for i in $(seq 30); do echo $0 > set$i; echo $0 >> added$i; done"

    def write(number):
        subprocess.run(
            ["bash", "-ec", script, str(number)], cwd=folders[number], check=True, stderr=sys.stderr
        )

    with ThreadPoolExecutor() as pool:
        list(pool.map(write, [0, 1]))
    for number in range(1, 31):
        assert zk.get(f"/d/set{number}")[0] in (b"0\n", b"1\n")
        assert sorted(zk.get(f"/d/added{number}")[0].split()) == [b"0", b"1"]


def test_truncation_of_a_deleted_file_is_no_loss(new_mount, tap, zk):
    """As after `exec 9> lock`, if another host removes the lock file before the truncation is stored."""
    zk.create("/lock", b"old")
    mount = new_mount(hosts=tap.hosts)
    fd = os.open(mount / "lock", os.O_WRONLY | os.O_TRUNC)
    holder = subprocess.Popen("cat", stdin=subprocess.PIPE, stdout=fd)
    os.close(fd)
    tap.hold()
    holder.communicate()
    zk.delete("/lock")
    tap.release()
    mount.sync()
    assert "cannot store" not in mount.process.log() and zk.exists("/lock") is None
