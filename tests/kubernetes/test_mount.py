# SPDX-License-Identifier: Apache-2.0
"""What other pods see when the mount's pod is replaced, fails or ends."""
import contextlib

import pytest
from node import CHART, CLAIM, WHOLE_TREE, read_guide, wait_for

pytestmark = pytest.mark.xdist_group("mount")

WEB = "/run/zkfs/tree/apps/web"
APPLICATION = "examples/kubernetes/application/web.yaml"
ON_NODE1 = '{"kubernetes.io/hostname": "node1"}'
RESTART = "kubectl rollout restart daemonset/zkfs"


class Users:
    def __init__(self, node):
        self.node = node
        self.saver = node.start("saver", volumes={"zk": WHOLE_TREE}, uid=0)
        self.reader = node.start("holder", "reader", "web", {"zk": CLAIM})
        self.holder = node.start("holder", "holder", "web", {"zk": CLAIM}, groups=[2181])
        self.ephemerals = self.holder()["ephemerals"]
        assert "holder" in self.ephemerals and len(self.ephemerals) > 1

    def kept_everything(self):
        """Returns the errors of the writer's calls."""
        report = self.holder()
        assert (report["ephemerals"], report["missing"]) == (self.ephemerals, [])
        assert self.reader()["failures"] == []
        assert count_restarts(self.node) == 0
        return report["failures"]

    def noticed_nothing(self):
        assert self.kept_everything() == []

    def lost_no_save(self):
        report = self.saver()
        assert (report["missing"], report["local_locks"]) == ([], [])
        assert report["failures"]


@pytest.fixture(scope="module")
def users(node):
    node.sh(f"helm install zkfs {CHART} --wait --set server.replicas=1 --set-json 'mount.nodeSelector={ON_NODE1}'")
    node.wait_to_see("state connected", "cat /run/zkfs/tree/.zk/session")
    node.sh(read_guide()["An application"][0])  # with mount.uid, the reader could write too
    node.await_mount()
    node.sh(f"for name in port job draft; do printf 8000 >{WEB}/$name; done")
    return Users(node)


def count_restarts(node):
    return node.get("-n web pod/web")["status"]["containerStatuses"][0]["restartCount"]


def await_new_pod(node, old):
    return wait_for("a new pod", lambda: node.mount_pods() - {old}).pop()


def find_daemon(node, pod):
    return node.sh(f"kubectl exec {pod} -- cat /tmp/zkfs.pid")


@contextlib.contextmanager
def outage(node):
    node.sh("kubectl scale statefulset/zk --replicas=0; kubectl wait --for=delete pod/zk-0 --timeout=5m")
    try:
        yield
    finally:
        node.sh("kubectl scale statefulset/zk --replicas=1")
    node.wait_to_see("state connected", "cat /run/zkfs/tree/.zk/session")


def test_restricted_pods_read_and_with_the_group_write(node, users):
    node.wait_to_see(":8000", f"cat {WEB}/instances/*")
    assert "Permission denied" in node.refusal("kubectl -n web exec reader -- touch /zk/new")
    users.noticed_nothing()


def test_rollout_undo_and_deleted_pod(node, users):
    for replace in (
        lambda: node.play("Upgrade the mount"),
        lambda: node.upgrade("mount.options={timeout=4}"),
        lambda: node.sh("helm rollback zkfs"),
        lambda: node.sh("kubectl delete pod -l app=zkfs"),
    ):
        old = node.await_mount()
        replace()
        await_new_pod(node, old)
        assert "taken over" in node.sh(f"kubectl logs {node.await_mount()}")
        users.noticed_nothing()


@pytest.mark.parametrize(
    "values, command, cause",
    [
        ("mount.image=debian:12-slim", "describe pod", "executable file not found"),
        ("mount.options={mistyped}", "logs", "unknown option"),
        ("mount.options={ro}", "logs", "cannot change to ro"),
    ],
)
def test_bad_rollout_stalls_even_if_the_daemon_crashes(node, users, values, command, cause):
    old = node.await_mount()
    node.upgrade(values)
    node.wait_to_see(cause, f"kubectl {command} {await_new_pod(node, old)}")
    users.noticed_nothing()
    node.sh(f"kill -KILL {find_daemon(node, old)}")
    assert users.kept_everything() in ([], ["Input/output error"]), "only a call in flight may fail"
    node.sh("helm rollback zkfs")
    assert node.await_mount() == old
    users.noticed_nothing()


def test_rollout_waits_during_an_outage(node, users):
    old = node.await_mount()
    with outage(node):
        node.sh(RESTART)
        node.wait_to_see("its daemon keeps serving", f"kubectl logs {await_new_pod(node, old)}")
        assert node.sh("kubectl -n web exec reader -- cat /zk/port") == "8000"
    assert node.await_mount() != old
    users.kept_everything()


def test_unstored_bytes_have_survived(node, users):
    users.holder("close_draft")
    assert node.zkcli("get /apps/web/draft") == "unstored"


def test_killed_container_restarts_from_the_disk_cache(node, users):
    pod = node.await_mount()
    with outage(node):
        node.sh(f"kill -KILL $(ps -o ppid= {find_daemon(node, pod)})")
        node.wait_to_see("failed liveness probe", "kubectl -n web describe pod web")
        wait_for("the application restarts", lambda: count_restarts(node))
        node.wait_to_see("8000", "kubectl -n web exec web -- cat /zk/port")
        assert "cache serving" in node.sh("cat /run/zkfs/tree/.zk/session")
    users.lost_no_save()


def test_nothing_succeeds_without_the_mount(node, users):
    node.sh("kubectl -n web delete pods --all; kubectl delete daemonset/zkfs --cascade=foreground")
    for command in ("mkdir -p /zk/tree/apps/web", "touch /zk/tree/file", "flock -n /zk/tree/job true"):
        assert "Read-only file system" in node.refusal(f"kubectl exec saver -- {command}")
    node.sh(f"sed 's,mountPath: /zk,&\\, readOnly: true,; s/zkfsctl.*--, //' {APPLICATION} | kubectl apply -f -")
    node.wait_to_see("is not a directory", "kubectl -n web describe pod web")
    node.upgrade("mount.enabled=true")
    node.wait_to_see("8000", "kubectl -n web exec web -- cat /zk/port")
    assert "Read-only file system" in node.refusal("kubectl -n web exec web -- touch /zk/new")
    users.lost_no_save()


def test_rollout_of_a_read_only_mount(node, users):
    old = node.await_mount()
    node.upgrade("mount.options={ro}")
    node.sh(f"kubectl delete pod {old}")
    old = node.await_mount()
    reader = node.start("holder", "reader", "web", {"zk": CLAIM})
    node.sh(RESTART)
    assert node.await_mount() != old
    assert reader()["failures"] == []
    assert "Read-only file system" in node.refusal("kubectl exec saver -- touch /zk/tree/file")
