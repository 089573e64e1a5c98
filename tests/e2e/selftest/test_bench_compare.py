# SPDX-License-Identifier: Apache-2.0
"""make bench-compare tells the truth about the figures that it is given."""
import importlib
from pathlib import Path

import pytest

from harness.bench import BIN, REPO

BEFORE = Path("/before")


@pytest.fixture
def compare(monkeypatch):
    monkeypatch.syspath_prepend(REPO / "bench")
    return importlib.import_module("compare")


def test_builds_take_turns_and_keep_their_figures(compare):
    order = []

    def figures(build):
        order.append(build.folder)
        yield "a call", 100 if build.folder == BEFORE else 120

    pairs = compare.compare(figures, BEFORE, 5, [])
    assert order[:4] == [BEFORE, BIN, BIN, BEFORE]
    assert list(compare.rows(pairs)) == [["a call", "100", "120", "1.20", "1.20 to 1.20"]]


def test_a_program_that_has_crashed_is_complained_of(compare):
    def figures(build):
        build.bench.spawn(["sh", "-c", "kill -KILL $$"], "server").wait()
        yield "a call", 1

    complaints = []
    compare.compare(figures, BEFORE, 1, complaints)
    assert complaints == ["server died of signal 9"] * 2


@pytest.mark.parametrize("count, expected", [(4, ""), (5, "1.00 to 5.00"), (9, "2.00 to 8.00"), (25, "8.00 to 18.00")])
def test_range_of_the_median_is_that_of_the_sign_test(compare, count, expected):
    assert compare.range_of_median(list(range(count, 0, -1))) == expected
