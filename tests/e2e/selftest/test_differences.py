# SPDX-License-Identifier: Apache-2.0
"""tests/last-release accepts the listed failures of an old test suite, and nothing else."""
import importlib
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
changed: Save with a new name, and then rename it.
    test_x.py::test_cases at 5
    test_x.py::test_fails_elsewhere at 3 teardown
wording: another one
    test_x.py::test_stale at 8
    test_x.py::test_crashes at 11
    test_x.py::test_removed at 1
"""
CHANGELOG = """# Changelog

## Unreleased

### Before you upgrade

- **Save with a new name, and
  then rename it.** This is a step.

### Fixed

- **A fix.** This is no step.

## 0.1.0

### Before you upgrade

- **An old step.** It belongs to another release.
"""


@pytest.fixture
def run(tmp_path, monkeypatch):
    monkeypatch.setenv("PYTHONPATH", str(REPO / "tests/last-release"))

    def do(expected, *options):
        (tmp_path / "expected.txt").write_text(expected)
        (tmp_path / "CHANGELOG.md").write_text(CHANGELOG)
        files = ["--differences=expected.txt", "--changelog=CHANGELOG.md"]
        return run_alone(tmp_path, TESTS, "-p", "differences", *files, *options)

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


@pytest.mark.parametrize("reason", ["A fix.", "An old step.", "Save with a new name"])
def test_an_intended_change_needs_an_upgrade_step_of_the_newest_release(run, reason):
    done = run(f"changed: {reason}\n    test_x.py::test_listed at 3\n")
    assert done.returncode != 0 and f"expected.txt:1: no upgrade step in the changelog begins with **{reason}**" in done.stderr


def test_each_listed_change_has_its_step_in_the_changelog(monkeypatch):
    """Otherwise only the release tier would notice a step that was reworded."""
    monkeypatch.syspath_prepend(REPO / "tests/last-release")
    differences = importlib.import_module("differences")
    steps = differences.upgrade_steps(REPO / "CHANGELOG.md")
    entries = differences.parse(REPO / "tests/last-release/expected.txt", steps)
    assert {entry.reason.removeprefix("changed: ") for entry in entries.values() if entry.reason.startswith("changed: ")} <= steps
