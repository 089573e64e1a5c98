# SPDX-License-Identifier: Apache-2.0
"""The manifests are applied over those of the last release, which run its programs."""
import re

import pytest
from node import CHART, OBJECTS, RELEASE, ROLLED_OUT, WHOLE_TREE

pytestmark = pytest.mark.xdist_group("mount")


def test_upgrade_keeps_objects_and_data(node):
    for name in ("zkserver", "zkfs"):
        manifest = (node.home / f"previous/examples/kubernetes/{name}.yaml").read_text()
        node.sh("kubectl apply -f -", re.sub(rf"image: {name}:.*", f"image: {name}:previous", manifest))
    node.sh(ROLLED_OUT)
    node.wait_to_see("state connected", "cat /run/zkfs/tree/.zk/session")
    node.sh("mkdir /run/zkfs/tree/config; echo 8000 >/run/zkfs/tree/config/port")
    writer, saver = node.start("writer"), node.start("saver", volumes={"zk": WHOLE_TREE}, uid=0)
    objects = node.sh(OBJECTS)

    node.play("Without Helm")
    node.sh(ROLLED_OUT)
    assert "taken over" in node.sh(f"kubectl logs {node.await_mount()}")
    assert node.sh(OBJECTS) == objects
    node.await_deletions()
    assert {pod["spec"]["containers"][0]["image"] for pod in node.get("pods -l app")["items"]} == {f"zkfs:{RELEASE}", f"zkserver:{RELEASE}"}
    written, saved = writer(), saver()
    print(written, saved)
    assert written["missing"] == saved["missing"] == saved["local_locks"] == []
    assert node.sh("kubectl exec reader -- cat /zk/tree/config/port") == "8000"


def test_the_chart_adopts_the_manifests(node):
    objects = node.sh(f"{OBJECTS},pods")
    node.sh(f"helm install zkfs {CHART} --wait --take-ownership --force-conflicts")
    assert node.sh(f"{OBJECTS},pods") == objects
