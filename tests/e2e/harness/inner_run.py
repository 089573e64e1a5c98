# SPDX-License-Identifier: Apache-2.0
"""A run of pytest inside a test, for the tests of the harness itself."""
import os
import shutil
import subprocess
import sys
from pathlib import Path

from .bench import BIN
from .waiting import TIMEOUT


def run_alone(folder, test, *options):
    """A run of pytest with that test only."""
    here = Path(__file__).parents[1]
    for name in ("conftest.py", "pytest.ini"):
        shutil.copy(here / name, folder)
    (folder / "harness").symlink_to(here / "harness")
    (folder / "test_x.py").write_text(test)
    argv = [sys.executable, "-m", "pytest", *options, str(folder)]
    env = {k: v for k, v in os.environ.items() if not k.startswith("PYTEST")}
    env["ZKFS_E2E_KEEP"] = str(folder / "kept")
    env["ZKFS_BIN"] = str(BIN)
    return subprocess.run(argv, capture_output=True, text=True, timeout=TIMEOUT, env=env, cwd=folder)
