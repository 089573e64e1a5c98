# SPDX-License-Identifier: Apache-2.0
"""Followers of several sources, and writers."""
import pytest
import yaml
from deployment import INVENTORY, read_block, wait_for

WITH_WRITERS = INVENTORY + "[zkfs_writers]\nweb3\nci\n[zkfs_followers]\nweb3\n"
FOLLOW = [
    *yaml.safe_load(read_block("zkfs_follow:"))["zkfs_follow"],
    {"name": "backends", "source": "shared/services/web", "to": "/etc/backends", "options": ['--render=cat "$ZKFS_SOURCE"/*'],
     "reload": "echo \"100% 'done' \\\\ $ZKFS_FILE\" >/run/reloaded\ntrue"},
]


@pytest.fixture(scope="module")
def web3(fleet):
    """web3 follows four sources, and is a writer like ci."""
    if not (fleet.secrets / "formed").exists():
        fleet.deploy()
    fleet.fleet("create", "web3")
    fleet.on("web3", """
        printf '%s\\n' [Service] Type=oneshot RemainAfterExit=yes ExecStart=true 'ExecReload=cp /etc/shop/shop.ini /run/loaded' \\
            >/etc/systemd/system/shop.service
        systemctl start shop""")
    fleet.deploy("--limit", "web3,ci", inventory=WITH_WRITERS, zkfs_follow=FOLLOW)
    yield fleet
    fleet.fleet("halt", "web3")
    fleet.on("ci", "systemctl disable --now zkfs@mnt-zk_shared; rm /etc/zkfs/mnt-zk_shared.conf /etc/zkfs/writer.auth")


def test_a_host_follows_a_file_and_a_directory(web3):
    web3.on("ci", """
        echo welcome | zkfsctl publish - /mnt/zk/base/motd --group /mnt/zk/rollouts/motd
        cd $(mktemp -d); chmod a+rx .; echo port=$$ >shop.ini
        zkfsctl publish . /mnt/zk/shop/conf --group /mnt/zk/rollouts/shop""")
    assert web3.on("web3", "cat /etc/motd; stat -c %a /etc/motd").split() == ["welcome", "644"]
    assert web3.on("web3", "cat /run/loaded") == web3.on("ci", "cat /mnt/zk/shop/conf/shop.ini")
    publish = "zkfsctl publish . /mnt/zk/shop/conf --delete --group /mnt/zk/rollouts/shop"
    run = web3.attempt("on", "ci", f"cd $(mktemp -d); chmod a+rx .; echo x >other; {publish}")
    assert run.status == 1 and "web3 refused" in run.output, run


def test_only_root_can_read_a_published_key(web3):
    web3.sh("echo private >site.pem\n" + read_block("ssh ci sudo zkfsctl publish - /mnt/zk/tls"))
    assert web3.on("web3", "cat /etc/site.pem; stat -c %a /etc/site.pem").split() == ["private", "600"]
    run = web3.attempt("on", "web3", "setpriv --reuid=nobody --regid=zkfs --clear-groups sh -c 'ls /mnt/zk/tls; cat /mnt/zk/tls/site.pem'")
    assert run.output.splitlines() == ["site.pem", "cat: /mnt/zk/tls/site.pem: Permission denied"]


def test_writers_lock_and_register(web3):
    user = "setpriv --reuid=nobody --regid=zkfs --clear-groups"
    web3.on("web3", f"""systemd-run --unit=instance {user} zkfsctl lock /mnt/zk_shared/jobs/nightly -- \\
        zkfsctl register /mnt/zk_shared/services/web 10.0.0.7:8000 -- sleep 1000""")
    wait_for(lambda: web3.succeeds("web3", "grep -x 10.0.0.7:8000 /etc/backends; test -s /run/reloaded"))
    assert web3.on("web3", "cat /run/reloaded") == "100% 'done' \\ /etc/backends"
    assert web3.attempt("on", "ci", "zkfsctl lock /mnt/zk_shared/jobs/nightly --nonblock -- true").status == 75
    web3.on("web3", "systemctl stop instance")
    web3.on("ci", "zkfsctl lock /mnt/zk_shared/jobs/nightly --timeout 30 -- true")
    assert "Insufficient permission" in web3.zkcli("web3", "writer", "set /app/base/motd x").output
    assert "Insufficient permission" in web3.zkcli("web3", "follower", "create /app/shared/services/web/x").output
    web3.check_strictly([], ["web3", "ci"])


def test_a_follower_that_leaves_the_inventory_is_removed(web3):
    web3.deploy("--limit", "web3", inventory=WITH_WRITERS, zkfs_follow=FOLLOW[:1])
    assert web3.on("web3", "cd /etc/systemd/system; ls zkfsctl-*; pgrep -c zkfsctl").split() == ["zkfsctl-follow-motd.service", "1"]
    assert web3.on("ci", "cd /mnt/zk/rollouts; ls */members/web3").split() == ["motd/members/web3"]
    assert not web3.deploy("--limit", "web3", inventory=WITH_WRITERS, zkfs_follow=FOLLOW[:1]).changed
