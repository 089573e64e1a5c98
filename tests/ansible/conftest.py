# SPDX-License-Identifier: Apache-2.0
"""All scenarios share one fleet, and each leaves the deployment of docs/ansible.md working. The output of every command is in
build/fleet-tests.log.

If FLEET names a fleet that is already up, the scenarios use it and leave it running, which saves the first deployment.
"""
import os

import pytest

pytest.register_assert_rewrite("deployment")

from deployment import REPO, SPARES, Deployment, read_block  # noqa: E402


def pytest_collection_modifyitems(items):
    """Only the first module needs bare hosts."""
    items.sort(key=lambda item: item.path.name != "test_first_day.py")


@pytest.fixture(scope="session")
def fleet():
    deployment = Deployment(os.environ.get("FLEET") or REPO / "build/fleet-tests")
    is_own = "FLEET" not in os.environ
    try:
        if is_own:
            (REPO / "build/fleet-tests.log").write_text("")
            deployment.fleet("down")
            deployment.fleet("up")
        deployment.sh("rm -rf .ansible/collections\n" + read_block("ansible-galaxy").replace("sudo apt install ansible\n", ""))
        yield deployment
    finally:
        if is_own:
            deployment.fleet("down")


@pytest.fixture
def deployed(fleet):
    if not (fleet.secrets / "formed").exists():
        fleet.deploy()
    fleet.await_roles()
    return fleet


@pytest.fixture
def spares(fleet):
    """The test creates the spare hosts itself."""
    yield fleet
    fleet.fleet("halt", *SPARES)


def pytest_terminal_summary(terminalreporter):
    """For tests/run-all."""
    stats = terminalreporter.stats
    failed = {report.nodeid for key in ("failed", "error", "skipped") for report in stats.get(key, [])}
    passed = {report.nodeid for report in stats.get("passed", [])} - failed
    for name in sorted(failed):
        terminalreporter.write_line(f"FAILED: tests/ansible/{name}")
    terminalreporter.write_line(f"ansible: {len(passed)} passed, {len(failed)} failed")
