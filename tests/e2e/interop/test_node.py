# SPDX-License-Identifier: Apache-2.0
"""A service in Node.js."""
from pathlib import Path

import pytest

from harness import npm


@pytest.mark.xdist_group("node")  # installed once
def test_node_zookeeper_client(bench, server):
    library = npm.modules(bench, "node", "node-zookeeper-client@1.1.3")
    program = Path(__file__).with_name("recipes.js")
    done = bench.run(["node", program, server.hosts], env={"NODE_PATH": str(library)})
    steps = "data watches transaction acl election".split()
    assert done.stdout.splitlines() == [f"{step}: ok" for step in steps]
