# SPDX-License-Identifier: Apache-2.0
"""What operators do, each step once, under clients and a mount; make soak does it for longer."""
import sys

import pytest

from harness.bench import REPO

sys.path.append(str(REPO / "tests/soak"))

from year import Year


@pytest.mark.slow
def test_a_short_year(bench):
    year = Year(bench, seed=1)
    try:
        year.open()
        year.play(len(Year.STEPS))
        year.close()
    finally:
        year.ensemble.close()
