# SPDX-License-Identifier: Apache-2.0
"""Under a real systemd, the packages' units and scripts neither hide nor lose data."""
import contextlib

import pytest

from harness.bench import REPO
from harness.hosts import Network
from harness.systemd_host import UNITS, SystemdHost
from harness.waiting import wait_for

pytestmark = pytest.mark.long("it boots systemd")

# Never a sanitizer's build: the units' system call filters forbid the ptrace of its leak check.
BIN = REPO / "build/rel/bin"
DEBIAN = REPO / "debian"


@pytest.fixture
def host(bench):
    with contextlib.closing(Network(["host"])) as network, contextlib.closing(SystemdHost(bench, network["host"])) as host:
        host.install("/usr/bin", *(BIN / name for name in ("zkfs", "zkcli", "zkserver")))
        host.install("/usr/libexec/zkfs", *(DEBIAN / name for name in ("zkfs-unit", "zkserver-backup", "zkserver-check-disks")))
        host.install(UNITS, *DEBIAN.glob("*.service"))
        host.install("/etc/zkserver", DEBIAN / "zoo.cfg")
        host.install("/package", DEBIAN / "zkserver.postinst", DEBIAN / "zkserver.postrm")
        host.boot()
        host.run("mkdir -p /etc/zkfs; sh /package/zkserver.postinst configure older")
        yield host
        host.shut_down()


def read(host, path):
    return host.run(f"zkcli get {path}").stdout.strip()


@pytest.mark.parametrize("directory", ["/tmp/zookeeper", "/var/tmp/zookeeper"])
def test_data_in_a_temporary_directory_outlast_a_restart_and_are_backed_up(host, directory):
    host.run(f"""echo dataDir={directory} >>/etc/zkserver/zoo.cfg
        systemctl start zkserver; zkcli create /topic kept; systemctl restart zkserver; systemctl start zkserver-backup""")
    assert read(host, "/topic") == "kept"
    assert "kept" in host.run("zkserver export /topic /var/lib/zkserver-backups/*").stdout


@pytest.mark.parametrize("key", ["dataDir", "dataLogDir"])
def test_server_waits_for_a_disk_that_has_held_its_data(host, key):
    """A first start has left another database below the mount point, as the package's installation does."""
    mount = "mount --bind /disk '/srv/the disk'"
    host.run(f"""install -d -o zkserver '/srv/the disk' /disk
        echo '{key}=/srv/the disk/zk' >>/etc/zkserver/zoo.cfg
        systemctl start zkserver; systemctl stop zkserver
        cp -a '/srv/the disk/.' /disk; {mount}
        systemctl start zkserver; zkcli create /topic kept; systemctl stop zkserver
        umount '/srv/the disk'""")
    assert host.run("systemctl start zkserver", check=False).returncode != 0
    assert "/srv/the disk is not mounted" in host.path("/services.log").read_text()
    host.run(mount)
    wait_for("the server has started", lambda: host.run("systemctl is-active zkserver", check=False).returncode == 0, pause=0.2)
    assert read(host, "/topic") == "kept"
    host.run("systemctl stop zkserver; umount '/srv/the disk'; rm /var/lib/zkserver.mounts; systemctl start zkserver")


def test_server_waits_for_a_disk_that_has_held_a_link_to_its_data(host):
    host.run("""install -d -o zkserver /srv/links /disk /data
        ln -s /data /disk/current; ln -s srv/links/current /shortcut
        echo dataDir=/shortcut/zk >>/etc/zkserver/zoo.cfg
        mount --bind /disk /srv/links; systemctl start zkserver; systemctl stop zkserver; umount /srv/links""")
    assert host.run("systemctl start zkserver", check=False).returncode != 0
    assert "/srv/links is not mounted" in host.path("/services.log").read_text()


def test_purge_keeps_the_data_and_their_owner(host):
    host.run("systemctl start zkserver; zkcli create /topic kept; systemctl stop zkserver; rm /usr/bin/zkserver")
    assert "/var/lib/zkserver stay" in host.run("sh /package/zkserver.postrm purge").stderr
    assert host.run("grep -rlF kept /var/lib/zkserver | xargs stat -c %U | sort -u").stdout == "zkserver\n"


def test_root_cannot_write_below_a_mount_point_that_the_unit_has_created(host):
    host.run("""echo ZKFS_HOSTS=127.0.0.1 >/etc/zkfs/mnt-zk.conf
        systemctl start zkserver zkfs@mnt-zk; echo shared >/mnt/zk/file; systemctl stop zkfs@mnt-zk""")
    for script in "flock /mnt/zk/lock true", "echo local >/mnt/zk/file":
        assert "not permitted" in host.run(script, check=False).stderr
    assert host.run("systemctl start zkfs@mnt-zk; cat /mnt/zk/file").stdout == "shared\n"


def test_mount_point_with_a_hyphen(host):
    """systemd escapes the hyphen with a backslash, which it drops from the name of the settings, but not of the pid file."""
    names = "name=$(systemd-escape --path /mnt/my-zk); unit=zkfs@$name"
    host.run(f"""{names}; echo ZKFS_HOSTS=127.0.0.1 >"/etc/zkfs/$name.conf"
        systemctl start zkserver; if systemctl start "$unit"; then exit 1; fi
        ln -s "$name.conf" /etc/zkfs/mnt-myx2dzk.conf; systemctl start "$unit"; echo shared >/mnt/my-zk/file""")
    assert read(host, "/file") == "shared"
    for verb in "reload", "restart":
        done = host.run(f"""{names}; old=$(systemctl show -P MainPID "$unit"); exec 3</mnt/my-zk/file
            systemctl {verb} "$unit"; test "$(systemctl show -P MainPID "$unit")" != "$old"; cat <&3""")
        assert done.stdout == "shared\n"
    host.run(f"""{names}; systemctl stop "$unit"; test "$(systemctl show -P ActiveState "$unit")" = inactive""")
    assert "not permitted" in host.run("flock /mnt/my-zk/lock true", check=False).stderr
