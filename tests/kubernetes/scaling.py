# SPDX-License-Identifier: Apache-2.0
"""The guide's shell function `scale`, and what must hold after each step."""
import re

from node import CHART, SHORT_DELAY, read_guide
from pods.report import SESSION_TIMEOUT_S

SCALE, STEPS = re.split(r"(?<=\n}\n)", read_guide()["Scale the servers"][0])


def start_sole_server(node):
    """Returns the writer."""
    node.sh(f"helm install zkfs {CHART} --wait --set mount.enabled=false,server.replicas=1,server.resources.requests.cpu=100m,{SHORT_DELAY}")
    writer = node.start("writer")
    node.sh(SCALE + "scale 1 0")
    return writer


def grow_beside_a_frozen_server(node, grow):
    """The two new members are a majority, and must not serve."""
    uid = node.get("pod/zk-0")["metadata"]["uid"]
    pid = node.sh(f"for pid in $(pgrep -x zkserver); do ! grep -qs {uid} /proc/$pid/cgroup || echo $pid; done")
    node.sh(f"kill -STOP {pid}")
    grow()
    node.wait_to_see("True", "kubectl get pod zk-2 -o jsonpath='{.status.conditions[0].status}'")
    # Longer than the DNS cache hides them from each other.
    assert "timed out" in node.refusal("kubectl wait --for=condition=Ready pod/zk-2 --timeout=45s")
    node.run(f"kill -CONT {pid}")  # unless the liveness probe has restarted it


def check(node, writer, voters, observers, may_pause=False):
    report = writer()
    print(report)
    assert (report["missing"], report["lost_sessions"]) == ([], 0)
    # An election takes a moment. A lost quorum returns only when the DNS cache has expired.
    assert may_pause or report["longest_pause_s"] < SESSION_TIMEOUT_S
    for ordinal in range(voters + observers):
        members = node.sh(f"kubectl exec zk-{ordinal} -- zkcli config")
        assert (members.count(":participant"), members.count(":observer")) == (voters, observers)
        assert node.sh(f"kubectl exec zk-{ordinal} -- cat /data/myid") == str(ordinal + 1)
