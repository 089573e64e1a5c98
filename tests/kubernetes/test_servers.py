# SPDX-License-Identifier: Apache-2.0
"""The servers scale and restart behind a DNS cache of 30 s, under twenty writing sessions."""
import json

import pytest
from node import UPGRADE, wait_for
from scaling import SCALE, STEPS, check, start_sole_server

pytestmark = pytest.mark.xdist_group("long")


@pytest.fixture(scope="module")
def writer(node):
    return start_sole_server(node)


def refusal(node, voters):
    return node.refusal(SCALE + f"scale {voters} 0")


def test_one_grows_to_three(node, writer):
    assert "by two at a time" in refusal(node, 5)
    node.upgrade("server.replicas=3")
    assert "cannot change until" in refusal(node, 5)
    node.sh(SCALE + "scale 3 0")
    check(node, writer, 3, 0, may_pause=True)


def test_rollback_may_change_all_but_the_members(node, writer):
    def generation():
        return node.get("statefulset/zk")["metadata"]["generation"]

    before, deployed = generation(), json.loads(node.sh("helm status zkfs -o json"))["version"]
    assert "cannot change server.replicas=3,server.observers=0 to server.replicas=1" in node.refusal("helm rollback zkfs 1")
    node.sh(f"helm rollback --no-hooks zkfs {deployed}")
    node.upgrade("mount.image=other")
    node.sh("helm rollback zkfs")
    assert "other" not in node.sh("helm get values zkfs") and generation() == before
    check(node, writer, 3, 0)


def test_a_pod_without_a_line_stores_no_id(node, writer):
    node.sh("kubectl scale statefulset/zk --replicas=4")
    node.wait_to_see("zk-3 has no id", "kubectl logs zk-3")
    files = [node.root / "volumes" / claim["spec"]["volumeName"][1:] / "myid" for claim in node.get("pvc")["items"]]
    assert [file.exists() and file.read_text() for file in files] == ["1\n", "2\n", "3\n", False]
    # kubectl now owns the field, so Helm has to take it back.
    node.sh(f"{UPGRADE} --force-conflicts")
    wait_for("three pods", lambda: node.get("statefulset/zk")["status"]["replicas"] == 3)


@pytest.mark.parametrize("step", [line.partition("#")[0].strip() for line in STEPS.splitlines()])
def test_step_of_the_guide(node, writer, step):
    voters, observers = map(int, step.split()[1:])
    if observers:
        assert f"first set server.replicas={voters},server.observers={observers}" in refusal(node, voters)
    node.sh(SCALE + step)
    check(node, writer, voters, observers)


def test_rolling_restart(node, writer):
    node.sh("kubectl rollout restart statefulset/zk; kubectl rollout status statefulset/zk")
    check(node, writer, 3, 0)
