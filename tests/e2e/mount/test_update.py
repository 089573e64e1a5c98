# SPDX-License-Identifier: Apache-2.0
"""The control file D/.zk/update applies a list of changes as one transaction."""
import errno
import os
from concurrent.futures import ThreadPoolExecutor

import pytest
from kazoo.security import OPEN_ACL_UNSAFE, make_acl

from harness import rawzk
from harness.ctl import ZKFSCTL
from harness.files import fails_with, mode
from harness.pages import read_blocks
from harness.servers import NEVER_MS
from harness.takeover import PATIENT, prepare_successor
from harness.waiting import TIMEOUT, wait_for

PRIVATE = [make_acl("ip", "127.0.0.1", all=True)]
USER, OTHER = 1234, 4321
ANY_BYTES = b"\0\nend 1\n\xff"


def put(head, path, value):
    return f"{head} {len(value)} {path}\n".encode() + value


def text_of(*items):
    lines = [item if isinstance(item, bytes) else item.encode() for item in items]
    count = sum(not line.startswith((b"acl ", b"owner ")) for line in lines)
    return b"\n".join([b"zkfs-update 1", *lines, b"end %d\n" % count])


def send(directory, text):
    with open(directory / ".zk/update", "wb", buffering=0) as file:
        file.write(text)
        os.fsync(file.fileno())


def apply(directory, *items):
    send(directory, text_of(*items))


def mzxid(path):
    return os.getxattr(path, "user.zk.mzxid").decode()


def state(zk, path="/d"):
    """Returns the value and Stat of every znode of the subtree."""
    found = {path: zk.get(path)}
    for name in zk.get_children(path):
        found.update(state(zk, f"{path}/{name}"))
    return found


@pytest.fixture
def tree(bench, zk):
    bench.expect_log("an update was refused")
    zk.create("/d", None)
    zk.create("/d/sub", None)
    zk.create("/d/empty.d", None)
    for name in "a", "same", "old", "sub/b":
        zk.create(f"/d/{name}", b"old")


@pytest.mark.settings("host", "user", "page_cache")
@pytest.mark.apache_old
def test_list_is_one_transaction_that_every_watcher_sees(tree, mount, new_mount, zk):
    hosts = [mount, new_mount("other")]
    watchers = [host.watch("d", recursive=True, events=["create", "close_write", "delete", "attrib"]) for host in hosts]
    d = mount / "d"
    assert (mount.read("d/a"), os.path.exists(d / "new ä")) == (b"old", False)
    czxid = zk.exists("/d/a").czxid
    apply(d, f"check {mzxid(d)} .", f"check {mzxid(d / 'same')} same", put(f"set {mzxid(d / 'a')}", "a", ANY_BYTES),
          put("set any", "sub/b", b""), "delete any old", put("create 0644", "new ä", b"new"), "mkdir 0755 sub/dir")
    assert [mount.read(f"d/{name}") for name in ("a", "sub/b", "new ä")] == [ANY_BYTES, b"", b"new"]
    assert sorted(os.listdir(d)) == ["a", "empty.d", "new ä", "same", "sub"] and (d / "sub/dir").is_dir()
    after = state(zk)
    changed = {path for path, (_, stat) in after.items() if stat.mzxid == after["/d"][1].mzxid}
    assert changed == {"/d", "/d/a", "/d/new ä", "/d/sub", "/d/sub/b", "/d/sub/dir"}
    assert after["/d/a"][1].czxid == czxid and after["/d"][0] is None
    for host, watcher in zip(hosts, watchers):
        host.sync()
        seen = {event.path for event in watcher.events if "update" not in event.path}
        assert seen == {"d/a", "d/sub/b", "d/old", "d/new ä", "d/sub/dir"}


def test_mount_shows_the_result_when_fsync_returns(tree, tap, new_mount):
    """The kernel has cached a missing name and a size, and the mount is far from its server."""
    mount = new_mount(hosts=tap.hosts)
    assert (os.stat(mount / "d/a").st_size, os.path.exists(mount / "d/new")) == (3, False)
    tap.pace = 0.02
    apply(mount / "d", put("create 0644", "new", b"x"), put("set any", "a", b"longer"))
    assert (os.path.exists(mount / "d/new"), os.stat(mount / "d/a").st_size) == (True, 6)


def test_busy_directory_shows_the_result_when_fsync_returns(tree, mount):
    """The mount delays the listings of a directory that changes rapidly."""
    for number in range(20):
        new = mount / f"d/new{number}"
        assert not new.exists()
        mount.write("d/other", b"x")
        (mount / "d/other").unlink()
        apply(mount / "d", put("create 0644", new.name, b"x"))
        assert new.exists()


def test_sync_shows_a_name_that_the_kernel_has_cached_as_missing(tree, tap, new_mount, zk):
    """The manual relies on this to find out whether an update that failed with EIO was applied."""
    mount = new_mount(hosts=tap.hosts)
    tap.pace = 0.02
    for number in range(5):
        new = mount / f"d/new{number}"
        assert not new.exists()
        zk.create(f"/d/{new.name}", b"x")
        os.getxattr(mount.path, "user.zk.sync")
        assert new.exists()


def test_the_script_of_the_manual(bench, mount, zk):
    (script,) = [text for _, text in read_blocks("docs/mount/control-files.md") if ".zk/update" in text]
    for name in "cert.pem", "key.pem":
        zk.create(f"/tls/{name}", b"old", makepath=True)
        bench.path(name).write_bytes(name.encode() + ANY_BYTES)
    mount.sync()
    bench.run(["sh", "-ec", script.replace("/mnt/zk", str(mount.path))], cwd=bench.folder)
    assert [zk.get(f"/tls/{name}")[0] for name in ("cert.pem", "key.pem")] == [b"cert.pem" + ANY_BYTES, b"key.pem" + ANY_BYTES]


def test_refused_list_changes_nothing_and_the_log_names_its_line(tree, new_mount, zk):
    zk.create("/d/fixed", b"old", acl=[make_acl("world", "anyone", read=True)])
    mount = new_mount(options=["dir_data=_data", "max_data=2000"])
    before = state(zk)
    first = put("set any", "a", b"two\nlines")  # lines 2 to 4
    refusals = {
        "check 0x1 same": errno.ESTALE, "delete 0x1 missing": errno.ESTALE, "check any missing": errno.ENOENT,
        "mkdir 0755 same": errno.EEXIST, "mkdir 0755 missing/d": errno.ENOENT, "mkdir 0755 same/d": errno.ENOTDIR,
        "delete any sub": errno.ENOTEMPTY, "set any 0 empty.d\n": errno.EISDIR, "set any 0 fixed\n": errno.EACCES,
        "delete any ../d": errno.EINVAL, "delete any /d/old": errno.EINVAL, "delete any .": errno.EINVAL,
        "mkdir 0755 .zk": errno.EINVAL, "mkdir 0755 sub/_data": errno.EINVAL, "mkdir 0755 .zklock.a": errno.EINVAL,
        "mkdir 0755 a\tb": errno.EINVAL, "mkdir 0855 x": errno.EINVAL, "delete 7 old": errno.EINVAL,
        "set any 2 old\nthree": errno.EINVAL, "rename old new": errno.EINVAL, "acl nonsense": errno.EINVAL,
        f"create 0644 1880 large\n{'x' * 1880}": errno.EFBIG,
    }
    for number, (line, error) in enumerate(refusals.items(), 1):
        fails_with(error, apply, mount / "d", first, line)
        wait_for(lambda: f"{line}: {mount.process.log()}", lambda n=number: mount.process.log().count("/d/.zk/update line=5: ") == n)
    whole = text_of(first)
    for text in b"", whole[:-1], whole + b"\n", whole.replace(b"end 1", b"end 2"), text_of("owner 0 0", first):
        fails_with(errno.EINVAL, send, mount / "d", text)
    fails_with(errno.EPROTONOSUPPORT, send, mount / "d", whole.replace(b"update 1", b"update 2"))
    fails_with(errno.EFBIG, apply, mount / "d", put("set any", "a", b"x" * 3000))
    with open(mount / "d/new", "wb"):
        fails_with(errno.EBUSY, apply, mount / "d", "mkdir 0755 new")
        assert state(zk) == before


def test_list_from_a_windows_editor_gets_its_cause(bench, mount):
    bench.expect_log("an update was refused")
    text = text_of("mkdir 0755 d")
    for bad, cause, count in (
        (text.replace(b"\n", b"\r\n"), "carriage return", 1),
        (b"\xef\xbb\xbf" + text, "byte order mark", 1),
        (text.decode().encode("utf-16"), "byte order mark", 2),
    ):
        fails_with(errno.EINVAL, send, mount.path, bad)
        wait_for(cause, lambda cause=cause, count=count: mount.process.log().count(cause) == count)


def test_deep_paths_are_refused_before_their_znodes_are_read(bench, tap, new_mount):
    bench.expect_log("an update was refused")
    mount = new_mount(hosts=tap.hosts)
    fails_with(errno.EFBIG, apply, mount.path, *(f"check any {n}/{'d/' * 2000}f" for n in range(6)))
    assert (rawzk.GET_ACL, "/0") not in tap.asked
    wait_for("the cause", lambda: "paths are too deep" in mount.process.log())


def test_low_max_data_does_not_lower_the_limit_on_deep_paths(new_mount, zk):
    path = "/".join(["directory"] * 100)
    zk.create(f"/{path}", b"1", makepath=True)
    apply(new_mount(options=["max_data=2000"]).path, f"check any {path}")


def test_file_that_had_a_stray_child_can_be_set_and_replaced(mount, zk):
    zk.create("/limit", b"1")
    zk.create("/limit/stray")
    mount.shows("limit/stray")
    zk.delete("/limit/stray")
    mount.sync()
    apply(mount.path, put("set any", "limit", b"2"), "delete any limit", "mkdir 0755 limit", put("create 0644", "limit/eu", b"3"))
    assert zk.get("/limit/eu")[0] == b"3"


def test_only_fsync_applies_a_list_and_only_once(tree, mount, new_mount, zk):
    text = text_of(put("set any", "a", b"new"))
    assert mount.read("d/.zk/update") == b"zkfs-update 1\n"
    fails_with(errno.ECANCELED, mount.write, "d/.zk/update", text)
    fails_with(errno.EROFS, send, new_mount("ro", options=["ro"]) / "d", text)
    assert zk.exists("/d/a").version == 0
    with open(mount / "d/.zk/update", "wb", buffering=0) as file:
        file.write(text)
        os.fsync(file.fileno())
        os.fsync(file.fileno())
        os.pwrite(file.fileno(), text, 0)
        fails_with(errno.EINVAL, os.fsync, file.fileno())
    assert zk.exists("/d/a").version == 1


def test_new_entries_get_their_acl_and_protected_names_keep_theirs(tree, new_mount, zk):
    for name in "key", "removed":
        zk.create(f"/d/{name}", b"secret", acl=PRIVATE)
    mount = new_mount(options=["posix"])
    (mount / "d/removed").unlink()
    apply(mount / "d", "delete any key", put("create 0640", "removed", b"x"), put("create 0644", "plain", b"x"),
          "acl ip:127.0.0.1:cdrwa", f"owner {USER} {OTHER}", put("create 0600", "given", b"x"))
    mount.write("d/key", b"again")
    grants = {name: [entry for entry in zk.get_acls(f"/d/{name}")[0] if entry.perms] for name in ("key", "removed", "given", "plain")}
    assert grants == {"key": PRIVATE, "removed": PRIVATE, "given": PRIVATE, "plain": OPEN_ACL_UNSAFE}
    given = os.stat(mount / "d/given")
    assert (mode(mount / "d/given"), given.st_uid, given.st_gid) == ("-rw-------", USER, OTHER)


def test_one_new_subtree_needs_only_the_right_to_create(mount, zk):
    zk.create("/d", None, acl=[make_acl("world", "anyone", read=True, create=True)])
    mount.sync()
    apply(mount / "d", "mkdir 0755 top", put("create 0644", "top/f", b"x"))
    assert (zk.get("/d/top/f")[0], zk.exists("/d").version) == (b"x", 0)


def result_of(bench, directory, prefix, *items):
    """Applies a list by a shell command that begins with the prefix, and returns "applied" or the text of the error."""
    bench.path("list").write_bytes(text_of(*items))
    command = f"cd {directory} && {prefix} dd of=.zk/update conv=fsync status=none <{bench.path('list')}"
    done = bench.run(["sh", "-c", command], check=False)
    return done.stderr.strip().rpartition(": ")[2] if done.returncode else "applied"


@pytest.mark.parametrize("protected", ["sub", "sub/b"])
def test_list_does_not_reach_past_a_read_only_mount(bench, tree, mount, zk, protected):
    """A sandbox protects a part of a writable directory in this way, as ReadOnlyPaths= does."""
    path = mount / "d" / protected
    sandbox = f"""unshare -m sh -c 'mount -o bind,ro {path} {path} && exec "$@"' sh"""
    before = state(zk)
    assert result_of(bench, mount / "d", sandbox, put("set any", "sub/b", b"x")) == os.strerror(errno.EOPNOTSUPP)
    assert "the caller has something mounted below the directory" in mount.process.log()
    bench.path("source").mkdir()
    bench.path("source/a").write_text("new")
    published = bench.run(f"{sandbox} {ZKFSCTL} publish --delete source {mount / 'd'}", shell=True, check=False)
    assert published.returncode == 69 and "something is mounted below the directory" in published.stderr
    assert state(zk) == before
    assert result_of(bench, mount / "d/empty.d", sandbox, "mkdir 0755 x") == "applied"


def test_mounts_below_the_directory_are_still_found_after_the_mount_point_is_covered(bench, tree, mount):
    """The daemon must remember its device, because its mount point can come to show another file system."""
    moved = bench.path("moved")
    moved.mkdir()
    bench.run(["mount", "--bind", mount.path, moved])
    bench.run(["mount", "-t", "tmpfs", "cover", mount.path])
    try:
        sandbox = f"""unshare -m sh -c 'mount -o bind,ro {moved}/d/sub {moved}/d/sub && exec "$@"' sh"""
        assert result_of(bench, moved / "d", sandbox, "delete any sub/b") == os.strerror(errno.EOPNOTSUPP)
        assert result_of(bench, moved / "d", "", "delete any sub/b") == "applied"
    finally:
        bench.run(["umount", mount.path, moved])


@pytest.mark.settings("pid-namespace")
def test_list_of_a_caller_whose_mounts_are_unknown_is_refused(tree, mount, zk):
    fails_with(errno.EOPNOTSUPP, apply, mount / "d", "delete any a")
    assert "the daemon cannot see the caller's mounts" in mount.process.log()
    assert zk.exists("/d/a")


@pytest.mark.parametrize("prefix", ["setpriv --bounding-set=-all --inh-caps=-all", "unshare --map-root-user"])
def test_root_without_its_capabilities_is_an_ordinary_user(bench, tree, new_mount, prefix):
    d = new_mount(options=["posix", "allow_other"]) / "d"
    os.chown(d / "sub", USER, USER)
    (d / "sub").chmod(0o700)
    assert result_of(bench, d, prefix, "delete any sub/b") == os.strerror(errno.EACCES)
    assert result_of(bench, d, prefix, f"owner {USER} {USER}", "mkdir 0755 x") == os.strerror(errno.EPERM)
    assert result_of(bench, d, prefix, "delete any a") == "applied"
    assert result_of(bench, d, "", "delete any sub/b") == "applied"


def test_user_can_do_no_more_than_by_ordinary_calls(bench, tree, new_mount, zk):
    mount = new_mount(options=["posix", "allow_other"])
    d = mount / "d"
    for name, bits in ("closed", 0o700), ("sticky", 0o1777):
        (d / name).mkdir()
        (d / name / "f").write_bytes(b"old")
        (d / name / "f").chmod(0o666)
        (d / name).chmod(bits)
    (d / "link").symlink_to("sub")
    for name in "", "a":
        os.chown(d / name, USER, USER)

    def result(*items, groups="--clear-groups"):
        return result_of(bench, d, f"setpriv --reuid {USER} --regid {USER} {groups}", *items)

    before = state(zk)
    refusals = [
        (errno.EACCES, put("set any", "same", b"x")), (errno.EACCES, "delete any sub/b"), (errno.EACCES, "mkdir 0755 sub/x"),
        (errno.EACCES, put("set any", "closed/f", b"x")), (errno.EACCES, "check any closed/missing/f"),
        (errno.EPERM, "delete any sticky/f"), (errno.ENOTDIR, "delete any link/b"), (errno.EINVAL, put("set any", "link", b"x")),
        (errno.EPERM, f"owner 0 {USER}", "mkdir 0755 x"), (errno.EPERM, f"owner {USER} {OTHER}", "mkdir 0755 x"),
        (errno.EINVAL, "acl digest:zkfs1;mode=0777;uid=0;gid=0:-:", "mkdir 0755 x"),
    ]
    assert [result(*items) for _, *items in refusals] == [os.strerror(error) for error, *_ in refusals]
    assert state(zk) == before
    assert result(put("set any", "a", b"x"), "delete any same", "check any sub/b", put("create 0600", "mine", b"x")) == "applied"
    assert os.stat(d / "mine").st_uid == USER
    for name, bits in ("", 0o2777), ("sub", 0o2775):
        os.chown(d / name, 0, OTHER)
        (d / name).chmod(bits)
    assert result("delete any sub/b", groups=f"--groups {OTHER}0,1{OTHER}") == os.strerror(errno.EACCES)
    assert result("delete any sub/b", groups=f"--groups {','.join(map(str, range(OTHER - 1000, OTHER + 1)))}") == "applied"


def test_change_by_another_client_just_before_the_transaction_fails_the_check(tree, tap, new_mount, zk):
    mount = new_mount(hosts=tap.hosts)
    seen = mzxid(mount / "d/a")
    tap.on_request = lambda asked: asked.op == rawzk.MULTI and zk.set("/d/a", b"rival")
    fails_with(errno.ESTALE, apply, mount / "d", put(f"set {seen}", "a", b"mine"), "delete any old")
    assert zk.get("/d/a")[0] == b"rival" and zk.exists("/d/old")


@pytest.mark.own_server(maxSessionTimeout=NEVER_MS)
@pytest.mark.parametrize("event", ["lost reply", "crash"])
def test_list_of_unknown_outcome_is_never_sent_again(bench, tree, tap, new_mount, zk, event):
    bench.expect_log("the outcome of an update is unknown")
    mount = new_mount(hosts=tap.hosts, options=PATIENT)
    with open(mount / "d/.zk/update", "wb", buffering=0) as file, ThreadPoolExecutor(1) as pool:
        if event == "crash":
            mount.take_over()
            start_successor = prepare_successor(mount)
        file.write(text_of(put("set any", "a", b"new")))
        tap.lose_answer(rawzk.MULTI, then=mount.kill9 if event == "crash" else None)
        fsync = pool.submit(os.fsync, file.fileno())
        if event == "crash":
            wait_for("the daemon has ended", lambda: not mount.process.is_running())
            assert start_successor()
        assert fsync.exception(TIMEOUT).errno == errno.EIO
        mount.sync()
        fails_with(errno.EIO, os.fsync, file.fileno())
    assert zk.exists("/d/a").version == 1
