# SPDX-License-Identifier: Apache-2.0
"""docs/dev/known-faults.md and the tests that it names stay in step."""
import re

from harness.bench import REPO

PAGE = REPO / "docs/dev/known-faults.md"
TEST_LINK = re.compile(r"\[`(test_\w+)`\]\(\.\./\.\./([^)]+)\)")


def names_of_tests(file):
    return re.findall(r"^(?:def|static void) (test_\w+)\(", file.read_text(), re.M)


def test_each_named_test_is_in_the_file_that_the_page_links_to():
    text = PAGE.read_text()
    links = TEST_LINK.findall(text)
    assert links and [name for name, _ in links] == re.findall(r"`(test_\w+)`", text), "link each test to its file"
    assert [(name, path) for name, path in links if name not in names_of_tests(REPO / path)] == []


def test_the_page_names_each_test_of_a_known_fault():
    files = [file for file in REPO.glob("tests/e2e/*/test_known_faults.py") if file.parent.name != "docs"]
    tests = {(name, str(file.relative_to(REPO))) for file in files for name in names_of_tests(file)}
    assert tests and tests - set(TEST_LINK.findall(PAGE.read_text())) == set()
