# SPDX-License-Identifier: Apache-2.0
"""What a host needs at boot: mount(8), services in an outage, and a visible state."""
import fcntl
import re

import pytest

from harness.bench import BIN, REPO, ZKFS
from harness.timeouts import expire
from harness.waiting import wait_for


def with_mount_helpers(bench, story):
    """Runs the script in a mount namespace, in which alone the helpers of mount(8) are installed."""
    helpers = bench.path("sbin")
    helpers.mkdir()
    (helpers / "mount.zkfs").symlink_to(BIN / "zkfs")
    (helpers / "mount.fuse.zkfs").symlink_to(REPO / "mountd/mount.fuse.zkfs")
    install = f"""mount --bind {BIN} /usr/local/bin
        mount -t overlay -o lowerdir={helpers}:/usr/sbin overlay /usr/sbin
        [ ! -d /run/mount ] || mount -t tmpfs none /run/mount
        """
    done = bench.run(["unshare", "-m", "bash", "-c", install + story], cwd=bench.folder)
    wait_for("the daemons end", lambda: not bench.pids_of("zkfs"))
    return done


def test_mount_command_without_a_server(bench):
    point = bench.path("mnt")
    point.mkdir()
    fstab = bench.path("fstab")
    fstab.write_text(f"127.0.0.1:1 {point} fuse.zkfs _netdev,nofail,keep_trying,relatime,mount_timeout=0.1 0 0\n")
    story = f"""try() {{
            mount -T {fstab} "$@" {point}; echo "$? $(grep -c ' {point} ' /proc/mounts)"
            umount -q {point}
        }}
        try; try -f; try -N $$; try -o bogus; try -s -o bogus=hunter2; try -s -o nosymfollow; try -o lazytime; true"""
    done = with_mount_helpers(bench, story)
    assert done.stdout.splitlines() == ["0 1", "0 0", "1 0", "1 0", "0 1", "1 0", "1 0"], done.stderr
    assert "ignoring an unknown option because of -s: bogus=...\n" in done.stderr


def test_every_accepted_generic_option_mounts(bench, server):
    table = (REPO / "fusefs/options/options.c").read_text()
    words = re.findall(r'\b(?:MOUNT|IGNORED)\("([^"]+)"\)', table)
    assert {"nodiratime", "context=", "_netdev"} <= set(words)
    point = bench.path("mnt")
    point.mkdir()
    label = "system_u:object_r:fusefs_t:s0"
    for word in words:
        bench.run([ZKFS, server.hosts, point, "-o", word + label * word.endswith("=")])
        bench.run(["umount", point])
    wait_for("the daemons end", lambda: not bench.pids_of("zkfs"))


def test_mount_all_after_a_takeover_with_new_servers(bench, server):
    """The mount table keeps the first servers. Other servers or options are still an error, and so is a second mount."""
    more = f"{server.hosts},localhost:{server.port}"
    story = f"""mkdir mnt
        line() {{ echo "$1 $PWD/mnt fuse.zkfs $2 0 0" >fstab; }}
        all() {{ mount -T fstab -a; echo $?; }}
        line {server.hosts} allow_other; all
        zkfs {server.hosts} mnt -o allow_other; echo $?
        line {more} allow_other; all
        mount -T fstab -o takeover $PWD/mnt; all
        line {more} allow_other,ro; all
        line {more} allow_other,umask=077; all
        umount mnt"""
    done = with_mount_helpers(bench, story)
    assert done.stdout.split() == ["0", "32", "32", "0", "32", "32"], done.stderr


@pytest.mark.parametrize("first", ["rw", "ro"])
def test_bound_directory_is_remounted_both_ways(bench, server, zk, first):
    zk.create("/app", None)
    story = f"""mkdir mnt bound
        try() {{ (echo v >$1) 2>/dev/null; echo $?; }}
        zkfs {server.hosts} mnt -o {first}; mount --bind mnt/app bound
        mount -o remount,ro bound; try bound/f
        mount -o remount,rw bound; try bound/f; try mnt/g
        umount bound mnt"""
    done = with_mount_helpers(bench, story)
    assert (done.stdout.split(), done.stderr) == (["1", "0", "0" if first == "rw" else "1"], "")


def test_host_with_only_ipv6(bench):
    bench.path("zoo.cfg").write_text(
        f"dataDir={bench.path('data')}\nclientPort=2181\nclientPortAddress=2001:db8::1\nadmin.enableServer=false\n"
    )
    story = f"""PATH={BIN}:$PATH; mkdir mnt
        ip link set lo up; ip link add one type veth peer name two; ip link set one up; ip link set two up
        ip addr add 2001:db8::1/64 dev one nodad
        zkfs '[2001:db8::1]' mnt -o mount_timeout=0.5 || true
        zkserver start ./zoo.cfg >/dev/null; trap 'zkserver stop ./zoo.cfg >/dev/null' EXIT
        zkfs '[2001:db8::1]/app' mnt || true
        zkfs '[2001:db8::1]' mnt; echo remote >mnt/f; umount mnt
        zkcli -server '[2001:db8::1]' get -file - /f
        zkfs --embedded=embedded mnt -o embedded_port=2182; echo local >mnt/f
        zkcli -server 127.0.0.1:2182 get -file - /f; umount mnt"""
    done = bench.run(["unshare", "-mn", "bash", "-ec", story], cwd=bench.folder)
    assert done.stdout == "remote\nlocal\n"
    assert "no server of [2001:db8::1]:2181 answered" in done.stderr
    assert "`zkcli -server '[2001:db8::1]:2181' create /app`" in done.stderr
    assert "::1:2181" not in done.stderr
    wait_for("the daemons end", lambda: not bench.pids_of("zkfs", "zkserver"))


def test_unit_refuses_a_line_that_systemd_would_ignore(bench):
    unit = (REPO / "debian/zkfs@.service").read_text()
    for step in "ExecStartPre", "ExecReload":
        assert re.search(f"^{step}=(.*)", unit, re.M)[1].endswith("/zkfs-unit check %i /etc/zkfs/%i.conf")
    conf = bench.path("mnt.conf")

    def check(as_systemd_reads_it):
        command = [REPO / "debian/zkfs-unit", "check", "mnt", conf]
        return bench.run(command, env={"ZKFS_OPTIONS": as_systemd_reads_it}, check=False)

    conf.write_text("ZKFS_OPTIONS=acl=auth::r\nZKFS_OPTIONS=umask=002\n")
    done = check("umask=002")
    assert done.returncode == 1 and "its acl= does not reach the mount" in done.stderr
    conf.write_text("# ZKFS_OPTIONS=acl=auth::r\nZKFS_OPTIONS=ro\nZKFS_OPTIONS=umask=002\n")
    assert check("umask=002").returncode == 0
    for lines, wrong_line in {
        "ZKFS_OPTIONS=\n\n # note\n; note": None,
        "ZKFS_OPTIONS = allow_other,\\\n  acl=auth::r,\\\n  ro": None,
        "ZKFS_OPTION=acl=auth::r": 2,
        "OPTIONS=acl=auth::r": 2,
        "zkfs_options=acl=auth::r": 2,
        "export ZKFS_OPTIONS=acl=auth::r": 2,
        "ZKFS_OPTIONS=allow_other,\n  acl=auth::r": 3,
        "ZKFS_OPTIONS=allow_other,\nro": 3,
    }.items():
        conf.write_text(f"ZKFS_HOSTS=zk1\n{lines}\n")
        done = check("acl=auth::r")
        expected = (1, f"{conf}:{wrong_line}") if wrong_line else (0, "")
        assert (done.returncode, done.stderr.partition(": ")[0]) == expected, lines


def test_chroot_that_is_found_missing_later_is_logged(bench, server):
    point, log = bench.path("mnt"), bench.path("daemon-output")
    point.mkdir()
    bench.run([ZKFS, f"{server.hosts}/none", point, "-o", f"mount_timeout=0,log_file={log}"])
    try:
        for _ in range(2):
            assert bench.run(["ls", point], check=False).returncode != 0
        wait_for(log.read_text, lambda: log.read_text().count("chroot does not exist in the ensemble") == 1)
    finally:
        bench.run(["umount", point])
    wait_for("the daemon ends", lambda: not bench.pids_of("zkfs"))


def test_log_file_inside_the_mount_is_refused(bench):
    point = bench.path("mnt")
    point.mkdir()
    done = bench.run([ZKFS, "127.0.0.1:1", point, "-o", f"mount_timeout=0.1,log_file={point}/log"], check=False)
    assert done.returncode == 1 and "must be outside the mount point" in done.stderr


def test_wrong_cache_dir_is_a_failed_mount(bench):
    bench.path("mnt").mkdir()
    done = bench.run([ZKFS, "127.0.0.1:1", bench.path("mnt"), "-o", f"cache_dir={bench.path('no/such')}"], check=False)
    assert done.returncode == 32 and "cache_dir=" in done.stderr


def test_metrics_show_an_outage_and_its_losses(bench, server, tap, new_mount):
    bench.expect_log(r" WARN +lock lost queue=")
    mount = new_mount(hosts=tap.hosts)
    with open(mount / ".zk/lock") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        stats = mount.stats()
        assert (stats["zkfs_connected"], stats['zkfs_connection_state{state="connected"}']) == (1, 1)
        assert stats["zkfs_locks_lost_total"] == 0
        expire(server, tap, mount)
        wait_for("the silence is measured", lambda: mount.stats()["zkfs_last_contact_age_seconds"] >= 1)
        stats = mount.stats()
        assert (stats["zkfs_connected"], stats['zkfs_connection_state{state="connected"}']) == (0, 0)
        assert sum(value for name, value in stats.items() if name.startswith("zkfs_connection_state")) == 1
        tap.mend()
        wait_for("the lock is lost", lambda: mount.stats()["zkfs_locks_lost_total"] == 1)
        assert mount.stats()["zkfs_sessions_expired_total"] == 1
        wait_for("there is contact", lambda: mount.stats()["zkfs_last_contact_age_seconds"] == 0)


def test_daemon_logs_its_read_mode_and_what_is_off(bench):
    point, log = bench.path("mnt"), bench.path("daemon-output")
    point.mkdir()
    story = f"""{ZKFS} 127.0.0.1:1 {point} -o mount_timeout=0,direct_io,log_file={log}
        until grep -q 'read mode' {log}; do sleep 0.05; done; umount {point}"""
    done = bench.run(["unshare", "--mount", "--pid", "--fork", "--mount-proc", "sh", "-ec", story])
    assert "read mode" not in done.stderr
    assert "read mode: direct I/O without shared mappings" in log.read_text()
    assert "replacers= is off" in log.read_text()
