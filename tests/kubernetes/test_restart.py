# SPDX-License-Identifier: Apache-2.0
"""A release of the last chart is upgraded, and restarts under twenty writers and Curator.

These tests are also meant for Kubernetes before 1.34, which does not pause between two pods.
"""
from datetime import datetime, timedelta

import pytest
from curator import share_java, start_curator
from node import AVAILABLE, PREVIOUS_CHART, RELEASE, UPGRADE, wait_for
from scaling import check

pytestmark = pytest.mark.xdist_group("short")

DNS_CACHE = timedelta(seconds=30)


@pytest.fixture(scope="module")
def writer(cluster, node):
    # A delay only affects the pods that were created with it.
    values = f"mount.enabled=false,server.resources.requests.cpu=100m,server.image=zkserver:{RELEASE},server.shutdownDelay=40"
    # Without this key, a new server waits for its own name in the cluster's only DNS cache, which hides a missing pause.
    node.sh(f"helm install zkfs {PREVIOUS_CHART} --wait --set {values},server.configuration.quorumListenOnAllIPs=true")
    share_java(cluster)
    writer = node.start("writer")
    node.sh(AVAILABLE)
    return writer


def check_rollout(node, writer):
    """Each server must have run until the DNS caches had the address of the pod that was replaced before it."""
    check(node, writer, 3, 0)
    pods = node.get("pods zk-2 zk-1 zk-0")["items"]
    created = [datetime.fromisoformat(pod["metadata"]["creationTimestamp"]) for pod in pods]
    ready = [datetime.fromisoformat(read_condition(pod, "Ready")["lastTransitionTime"]) for pod in pods]
    assert min(later - earlier for earlier, later in zip(ready, created[1:])) > DNS_CACHE


def read_condition(pod, kind):
    return next(condition for condition in pod["status"]["conditions"] if condition["type"] == kind)


def test_the_members_are_hidden_without_an_outage(node, writer):
    curator = start_curator(node, "neighbour", node.namespace)
    # These are the names that a client in another namespace could not resolve.
    wait_for("Curator adopts the members' names", lambda: "zk-0.zk-members:2181" in curator()["address"])
    owners = curator()["owners"]
    node.sh(f"{UPGRADE}; kubectl rollout status statefulset/zk")
    check_rollout(node, writer)
    assert len(owners) == 1 and curator().get("owners") == owners
    node.sh("kubectl delete pod neighbour")


def test_curator_in_another_namespace_survives_a_rolling_restart(node, writer):
    node.sh("kubectl create namespace curator")
    node.wait_to_see("serviceaccount/default", "kubectl -n curator get serviceaccounts -o name")
    curator = start_curator(node, "stranger", "curator")
    owners = curator()["owners"]
    node.sh("kubectl rollout restart statefulset/zk; kubectl rollout status statefulset/zk")
    check_rollout(node, writer)
    assert len(owners) == 1 and curator() == {"address": f"zk.{node.namespace}.svc:2181", "owners": owners}
    node.sh("kubectl delete namespace curator --wait=false")
