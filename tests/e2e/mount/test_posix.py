# SPDX-License-Identifier: Apache-2.0
"""tests/posix/calls.py on a mount, on a local file system as its own test, and beside docs/posix.md."""
import subprocess
from pathlib import Path

import pytest

PROJECT = Path(__file__).resolve().parents[3]
PROGRAM = PROJECT / "tests/posix/calls.py"


def run(*arguments):
    return subprocess.run([PROGRAM, *arguments], capture_output=True, text=True, check=False)


def failures(result):
    return [line for line in result.stdout.splitlines() if line.startswith("FAIL")]


@pytest.mark.old_kernel
def test_mount(mount):
    result = run(mount.path)
    assert failures(result) == [] and result.returncode == 0, result.stderr


def test_checks_are_right_on_a_local_file_system(bench):
    folder = bench.path("local")
    folder.mkdir()
    result = run("--local", folder)
    assert failures(result) == [] and result.returncode == 0, result.stderr


def test_document_is_the_programs_output():
    text = (PROJECT / "docs/posix.md").read_text()
    rows = [line for line in text.splitlines() if line.startswith("| ")][1:]
    assert rows == run("--markdown").stdout.splitlines()
    refused = sum(row.endswith("| refused |") for row in rows)
    score = f"{len(rows) - refused} of {len(rows)} cases are as POSIX, {refused} are refused."
    assert score in text
