# SPDX-License-Identifier: Apache-2.0
"""tests/posix/calls.py on a mount, on a local file system as its own test, and beside docs/mount/corner-cases.md."""
import subprocess
from pathlib import Path

import pytest

from harness.bench import DROPPED_SAVE
from harness.settings import IS_OLD_KERNEL

PROJECT = Path(__file__).resolve().parents[3]
PROGRAM = PROJECT / "tests/posix/calls.py"


def run(*arguments):
    return subprocess.run([PROGRAM, *arguments], capture_output=True, text=True, check=False)


def failures(result):
    return [line for line in result.stdout.splitlines() if line.startswith("FAIL")]


@pytest.mark.old_kernel
@pytest.mark.parametrize("options", [[], ["posix"]], ids=["default", "posix"])
def test_mount(bench, new_mount, options):
    bench.expect_log(DROPPED_SAVE)
    result = run(*(f"--{option}" for option in options), new_mount(options=options).path)
    refused = ["FAIL | mmap | - | MAP_SHARED for reading | as POSIX | as POSIX | came: ENODEV"] * IS_OLD_KERNEL
    assert failures(result) == refused and result.returncode == len(refused), result.stderr


def test_checks_are_right_on_a_local_file_system(bench):
    folder = bench.path("local")
    folder.mkdir()
    result = run("--local", folder)
    assert failures(result) == [] and result.returncode == 0, result.stderr


def read_calls(page):
    """The rows of the table whose first column is `call`."""
    return page.split("\n| call |")[1].split("\n\n")[0].splitlines()[2:]


def test_document_is_the_programs_output():
    text = (PROJECT / "docs/mount/corner-cases.md").read_text()
    rows = run("--markdown").stdout.splitlines()
    same = [row for row in rows if row.endswith("| as POSIX | as POSIX |")]
    assert read_calls(text) == [row for row in rows if row not in same]
    default, posix = (sum(row.split("|")[column] == " as POSIX " for row in rows) for column in (-3, -2))
    assert f"Of {len(rows)} tested cases, {default} conform with the default options, and {posix} conform with `-o posix`." in text
