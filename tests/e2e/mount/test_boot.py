# SPDX-License-Identifier: Apache-2.0
"""What a host needs at boot: mount(8), services in an outage, and a visible state."""
from harness.bench import BIN, REPO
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
