# SPDX-License-Identifier: Apache-2.0
"""The command and the readiness probe of examples/kubernetes/zkfs.yaml, without Kubernetes."""
import os
import re

from harness.bench import BIN, REPO
from harness.waiting import wait_for


def test_pod_mounts_without_a_server_and_is_ready_with_one(bench, tap):
    tree = bench.path("tree")
    manifest = (REPO / "examples/kubernetes/zkfs.yaml").read_text()
    manifest = manifest.replace("/run/zkfs/tree", str(tree)).replace("zk:2181", tap.hosts)
    script = re.search(r"- \|\n((?: {14}.*\n)+)", manifest)[1]
    probe = re.search(r"exec:\n +command: \[(.*)\]", manifest)[1].split(", ")
    probe[0] = BIN / probe[0]
    tap.cut()
    pod = bench.spawn(["sh", "-c", script], "pod", ours=True, env={"PATH": f"{BIN}:{os.environ['PATH']}"})
    wait_for(pod.log, lambda: " mounted on " in pod.log())
    assert bench.run(probe, check=False).returncode in (3, 4), "stale or offline"
    tap.mend()
    wait_for("it is ready", lambda: bench.run(probe, check=False).returncode == 0)
    assert pod.terminate() == 0
    assert os.listdir(tree) == []
    assert "not on a zkfs mount" in bench.run(probe, check=False).stdout
