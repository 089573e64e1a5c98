# SPDX-License-Identifier: Apache-2.0
"""Test selection: a suite is a predicate over markers. pytest.ini describes the markers, and
tests/run-all assigns each suite to a tier."""
from typing import Callable, Dict, Iterable, List, Set

# Tests in these directories have the marker of the same name.
MARKED_DIRECTORIES = ("interop", "applications", "upgrade", "tester", "guest")
# These take a test out of a check, so they must say why.
NEED_A_REASON = ("long", "no_sanitizer", "no_tsan")

RELEASE_ONLY = {"interop", "applications", "upgrade", "long", "guest"}
# Of Apache ZooKeeper.
OLD_VERSIONS = ("3.4", "3.5", "3.6", "3.7")


def is_own(marks: Set[str]) -> bool:
    """Whether CI runs the test, with no server but zkserver."""
    return not marks & (RELEASE_ONLY | {"apache"})


def is_quick(marks: Set[str]) -> bool:
    return is_own(marks) and not marks & {"slow", "programs"}


def is_for_asan(marks: Set[str]) -> bool:
    return is_own(marks) and "no_sanitizer" not in marks


def is_for_tsan(marks: Set[str]) -> bool:
    return is_for_asan(marks) and "threads" in marks and "no_tsan" not in marks


def is_drawn(marks: Set[str]) -> bool:
    """Whether CI runs the case under a sanitizer, as draw.py has decided for this commit."""
    return bool(marks & {"drawn_asan", "drawn_tsan"})


def is_apache(marks: Set[str]) -> bool:
    return "apache" in marks and not marks & RELEASE_ONLY


SUITES: Dict[str, Callable[[Set[str]], bool]] = {
    "quick": is_quick,
    # CI runs these five, which have no case in common.
    "quick:undrawn": lambda m: is_quick(m) and not is_drawn(m),
    "slow": lambda m: is_own(m) and not is_quick(m) and not is_drawn(m),
    "asan": lambda m: "drawn_asan" in m,
    "tsan": lambda m: "drawn_tsan" in m,
    "apache-ci": lambda m: is_apache(m) and "apache_ci" in m and "no_sanitizer" not in m,
    "sanitizers:asan": is_for_asan,
    "sanitizers:tsan": is_for_tsan,
    "apache": is_apache,
    "apache-versions": lambda m: "apache_versions" in m and not m & RELEASE_ONLY,
    **{f"apache-versions:{v}": lambda m: is_apache(m) and "apache_old" in m for v in OLD_VERSIONS},
    "tree-watch": lambda m: is_own(m) and "watches" in m,
    "old-kernel": lambda m: "guest" in m or (is_quick(m) and "old_kernel" in m),
    "interop": lambda m: "interop" in m,
    "applications": lambda m: "applications" in m and "curator" not in m,
    "applications:curator": lambda m: "applications" in m and "curator" in m,
    "upgrade": lambda m: "upgrade" in m,
    "long": lambda m: "long" in m and "tester" not in m,
    "tester": lambda m: "long" in m and "tester" in m,
}


def suites_of(marks: Iterable[str]) -> List[str]:
    names = set(marks)
    return [suite for suite, selects in SUITES.items() if selects(names)]
