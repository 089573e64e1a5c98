# SPDX-License-Identifier: Apache-2.0
"""A run leaves a host's own files and disks intact."""
from deployment import ADMIN, INVENTORY, wait_for


def test_a_new_followers_own_file_is_kept(deployed):
    deployed.check_rollout("published")
    deployed.fleet("create", "web2")
    deployed.on("web2", "apt-get update; apt-get install -y nginx; echo '# our site' >>/etc/nginx/nginx.conf")
    own, copy = deployed.on("web2", "cat /etc/nginx/nginx.conf"), "/var/lib/zkfs-hosts/originals/etc-nginx-nginx.conf"
    assert copy in deployed.deploy("--limit", "web2", "--check").output
    assert copy in deployed.deploy("--limit", "web2").output
    wait_for(lambda: deployed.succeeds("web2", "grep published /etc/nginx/nginx.conf"))
    assert deployed.on("web2", f"cat {copy}") == own


def test_a_mistyped_mount_option_does_not_outlive_its_run(deployed):
    run = deployed.play("--limit", "ci", zkfs_mount_options=["sesion_timeout=30"])
    assert run.status != 0 and "did you mean session_timeout" in run.output, run
    deployed.fleet("halt", "ci")
    deployed.fleet("boot", "ci")
    wait_for(lambda: deployed.succeeds("ci", "ls /mnt/zk/web"))
    deployed.deploy("--limit", "ci")


def test_data_move_to_another_disk(deployed):
    moved = INVENTORY.replace("zkserver_id=1", "zkserver_id=1 zkserver_data_dir=/srv/large")
    deployed.on("zk1", """
        systemctl stop zkserver
        mv /var/lib/zkserver /srv/large
        sed -i 's|^dataDir=.*|dataDir=/srv/large|' /etc/zkserver/zoo.cfg""")
    try:
        deployed.refuses("on zk1 has the dataDir /srv/large", "--limit", "zk1")
        deployed.deploy("--limit", "zk1", inventory=moved)
        deployed.on("zk1", f"zkcli -server zk1:2281 {ADMIN} ls / | grep -w app; test ! -e /var/lib/zkserver")
        deployed.on("zk1", """
            systemctl stop zkserver
            mv /srv/large /srv/unmounted; mkdir /srv/large
            echo 'LABEL=data /srv/large ext4 nofail' >>/etc/fstab""")
        deployed.refuses("has a disk for /srv/large, which is not mounted", "--limit", "zk1", inventory=moved)
    finally:
        deployed.on("zk1", """
            systemctl stop zkserver
            sed -i /LABEL=data/d /etc/fstab
            sed -i 's|^dataDir=.*|dataDir=/var/lib/zkserver|' /etc/zkserver/zoo.cfg
            rm -rf /srv/large /srv/unmounted""")
        deployed.deploy("--limit", "zk1")
