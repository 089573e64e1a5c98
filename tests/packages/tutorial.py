# SPDX-License-Identifier: Apache-2.0
"""tutorial.py PAGE: plays a page with the installed programs, the tutorial in its form for one machine."""
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, "/story/sources/tests/e2e")

from harness.bench import Bench
from harness.transcript import play

with tempfile.TemporaryDirectory() as folder:
    bench = Bench("tutorial", Path(folder) / "home")
    play(bench, sys.argv[1], [("web1:2191", "localhost:2191")])
