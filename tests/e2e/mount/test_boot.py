# SPDX-License-Identifier: Apache-2.0
"""What a host needs at boot: mount(8), services in an outage, and a visible state."""
import fcntl

from harness.bench import BIN, REPO, ZKFS
from harness.timeouts import expire
from harness.waiting import wait_for


def test_mount_command_without_a_server(bench):
    """The helpers are installed in a mount namespace only."""
    point = bench.path("mnt")
    point.mkdir()
    fstab = bench.path("fstab")
    fstab.write_text(f"127.0.0.1:1 {point} fuse.zkfs _netdev,nofail,keep_trying,relatime,mount_timeout=0.1 0 0\n")
    helpers = bench.path("sbin")
    helpers.mkdir()
    (helpers / "mount.zkfs").symlink_to(BIN / "zkfs")
    (helpers / "mount.fuse.zkfs").symlink_to(REPO / "mountd/mount.fuse.zkfs")
    story = f"""mount --bind {BIN} /usr/local/bin
        mount -t overlay -o lowerdir={helpers}:/usr/sbin overlay /usr/sbin
        try() {{
            mount -T {fstab} "$@" {point}; echo "$? $(grep -c ' {point} ' /proc/mounts)"
            umount -q {point}
        }}
        try; try -f; try -N $$; try -o bogus; try -s -o bogus; try -s -o nosymfollow; try -o lazytime; true"""
    done = bench.run(["unshare", "-m", "bash", "-c", story])
    assert done.stdout.splitlines() == ["0 1", "0 0", "1 0", "1 0", "0 1", "1 0", "1 0"], done.stderr
    assert "ignoring an unknown option because of -s: bogus" in done.stderr
    wait_for("the daemons end", lambda: not bench.pids_of("zkfs"))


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
