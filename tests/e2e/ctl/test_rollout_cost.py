# SPDX-License-Identifier: Apache-2.0
"""A rollout costs each host the same number of requests, however many hosts there are."""
import contextlib

import pytest

from harness.rollouts import Fleet

FEW, MANY = 4, 16


@pytest.mark.parametrize("server_kind", ["zkserver"])
@pytest.mark.parametrize("case", ["plain", "cache_dir", "takeover"])
def test_requests_per_host_do_not_grow_with_the_group(bench, server, case):
    """Reading the others' reports and turns would cost each host about four requests for each of them. A reload takes long enough
    that the rollout of the larger group spans several passes of the disk cache."""
    costs = []
    with contextlib.closing(Fleet(bench, server.hosts, has_cache=case == "cache_dir")) as fleet:
        for hosts in FEW, MANY:
            fleet.grow(hosts, command=("sleep", "0.3" if case == "cache_dir" else "0"))
            for mount in fleet.mounts if case == "takeover" else ():
                mount.take_over()
            costs.append(fleet.roll_out())
    print(costs)
    # The first rollout after a takeover costs a host about four more, but not every host of the small group.
    allowance = 4 if case == "takeover" else 0
    assert costs[1] < costs[0] + (MANY - FEW) / 2 + allowance, costs
