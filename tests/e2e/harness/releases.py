# SPDX-License-Identifier: Apache-2.0
"""The programs of earlier releases, which tests/build-release builds."""
import subprocess

from .bench import REPO

RELEASES = subprocess.check_output([REPO / "tests/build-release", "--list"], text=True).split()


def releases_since(first):
    return RELEASES[RELEASES.index(first) :]


def zkserver_of(release):
    return program_of(release, "zkserver")


def program_of(release, name):
    program = REPO / "build/releases" / release / name
    assert program.exists(), f"{program} is missing: run tests/build-release"
    return program
