# SPDX-License-Identifier: Apache-2.0
"""A mount learns the ensemble's members from /zookeeper/config."""
import contextlib

import pytest

from harness.bench import BROKEN_LINE
from harness.members import Changing, everybody_has, join
from harness.mounts import Mount
from harness.tap import Tap
from harness.waiting import wait_for

pytestmark = pytest.mark.threads


@pytest.fixture
def new_pair(bench):
    """new_pair(kind): two running members with client ports in their lines."""
    bench.expect_log(BROKEN_LINE)
    with contextlib.ExitStack() as stack:

        def start(kind):
            ensemble = Changing(bench, [kind] * 2, maxSessionTimeout=600_000)
            stack.callback(ensemble.close)
            return ensemble.start()

        yield start


def wait_for_server(mount, hosts):
    wait_for(lambda: f"{hosts} in {mount.session()}", lambda: mount.session()["server"] in hosts.split(","))


@pytest.mark.parametrize("kind", ["zkserver", "apache"])
def test_mount_with_a_chroot_follows_a_reconfig(bench, new_pair, kind):
    ensemble = new_pair(kind)
    admin = ensemble.admin()
    admin.create("/app")
    ensemble.wait_until_applied()
    mount = Mount(bench, ensemble.servers[0].hosts + "/app", options=["session_timeout=600"]).start()
    newcomer = ensemble.add(kind)
    join(admin, newcomer)
    everybody_has(ensemble, [1, 2, 3])
    wait_for("it is learned", lambda: f"members of the ensemble: {ensemble.hosts}\n" in mount.process.log())
    assert mount.unmount() == 0


def test_mount_moves_to_a_learned_member_unless_that_is_turned_off(bench, new_pair):
    ensemble = new_pair("zkserver")
    tap = Tap(bench, ensemble.servers[0].port)
    mount = Mount(bench, tap.hosts, "follows", ["session_timeout=600"]).start()
    fixed = Mount(bench, tap.hosts, "fixed", ["session_timeout=600", "no_follow_members"]).start()
    wait_for("they are learned", lambda: "members of the ensemble" in mount.process.log())
    session = mount.session_id()

    tap.cut()
    wait_for_server(mount, ensemble.hosts)
    mount.write("f", b"v")
    assert mount.session_id() == session
    wait_for("it finds no server", lambda: "cannot connect to any server" in fixed.process.log())
    assert fixed.session()["server"] == "-"
    assert mount.unmount() == fixed.unmount() == 0
    tap.close()
