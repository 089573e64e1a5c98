# SPDX-License-Identifier: Apache-2.0
"""What zkfsctl publish says about a change, before it with --dry-run and after it."""
import functools
import os
import re

import pytest
from kazoo.security import make_acl

from harness import rawzk
from harness.bench import BROKEN_LINE
from harness.ctl import ZKFSCTL
from harness.publishing import files_of, make, words_of, znodes_of
from harness.terminal import Terminal
from harness.waiting import TIMEOUT, wait_for

LOCAL = [make_acl("ip", "127.0.0.1", all=True)]
WRITES = {rawzk.CREATE, rawzk.DELETE, rawzk.SET_DATA, rawzk.SET_ACL}


def publish(ctl, *words):
    """Returns standard error."""
    done = ctl.run("publish", *words)
    assert done.returncode == 0, done.stderr
    return done.stderr


def test_dry_run_lists_the_changes_and_writes_nothing(bench, tap, ctl, new_mount, zk):
    mount = new_mount(hosts=tap.hosts, options=["posix", "scratch=off"])
    one = {"same": b"1", "key": b"SECRET", "old/f": b"1", "kind": b"1"}
    publish(ctl, make(bench, "one", one), mount / "conf", "--history", mount / "history")
    make(bench, "two", {"same": b"1", "key": b"SECRET 2", "a b": b"1", "kind": None})
    before = zk.exists("/"), zk.exists("/history"), zk.exists("/conf")
    tap.forget()
    for words, lines in (
        ("one mnt/conf --history mnt/history", []),
        ("two mnt/conf --history mnt/history --group mnt/g --hosts 1 --mode 644",
         ["create a b", "change key", "delete kind", "create kind/", "delete old/", "delete old/f"]),
        ("one/old mnt/new/conf --history mnt/new/history --keep 30", ["create ./", "create f"]),
        ("one/key mnt/conf/key", []),
        ("two/key mnt/conf/key --mode 644", ["change ."]),
        ("two/key mnt/new/key --history mnt/new/history", ["create ."]),
    ):
        done = ctl.run("publish", *words.split(), "--dry-run")
        assert (done.returncode, done.stdout.splitlines()) == (0, lines) and "SECRET" not in done.stderr, (words, done.stderr)
    assert not [asked for asked in tap.asked if asked[0] in WRITES]
    assert (zk.exists("/"), zk.exists("/history"), zk.exists("/conf")) == before and files_of(zk) == one


def test_dry_run_warns_that_a_lower_keep_deletes_saved_values(ctl, mount):
    for value in "abc":
        assert ctl.run(*words_of(mount), stdin=value).returncode == 0
    for keep, warns in (2, True), (20, False):
        done = ctl.run(*words_of(mount), "--keep", keep, "--dry-run", stdin="c")
        assert (done.returncode, done.stdout, "delete any older values" in done.stderr) == (0, "", warns)


def test_dry_run_fails_as_the_real_command_does(bench, ctl, mount, zk):
    bench.expect_log("an update was refused", "File too large")
    publish(ctl, make(bench, "good", {"a": b"1"}), mount / "conf", "--history", mount / "history")
    make(bench, "other", {"a": b"2"})
    make(bench, "large", {"a": bytes(1100000)})
    make(bench, "emoji", {"sub/\U0001f600": b"1"})
    make(bench, "reserved", {"sub/.zk": b"1"})
    (make(bench, "link", {}) / "a").symlink_to("../good/a")
    for words, status, cause in (
        ("large mnt/conf", 69, "does not fit"),
        ("large/a mnt/conf/a", 69, "File too large"),
        ("emoji mnt/conf", 69, "conf/sub/\U0001f600: ZooKeeper or the mount does not allow"),
        ("reserved mnt/conf --history mnt/history", 69, "conf/sub/.zk: ZooKeeper or the mount does not allow"),
        ("link mnt/conf", 69, "cp -rL"),
        ("other mnt/conf --base /dev/null", 76, "differs from the base"),
        ("other mnt/conf --group mnt/g", 1, "no follower"),
        ("other mnt/new --history mnt/history", 69, "is the history of"),
        ("other mnt/conf --mode 600", 69, "does not store modes"),
        ("other/a mnt/new --mode 600", 69, "does not store modes"),
        ("other/a mnt/conf/a --mode 600", 69, "does not store modes"),
    ):
        for option in ["--dry-run"], []:
            done = ctl.run("publish", *words.split(), *option)
            assert (done.returncode, done.stdout) == (status, "") and cause in done.stderr, (words, option, done.stderr)
    assert files_of(zk) == {"a": b"1"}


@pytest.mark.parametrize("has_posix", [True, False], ids=["posix", "plain"])
def test_new_file_that_is_exposed_is_named_in_advance_and_afterwards(bench, ctl, new_mount, has_posix):
    mount = new_mount(options=["posix"] * has_posix)
    for name in "own", "parent", "group":
        make(bench, name, {"key": b"1", "main": b"1"})
    bench.path("own/key").chmod(0o600)
    bench.path("parent").chmod(0o700)
    bench.path("group/key").chmod(0o640)
    os.chown(bench.path("group/key"), 0, 4001)
    (mount / "open").mkdir(0o755)
    (mount / "closed").mkdir(0o700)
    for source, path, is_exposed in (
        ("own", "a", not has_posix),
        ("own/key", "b/key", True),
        ("own/key", "closed/key", not has_posix),
        ("own/main", "c", False),
        ("parent", "open", True),
        ("parent", "d", not has_posix),
        ("group", "e", True),
    ):
        for option in ["--dry-run"], []:
            said = publish(ctl, source, mount / path, *option)
            assert re.fullmatch(r"zkfsctl: warning: .*/key\b.*\n" if is_exposed else "", said), (source, path, option, said)


def test_changed_file_is_named_in_a_dry_run_and_in_a_script(bench, ctl, mount):
    source = make(bench, "source", {f"f{n}": b"0" for n in range(5)})
    assert publish(ctl, source, mount / "conf") == ""
    source.chmod(0o700)
    (source / "f0").write_text("1")
    assert "conf/f0;" in publish(ctl, source, mount / "conf", "--dry-run") and "conf/f0;" in publish(ctl, source, mount / "conf")
    for file in source.iterdir():
        file.write_text("2")
    assert re.fullmatch(r"zkfsctl: warning: .*conf/f2 and 2 more;.*\n", publish(ctl, source, mount / "conf"))


def test_scheduled_job_is_told_of_a_mode_that_it_has_requested_in_vain(bench, ctl, new_mount):
    mount, source = new_mount(options=["posix"]), make(bench, "source", {"key": b"1"})
    assert publish(ctl, source, mount / "conf") == ""
    (source / "key").write_text("2")
    assert "conf/key" in publish(ctl, source, mount / "conf", "--mode", "600")


def test_here_document_is_no_private_source(bench, mount):
    terminal = Terminal(bench, ["sh", "-c", 'umask 077; echo text >file; exec <file; rm file; umask 022; "$0" publish - mnt/conf', ZKFSCTL])
    assert (terminal.end(), terminal.shown) == (0, "") and mount.read("conf") == b"text\n"


def test_deletion_of_foreign_entries_is_named_with_the_command_that_undoes_it(bench, ctl, mount, zk):
    words = [mount / "it's", "--history", mount / "old ones"]
    publish(ctl, make(bench, "one", {"main": b"1", "spare": b"1"}), *words)
    zk.create("/it's/other/db", b"theirs", makepath=True)
    two = make(bench, "two", {"main": b"2"})
    assert "would delete entries" in publish(ctl, two, *words, "--dry-run")
    warning, remedy = publish(ctl, two, *words).splitlines()
    assert f"{words[0]}/other/" in warning and "db" not in warning.rpartition("/other/")[2]
    bench.run(["sh", "-c", f'PATH={ZKFSCTL.parent}:$PATH; {remedy.partition("version: ")[2]}'])
    assert zk.get("/it's/other/db")[0] == b"theirs"
    assert publish(ctl, two, *words) == "", "the last publication has put all of them there"
    zk.create("/it's/other", b"seen")
    assert publish(ctl, two, *words, "--base", make(bench, "base", {"main": b"2", "other": b"seen"})) == ""


def test_own_entries_are_deleted_in_silence_after_a_chmod(bench, ctl, new_mount, zk):
    mount = new_mount(options=["posix"])
    assert publish(ctl, make(bench, "one", {"main": b"1", "spare": b"1"}), mount / "conf") == ""
    (mount / "conf").chmod(0o750)
    mount.sync()
    assert publish(ctl, make(bench, "two", {"main": b"1"}), mount / "conf") == "" and not zk.exists("/conf/spare")


def test_empty_name_is_reported_after_a_chmod_of_the_parent(bench, ctl, new_mount):
    mount = new_mount(options=["posix"])
    assert publish(ctl, make(bench, "other", {"db": b"1"}), mount / "web/other") == ""
    (mount / "web").chmod(0o750)
    mount.sync()
    assert "web/other/" in publish(ctl, make(bench, "conf", {"mine/main": b"1"}), mount / "web")


def test_copy_with_the_group_root_is_not_named(bench, ctl, new_mount):
    mount, key = new_mount(options=["posix"]), make(bench, "source", {"key": b"1"}) / "key"
    words = [key, mount / "key", "--history", mount / "history"]
    assert publish(ctl, *words, "--mode", "640") == ""
    os.chown(mount / "key", 4001, 4001)
    key.write_text("2")
    assert publish(ctl, *words) == "", "only the group root can read the first copy"
    (mount / "key").chmod(0o600)
    assert "the saved value" in publish(ctl, *words, "--dry-run")


def test_deleted_history_and_git_repository_are_named(bench, ctl, mount):
    source = make(bench, "source", {"main": b"1", "log": b"", ".gitignore": b"*.o"})
    assert publish(ctl, source, mount / "site/conf", "--history", mount / "site/history") == ""
    said = publish(ctl, source, mount / "site", "--dry-run")
    assert f"would delete the history {mount / 'site/history'}/," in said and "every previous entry" in said
    said = publish(ctl, source, mount / "site")
    assert f"has deleted the history {mount / 'site/history'}/," in said and "every previous entry" in said
    assert re.fullmatch(r".*git/\.git/.*git archive.*\n", publish(ctl, make(bench, "git", {"main": b"1", ".git/config": b"1"}), mount / "site"))


def test_warning_survives_a_lost_reply(bench, tap, ctl, new_mount, zk):
    bench.expect_log(BROKEN_LINE, "the outcome of an update is unknown")
    zk.create("/conf/theirs", b"1", makepath=True)
    mount, losses = new_mount(hosts=tap.hosts), []
    tap.on_request = lambda asked: asked == (rawzk.GET_ACL, "/conf/b") and not losses and losses.append(tap.lose_answer(rawzk.MULTI))
    said = publish(ctl, make(bench, "source", {"b": b"1"}), mount / "conf")
    assert "Input/output error" in said and said.count("conf/theirs") == 1


def test_mode_from_the_history_is_explained(bench, ctl, new_mount):
    mount = new_mount(options=["posix"])
    source = make(bench, "source", {"main": b"1", "extra": b"1"})
    (source / "extra").chmod(0o600)
    for name in source, make(bench, "without", {"main": b"1"}):
        assert publish(ctl, *words_of(mount, name)[1:]) == ""
    (source / "extra").chmod(0o644)
    assert "conf/extra would get a narrower mode" in publish(ctl, *words_of(mount, source)[1:], "--dry-run")
    assert re.fullmatch(r".*conf/extra got a narrower mode.*/history/3\n", publish(ctl, *words_of(mount, source)[1:]))


def test_script_is_told_of_a_mode_from_the_history_if_the_hosts_reject_it(bench, ctl, new_mount):
    mount = new_mount(options=["posix"])
    source = make(bench, "source", {"main": b"1", "extra": b"1"})
    (source / "extra").chmod(0o600)
    for name in source, make(bench, "without", {"main": b"1"}):
        assert publish(ctl, *words_of(mount, name)[1:]) == ""
    common = [mount / "conf", "--group", mount / "rollout", "--timeout", TIMEOUT]
    ctl.start("follow", *common, "--to", "etc", "--settle", 0, "--check", 'test ! -e "$ZKFS_FILE/extra"', "--", "true")
    assert ctl.run("wait", *common, "--hosts", 1).returncode == 0
    (source / "extra").chmod(0o644)
    done = ctl.run(*words_of(mount, source, group=True))
    assert done.returncode == 1 and done.stderr.count("conf/extra got a narrower mode") == 1


def test_new_file_that_lacks_the_private_acl_of_its_source_is_named(ctl, mount, new_mount, zk):
    zk.create("/main", b"secret", acl=LOCAL)
    zk.create("/public", b"text")
    assert f"every ZooKeeper client can read the new file {mount / 'canary'}," in publish(ctl, mount / "main", mount / "canary")
    assert publish(ctl, mount / "public", mount / "copy") == publish(ctl, mount / "main", mount / "copy") == ""
    assert publish(ctl, mount / "main", new_mount("private", options=["acl=ip:127.0.0.0/8:cdrwa"]) / "other") == ""


@pytest.mark.parametrize("kind", ["mode", "acl", "directory"])
def test_history_that_is_more_readable_than_its_file_is_named_until_it_is_restricted(bench, ctl, new_mount, zk, kind):
    def publish_next():
        with open(source / "key", "a") as file:
            file.write("more")
        return publish(ctl, *words_of(mount, source if kind == "directory" else source / "key")[1:])

    def restrict(name):
        if kind == "acl":
            zk.set_acls(f"/{name}", LOCAL)
        else:
            (mount / name / "key" if kind == "directory" else mount / name).chmod(0o600)

    mount, source = new_mount(options=["posix"] * (kind != "acl")), make(bench, "source", {"key": b"secret"})
    assert publish_next() == publish_next() == ""
    restrict("conf")
    assert f"the saved value {mount / 'history/2'} has readers" in publish_next()
    restrict("history/2")
    assert f"the saved value {mount / 'history/1'} has readers" in publish_next()
    restrict("history/1")
    assert publish_next() == ""


def is_refused(ctl, zk, cause, *words):
    """The preview and the real command must agree, and must leave the tree as it was."""
    before = zk.exists("/"), znodes_of(zk, "")
    preview, real = (ctl.run("publish", *words, "--strict", *option) for option in (["--dry-run"], []))
    assert (preview.returncode, preview.stdout, preview.stderr) == (real.returncode, real.stdout, real.stderr)
    assert cause in real.stderr and real.stderr.endswith("without --strict\nzkfsctl: nothing is stored\n"), real.stderr
    return real.returncode == 1 and before == (zk.exists("/"), znodes_of(zk, ""))


def is_accepted(ctl, *words, says=""):
    """`says` must match all of standard error."""
    return ctl.run("publish", *words, "--strict", "--dry-run").returncode == 0 and re.fullmatch(says, publish(ctl, *words, "--strict"))


def test_strict_refuses_deletions_that_seem_to_be_mistakes(bench, ctl, mount, zk):
    words = [mount / "site/conf", "--history", mount / "site/history"]
    assert is_accepted(ctl, make(bench, "one", {"main": b"1", "spare": b"1"}), *words), "a first publication"
    assert is_accepted(ctl, make(bench, "two", {"main": b"2"}), *words), "an ordinary deletion"
    assert is_refused(ctl, zk, "would delete the history", "two", mount / "site", "--history", mount / "other")
    assert is_refused(ctl, zk, "every previous entry", make(bench, "three", {"renamed": b"3"}), *words)
    assert is_accepted(ctl, "three", *words, "--base", "two", says=".*every previous entry.*\n")
    assert is_accepted(ctl, mount / "site/history/2", *words, says=".*every previous entry.*\n")
    assert files_of(zk, "/site/conf") == {"main": b"2"}, "a rollback"
    zk.create("/site/conf/theirs", b"1")
    assert is_refused(ctl, zk, "conf/theirs", "one", *words)
    assert is_accepted(ctl, "one", *words, "--base", make(bench, "base", {"main": b"2", "theirs": b"1"}))


def test_strict_refuses_to_expose_a_source(bench, ctl, new_mount, zk):
    mount, source = new_mount(options=["posix"]), make(bench, "source", {"key": b"1"})
    assert is_accepted(ctl, source, mount / "conf")
    (source / "key").write_text("secret")
    (source / "key").chmod(0o600)
    assert is_refused(ctl, zk, "could read", source, mount / "conf")
    assert is_refused(ctl, zk, "keeps its mode", source, mount / "conf", "--mode", 600)
    assert is_refused(ctl, zk, "keeps its mode", source / "key", mount / "conf/key", "--mode", 600)
    assert is_refused(ctl, zk, "give --mode", source / "key", mount / "new/key")
    assert is_accepted(ctl, source / "key", mount / "new/key", "--mode", 600)
    assert is_refused(ctl, zk, "git archive", make(bench, "clone", {"main": b"1", ".git/HEAD": b"1"}), mount / "clone")


def test_strict_names_base_only_if_that_lifts_the_refusal(bench, ctl, mount, zk):
    assert is_accepted(ctl, make(bench, "one", {"main": b"1"}), mount / "site/conf", "--history", mount / "site/history")
    zk.create("/site/conf/theirs", b"1")
    assert is_refused(ctl, zk, "give --base", "one", mount / "site/conf")
    assert is_refused(ctl, zk, "give --base", make(bench, "two", {"renamed": b"2"}), mount / "site/conf")
    assert is_refused(ctl, zk, "if you intend this, repeat", "two", mount / "site"), "--base does not delete a history"
    bench.sh("cp -r mnt/site/conf copy")
    assert is_accepted(ctl, "two", mount / "site/conf", "--base", "copy", says=".*every previous entry.*\n")


def test_strict_advises_chmod_for_a_source_from_mktemp(bench, ctl, mount, zk):
    bench.sh("mkdir -m 700 source && echo 1 >source/main && chmod 600 source/main && cp -p source/main file")
    assert is_refused(ctl, zk, "run `chmod a+r` on the source", "file", mount / "file")
    assert is_refused(ctl, zk, "run `chmod -R a+rX` on the source", "source", mount / "conf")
    bench.sh("chmod a+r file && chmod -R a+rX source")
    assert is_accepted(ctl, "file", mount / "file") and is_accepted(ctl, "source", mount / "conf")


def test_strict_gives_a_remedy_that_works_for_a_key_of_another_group(request, bench, ctl, new_mount, zk):
    request.addfinalizer(functools.partial(os.umask, os.umask(0o027)))
    mount = new_mount(options=["posix"])
    bench.sh("mkdir -m 755 site && echo 1 >site/key && chgrp 4001 site/key && chmod 640 site/key")
    assert is_refused(ctl, zk, "run `chmod g-r,o-r` on each such file", "site", mount / "site")
    assert is_refused(ctl, zk, "give --mode 600, and then use chgrp", "site/key", mount / "key")
    for words in ("site", mount / "site"), ("site/key", mount / "key"):
        assert "a+r" not in ctl.run("publish", *words, "--strict").stderr
    plain = new_mount("plain", options=["umask=027"])
    assert is_refused(ctl, zk, "on a mount with -o posix", "site", plain / "site"), "no copy helps on a mount that stores no modes"
    bench.sh("cp -a site copy && chmod g-r,o-r copy/key")
    assert is_accepted(ctl, "copy", mount / "site") and is_accepted(ctl, "site/key", mount / "key", "--mode", 600)
    bench.sh("chgrp 4001 mnt/site/key mnt/key && chmod g+r mnt/site/key mnt/key && echo 2 >site/key")
    assert is_accepted(ctl, "site", mount / "site") and is_accepted(ctl, "site/key", mount / "key")
    assert [(key.stat().st_gid, key.stat().st_mode & 0o777) for key in (mount / "site/key", mount / "key")] == [(4001, 0o640)] * 2


def test_strict_accepts_what_gets_no_warning(bench, ctl, mount, zk):
    zk.create("/file", b"public")
    bench.sh("umask 077; echo secret >key")
    assert publish(ctl, "key", mount / "file", "--dry-run") == "" and is_accepted(ctl, "key", mount / "file")
    assert zk.get("/file")[0] == b"secret\n"
    assert ctl.run("publish", "--strict", "-", mount / "file", stdin="").returncode == 1
    done = ctl.run("publish", "--strict", "-", mount / "file", stdin="\n")
    assert (done.returncode, done.stderr, zk.get("/file")[0]) == (0, "", b"\n")
    git = make(bench, "clone", {".git/HEAD": b"1"}) / ".git"
    assert publish(ctl, git, mount / "git", "--dry-run") == "" and is_accepted(ctl, git, mount / "git")


def test_strict_predicts_the_acl_of_a_new_file(ctl, mount, new_mount, zk):
    zk.create("/main", b"secret", acl=LOCAL)
    assert is_refused(ctl, zk, "private ACL", mount / "main", mount / "canary")
    assert is_accepted(ctl, mount / "main", new_mount("private", options=["acl=ip:127.0.0.0/8:cdrwa"]) / "new/other")
    zk.create("/canary", b"", acl=LOCAL)
    assert is_accepted(ctl, mount / "main", mount / "canary")


def test_strict_sees_an_entry_that_is_added_while_it_waits_for_the_history(bench, ctl, mount, zk):
    words = [mount / "conf", "--history", mount / "history", "--strict"]
    assert publish(ctl, make(bench, "one", {"main": b"1"}), *words) == ""
    with zk.Lock("/history"):
        publisher = ctl.start("publish", make(bench, "two", {"main": b"2"}), *words)
        wait_for("it queues", lambda: sum("__lock__" in name for name in zk.get_children("/history")) == 2)
        zk.create("/conf/theirs", b"1")
    assert publisher.wait() == 1 and files_of(zk) == {"main": b"1", "theirs": b"1"}
