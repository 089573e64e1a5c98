# SPDX-License-Identifier: Apache-2.0
"""What one member keeps when the others lose their disks, and when a leader sends it a snapshot."""
import json
import shutil
from datetime import datetime, timezone
from pathlib import Path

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
        (server.data / "hasServed").unlink()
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


@pytest.mark.parametrize("doubt", ["no log", "digest mismatch"])
def test_empty_members_do_not_replace_a_copy_in_doubt(bench, new_server, new_ensemble, doubt):
    bench.expect_log(r"it lacks the database in", r"does not vote before a leader has sent it the tree")
    ensemble = new_ensemble()
    doubtful, *pair = ensemble.servers
    source, other = (new_server("zkserver", name=name).start() for name in ("source", "other"))
    write(source, "/paid")
    backup = Path(tool(bench, "snapshot", source.config).stdout.strip())
    write(other, "/other", 20)
    files = [backup, *other.data.glob("version-2/log.*")]
    if doubt == "no log":
        files = list(source.data.glob("version-2/snapshot.*"))
    (doubtful.data / "version-2").mkdir()
    for path in files:
        shutil.copy(path, doubtful.data / "version-2")
    for server in ensemble.servers:
        server.start(wait=False)
    wait_for("it stays out", lambda: "it lacks the database in" in doubtful.process.log())
    assert "Only if that log is lost, `zkserver restore`" in doubtful.process.log()
    assert f"do not need that database, run `zkserver initialize --force --join {doubtful.config}`" in doubtful.process.log()
    assert not doubtful.serves() and not list(doubtful.data.glob("version-2.replaced-*"))
    ensemble.close()
    for server in ensemble.servers:
        tool(bench, "restore", doubtful.data / "version-2" / backup.name if server in pair else backup, server.config)
    assert "/paid" in ensemble.start().assert_equal_trees()


# ---- members that return ------------------------------------------------------------------------


def children_of_app(bench, source):
    lines = tool(bench, "export", "/app", source).stdout.splitlines()
    return {json.loads(line).get("path") for line in lines}


@pytest.mark.parametrize("elections", [1, 2])
def test_a_returning_member_does_not_undo_a_serving_quorum(bench, new_ensemble, elections):
    """One member lags, another returns from an old image, and these two serve before the third returns."""
    ensemble = new_ensemble().start_led_by_the_last()
    returning, damaged, lagging = ensemble.servers
    write(lagging, "/app")
    ensemble.wait_until_applied()
    wait_for("each has stored an id", lambda: all(stored_id(server) > 0 for server in ensemble.servers))
    for server in ensemble.servers:
        server.kill9()
    image = shutil.copytree(damaged.data / "version-2", bench.path("image"))
    for _ in range(elections):
        for server in returning, damaged:
            server.start(wait=False)
        ensemble.wait_until_serving()
        write(returning, "/app/earlier", 5)
        for server in returning, damaged:
            server.kill9()
    shutil.rmtree(damaged.data / "version-2")
    shutil.copytree(image, damaged.data / "version-2")
    for server in lagging, damaged:
        server.start(wait=False)
    ensemble.wait_until_serving()
    write(lagging, "/app/later", 20)
    returning.start()
    ensemble.wait_until_applied()
    wait_for("its history is set aside", lambda: "received a snapshot" in returning.process.log())
    tree = ensemble.wait_until_serving().assert_equal_trees()
    assert "/app/later" in tree and "/app/earlier" not in tree
    returning.stop()
    shutil.rmtree(returning.data / "version-2")
    assert any("/earlier" in children_of_app(bench, kept) for kept in returning.data.glob("version-2.replaced-*"))


@pytest.mark.parametrize("is_restored, standalone", [(False, "true"), (True, "true"), (False, "false")])
def test_zxids_do_not_go_back_when_one_member_continues_alone(bench, new_ensemble, is_restored, standalone):
    ensemble = new_ensemble(standaloneEnabled=standalone).start_led_by_the_last()
    survivor, _, leader = ensemble.servers
    write(survivor, "/paid")
    backup = shutil.copy(tool(bench, "snapshot", survivor.config).stdout.strip(), bench.folder)
    survivor.stop()
    for _ in range(3):
        leader.restart()
    write(leader, "/lost", 20)
    seen = leader.zxid()
    ensemble.close()
    if is_restored:
        shutil.rmtree(survivor.data / "version-2")
        tool(bench, "restore", backup, survivor.config)
    survivor.settings.update({"server.2": None, "server.3": None})
    survivor.write_config()
    if not is_restored:
        tool(bench, "force-members", survivor.config)
    for _ in range(2):
        assert survivor.start().raw(last_zxid=seen).ping().err == 0
        assert survivor.zxid() > seen and survivor.client().exists("/paid")
        seen = survivor.zxid()
        survivor.close_clients()
        survivor.stop()


@pytest.mark.apache
def test_apaches_server_leads_members_that_were_restored_later(bench, new_ensemble):
    ensemble = new_ensemble(["zkserver", "apache", "apache"]).start()
    ours, *theirs = ensemble.servers
    write(ours, "/paid")
    backup = shutil.copy(tool(bench, "snapshot", ours.config).stdout.strip(), bench.folder)
    ensemble.close()
    for server in theirs:
        tool(bench, "restore", "--epoch=700000000", backup, server.config)
        server.start(wait=False)
    ensemble.wait_until_serving()
    tool(bench, "restore", "--epoch=700000009", backup, ours.config)
    ours.start()
    restored = ensemble.wait_until_applied()
    assert restored > 1 << 53
    for server in theirs:
        server.restart()
        ensemble.wait_until_serving()
    assert ensemble.wait_until_applied() > restored and "/paid" in ensemble.assert_equal_trees()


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
        assert all((kept / "branchAt").exists() for kept in server.data.glob("version-2.replaced-*"))


def test_undo_fails_only_if_a_gap_may_hide_the_removal(bench, new_ensemble):
    ensemble = new_ensemble(commitLogCount=5, snapshotSizeFactor=-1).start_led_by_the_last()
    away, _, leader = ensemble.servers
    client = leader.client()
    for path in "/hidden/old", "/hidden/new", "/rewritten/old", "/parent/gone/old":
        client.ensure_path(path)
    client.delete("/hidden/old")
    client.set("/hidden", b"ends the series")
    client.delete("/rewritten/old")
    client.delete("/parent/gone", recursive=True)
    ensemble.wait_until_applied()
    away.stop()
    client.delete("/hidden/new")
    client.create("/parent/sibling")
    write(leader, "/rewritten", 20)
    away.start()
    assert "received a snapshot" in away.process.log()
    assert "may be in the gap" in tool(bench, "export", "--before-delete", "/hidden", away.config, status=1).stderr
    for path in "/rewritten", "/parent/gone":
        assert '"/old"' in tool(bench, "export", "--before-delete", path, away.config).stdout
    tool(bench, "history", "/parent/gone", away.config)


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
    leader.stop()
    shutil.rmtree(leader.data / "version-2")
    assert "/never" in paths_in_history(bench, replaced)
    exported = tool(bench, "export", "/", replaced).stdout
    assert '"/kept"' in exported and '"/never"' in exported
