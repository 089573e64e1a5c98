# SPDX-License-Identifier: Apache-2.0
"""The chart's output, its checks, and the guide's ways to install it."""
import os
import subprocess

import pytest
from node import BUILT, CHART, HERE, RELEASE, REPO, read_guide


def run(*argv):
    return subprocess.run(argv, cwd=REPO, env={"PATH": f"{BUILT}/programs/bin:{os.environ['PATH']}"}, text=True, capture_output=True)


def test_manifests_are_the_output_of_the_chart(tmp_path):
    assert run("helm", "lint", "--strict", CHART).returncode == 0
    assert f"version: {RELEASE}\n" in run("helm", "show", "chart", CHART).stdout
    assert run("scripts/render-manifests", tmp_path).returncode == 0
    for name in ("zkserver.yaml", "zkfs.yaml"):
        assert (tmp_path / name).read_text() == (REPO / "examples/kubernetes" / name).read_text(), "run scripts/render-manifests"


def test_template_has_no_hook():
    done = run("helm", "template", CHART)
    assert "StatefulSet" in done.stdout and "helm.sh/hook" not in done.stdout


def test_a_test_plays_each_section_of_the_guide():
    sources = "".join(file.read_text() for file in HERE.glob("*.py"))
    for heading, blocks in read_guide().items():
        assert not blocks or f'"{heading}"' in sources or "docker build" in blocks[0]  # which `prepare` plays


@pytest.mark.parametrize(
    "values, cause",
    [
        ("server.replicas=2", "/server/replicas"),
        ("server.replica=3", "'replica' not allowed"),
        ("server.storage.size=10GB", "/server/storage/size"),
        ("mount.resources.limits.memory=much", "/mount/resources/limits/memory"),
        ("mount.image=", "/mount/image"),
        ("mount.options=ro", "/mount/options"),
        ("mount.options={pid_file=/run/pid}", "leave out pid_file"),
        ("server.enabled=false", "mount.hosts must name"),
        ("volumes[0].path=/,volumes[0].namespace=a,volumes[0].claim=b", "/volumes/0/path"),
        ("volumes[0].path=/a/..,volumes[0].namespace=a,volumes[0].claim=b", "/volumes/0/path"),
    ],
)
def test_wrong_value_is_refused(values, cause):
    done = run("helm", "template", CHART, "--set", values)
    assert done.returncode != 0 and cause in done.stderr


def test_one_command_installs_it(node):
    assert node.play("Kubernetes").count(":participant") == 3
    node.play("An application")
    node.wait_to_see(":8000", "cat /run/zkfs/tree/apps/web/instances/*")
    node.sh("kubectl -n web delete pod web; helm uninstall zkfs --wait --cascade=foreground")
    assert node.sh("findmnt -no FSTYPE /run/zkfs/tree") == "tmpfs"
    node.sh("umount /run/zkfs/tree")


def test_only_the_mount_with_a_login(node):
    node.sh("kubectl create namespace infra; kubectl label namespace infra pod-security.kubernetes.io/enforce=restricted")
    node.sh(f"helm install -n infra servers {CHART} --wait --set mount.enabled=false,server.replicas=1")
    zkcli = "kubectl -n infra exec zk-0 -- zkcli"
    node.sh(f"{zkcli} create /app; echo digest:app:secret >app.auth")
    node.play("An existing ensemble")
    node.wait_to_see("state connected", "cat /run/zkfs/tree/.zk/session")
    node.sh("echo 1 >/run/zkfs/tree/private")
    assert "Insufficient permission" in node.refusal(f"{zkcli} get /app/private")
    assert node.get("statefulsets")["items"] == []


def test_more_servers_on_the_claim_of_an_earlier_release(node):
    node.sh("helm uninstall -n infra servers --wait")
    node.sh(f"helm install -n infra servers {CHART} --wait --set mount.enabled=false")
    for pod in ("zk-1", "zk-2"):
        assert "db.autocreate=false" in node.sh(f"kubectl -n infra exec {pod} -- cat /conf/zoo.cfg")
        assert "private" in node.sh(f"kubectl -n infra exec {pod} -- zkcli ls /app")
