# SPDX-License-Identifier: Apache-2.0
"""No test is left out silently."""
import itertools
import re

import pytest

from harness.draw import draw
from harness.inner_run import run_alone
from harness.suites import suites_of

pytestmark = pytest.mark.slow

MARKED = """
import pytest
def test_with_apache_in_its_name(): pass
@pytest.mark.parametrize("kinds", [["zkserver"], ["zkserver", "apache"]], ids=["ours", "mixed"])
def test_kinds(kinds): assert "apache" not in kinds
@pytest.mark.no_sanitizer
def test_without_a_reason(): pass
def test_without_its_marker(new_server): new_server("apache").start()
"""

SUITES_OF_CI = {"quick:undrawn", "slow", "asan", "tsan", "apache-ci"}
MARKERS = ("slow", "programs", "threads", "no_sanitizer", "no_tsan")
MIXTURES = [set(marks) for count in range(len(MARKERS) + 1) for marks in itertools.combinations(MARKERS, count)]


def suites_in_ci(cases, seed):
    """Takes the markers of each case of one function, and returns the suites in which CI runs each."""
    named = {f"test_x.py::test_x[{n}]": marks for n, marks in enumerate(cases)}
    drawn = draw(named, seed)
    return [sorted(SUITES_OF_CI.intersection(suites_of({*marks, drawn.get(name, "")}))) for name, marks in named.items()]


def test_ci_runs_each_case_once_and_each_function_under_asan():
    for seed, cases in enumerate(itertools.product(MIXTURES, repeat=2)):
        suites = suites_in_ci(cases, seed)
        assert [len(of_case) for of_case in suites] == [1, 1], cases
        assert suites.count(["asan"]) == any("no_sanitizer" not in marks for marks in cases), cases
        for marks, (suite,) in zip(cases, suites):
            assert "no_sanitizer" not in marks or suite in ("quick:undrawn", "slow"), cases
            assert suite != "tsan" or ("threads" in marks and "no_tsan" not in marks), cases


def test_function_with_threads_has_a_case_under_each_sanitizer():
    assert sorted(suites_in_ci([{"threads"}] * 3, "commit")) == [["asan"], ["quick:undrawn"], ["tsan"]]


def test_each_case_is_drawn_at_some_commit():
    assert {suites_in_ci([set()] * 8, seed).index(["asan"]) for seed in range(100)} == set(range(8))


def test_case_with_apache_does_not_replace_ours_under_asan():
    for seed in range(10):
        assert suites_in_ci([{"apache", "apache_ci"}, {"apache_ci"}, {"apache"}], seed) == [["apache-ci"], ["asan"], []]


def test_make_test_and_the_release_tier_do_not_depend_on_the_draw():
    for drawn in "drawn_asan", "drawn_tsan", "":
        assert {"quick", "sanitizers:asan", "sanitizers:tsan"} <= set(suites_of(["threads", drawn]))


def test_suites_of_separate_runs_divide_the_cases(tmp_path):
    tests = "import pytest\n@pytest.mark.threads\n@pytest.mark.parametrize('n', range(5))\ndef test_x(n): pass"
    found = []
    for suite in "asan", "tsan", "quick:undrawn":
        (tmp_path / suite[:4]).mkdir()
        found.append(re.findall(r"test_x\[(\d)\]", run_alone(tmp_path / suite[:4], tests, f"--suite={suite}", "--collect-only", "-q").stdout))
    assert list(map(len, found)) == [1, 1, 3] and sorted(sum(found, [])) == list("01234")


def test_markers_select_and_wrong_markers_fail(tmp_path):
    done = run_alone(tmp_path, MARKED, "--suite=asan")
    assert done.returncode == 1
    assert "e2e: 2 passed, 2 failed" in done.stdout and "1 deselected" in done.stdout
    for cause in ("no_sanitizer needs a reason", "needs @pytest.mark.apache"):
        assert cause in done.stdout


NEEDING_SERVERS = """
from harness.apaches_shell import zkcli
def helper(): zkcli()
def test_java(): helper()
def test_kdc(realm): assert False
def test_neither(): pass
"""


def test_make_test_leaves_out_what_needs_java_or_a_kdc(tmp_path):
    done = run_alone(tmp_path, NEEDING_SERVERS, "--suite=quick")
    assert "e2e: 1 passed, 0 failed" in done.stdout and "2 deselected" in done.stdout


def test_empty_selection_fails(tmp_path):
    done = run_alone(tmp_path, "def test_x(): pass", "--suite=tsan", "-n1")
    assert done.returncode == pytest.ExitCode.NO_TESTS_COLLECTED


def test_skip_fails(tmp_path):
    done = run_alone(tmp_path, "from pytest import skip\ndef test_x(): skip('no')")
    assert done.returncode == 1 and "e2e: 0 passed, 1 failed" in done.stdout


def test_file_that_is_not_collected_fails(tmp_path):
    (tmp_path / "tests_y.py").write_text("def test_y(): pass")
    done = run_alone(tmp_path, "def test_x(): pass")
    assert done.returncode != 0 and "tests_y.py has tests that never run" in done.stderr
