# SPDX-License-Identifier: Apache-2.0
"""A running cluster of one node, and the guide's commands on it."""
import contextlib
import json
import os
import re
import shutil
import subprocess
import tempfile
import time
from pathlib import Path

HERE = Path(__file__).resolve().parent
REPO = HERE.parents[1]
BUILT = REPO / "build/kubernetes"
CHART = "examples/kubernetes/chart"
RELEASE = re.search(r"^release=(\S+)", (REPO / "scripts/version").read_text(), re.M)[1]
TIMEOUT_S = int(os.environ.get("ZKFS_TIMEOUT", 300))
ROLLOUT_TIMEOUT_S = 1200

WHOLE_TREE = {"hostPath": {"path": "/run/zkfs"}}
CLAIM = {"persistentVolumeClaim": {"claimName": "tree"}}


def wait_for(what, condition):
    deadline = time.monotonic() + TIMEOUT_S
    while not (value := condition()):
        assert time.monotonic() < deadline, f"waited {TIMEOUT_S} s in vain: {what}"
        time.sleep(2)
    return value


def read_guide(kind="sh"):
    """The code blocks of docs/containers.md, by heading."""
    parts = re.split(r"^##+ (.*)\n", (REPO / "docs/containers.md").read_text(), flags=re.M)
    return {heading: re.findall(rf"^```{kind}\n(.*?)^```", text, re.M | re.S) for heading, text in zip(parts[1::2], parts[2::2])}


@contextlib.contextmanager
def start_node(name):
    """Its logs are kept in build/kubernetes/logs/NAME."""
    with tempfile.TemporaryDirectory(prefix="zkfs-cluster.") as directory:
        root, logs = Path(directory, "node"), BUILT / "logs" / name
        environment = {**os.environ, "KUBE": str(BUILT / "programs"), "DNS_TTL": "30"}
        try:
            subprocess.run([HERE / "cluster", "up", root, BUILT / "images.tar"], env=environment, check=True)
            shutil.copytree(REPO / "examples/kubernetes", root / "root/examples/kubernetes")
            shutil.copytree(HERE / "pods", root / "root/pods")
            yield Node(root)
        finally:
            subprocess.run([HERE / "cluster", "down", root], check=True)
            shutil.rmtree(logs, ignore_errors=True)
            shutil.copytree(root / "var/log", logs, symlinks=True)


class Node:
    def __init__(self, root):
        self.root = root

    def run(self, script, stdin=""):
        argv = [HERE / "cluster", "in", self.root, "bash", "-ec", f"cd; PATH=~/bin:$PATH\n{script}"]
        return subprocess.run(argv, input=stdin, text=True, capture_output=True, timeout=ROLLOUT_TIMEOUT_S)

    def sh(self, script, stdin=""):
        done = self.run(script, stdin)
        assert done.returncode == 0, f"{script}\n{done.stdout}{done.stderr}"
        return done.stdout.strip()

    def refusal(self, script):
        done = self.run(script)
        assert done.returncode != 0, f"{script}\n{done.stdout}"
        return done.stderr

    def wait_to_see(self, text, script):
        wait_for(f"{script} prints {text}", lambda: text in self.run(f"exec 2>&1; {script}").stdout)

    def play(self, heading):
        return self.sh("".join(read_guide()[heading]))

    def get(self, what):
        return json.loads(self.sh(f"kubectl get -o json {what}"))

    def zkcli(self, arguments):
        return self.sh(f"kubectl exec zk-0 -- zkcli {arguments}")

    def upgrade(self, values):
        self.sh(f"helm upgrade zkfs {CHART} --reuse-values --set '{values}'")

    def mount_pods(self):
        return {pod["metadata"]["name"] for pod in self.get("pods -l app=zkfs")["items"]}

    def await_mount(self):
        """Waits until a rollout has left one pod, and returns its name."""
        self.sh(f"kubectl rollout status daemonset/zkfs --timeout={TIMEOUT_S}s")
        wait_for("one pod of the mount", lambda: len(self.mount_pods()) == 1)
        return self.mount_pods().pop()

    def start(self, program, name=None, namespace="default", volumes=None, groups=(), uid=5000):
        """Runs pods/PROGRAM.py. volumes: the source of each directory in /. Returns a function that calls one of the program's."""
        name, kubectl = name or program, f"kubectl -n {namespace}"
        volumes = {"pods": {"configMap": {"name": "pods"}}, **(volumes or {})}
        container = {
            "name": program,
            "image": "client:1",
            "command": ["python3", f"/pods/{program}.py"],
            "startupProbe": {"tcpSocket": {"port": 8000}, "periodSeconds": 1, "failureThreshold": TIMEOUT_S},
            "securityContext": {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}} if uid else {},
            "volumeMounts": [
                {"name": key, "mountPath": f"/{key}", "mountPropagation": "HostToContainer" if source == WHOLE_TREE else "None"}
                for key, source in volumes.items()
            ],
        }
        user = {"runAsUser": uid, "runAsNonRoot": uid != 0, "supplementalGroups": groups}
        spec = {
            "containers": [container],
            "restartPolicy": "Never",
            "terminationGracePeriodSeconds": 1,
            "securityContext": {**user, "seccompProfile": {"type": "RuntimeDefault"}},
            "volumes": [{"name": key, **source} for key, source in volumes.items()],
        }
        self.sh(f"{kubectl} get configmap pods || {kubectl} create configmap pods --from-file=pods")
        self.sh(f"{kubectl} create -f -", json.dumps({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": spec}))
        or_log = f"|| {{ {kubectl} logs --tail=30 {name}; false; }}"
        self.sh(f"{kubectl} wait --for=condition=Ready pod/{name} --timeout={TIMEOUT_S}s {or_log}")
        address = self.get(f"-n {namespace} pod/{name}")["status"]["podIP"]
        return lambda function="report": json.loads(self.sh(f"curl -fsS -m {TIMEOUT_S} {address}:8000/{function} {or_log}"))
