# SPDX-License-Identifier: Apache-2.0
"""The guide's docker commands, with podman on the control plane's confined host."""
import shutil

import pytest
from node import HERE, RELEASE, read_guide

pytestmark = pytest.mark.xdist_group("short")

(SERVER,) = read_guide()["A server"]
SERVER_WITH_LOGINS, _ = read_guide()["A server with logins"]
(MOUNT,) = read_guide()["A mount"]


@pytest.fixture(scope="module")
def engine(node):
    node.sh("mkdir bin /etc/containers")
    shutil.copy(HERE / "docker", node.home / "bin")
    shutil.copy("/etc/containers/policy.json", node.root / "etc/containers")
    node.sh("docker load -i /images/images.tar")


@pytest.fixture(autouse=True)
def no_containers(node, engine):
    yield
    node.sh("docker rm -af; docker volume rm -a; docker network prune -f")


def test_server_and_mount(node):
    assert "[zookeeper]" in node.sh(SERVER)
    node.sh("chmod 666 /dev/fuse")  # The node has its own /dev.
    assert node.sh(MOUNT).split()[-1] == "8000"


def test_server_with_logins(node):
    node.sh(SERVER)
    node.sh("cat >users", read_guide("text")["A server with logins"][0])
    assert "[zookeeper]" in node.sh(SERVER_WITH_LOGINS)


# Unlike Docker, podman would mount a writable /tmp.
READ_ONLY = "--read-only --read-only-tmpfs=false"


@pytest.mark.parametrize("options", ["--user 1001", READ_ONLY, f"--user 1001 {READ_ONLY}", "-e ZOO_CONF_DIR=/tmp"])
def test_server_is_healthy_and_restarts(node, options):
    node.sh(f"docker run -d --name zk {options} zkserver:{RELEASE}")
    for command in ("docker exec zk zkcli create /port 8000; docker restart zk", "docker healthcheck run zk"):
        node.wait_to_see("Mode: standalone", "docker exec zk zkserver-entrypoint status")
        node.sh(command)
    assert node.sh("docker exec zk zkcli get /port") == "8000"
