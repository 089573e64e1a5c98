# SPDX-License-Identifier: Apache-2.0
"""One disk loses acknowledged writes. A member then waits for the copy on another disk, and a standalone server refuses to start."""
import re
import shutil

import pytest

from harness.admin import PROVIDER, HttpPort
from harness.bench import ZKSERVER
from harness.ensemble import IN_DOUBT_LINE
from harness.tree import put
from harness.waiting import holds_for, wait_for

CUT_LINE = r" WARN +store "
MARK_LINE = r" WARN +store cannot write \S+/ackedZxid"
LOG_LINE = r" ERROR +\w+ cannot write the transaction log"


def find_write(server):
    (log,) = [log for log in server.data.glob("version-2/log.*") if b"/paid" in log.read_bytes()]
    return log, log.read_bytes().index(b"/paid")


def zero_the_end(server):
    log, offset = find_write(server)
    log.write_bytes(log.read_bytes()[:offset].ljust(log.stat().st_size, b"\0"))


def shorten(server):
    log, offset = find_write(server)
    log.write_bytes(log.read_bytes()[:offset])


def empty(server):
    shutil.rmtree(server.data / "version-2")


def reinstall(server):
    """A package starts a standalone server before the host gets its zoo.cfg."""
    empty(server)
    settings = server.settings
    server.settings = {key: value for key, value in settings.items() if not key.startswith("server.")}
    server.write_config()
    server.start().client()
    server.close_clients()
    server.stop()
    server.settings = settings
    server.write_config()


def lose_a_copy(bench, ensemble, damage):
    """Returns the members. Only the third has /paid, and it is stopped. The first is elected, and waits."""
    bench.expect_log(IN_DOUBT_LINE, CUT_LINE)
    late, damaged, intact = ensemble.start().servers
    put(ensemble.leader(), "/first")
    ensemble.wait_until_applied()
    late.stop()
    put(ensemble.leader(), "/paid")
    damaged.kill9()
    intact.kill9()
    damage(damaged)
    for server in late, damaged:
        server.start(wait=False)
    wait_for_the_wait(late, damaged)
    return late, damaged, intact


def wait_for_the_wait(*servers):
    line = "waiting for server.3: the quorum needs server.2"
    wait_for(line, lambda: any(line in server.process.log() for server in servers))
    assert not any(server.serves() for server in servers)


@pytest.mark.parametrize("damage", [zero_the_end, shorten, empty, reinstall])
def test_a_lagging_and_a_damaged_member_wait_for_the_third(bench, new_ensemble, damage):
    ensemble = new_ensemble()
    late, damaged, intact = lose_a_copy(bench, ensemble, damage)
    for server in late, damaged:
        server.stop()
    for server in late, damaged:
        server.start(wait=False)
    wait_for_the_wait(late, damaged)
    intact.start()
    assert "/paid" in ensemble.assert_equal_trees()
    assert not (damaged.data / "version-2/inDoubt").exists()
    intact.stop()
    ensemble.wait_until_applied()


def test_the_wait_is_shown_and_ends_with_an_empty_third_member(bench, new_ensemble):
    ensemble = new_ensemble()
    metrics = HttpPort(ensemble.servers[0], "metricsProvider.httpPort", metricsProvider__className=PROVIDER)
    late, damaged, gone = lose_a_copy(bench, ensemble, empty)
    assert "\nawaited_server_id 3" in metrics.get("/metrics").text
    for server, words in (late, "waits for server.3, because server.2"), (damaged, "the elected server.1 waits"):
        done = bench.run([ZKSERVER, "status", server.config], check=False)
        assert done.returncode != 0 and words in done.stdout + done.stderr
    empty(gone)
    gone.start()
    assert "/first" in ensemble.assert_equal_trees()
    assert "\nawaited_server_id -1" in metrics.get("/metrics").text


def test_the_advised_chop_gives_the_writes_up(bench, new_server):
    server = new_server("zkserver").start()
    for path in "/first", "/paid", "/later":
        put(server, path)
    server.kill9()
    log, _ = find_write(server)
    log.write_bytes(log.read_bytes().replace(b"/paid", b"/XXXX"))
    said = bench.run([ZKSERVER, "start-foreground", server.config], check=False).stderr
    said = bench.run([ZKSERVER, *re.search("zkserver (txnlog chop .*), and move", said)[1].split()]).stderr
    bench.sh(re.search("`(mv .*?)`", said)[1])
    assert server.start().client().exists("/first") and not log.with_name("inDoubt").exists()


@pytest.mark.parametrize("damage", [zero_the_end, shorten])
def test_a_standalone_server_does_not_start_without_an_acknowledged_write(bench, new_server, damage):
    bench.expect_log(CUT_LINE)
    server = new_server("zkserver").start()
    for path in "/first", "/paid":
        put(server, path)
    server.kill9()
    damage(server)
    for _ in range(2):
        done = bench.run([ZKSERVER, "start-foreground", server.config], check=False)
        assert done.returncode == 1 and "A copy of a running server" in done.stderr
    bench.sh(re.search("`(rm .*)`", done.stderr)[1])
    client = server.start().client()
    assert client.exists("/first") and not client.exists("/paid")


@pytest.mark.parametrize("has_log_dir", [False, True])
def test_two_members_without_version_2_wait_for_the_third(bench, new_ensemble, has_log_dir):
    bench.expect_log(r" ERROR +zab waiting for server.3")
    ensemble = new_ensemble()
    *pair, intact = ensemble.servers
    for server in ensemble.servers if has_log_dir else ():
        server.settings["dataLogDir"] = server.folder / "txns"
        server.write_config()
    put(ensemble.start().leader(), "/paid")
    ensemble.wait_until_applied()
    ensemble.close()
    for server in pair:
        for files in list(server.folder.glob("*/version-2")):
            shutil.rmtree(files)
        server.start(wait=False)
    wait_for("they wait", lambda: any("waiting for server.3" in server.process.log() for server in pair))
    assert not any(server.serves() for server in pair)
    intact.start()
    assert "/paid" in ensemble.wait_until_serving().assert_equal_trees()


@pytest.mark.parametrize("keeps_directory", [False, True])
def test_only_a_forced_initialize_lets_emptied_members_start_afresh(bench, new_ensemble, keeps_directory):
    bench.expect_log(r" ERROR +zab waiting for server.3")
    ensemble = new_ensemble()
    pair = ensemble.servers[:2]
    put(ensemble.start().leader(), "/paid")
    ensemble.close()
    for server in pair:
        empty(server)
        if keeps_directory:
            (server.data / "version-2").mkdir()
        assert "--force" in bench.run([ZKSERVER, "initialize", server.config]).stdout
        server.start(wait=False)
    wait_for("they name the remedy", lambda: any("`zkserver initialize --force`" in server.process.log() for server in pair))
    statuses = [bench.run([ZKSERVER, "status", server.config], check=False) for server in pair]
    assert any("`zkserver initialize --force` on each" in done.stdout + done.stderr for done in statuses)
    assert not any(server.serves() for server in pair)
    ensemble.close()
    for server in pair:
        bench.run([ZKSERVER, "initialize", "--force", server.config])
        server.start(wait=False)
    assert ensemble.client([ensemble.leader()]).get_children("/") == ["zookeeper"]


def block_the_mark(server):
    """A directory cannot be written even by root."""
    mark = server.data / "version-2/ackedZxid"
    mark.unlink()
    mark.mkdir()
    return mark


def test_a_standalone_server_stops_once_it_cannot_write_its_mark(bench, new_server):
    bench.expect_log(MARK_LINE, LOG_LINE)
    server = new_server("zkserver").start()
    client = server.client()
    block_the_mark(server)
    result = client.create_async("/unprotected")
    assert server.process.wait() == 1 and not result.successful()
    server.close_clients()


def test_a_member_stays_out_while_it_cannot_write_its_mark(bench, new_ensemble):
    bench.expect_log(MARK_LINE, LOG_LINE)
    ensemble = new_ensemble().start()
    member = ensemble.followers()[0]
    mark = block_the_mark(member)
    put(ensemble.leader(), "/paid")
    wait_for("it leaves", lambda: not member.serves())
    mark.rmdir()
    assert "/paid" in ensemble.wait_until_serving().assert_equal_trees()


def test_a_member_with_covered_damage_leads_and_passes_on_every_write(bench, new_ensemble):
    bench.expect_log(r" WARN +store .* no write is lost")
    ensemble = new_ensemble(snapshotSizeFactor=0).start_led_by_the_last()
    late, other, damaged = ensemble.servers
    put(damaged, "/first")
    ensemble.wait_until_applied()
    late.stop()
    for path in "/paid", "/later":
        put(damaged, path)
    other.kill9()
    damaged.kill9()
    bench.run([ZKSERVER, "snapshot", damaged.config])
    log, _ = find_write(damaged)
    log.write_bytes(log.read_bytes().replace(b"/paid", b"/XXXX"))
    for server in damaged, late:
        server.start(wait=False)
    assert {"/paid", "/later"} <= set(ensemble.wait_until_serving().assert_equal_trees())


@pytest.mark.slow
def test_a_member_without_version_2_offers_readers_no_empty_tree(new_ensemble):
    ensemble = new_ensemble(readonlymode__enabled="true")
    put(ensemble.start().leader(), "/paid")
    ensemble.close()
    member = ensemble.servers[0]
    empty(member)
    member.start(wait=False)
    wait_for("it listens", lambda: member.four_letter("ruok"), ignoring=(OSError,))
    assert holds_for(5, lambda: member.four_letter("isro") != "ro")
