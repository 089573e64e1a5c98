# SPDX-License-Identifier: Apache-2.0
"""The manifests are applied over those of the last release, which run its programs."""
import re
import subprocess

from node import CHART, RELEASE, REPO, WHOLE_TREE

ROLLED_OUT = "kubectl rollout status statefulset/zk; kubectl rollout status daemonset/zkfs"
OBJECTS = "kubectl get -o custom-columns=:kind,:metadata.name,:metadata.uid services,pdb,statefulsets,daemonsets,pvc"


def test_upgrade_keeps_objects_and_data(node):
    commit = subprocess.check_output([REPO / "tests/build-release", "--list"], text=True).split()[-1]
    for name in ("zkserver", "zkfs"):
        manifest = subprocess.check_output(["git", "show", f"{commit}:examples/kubernetes/{name}.yaml"], cwd=REPO, text=True)
        node.sh("kubectl apply -f -", re.sub(rf"image: {name}:.*", f"image: {name}:previous", manifest))
    node.sh(ROLLED_OUT)
    node.sh("mkdir /run/zkfs/tree/config; echo 8000 >/run/zkfs/tree/config/port")
    writer, saver = node.start("writer"), node.start("saver", volumes={"zk": WHOLE_TREE}, uid=0)
    objects = node.sh(OBJECTS)

    node.play("Without Helm")
    node.sh(ROLLED_OUT)
    node.await_mount()
    assert node.sh(OBJECTS) == objects
    assert {pod["spec"]["containers"][0]["image"] for pod in node.get("pods -l app")["items"]} == {f"zkfs:{RELEASE}", f"zkserver:{RELEASE}"}
    written, saved = writer(), saver()
    print(written, saved)
    assert written["missing"] == saved["missing"] == saved["local_locks"] == []
    assert node.sh("kubectl exec reader -- cat /zk/tree/config/port") == "8000"

    node.play("Upgrade the mount")
    assert "taken over" in node.sh(f"kubectl logs {node.await_mount()}")


def test_the_chart_adopts_the_manifests(node):
    objects = node.sh(f"{OBJECTS},pods")
    node.sh(f"helm install zkfs {CHART} --wait --take-ownership --force-conflicts")
    assert node.sh(f"{OBJECTS},pods") == objects
