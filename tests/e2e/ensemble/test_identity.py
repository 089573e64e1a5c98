# SPDX-License-Identifier: Apache-2.0
"""Servers with unrelated databases in one ensemble, and new members that have no database yet."""
import pytest

from harness.bench import ZKSERVER
from harness.members import Filed
from harness.waiting import holds_for, wait_for

OURS, APACHE = "zkserver", "apache"
THREE = (1, 2, 3)
REFUSAL = r" ERROR zab refusing server.\d: its database is unrelated"
NO_DATABASE = r" WARN +store .* has no database"


def run_standalone(ensemble, sid, path=None, sessions=1):
    server = ensemble.servers[sid - 1]
    ensemble.write_file(server, ())
    server.start()
    for _ in range(sessions):
        client = server.client()
    if path:
        client.create(path)
    server.close_clients()
    server.stop()


def initialize(ensemble, sid, *options):
    server = ensemble.servers[sid - 1]
    ensemble.bench.run([ZKSERVER, "initialize", *options, f"--myid={sid}", server.config])


def launch(ensemble, sids):
    for sid in sids:
        ensemble.write_file(ensemble.servers[sid - 1], THREE)
        ensemble.servers[sid - 1].start(wait=False)


def top_level(ensemble):
    tree = ensemble.assert_equal_trees()
    return sorted(path for path in tree if path.count("/") == 1 and path not in ("/", "/zookeeper"))


def database_id(server):
    newest = max((server.data / "version-2").glob("snapshot.*"), key=lambda path: int(path.suffix[1:], 16))
    return int.from_bytes(newest.read_bytes()[8:16], "big", signed=True)


def stored_id(servers):
    wait_for("each has stored an id", lambda: all(database_id(server) > 0 for server in servers), ignoring=[ValueError])
    (only,) = {database_id(server) for server in servers}
    return only


@pytest.mark.parametrize("kind", [OURS, pytest.param(APACHE, marks=pytest.mark.apache)])
def test_a_longer_standalone_history_without_znodes_yields(bench, kind):
    ensemble = Filed(bench, [kind, OURS, OURS])
    run_standalone(ensemble, 1, "/paid")
    run_standalone(ensemble, 2, sessions=5)
    ensemble.start_some((1, 2), THREE).start_some((3,), THREE)
    assert top_level(ensemble) == ["/paid"]
    assert list(ensemble.servers[1].data.glob("version-2.replaced-*/log.*"))
    ensemble.close()


@pytest.mark.parametrize("was_used", [False, True])
def test_a_serving_ensemble_without_znodes_yields(bench, was_used):
    ensemble = Filed(bench, [OURS] * 3)
    run_standalone(ensemble, 1, "/paid")
    ensemble.start_some((2, 3), THREE)
    client = ensemble.client(ensemble.servers[1:])
    if was_used:
        client.delete(client.create("/probe"))
    client.stop()
    ensemble.wait_until_applied()
    ensemble.start_some((1,), THREE)
    assert top_level(ensemble) == ["/paid"]
    ensemble.close()


def test_unrelated_trees_with_data_refuse_each_other(bench):
    bench.expect_log(REFUSAL, NO_DATABASE)
    ensemble = Filed(bench, [OURS] * 3)
    one, two, _ = ensemble.servers
    run_standalone(ensemble, 1, "/one")
    run_standalone(ensemble, 2, "/two", sessions=3)
    launch(ensemble, (1, 2))
    for server in (one, two):
        wait_for("it names the remedy", lambda s=server: "initialize --force --join" in s.process.log())
    assert (ensemble.mode(one), ensemble.mode(two)) == (None, None)
    two.stop()
    initialize(ensemble, 2, "--force", "--join")
    ensemble.start_some((2, 3), THREE)
    assert top_level(ensemble) == ["/one"]
    assert any(b"/two" in log.read_bytes() for log in two.data.rglob("log.*"))
    ensemble.close()


def test_an_ensemble_refuses_a_host_with_other_data(bench):
    bench.expect_log(REFUSAL)
    ensemble = Filed(bench, [OURS] * 3, **{"readonlymode.enabled": "true"})
    run_standalone(ensemble, 3, "/other")
    ensemble.start_some((1, 2), THREE)
    client = ensemble.client(ensemble.servers[:2])
    client.delete(client.create("/first"))
    client.create("/paid")
    stored_id(ensemble.servers[:2])
    ensemble.close()
    launch(ensemble, THREE)
    stranger = ensemble.servers[2]
    wait_for("it refuses", lambda: "its database is unrelated" in stranger.process.log())
    assert sorted(ensemble.client(ensemble.servers[:2]).get_children("/")) == ["paid", "zookeeper"]
    # Without a leader, a member would begin to serve read-only clients after two seconds.
    wait_for("it serves nobody", lambda: holds_for(3, lambda: ensemble.mode(stranger) is None))
    ensemble.close()
    ensemble.write_file(stranger, ())
    assert stranger.start().client().exists("/other")
    ensemble.close()


def test_a_restored_ensemble_keeps_its_id(bench):
    ensemble = Filed(bench, [OURS] * 3).start_some(THREE, THREE)
    client = ensemble.client()
    client.delete(client.create("/first"))
    client.create("/paid")
    ensemble.wait_until_applied()
    before = stored_id(ensemble.servers)
    backup = bench.path("backup")
    with open(bench.run([ZKSERVER, "snapshot", ensemble.servers[0].config]).stdout.strip(), "rb") as snapshot:
        backup.write_bytes(snapshot.read())
    ensemble.close()
    for server in ensemble.servers:
        bench.run([ZKSERVER, "restore", backup, server.config])
    assert stored_id(ensemble.servers) == before
    assert top_level(ensemble.start()) == ["/paid"]
    ensemble.close()


@pytest.mark.apache
def test_apaches_server_opens_a_directory_with_an_id(bench):
    ensemble = Filed(bench, [OURS] * 3).start_some(THREE, THREE)
    client = ensemble.client(ensemble.servers[1:])
    client.delete(client.create("/first"))
    client.create("/paid")
    stored_id(ensemble.servers)
    for kind in (APACHE, OURS):
        ensemble.servers[0].stop()
        ensemble.servers[0].kind = kind
        ensemble.servers[0].start()
        assert top_level(ensemble) == ["/paid"]
    ensemble.close()


@pytest.mark.parametrize("holder", [1, 3])
def test_one_server_and_two_that_join_elect(bench, holder):
    bench.expect_log(NO_DATABASE)
    ensemble = Filed(bench, [OURS] * 3)
    run_standalone(ensemble, holder, "/paid")
    for sid in set(THREE) - {holder}:
        initialize(ensemble, sid, "--join")
    ensemble.start_some(THREE, THREE)
    assert not any((server.data / "join").exists() for server in ensemble.servers)
    assert top_level(ensemble) == ["/paid"]
    ensemble.close()
