# SPDX-License-Identifier: Apache-2.0
"""make bench favours no side by its order, and publishes no noise as a difference."""
import importlib

import pytest

from harness.bench import REPO


@pytest.fixture
def rounds(monkeypatch):
    monkeypatch.syspath_prepend(REPO / "bench")
    return importlib.import_module("rounds")


def test_each_side_takes_each_place(rounds):
    assert "".join(side for _, side in rounds.alternate("abc", 3)) == "abcbcacab"


@pytest.mark.parametrize(
    "ours, expected",
    [
        ([130, 140, 90], "within noise (0.90 to 1.40)"),
        ([130, 140, 120], "1.30 (1.20 to 1.40)"),
        ([90] * 2 + [130] * 14, "1.30 (1.30 to 1.30)"),
        ([90] * 3 + [130] * 13, "within noise (0.90 to 1.30)"),
    ],
)
def test_a_ratio_is_published_only_if_its_range_excludes_one(rounds, ours, expected):
    assert rounds.paired_ratio(ours, [100] * len(ours)) == expected
