# SPDX-License-Identifier: Apache-2.0
"""zkfsctl publish with a directory as its source."""
import itertools
import os
import shutil
import signal

import pytest
from kazoo.security import make_acl

from harness import rawzk
from harness.bench import BROKEN_LINE
from harness.ctl import ZKFSCTL
from harness.lockstep import LockstepRelay
from harness.publishing import entries_of, files_of, make, states_of, words_of, znodes_of
from harness.waiting import TIMEOUT, wait_for

LOCAL = [make_acl("ip", "127.0.0.1", all=True)]
REFUSED_UPDATE = "an update was refused"


def follow(ctl, mount):
    """Starts a follower that rejects each version with a file named bad."""
    common = [mount / "conf", "--group", mount / "rollout", "--timeout", TIMEOUT]
    ctl.start("follow", *common, "--to", "etc", "--name", "h", "--settle", 0, "--debounce", 0, "--check", '! test -e "$ZKFS_FILE/bad"')
    assert ctl.run("wait", *common, "--hosts", 1).returncode == 0


@pytest.mark.apache_ci
def test_versions_replace_each_other_in_place_and_the_history_undoes_them(bench, ctl, mount, zk):
    one = {"same": b"s", "main": b"1", "gone": b"", "kind/file": b"\0\n", "a b~": b"x", "empty.d": None}
    two = {"same": b"s", "main": b"2", "kind": b"now a file", "a b~/below": b"x"}
    assert ctl.run(*words_of(mount, make(bench, "one", one)), "--base", "/dev/null").returncode == 0 and files_of(zk) == one
    before = znodes_of(zk, "/conf")
    assert ctl.run(*words_of(mount, make(bench, "two", two)), "--base", "one", "--author", "ann").returncode == 0
    after = znodes_of(zk, "/conf")
    assert files_of(zk) == two and after["same"] == before["same"] and after["main"][1].czxid == before["main"][1].czxid
    assert len({stat.mzxid for path, (_, stat) in after.items() if path != "same"}) == 1
    zk.set("/conf/main", b"edited")
    assert ctl.run(*words_of(mount, "one"), "--base", "two").returncode == 76
    assert ctl.run(*words_of(mount, mount / "history/1"), "--keep", 2).returncode == 0 and files_of(zk) == one
    assert states_of(zk) == ["stored", "stored", "found", "stored"] and entries_of(zk)[1][2].startswith("ann@")
    assert sorted(zk.get_children("/history")) == ["3", "4", "log"] and files_of(zk, "/history/3") == two | {"main": b"edited"}


def test_bad_input_changes_nothing(bench, ctl, mount, zk):
    bench.expect_log(REFUSED_UPDATE)
    assert ctl.run(*words_of(mount, make(bench, "good", {"a": b"1"}))).returncode == 0
    make(bench, "empty", {})
    make(bench, "large", {"a": bytes(600000), "b": bytes(600000)})
    make(bench, "newline", {"a\ndelete any b": b""})
    make(bench, "reserved", {".zk": b""})
    (make(bench, "link", {}) / "a").symlink_to("../good/a")
    bench.path("alias").symlink_to("mnt/conf")
    zk.create("/members/one", ephemeral=True, makepath=True)
    zk.create("/data", b"data")
    for path in "/data/a", "/huge/b", "/huge/c":
        zk.create(path, bytes(600000), makepath=True)

    def versions():
        return {path: stat.mzxid for path, (_, stat) in znodes_of(zk, "").items()}

    before = versions()
    for words, status, cause in (
        ("empty mnt/conf", 1, "is empty"),
        ("large mnt/conf --history mnt/history", 69, "does not fit one"),
        ("newline mnt/conf", 69, "does not allow one of the names"),
        ("reserved mnt/new/conf --history mnt/new/history", 69, "does not allow one of the names"),
        ("reserved mnt/conf --delete --history mnt/history", 69, "does not allow one of the names"),
        ("link mnt/conf", 69, "link/a: it is a symbolic link"),
        ("good mnt/members", 69, "members/one: it is an ephemeral"),
        ("good mnt/data", 69, "holds data"),
        ("good mnt/huge --delete --group mnt/rollout --hosts 1", 69, "could not be taken back"),
        ("good mnt/conf/a", 69, "cannot replace the file"),
        ("good mnt/conf --base good/a", 69, "Not a directory"),
        ("good mnt/conf --group alias/rollout", 2, "outside the published directory"),
        ("good mnt/conf --history mnt/conf/history", 2, "of its own"),
        ("good mnt/new --base good", 76, "differs from the base"),
    ):
        done = ctl.run("publish", *words.split())
        assert done.returncode == status and cause in done.stderr, (words, done.stderr)
        assert versions() == before, words


def test_change_that_the_publisher_has_not_seen_is_kept(bench, tap, ctl, new_mount, zk):
    mount = new_mount(hosts=tap.hosts)
    assert ctl.run("publish", make(bench, "one", {"a": b"1", "b": b"1"}), mount / "conf").returncode == 0
    reads = itertools.count()  # the mount reads the new name only when it has the whole list
    tap.on_request = lambda asked: asked == (rawzk.GET_ACL, "/conf/c") and next(reads) == 0 and zk.set("/conf/b", b"theirs")
    assert ctl.run("publish", make(bench, "two", {"a": b"2", "b": b"1", "c": b""}), mount / "conf", "--base", "one").returncode == 76
    assert files_of(zk) == {"a": b"1", "b": b"theirs"}


@pytest.mark.parametrize("before", [False, True], ids=["reply", "request"])
def test_lost_transaction_is_stored_once(bench, tap, ctl, new_mount, zk, before):
    bench.expect_log(BROKEN_LINE, "the outcome of an update is unknown")
    mount = new_mount(hosts=tap.hosts)
    assert ctl.run("publish", make(bench, "one", {"a": b"1"}), mount / "conf").returncode == 0
    losses = []
    tap.on_request = lambda asked: asked == (rawzk.GET_ACL, "/conf/b") and not losses and losses.append(tap.lose_answer(rawzk.MULTI, before=before))
    done = ctl.run("publish", make(bench, "two", {"a": b"2", "b": b"2"}), mount / "conf", "--base", "one")
    assert done.returncode == 0 and "Input/output error" in done.stderr
    assert files_of(zk) == {"a": b"2", "b": b"2"} and zk.exists("/conf/a").version == 1


@pytest.mark.parametrize("has_history", [False, True], ids=["plain", "history"])
@pytest.mark.parametrize("options", [["posix"], ["strict"]], ids=str)
@pytest.mark.threads
def test_restored_key_and_its_copies_keep_the_acl_owner_and_mode(bench, ctl, new_mount, zk, options, has_history):
    zk.create("/conf", None)
    zk.create("/conf/cert", b"cert")
    zk.create("/conf/key", b"key", acl=LOCAL)
    owner = new_mount("owner", options=["posix"])
    os.chown(owner / "conf/key", 1234, 5678)
    os.chmod(owner / "conf/key", 0o640)
    wanted = zk.get_acls("/conf/key")[0]
    mount = new_mount(options=options)
    follow(ctl, owner)
    history = ["--history", mount / "history"] * has_history
    source = make(bench, "new", {"cert": b"new", "bad": b""})
    done = ctl.run("publish", source, mount / "conf", "--delete", "--group", mount / "rollout", *history)
    assert done.returncode == 1 and files_of(zk) == {"cert": b"cert", "key": b"key"}, done.stderr
    for top in ["conf", *["history/1", "history/3"] * has_history]:
        assert zk.get_acls(f"/{top}/key")[0] == wanted, top


def test_new_entries_get_the_mode_of_their_source_and_the_acl_of_their_directory(bench, ctl, new_mount, zk):
    mount = new_mount(options=["posix", "allow_other", "umask=000"])
    zk.create("/conf", None, acl=LOCAL)
    zk.create("/conf/old", b"0")
    bench.folder.parent.chmod(0o755)
    as_user = ["setpriv", "--reuid=1234", "--regid=99", "--clear-groups", shutil.copy(ZKFSCTL, bench.path("program"))]
    source = make(bench, "source", {"old": b"1", "sub/key": b"1"})
    bench.run(["chown", "-R", "1234", source])
    (source / "sub/key").chmod(0o600)
    bench.run([*as_user, *words_of(mount, source)])
    (source / "more").mkdir()
    (source / "more/file").touch()
    bench.run([*as_user, *words_of(mount, source), "--mode", 640])
    for top in "conf", "history/3":
        assert [(mount / top / name).stat().st_mode & 0o777 for name in ("sub/key", "more", "more/file")] == [0o600, 0o750, 0o640]
        assert all(zk.get_acls(f"/{top}/{name}")[0][0] == LOCAL[0] for name in ("sub", "sub/key", "more/file"))


def test_private_file_is_not_exposed_by_an_earlier_copy_of_its_name(bench, ctl, new_mount):
    mount = new_mount(options=["posix"])
    for number, bits in enumerate([0o644, None, 0o600]):
        source = make(bench, f"source{number}", {"main": b"1", **({"token": b"secret"} if bits else {})})
        if bits:
            (source / "token").chmod(bits)
        bench.run([ZKFSCTL, *words_of(mount, source), "--delete", "--expose"])
    assert [(mount / top / "token").stat().st_mode & 0o777 for top in ("conf", "history/3")] == [0o600, 0o600]


def test_refused_teammate_leaves_the_history_usable(bench, new_mount, zk):
    mount = new_mount(options=["posix", "allow_other"])
    for name in "team", "team/history":
        (mount / name).mkdir()
        os.chown(mount / name, 0, 70)
        (mount / name).chmod(0o2775)
    bench.folder.parent.chmod(0o755)
    program = shutil.copy(ZKFSCTL, bench.path("program"))
    for number, (user, status) in enumerate([(1001, 0), (1002, 69), (1001, 0)]):
        source = make(bench, f"source{number}", {"main": b"%d" % number})
        as_user = ["setpriv", f"--reuid={user}", f"--regid={user}", "--groups=70", program]
        done = bench.run([*as_user, "publish", source, mount / "team/conf", "--history", mount / "team/history"], check=False)
        assert done.returncode == status, done.stderr
    assert files_of(zk, "/team/conf") == {"main": b"2"}


def test_round_trips_do_not_grow_with_the_files(bench, ctl, new_mount, server, zk):
    trips = {}
    for count in 10, 200:
        multi = zk.transaction()
        for path in f"/{count}", *(f"/{count}/f{n}" for n in range(count)):
            multi.create(path, b"old" if "f" in path else b"")
        multi.commit()
        source = make(bench, f"new{count}", {f"f{n}": b"new" for n in range(count)})
        with LockstepRelay(server) as relay:
            mount = new_mount(f"mnt{count}", hosts=relay.hosts)
            trips[count] = relay.measure(lambda: bench.run([ZKFSCTL, "publish", source, mount / str(count)])).round_trips
            mount.unmount()
    assert trips[200] < 3 * trips[10], trips


def test_script_that_was_rejected_without_its_execute_bit_gets_the_bit_next_time(bench, ctl, new_mount):
    mount = new_mount(options=["posix"])
    with_script, without = make(bench, "with", {"conf": b"1", "hook": b"1"}), make(bench, "without", {"conf": b"1"})
    (with_script / "hook").chmod(0o640)
    for source in with_script, without:
        assert ctl.run(*words_of(mount, source), "--delete", "--expose").returncode == 0
    (with_script / "hook").chmod(0o755)
    assert ctl.run(*words_of(mount, with_script)).returncode == 0
    assert (mount / "conf/hook").stat().st_mode & 0o777 == 0o750


def test_root_that_may_not_set_owners_publishes_as_an_ordinary_user(bench, new_mount):
    """The copy in the history needs the same rights as the rollback of a deleted file."""
    bench.expect_log("may not give the entry that owner")
    mount = new_mount(options=["posix"])
    (mount / "conf").mkdir()
    mount.write("conf/key", b"secret")
    os.chown(mount / "conf/key", 0, 33)
    (mount / "conf/key").chmod(0o640)
    bench.run(["setpriv", "--bounding-set=-all", ZKFSCTL, *words_of(mount, make(bench, "source", {"main": b"1"})), "--delete"])
    assert os.listdir(mount / "conf") == ["main"] and mount.read("history/1/key") == b"secret"
    assert (mount / "history/1/key").stat().st_mode & 0o777 == 0o600


def test_first_publication_goes_into_a_subtree_with_empty_data(bench, ctl, server, new_mount, zk):
    zk.create("/app", b"")
    mount = new_mount(hosts=f"{server.hosts}/app")
    source = make(bench, "source", {"a": b"1"})
    assert ctl.run("publish", source, mount / "conf").returncode == 0
    zk.create("/app/idle/old", b"1", makepath=True)
    mount.sync()
    (mount / "idle/old").unlink()
    assert ctl.run("publish", source, mount / "idle").returncode == 0
    assert files_of(zk, "/app") == {"conf/a": b"1", "idle/a": b"1"}


def test_source_whose_link_is_switched_is_read_again(bench, ctl, mount, zk):
    for version in "1", "2":
        make(bench, version, {"a": version.encode(), "b": version.encode()})
    bench.path("current").symlink_to("1")
    files = [word for name in "ab" for word in ("-P", bench.path("1") / name)]
    strace = ["strace", "-D", "-o", "trace", *files, "-e", "inject=read:signal=SIGSTOP:when=1", "-E", "LSAN_OPTIONS=detect_leaks=0"]
    publisher = ctl.start("publish", "current", mount / "conf", prefix=strace)
    wait_for("the publisher has read one file", lambda: "--- stopped by SIGSTOP ---" in ctl.lines("trace"))
    bench.run(["ln", "-sfn", "2", "current"])
    os.kill(publisher.pid, signal.SIGCONT)
    assert publisher.wait() == 0 and files_of(zk) == {"a": b"2", "b": b"2"}


@pytest.mark.parametrize("source", ["source", "source/core"])
def test_source_that_cannot_fit_is_not_read_to_its_end(bench, ctl, mount, source):
    core = make(bench, "source", {"core": b""}) / "core"
    os.truncate(core, 2 << 30)
    strace = ["strace", "-o", "trace", "-P", core, "-e", "trace=read", "-E", "LSAN_OPTIONS=detect_leaks=0"]
    assert bench.run([*strace, ZKFSCTL, "publish", source, mount / "conf"], check=False).returncode == 69
    assert sum(int(line.rpartition("= ")[2]) for line in ctl.lines("trace") if line.startswith("read(")) < 2 << 20
