# SPDX-License-Identifier: Apache-2.0
"""An application in the namespace `default` that saves, watches, and holds a lock and a service through a claim."""
from node import CLAIM

APPLICATION = "-f examples/kubernetes/application/values.yaml --set volumes[0].namespace=default"
WEB = "/run/zkfs/tree/apps/web"


class Application:
    """It needs a release with the values APPLICATION, and the guide's Secrets."""

    def __init__(self, node):
        node.wait_to_see("state connected", "cat /run/zkfs/tree/.zk/session")
        node.sh(f"mkdir -p {WEB}; for name in port job draft; do printf 8000 >{WEB}/$name; done")
        secrets = {name: {"secret": {"secretName": f"zk-{name}"}} for name in ("logins", "tls")}
        self.holder = node.start("holder", volumes={"zk": CLAIM, **secrets}, groups=[2181])
        self.ephemerals = self.holder()["ephemerals"]
        assert "holder" in self.ephemerals and len(self.ephemerals) > 1

    def noticed_nothing(self):
        assert self.holder() == {"ephemerals": self.ephemerals, "missing": [], "failures": []}
