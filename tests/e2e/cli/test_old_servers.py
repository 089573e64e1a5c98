# SPDX-License-Identifier: Apache-2.0
"""zkcli for the users of ZooKeeper 3.4."""
import pytest

from harness.bench import ZKCLI
from harness.old_server import OldServer


@pytest.mark.apache_old
def test_ls2_and_rmr(bench, server, zk):
    zk.create("/app/a/b", makepath=True)
    zkcli = [ZKCLI, "-server", server.hosts]
    listing = bench.run([*zkcli, "ls2", "/app"]).stdout
    assert listing.startswith("[a]\ncZxid = ") and listing == bench.run([*zkcli, "ls", "-s", "/app"]).stdout
    bench.run([*zkcli, "rmr", "/app"])
    assert zk.get_children("/") == ["zookeeper"]


@pytest.mark.apache_old
@pytest.mark.parametrize("server_kind", ["apache"])
def test_script_goes_on_after_a_request_that_3_4_rejects(bench, server, zk):
    for i in range(100):  # the server's close races with its next reply
        done = bench.run([ZKCLI, "-server", server.hosts], stdin=f"create -c /container\ncreate /next{i}\n", check=False)
        assert zk.exists(f"/next{i}"), done.stderr


@pytest.mark.parametrize("server_kind", ["zkserver"])
def test_failure_names_the_version_that_is_needed(bench, server):
    needs = {
        "3.5": ["create -c /c", "create -t 1000 /t", "config", "reconfig -remove 3"],
        "3.6": ["addWatch /", "getAllChildrenNumber /"],
        "3.7": ["whoami"],
    }
    with OldServer(server, "3.4") as relay:
        for version, commands in needs.items():
            for command in commands:
                done = bench.run([ZKCLI, "-server", relay.hosts, *command.split()], check=False)
                assert done.returncode == 1 and f"ZooKeeper {version} or later" in done.stderr, command
