# SPDX-License-Identifier: Apache-2.0
"""Checks of how much memory a process keeps."""
from pathlib import Path

import pytest

also_checks_memory = pytest.mark.parametrize(
    "checks_memory",
    [
        pytest.param(False, id="any build", marks=pytest.mark.slow),
        pytest.param(True, id="memory", marks=pytest.mark.no_sanitizer("sanitizers keep freed memory resident")),
    ],
)


def resident_kib(pid):
    status = Path(f"/proc/{pid}/status").read_text()
    return int(next(line.split()[1] for line in status.splitlines() if line.startswith("VmRSS")))
