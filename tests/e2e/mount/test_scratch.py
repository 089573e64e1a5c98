# SPDX-License-Identifier: Apache-2.0
"""Editors' swap files, backups and temporary copies stay in the mount's memory while they are worked with, and what is
left of them is stored: the servers' own transaction logs say whether it was so."""
import errno
import os
import pty
import re
import select
import shutil
import subprocess
import sys
import time
from pathlib import Path

import pytest
from kazoo.security import make_acl

from harness import rawzk as z
from harness.bench import DROPPED_SAVE
from harness.files import fails_with
from harness.mounts import metric
from harness.txnlog import read_changes
from harness.waiting import NO_ZNODE, TIMEOUT, wait_for

OLD = b"[colour]\n\tname = red\n[size]\n\tvalue = 1\n"
NEW = OLD.replace(b"red", b"green")


class Config:
    """A directory with one configuration file, and what has happened to it since."""

    def __init__(self, server, zk, mount):
        zk.create("/etc", None)
        zk.create("/etc/app.conf", OLD)
        mount.announces("etc/app.conf")
        self.server, self.zk, self.mount = server, zk, mount
        self.folder = mount / "etc"
        self.before = zk.get("/etc/app.conf")[1]

    def changes(self):
        """(kind, path) of every transaction."""
        log = read_changes(self.server, after=self.before.czxid)
        return [(txn.kind, txn.path) for txn in log]

    def was_saved(self, value=NEW, left=()):
        """As the others see it: the same znode was set, and there never was any other but for the backups that are
        left."""
        for name in left:
            wait_for(f"{name} is stored", lambda path=f"/etc/{name}": self.zk.exists(path))
            assert self.zk.get(f"/etc/{name}")[0] == OLD
        found, after = self.zk.get("/etc/app.conf")
        assert found == value
        assert after.czxid == self.before.czxid, "the znode has kept its identity"
        assert after.version > self.before.version
        # Whoever is slow sets the time of a backup that is stored already.
        times_set = {("setData", f"/etc/{name}") for name in left}
        assert set(self.changes()) - times_set == {
            ("setData", "/etc/app.conf"),
            *(("create", f"/etc/{name}") for name in left),
        }


@pytest.fixture
def config(server, zk, mount):
    return Config(server, zk, mount)


# backupskip= : vim's default makes no backup below /tmp, where the mount of this test is.
VIM = "vim -N -u NONE -i NONE -es -c 'set backupskip= {options}' -c '%s/red/green/' -c wq app.conf"
VIM_OPTIONS = [
    "",
    "backup",
    "writebackup backupcopy=no",
    "writebackup backupcopy=yes",
    "nobackup nowritebackup",
    "backup backupcopy=no",
]


@pytest.mark.parametrize("options", VIM_OPTIONS)
def test_vim(bench, config, options):
    # A pty: with one vim makes its swap file as it does for people.
    script = VIM.format(options=options)
    argv = ["script", "-qec", script, "/dev/null"]
    bench.run(argv, cwd=config.folder, env={"TERM": "dumb"})
    left = ["app.conf~"] if "backup" in options.split() else []
    config.was_saved(left=left)
    assert sorted(os.listdir(config.folder)) == ["app.conf", *left]
    for name in left:
        assert (config.folder / name).read_bytes() == OLD


def talk(bench, argv, folder, dialogue):
    """Types at a terminal, each of the keys once the text before them is on the screen."""
    ours, theirs = pty.openpty()
    environment = bench.environment({"TERM": "xterm"})
    with subprocess.Popen(
        argv, cwd=folder, env=environment, stdin=theirs, stdout=theirs, start_new_session=True
    ) as editor:
        os.close(theirs)
        deadline = time.monotonic() + TIMEOUT
        try:
            for text, keys in dialogue:
                seen = b""
                while text not in seen:
                    wait = max(0, deadline - time.monotonic())
                    assert select.select([ours], [], [], wait)[0], (text, seen)
                    seen += os.read(ours, 4096)
                os.write(ours, keys)
            assert editor.wait(TIMEOUT) == 0
        finally:
            editor.kill()
            os.close(ours)


@pytest.mark.parametrize("backup", [False, True])
def test_nano(bench, config, backup):
    """Keys as a person types them: replace, save, leave."""
    argv = ["nano", "-I", "app.conf"] + (["--backup"] if backup else [])
    dialogue = [
        (b"name", b"\x1br"),
        (b"Search", b"red\r"),
        (b"Replace with", b"green\r"),
        (b"this instance", b"a"),
        (b"Replaced", b"\x13"),
        (b"Wrote", b"\x18"),
    ]
    talk(bench, argv, config.folder, dialogue)
    config.was_saved(left=["app.conf~"] if backup else [])
    assert (config.folder / "app.conf~").exists() == backup


@pytest.mark.programs
@pytest.mark.parametrize("by_copying", ["nil", "t"])
def test_emacs(bench, config, by_copying):
    lisp = (
        f"(progn (setq backup-by-copying {by_copying} auto-save-default t"
        " backup-enable-predicate (lambda (name) t))"  # also below /tmp
        ' (find-file "app.conf") (while (search-forward "red" nil t) (replace-match "green"))'
        " (do-auto-save) (save-buffer))"
    )
    bench.run(["emacs", "--batch", "-Q", "--eval", lisp], cwd=config.folder)
    config.was_saved(left=["app.conf~"])
    assert (config.folder / "app.conf~").read_bytes() == OLD


SAVES = {
    "sed -i": "sed -i s/red/green/ app.conf",
    "sed -i~": "sed -i~ s/red/green/ app.conf",
    "rsync": "rsync -a NEW app.conf",
    "rsync --inplace": "rsync -a --inplace NEW app.conf",
    "tmp+mv": "cat NEW > app.conf.tmp && mv app.conf.tmp app.conf",
    "mktemp+mv": "t=$(mktemp .app.conf.XXXXXX) && cat NEW > $t && mv $t app.conf",
    "perl -i": "perl -i~ -pe s/red/green/ app.conf",
}


@pytest.mark.parametrize("script", SAVES.values(), ids=SAVES.keys())
def test_saves(bench, config, script):
    new = bench.path("new")
    new.write_bytes(NEW)
    bench.sh(script.replace("NEW", str(new)), cwd=config.folder)
    config.was_saved(left=["app.conf~"] if "-i~" in script else [])


def test_git_config(bench, config):
    """git locks FILE.lock, which other hosts must see."""
    os.rename(config.folder / "app.conf", config.folder / "config")
    config.before = config.zk.get("/etc/config")[1]
    bench.sh("git config -f config colour.name green", cwd=config.folder)
    assert b"green" in config.zk.get("/etc/config")[0]
    assert [c for c in config.changes() if c[1] != "/etc/config.lock"] == [("setData", "/etc/config")]
    assert config.zk.get_children("/etc") == ["config"]


def test_scratch_file_is_a_file_in_this_mount_only(config, new_mount, zk):
    """For as long as the process that made it lives: this one."""
    other = new_mount("other")
    path = config.folder / ".notes.swp"
    path.write_bytes(b"one\n")
    with open(path, "ab") as file:
        file.write(b"two\n")
    os.truncate(path, 6)
    assert path.read_bytes() == b"one\ntw" and path.stat().st_size == 6
    assert sorted(os.listdir(config.folder)) == [".notes.swp", "app.conf"]
    assert os.listdir(other / "etc") == ["app.conf"] and not (other / "etc/.notes.swp").exists()
    fails_with(errno.ENODATA, os.getxattr, path, "user.zk.czxid")
    fails_with(errno.ENOTEMPTY, os.rmdir, config.folder)
    os.rename(path, config.folder / ".more.swp")
    assert (config.folder / ".more.swp").read_bytes() == b"one\ntw" and not path.exists()
    os.unlink(config.folder / ".more.swp")
    assert zk.get_children("/etc") == ["app.conf"] and config.changes() == []


def test_events_of_scratch_files(config, mount):
    watcher = mount.watch("etc")
    path = config.folder / "x~"
    path.write_bytes(b"")
    os.rename(path, config.folder / "y~")
    os.unlink(config.folder / "y~")
    watcher.wait("etc/y~", "DELETE")
    assert watcher.kinds("etc/x~")[0] == "CREATE" and "MOVED_FROM" in watcher.kinds("etc/x~")
    assert watcher.kinds("etc/y~") == ["MOVED_TO", "DELETE"]


def test_scratch_file_becomes_a_znode_when_it_gets_a_name(config, zk):
    path = config.folder / ".new.conf.swp"
    with open(path, "wb") as file:
        file.write(b"value")
        file.flush()
        os.rename(path, config.folder / "new.conf")
        file.write(b" and more")
    assert zk.get("/etc/new.conf")[0] == b"value and more"
    assert [kind for kind, name in config.changes() if name == "/etc/new.conf"][0] == "create"
    assert {name for _, name in config.changes()} == {"/etc/new.conf"}


def test_file_renamed_away_and_not_written_again_is_renamed(config, zk):
    """mv by a process that has ended: no editor's save."""
    subprocess.run(["mv", "app.conf", "app.conf~"], cwd=config.folder, check=True)
    assert os.listdir(config.folder) == ["app.conf~"]
    assert (config.folder / "app.conf~").read_bytes() == OLD
    wait_for("the znode is renamed", lambda: zk.exists("/etc/app.conf") is None)
    assert zk.get("/etc/app.conf~")[0] == OLD
    assert set(config.changes()) == {("create", "/etc/app.conf~"), ("delete", "/etc/app.conf")}
    assert (config.folder / "app.conf~").read_bytes() == OLD
    zk.set("/etc/app.conf~", b"by another")
    wait_for("it is read", lambda: (config.folder / "app.conf~").read_bytes() == b"by another")


@pytest.mark.parametrize(
    "edit",
    [
        "sed -i.tmp 's/^/#/'",
        "perl -i.tmp -pe 's/^/#/'",
        """perl -pe 'BEGIN { $^I = ".tmp" } s/^/#/'""",
        "busybox sed -Ei.tmp 's/^/#/'",
        "busybox sed --in-place=.tmp 's/^/#/'",
        pytest.param("""ruby -i.tmp -pe 'print "#"'""", marks=pytest.mark.programs),
    ],
)
def test_edit_with_a_temporary_backup_keeps_the_znode(bench, config, zk, edit):
    bench.run(["sh", "-c", f"{edit} app.conf && rm app.conf.tmp"], cwd=config.folder)
    value, status = zk.get("/etc/app.conf")
    assert value.startswith(b"#") and status.czxid == config.before.czxid


@pytest.mark.parametrize("claimed", ["app.conf.tmp", "app.conf.17.tmp", "mine~"])
def test_rename_that_claims_a_file_is_stored_when_it_returns(config, zk, claimed):
    os.rename(config.folder / "app.conf", config.folder / claimed)
    assert zk.get_children("/etc") == [claimed] and zk.get(f"/etc/{claimed}")[0] == OLD


@pytest.mark.parametrize("name, wait_ms", [("app.conf~", 0), ("app.conf.tmp", 490)])
def test_copy_by_a_program_that_has_ended_is_soon_stored(config, zk, name, wait_ms):
    """A daemon that is killed before loses it. What is called .tmp may be renamed by the next command."""
    begun_ms = time.time_ns() // 1000000
    subprocess.run(["dd", "if=app.conf", f"of={name}", "status=none"], cwd=config.folder, check=True)
    written_ms = (config.folder / name).stat().st_mtime_ns // 1000000
    stored = wait_for("it is stored", lambda: zk.exists(f"/etc/{name}"))
    if written_ms == stored.mtime:  # the stat came so late that it saw the znode's time instead of the write's
        written_ms = begun_ms
    assert stored.ctime - written_ms >= wait_ms


def test_file_renamed_away_and_changed_elsewhere_is_shown_again(config, zk):
    script = "import os, sys; os.rename('app.conf', 'app.conf~'); print(flush=True); input()"
    with subprocess.Popen(
        ["python3", "-c", script], cwd=config.folder, stdin=subprocess.PIPE, stdout=subprocess.PIPE
    ) as editor:
        editor.stdout.readline()
        zk.set("/etc/app.conf", b"by another")
        assert not (config.folder / "app.conf").exists()
        editor.communicate(b"\n")
    wait_for("it is back", lambda: (config.folder / "app.conf").exists())
    assert (config.folder / "app.conf").read_bytes() == b"by another"
    assert (config.folder / "app.conf~").read_bytes() == OLD
    wait_for("the copy is stored", lambda: zk.get("/etc/app.conf~")[0] == OLD, ignoring=NO_ZNODE)
    assert zk.get("/etc/app.conf")[0] == b"by another"


def test_rmdir_and_mkdir_of_what_is_away(config, zk):
    os.rename(config.folder / "app.conf", config.folder / "app.conf~")
    os.unlink(config.folder / "app.conf~")
    os.mkdir(config.folder / "app.conf")
    assert zk.get("/etc/app.conf")[1].czxid != config.before.czxid
    os.rmdir(config.folder / "app.conf")
    (config.folder / "f").write_bytes(b"")
    os.rename(config.folder / "f", config.folder / "f~")
    os.unlink(config.folder / "f~")
    os.rmdir(config.folder)
    assert zk.exists("/etc") is None


def test_what_is_away_is_renamed_before_the_mount_ends(config, zk):
    os.rename(config.folder / "app.conf", config.folder / "app.conf~")
    config.mount.unmount()
    assert zk.get_children("/etc") == ["app.conf~"] and zk.get("/etc/app.conf~")[0] == OLD


def test_scratch_files_die_with_their_directory(bench, config, zk):
    """A swap file stays in memory while its process runs."""
    said = "cannot store after the last close; the writer got no error path=/etc/.x.swp"
    bench.expect_log(said, DROPPED_SAVE)
    (config.folder / ".x.swp").write_bytes(b"1" * 1000)
    with open(config.folder / "y~", "w+b") as held:
        held.write(b"held")
        held.flush()
        zk.delete("/etc", recursive=True)
        wait_for("it is gone", lambda: not config.folder.exists())
        held.seek(0)
        assert held.read() == b"held"
        fails_with(errno.ESTALE, held.close)
    wait_for("the log says so", lambda: said in config.mount.process.log())
    wait_for("their memory is free", lambda: metric(config.mount, "zkfs_scratch_files") == 0)
    assert metric(config.mount, "zkfs_scratch_bytes") == 0


@pytest.mark.parametrize(
    "tool",
    [
        "install -m 600 NEW app.conf",
        "cp --remove-destination NEW app.conf",
        "tar -xf NEW.tar",
        "mv NEW app.conf",  # from another file system
    ],
    ids=lambda tool: tool.split()[0],
)
def test_tools_that_delete_and_create(bench, config, tool):
    """They mean the same file. Elsewhere it was there all the time."""
    bench.path("app.conf").write_bytes(NEW)
    bench.sh("cp app.conf new; tar -cf new.tar app.conf")
    watcher = config.mount.watch("etc")
    bench.sh(tool.replace("NEW", str(bench.path("new"))), cwd=config.folder)
    assert (config.folder / "app.conf").read_bytes() == NEW
    if tool.startswith("install"):  # which also stores a mode
        assert config.zk.exists("/etc/app.conf").czxid == config.before.czxid
    else:
        config.was_saved()
    watcher.wait("etc/app.conf", "CLOSE_WRITE")
    assert watcher.kinds("etc/app.conf")[:2] == ["DELETE", "CREATE"]


# Names itself as one of the programs that replace files, deletes one, and waits to be told how to go on.
REPLACER = """if True:
    import os, sys
    open("/proc/self/comm", "w").write("install")
    os.unlink("app.conf")
    print("deleted", flush=True)
    exec(sys.stdin.readline())
"""


@pytest.fixture
def replacer(config):
    pipe = subprocess.PIPE
    argv = ["python3", "-c", REPLACER]
    with subprocess.Popen(argv, cwd=config.folder, stdin=pipe, stdout=pipe) as process:
        assert process.stdout.readline() == b"deleted\n"
        yield process
        process.kill()


@pytest.fixture
def other(config, new_mount):
    return new_mount("other")


def test_file_that_is_about_to_be_replaced(config, other, replacer, zk):
    """Here it is deleted, elsewhere it is not yet; a process that ends has meant it."""
    path = config.folder / "app.conf"
    fails_with(errno.ENOENT, os.stat, path)
    fails_with(errno.ENOENT, open, path, "rb")
    assert os.listdir(config.folder) == []
    assert (other / "etc/app.conf").read_bytes() == OLD and zk.exists("/etc/app.conf")
    replacer.communicate(b"pass\n")
    wait_for("it is deleted", lambda: zk.exists("/etc/app.conf") is None)
    assert config.changes() == [("delete", "/etc/app.conf")]


def test_file_that_is_changed_while_it_is_replaced(config, replacer, zk):
    """The change came after the deletion, as a new file of the name."""
    zk.set("/etc/app.conf", b"by another")
    replacer.communicate(b"pass\n")
    wait_for("it is shown", lambda: (config.folder / "app.conf").exists())
    assert (config.folder / "app.conf").read_bytes() == b"by another"


def test_file_that_is_made_anew_elsewhere_while_it_is_replaced(config, replacer, zk):
    """Another znode of the same version."""
    zk.delete("/etc/app.conf")
    zk.create("/etc/app.conf", b"by another")
    replacer.communicate(b"pass\n")
    wait_for("it is shown", lambda: (config.folder / "app.conf").exists())
    assert zk.get("/etc/app.conf")[0] == b"by another"


def test_deletion_that_waits_is_done_before_what_depends_on_it(config, replacer, zk):
    os.rmdir(config.folder)
    assert zk.exists("/etc") is None
    replacer.communicate(b"pass\n")


def test_deletion_that_waits_is_done_before_the_mount_ends(config, replacer, zk):
    replacer.kill()
    config.mount.unmount()
    assert zk.get_children("/etc") == []


def test_what_may_not_be_deleted_is_refused_at_once(config, mount, zk):
    """By the ensemble, whether the file will be created again or not."""
    script = REPLACER.replace('os.unlink("app.conf")', "os.unlink(sys.argv[1])")

    def delete(path):
        argv = ["python3", "-c", script, str(mount / path)]
        return subprocess.run(argv, input=b"pass", capture_output=True, check=False).stderr

    zk.create("/locked", None)
    zk.create("/locked/f", b"1")
    zk.set_acls("/locked", [make_acl("world", "anyone", read=True, create=True)])
    assert b"Permission denied" in delete("locked/f")
    # What may be deleted, and not written, is another znode afterwards.
    zk.create("/constant", b"1", acl=[make_acl("world", "anyone", read=True)])
    mount.shows("constant")
    assert delete("constant") == b"" and zk.exists("/constant") is None
    # The unlink of an ephemeral is deferred too, since a new znode would be persistent.
    zk.create("/ephemeral", b"1", ephemeral=True)
    mount.shows("ephemeral")
    assert delete("ephemeral") == b""
    wait_for("it is deleted", lambda: zk.exists("/ephemeral") is None)


def test_what_is_read_and_deleted_is_gone(bench, config, zk):
    """mv out of the mount: when it has ended, no other host can have taken the file."""
    for tool in ["mv app.conf $HOME", "tar -cf $HOME/x.tar --remove-files app.conf"]:
        # The shell goes on until it has seen what there is left.
        home = bench.path("home")
        home.mkdir(exist_ok=True)
        assert zk.exists("/etc/app.conf")
        bench.sh(tool.replace("$HOME", str(home)), cwd=config.folder)
        assert zk.exists("/etc/app.conf") is None
        zk.create("/etc/app.conf", OLD)
        config.mount.shows("etc/app.conf")


def test_replacers_off(bench, new_mount, config):
    mount = new_mount("off", options=["replacers=off"])
    bench.path("new").write_bytes(NEW)
    bench.sh(f"cp --remove-destination new {mount / 'etc/app.conf'}")
    assert config.zk.get("/etc/app.conf")[1].czxid > config.before.czxid
    assert [kind for kind, _ in config.changes()] == ["delete", "create", "setData", "setData", "setData"]


@pytest.mark.parametrize("tool", ["cat $OLDPWD/new > app.conf", "cp $OLDPWD/new app.conf"])
def test_tools_that_write_the_file_that_is_there(bench, config, tool):
    bench.path("new").write_bytes(NEW)
    bench.sh(f"cd {config.folder} && {tool}")
    config.was_saved()


def test_tar_overwrite_writes_the_file_that_is_there(bench, config):
    bench.path("app.conf").write_bytes(NEW)
    bench.sh(f"tar -cf new.tar app.conf; cd {config.folder} && tar --overwrite -xf $OLDPWD/new.tar")
    config.was_saved()


def test_memory_is_bounded(new_mount, zk):
    mount = new_mount(options=["scratch_max=100000"])
    fails_with(errno.ENOSPC, mount.write, "#big#", b"x" * 100_000)
    mount.write("#big#", b"x" * 90_000)
    fails_with(errno.ENOSPC, mount.write, "#more#", b"x" * 20_000)
    assert mount.read("#big#") == b"x" * 90_000
    os.unlink(mount / "#big#")
    os.unlink(mount / "#more#")
    assert metric(mount, "zkfs_scratch_bytes") == 0
    with pytest.raises(OSError):
        for number in range(200):
            mount.write(f"#{number}#", b"")
    assert 150 < len(os.listdir(mount.path)) < 200
    mount.write("real", b"not limited by it")
    assert zk.get("/real")[0] == b"not limited by it"


ORDINARY = {
    "4913": "echo ONE > 4913",
    ".env.docker": "umask 077; set -C; echo ONE > .env.docker",
    "db.tmp": "echo ONE > $OLDPWD/one; cp $OLDPWD/one db.tmp",
    ".db.passwd": "echo ONE > $OLDPWD/one; install -m 600 $OLDPWD/one .db.passwd",
    ".notes.swp": "echo ONE > .notes.swp",
    "#empty#": ": > '#empty#'",
}


@pytest.mark.parametrize("name", ORDINARY)
def test_what_is_left_is_stored(bench, mount, zk, name):
    """Whatever it is called, and without anybody's asking."""
    bench.sh(f"cd {mount.path} && {ORDINARY[name]}")
    wait_for("it is stored", lambda: zk.exists(f"/{name}"))
    expected = b"" if "empty" in name else b"ONE\n"
    assert zk.get(f"/{name}")[0] == expected == mount.read(name)
    with open(mount / name, "ab") as file:
        file.write(b"more")
    assert zk.get(f"/{name}")[0] == expected + b"more"


# The test itself has made them, and lives on: some would have stayed longer.
LEFT = {"a.tmp": b"1", "b~": b"", ".c.swp": b"x" * 100_000, "#d#": b"4", "4913": b"5"}


@pytest.mark.parametrize("name", ["log.tmp", "log~", "4913"])
@pytest.mark.parametrize("first, left", [("echo one >>", b"one\ntwo\n"), ("touch", b"two\n")])
def test_what_two_hosts_add_is_kept_whatever_it_is_called(bench, mount, new_mount, zk, name, first, left):
    other = new_mount("other")
    bench.sh(f"{first} {mount / name}; echo two >> {other / name}")
    for each in (other, mount):
        each.unmount()
    assert zk.get(f"/{name}")[0] == left


def test_flock_by_such_a_name_locks_for_all_hosts(bench, mount, new_mount):
    other = new_mount("other")
    assert bench.run(["flock", mount / "job.tmp", "flock", "-n", "-E", "7", other / "job.tmp", "true"], check=False).returncode == 7


def test_unmount_waits_until_all_is_stored(mount, zk):
    for name, data in LEFT.items():
        mount.write(name, data)
    subprocess.run(["umount", mount.path], check=True)
    assert {name: zk.get(f"/{name}")[0] for name in LEFT} == LEFT
    mount.process.killed_by_test = True
    assert mount.process.wait() == 0


def test_sigterm_stores_what_is_open_too(mount, zk):
    editor = os.open(mount / ".c.swp", os.O_WRONLY | os.O_CREAT)
    os.write(editor, b"value")
    mount.write("a.tmp", b"1")
    mount.process.terminate()
    fails_with(errno.ENOTCONN, os.close, editor)
    assert zk.get("/.c.swp")[0] == b"value" and zk.get("/a.tmp")[0] == b"1"


def test_fsync_stores(config, zk):
    with open(config.folder / "db.tmp", "wb", buffering=0) as file:
        file.write(b"one")
        os.fsync(file.fileno())
        assert zk.get("/etc/db.tmp")[0] == b"one"
        file.write(b" two")
        os.fsync(file.fileno())
        assert zk.get("/etc/db.tmp")[0] == b"one two"
        file.write(b" three")
    assert zk.get("/etc/db.tmp")[0] == b"one two three"
    os.unlink(config.folder / "db.tmp")
    assert zk.get_children("/etc") == ["app.conf"]


def test_what_cannot_be_stored_is_kept_elsewhere(bench, mount, zk):
    """And the log says where."""
    bench.expect_log(r" (WARN|ERROR) +scratch .* path=/locked/notes.tmp")
    zk.create("/locked", None)
    mount.shows("locked")
    with open(mount / "locked/notes.tmp", "wb", buffering=0) as file:
        zk.set_acls("/locked", [make_acl("world", "anyone", read=True)])
        file.write(b"value")
        fails_with(errno.EACCES, os.fsync, file.fileno())
    assert mount.read("locked/notes.tmp") == b"value"
    assert "path=/locked/notes.tmp: Permission denied" in mount.process.log()
    assert mount.unmount() == 0
    place = re.search("path=/locked/notes.tmp in ZooKeeper before unmounting; saved as (.*)", mount.process.log())[1]
    assert Path(place).read_bytes() == b"value" and zk.get_children("/locked") == []
    shutil.rmtree(Path(place).parent)


@pytest.mark.parametrize("tool", ["mv", "cp"])
def test_copy_is_for_no_more_eyes_than_the_original(bench, mount, zk, tool):
    acl = [make_acl("ip", "127.0.0.1", all=True)]
    zk.create("/secret", b"1", acl=acl)
    mount.shows("secret")
    bench.sh(f"{tool} secret secret~", cwd=mount.path)
    wait_for("it is stored", lambda: zk.exists("/secret~"))
    assert zk.get_acls("/secret~")[0] == acl and mount.read("secret~") == b"1"


@pytest.mark.parametrize("names", [("secret", "other.tmp"), ("secret", "secret~", "public"), ("secret", "a.tmp", "b.tmp")])
def test_file_keeps_its_acl_on_its_way_through_scratch_names(mount, zk, names):
    """Also when another file takes its place, as an editor's does."""
    acl = [make_acl("ip", "127.0.0.1", all=True)]
    zk.create("/secret", b"1", acl=acl)
    mount.shows("secret")
    for old, new in zip(names, names[1:]):
        os.rename(mount / old, mount / new)
    shown = os.getxattr(mount / names[-1], "user.zk.acl")
    mount.write("secret", b"2")
    wait_for("it is stored", lambda: zk.exists("/" + names[-1]))
    assert zk.get_acls("/" + names[-1])[0] == acl and zk.get("/" + names[-1])[0] == b"1"
    assert shown.split() == [b"ip:127.0.0.1:cdrwa"]


def test_acl_that_is_set_on_a_file_renamed_away_counts(bench, config, zk):
    script = "import os; os.rename('app.conf', 'app.conf~'); os.setxattr('app.conf~', 'user.zk.acl', b'ip:127.0.0.1:cdrwa')"
    bench.run([sys.executable, "-c", script], cwd=config.folder)
    wait_for("it is renamed", lambda: zk.get_children("/etc") == ["app.conf~"])
    assert zk.get_acls("/etc/app.conf~")[0] == [make_acl("ip", "127.0.0.1", all=True)]


def test_what_would_not_fit_a_request_is_refused_when_it_is_written(mount):
    fails_with(errno.EFBIG, mount.write, "big.tmp", b"x" * 1_100_000)


def test_znode_of_such_a_name_is_a_znode(mount, zk):
    zk.create("/made-elsewhere~", b"1")
    mount.shows("made-elsewhere~")
    mount.write("made-elsewhere~", b"2")
    assert zk.get("/made-elsewhere~")[0] == b"2"
    # Only what mkstemp makes has a name that is made up.
    mount.write("sedentary", b"a word")
    mount.write(".foo.backup", b"another")
    assert zk.get("/sedentary")[0] == b"a word" and zk.get("/.foo.backup")[0] == b"another"


def test_options(new_mount, zk):
    off = new_mount("off", options=["scratch=off"])
    off.write("x~", b"1")
    assert zk.get("/x~")[0] == b"1"
    mine = new_mount("mine", options=["scratch=*.new:*.part"])
    with open(mine / "x.part", "wb", buffering=0) as file:
        file.write(b"1")
        mine.write("y~", b"1")
        assert sorted(set(zk.get_children("/"))) == ["x~", "y~", "zookeeper"]
        os.rename(mine / "x.part", mine / "x")
    assert zk.get("/x")[0] == b"1"


@pytest.mark.slow
def test_slow_rename_leaves_no_copy(tap, new_mount, zk):
    """The scratch file becomes due while its rename waits for the target's value."""
    mount = new_mount(hosts=tap.hosts)
    zk.create("/f", b"old")
    mount.shows("f")
    zk.set("/f", b"not cached")
    mount.sync()
    os.stat(mount / "f")
    with open(os.open(mount / "sedAb12Cd", os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "wb") as file:
        file.write(b"new")
    delays = [1.5]
    tap.on_request = lambda asked: time.sleep(delays.pop() if delays and asked == (z.GET_DATA, "/f") else 0)
    os.rename(mount / "sedAb12Cd", mount / "f")
    mount.sync()
    assert zk.get("/f")[0] == b"new" and zk.exists("/sedAb12Cd") is None
