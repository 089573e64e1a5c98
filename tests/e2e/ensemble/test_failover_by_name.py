# SPDX-License-Identifier: Apache-2.0
"""Elections while names do not resolve, or resolve to old addresses."""
import contextlib

import pytest

from harness.members import THREE
from harness.name_server import NameServer
from harness.site import DATA, NAME_SERVER, Site, wait_for_log

pytestmark = pytest.mark.threads


@pytest.mark.parametrize("fault", ["silent", "no such name"])
def test_failover_needs_no_name_server(bench, fault):
    with Site(bench) as site, contextlib.closing(NameServer(NAME_SERVER, site.addresses)) as names:
        site.use_name_server()
        site.publish({})
        leader = site.start_with_data().leader()
        names.is_silent = fault == "silent"
        names.known = {}
        leader.kill9()
        site.create("/later")
        assert DATA | {"/later"} <= set(site.assert_equal_trees())
        names.is_silent = False


@pytest.mark.parametrize("end", ["stop", "kill9"])
@pytest.mark.slow
def test_a_leader_behind_a_stale_name_yields(bench, end):
    with Site(bench, syncLimit=10) as site:
        site.start_some((1, 2), THREE)
        site.publish({**site.addresses, "zk3": "127.0.3.3"}, [site[3]])
        site.start_some((3,), THREE).create("/paid")
        site.wait_until_applied()
        getattr(site[2], end)()
        assert site.leader() is site[1]
        assert site.paths(site[3]) == {"/paid"}


def test_a_last_address_is_forgotten_when_another_member_gets_it(bench):
    with Site(bench) as site:
        site.start_with_data()
        site[1].stop()
        site.publish({"zk2": site.addresses["zk1"], "zk3": site.addresses["zk3"]})
        site[2].kill9()
        wait_for_log(site[3], f"zk1:{site.lines[1].split(':')[2]} (Name or service not known)")
