# SPDX-License-Identifier: Apache-2.0
"""The guide's ways to install the chart without the production values, and what an uninstall leaves."""
import pytest
from node import CHART, UPGRADE

pytestmark = pytest.mark.xdist_group("mount")


def test_one_command_installs_it(node):
    output = node.play("A trial")
    assert (output.count(":participant"), output.count("Succeeded")) == (3, 2)
    node.upgrade("tests.path=/absent")
    for name in ("zk-test", "zkfs-test"):
        assert "/absent" in node.refusal(f"helm test zkfs --filter name={name}")
    node.sh("helm uninstall zkfs --cascade=foreground; kubectl wait --for=delete statefulset/zk daemonset/zkfs --timeout=5m")
    assert node.sh("findmnt -no FSTYPE /run/zkfs/tree") == "tmpfs"
    node.sh("umount /run/zkfs/tree")


def test_only_the_mount_with_a_login(node):
    node.sh("kubectl create namespace infra; kubectl label namespace infra pod-security.kubernetes.io/enforce=restricted")
    node.sh(f"helm install -n infra servers {CHART} --wait --set mount.enabled=false,server.replicas=1")
    zkcli = "kubectl -n infra exec zk-0 -- zkcli"
    node.sh(f"{zkcli} create /app; echo digest:app:secret >app.auth")
    node.play("An existing ensemble")
    node.wait_to_see("state connected", "cat /run/zkfs/tree/.zk/session")
    node.play("An application")
    node.wait_to_see(":8000", "cat /run/zkfs/tree/apps/web/instances/*")
    node.sh("kubectl -n web exec web -- sh -c 'echo hunter2 >/zk/password'")
    assert "Insufficient permission" in node.refusal(f"{zkcli} get /app/apps/web/password")
    assert node.get("statefulsets")["items"] == []


def test_the_owner_of_the_files_sets_modes_and_times(node):
    node.await_mount()
    for command in ("cp -p /tmp/a /zk/b", "install -m 644 /tmp/a /zk/c", "tar -C /tmp -c a | tar -C /zk -x", "chmod 600 /zk/a"):
        node.sh(f"kubectl -n web exec web -- sh -ec 'echo 1 >/tmp/a; {command}'")


def test_a_claim_in_use_survives_a_reinstall(node):
    assert "zkfs.web.tree" in node.sh("helm get values zkfs -o yaml >values; helm uninstall zkfs")
    node.sh(f"helm install zkfs {CHART} -f values --wait")
    node.sh("kubectl replace --force -f examples/kubernetes/application/web.yaml")
    node.wait_to_see("hunter2", "kubectl -n web exec web -- cat /zk/password")


def test_a_withdrawn_claim_is_deleted(node):
    node.sh(f"{UPGRADE} --set-json 'volumes=[]'")
    assert ["deletionTimestamp" in found["metadata"] for found in node.get("-n web pvc/tree pv/zkfs.web.tree")["items"]] == [True, True]
    assert "web/tree is being deleted" in node.sh(f"helm uninstall zkfs; helm install zkfs {CHART} -f values --dry-run=server")
    node.sh("kubectl delete namespace infra --wait=false")
