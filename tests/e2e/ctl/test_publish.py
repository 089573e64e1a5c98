# SPDX-License-Identifier: Apache-2.0
"""zkfsctl publish: its input, its history and the rollout."""
import os
import re
import shutil
import signal

import pytest
from kazoo.security import make_acl, make_digest_acl

from harness.bench import REPO
from harness.ctl import ZKFSCTL, await_log
from harness.publishing import Group, entries_of, make, start_followers, states_of, words_of
from harness.waiting import holds_for, wait_for

HEADER = b"zkfsctl 1\nfile ../conf\n\n"
REFUSED_SAVE = "File too large"


def tree_of(zk, path=""):
    """{path: (data, version)}"""
    found = {}
    for name in set(zk.get_children(path or "/")) - {"zookeeper"}:
        data, stat = zk.get(f"{path}/{name}")
        found |= {f"{path}/{name}": (data, stat.version), **tree_of(zk, f"{path}/{name}")}
    return found


def test_history_keeps_every_writers_value_for_an_undo(ctl, mount, zk):
    assert ctl.run(*words_of(mount), "--message", "a\nb \033[m", stdin="one").returncode == 0
    zk.set("/conf", b"plain")
    for source, value in ("/dev/null", b""), (mount / "history/2", b"plain"), (mount / "history/2", b"plain"):
        assert ctl.run(*words_of(mount, source)).returncode == 0 and zk.get("/conf")[0] == value
    assert [entry[3:] for entry in entries_of(zk)] == [["stored", r"a\x0ab \x1b[m"], ["found"], ["stored"], ["stored"]]
    assert zk.get("/history/log")[0].startswith(HEADER) and zk.exists("/conf").version == 3


def test_long_history_is_cut_and_costs_no_more_requests(ctl, mount, zk):
    """A file named 4913 is a scratch file of vim."""
    zk.create("/history/log", HEADER + b"".join(b"%d 2026-12-31T21:06:55Z - found\n" % n for n in range(3910, 4900)), makepath=True)
    costs = []
    for number in range(4900, 4925):
        before = mount.requests()
        assert ctl.run(*words_of(mount), stdin=str(number)).returncode == 0 and zk.get(f"/history/{number}")[0] == b"%d" % number
        costs.append(mount.requests() - before)
    assert sorted(zk.get_children("/history")) == [*map(str, range(4905, 4925)), "log"] and len(entries_of(zk)) == 1000
    assert min(costs[-5:]) < min(costs[1:6]) + 10, costs  # an old copy is deleted


def test_keep_lasts_and_a_refused_publish_does_not_lower_it(bench, ctl, mount, zk):
    def copies():
        return sorted(int(name) for name in zk.get_children("/history") if name != "log")

    bench.expect_log(REFUSED_SAVE)
    zk.create("/history/log", HEADER + b"".join(b"%d 2026-12-31T21:06:55Z - found\n" % n for n in range(1, 21)), makepath=True)
    for path in "/conf", *(f"/history/{n}" for n in range(1, 21)):
        zk.create(path, path.encode())
    assert ctl.run(*words_of(mount), "--keep", 23, stdin="a").returncode == 0 and copies() == [*range(1, 23)]
    assert [ctl.run(*words_of(mount), stdin=value).returncode for value in "bc"] == [0, 0] and copies() == [*range(2, 25)]
    assert ctl.run(*words_of(mount), "--keep", 2, "--base", "/dev/null", stdin="stale").returncode == 76
    assert ctl.run(*words_of(mount), "--keep", 2, stdin="x" * 1100000).returncode == 69 and copies() == [*range(2, 25)]
    assert ctl.run(*words_of(mount), "--keep", 2, stdin="c").returncode == 0 and copies() == [23, 24]
    assert zk.get("/history/log")[0].startswith(b"zkfsctl 1\nfile ../conf\nkeep 2\n\n")


def test_history_of_a_file_keeps_a_numbered_directory(ctl, mount, zk):
    for value in "abcd":
        assert ctl.run(*words_of(mount), "--keep", 3, stdin=value).returncode == 0
    zk.create("/history/1/notes", b"why", makepath=True)
    done = ctl.run(*words_of(mount), stdin="e")
    assert (done.returncode, done.stderr) == (0, "") and zk.exists("/history/1/notes") and not zk.exists("/history/2")


@pytest.mark.parametrize("below", ["", "/f"], ids=["file", "directory"])
def test_history_neither_replaces_nor_deletes_what_a_user_has_put_there(bench, ctl, mount, zk, below):
    notes = "/history/2/why", "/history/3", "/history/5/why"
    for number in range(4):
        source = make(bench, str(number), {"f": b"%d" % number})
        done = ctl.run(*words_of(mount, source if below else source / "f"), "--keep", 2)
        assert (done.returncode, done.stderr) == (0, "")
        for path in notes * (number == 0):
            zk.create(path, b"notes", makepath=True)
    assert [entry[0] for entry in entries_of(zk)] == ["1", "4", "6", "7"] and not zk.exists("/history/4")
    assert [zk.get(path)[0] for path in (*notes, f"/history/7{below}")] == [b"notes"] * 3 + [b"3"]


def test_author_is_the_user_behind_sudo(bench, mount, zk):
    for number, (user, option) in enumerate([("ann", []), ("ann", ["--author", "bob"]), ("", [])]):
        bench.run(["env", f"SUDO_USER={user}", ZKFSCTL, *words_of(mount), *option], stdin=str(number))
    assert [entry[2].partition("@")[0] for entry in entries_of(zk)] == ["ann", "bob", "root"]


def test_author_replaces_the_user_and_stays_one_field(ctl, mount, zk):
    assert ctl.run(*words_of(mount), "--author", "Zoë B\n2", stdin="new").returncode == 0
    assert [entry[2:] for entry in entries_of(zk)] == [[rf"Zoë\x20B\x0a2@{os.uname().nodename}", "stored"]]


def test_documented_log_is_continued(ctl, mount, zk):
    log = re.search(r"```text\n(.*?)```", (REPO / "docs/dev/history.md").read_text(), re.S)[1].encode()
    zk.create("/history/log", log, makepath=True)
    assert ctl.run(*words_of(mount), stdin="new").returncode == 0
    assert re.fullmatch(re.escape(log) + rb"4 \S+Z \S+@\S+ stored\n", zk.get("/history/log")[0])


def test_bad_input_changes_nothing(bench, ctl, mount, new_mount, zk):
    bench.expect_log(REFUSED_SAVE)
    assert ctl.run(*words_of(mount), stdin="old").returncode == 0
    new_mount("other")
    bench.path("huge").write_bytes(bytes(1100000))
    bench.path("empty").touch()
    for path, data in {"/damaged/log": HEADER + b"1 x\n", "/newer/log": b"zkfsctl 2\n", "/app/1": b"x"}.items():
        zk.create(path, data, makepath=True)
    zk.create("/fixed", b"old", acl=[make_acl("world", "anyone", read=True)])
    before = tree_of(zk)
    for words, status, cause in (
        (". mnt/conf", 69, "Is a directory"),
        ("- mnt/app", 69, "Is a directory"),
        ("- mnt/new/", 2, "extra slash"),
        ("- mnt/.conf.swp --timeout 1", 69, "cannot create"),
        ("missing mnt/conf", 69, "No such file"),
        ("empty mnt/conf", 1, "is empty"),
        ("huge mnt/conf", 69, "File too large"),
        ("huge mnt/conf --history mnt/history", 69, "File too large"),
        ("huge mnt/conf --history mnt/new/history", 69, "File too large"),
        ("huge mnt/new/conf --history mnt/new/history", 69, "File too large"),
        ("huge mnt/new/conf", 69, "File too large"),
        ("- mnt/new --history mnt/history", 69, "is the history of ../conf, not of ../new"),
        ("- mnt/conf --history mnt/damaged", 69, "damaged in line 4"),
        ("- mnt/conf --history mnt/newer", 69, "newer format"),
        ("- mnt/conf --history mnt/app", 69, "is not a history"),
        ("- mnt/conf --history mnt/app/1", 69, "Not a directory"),
        ("- mnt/conf --history local", 69, "not on a zkfs mount"),
        ("- mnt/conf --history other/history", 2, "on the mount of"),
        ("- mnt/conf --history mnt", 2, "of its own"),
        ("- mnt/conf --history mnt/g --group mnt/./g --hosts 1", 2, "of its own"),
        ("- mnt/fixed --history mnt/new", 69, "fixed: Permission denied"),
        ("- mnt/conf --group mnt/g", 1, "no follower"),
        ("- mnt/conf --base missing --history mnt/new", 76, "does not exist"),
        ("- mnt/conf --keep 5", 2, "need --history"),
        ("- mnt/conf --author ann", 2, "need --history"),
        ("- mnt/conf --history mnt/history --keep 1", 2, "from 2 to 1000"),
        ("- mnt/conf --history mnt/history --keep 1001", 2, "from 2 to 1000"),
        (f"- mnt/conf --history mnt/history --author {'a' * 129}", 2, "longer than 128"),
        ("- mnt/new --mode 888", 2, "octal mode"),
        ("- mnt/new --base huge", 76, "differs from the base"),
    ):
        done = ctl.run("publish", *words.split(), stdin="new")
        assert done.returncode == status and cause in done.stderr, (words, done.stderr)
        assert tree_of(zk) == before, words


# ---- protection


@pytest.mark.parametrize("options", [["posix"], [], ["strict"]], ids=str)
def test_copies_have_the_acl_owner_and_mode_before_their_bytes(tap, ctl, new_mount, zk, options):
    zk.create("/conf", b"old", acl=[make_acl("ip", "127.0.0.1", all=True)])
    owner = new_mount("owner", options=["posix"])
    os.chown(owner / "conf", 1234, 5678)
    os.chmod(owner / "conf", 0o640)
    mount = new_mount(hosts=tap.hosts, options=options)
    wanted, seen = zk.get_acls("/conf")[0], []
    tap.on_request = lambda asked: zk.exists("/history/2") and seen.append(zk.get_acls("/history/2"))
    assert ctl.run(*words_of(mount), stdin="new").returncode == 0
    tap.on_request = lambda asked: None
    assert seen and all(acl == wanted for acl, stat in seen if stat.dataLength)
    assert [zk.get_acls(f"/history/{name}")[0] for name in ("1", "2", "log")] == [wanted] * 3


@pytest.mark.parametrize("options", [["posix"], []], ids=str)
@pytest.mark.parametrize("acl, mode", [
    ("ip:127.0.0.1:cdrwa", 0o644), ("ip:127.0.0.1:cdrwa,world:anyone:r", 0o755), ("world:anyone:cdrwa", 0o640), ("world:anyone:cdrwa", 0o755)])
def test_deleted_file_returns_as_it_was_last_published(ctl, new_mount, zk, acl, mode, options):
    owner = new_mount("owner", options=["posix"])
    assert ctl.run(*words_of(owner), stdin="open").returncode == 0
    os.chown(owner / "conf", 1234, 5678)
    os.chmod(owner / "conf", mode)
    os.setxattr(owner / "conf", "user.zk.acl", acl.encode())
    wanted = zk.get_acls("/conf")[0]
    assert ctl.run(*words_of(owner), stdin="secret").returncode == 0
    zk.delete("/conf")
    mount = new_mount(options=options)
    assert ctl.run(*words_of(mount, mount / "history/2")).returncode == 0 and zk.get("/conf")[0] == b"secret"
    assert zk.get_acls("/conf")[0] == zk.get_acls("/history/3")[0] == wanted and zk.exists("/conf").aversion == 0


@pytest.mark.parametrize("mode, acl", [(0o700, "world:anyone:cdrwa"), (0o755, "ip:127.0.0.1:cdrwa")])
def test_deleted_directory_does_not_return_less_protected(ctl, new_mount, zk, mode, acl):
    def create_private(name):
        (mount / name).mkdir(mode)
        os.setxattr(mount / name, "user.zk.acl", acl.encode())

    mount = new_mount(options=["posix", "acl=world:anyone:cdrwa"])
    words = [mount / "app/etc/conf", "--history", mount / "vault/history"]
    create_private("app")
    create_private("vault")
    assert ctl.run("publish", "-", *words, stdin="secret").returncode == 0
    zk.delete("/app", recursive=True)
    undo = ["publish", mount / "vault/history/1", *words]
    done = ctl.run(*undo)
    assert done.returncode == 69 and f"less protected than {mount / 'vault'}" in done.stderr and not zk.exists("/app")
    create_private("app")
    assert ctl.run(*undo).returncode == 0 and zk.get("/app/etc/conf")[0] == b"secret"


@pytest.mark.parametrize("options", [[], ["posix"], ["umask=077"], ["acl=ip:127.0.0.1:cdrwa"]], ids=str)
def test_deleted_directory_with_the_defaults_returns(ctl, new_mount, zk, options):
    mount = new_mount(options=options)
    for value in "one", "two":
        assert ctl.run("publish", "-", mount / "app/conf", "--history", mount / "history", stdin=value).returncode == 0
        assert zk.get("/app/conf")[0] == value.encode()
        zk.delete("/app", recursive=True)


def test_mode_precedes_the_bytes_of_a_new_file_and_its_copy(tap, ctl, new_mount, zk):
    mount, seen = new_mount(hosts=tap.hosts, options=["posix", "acl=ip:127.0.0.1:cdrwa"]), []
    tap.on_request = lambda asked: seen.extend(zk.get_acls(path) for path in ("/conf", "/history/1") if zk.exists(path))
    assert ctl.run(*words_of(mount), "--mode", 640, stdin="secret").returncode == 0
    tap.on_request = lambda asked: None
    assert {tuple(acl) == tuple(zk.get_acls("/conf")[0]) for acl, stat in seen if stat.dataLength} == {True}
    assert [(mount / name).stat().st_mode & 0o777 for name in ("conf", "history/1")] == [0o640] * 2
    done = ctl.run(*words_of(mount), "--mode", 600, stdin="second")
    assert done.returncode == 1 and "in spite of --mode 600" in done.stderr and (mount / "conf").stat().st_mode & 0o777 == 0o640
    (mount / "conf").unlink()
    assert ctl.run(*words_of(mount), "--mode", 600, stdin="third").returncode == 0
    assert [(mount / name).stat().st_mode & 0o777 for name in ("conf", "history/2")] == [0o600] * 2


def test_ordinary_user_publishes_a_read_only_file_with_a_history(bench, new_mount):
    mount = new_mount(options=["posix", "allow_other", "umask=000"])
    bench.folder.parent.chmod(0o755)
    program = shutil.copy(ZKFSCTL, bench.path("program"))
    bench.run(["setpriv", "--reuid=1234", "--regid=99", "--clear-groups", program, *words_of(mount), "--mode", "400", "--expose"], stdin="secret")
    assert [(mount / name).stat().st_mode & 0o777 for name in ("conf", "history/1", "history/log")] == [0o400, 0o400, 0o600]


def test_open_file_returns_with_the_acl_of_the_mount(ctl, mount, new_mount, zk):
    assert ctl.run(*words_of(mount), stdin="open").returncode == 0
    zk.delete("/conf")
    assert ctl.run(*words_of(new_mount("closed", options=["acl=ip:127.0.0.1:cdrwa"])), stdin="secret").returncode == 0
    assert zk.get_acls("/conf")[0] == [make_acl("ip", "127.0.0.1", all=True)]


def test_copy_is_private_if_its_group_cannot_be_kept(bench, new_mount):
    mount = new_mount(options=["posix", "allow_other", "umask=000"])
    mount.write("conf", b"old")
    os.chown(mount / "conf", 1234, 5678)
    os.chmod(mount / "conf", 0o660)
    bench.folder.parent.chmod(0o755)
    program = shutil.copy(ZKFSCTL, bench.path("program"))
    for user, groups, group, mode in (1234, "1", 99, 0o600), (1235, "5678", 5678, 0o660):
        as_user = ["setpriv", f"--reuid={user}", "--regid=99", f"--groups={groups}", program]
        bench.run([*as_user, "publish", "-", mount / "conf", "--history", mount / str(user)], stdin=str(user))
        copy = (mount / f"{user}/2").stat()
        assert (copy.st_uid, copy.st_gid, copy.st_mode & 0o777) == (user, group, mode)


def test_history_that_would_expose_a_value_is_refused(ctl, new_mount, zk):
    posix, plain = new_mount(options=["posix"]), new_mount("plain", options=["umask=077", "acl=world:anyone:cdrwa"])
    zk.create("/acl", None, acl=[make_acl("ip", "127.0.0.1", all=True)])
    (posix / "mode").mkdir(0o700)
    for mount, name in (plain, "acl"), (posix, "mode"), (plain, "mode"):
        file, value = mount / name / "conf", f"by {mount.name}"
        assert ctl.run("publish", "-", file, "--history", mount / name / "history", stdin=value).returncode == 0
        done = ctl.run("publish", "-", file, "--history", mount / "open", stdin="new")
        assert done.returncode == 69 and f"less protected than {mount / name};" in done.stderr
        assert file.read_text() == value and not zk.exists("/open")
    zk.create("/conf", b"old", acl=[make_digest_acl("ann", "secret", all=True), make_acl("ip", "127.0.0.1", read=True, write=True)])
    done = ctl.run(*words_of(plain), stdin="new")
    assert done.returncode == 69 and "masks" in done.stderr and not zk.exists("/history")


# ---- rollouts


def test_rejected_value_is_replaced_by_the_previous_one(ctl, mount, zk):
    mount.write("conf", b"old")
    start_followers(ctl, mount, "a", "b")
    done = ctl.run(*words_of(mount, group=True), stdin="good")
    assert (done.returncode, sorted(done.stdout.splitlines()), done.stderr) == (0, ["a applied", "b applied"], "")
    for words in words_of(mount, group=True), ["publish", "-", mount / "conf", "--group", mount / "rollout", "--retry"]:
        done = ctl.run(*words, stdin="bad")
        assert done.returncode == 1 and sorted(re.findall(r"^[ab] (\w+)", done.stdout, re.M)) == ["failed", "held"]
        assert done.stderr == "zkfsctl: the rollout failed; the previous value is restored\n"
        assert zk.get("/conf")[0] == b"good" and ctl.lines("a") == ctl.lines("b") == ["good"]
    assert states_of(zk) == ["found", "applied", "failed", "restored"]


@pytest.fixture
def publisher(bench, ctl, mount):
    """Publishes a bad value. It has printed the refusal of the host a, and waits for b until hold-b is removed."""
    mount.write("conf", b"old")
    start_followers(ctl, mount, "a", "b", step="--check")
    bench.path("hold-b").touch()
    bench.path("new").write_text("bad")
    started = ctl.start(*words_of(mount, "new", group=True))
    await_log(started, "a refused")
    wait_for("b checks the value", bench.path("busy").exists)
    yield started
    bench.path("hold-b").unlink(missing_ok=True)


def test_signal_restores_nothing_and_the_same_command_continues(bench, ctl, mount, zk, publisher):
    assert publisher.terminate() == 128 + signal.SIGTERM and "the new value is stored" in publisher.log()
    assert zk.get("/conf")[0] == b"bad" and "run the same command again" in publisher.log()
    bench.path("hold-b").unlink()
    assert ctl.run(*words_of(mount, "new", group=True)).returncode == 1
    assert zk.get("/conf")[0] == b"old" and states_of(zk) == ["found", "failed", "restored"]


def test_group_excludes_a_second_publisher_but_no_plain_save(ctl, mount, zk, publisher):
    done = ctl.run(*words_of(mount, group=True), "--timeout", 0.1, stdin="second")
    assert done.returncode == 75 and "another publisher" in done.stderr and done.stderr.endswith("nothing is stored\n")
    zk.set("/conf", b"plain")
    assert publisher.wait() == 76 and zk.get("/conf")[0] == b"plain" and states_of(zk) == ["found", "replaced"]


def test_damaged_history_does_not_prevent_the_restore(bench, zk, publisher):
    zk.set("/history/log", b"damaged\n")
    bench.path("hold-b").unlink()
    assert publisher.wait() == 1 and "damaged in line 1" in publisher.log() and zk.get("/conf")[0] == b"old"


def test_rollback_skips_the_rejected_value_of_a_killed_publisher(bench, ctl, mount, zk, publisher):
    publisher.kill9()
    bench.path("hold-b").unlink()
    assert ctl.run(*words_of(mount, group=True), stdin="bad too").returncode == 1
    assert zk.get("/conf")[0] == b"old" and states_of(zk) == ["found", "failed", "failed", "restored"]


def test_next_publisher_awaits_the_host_that_still_tries_a_killed_value(bench, ctl, mount, zk):
    group = Group(ctl, mount).start(1)
    bench.sh("echo bad 1 >one; echo bad 2 >two")
    group.mark("hangs", "h0")
    killed = ctl.start(*group.words("one"))
    wait_for("the host reloads", lambda: group.ran("bad 1") == 1)
    killed.kill9()
    publisher = ctl.start(*group.words("two"))
    waits = holds_for(0.5, lambda: zk.get("/conf")[0] == b"bad 1\n")
    group.unmark("hangs", "h0")
    assert (waits, publisher.wait(), zk.get("/conf")[0]) == (True, 1, b"v1\n") and ctl.lines("reloads").count("h0 bad 1") == 1


def test_rollback_restores_an_unfinished_value_that_the_hosts_have_applied(ctl, mount, zk):
    group = Group(ctl, mount).start(1)
    wait_for("the value is stored", lambda: group.publish("v2", "--hosts", 2, "--timeout", 0.5).returncode == 75 and mount.read("conf") == b"v2\n")
    group.await_hosts(1)
    assert group.publish("bad").returncode == 1
    assert zk.get("/conf")[0] == b"v2\n" and states_of(zk) == ["found", "replaced", "failed", "restored"]


def test_timeout_restores_nothing(ctl, mount, zk):
    mount.write("conf", b"old")
    done = ctl.run(*words_of(mount, group=True), "--hosts", 1, "--timeout", 0.1, stdin="new")
    assert done.returncode == 75 and zk.get("/conf")[0] == b"new" and states_of(zk) == ["found", "rolling"]
    assert "run the same command again" in done.stderr and done.stderr.endswith("the new value is stored\n")
    start_followers(ctl, mount, "a")
    assert ctl.run(*words_of(mount, group=True), stdin="new").returncode == 0 and states_of(zk) == ["found", "applied"]


@pytest.mark.parametrize("followed", ["conf", "missing/conf"])
def test_publisher_says_that_a_host_follows_another_path(bench, ctl, mount, followed):
    mount.write("conf", b"old")
    bench.path("new").write_text("new")
    for host, path in ("a", followed), ("b", "canary/conf"):
        ctl.start("follow", mount / path, "--to", host, "--name", host, "--group", mount / "rollout")
    wait_for("both have joined", lambda: mount.read("rollout/hosts/a") and mount.read("rollout/hosts/b"), ignoring=[FileNotFoundError])
    publisher = ctl.start("publish", "new", mount / "canary/conf", "--group", mount / "rollout", "--hosts", 1, "--timeout", "1h")
    await_log(publisher, f"the host a follows {mount / followed}, not {mount / 'canary/conf'}")
    assert publisher.terminate() == 128 + signal.SIGTERM and publisher.log().count("the host a follows") == 1


def test_nothing_is_stored_if_all_hosts_follow_another_path(bench, ctl, mount, zk):
    for path in "/conf/old", "/other":
        zk.create(path, b"old", makepath=True)
    mount.sync()
    start_followers(ctl, mount, "a", "b")
    before = tree_of(zk, "/conf"), zk.get("/other")
    for path, cause in ("conf/old", "whole directory"), ("conf/sub/new", "whole directory"), ("other", f"follow {mount / 'conf'}, not"):
        for option in [], ["--dry-run"]:
            done = ctl.run("publish", "-", mount / path, "--group", mount / "rollout", *option, stdin="new")
            assert done.returncode == 1 and cause in done.stderr and done.stderr.endswith("nothing is stored\n"), done.stderr
    assert (tree_of(zk, "/conf"), zk.get("/other")) == before
    bench.sh("cp -a mnt/conf base && cp -a base edited && echo new >edited/new")
    assert ctl.run("publish", "edited", mount / "conf", "--base", "base", "--group", mount / "rollout").returncode == 0


def test_chroot_or_link_is_no_other_path(ctl, server, new_mount, zk):
    zk.create("/app/conf", b"old", makepath=True)
    whole, chroot = new_mount(options=["posix"]), new_mount("chroot", hosts=f"{server.hosts}/app", options=["posix"])
    (chroot / "link").symlink_to("conf")
    for host, name in ("a", "conf"), ("b", "link"):
        ctl.start("follow", chroot / name, "--to", host, "--name", host, "--group", chroot / "rollout")
    for value in "one", "two":
        done = ctl.run("publish", "-", whole / "app/conf", "--group", whole / "app/rollout", "--hosts", 2, stdin=value)
        assert sorted(done.stdout.splitlines()) == ["a applied", "b applied"] and "follows" not in done.stderr
    assert b"\nsource ../conf\n" in zk.get("/app/rollout/hosts/a")[0]
    # A report that named the link's target would be outdated as soon as the link is switched.
    assert b"\nsource " not in zk.get("/app/rollout/hosts/b")[0]
