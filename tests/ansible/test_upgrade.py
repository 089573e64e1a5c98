# SPDX-License-Identifier: Apache-2.0
"""Upgrades under writes and under a lock: from the last release, and on Debian 13."""
import os
import shutil
import signal

import pytest
from deployment import FOLLOW_PORT, REPO, SPARE_INVENTORY, SPARES, wait_for

PREVIOUS = REPO / "build/ansible-previous"
OPTIONS = {"inventory": SPARE_INVENTORY, "directory": "upgrade", "zkfs_follow": FOLLOW_PORT}


def upgrade(fleet, **options):
    version, order = fleet.make_newer("upgrade/newer"), fleet.await_roles(SPARES)
    kinds = {host: fleet.list_versions(host).keys() for host in SPARES}
    with fleet.under_writes("zk5"), fleet.under_lock("zk7", "zk5"):
        fleet.deploy(zkfs_packages="newer", **options)
    assert sorted(SPARES, key=fleet.start_times(SPARES).get) == order
    assert {host: fleet.list_versions(host) for host in SPARES} == {host: dict.fromkeys(kinds[host], version) for host in SPARES}
    fleet.check_port(8081)
    run = fleet.deploy(zkfs_packages="newer", **options)
    assert not run.changed and "WARNING]: The" not in run.output, run


def test_a_deployment_of_the_last_release_is_upgraded(spares):
    shutil.rmtree(spares.home / "upgrade", ignore_errors=True)
    spares.fleet("create", *SPARES)
    spares.sh(f"ansible-galaxy collection install --force --no-deps -p upgrade/previous {PREVIOUS}/zkfs-hosts-*.tar.gz")
    options = {**OPTIONS, "zkfs_mount_options": []}
    spares.deploy(zkfs_packages=str(PREVIOUS), environment=[f"ANSIBLE_COLLECTIONS_PATH={spares.home}/upgrade/previous"], **options)
    spares.check_port(8080)
    secrets = {path: path.read_bytes() for path in (spares.home / "upgrade/secrets").iterdir()}
    spares.refuses("belong to another deployment", zkfs_packages="../release", zkfs_subtree="/staging", **options)
    upgrade(spares, **options)
    assert {path: path.read_bytes() for path in secrets} == secrets


def interrupt_installation(fleet, **options):
    """Without pipelining, ^C takes the files of the running module away."""
    playbook = fleet.start_play(ansible_pipelining=False, **options)
    wait_for(lambda: list(fleet.directory.glob("hosts/zk7/var/lib/dpkg/info/zk*.list")), timeout=600)
    os.killpg(playbook.pid, signal.SIGINT)
    assert fleet.finish(playbook).status != 0
    for host in SPARES:
        wait_for(lambda: fleet.succeeds(host, "! pgrep -f '[A]nsiballZ' && dpkg --configure -a"))


def switch_to_bundle(fleet, **options):
    """The bundle gives its data and settings to the next installation, even after a purge."""
    fleet.sh("cd upgrade; mkdir bundle; cp newer/zkfs-bundled_* bundle")
    fleet.refuses("zk5 needs zkfs_", "--limit", "zk5", zkfs_packages="bundle", **options)
    for host, command in (("zk5", "remove zkserver zkcli zkfs"), ("zk6", "purge zkfs-bundled")):
        fleet.on(host, f"apt-get -y {command}; test $(systemctl show -P MainPID zkserver) = 0; ls /etc/zkserver/zoo.cfg /srv/zk/data/myid")
        fleet.deploy("--limit", host, zkfs_packages="bundle", **options)
        assert set(fleet.list_versions(host)) == {"zkfs-bundled"}
    fleet.check_port(8082)


@pytest.mark.parametrize("systems", [("trixie", "trixie", "trixie"), ("bookworm", "trixie", "bookworm")], ids=["13", "12 and 13"])
def test_the_first_day_and_an_upgrade_on_debian_13(spares, systems):
    """The servers have directories of their own, and both Debian's 127.0.1.1 and their real address in /etc/hosts."""
    shutil.rmtree(spares.home / "upgrade", ignore_errors=True)
    spares.fleet("create", *(f"{host}:{system}" for host, system in zip(SPARES, systems)))
    for host in SPARES:
        spares.on(host, f"echo 10.0.0.{host[-1]} {host} >>/etc/hosts")
    options = {**OPTIONS, "zkserver_data_dir": "/srv/zk/data", "zkserver_data_log_dir": "/var/lib/zklog"}
    if "bookworm" not in systems:
        interrupt_installation(spares, zkfs_packages="../release", **options)
    spares.deploy(zkfs_packages="../release", **options)
    spares.check_port(8080)
    for host, system in zip(SPARES, systems):
        assert set(spares.list_versions(host)) == ({"zkfs-bundled"} if system == "trixie" else {"zkserver", "zkcli", "zkfs"})
        spares.on(host, """
            test ! -e /usr/sbin/policy-rc.d
            ls /srv/zk/data/version-2/snapshot.* /var/lib/zklog/version-2/log.*
            systemctl start zkserver-backup""")
    upgrade(spares, **options)
    if "bookworm" in systems:
        switch_to_bundle(spares, **options)
