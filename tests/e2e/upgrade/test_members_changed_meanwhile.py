# SPDX-License-Identifier: Apache-2.0
"""The members change while release 0.1.0 runs, which does not maintain version-2/members."""
from harness.bench import ZKSERVER
from harness.members import Filed, everybody_has
from harness.releases import zkserver_of


def test_downgrade_change_members_and_upgrade(bench):
    ensemble = Filed(bench, ["zkserver"] * 5)
    stages = [
        (ZKSERVER, (1, 2, 3), "/first"),
        (zkserver_of("b4454e6"), (3, 4, 5), "/second"),
        (ZKSERVER, (3, 4, 5), "/third"),
    ]
    for program, members, path in stages:
        ensemble.close()
        for server in ensemble.servers:
            server.program = program
        ensemble.start_some((3, members[1]), members)
        ensemble.start_some(set(members) - {3, members[1]}, members)
        ensemble.client(ensemble.running()).create(path)
        ensemble.wait_until_applied()
    everybody_has(ensemble, [3, 4, 5])
    assert {"/first", "/second", "/third"} <= set(ensemble.assert_equal_trees())
    ensemble.close()
