# SPDX-License-Identifier: Apache-2.0
"""A running cluster of three nodes, and the guide's commands on it."""
import contextlib
import fcntl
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
# The directory whose bin has Kubernetes and Helm.
PROGRAMS = Path(os.environ.get("KUBE", BUILT / "programs")).resolve()
CHART = "examples/kubernetes/chart"
PREVIOUS_CHART = f"previous/{CHART}"
UPGRADE = f"helm upgrade zkfs {CHART} --reset-then-reuse-values"
# The default would add 35 s for each restarted pod, and Kubernetes 1.34 pauses by itself. test_restart.py has the full delay.
SHORT_DELAY = "server.shutdownDelay=5"
PREVIOUS_IMAGES = "server.image=zkserver:previous,mount.image=zkfs:previous"
RELEASE = re.search(r"^release=(\S+)", (REPO / "scripts/version").read_text(), re.M)[1]
TIMEOUT_S = int(os.environ.get("ZKFS_TIMEOUT", 300))
ROLLOUT_TIMEOUT_S = 1200
NODES = ("node1", "node2", "node3")
ROLLED_OUT = "kubectl rollout status statefulset/zk; kubectl rollout status daemonset/zkfs"
AVAILABLE = "kubectl wait statefulset/zk --for=jsonpath='{.status.availableReplicas}'=3 --timeout=5m"
OBJECTS = "kubectl get -o custom-columns=:kind,:metadata.name,:metadata.uid services,pdb,statefulsets,daemonsets,pvc"

WHOLE_TREE = {"hostPath": {"path": "/run/zkfs"}}
CLAIM = {"persistentVolumeClaim": {"claimName": "tree"}}


def wait_for(what, condition):
    deadline = time.monotonic() + TIMEOUT_S
    while not (value := condition()):
        assert time.monotonic() < deadline, f"waited {TIMEOUT_S} s in vain: {what}"
        time.sleep(2)
    return value


def read_guide(kind="sh"):
    """The code blocks of both guides and of the chart's reference, by heading."""
    pages = "".join((REPO / "docs" / name).read_text() for name in ("containers.md", "kubernetes.md", "reference/chart.md"))
    parts = re.split(r"^##+ (.*)\n", pages, flags=re.M)
    return {heading: re.findall(rf"^```{kind}\n(.*?)^```", text, re.M | re.S) for heading, text in zip(parts[1::2], parts[2::2])}


def read_functions(heading):
    """The definitions of the shell functions in that section of the guide."""
    return "".join(re.findall(r"^\w+\(\) \{(?: .*?|\n.*?^)\}\n", "".join(read_guide()[heading]), re.M | re.S))


def extract_previous_examples(directory):
    commit = subprocess.check_output([REPO / "tests/build-release", "--commit"], text=True).strip()
    archive = subprocess.check_output(["git", "archive", "--prefix=previous/", commit, "examples/kubernetes"], cwd=REPO)
    subprocess.run(["tar", "-x", "-C", directory], input=archive, check=True)


@contextlib.contextmanager
def reserve_cluster():
    """Yields a cluster that is not started yet. Its logs are kept in build/kubernetes/logs."""
    with tempfile.TemporaryDirectory(prefix="zkfs-cluster.") as directory:
        cluster = Cluster(Path(directory, "root"))
        try:
            yield cluster
        finally:
            if cluster.root.exists():
                cluster.control("down")
                shutil.rmtree(BUILT / "logs", ignore_errors=True)
                for root in (cluster.root, *cluster.root.glob("nodes/*")):
                    shutil.copytree(root / "var/log", BUILT / "logs" / root.relative_to(cluster.root), symlinks=True)


class Cluster:
    """Several processes can share it."""

    def __init__(self, root):
        self.root = root

    def control(self, verb, *arguments):
        environment = {**os.environ, "KUBE": str(PROGRAMS), "DNS_TTL": "30", "NODES": str(len(NODES))}
        subprocess.run([HERE / "cluster", verb, self.root, *arguments], env=environment, check=True)

    @contextlib.contextmanager
    def lock(self, name, mode=fcntl.LOCK_EX):
        with open(self.root.with_name(f"{name}.lock"), "w") as file:
            fcntl.flock(file, mode)
            yield

    def log_in(self, name=None, namespace="default"):
        """Starts the cluster if need be. Returns the named node, or the control plane's host, with the examples in a new home."""
        with self.lock("up"):
            if not (self.root / "ready").exists():
                self.control("up", BUILT / "images.tar")
        node = Node(self, name, namespace)
        shutil.rmtree(node.home, ignore_errors=True)
        shutil.copytree(REPO / "examples/kubernetes", node.home / "examples/kubernetes")
        shutil.copytree(HERE / "pods", node.home / "pods")
        extract_previous_examples(node.home)
        node.sh(f"cp /etc/kubeconfig .; kubectl config set-context c --namespace={namespace}")
        node.sh(f"kubectl get namespace {namespace} || kubectl create namespace {namespace}")
        if name:
            node.sh(f"sed -i '/^spec:/a\\  nodeName: {name}' examples/kubernetes/application/web.yaml")
        return node

    def remove_mount(self):
        """Removes what the last user of the namespace `default` has left, without the 30 s that the mount's pods would wait."""
        self.log_in().sh(
            """helm uninstall zkfs --ignore-not-found
            kubectl -n web delete pods --all --now
            kubectl delete namespace web --ignore-not-found --wait=false
            kubectl delete daemonsets,statefulsets,pdb,jobs,secrets,configmaps --all
            kubectl delete services zk zk-members --ignore-not-found
            kubectl delete pods,pvc --all --now
            kubectl delete namespace/web pv/zkfs.{web,default}.tree --ignore-not-found"""
        )
        for name in NODES:
            self.log_in(name).sh("while umount -cl /run/zkfs/tree; do :; done; rm -rf /var/cache/zkfs-pod")


class Node:
    def __init__(self, cluster, name, namespace):
        self.name, self.namespace = name, namespace
        self.root = cluster.root / "nodes" / name[-1] if name else cluster.root
        self.home = self.root / "root" / namespace
        self.enter = ["on", cluster.root, name[-1]] if name else ["in", cluster.root]

    def run(self, script, stdin=""):
        profile = f"HOME=/{self.home.relative_to(self.root)}; cd; PATH=~/bin:$PATH KUBECONFIG=~/kubeconfig"
        argv = [HERE / "cluster", *self.enter, "bash", "-ec", f"{profile}\n{script}"]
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
        self.sh(f"{UPGRADE} --set '{values}'")

    def mount_pods(self):
        return {pod["metadata"]["name"] for pod in self.get(f"pods -l app=zkfs --field-selector spec.nodeName={self.name}")["items"]}

    def await_mount(self):
        """Waits until a rollout has left one pod on this node, and returns its name."""
        self.sh(f"kubectl rollout status daemonset/zkfs --timeout={TIMEOUT_S}s")
        wait_for("one pod of the mount", lambda: len(self.mount_pods()) == 1)
        return self.mount_pods().pop()

    def await_deletions(self):
        wait_for("no pod terminates", lambda: not self.sh("kubectl get pods -o jsonpath='{..deletionTimestamp}'"))

    def start(self, program, name=None, namespace=None, volumes=None, groups=(), uid=5000, command=None):
        """Runs pods/PROGRAM.py on this node; from the control plane, on any. Returns a function that calls one of the program's.

        volumes: the source of each directory in /.
        command: what to run instead of pods/PROGRAM.py.
        """
        namespace = namespace or self.namespace
        name, kubectl = name or program, f"kubectl -n {namespace}"
        volumes = {"pods": {"configMap": {"name": "pods"}}, **(volumes or {})}
        container = {
            "name": program,
            "image": "client:1",
            "command": command or ["python3", f"/pods/{program}.py"],
            "env": [{"name": "HOSTS", "value": f"zk.{self.namespace}.svc:2181"}],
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
            "nodeName": self.name,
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
