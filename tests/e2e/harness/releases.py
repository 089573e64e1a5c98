# SPDX-License-Identifier: Apache-2.0
"""The programs of earlier releases, which tests/build-release builds."""
import subprocess

from .bench import REPO

RELEASES = subprocess.check_output([REPO / "tests/build-release", "--list"], text=True).split()


def zkserver_of(release):
    program = REPO / "build/releases" / release / "zkserver"
    assert program.exists(), f"{program} is missing: run tests/build-release"
    return program
