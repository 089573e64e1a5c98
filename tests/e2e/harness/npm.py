# SPDX-License-Identifier: Apache-2.0
"""What Debian does not have comes from npm, into a folder below build/, where it stays."""
import pytest

from .bench import REPO
from .namespaces import ON_HOST_NETWORK


def modules(bench, name, *libraries):
    """Its node_modules; libraries: each with its version."""
    bench.run([REPO / "scripts/check-machine", "tools", "node"])
    place = REPO / "build" / "interop" / name
    done = place / "done"
    wanted = "\n".join(libraries)
    if not (done.exists() and done.read_text() == wanted):
        place.mkdir(parents=True, exist_ok=True)
        argv = [*ON_HOST_NETWORK, "npm", "install", "--prefix", place, "--no-audit", "--no-fund", *libraries]
        answer = bench.run(argv, check=False)
        if answer.returncode != 0:
            problem = f"npm cannot install {' '.join(libraries)}; is its registry reached?\n{answer.stderr}"
            pytest.fail(problem, pytrace=False)
        done.write_text(wanted)
    return place / "node_modules"
