# SPDX-License-Identifier: Apache-2.0
"""What one member keeps when the others lose their disks, and when a leader sends it a snapshot."""
import json
import shutil
from datetime import datetime, timezone

import pytest

from harness.bench import ZKSERVER
from harness.ensemble import freeze, log_bytes
from harness.waiting import wait_for

REFUSAL = r" ERROR zab refusing server.\d: its database is unrelated"


def write(server, path, count=1):
    client = server.client()
    client.ensure_path(path)
    for result in [client.set_async(path, b"%d" % number) for number in range(count)]:
        result.get()
    server.close_clients()


def stored_id(server):
    newest = max((server.data / "version-2").glob("snapshot.*"), key=lambda path: int(path.suffix[1:], 16))
    return int.from_bytes(newest.read_bytes()[8:16], "big", signed=True)


def begin_like_an_import(ensemble):
    """The first txn deletes a child of the root again, so no later tree shows how the database began."""
    client = ensemble.client()
    multi = client.transaction()
    multi.create("/paid")
    multi.create("/scratch")
    multi.delete("/scratch")
    multi.commit()
    for result in [client.set_async("/paid", b"x") for _ in range(20)]:
        result.get()
    ensemble.wait_until_applied()
    wait_for("each has stored an id", lambda: all(stored_id(server) > 0 for server in ensemble.servers))


def empty_and_start(servers):
    for server in servers:
        shutil.rmtree(server.data / "version-2")
        server.start(wait=False)
    wait_for("they elect a leader", lambda: all(server.is_serving() for server in servers))


@pytest.mark.parametrize("epochs", [1, 2])
def test_an_emptied_majority_gets_the_data_back(new_ensemble, epochs):
    ensemble = new_ensemble().start()
    survivor, *pair = ensemble.servers
    begin_like_an_import(ensemble)
    if epochs == 2:
        ensemble.close()
        ensemble.start()
    ensemble.close()
    empty_and_start(pair)
    pair[0].client()
    pair[0].close_clients()
    survivor.start()
    ensemble.wait_until_serving()
    assert "/paid" in ensemble.assert_equal_trees()
    assert not list(survivor.data.glob("version-2.replaced-*"))


def test_an_emptied_majority_with_new_data_is_refused(bench, new_ensemble):
    bench.expect_log(REFUSAL)
    ensemble = new_ensemble().start()
    survivor, *pair = ensemble.servers
    begin_like_an_import(ensemble)
    ensemble.close()
    empty_and_start(pair)
    write(pair[0], "/new")
    survivor.start(wait=False)
    wait_for("it refuses", lambda: "omit --join" in survivor.process.log())
    for server in pair:
        server.stop()
    for server in pair:
        bench.run([ZKSERVER, "initialize", "--force", f"--myid={server.sid}", server.config])
    for server in pair:
        server.start(wait=False)
    ensemble.wait_until_serving()
    assert "/paid" in ensemble.assert_equal_trees()


@pytest.mark.apache
@pytest.mark.parametrize("has_new_data", [False, True])
def test_a_database_that_apache_began_survives_an_emptied_majority(bench, new_ensemble, has_new_data):
    bench.expect_log(REFUSAL)
    ensemble = new_ensemble(["apache"] * 3, snapCount=4).start()
    survivor, *pair = ensemble.servers
    client = ensemble.client()
    client.delete(client.create("/first"))
    client.create("/paid")
    for _ in range(50):  # the snapshots meanwhile do not show the first znode
        client.set("/paid", b"x")
    ensemble.wait_until_applied()
    ensemble.close()
    for server in ensemble.servers:
        server.kind = "zkserver"
    ensemble.start()
    wait_for("it has stored a partial id", lambda: stored_id(survivor) >> 56 == 2)
    ensemble.close()
    empty_and_start(pair)
    if has_new_data:
        write(pair[0], "/new")
        wait_for("they have stored an id", lambda: all(stored_id(server) > 0 for server in pair))
        for _ in range(2):  # their history becomes the newer one
            ensemble.leader().restart()
            wait_for("they elect a leader", lambda: all(server.is_serving() for server in pair))
    survivor.start(wait=False)
    if has_new_data:
        wait_for("it refuses", lambda: "its database is unrelated" in survivor.process.log())
        bench.run([ZKSERVER, "export", "/paid", survivor.config])
    else:
        ensemble.wait_until_serving()
        assert "/paid" in ensemble.assert_equal_trees()


# ---- history beside a leader's snapshot ---------------------------------------------------------


def tool(bench, *args, status=0):
    done = bench.run([ZKSERVER, *args], check=False)
    assert done.returncode == status, done.stderr
    return done


def paths_in_history(bench, source, status=0):
    lines = tool(bench, "history", "--json", "/", source, status=status).stdout.splitlines()
    return {json.loads(line)["path"] for line in lines}


def test_history_survives_a_rolling_restart(bench, new_ensemble):
    ensemble = new_ensemble(commitLogCount=20, autopurge__retainTime="7d").start()
    client = ensemble.servers[0].client()
    client.create("/db", b"good")
    good = client.exists("/db").mzxid
    client.set("/db", b"wrong")
    ensemble.servers[0].close_clients()
    ensemble.wait_until_applied()
    for server in ensemble.servers:
        server.stop()
        write(ensemble.leader(), "/busy", 40)
        in_gap = f"--at={datetime.now(timezone.utc).isoformat()}"
        write(ensemble.leader(), "/busy", 40)
        server.start()
        assert "received a snapshot" in server.process.log()
        write(server, "/busy")
        assert '"wrong"' in tool(bench, "export", in_gap, "/db", server.config).stdout
        assert "has a gap" in tool(bench, "export", in_gap, "/busy", server.config, status=1).stderr
    for server in ensemble.servers:
        assert '"good"' in tool(bench, "export", f"--at={good:#x}", "/db", server.config).stdout
        assert "+ wrong" in tool(bench, "history", "/db", server.config).stdout
        assert not list(server.data.glob("version-2.replaced-*/snapshot.*"))


@pytest.mark.parametrize("missed", [0, 80])
def test_an_uncommitted_write_leaves_the_history(bench, new_ensemble, missed):
    """By TRUNC, or beside a SNAP. The tools read it in the directory that it is moved to."""
    ensemble = new_ensemble(commitLogCount=20, autopurge__purgeInterval=0).start()
    leader, followers = ensemble.leader(), ensemble.followers()
    lonely = ensemble.client([leader])
    lonely.create("/kept")
    ensemble.wait_until_applied()
    freeze(*followers)
    lonely.create_async("/never")
    wait_for("the write reaches its log", lambda: b"/never" in log_bytes(leader))
    for server in [*followers, leader]:
        server.kill9()
    for follower in followers:
        follower.start(wait=False)
    write(ensemble.leader(), "/busy", missed)
    leader.start()
    assert ("received a snapshot" in leader.process.log()) == (missed > 0)
    assert paths_in_history(bench, leader.config, status=int(missed > 0)) - {"/busy"} == {"/kept"}
    (replaced,) = leader.data.glob("version-2.replaced-*")
    assert paths_in_history(bench, replaced) == {"/kept", "/never"}
    assert '"/never"' in tool(bench, "export", "/", replaced).stdout
