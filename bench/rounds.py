# SPDX-License-Identifier: Apache-2.0
"""Alternating rounds, and the spread of their results."""
import math
import statistics
from collections.abc import Iterable, Iterator, Sequence
from typing import TypeVar

T = TypeVar("T")
# A part that bench.json keeps from an earlier run may have only the median.
Rounds = Sequence[float] | float
# The report has dozens of ratios, so at 90 % some would differ by chance.
CONFIDENCE = 0.99


def alternate(sides: Iterable[T], rounds: int) -> Iterator[tuple[int, T]]:
    """Yields the round's number and a side. Each round has every side once, and begins one side later than the last."""
    order = list(sides)
    for number in range(rounds):
        for place in range(len(order)):
            yield number, order[(number + place) % len(order)]


def median_interval(values: Sequence[float], confidence: float) -> tuple[float, float] | None:
    """Returns the confidence interval of the median by the sign test, or None if the values are too few."""
    count, ordered = len(values), sorted(values)
    outside = [2 * sum(math.comb(count, k) for k in range(rank + 1)) / 2**count for rank in range(count)]
    ranks = [rank for rank, chance in enumerate(outside) if chance <= 1 - confidence]
    return (ordered[ranks[-1]], ordered[-1 - ranks[-1]]) if ranks else None


def figure(value: float) -> str:
    return f"{value:,.0f}" if value >= 100 else f"{value:.3g}"


def spread(values: Rounds) -> str:
    if not isinstance(values, Sequence):
        return figure(values)
    return f"{figure(statistics.median(values))} ({figure(min(values))} to {figure(max(values))})"


def paired_ratio(ours: Rounds, theirs: Rounds) -> str:
    """The median of the rounds' ratios, with its confidence interval or, for few rounds, their range."""
    if not isinstance(ours, Sequence) or not isinstance(theirs, Sequence):
        assert not isinstance(ours, Sequence) and not isinstance(theirs, Sequence)
        return f"{ours / theirs:.2f}"
    ratios = [one / other for one, other in zip(ours, theirs, strict=True)]
    low, high = median_interval(ratios, CONFIDENCE) or (min(ratios), max(ratios))
    median = "within noise" if low <= 1 <= high else f"{statistics.median(ratios):.2f}"
    return f"{median} ({low:.2f} to {high:.2f})"
