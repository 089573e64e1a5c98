# SPDX-License-Identifier: Apache-2.0
"""zk-0 loses its volume while zk-1 lacks a write, and zk-2, which has the only other copy, is away."""
import pytest
from node import CHART, SHORT_DELAY, read_guide, wait_for

pytestmark = pytest.mark.xdist_group("short")

PODS = ("zk-0", "zk-1", "zk-2")


@pytest.fixture(scope="module", autouse=True)
def release(node):
    values = f"mount.enabled=false,server.resources.requests.cpu=100m,{SHORT_DELAY}"
    node.sh(f"helm install zkfs {CHART} --wait --set {values}")
    node.zkcli("create /first")


def find_volume(node, pod):
    return node.root / "volumes" / node.get(f"pvc/data-{pod}")["spec"]["volumeName"][1:]


def take_away(node, pod):
    """Stops a server. Its new pod cannot start, because the node does not find the volume."""
    volume = find_volume(node, pod)
    volume.rename(volume.with_suffix(".detached"))
    node.sh(f"kubectl delete pod {pod}")


def bring_back(node, pod):
    volume = find_volume(node, pod)
    volume.with_suffix(".detached").rename(volume)
    # The old pod would retry its volume only after a pause of up to two minutes.
    node.sh(f"kubectl delete pod {pod}")


def serves(node, pod):
    return "Mode: " in node.run(f"kubectl exec {pod} -- zkserver status").stdout


def lose_volume(node, path):
    """Creates the znode without zk-1. Then runs only zk-1, and zk-0 with a new volume."""
    take_away(node, "zk-1")
    wait_for("zk-0 and zk-2 serve", lambda: serves(node, "zk-0"))
    node.zkcli(f"create {path} acknowledged")
    take_away(node, "zk-2")
    old_volume = find_volume(node, "zk-0")
    # The guide's last command waits for all three servers.
    commands = "".join(read_guide()["Replace a server's volume"])
    node.sh(commands[: commands.index("kubectl rollout status")])
    bring_back(node, "zk-1")
    wait_for("zk-1 serves, or waits for zk-2", lambda: serves(node, "zk-1") or waits_for_zk_2(node))
    # An election could still be waiting for the DNS cache of 30 s.
    node.run("kubectl wait --for=condition=Ready pod/zk-1 --timeout=45s")
    assert find_volume(node, "zk-0") != old_volume


def waits_for_zk_2(node):
    """Whether zk-1 has reported that zk-0 is not enough for a quorum."""
    return "waiting for server.3: " in node.run("kubectl logs zk-1").stdout


def read_on_all_servers(node, path):
    """Brings zk-2 back, and returns what zkcli prints for the znode on each server."""
    bring_back(node, "zk-2")
    wait_for("all three serve", lambda: all(serves(node, pod) for pod in PODS))
    return [node.run(f"kubectl exec {pod} -- zkcli get {path} 2>&1").stdout.strip() for pod in PODS]


def test_the_empty_server_waits_and_the_write_is_kept(node):
    lose_volume(node, "/kept")
    assert not serves(node, "zk-1")
    assert read_on_all_servers(node, "/kept") == ["acknowledged"] * 3
