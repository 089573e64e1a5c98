# SPDX-License-Identifier: Apache-2.0
"""This build continues from what a released daemon leaves: its disk cache, and the state of its running mount."""
import os
import select
import subprocess

import pytest

from harness.bench import ZKFS
from harness.files import metadata_on_disk, tree_on_disk
from harness.releases import released_program
from harness.servers import NEVER_MS
from harness.successor import Users
from harness.takeover import HOW, PATIENT, is_locked, replace
from harness.waiting import TIMEOUT, wait_for

pytestmark = pytest.mark.own_server(maxSessionTimeout=NEVER_MS)


@pytest.fixture
def server_kind():
    return "zkserver"


@pytest.fixture
def released():
    return released_program("zkfs")


def upgrade(mount, how, meanwhile=lambda: None):
    mount.program = ZKFS
    replace(mount, how, meanwhile)


def wait_until_copied(mount):
    wait_for("it is connected", lambda: mount.session()["state"] == "connected")
    mount.sync()
    wait_for("the disk cache is current", lambda: mount.session()["cache"] == "current")


@pytest.mark.parametrize("options", [[], ["posix"], ["allow_other"]], ids=["plain", "posix", "allow_other"])
def test_boot_from_a_released_disk_cache_and_downgrade(bench, new_mount, tap, zk, released, options):
    bench.expect_log(r" WARN +cache no server answers; serving the copy")

    def boot(name, program, seconds):
        cache = [f"cache_dir={bench.path('cache')}", f"mount_timeout={seconds}"]
        return new_mount(name, tap.hosts, program=program, options=options + cache)

    def shown(mount):
        return tree_on_disk(mount / "app"), metadata_on_disk(mount / "app")

    zk.create("/app/binary", bytes(range(256)) * 1000, makepath=True)
    old = boot("old", released, TIMEOUT)
    script = "mkdir empty many; for n in $(seq 120); do echo $n >many/$n; done; : >nothing; echo 1 >changed"
    if "posix" in options:
        script += "; chmod 640 changed; chown 5:6 changed; ln -s changed link"
    bench.sh(f"set -e; cd {old.path}/app; {script}")  # with cwd= the tap's threads would wait for the chdir
    wait_until_copied(old)
    expected = shown(old)
    assert old.unmount() == 0

    tap.cut()
    new = boot("new", ZKFS, 0.1)
    assert shown(new) == expected
    zk.set("/app/changed", b"2")
    tap.mend()
    wait_until_copied(new)
    assert new.read("app/changed") == b"2"
    expected = shown(new)
    assert new.unmount() == 0

    again = boot("again", released, TIMEOUT)
    wait_until_copied(again)
    assert shown(again) == expected


@pytest.mark.parametrize("options", [[], ["posix"], ["page_cache"]], ids=["plain", "posix", "page_cache"])
@pytest.mark.parametrize("how", HOW)
def test_open_files_survive_a_takeover_from_a_released_daemon(new_mount, zk, released, how, options):
    for name in ("read", "job", "log", "polled", "edited", "unlinked"):
        zk.create(f"/app/{name}", b"first version\n", makepath=True)
    mount, other = new_mount(program=released, options=PATIENT + options), new_mount("other")
    session = mount.session_id()
    flags = {
        "read": os.O_RDONLY,
        "job": os.O_RDWR,
        "log": os.O_WRONLY | os.O_APPEND,
        "polled": os.O_RDONLY,
        "edited": os.O_RDWR,
        "unlinked": os.O_RDWR,
        "new": os.O_WRONLY | os.O_CREAT | os.O_TRUNC,
        "copy.tmp": os.O_WRONLY | os.O_CREAT | os.O_EXCL,
        ".zk/service/web": os.O_WRONLY | os.O_CREAT,
        ".zk/ephemeral/member": os.O_WRONLY | os.O_CREAT,
        ".": os.O_RDONLY,
    }
    fds = {name: os.open(mount / "app" / name, flag) for name, flag in flags.items()}
    try:
        assert os.read(fds["read"], 5) == b"first"
        number = os.fstat(fds["read"]).st_ino
        # Another process takes the lock, because the reader's own lock would end its pass.
        subprocess.run(["flock", "0"], stdin=fds["job"], check=True, timeout=TIMEOUT)
        os.unlink(mount / "app/unlinked")
        for name in ("log", "edited", "unlinked", "new", "copy.tmp", ".zk/service/web", ".zk/ephemeral/member"):
            os.write(fds[name], b"before, ")
        poller = select.poll()
        poller.register(fds["polled"], select.POLLPRI)
        assert poller.poll(0) == []
        zk.set("/app/read", b"2")

        upgrade(mount, how)

        assert mount.session_id() == session
        # With page_cache, the reader has continued in the new version since the lock was taken.
        assert os.read(fds["read"], 100) == (b"" if "page_cache" in options else b" version\n")
        assert os.fstat(fds["read"]).st_ino == number
        assert is_locked(other / "app/job")
        zk.set("/app/polled", b"changed")
        assert poller.poll(TIMEOUT * 1000) == [(fds["polled"], select.POLLPRI)]
        for name in ("log", "edited", "unlinked", "new", "copy.tmp"):
            os.write(fds[name], b"after\n")
        assert os.pread(fds["unlinked"], 100, 0) == b"before, after\n"
        for name in ("web", "member"):
            value, stat = zk.get(f"/app/{name}")
            assert (value, stat.ephemeralOwner) == (b"before, ", session)
        os.write(fds[".zk/service/web"], b"after")
        assert zk.get("/app/web")[0] == b"after"
        assert {"read", "new", "copy.tmp", "web"} <= set(os.listdir(fds["."]))
    finally:
        for fd in fds.values():
            os.close(fd)
    os.rename(mount / "app/copy.tmp", mount / "app/read")
    assert zk.get("/app/log")[0] == b"first version\nbefore, after\n"
    assert {zk.get(f"/app/{name}")[0] for name in ("edited", "new", "read")} == {b"before, after\n"}
    wait_for("the lock ends", lambda: not is_locked(other / "app/job"))
    wait_for("the ephemerals end", lambda: not {"web", "member"} & set(zk.get_children("/app")))


@pytest.mark.parametrize("options", [[], ["direct_io"]], ids=["plain", "direct_io"])
def test_reader_at_the_end_survives_an_upgrade_and_a_downgrade(new_mount, zk, released, options):
    """The upgrade also drops direct_io, and the downgrade restores it."""
    zk.create("/f", b"old")
    mount = new_mount(program=released, options=PATIENT + options)
    with open(mount / "f", "rb", buffering=0) as file:
        assert file.read(9) == b"old"
        mount.options = list(PATIENT)
        upgrade(mount, "reload")
        assert file.read(9) == b""
        mount.program, mount.options = released, PATIENT + options
        replace(mount, "reload")
        zk.set("/f", b"old and more")
        mount.sync()
        assert file.read(9) == b" and more"


@pytest.mark.parametrize("lock_dir", [[], ["lock_dir=/locks"]], ids=["beside", "lock_dir"])
def test_a_released_daemon_serves_on_if_the_new_options_are_unfit(bench, new_mount, zk, released, lock_dir):
    def run(*options):
        return bench.run([ZKFS, mount.hosts, mount.path, "-o", ",".join(options)], check=False)

    def refusal(*options):
        done = run("takeover", *PATIENT, *kernel, *options)
        assert done.returncode == 32 and mount.process.is_running()
        return done.stderr

    auth, kernel = bench.path("auth"), ["allow_other", "noatime", "noexec"]
    auth.write_text("unknown:scheme\n")
    auth.chmod(0o600)
    mount = new_mount(program=released, options=[*PATIENT, *reversed(kernel), "posix", *lock_dir])
    with Users(mount, new_mount("other", options=lock_dir), zk) as users:
        assert "refuses this identity" in refusal("posix", *lock_dir, f"auth_file={auth}")
        assert "lock_dir= cannot change" in refusal("posix", *([] if lock_dir else ["lock_dir=/locks"]))
        refused = run("remount", "umask=077")
        assert refused.returncode != 0 and "umask=0077" in refused.stderr
        assert run("remount", *kernel).returncode == 0
        users.noticed_nothing()
        mount.options = [*PATIENT, *kernel, "posix", *lock_dir]
        upgrade(mount, "reload")
        users.noticed_nothing()


@pytest.mark.parametrize("watches", ["tree_watch=0", "tree_watch=1"])
def test_watchers_and_the_disk_cache_survive_a_takeover_from_a_released_daemon(bench, new_mount, zk, released, watches):
    for name in ("same", "changed", "deleted"):
        zk.create(f"/app/{name}", b"1", makepath=True)
    mount = new_mount(program=released, options=[*PATIENT, watches, f"cache_dir={bench.path('cache')}"])
    watcher = mount.watch("app", events=["create", "delete", "close_write"])
    assert mount.read("app/changed") == b"1"
    wait_until_copied(mount)

    def change():
        zk.set("/app/changed", b"22")
        zk.delete("/app/deleted")
        zk.create("/app/created", b"3")

    upgrade(mount, "kill", change)
    wait_until_copied(mount)
    assert sorted(watcher.story()) == [
        "app/changed:CLOSE,CLOSE_WRITE",
        "app/created:CLOSE,CLOSE_WRITE",
        "app/created:CREATE",
        "app/deleted:DELETE",
    ]
    assert tree_on_disk(mount / "app") == {"same": b"1", "changed": b"22", "created": b"3"}
    zk.set("/app/same", b"later")
    watcher.wait("app/same", "CLOSE_WRITE")


def test_upgrade_keeps_public_files_readable_and_private_ones_closed(bench, new_mount, released):
    def reads():
        user = ["setpriv", "--reuid=1001", "--regid=1001", "--clear-groups", "cat"]
        return [bench.run([*user, mount / name], check=False).stdout for name in ("d/public", "d/key", "closed/f")]

    for folder in bench.folder, bench.folder.parent:
        folder.chmod(0o755)
    script = "mkdir d; mkdir -m 700 closed; echo 1 >d/public; echo 2 >d/key; echo 3 >closed/f; chmod 600 d/key"
    bench.sh(f"set -e; umask 022; cd {new_mount('writer', options=['posix']).path}; {script}")
    mount = new_mount(program=released, options=[*PATIENT, "allow_other"])
    assert reads() == ["1\n", "", ""]
    mount.program = ZKFS
    mount.take_over()
    assert reads() == ["1\n", "", ""]
