# SPDX-License-Identifier: Apache-2.0
"""The manifests of examples/kubernetes, against the types that are made from the API's schema."""
from pathlib import Path

import pytest

from harness import npm
from harness.bench import REPO

LIBRARIES = ["kubernetes-types@1.30.0", "typescript@7.1.2", "js-yaml@5.7.1"]
MANIFESTS = sorted((REPO / "examples/kubernetes").glob("*.yaml"))


@pytest.fixture
def complaints(bench):
    modules = npm.modules(bench, "kubernetes", *LIBRARIES)

    def compile_(files):
        """What the compiler says of the manifests in them."""
        program = modules.parent / f"{bench.token}.ts"
        argv = ["node", Path(__file__).with_name("manifests.js"), *files]
        program.write_text(bench.run(argv, env={"NODE_PATH": str(modules)}).stdout)
        compiler = modules / "typescript/bin/tsc"
        done = bench.run(["node", compiler, "--noEmit", "--strict", program], check=False)
        program.unlink()
        return done.stdout

    return compile_


def test_manifests_are_what_the_api_knows(bench, complaints):
    assert len(MANIFESTS) == 2
    assert complaints(MANIFESTS) == ""
    wrong = bench.path("wrong.yaml")
    wrong.write_text(MANIFESTS[1].read_text().replace("publishNotReadyAddresses", "publishUnreadyAddresses"))
    assert "\"publishUnreadyAddresses\"' does not exist in type 'ServiceSpec'" in complaints([wrong])
