# SPDX-License-Identifier: Apache-2.0
"""Times and numbers that programs compare to find out what has changed: backups, build tools, watchers that
poll, and lock files that are kept alive."""
import fcntl
import os
import time

import pytest

from harness.waiting import wait_for

pytestmark = pytest.mark.watches


def numbers(mount, *names):
    return [os.stat(mount / name).st_ino for name in names]


# ---- inode numbers -------------------------------------------------------------------------------


def test_a_znode_has_one_inode_number(server, new_mount, zk):
    """On each mount, with a chroot too, and after a new mount, whatever else has come and gone."""
    made = zk.transaction()
    for path in ("/app", "/app/b", "/app/c"):
        made.create(path, b"v")
    made.commit()
    first = new_mount("first")
    first.shows("app/c")
    names = ["app", "app/b", "app/c", "zookeeper", "zookeeper/config"]
    before = numbers(first, *names)
    assert len(set(before)) == len(names)
    first.unmount()
    zk.create("/app/a", b"v")
    assert numbers(new_mount("second"), *reversed(names)) == before[::-1]
    chrooted = new_mount("third", hosts=f"{server.hosts}/app")
    assert numbers(chrooted, ".", "b", "c") == before[:3]


def test_listing_and_stat_agree_on_inode_numbers(bench, new_mount, zk):
    """Also of a name that has not been read yet, in a directory too large to keep."""
    names = {f"f{n:03}" for n in range(300)}
    made = zk.transaction()
    made.create("/d", b"")
    for name in names:
        made.create(f"/d/{name}", b"v")
    made.commit()
    mount = new_mount(options=["child_watches=20"])
    mount.shows("d/f299")
    number = os.stat(mount / "d/f290").st_ino
    other = new_mount("other", options=["child_watches=20"])
    assert bench.sh(f"find d -inum {number}", cwd=other.path) == "d/f290\n"
    listed = dict(line.split()[::-1] for line in bench.sh("ls -i d", cwd=other.path).splitlines())
    assert listed == {name: str(os.stat(mount / "d" / name).st_ino) for name in names}


def test_rename_keeps_the_inode_number(mount):
    """Programs that follow a log find it under its new name."""
    mount.write("log", b"1")
    number = os.stat(mount / "log").st_ino
    os.rename(mount / "log", mount / "log.1")
    mount.write("log", b"2")
    assert os.stat(mount / "log.1").st_ino == number != os.stat(mount / "log").st_ino


def test_a_deleted_file_leaves_its_number_to_nobody(mount, zk):
    seen = set()
    for _ in range(20):
        mount.write("f", b"v")
        seen.add(os.stat(mount / "f").st_ino)
        os.unlink(mount / "f")
    assert len(seen) == 20


# ---- times -------------------------------------------------------------------------------------------


def times(path):
    now = os.stat(path)
    return now.st_mtime_ns, now.st_ctime_ns


def grows(what, path, before):
    wait_for(f"{what} moves its times", lambda: all(a > b for a, b in zip(times(path), before)))
    return times(path)


def test_what_changes_a_file_moves_its_ctime(new_mount, zk):
    zk.create("/f", b"1")
    here, there = new_mount("here"), new_mount("there")
    before = times(here / "f")
    here.write("f", b"2")
    now = grows("a write", here / "f", before)
    wait_for("it is told", lambda: times(there / "f") == now)
    os.setxattr(here / "f", "user.zk.acl", b"world:anyone:cdrw")
    assert times(here / "f")[0] == now[0] and times(here / "f")[1] > now[1]
    changed = times(here / "f")[1]
    os.rename(here / "f", here / "g")
    assert times(here / "g")[0] == now[0] and times(here / "g")[1] > changed


def test_entries_that_come_and_go_move_the_times_of_their_directory(new_mount, zk):
    """On every mount, whoever made or deleted them; and never back."""
    zk.create("/d", None)
    mounts = [new_mount("first"), new_mount("second")]
    changes = [
        ("a create", lambda: mounts[0].write("d/f", b"")),
        ("a mkdir", lambda: (mounts[1] / "d/sub").mkdir()),
        ("a rename", lambda: os.rename(mounts[0] / "d/f", mounts[0] / "d/g")),
        ("an unlink", lambda: os.unlink(mounts[1] / "d/g")),
        ("a create elsewhere", lambda: zk.create("/d/n", b"v")),
        ("a delete elsewhere", lambda: zk.delete("/d/n")),
    ]
    for mount in mounts:
        mount.shows("d")
    seen = [times(mount / "d") for mount in mounts]
    for what, change in changes:
        change()
        for mount in mounts:
            mount.sync()
        seen = [grows(what, mount / "d", old) for mount, old in zip(mounts, seen)]
    zk.set("/d/sub", b"no entry")
    assert [times(mount / "d") for mount in mounts] == seen
    third = times(new_mount("third") / "d")
    assert third[0] <= seen[0][0]


def test_locks_do_not_move_the_times_of_a_directory(mount, zk):
    """Their entries are not shown."""
    zk.create("/d/f", b"v", makepath=True)
    mount.shows("d/f")
    before = times(mount / "d")
    with open(mount / "d/f", "r+") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        assert any(name != "f" for name in zk.get_children("/d"))
        assert times(mount / "d") == before
    assert times(mount / "d") == before


OLD = (1_000_000_000, 981_158_400)


def test_a_time_that_was_set_stays_until_the_next_change(mount, zk):
    zk.create("/f", b"v")
    zk.create("/d", None)
    mount.shows("f", "d")
    for name in ("f", "d"):
        before = os.stat(mount / name)
        os.utime(mount / name, OLD)
        now = os.stat(mount / name)
        assert (now.st_atime, now.st_mtime) == OLD
        assert now.st_ctime_ns > before.st_ctime_ns
    assert mount.read("f") == b"v" and os.listdir(mount / "d") == []
    os.rename(mount / "f", mount / "g")
    assert os.stat(mount / "g").st_mtime == os.stat(mount / "d").st_mtime == OLD[1]
    begin = int(time.time())
    mount.write("g", b"w")
    mount.write("d/n", b"")
    for name in ("g", "d"):
        assert begin <= os.stat(mount / name).st_mtime <= time.time() + 1


def test_a_time_that_was_set_is_found_to_the_nanosecond(mount):
    """node sets whole milliseconds as what lies just below them, and proper-lockfile compares."""
    for name in ("file", "scratch~"):
        mount.write(name, b"1")
        for second in (OLD[1], int(time.time())):
            set_ns = second * 10**9 + 122_999_906
            os.utime(mount / name, ns=(set_ns + 1, set_ns))
            now = os.stat(mount / name)
            assert (now.st_atime_ns, now.st_mtime_ns) == (set_ns + 1, set_ns)
        os.rename(mount / name, mount / "moved")
        assert os.stat(mount / "moved").st_mtime_ns == set_ns
        mount.write("moved", b"2")
        assert os.stat(mount / "moved").st_mtime_ns != set_ns


def test_a_time_that_is_set_before_close_is_that_of_what_was_written(mount, zk):
    """cp -p and tar do that."""
    with open(mount / "f", "w", encoding="ascii") as file:
        file.write("value")
        file.flush()
        os.utime(file.fileno(), OLD)
    assert os.stat(mount / "f").st_mtime == OLD[1]
    assert zk.get("/f")[0] == b"value"


def test_a_write_ends_the_time_that_was_set_before_it(mount):
    with open(mount / "f", "xb", buffering=0) as file:
        file.write(b"one")
        os.utime(file.fileno(), OLD)
        os.pwrite(file.fileno(), b"two", 0)
    assert os.stat(mount / "f").st_mtime != OLD[1]


def test_rsync_and_tar_find_nothing_to_do_the_second_time(bench, mount):
    source = bench.path("source")
    (source / "sub/deep").mkdir(parents=True)
    for number in range(20):
        file = source / "sub" / f"f{number}"
        file.write_text(f"{number}\n")
        os.utime(file, (OLD[0], OLD[1] + number))
    os.utime(source / "sub", OLD)
    for _ in range(2):
        bench.run(["rsync", "-a", f"{source}/", mount / "copy"])
        assert bench.run(["rsync", "-ai", f"{source}/", mount / "copy"]).stdout == ""
        (source / "sub/f3").write_text("another\n")
    bench.run(["tar", "-cf", bench.path("x.tar"), "-C", source, "."])
    (mount / "out").mkdir()
    bench.run(["tar", "-xf", bench.path("x.tar"), "-C", mount / "out"])
    assert bench.run(["rsync", "-ai", f"{source}/", mount / "out"]).stdout == ""


def test_a_time_set_to_the_present_reaches_other_mounts(new_mount, zk):
    """So lock files are kept alive; and who set it finds exactly that (proper-lockfile compares)."""
    zk.create("/lock", None)
    zk.create("/lockfile", b"4711\n")
    here, there = new_mount("here"), new_mount("there")
    time.sleep(1.1)  # older than what is as good as the present
    for name in ("lock", "lockfile"):
        before = zk.get(f"/{name}")
        now = time.time_ns() // 10**6 * 10**6 + 500 * 10**6
        os.utime(here / name, ns=(now, now))
        assert os.stat(here / name).st_mtime_ns == now
        there.sync()
        assert now - 10**9 < os.stat(there / name).st_mtime_ns < time.time_ns() + 10**9
        after = zk.get(f"/{name}")
        assert after[0] == before[0] and after[1].version == before[1].version + 1
    time.sleep(1.1)
    before = [os.stat(there / name).st_mtime_ns for name in ("lock", "lockfile")]
    os.utime(here / "lock")
    os.utime(here / "lockfile")
    wait_for(
        "touch is told",
        lambda: all(
            os.stat(there / name).st_mtime_ns > old
            for name, old in zip(("lock", "lockfile"), before)
        ),
    )
    assert (there / "lock").is_dir(), "its data are still null"
