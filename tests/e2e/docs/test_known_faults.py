# SPDX-License-Identifier: Apache-2.0
"""docs/known-faults.md and the tests that it names stay in step."""
import re

from harness.bench import REPO

PAGE = REPO / "docs/known-faults.md"
ROW = re.compile(r"^\| .+ \| [123] \| .+ \| (.+) \|$", re.M)
EVIDENCE = re.compile(r"`test_\w+`(, `test_\w+`)*|`tests/[\w/.]+`|no test|unconfirmed")


def names_of_tests(*patterns):
    files = [file for pattern in patterns for file in REPO.glob(pattern) if file.parent.name != "docs"]
    return {name for file in files for name in re.findall(r"^(?:def|static void) (test_\w+)\(", file.read_text(), re.M)}


def named_tests():
    return set(re.findall(r"`(test_\w+)`", PAGE.read_text()))


def test_each_fault_has_a_reach_a_remedy_and_a_test_or_a_mark():
    tables = re.findall(r"^\| fault .*\n.*\n((?:\|.*\n)+)", PAGE.read_text(), re.M)
    rows = "".join(tables).splitlines()
    assert rows and [row for row in rows if not ((found := ROW.match(row)) and EVIDENCE.fullmatch(found[1]))] == []


def test_each_fault_of_reach_1_or_2_names_a_test():
    evidence = re.findall(r"^\| (.+) \| [12] \| .+ \| (.+) \|$", PAGE.read_text(), re.M)
    assert evidence and [fault for fault, test in evidence if not test.startswith("`test")] == []


def test_each_named_test_exists():
    assert named_tests() and named_tests() - names_of_tests("tests/e2e/*/test_*.py", "tests/unit/**/test_*.c") == set()


def test_the_page_names_each_test_of_a_known_fault():
    tests = names_of_tests("tests/e2e/*/test_known_faults.py")
    assert tests and tests - named_tests() == set()
