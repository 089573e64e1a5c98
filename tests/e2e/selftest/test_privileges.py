# SPDX-License-Identifier: Apache-2.0
"""Where the machine lacks a privilege, only the tests that use one are skipped."""
import pytest

from harness.inner_run import run_alone

TESTS = """
import os, pytest
from harness import privileges
from harness.bench import ZKFS
privileges.lacks = lambda: ["a lack"]
def test_server(zk): zk.create("/f")
def test_help(bench): bench.run([ZKFS, "--help"])
def test_fixture(mount): assert False
def test_daemon(bench): bench.run([ZKFS])
def test_call(bench): os.chown(bench.folder, 1, 1)
def test_script(bench):
    bench.spawn(["sleep", "1000"], "left")
    bench.sh("true && unshare -m false")
def test_later_failure(): assert False
def test_other_skip(): pytest.skip("no")
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    "no_skips, selected, status, total",
    [
        ("", "not later and not other", 0, "2 passed, 0 failed, 4 skipped"),
        ("", "script or later or other", 1, "0 passed, 2 failed, 1 skipped"),
        ("1", "help or fixture", 1, "1 passed, 1 failed"),
    ],
    ids=["skips", "failures-stay", "ci"],
)
def test_needs_follow_from_what_a_test_uses(tmp_path, monkeypatch, no_skips, selected, status, total):
    monkeypatch.setenv("NO_SKIPS", no_skips)
    done = run_alone(tmp_path, TESTS, "--suite=quick", "-k", selected)
    assert done.returncode == status and f"e2e: {total}\n" in done.stdout, done.stdout
