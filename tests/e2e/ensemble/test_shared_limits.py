# SPDX-License-Identifier: Apache-2.0
"""Limits that an ensemble shares with Apache's server, and faults of that server. Each test asserts the result of which the manual warns."""
import shutil

import pytest

from harness.members import THREE
from harness.site import DATA, Site

pytestmark = pytest.mark.long("documented limits")

MAXBUFFER = 20000


def test_member_with_an_older_disk_helps_to_lose_a_write(bench):
    with Site(bench) as site:
        site.start_with_data()
        site[1].stop()
        site[2].stop()
        old = shutil.copytree(site[2].data, bench.path("old-disk"))
        site.start_some((2,), THREE).create("/lost")
        site.close()
        shutil.rmtree(site[2].data)
        old.rename(site[2].data)
        site.start_some((1, 2), THREE).create("/other")
        site.launch(3, THREE)
        site.wait_for_paths(DATA | {"/other"})


def test_two_emptied_members_look_like_a_new_ensemble(bench):
    with Site(bench) as site:
        site.start_with_data().close()
        for sid in 1, 2:
            shutil.rmtree(site[sid].data / "version-2")
            (site[sid].data / "hasServed").unlink()
        assert site.start_some((1, 2), THREE).paths(site[1]) == set()


def test_member_without_its_member_list_serves_alone(bench):
    with Site(bench) as site:
        site.start_with_data().close()
        (site[1].data / "version-2/members").unlink()
        assert site.paths(site.launch(1, ())) == DATA


@pytest.fixture
def apache(new_server):
    server = new_server("apache")
    server.jvm = [*server.jvm, f"-Djute.maxbuffer={MAXBUFFER}"]
    return server.start()


def assert_restart_needs(server, maxbuffer):
    server.stop()
    assert server.start(wait=False).process.wait() != 0
    assert "Unreasonable length" in server.process.log()
    server.jvm[-1] = f"-Djute.maxbuffer={maxbuffer}"
    server.start()


@pytest.mark.apache
def test_apache_cannot_restart_after_a_session_with_many_ephemerals(apache):
    client = apache.client()
    for number in range(3):
        client.create(f"/{number}".ljust(MAXBUFFER - 1000, "x"), ephemeral=True)
    apache.close_clients()
    assert_restart_needs(apache, 2 * MAXBUFFER)
