# SPDX-License-Identifier: Apache-2.0
"""The guide's shell function `scale`, and what must hold after each step."""
import re

from node import CHART, read_guide
from pods.report import SESSION_TIMEOUT_S

SCALE, STEPS = re.split(r"(?<=\n}\n)", read_guide()["Scale the servers"][0])


def start_sole_server(node):
    """Returns the writer."""
    node.sh(f"helm install zkfs {CHART} --wait --set mount.enabled=false,server.replicas=1,server.resources.requests.cpu=200m")
    writer = node.start("writer")
    node.sh(SCALE + "scale 1 0")
    return writer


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
