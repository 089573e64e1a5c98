# SPDX-License-Identifier: Apache-2.0
"""A sanitizer's report fails the test, whatever becomes of stderr and the exit status."""
from pathlib import Path

import pytest

from harness.bench import REPO, ZKFS, Bench

pytestmark = pytest.mark.slow

PROGRAM = """
#include <pthread.h>
#include <stdlib.h>
char *volatile p;
volatile int n = 2147483647;
int main(void) { %s; return 0; }
"""
BUGS = {
    "heap-use-after-free": ("asan", "p = malloc(1); free(p); n = *p"),
    "detected memory leaks": ("asan", "for (int i = 0; i < 100; i++) p = malloc(1)"),
    "signed integer overflow": ("asan", "n = n + 1"),
    "unlock of an unlocked mutex": ("tsan", "static pthread_mutex_t m; pthread_mutex_unlock(&m)"),
}


@pytest.mark.parametrize("report", BUGS)
def test_report_of_a_silent_process_is_found(bench, report):
    variant, bug = BUGS[report]
    program = bench.path("bug")
    bench.path("bug.c").write_text(PROGRAM % bug)
    rule = f"bug: ; $(CC) $(LDFLAGS_ALL) -o {program} {program}.c"
    bench.run(["make", "-C", REPO, f"VARIANT={variant}", f"--eval={rule}", "bug"])
    inner = Bench("inner", bench.path("inner"))
    inner.sh(f"{program} 2>/dev/null; true")
    assert report in "".join(inner.close())


LEAKING_LIBRARY = """
#include <stdlib.h>
char *volatile p;
__attribute__((constructor)) void leak(void) { for (int i = 0; i < 100; i++) p = malloc(1); }
"""


def test_zkfs_is_checked_for_leaks_although_it_skips_exit_handlers(bench):
    library = bench.path("leak.so")
    bench.run(["gcc", "-shared", "-fPIC", "-x", "c", "-o", library, "-"], stdin=LEAKING_LIBRARY)
    inner = Bench("inner", bench.path("inner"))
    inner.run([ZKFS, "--version"], env={"LD_PRELOAD": str(library)}, check=False)
    has_asan = b"__asan_init" in Path(ZKFS).read_bytes()
    assert ("detected memory leaks" in "".join(inner.close())) == has_asan
