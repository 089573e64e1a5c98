# SPDX-License-Identifier: Apache-2.0
"""tests/last-release accepts the listed failures of an old test suite, and nothing else."""
import re

import pytest

from harness.bench import REPO
from harness.inner_run import run_alone

TESTS = """import pytest
def test_same(): pass
def test_listed(): assert False
@pytest.mark.parametrize("case", ["a b", "c"])
def test_cases(case): assert False
def test_unlisted(): assert False
def test_fails_elsewhere(): assert False
def test_stale(): pass
def test_crashes(bench):
    bench.spawn(["sh", "-c", "kill -9 $$"], "daemon").wait()
    assert False
"""
EXPECTED = """corrected: a reason
    test_x.py::test_listed at 3
    test_x.py::test_cases at 5
    test_x.py::test_fails_elsewhere at 3 teardown
wording: another one
    test_x.py::test_stale at 8
    test_x.py::test_crashes at 11
    test_x.py::test_removed at 1
"""


@pytest.fixture
def run(tmp_path, monkeypatch):
    monkeypatch.setenv("PYTHONPATH", str(REPO / "tests/last-release"))

    def do(expected, *options):
        (tmp_path / "expected.txt").write_text(expected)
        return run_alone(tmp_path, TESTS, "-p", "differences", "--differences=expected.txt", *options)

    return do


def test_only_listed_failures_pass(run):
    done = run(EXPECTED, "--whole-suite")
    failed = re.findall(r"^FAILED: \S*::(\w+)", done.stdout, re.M)
    assert sorted(failed) == ["test_crashes", "test_fails_elsewhere", "test_removed", "test_stale", "test_unlisted"]
    assert "\n    test_x.py::test_unlisted at 6\n" in done.stdout


@pytest.mark.parametrize("options, status", [([], 0), (["--whole-suite"], 1)])
def test_an_entry_without_a_test_fails_the_whole_suite(run, options, status):
    assert run(EXPECTED, "-k", "test_same or test_listed or test_cases", *options).returncode == status


def test_an_entry_needs_a_reason(run):
    done = run("    test_x.py::test_listed at 3\n")
    assert done.returncode != 0 and "expected.txt:1: expected `KIND: REASON`" in done.stderr
