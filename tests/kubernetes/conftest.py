# SPDX-License-Identifier: Apache-2.0
"""Each module has its own cluster. Its tests run in order, and each continues from the state that the last has left."""
import pytest
from node import start_node

pytest.register_assert_rewrite("scaling")


@pytest.fixture(scope="module")
def node(request):
    with start_node(request.module.__name__) as node:
        yield node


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
