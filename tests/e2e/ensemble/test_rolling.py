# SPDX-License-Identifier: Apache-2.0
"""The servers of an ensemble are replaced by the other kind, one at a time, on the same data
directories, ports and ids, while clients work: docs/server/from-apache.md tells users how."""
import itertools

import pytest

from harness.bench import ZKSERVER
from harness.waiting import wait_for

pytestmark = [pytest.mark.apache, pytest.mark.apache_ci, pytest.mark.apache_versions]

EQUAL, DIFFERENT = 0, 1


def test_from_apache_to_ours_and_back(new_scene):
    """Clients of both libraries write, hold ephemerals and watch all the time. None loses its
    session."""
    three = new_scene(kinds=["apache"] * 3, clients=2).start()
    for kind in ("zkserver", "apache"):
        # The leader last: one election instead of up to three.
        for server in [*three.ensemble.followers(), three.ensemble.leader()]:
            replace(three, server, kind)
    three.finish()
    for client in three.clients:
        assert len(client.sessions()) == 1, f"{client.name} has lost its session"
    for one, other in itertools.pairwise(three.servers):
        run = verify(three, one, other)
        assert run.returncode == EQUAL, run.stdout


def replace(three, server, kind):
    server.stop()
    server.kind = kind
    server.start(wait=False)
    wait_for(f"server.{server.sid} serves", server.is_serving)
    three.writes_go_on(count=10)
    other = three.servers[server.sid % 3]
    run = verify(three, server, other)
    assert run.returncode != DIFFERENT, run.stdout


def verify(three, one, other):
    return three.bench.run([ZKSERVER, "verify", one.hosts, other.hosts], check=False)
