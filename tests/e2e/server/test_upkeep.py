# SPDX-License-Identifier: Apache-2.0
"""What an operator does with a server's data: back it up, restore it, clean up, begin anew; and what zkserver
refuses, so that nothing is lost."""
import json
import os
import re
import shutil
import signal
from pathlib import Path

import pytest
from harness import rawzk as z
from harness.admin import AdminPort
from harness.bench import ZKSERVER
from harness.disks import give_orders, in_a_shared_folder
from harness.servers import SUPER
from harness.terminal import Terminal
from harness.tree import put
from harness.waiting import wait_for
from kazoo.security import OPEN_ACL_UNSAFE, make_digest_acl

pytestmark = pytest.mark.threads


@pytest.fixture
def ours(new_server):
    """Ours, with txns and snapshots in directories of their own, not running. It removes nothing by itself."""
    server = new_server("zkserver", autopurge__purgeInterval=0)
    server.settings["dataLogDir"] = server.folder / "txns"
    server.write_config()
    return server


@pytest.fixture
def tool(bench, ours):
    """tool(words): exit status, and all that it printed."""

    def run(*words, config=True):
        run = bench.run([ZKSERVER, *words, *([ours.config] if config else [])], check=False)
        return run.returncode, run.stdout + run.stderr

    return run


def names(server):
    return set(server.client().get_children("/"))


def test_other_users_cannot_read_data_files(ours, tool):
    umask = os.umask(0)
    try:
        ours.start()
        put(ours, "/secret")
        ours.close_clients()
        ours.stop()
        status, path = tool("snapshot")
        assert status == 0, path
        assert tool("restore", path.strip())[0] == 0
    finally:
        os.umask(umask)
    files = [*ours.folder.rglob("log.*"), *ours.folder.rglob("snapshot.*")]
    assert len(files) >= 3 and {file.stat().st_mode & 0o777 for file in files} == {0o640}


def test_backup_and_restore(ours, tool, bench):
    ours.start()
    put(ours, "/kept")
    status, path = tool("snapshot")
    assert status == 0, path
    backup = bench.path("backup")
    backup.mkdir()
    shutil.copy(path.strip(), backup)
    assert tool("snapshot") == (0, path)  # nothing has changed since
    put(ours, "/later")
    assert tool("snapshot")[1] != path
    saved = next(backup.iterdir())

    status, text = tool("restore", saved)
    assert status == 1 and f"in use by process {ours.process.pid}" in text
    assert names(ours) == {"zookeeper", "kept", "later"}
    ours.close_clients()
    ours.stop()

    (ours.data / "version-2/acceptedEpoch").write_text("700000007")
    (ours.data / "version-2").chmod(0o700)
    status, text = tool("restore", saved)
    assert status == 0, text
    assert (ours.data / "version-2").stat().st_mode & 0o777 == 0o700
    asides = re.findall(r"What was in (\S+) is in (\S+) now", text)
    assert [old for old, _ in asides] == [f"{ours.data}/version-2", f"{ours.folder}/txns/version-2"]
    assert (ours.data / "version-2/acceptedEpoch").read_text() == "700000008"
    ours.start()
    assert names(ours) == {"zookeeper", "kept"}
    ours.close_clients()
    ours.stop()

    for place, aside in asides:
        shutil.rmtree(place)
        shutil.move(aside, place)
    ours.start()
    assert names(ours) == {"zookeeper", "kept", "later"}
    assert tool("snapshot")[0] == 0


def test_restore_on_nfs(ours, tool, bench):
    """Which cannot exchange two names."""
    ours.start()
    put(ours, "/kept")
    backup = shutil.copy(tool("snapshot")[1].strip(), bench.folder)
    put(ours, "/later")
    ours.stop()
    restore = [ZKSERVER, "restore", backup, ours.config]
    text = bench.run(restore, env=in_a_shared_folder(bench)).stdout
    asides = re.findall(r"What was in \S+ is in (\S+) now", text)
    assert [any(Path(aside).glob("log.*")) for aside in asides] == [False, True]
    ours.start()
    assert names(ours) == {"zookeeper", "kept"}
    ours.close_clients()
    ours.stop()
    shutil.rmtree(ours.data / "version-2")
    shutil.rmtree(ours.folder / "txns/version-2")
    assert "What was in" not in bench.run(restore, env=in_a_shared_folder(bench)).stdout


def test_clients_hear_of_a_restore(ours, tool, bench):
    """Whoever has seen more than the backup has is let in all the same, and told that its session is over."""
    ours.start()
    conn = ours.raw()
    conn.ok(z.CREATE, z.create_body("/mine", b"x", flags=1))
    backup = shutil.copy(tool("snapshot")[1].strip(), bench.path("before the upgrade"))
    put(ours, "/later")
    seen = ours.zxid()
    ours.close_clients()
    ours.stop()
    status, text = tool("restore", backup)
    assert status == 0 and "1 ephemeral znodes are over; epoch " in text, text
    assert "other members" not in text
    ours.start()
    late, old = ours.tcp(), conn.session
    assert late.connect(session=old.session, password=old.password, last_zxid=seen).session == 0
    assert names(ours) == {"zookeeper"}
    put(ours, "/new")
    assert ours.zxid() > seen
    ours.restart()
    assert names(ours) == {"zookeeper", "new"}


def test_zxids_do_not_go_back_on_a_rebuilt_host(ours, tool, bench):
    """The same backup again and again: on an empty disk, after a first start there, and with a given epoch."""
    ours.start()
    put(ours, "/kept")
    backup = shutil.copy(tool("snapshot")[1].strip(), bench.folder)
    seen = ours.zxid()
    ours.stop()
    for has_started, words in (False, []), (True, []), (False, ["--epoch=700000000"]):
        for folder in ours.data, ours.folder / "txns":
            shutil.rmtree(folder / "version-2")
        if has_started:
            ours.start().stop()
        assert tool("restore", *words, backup)[0] == 0
        ours.start()
        assert ours.raw(last_zxid=seen).ok(z.EXISTS, z.watched("/kept"))
        assert ours.zxid() >> 32 > seen >> 32
        seen = ours.zxid()
        ours.close_clients()
        ours.stop()
    assert seen >> 32 == 700000000
    assert tool("restore", "--epoch=0", backup)[0] == 2
    ahead_of_the_clock = shutil.copy(tool("snapshot")[1].strip(), bench.folder)
    status, text = tool("restore", ahead_of_the_clock)
    assert status == 1 and "the clock of this host is behind" in text
    assert "epoch 700000001 begins" in tool("restore", "--epoch=1", ahead_of_the_clock)[1]
    assert tool("restore", "--epoch=0x7fffffff", backup)[0] == 0
    assert "all epochs are used up" in tool("restore", backup)[1]


def test_clients_that_are_ahead_are_admitted_after_a_restore_of_the_own_state(ours, tool):
    ours.start().stop()
    assert tool("restore", tool("snapshot")[1].strip())[0] == 0
    assert ours.start().raw(last_zxid=0x500000007).ok(z.EXISTS, z.watched("/"))


@pytest.mark.parametrize("lost", [None, "snapshot.*", "log.*"])
def test_restores_in_place_keep_zxids_small(ours, tool, bench, lost):
    put(ours.start(), "/kept")
    backup = shutil.copy(tool("snapshot")[1].strip(), bench.folder)
    for files in lost, None:
        seen = ours.zxid()
        ours.close_clients()
        ours.stop()
        for file in list(ours.folder.glob(f"*/version-2/{files}")) if files else []:
            file.unlink()
        status, text = tool("restore", backup)
        assert status == 0 and "2^53" not in text
        assert seen < ours.start().zxid() < 2**53


def test_a_restore_on_a_rebuilt_host_names_the_way_to_small_zxids(ours, tool, bench):
    def empty():
        ours.close_clients()
        ours.stop()
        for folder in ours.data, ours.folder / "txns":
            shutil.rmtree(folder / "version-2")

    put(ours.start(), "/kept")
    backup = shutil.copy(tool("snapshot")[1].strip(), bench.folder)
    empty()
    put(ours.start(), "/kept")  # a client has found the new server
    assert tool("snapshot")[0] == 0
    ours.stop()
    status, text = tool("restore", backup)
    assert status == 0 and "exceed 2^53" in text and "move its contents elsewhere" in text and "--epoch" in text
    shutil.rmtree(ours.data / "version-2")
    assert "2^53" not in tool("restore", "--epoch=2000000", backup)[1]
    assert ours.start().zxid() == 2000000 << 32


def restart_with_a_snapshot(server):
    server.raw()
    server.close_clients()
    server.restart()
    wait_for("a snapshot is written", lambda: "snapshot written" in server.process.log())


def test_restarts_and_backups_keep_a_young_history(new_server, bench):
    server = new_server("zkserver").start()
    put(server, "/app")
    server.client().delete("/app")
    for _ in range(4):
        restart_with_a_snapshot(server)
    for _ in range(7):
        server.raw()
        bench.run([ZKSERVER, "snapshot", server.config])
    assert "znodes=1" in bench.run([ZKSERVER, "export", "--before-delete", "/app", server.config]).stderr


def test_snapshots_that_the_size_of_the_log_makes_due_are_purged(new_server):
    server = new_server("zkserver", snapSizeLimitInKb=100).start()
    client = server.client()
    client.create("/large")
    wait_for("many snapshots", lambda: client.set("/large", bytes(60_000)) and server.process.log().count("snapshot written") >= 8)
    wait_for("three are left", lambda: len(list(server.data.glob("version-2/snapshot.*"))) == 3)


def test_the_newest_snapshot_is_current_after_a_restart(new_server):
    server = new_server("zkserver").start()
    put(server, "/paid")
    restart_with_a_snapshot(server)
    server.stop()
    for log in server.data.glob("version-2/log.*"):
        log.unlink()
    assert names(server.start()) == {"zookeeper", "paid"}


def test_a_log_with_repeated_txns_opens(ours, tool):
    """As an Apache follower leaves it after ZOOKEEPER-4394."""
    zk = ours.start().client()
    zk.create("/a")
    for value in b"1", b"2", b"3":
        zk.set("/a", value)
    ours.close_clients()
    ours.stop()
    log = ours.folder / "txns/version-2/log.1"
    data, ends = log.read_bytes(), [16]
    for _ in range(4):
        ends.append(ends[-1] + 13 + int.from_bytes(data[ends[-1] + 8 : ends[-1] + 12], "big"))
    log.write_bytes(data[: ends[4]] + data[ends[1] : ends[3]] + data[ends[4] :])
    assert tool("last-zxid") == (0, "0x6\n")
    assert tool("history", "/a")[1].count("create") == 1
    assert '"data":"3"' in tool("export", "/a")[1]
    status, text = tool("txnlog", "chop", "-z", "4", log, config=False)
    assert status == 0 and "gap" not in text
    assert log.with_name("log.1.chopped4").read_bytes() == data[: ends[4]]
    assert ours.start().client().get("/a")[1].version == 3


def test_stop_finds_a_server_of_any_name(ours, bench):
    program = shutil.copy(ZKSERVER, bench.path("zkserver-1.0"))
    bench.run([program, "start", ours.config])
    assert "already running" in bench.run([program, "start", ours.config], check=False).stdout
    assert "STOPPED" in bench.run([program, "stop", ours.config]).stdout
    assert not ours.serves()


def test_stop_spares_another_program_that_names_the_configuration(ours, tool, bench):
    viewer = bench.spawn(["tail", "-f", ours.config], "viewer")
    (ours.data / "zookeeper_server.pid").write_text(str(viewer.pid))
    assert tool("stop")[0] == 0 and viewer.is_running()
    viewer.terminate()


def test_export_finds_the_log_that_initialize_has_set_aside(ours, tool):
    put(ours.start(), "/logged")
    ours.close_clients()
    ours.stop()
    assert tool("initialize", "--force")[0] == 0
    status, text = tool("export", "/logged", *ours.data.glob("version-2.before-*"), config=False)
    assert status == 0 and "warning" not in text, text


def test_initialize_names_a_missing_myid(ours, tool):
    ours.start().stop()
    shutil.rmtree(ours.data / "version-2")
    status, text = tool("initialize", "--join", "--myid=2")
    assert status == 1 and "txns/version-2, and" in text and "has no myid" in text


def test_restore_of_an_ensemble(new_ensemble, bench):
    """All members, as it says; clients that have seen later txns are let in."""
    ensemble = new_ensemble().start()
    conn = ensemble.leader().raw()
    conn.ok(z.CREATE, z.create_body("/kept"))
    ensemble.assert_equal_trees()
    newest = ensemble.servers[0]
    backup = shutil.copy(bench.run([ZKSERVER, "snapshot", newest.config]).stdout.strip(), bench.folder)
    conn.ok(z.CREATE, z.create_body("/later"))
    seen = ensemble.leader().zxid()
    ensemble.close()
    record = newest.data / "version-2/members"
    members = record.read_text()
    for server in ensemble.servers:
        text = bench.run([ZKSERVER, "restore", backup, server.config]).stdout
        assert "Restore all other members from the same snapshot" in text
    assert record.read_text() == members, "who they are is no matter of the data"
    ensemble.start()
    for server in ensemble.servers:
        late, old = server.tcp(), conn.session
        assert late.connect(session=old.session, password=old.password, last_zxid=seen).session == 0
        assert server.raw(last_zxid=seen).ok(z.GET_CHILDREN, z.watched("/")) == ["kept", "zookeeper"]
    ensemble.assert_equal_trees()


def test_one_restored_member_does_not_take_the_others_back(new_ensemble, bench):
    ensemble = new_ensemble().start()
    leader = ensemble.leader()
    conn = leader.raw()
    conn.ok(z.CREATE, z.create_body("/kept"))
    backup = shutil.copy(bench.run([ZKSERVER, "snapshot", leader.config]).stdout.strip(), bench.folder)
    conn.ok(z.CREATE, z.create_body("/later"))
    ensemble.close()
    bench.run([ZKSERVER, "restore", backup, leader.config])
    ensemble.start()
    assert {"/kept", "/later"} <= set(ensemble.assert_equal_trees())


def test_restored_members_that_elect_first_replace_the_data_of_the_third(new_ensemble, bench):
    ensemble = new_ensemble().start()
    leader, restored = ensemble.leader(), ensemble.followers()
    put(leader, "/kept")
    backup = shutil.copy(bench.run([ZKSERVER, "snapshot", leader.config]).stdout.strip(), bench.folder)
    put(leader, "/later")
    ensemble.close()
    for server in restored:
        bench.run([ZKSERVER, "restore", backup, server.config])
        server.start(wait=False)
    wait_for("they serve", restored[0].is_serving)
    leader.start()
    assert {"/kept", "/later"} & set(ensemble.assert_equal_trees()) == {"/kept"}


def test_an_ensemble_built_anew_tells_why_clients_stay_out(new_server, bench):
    """Behind the same addresses, and they go on with the sessions of the old one."""
    bench.expect_log("The ensemble was restored or rebuilt")
    server = new_server("zkserver").start()
    put(server, "/new")
    for _ in range(3):
        assert server.tcp().connect(last_zxid=0x5000) is None
    line = f"refusing session from 127.0.0.1: client zxid 0x5000 is ahead of server zxid {server.zxid():#x}"
    wait_for("it is said", lambda: line in server.process.log())
    assert server.process.log().count(line) == 1 and "restore --epoch=1` would admit it, but loses writes unless" in server.process.log()
    assert "zk_clients_ahead_refused\t3\n" in server.four_letter("mntr")


def test_a_snapshot_that_takes_its_time_says_how_far_it_is(ours, bench):
    give_orders(bench, ours).start()
    put(ours, "/a")
    ours.order.write_text("hang")
    terminal = Terminal(bench, [ZKSERVER, "snapshot", ours.config])
    terminal.wait_to_see("writing: 0 MiB")
    ours.order.unlink()
    terminal.wait_to_see(f"{ours.data}/version-2/snapshot.")
    assert terminal.end() == 0


def test_restore_refuses_what_is_no_whole_snapshot(ours, tool, bench):
    ours.start()
    put(ours, "/kept", b"content")
    path = bench.path("snapshot.5")
    shutil.copy(tool("snapshot")[1].strip(), path)
    ours.stop()
    before = sorted(ours.folder.rglob("*"))
    path.write_bytes(path.read_bytes().replace(b"content", b"CONTENT"))
    status, text = tool("restore", path)
    assert status == 1 and "checksum" in text
    status, text = tool("restore", path.rename(bench.path("backup")))
    assert status == 1 and "checksum" in text, "whatever it is called"
    status, text = tool("restore", "/none/snapshot.5")
    assert status == 1 and "No such file" in text
    assert sorted(ours.folder.rglob("*")) == before


@pytest.mark.apache
@pytest.mark.apache_ci
def test_apache_is_seen_too(shared_apache, tool, ours, bench):
    apache = shared_apache()
    ours.config = apache.config
    snapshot = next((apache.data / "version-2").glob("snapshot.*"))
    shutil.copy(snapshot, bench.folder)
    status, text = tool("restore", bench.folder / snapshot.name)
    assert status == 1 and "a server answers at the client port" in text
    (apache.data / "zookeeper_server.pid").write_text(str(apache.process.pid))
    status, text = tool("loglevel", "debug")
    assert status == 1 and "it is not a zkserver" in text
    assert apache.process.is_running()


def test_log_level(ours, tool):
    def snapshot(count):
        put(ours, f"/{count}")
        ours.process.signal(signal.SIGUSR2)
        wait_for("the snapshot", lambda: f"zk_cnt_snapshottime\t{count - 1}\n" in ours.four_letter("mntr"))
        assert len(list(ours.data.glob("version-2/snapshot.*"))) == count

    ours.start()
    snapshot(2)
    wait_for("its line", lambda: ours.process.log().count("snapshot written") == 1)
    assert tool("loglevel", "warn") == (0, f"process {ours.process.pid}: log level warn\n")
    snapshot(3)
    assert tool("loglevel", "debug")[0] == 0
    snapshot(4)
    wait_for("the next line", lambda: ours.process.log().count("snapshot written") == 2)
    assert tool("loglevel", "loud", config=False)[0] == 2
    ours.stop()
    assert tool("loglevel", "info") == (1, f"no server runs on {ours.data}\n")


def test_cleanup_keeps_what_the_newest_need(ours, tool):
    ours.start()
    for number in range(5):
        put(ours, f"/{number}")
        assert tool("snapshot")[0] == 0
    assert len(list(ours.data.glob("version-2/snapshot.*"))) == 6
    assert tool("cleanup", "-n", "2")[0] == 2
    status, text = tool("cleanup")
    assert status == 2 and "-n 3 keeps three snapshots" in text
    status, text = tool("cleanup", "-n", "3")
    removed = re.findall(r"^Removing file: \w{3} \d+, \d{4}, [\d:]+ [AP]M\t(\S+)$", text, re.M)
    assert status == 0 and len(removed) == len(text.splitlines()) >= 5
    assert len(list(ours.data.glob("version-2/snapshot.*"))) == 3
    assert tool("cleanup", "-n3") == (0, "")
    ours.restart()
    assert names(ours) == {"zookeeper", *"01234"}


def test_last_zxid(ours, tool):
    """Not that of the newest log's name, which is its first; and that of a snapshot without a log."""
    assert tool("last-zxid")[0] == 1
    ours.start()
    assert tool("last-zxid") == (0, "0x0\n")
    put(ours, "/a")
    assert tool("last-zxid") == (0, f"{ours.zxid():#x}\n")
    assert tool("snapshot")[0] == 0
    put(ours, "/b")
    last = ours.zxid()
    ours.stop()
    assert tool("last-zxid") == (0, f"{last:#x}\n")
    assert tool("restore", "--epoch=0x30000000", max(ours.data.glob("version-2/snapshot.*"), key=str))[0] == 0
    assert tool("last-zxid") == (0, "0x3000000000000000\n")


def test_initialize(ours, tool):
    status, text = tool("initialize", "--myid=3")
    assert (status, text) == (0, "Using myid of 3\n")
    assert (ours.data / "myid").read_text().strip() == "3"
    assert (ours.folder / "txns/initialize").exists()
    ours.start()
    put(ours, "/a")
    assert tool("initialize", "--force")[0] == 1
    ours.stop()
    for again in (["--myid=3"], []):
        status, text = tool("initialize", *again)
        assert status == 0 and "nothing to do" in text, "a script may run again"
    assert tool("initialize", "--join")[0] == 1
    status, text = tool("initialize", "--myid=4")
    assert status == 1 and "already exists at" in text and "--force" in text
    status, text = tool("initialize", "--force")
    assert status == 0 and "No myid provided" in text and text.count("What was in") == 2
    ours.start()
    assert names(ours) == {"zookeeper"}
    for wrong in ("0", "3x", str(1 << 63)):
        assert tool("initialize", f"--myid={wrong}")[0] == 2


@pytest.mark.parametrize(
    "lines, status, warnings",
    [
        ({"server.1": "a:1:1", "server.2": "b:1:1", "server.3": "c:1:2:observer"}, 2, 2),
        ({"server.1": "a:1:1", "server.2": "b:1:2", "group.1": "1:2", "weight.2": 0}, 0, 1),
        ({"server.1": "a:1:1", "server.2": "b:1:2", "server.3": "c:1:1", "group.1": "1:2:3", "weight.2": 0}, 2, 2),
        ({"server.1": "a:1:1", "server.2": "b:1:2", "server.3": "c:1:1:observer"}, 0, 1),
        ({"server.1": "a:1:1", "standaloneEnabled": "false"}, 0, 1),
        ({"server.1": "a:1:1"}, 0, 0),
    ],
    ids=["all voters", "a quorum by itself", "all voters with a weight", "a follower", "a sole voter", "standalone"],
)
def test_check_config_refuses_equal_ports_only_if_no_voter_can_lead(ours, tool, lines, status, warnings):
    ours.settings.update({"initLimit": 5, "syncLimit": 5, **lines})
    ours.write_config()
    (ours.data / "myid").write_text("1\n")
    result, text = tool("check-config")
    assert (result, text.count("has one number for its quorum and election ports")) == (status, warnings)
    assert ("no voter can lead" in text) == (status == 2)


def test_check_config(ours, tool):
    status, text = tool("check-config")
    assert (status, text) == (0, f"{ours.config}: can be used\n")
    ours.config.write_text("tickTime=x\nfoo=1\ndataDir=/d\nclientPort=99999\n")
    status, text = tool("check-config")
    assert status == 2
    assert text.splitlines() == [
        f"warning: {ours.config}:2: unknown key foo is ignored",
        f"error: {ours.config}:1: tickTime=x: not a number",
        f"error: {ours.config}:4: clientPort=99999: must be from -1 to 65535",
        f"{ours.config}: cannot be used",
    ]
    ours.settings.update({"initLimit": 5, "syncLimit": 5, "server.1": "a:1:2", "server.2": "b:1:2"})
    ours.write_config()
    status, text = tool("check-config")
    assert status == 2 and "myid is missing" in text


def test_check_config_finds_two_client_ports(ours, tool):
    """Beside the line of server.N, which counts."""
    ours.settings.update({"initLimit": 5, "syncLimit": 5, "clientPort": 2181,
                          "server.1": "a:1:2;2182", "server.2": "b:1:2;2181"})
    ours.write_config()
    tool("initialize", "--myid=1")
    status, text = tool("check-config")
    assert status == 0 and "ignoring clientPort=2181: the server.1 line sets port 2182" in text
    tool("initialize", "--force", "--myid=2")
    assert tool("check-config") == (0, f"{ours.config}: can be used\n")


def test_check_config_names_the_myid_that_hides_the_client_port(ours, tool):
    """Of a server that has its port only in the line of server.1."""
    ours.settings.update({"server.1": "a:1:2;2182", "clientPort": None})
    ours.write_config()
    ours.data.mkdir(exist_ok=True)
    for text, encoding, why in (('"1"', "utf-8", "myid: not a number"), ("1", "utf-16", "is saved as UTF-16"),
                                ("2", "utf-8", "myid says 2, but there is no server.2 line")):
        (ours.data / "myid").write_text(text, encoding)
        status, said = tool("check-config")
        assert status == 2 and why in said
    (ours.data / "myid").write_text("1\n", "utf-8-sig", newline="\r\n")
    assert tool("check-config")[0] == 0


def test_check_config_names_the_encoding_of_zoo_cfg(ours, tool):
    text = ours.config.read_text()
    for encoding in "utf-16", "utf-16-be":
        ours.config.write_text(text, encoding)
        status, said = tool("check-config")
        assert status == 2 and "UTF-16; save it as UTF-8" in said
    ours.config.write_text(text, "utf-8-sig", newline="\r\n")
    assert tool("check-config")[0] == 0


def test_check_config_looks_at_certificates(ours, tool):
    ours.settings.update({"secureClientPort": 2281, "ssl.keyStore.location": "/none/server.pem"})
    ours.write_config()
    assert tool("check-config") == (2, "error: ssl: /none/server.pem: No such file or directory\n"
                                       f"{ours.config}: cannot be used\n")
    ours.settings.update({"admin.enableServer": "true", "admin.forceHttps": "true",
                          "ssl.quorum.keyStore.location": "/none/admin.pem"})
    ours.write_config()
    assert tool("check-config")[1].startswith("error: AdminServer: /none/admin.pem: No such file")


def test_check_config_looks_at_logins(ours, tool, bench):
    jaas = bench.path("jaas.conf")
    ours.settings.update({"java.security.auth.login.config": jaas, "sessionRequireClientSASLAuth": "true"})
    ours.write_config()
    status, text = tool("check-config")
    assert status == 2 and f"{jaas}: No such file or directory" in text
    jaas.write_text('Server { a.DigestLoginModule required\nuser_bob="s3cret"; };\n', "utf-8-sig", newline="\r\n")
    assert tool("check-config") == (0, f"{ours.config}: can be used\n")
    jaas.write_text("Sever { a.DigestLoginModule required user_bob=s3cret; };\n")
    status, text = tool("check-config")
    assert status == 2 and "has no section Server" in text


def test_check_config_looks_at_the_directories(ours, tool):
    """As a server would find them; they are afterwards as they were."""
    before = sorted(ours.folder.rglob("*"))
    assert tool("check-config")[0] == 0
    assert sorted(ours.folder.rglob("*")) == before
    ours.settings["datadir.autocreate"] = "false"
    ours.write_config()
    status, text = tool("check-config")
    assert status == 2 and f"{ours.data}/version-2: No such file or directory" in text
    ours.settings["datadir.autocreate"] = "true"
    ours.settings["dataLogDir"] = "/proc/x"
    ours.write_config()
    status, text = tool("check-config")
    assert status == 2 and text.splitlines() == [
        "error: cannot write to /proc/x/version-2: No such file or directory",
        f"{ours.config}: cannot be used",
    ]


def test_check_config_reports_an_unwritable_mark(ours, tool):
    """A directory cannot be written even by root."""
    mark = ours.folder / "txns/version-2/ackedZxid"
    mark.mkdir(parents=True)
    status, text = tool("check-config")
    assert status == 2 and f"cannot write to {mark}: Is a directory" in text


def test_a_misspelt_data_directory(ours, tool):
    """Would be an empty server beside the data."""
    ours.start()
    ours.stop()
    right = ours.data
    ours.settings["dataDir"] = wrong = f"{right}a"
    ours.write_config()
    warning = f"dataDir={wrong} does not exist, and {right} has data"
    assert tool("check-config") == (0, f"warning: {warning}\n{ours.config}: can be used\n")
    ours.settings["dataDir"] = f"{right}2"
    ours.write_config()
    assert tool("check-config")[1] == f"{ours.config}: can be used\n", "it is another server's"
    ours.settings["dataDir"] = wrong
    ours.write_config()
    ours.bench.expect_log(re.escape(warning))
    ours.start()
    assert f"{warning}: this server starts with an empty database" in ours.process.log()


@pytest.mark.apache
@pytest.mark.apache_ci
def test_a_data_directory_in_cyrillic(ours, tool, new_server, bench):
    """Java takes the two bytes of each for two letters, and makes a directory of that name."""
    theirs, wanted = new_server("apache"), bench.path("parent") / "данные" / "zk"
    for server in (theirs, ours):
        server.settings["dataDir"] = wanted
        server.write_config()
    theirs.start()
    theirs.stop()
    (made,) = wanted.parent.parent.glob("*/zk")
    assert made != wanted
    warning = f"warning: dataDir={wanted} does not exist, and {made} has data"
    assert tool("check-config") == (0, f"{warning}\n{ours.config}: can be used\n")


def test_errors_in_the_dynamic_file_have_their_line(ours, tool, bench):
    members = bench.path("members")
    members.write_text("server.1=a:1:2\n\nserver.2=b:x:2\n")
    ours.settings["dynamicConfigFile"] = members
    ours.write_config()
    status, text = tool("check-config")
    assert status == 2 and f"error: {members}:3: expected server.N=" in text
    members.write_text("server.1=a:1:2\nserver.2=b:1:2\u00a0\n")
    assert f"error: {members}:2: there is a no-break space (c2 a0)" in tool("check-config")[1]


def test_backup_from_elsewhere(ours, tool, bench):
    """As Apache's AdminServer gives one since 3.9, to who may see everything."""
    port = AdminPort(ours)
    ours.start()
    put(ours, "/kept")
    folder = bench.path("backup")
    folder.mkdir()

    def ask(user, where="snapshot?streaming=true"):
        curl = "curl -fOJ -H 'Authorization: digest"
        told = "-s --clobber -w '%{http_code} %header{last_zxid}'"
        done = bench.run(f"{curl} {user}' {port.url}/commands/{where} {told}", cwd=folder, shell=True, check=False)
        assert (done.returncode == 0) == done.stdout.startswith("200")
        return done.stdout.split()

    refused = port.get("/commands/snapshot")
    assert refused.status == 401 and refused.headers["WWW-Authenticate"].startswith("Basic ")
    assert ask("bob:pw") == ["403"] and ask("super:wrong") == ["403"]
    zxid = ours.zxid()
    assert ask(SUPER) == ask(SUPER, "snap") == ["200", f"{zxid:#x}"]
    kept = bench.sh(f"curl -si -H 'Authorization: digest {SUPER}' {port.url}/commands/snap?streaming=false")
    assert f"last_zxid: {zxid:#x}\n" in kept and "snapshot_size: " in kept
    assert json.loads(kept[kept.index("{") :]) == {"command": "snapshot", "error": None}
    put(ours, "/later")
    zk = ours.client()
    zk.set_acls("/", [make_digest_acl("bob", "pw", all=True), *OPEN_ACL_UNSAFE])
    assert ask("ann:pw") == ["403"]
    last = ours.zxid()
    assert ask("bob:pw") == ["200", f"{last:#x}"]
    ours.close_clients()
    ours.stop()
    shutil.rmtree(ours.data / "version-2")
    shutil.rmtree(ours.folder / "txns/version-2")
    assert tool("restore", folder / f"snapshot.{last:x}")[0] == 0
    ours.start()
    assert names(ours) == {"zookeeper", "kept", "later"}
