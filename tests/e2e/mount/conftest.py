# SPDX-License-Identifier: Apache-2.0
import pytest

from harness.bench import BIN, REPO


@pytest.fixture
def checkout(bench):
    """A private copy of what make run and make stop need, with the programs under test as its build. It lacks
    most sources, so make must be told not to build."""
    copy = bench.path("checkout")
    (copy / "build/rel").mkdir(parents=True)
    names = ["Makefile", "mk", "scripts", "server/main.c", "cli/main.c", "mountd/main.c"]
    bench.run(["cp", "-a", "--parents", *names, copy], cwd=REPO)
    for name in ("build/bin", "build/rel/bin"):
        (copy / name).symlink_to(BIN)
    return copy
