# SPDX-License-Identifier: Apache-2.0
"""All tests share one engine, on which the guide's commands have built the images from the files of a release."""
import shutil
import subprocess
import tempfile
from pathlib import Path

import pytest
from host import RELEASE, REPO, Host, read_blocks


def copy_release(directory):
    """Unlike `make dist`, this includes uncommitted changes to tracked files."""
    files = subprocess.check_output(["git", "ls-files"], cwd=REPO)
    archive = ["tar", "-czf", directory / f"zkfs-{RELEASE}.tar.gz", f"--transform=s,^,zkfs-{RELEASE}/,S", "-T-"]
    subprocess.run(archive, input=files, cwd=REPO, check=True)
    for package in REPO.glob("build/deb/*.deb"):
        shutil.copy(package, directory)


@pytest.fixture(scope="session")
def engine():
    with tempfile.TemporaryDirectory(prefix="zkfs-docker.") as directory:
        host = Host(Path(directory, "root"))
        try:
            host.control("up", REPO / "build/docker/tools", REPO / "build/docker/base.tar")
            copy_release(host.root / "root")
            host.sh("".join(read_blocks("Build the images")), directory=".", timeout_s=900)
            yield host
        finally:
            host.control("down")
            if (mount_point := host.root / "srv/zkfs/tree").exists():
                subprocess.run(["chattr", "-i", mount_point], check=True)


@pytest.fixture
def host(engine):
    yield engine
    engine.remove_containers()


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item):
    report = (yield).get_result()
    if report.failed and "engine" in item.funcargs:
        logs = item.funcargs["engine"].run("docker ps -a; docker ps -aq | xargs -rtn1 docker logs --tail 20 2>&1")
        report.sections.append(("containers", logs.stdout))


def pytest_terminal_summary(terminalreporter):
    """Prints the lines that tests/run-all reads. A skipped test counts as failed."""
    def names(*outcomes):
        return {report.nodeid for outcome in outcomes for report in terminalreporter.stats.get(outcome, [])}

    failed = names("failed", "error", "skipped")
    for name in sorted(failed):
        terminalreporter.write_line(f"FAILED: tests/docker/{name}")
    terminalreporter.write_line(f"docker: {len(names('passed') - failed)} passed, {len(failed)} failed")
