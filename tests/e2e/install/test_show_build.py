# SPDX-License-Identifier: Apache-2.0
"""make run shows the progress of its build in a few lines, and does not hide warnings or errors."""
import shlex

import pytest

from harness.bench import REPO

# Like the real Makefile, this one announces each file. Building f50 prints a warning, and building FAIL fails.
MAKEFILE = """
FILES := $(addprefix f,$(shell seq 100))
all: $(FILES)
$(FILES):
\t@echo '  CC  $@'
\t@$(if $(filter f50,$@),echo '$@.c: warning: 100% unused' >&2)
\t@$(if $(filter $(FAIL),$@),echo '$@.c: error: broken' >&2; exit 1)
\t@touch $@
"""
BUILD = [str(REPO / "scripts/show-build"), "make", "-s"]
OWN_MAKE = {"MAKEFLAGS": "", "MFLAGS": "", "MAKELEVEL": ""}
ERASE = "\r\033[K"


@pytest.fixture(autouse=True)
def makefile(bench):
    bench.path("Makefile").write_text(MAKEFILE)


def test_a_log_gets_a_line_for_each_quarter(bench):
    done = bench.run(BUILD, env=OWN_MAKE)
    assert done.stdout.splitlines() == [f"Building: file {number} of 100" for number in (1, 26, 51, 76)]
    assert done.stderr == "f50.c: warning: 100% unused\n"
    again = bench.run(BUILD, env=OWN_MAKE)
    assert again.stdout + again.stderr == ""


def test_a_terminal_gets_one_line_that_is_erased_before_a_warning_and_at_the_end(bench):
    bench.run(["script", "-qec", shlex.join(BUILD), "-O", "screen"], env={**OWN_MAKE, "TERM": "xterm"})
    shown = bench.path("screen").read_bytes().decode().partition("\n")[2].rpartition("\nScript done")[0]
    assert f"{ERASE}Building: file 100 of 100" in shown
    assert [line.rpartition(ERASE)[2] for line in shown.split("\r\n")] == ["f50.c: warning: 100% unused", ""]


def test_an_error_is_shown_and_fails_the_build(bench):
    done = bench.run([*BUILD, "FAIL=f7"], env=OWN_MAKE, check=False)
    assert done.returncode == 2
    assert done.stderr.startswith("f7.c: error: broken\nmake: *** ")
