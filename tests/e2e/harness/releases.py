# SPDX-License-Identifier: Apache-2.0
"""The programs of the last release, which tests/build-release builds."""
import subprocess

from .bench import REPO

COMMIT = subprocess.check_output([REPO / "tests/build-release", "--commit"], text=True).strip()


def released_program(name):
    program = REPO / "build/releases" / COMMIT / name
    assert program.exists(), f"{program} is missing: run tests/build-release"
    return program
