# SPDX-License-Identifier: Apache-2.0
"""How a mount starts when something is missing, and who is told what."""
import os
import re
import signal
import struct
import time
from pathlib import Path

import pytest

from harness.bench import ZKFS
from harness.inotify import Inotify
from harness.mounts import Mount
from harness.namespaces import AS_NOBODY
from harness.waiting import wait_for


@pytest.fixture
def point(bench):
    """A mount point for daemons in the background; unmounted at the end."""
    point = bench.path("mnt")
    point.mkdir()
    yield point
    if mounted_types(point):
        bench.run(["umount", "-l", point])
    wait_for("the daemon ends", lambda: not bench.pids_of("zkfs"))


def mounted_types(point):
    return [(kind, options) for place, options, kind in mount_lines() if place == str(point)]


def mount_lines():
    for line in Path("/proc/self/mountinfo").read_text().splitlines():
        left, _, right = line.partition(" - ")
        yield left.split()[4], left.split()[5], right.split()[0]


def has_ended(pid):
    try:
        return "\nState:\tZ" in Path(f"/proc/{pid}/status").read_text()
    except OSError:
        return True


# ---- the ensemble is not there yet ---------------------------------------------------------------


@pytest.mark.own_server()
def test_mount_waits_for_a_server_that_starts_later(bench, server, zk, point):
    zk.create("/f", b"v")
    server.stop()
    bench.expect_log(*server_away)
    daemon = bench.spawn([ZKFS, server.hosts, point, "-o", "mount_timeout=600"], "starter")
    time.sleep(0.5)  # long enough for it to have found nobody
    assert daemon.is_running() and not mounted_types(point)
    server.start()
    assert daemon.wait() == 0
    assert (point / "f").read_bytes() == b"v"


@pytest.mark.own_server()
def test_mount_at_once_lets_its_users_wait(bench, server, zk, point):
    zk.create("/f", b"v")
    server.stop()
    bench.expect_log(*server_away)
    # Apache's server takes connections before it can serve, and answers nothing to them: the client notices
    # after two thirds of the session's time.
    bench.run([ZKFS, server.hosts, point, "-o", "mount_timeout=0,timeout=600"])
    assert mounted_types(point)
    reader = bench.spawn(["cat", point / "f"], "reader")
    server.start()
    assert reader.wait() == 0
    assert reader.log() == "v"


def test_mount_that_is_watched_before_there_is_a_server(bench, zk, tap, point):
    tap.cut()
    bench.run([ZKFS, tap.hosts, point, "-o", "mount_timeout=0"])
    watcher = Inotify(bench, point, [point])
    tap.mend()
    wait_for(
        "new names are heard of",
        lambda: zk.create("/new", b"", sequence=True) and watcher.of_kind("CREATE"),
    )
    watcher.stop()


def test_nofail_mounts_without_a_server_and_reports_its_state(bench, zk, tap, point):
    """With allow_other the kernel needs the root's mode on the way to the control files."""
    zk.create("/f", b"v")
    tap.cut()
    bench.expect_log(*server_away)
    done = bench.run([ZKFS, tap.hosts, point, "-o", "nofail,allow_other,timeout=600"])
    assert "mounting anyway, and retrying" in done.stderr
    assert "session 0x0\n" in (point / ".zk/session").read_text()
    assert "zkfs_reconnects_total 0\n" in (point / ".zk/stats").read_text()
    tap.mend()
    wait_for("it is connected", lambda: "state connected" in (point / ".zk/session").read_text())
    assert (point / "f").read_bytes() == b"v"


def test_mount_at_once_shows_a_chroot_that_is_created_later(bench, zk, tap, point):
    tap.cut()
    bench.run([ZKFS, tap.hosts + "/later", point, "-o", "mount_timeout=0,allow_other"])
    tap.mend()
    wait_for("it is connected", lambda: "state connected" in (point / ".zk/session").read_text())
    assert not (point / "f").exists()
    zk.create("/later/f", b"v", makepath=True)
    wait_for("the file", (point / "f").exists)
    assert os.listdir(point) == ["f"]


@pytest.mark.parametrize("options", ["fail", "nofail,mount_timeout=600"])
def test_chroot_that_does_not_exist(bench, server, point, options):
    done = bench.run([ZKFS, server.hosts + "/none", point, "-o", options], check=False)
    assert done.returncode == 32 and not mounted_types(point)
    assert "/none: the path does not exist in the ensemble" in done.stderr


def test_interrupt_while_it_waits(bench, point):
    starter = bench.spawn([ZKFS, "127.0.0.1:1", point, "-o", "mount_timeout=600"], "starter")
    wait_for("a daemon waits", lambda: len(bench.pids_of("zkfs")) == 2)
    starter.signal(signal.SIGINT)
    assert starter.wait() == 8
    assert not bench.pids_of("zkfs") and not mounted_types(point)


server_away = (r"WARN +zkc connection lost", r"WARN .*(connect|session|server)")

# ---- the mount point -----------------------------------------------------------------------------


def test_mounted_twice(bench, server, point):
    bench.run([ZKFS, server.hosts, point])
    done = bench.run([ZKFS, server.hosts, point], check=False)
    assert done.returncode == 32
    assert "already mounted" in done.stderr
    assert len(mounted_types(point)) == 1


def test_dead_mount_is_replaced(bench, server, zk, point):
    zk.create("/f", b"v")
    bench.run([ZKFS, server.hosts, point, "-o", "no_auto_unmount,takeover_timeout=0"])
    assert (point / "f").read_bytes() == b"v"
    daemon = next(p for p in bench.pids_of("zkfs"))
    os.kill(daemon, signal.SIGKILL)
    wait_for("it has gone", lambda: not bench.pids_of("zkfs") + bench.pids_of("zkfs-guard"))
    assert bench.run([ZKFS, server.hosts + "/none", point], check=False).returncode == 32
    assert mounted_types(point), "a start that fails does not expose the bare directory"
    bench.run([ZKFS, server.hosts, f"{point}/"])
    assert (point / "f").read_bytes() == b"v"
    assert len(mounted_types(point)) == 1


def test_an_ordinary_user_replaces_a_dead_mount(bench):
    home = bench.path("home")
    home.mkdir()
    home.chmod(0o777)
    for folder in (bench.folder, bench.folder.parent):
        folder.chmod(0o755)
    bench.run(["cp", ZKFS, home])
    script = f"""
        set -e
        cd {home}
        mkdir mnt
        ./zkfs 127.0.0.1:1 mnt -o mount_timeout=0,takeover_timeout=0,pid_file=pid
        kill -9 $(cat pid)
        while stat -f mnt >/dev/null 2>&1; do sleep 0.02; done
        ./zkfs 127.0.0.1:1 mnt -o mount_timeout=0
        grep -c {home}/mnt /proc/self/mountinfo
        head -n 1 mnt/.zk/session
        fusermount3 -uz mnt
    """
    bench.expect_log(*server_away)
    assert bench.run([*AS_NOBODY, bench.path("fuse"), script]).stdout == "1\nsession 0x0\n"
    wait_for("all have ended", lambda: not bench.tagged_pids())


def test_killed_daemon_is_unmounted_by_itself(bench, server, point):
    bench.run([ZKFS, server.hosts, point, "-o", "auto_unmount"])
    os.kill(next(p for p in bench.pids_of("zkfs")), signal.SIGKILL)
    wait_for("auto_unmount", lambda: not mounted_types(point))


# ---- the mount helper of mount(8) ----------------------------------------------------------------


def test_mount_with_an_empty_environment(bench, server, zk, point):
    """As mount(8) runs helpers: no HOME, no PATH."""
    zk.create("/f", b"v")
    helper = bench.path("mount.zkfs")
    helper.symlink_to(ZKFS)
    keep = [f"{k}={v}" for k, v in bench.environment().items() if "ZKFS" in k or "SAN_OPTIONS" in k]
    options = "rw,noatime,_netdev,nofail,x-systemd.automount,x-systemd.idle-timeout=60,user"
    bench.run(["env", "-i"] + keep + [helper, server.hosts, point, "-sn", "-o", options])
    assert (point / "f").read_bytes() == b"v"
    assert "noatime" in mounted_types(point)[0][1]


def test_fake_mount(bench, point):
    helper = bench.path("mount.zkfs")
    helper.symlink_to(ZKFS)
    bench.run([helper, "127.0.0.1:1", point, "-f", "-o", "rw"])
    assert not mounted_types(point)


def test_read_only_mount_is_shown_so_and_still_hears_events(server, zk, new_mount):
    zk.create("/f", b"1")
    mount = new_mount(options=["ro"])
    wait_for("it is shown", lambda: mounted_types(mount.path)[0][1].split(",")[0] == "ro")
    for attempt in (lambda: mount.write("f", b"x"), lambda: (mount / "d").mkdir()):
        with pytest.raises(OSError) as refused:
            attempt()
        assert refused.value.errno == 30, "EROFS"
    watcher = mount.watch("")
    zk.set("/f", b"2")
    watcher.wait("f", "CLOSE_WRITE")
    assert mount.read("f") == b"2"


def test_an_ordinary_user_mounts_hears_events_and_unmounts(bench):
    """In a mount namespace of its own, where /dev/fuse is open to all as Debian has it."""
    home = bench.path("home")
    home.mkdir()
    home.chmod(0o777)
    for folder in (bench.folder, bench.folder.parent):
        folder.chmod(0o755)
    bench.run(["cp", ZKFS, ZKFS.parent / "zkserver", home])  # the checkout may be closed to others
    script = f"""
        set -e
        cd {home}
        mkdir mnt other
        ./zkfs --embedded=data mnt
        echo 1 > mnt/f
        ./zkfs $(sed -n s/clientPort=/127.0.0.1:/p data/zoo.cfg) other
        inotifywait -q -e close_write mnt > heard &
        until grep -q inotify /proc/$!/fdinfo/*; do sleep 0.02; done
        echo 2 > other/f
        wait $!
        cat heard mnt/f
        # A file that this mount may not write, and whose mode bits the kernel checks.
        hosts=$(sed -n s/clientPort=/127.0.0.1:/p data/zoo.cfg)
        echo digest:bob:pw > auth
        chmod 600 auth
        mkdir bob checked
        ./zkfs -o auth_file=auth $hosts bob
        echo 3 > bob/g
        setfattr -n user.zk.acl -v "$(printf 'auth::cdrwa\\nworld:anyone:r')" bob/g
        ./zkfs -o default_permissions $hosts checked # only now, since no watch reports a new ACL
        stat -c %A checked/g
        # Of another file: what has happened to g so far may be told late.
        inotifywait -q -e create --include new checked > heard &
        until grep -q inotify /proc/$!/fdinfo/*; do sleep 0.02; done
        echo 4 > bob/g
        echo 5 > bob/new
        wait $!
        cat heard checked/g
        stat -c %A checked/g
        (echo 5 > checked/g) 2>&1 | grep -o 'Permission denied'
        # Where all belongs to somebody else.
        mkdir foreign
        ./zkfs -o default_permissions,uid=12345 $hosts foreign
        inotifywait -q -e modify foreign > heard &
        until grep -q inotify /proc/$!/fdinfo/*; do sleep 0.02; done
        echo 6 > bob/new
        wait $!
        cat heard
        fusermount3 -u foreign
        fusermount3 -u bob
        fusermount3 -u checked
        fusermount3 -u mnt # inotify watches and the event helper do not make it busy
        fusermount3 -uz other
    """
    bench.expect_log(r"WARN .*(connect|session|server)")
    done = bench.run([*AS_NOBODY, bench.path("fuse"), script])
    heard, checked = done.stdout.splitlines()[:2], done.stdout.splitlines()[2:]
    assert heard == ["mnt/ CLOSE_WRITE,CLOSE f", "2"]
    heard = ["checked/ CREATE new", "4"]
    foreign = "foreign/ MODIFY new"
    assert checked == ["-r--r--r--", *heard, "-r--r--r--", "Permission denied", foreign]
    wait_for("all have ended", lambda: not bench.tagged_pids())


# ---- the embedded server -------------------------------------------------------------------------


def test_embedded_server_that_ends_is_started_again(bench):
    bench.expect_log(
        r"ERROR +mount the embedded server was ended by signal 9, starting it again",
        r"WARN .*(connect|session|server)",
    )
    mount = Mount(bench, None, arguments=[f"--embedded={bench.path('data')}"]).start()
    mount.write("f", b"1")
    session = mount.session_id()
    os.kill(bench.pids_of("zkserver")[0], signal.SIGKILL)
    mount.write("f", b"2")
    assert mount.read("f") == b"2"
    assert mount.session_id() == session, "the server is back before the session expires"
    assert mount.unmount() == 0
    assert not bench.pids_of("zkserver")


def test_embedded_directory_in_use(bench, point):
    data = bench.path("data")
    mount = Mount(bench, None, name="first", arguments=[f"--embedded={data}"]).start()
    done = bench.run([ZKFS, f"--embedded={data}", point], check=False)
    assert done.returncode == 32
    assert "in use by another mount" in done.stderr
    assert mount.unmount() == 0


# ---- make stop -----------------------------------------------------------------------------------


@pytest.mark.slow
def test_make_stop_tells_what_keeps_it(bench, server, zk, checkout):
    """Nothing mounted, in use, a daemon that hangs, a daemon that was killed."""
    point = bench.path("elsewhere")
    scripts = {"MNT": str(point), "ZK": server.hosts}
    run, stop = [checkout / "scripts" / "run"], [checkout / "scripts" / "stop"]
    assert "nothing is mounted" in bench.run(stop, env=scripts).stdout

    bench.run(run, env=scripts)
    guest = bench.spawn(["sleep", "infinity"], "guest", cwd=point)
    done = bench.run(stop, env=scripts, check=False)
    assert done.returncode == 1
    assert f"{guest.pid} sleep infinity" in done.stderr and "--lazy" in done.stderr
    guest.kill9()

    daemon = bench.pids_of("zkfs")[0]
    os.kill(daemon, signal.SIGSTOP)
    done = bench.run(stop, env=scripts, check=False)
    assert done.returncode == 1
    assert f"kill -9 {daemon}" in done.stderr
    assert "already mounted" in bench.run(run, env=scripts).stdout

    os.kill(daemon, signal.SIGKILL)
    wait_for("it is unmounted", lambda: not mounted_types(point) and has_ended(daemon))
    assert "nothing is mounted" in bench.run(stop, env=scripts).stdout


# Some releases of libfuse let nobody come between them and the device.
NO_CUSTOM_IO = "int fuse_session_custom_io(void *se, void *io, int fd) { return -95; }"


def test_a_libfuse_that_writes_by_itself(bench, new_mount, zk):
    library = bench.path("libfuse-3.18.so")
    bench.run(["gcc", "-shared", "-fPIC", "-x", "c", "-o", library, "-"], stdin=NO_CUSTOM_IO)
    asan_options = bench.environment()["ASAN_OPTIONS"] + ":verify_asan_link_order=0"
    mount = new_mount(env={"LD_PRELOAD": library, "ASAN_OPTIONS": asan_options})
    (mount / "f").write_text("1")
    watcher = Inotify(bench, mount.path, [mount / "f"], ["modify"])
    zk.set("/f", b"2" * 900_000)
    wait_for("the event", lambda: watcher.events)
    watcher.stop()
    assert (mount / "f").read_bytes() == b"2" * 900_000
    (mount / "f").write_bytes(b"3" * 1_000_000)
    assert zk.get("/f")[0] == b"3" * 1_000_000


@pytest.mark.parametrize("sysctl, requested", [(0, 0), (600, 65535)])
def test_default_request_timeout_of_the_kernel_is_raised_but_never_introduced(bench, sysctl, requested):
    """The sysctl is faked, so the test reads the daemon's reply to FUSE_INIT."""
    script = f"""mkdir -p fs/fuse mnt; echo {sysctl} >fs/fuse/default_request_timeout; mount --bind fs /proc/sys/fs
        strace -f -E ASAN_OPTIONS=detect_leaks=0 -o trace -e trace=writev -xx -s 64 {ZKFS} -f --embedded=state mnt &
        until mountpoint -q mnt; do sleep 0.1; done; until umount mnt; do sleep 0.1; done; wait"""
    bench.run(["unshare", "--mount", "sh", "-ec", script], cwd=bench.folder)
    reply = bytes.fromhex(re.search(r'iov_base="(\\x07\\x00[^"]*)", iov_len=64', bench.path("trace").read_text())[1].replace("\\x", ""))
    flags2, timeout = struct.unpack_from("=I4xH", reply, 32)
    assert (flags2 >> 10 & 1, timeout) == (bool(requested), requested)
