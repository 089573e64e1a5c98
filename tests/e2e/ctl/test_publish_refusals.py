# SPDX-License-Identifier: Apache-2.0
"""What zkfsctl publish refuses, whether its remedies work, and its preview with --dry-run."""
import functools
import os
import re

import pytest
from kazoo.security import make_acl

from harness import rawzk
from harness.ctl import ZKFSCTL
from harness.files import pack_named_reader
from harness.publishing import files_of, make, words_of, znodes_of
from harness.waiting import wait_for

LOCAL = [make_acl("ip", "127.0.0.1", all=True)]
CLOSED = "acl=ip:127.0.0.1:cdrwa"
WRITES = {rawzk.CREATE, rawzk.DELETE, rawzk.SET_DATA, rawzk.SET_ACL}


def publish(ctl, *words, **options):
    """Returns standard error."""
    done = ctl.run("publish", *words, **options)
    assert done.returncode == 0, done.stderr
    return done.stderr


def refusal_of(ctl, zk, *words, status=1, **options):
    """Returns standard error. The preview and the real command must agree, and must leave the tree as it was."""
    def tree():
        return {path: (data, stat.mzxid, stat.aversion) for path, (data, stat) in znodes_of(zk, "").items()}

    before = tree()
    preview, real = (ctl.run("publish", *words, *option, **options) for option in (["--dry-run"], []))
    assert (preview.returncode, real.returncode, preview.stderr) == (status, status, real.stderr), real.stderr
    assert tree() == before
    return real.stderr


def follow_advice(bench, said, purpose):
    """Runs the last command of each line that is about this purpose."""
    commands = re.findall(rf"{purpose}.*run `(.*?)`[^`\n]*$", said, re.M)
    assert commands, said
    bench.sh(" && ".join(commands))


def modes_of(*paths):
    return [path.stat().st_mode & 0o777 for path in paths]


# ---- the preview


def test_dry_run_lists_the_changes_and_writes_nothing(bench, tap, ctl, new_mount, zk):
    mount = new_mount(hosts=tap.hosts, options=["posix", "scratch=off"])
    one = {"same": b"1", "key": b"SECRET", "old/f": b"1", "kind": b"1"}
    publish(ctl, make(bench, "one", one), mount / "conf", "--history", mount / "history")
    make(bench, "two", {"same": b"1", "key": b"SECRET 2", "a b": b"1", "kind": None})
    before = zk.exists("/"), zk.exists("/history"), zk.exists("/conf")
    tap.forget()
    for words, lines in (
        ("one mnt/conf --history mnt/history", []),
        ("two mnt/conf --history mnt/history --group mnt/g --hosts 1 --mode 644 --delete",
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
        ("emoji mnt/conf --delete", 69, "conf/sub/\U0001f600: ZooKeeper or the mount does not allow"),
        ("reserved mnt/conf --delete --history mnt/history", 69, "conf/sub/.zk: ZooKeeper or the mount does not allow"),
        ("link mnt/conf", 69, "cp -rL"),
        ("other mnt/conf --base /dev/null", 76, "differs from the base"),
        ("other mnt/conf --group mnt/g", 1, "no follower"),
        ("other mnt/new --history mnt/history", 69, "is the history of"),
    ):
        for option in ["--dry-run"], []:
            done = ctl.run("publish", *words.split(), *option)
            assert (done.returncode, done.stdout) == (status, "") and cause in done.stderr, (words, option, done.stderr)
    assert files_of(zk) == {"a": b"1"}


# ---- deletions


def test_entries_are_deleted_only_on_request(bench, ctl, mount, zk):
    words = [mount / "conf", "--history", mount / "history"]
    whole = {"main": b"1", "sub/a": b"1", **{f"spare{n}": b"1" for n in range(4)}}
    assert publish(ctl, make(bench, "whole", whole), *words) == ""
    part = make(bench, "part", {"main": b"2", "sub": b"now a file"})
    for option in [], ["--strict"], ["--expose"]:
        said = refusal_of(ctl, zk, part, *words, *option)
        assert "would delete" in said and "2 more" in said and said.endswith("pass --delete\nzkfsctl: nothing is stored\n")
    assert "delete sub/a" in ctl.run("publish", part, *words, "--dry-run").stdout
    for option in ["--delete"], ["--base", "whole"]:
        assert publish(ctl, part, *words, *option) == "" and sorted(files_of(zk)) == ["main", "sub"]
        assert publish(ctl, f"{mount / 'history/1'}/", *words) == "" and files_of(zk) == whole
    assert "pass --delete" in refusal_of(ctl, zk, mount / "history/2", mount / "conf"), "it is a saved value only with --history"


def test_empty_variable_changes_nothing(bench, ctl, mount, zk):
    assert publish(ctl, f"{make(bench, 'whole', {'shop/main': b'1', 'main': b'1'})}/", mount / "web") == ""
    make(bench, "conf", {"shop/main": b"2"})
    for words, status in (
        ("conf/ mnt/web/", 2),
        ("conf/shop mnt/web/", 2),
        ("conf/shop/main mnt/web//main", 2),
        ("conf/ mnt/web", 1),
        ("conf/ mnt/web --base whole", 1),
        ("conf//shop mnt/web --base whole", 1),
        ("conf/ mnt/web --delete", 2),
        ("conf/ mnt/new --delete", 2),
    ):
        assert "extra slash" in refusal_of(ctl, zk, *words.split(), status=status), words


def test_entry_that_is_added_while_publish_waits_for_the_history_stays(bench, ctl, mount, zk):
    words = [mount / "conf", "--history", mount / "history"]
    assert publish(ctl, make(bench, "one", {"main": b"1"}), *words) == ""
    with zk.Lock("/history"):
        publisher = ctl.start("publish", make(bench, "two", {"main": b"2"}), *words)
        wait_for("it queues", lambda: sum("__lock__" in name for name in zk.get_children("/history")) == 2)
        zk.create("/conf/theirs", b"1")
    assert publisher.wait() == 1 and files_of(zk) == {"main": b"1", "theirs": b"1"}


@pytest.mark.parametrize("value", ["", "\n"], ids=["empty", "newline"])
def test_empty_value_needs_an_option(ctl, mount, zk, value):
    zk.create("/port", b"8080")
    assert "--allow-empty" in refusal_of(ctl, zk, "-", mount / "port", stdin=value)
    assert publish(ctl, "-", mount / "port", "--allow-empty", stdin=value) == "" and zk.get("/port")[0] == value.encode()


def test_new_git_repository_is_refused_whatever_the_options(bench, ctl, mount, zk):
    assert publish(ctl, make(bench, "export", {"main": b"1", ".gitignore": b"*.o"}), mount / "conf") == ""
    clone = make(bench, "clone", {"main": b"1", "sub/.git/config": b"token"})
    assert re.search(r"sub/\.git .* archive", refusal_of(ctl, zk, clone, mount / "conf", "--delete", "--expose", "--mode", 644))
    (clone / "sub/.git/pack").write_bytes(bytes(1100000))
    assert " archive" in refusal_of(ctl, zk, clone, mount / "conf", status=69)


# ---- readers


@pytest.fixture(params=[["posix"], [], ["allow_other", "gid=4242", "umask=027"]], ids=["posix", "plain", "recommended"])
def closed(request, new_mount):
    """A mount whose ACL keeps other clients out."""
    return new_mount(options=[CLOSED, *request.param])


def test_new_file_gets_no_permission_that_its_source_lacks(bench, new_mount):
    mount = new_mount(options=["posix", CLOSED])
    bench.sh("echo 1 | tee key shared public && chmod 600 key && chmod 640 shared && chmod 644 public")
    for script, mode in (
        ("$0 publish key mnt/f", 0o600),
        ("$0 publish - mnt/f <key", 0o600),
        ("$0 publish shared mnt/f", 0o640),
        ("$0 publish key mnt/f --mode 644", 0o644),
        ("cat key | $0 publish - mnt/f", 0o644),
        ("cp -p key gone; exec <gone; rm gone; $0 publish - mnt/f", 0o644),  # a here-document
        ("umask 002; $0 publish public mnt/f", 0o644),
        ("umask 077; $0 publish public mnt/f", 0o600),
    ):
        assert bench.run(["sh", "-c", f"umask 022; {script}", ZKFSCTL]).stderr == "" and modes_of(mount / "f") == [mode], script
        (mount / "f").unlink()


def test_history_does_not_make_a_new_key_public(bench, ctl, closed):
    assert publish(ctl, *words_of(closed)[1:], stdin="public") == ""
    (closed / "conf").unlink()
    bench.sh("umask 077; echo secret >key")
    assert publish(ctl, *words_of(closed, "key")[1:]) == ""
    assert modes_of(closed / "conf", closed / "history/2") == [0o600] * 2


@pytest.mark.parametrize("purpose", ["no secret", "keep it secret"])
@pytest.mark.parametrize("source, path", [("it's/key", "conf/key"), ("it's", "conf")], ids=["file", "directory"])
def test_private_source_does_not_go_into_a_public_file(bench, ctl, closed, zk, source, path, purpose):
    key = make(bench, "it's", {"key": b"placeholder"}) / "key"
    assert publish(ctl, key.parent, closed / "conf") == ""
    key.write_text("secret")
    assert "in spite of --mode 600" in refusal_of(ctl, zk, source, closed / path, "--mode", 600)
    key.chmod(0o600)
    said = refusal_of(ctl, zk, source, closed / path, "--expose")
    assert f"other users could read {closed / 'conf/key'}," in said and "has the mode 600" in said
    follow_advice(bench, said, purpose)
    assert publish(ctl, source, closed / path) == "" and files_of(zk) == {"key": b"secret"}
    assert (modes_of(closed / "conf/key") == [0o600]) == (purpose == "keep it secret")


def test_job_that_renders_into_a_private_directory_is_told_to_open_only_that(bench, ctl, closed, zk):
    assert publish(ctl, make(bench, "first", {"main": b"1"}), closed / "conf") == ""
    public = modes_of(closed / "conf/main")
    source = make(bench, "tmp", {"main": b"2", "more": b"2", "tls/key": b"secret"})
    source.chmod(0o700)
    (source / "tls/key").chmod(0o600)
    said = refusal_of(ctl, zk, source, closed / "conf")
    assert said.count("refused") == 1 and f"{source} has the mode 700" in said and "-R" not in said and "--mode" not in said
    follow_advice(bench, said, "private mode of its own")
    assert publish(ctl, source, closed / "conf") == ""
    assert modes_of(closed / "conf/more", closed / "conf/tls/key") == [*public, 0o600]


def test_private_directory_protects_a_public_file_and_many_causes_are_counted(bench, ctl, closed, zk):
    (closed / "vault").mkdir()
    (closed / "vault").chmod(0o700)
    source = make(bench, "source", {f"f{n}": b"1" for n in range(5)})
    for path in "vault/conf", "conf":
        assert publish(ctl, source, closed / path) == ""
    bench.sh("chmod 600 source/*")
    assert publish(ctl, source, closed / "conf") == "", "no value changes"
    bench.sh("echo 2 | tee source/*")
    assert publish(ctl, source, closed / "vault/conf") == ""
    assert "2 more such reasons" in refusal_of(ctl, zk, source, closed / "conf")


def test_key_of_a_chosen_group_goes_to_no_other_group(request, bench, ctl, closed, zk):
    request.addfinalizer(functools.partial(os.umask, os.umask(0o027)))
    bench.sh("mkdir -m 755 site && echo 1 | tee site/key site/some && chgrp 4001 site/key")
    assert publish(ctl, "site/some", closed / "some") == "", "nobody has chosen its group"
    said = refusal_of(ctl, zk, "site", closed / "site")
    assert "and the group 4001" in said and "chmod g-r" in said and "a+r" not in said and "/some" not in said
    bench.sh("cp -a site copy && chmod g-rwx copy/key")
    assert publish(ctl, "copy", closed / "site") == ""
    follow_advice(bench, said, "keep it secret")
    bench.sh("echo 2 >site/key")
    follow_advice(bench, refusal_of(ctl, zk, "site/key", closed / "site/some"), "keep it secret")
    assert publish(ctl, "site/key", closed / "site/some") == publish(ctl, "site/key", closed / "site/key") == ""
    assert [(key.stat().st_gid, *modes_of(key)) for key in (closed / "site/key", closed / "site/some")] == [(4001, 0o640)] * 2


def test_key_goes_under_an_open_acl_only_with_expose(bench, ctl, new_mount, zk):
    mount, source = new_mount(options=["posix"]), make(bench, "source", {"key": b"secret", "main": b"1"})
    (source / "key").chmod(0o600)
    for number, words in enumerate([[source / "key"], [source], ["-", "--mode", 600]]):
        said = refusal_of(ctl, zk, *words, mount / str(number), stdin="secret")
        assert "every ZooKeeper client could read" in said and "/main" not in said and "--expose" in said
        assert publish(ctl, *words, mount / str(number), "--expose", stdin="secret") == ""
    assert modes_of(mount / "0", mount / "1/key", mount / "2") == [0o600] * 3
    assert publish(ctl, mount / "0", mount / "copy") == "", "every client can read this source already"
    (source / "key").write_text("renewed")
    assert "setfattr" in refusal_of(ctl, zk, source, mount / "1")


def test_copy_within_a_mount_gets_no_wider_acl(bench, ctl, mount, new_mount, zk):
    zk.create("/main", b"secret", acl=LOCAL)
    zk.create("/wider", b"", acl=[make_acl("ip", "127.0.0.0/8", all=True)])
    assert "other logins" in refusal_of(ctl, zk, mount / "main", mount / "wider")
    said = refusal_of(ctl, zk, mount / "main", mount / "canary", "--mode", 644)
    assert "every ZooKeeper client" in said and "create an empty file" in said
    (mount / "canary").touch()
    follow_advice(bench, said, "keep it secret")
    assert publish(ctl, mount / "main", mount / "canary") == "" and zk.get_acls("/canary")[0] == LOCAL
    assert publish(ctl, mount / "main", new_mount("other", options=["acl=ip:127.0.0.0/8:cdrwa"]) / "other") == ""
    zk.create("/site/key", b"secret", makepath=True)
    zk.set_acls("/site/key", LOCAL)
    assert "canaries/key" in refusal_of(ctl, zk, mount / "site", mount / "canaries")


def test_mode_succeeds_if_the_mount_grants_less(bench, ctl, new_mount):
    mount = new_mount(options=["umask=027", CLOSED])
    bench.sh("umask 077; mkdir source; echo 1 >source/main; cp source/main main; chmod a+r source/main")
    assert publish(ctl, "main", mount / "file", "--mode", 644) == publish(ctl, "source", mount / "conf", "--mode", 644) == ""
    assert modes_of(mount / "file", mount / "conf/main") == [0o640] * 2


def test_mode_opens_no_key_inside_a_directory(bench, ctl, closed, zk):
    source = make(bench, "source", {"main": b"1", "key": b"secret"})
    (source / "key").chmod(0o600)
    said = refusal_of(ctl, zk, source, closed / "conf", "--mode", 644)
    assert f"but {source / 'key'} has the mode 600" in said and "in spite of" not in said and "leave out --mode" in said
    assert publish(ctl, source, closed / "conf", "--mode", 600) == "" and modes_of(closed / "conf/main") == [0o600]


def test_mask_of_a_posix_acl_opens_no_key_to_the_group(bench, ctl, closed):
    source = make(bench, "source", {"key": b"secret"})
    os.setxattr(source / "key", "system.posix_acl_access", pack_named_reader(owning_group=0))
    assert modes_of(source / "key") == [0o640]
    assert publish(ctl, source / "key", closed / "key") == publish(ctl, source, closed / "conf") == ""
    assert modes_of(closed / "key", closed / "conf/key") == [0o600] * 2


def test_key_is_not_entrusted_to_a_mount_that_only_shows_it_as_private(bench, ctl, new_mount, closed, zk):
    strict, source = new_mount("strict", options=["umask=077", CLOSED]), make(bench, "source", {"key": b"1"})
    assert publish(ctl, source, strict / "public") == ""
    bench.sh("chmod 600 source/key; echo 2 >source/key")
    assert publish(ctl, source, closed / "stored") == ""
    bench.sh("echo 3 >source/key")
    for words in (source / "key", strict / "new"), (source, strict / "new"), (source, strict / "public"), (source / "key", strict / "public/key"):
        assert "only this mount's umask= hides it" in refusal_of(ctl, zk, *words)
    assert publish(ctl, source, strict / "stored") == publish(ctl, source, strict / "new", "--expose") == ""


# ---- the history


@pytest.mark.parametrize("kind", ["mode", "group", "acl"])
@pytest.mark.parametrize("below", ["", "/key"], ids=["file", "directory"])
def test_saved_values_lose_the_readers_whom_their_file_keeps_out(bench, ctl, new_mount, zk, below, kind):
    def publish_next():
        bench.sh("echo more >>source/key")
        return publish(ctl, *words_of(mount, source if below else source / "key")[1:])

    def protection_of(path):
        mount.sync()
        return zk.get_acls(f"/{path}")[0]

    mount, source = new_mount(options=["posix"]), make(bench, "source", {"key": b"secret", "main": b"1"})
    assert publish_next() == publish_next() == publish_next() == ""
    public = protection_of(f"history/2{below and '/main'}")
    if kind == "acl":
        os.setxattr(mount / f"conf{below}", "user.zk.acl", b"ip:127.0.0.1:cdrwa")
    else:
        bench.sh(f"chmod 600 mnt/conf{below}" if kind == "mode" else f"chgrp 4001 mnt/conf{below} && chmod 640 mnt/conf{below}")
    assert "restricted the saved values" in publish_next() and publish_next() == ""
    assert [protection_of(f"history/{n}{below}") for n in range(1, 6)] == [protection_of(f"conf{below}")] * 5
    assert protection_of("history/2/main") == public if below else protection_of("history/log") == protection_of("conf")


def test_saved_value_that_cannot_be_restricted_stops_the_change(ctl, mount, zk):
    assert publish(ctl, *words_of(mount)[1:], stdin="one") == ""
    zk.set_acls("/conf", LOCAL)
    zk.set_acls("/history/1", [make_acl("world", "anyone", read=True)])
    done = ctl.run(*words_of(mount), stdin="two")
    assert done.returncode == 69 and "history/1 has readers" in done.stderr and zk.get("/conf")[0] == b"one"
    zk.delete("/history/1")
    assert ctl.run(*words_of(mount), stdin="two").returncode == 0


def test_copy_with_the_group_root_is_left_alone(bench, ctl, new_mount):
    mount = new_mount(options=["posix", CLOSED])
    assert publish(ctl, *words_of(mount)[1:], "--mode", 640, stdin="1") == ""
    os.chown(mount / "conf", 4001, 4001)
    assert publish(ctl, *words_of(mount)[1:], stdin="2") == publish(ctl, *words_of(mount, mount / "history/1")[1:]) == ""


def test_mode_from_the_history_is_explained(bench, ctl, closed):
    source = make(bench, "source", {"main": b"1", "extra": b"1"})
    (source / "extra").chmod(0o600)
    for name in source, make(bench, "without", {"main": b"1"}):
        assert publish(ctl, *words_of(closed, name)[1:], "--delete") == ""
    (source / "extra").chmod(0o644)
    for option in ["--dry-run"], []:
        assert re.fullmatch(r".*conf/extra gets a narrower mode.*/history\n", publish(ctl, *words_of(closed, source)[1:], *option))
