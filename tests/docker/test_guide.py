# SPDX-License-Identifier: Apache-2.0
"""The guide's commands for single containers, exactly as they are printed. test_compose.py runs the rest."""
from host import read_blocks


def test_server_mount_and_logins(host):
    (server,), (mount,) = read_blocks("A server"), read_blocks("A mount")
    logins, removal = read_blocks("A server with logins")
    assert host.sh(server).endswith("[zookeeper]")
    assert host.sh(mount).endswith("\n8000")
    host.sh("cat >users", stdin=read_blocks("A server with logins", "text")[0])
    assert host.sh(logins).endswith("[port, zookeeper]")
    assert host.run("docker exec zk zkcli ls /").returncode == 1
    host.sh(removal)
    assert host.sh("docker ps -aq") == ""
