# SPDX-License-Identifier: Apache-2.0
"""Plays the README's tour and the tutorial with the installed programs, in the tutorial's form for one machine."""
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, "/story/sources/tests/e2e")

from harness.bench import Bench
from harness.transcript import play

with tempfile.TemporaryDirectory() as folder:
    bench = Bench("tutorial", Path(folder) / "home")
    play(bench, "README.md")
    play(bench, "docs/tutorial.md", [("web1:2191", "localhost:2191")])
