# SPDX-License-Identifier: Apache-2.0
"""All modules share one cluster. A module's tests run in order, and each continues from the state that the last has left.

Three groups of modules run at once. A cluster has only one mount, so those of the group `mount` take turns in the namespace `default`.
"""
import contextlib
import fcntl
from pathlib import Path

import pytest
from node import Cluster, reserve_cluster

pytest.register_assert_rewrite("application", "scaling")


def pytest_configure(config):
    if hasattr(config, "workerinput"):
        config.cluster = Cluster(Path(config.workerinput["cluster"]))
    else:
        stack = contextlib.ExitStack()
        config.cluster = stack.enter_context(reserve_cluster())
        config.add_cleanup(stack.close)


def pytest_configure_node(node):
    """Here a node is a worker of xdist."""
    node.workerinput["cluster"] = str(node.config.cluster.root)


@pytest.fixture(scope="session")
def cluster(pytestconfig):
    return pytestconfig.cluster


@pytest.fixture(scope="module")
def node(request, cluster):
    """node1 for the group `mount`. Other modules get the control plane's host and their own namespace, and no node fails under them."""
    if request.node.get_closest_marker("xdist_group").args == ("mount",):
        cluster.remove_mount()
        yield cluster.log_in("node1")
    else:
        with cluster.lock("nodes", fcntl.LOCK_SH):
            node = cluster.log_in(namespace=request.module.__name__.replace("_", "-"))
            yield node
            node.sh(f"kubectl delete namespace {node.namespace}")


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item):
    report = (yield).get_result()
    if report.failed and report.when != "teardown" and "node" in item.funcargs:
        state = item.funcargs["node"].run("kubectl get pods -A -o wide; kubectl logs --prefix --ignore-errors --tail=30 -l app")
        report.sections.append(("cluster", state.stdout))


def pytest_terminal_summary(terminalreporter):
    """For tests/run-all."""
    stats = terminalreporter.stats
    failed = {report.nodeid for key in ("failed", "error", "skipped") for report in stats.get(key, [])}
    passed = {report.nodeid for report in stats.get("passed", [])} - failed
    for name in sorted(failed):
        terminalreporter.write_line(f"FAILED: tests/kubernetes/{name}")
    terminalreporter.write_line(f"kubernetes: {len(passed)} passed, {len(failed)} failed")
