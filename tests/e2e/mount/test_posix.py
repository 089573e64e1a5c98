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
@pytest.mark.parametrize("options", [[], ["posix"]], ids=["default", "posix"])
def test_mount(new_mount, options):
    result = run(*(f"--{option}" for option in options), new_mount(options=options).path)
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
    default, posix = (sum(row.split("|")[column] == " as POSIX " for row in rows) for column in (-3, -2))
    assert f"Of {len(rows)} cases, {default} are as POSIX by default, and {posix} with `-o posix`." in text
