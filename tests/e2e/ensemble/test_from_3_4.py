# SPDX-License-Identifier: Apache-2.0
"""The move from a real ZooKeeper 3.4 to zkserver, as the manual describes it."""
import shutil

import pytest

from harness.bench import BROKEN_LINE, ZKSERVER
from harness.ctl import await_log
from harness.mounts import Mount
from harness.servers import apache_jars

pytestmark = [pytest.mark.apache, pytest.mark.apache_versions, pytest.mark.conda("pyspark=3.1.3")]


@pytest.fixture
def ensemble(new_ensemble):
    made = new_ensemble(["apache"] * 3)
    for server in made.servers:
        server.classpath = apache_jars("3.4")
    return made


def test_all_members_are_replaced_together(bench, ensemble, new_server):
    bench.expect_log(BROKEN_LINE, " WARN .*snapshot.trust.empty")
    mount = Mount(bench, ensemble.start().hosts, options=["session_timeout=40"]).start()
    bench.sh("mkdir app; echo hello >app/greeting; echo job >app/.zk/sequential/job-; flock app/greeting true", cwd=mount.path)
    mount.sync()
    session = mount.session_id()
    ensemble.wait_until_applied()
    for server in ensemble.servers:
        server.stop()
    copy = new_server("apache", "copy", data=shutil.copytree(ensemble.servers[0].data, bench.path("kept")))
    copy.classpath = apache_jars("3.4")
    for server in ensemble.servers:
        server.kind = "zkserver"
        server.settings["snapshot.trust.empty"] = "true"
        server.write_config()
    ensemble.start()
    pair = [copy.start().hosts, ensemble.leader().hosts]
    for hosts in (pair, pair[::-1]):
        assert bench.run([ZKSERVER, "verify", *hosts]).stdout.endswith("equal: 6 znodes\n")
    copy.client().create("/zookeeper/other")
    assert "/zookeeper/other: only on" in bench.run([ZKSERVER, "verify", *pair], check=False).stdout

    mount.sync()
    (mount / "app/.zk/container/new").write_bytes(b"")
    assert (mount.read("app/greeting"), mount.session_id()) == (b"hello\n", session)
    mount.close()
    ensemble.wait_until_applied()
    for server in ensemble.servers:
        server.stop()
        server.settings["snapshot.trust.empty"] = None
        server.write_config()
    assert "/app/new" in ensemble.start().assert_equal_trees()


@pytest.mark.parametrize("sid", [1, 2])
def test_zkserver_names_a_member_of_3_4(bench, ensemble, sid):
    """The larger id keeps the connection that it has opened."""
    bench.expect_log(" (WARN|ERROR) +(zab|net|replication) ")
    ours, old = ensemble.servers[2 - sid], ensemble.servers[sid - 1]
    ours.kind = "zkserver"
    ours.start(wait=False)
    old.start(wait=False)
    await_log(ours.process, f"server.{sid} runs ZooKeeper 3.4")
