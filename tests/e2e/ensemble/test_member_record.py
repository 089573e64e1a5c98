# SPDX-License-Identifier: Apache-2.0
"""version-2/members when it is outdated, and `zkserver force-members`."""
import re
import shutil
from pathlib import Path

import pytest

from harness.bench import ZKSERVER
from harness.members import CONFIG, Changing, Filed, everybody_has, join

OURS, APACHE = "zkserver", "apache"
THREE = (1, 2, 3)


def with_data(ensemble):
    ensemble.client(ensemble.running()).create("/paid")
    ensemble.wait_until_applied()
    ensemble.close()
    return ensemble


def record(server):
    return server.data / "version-2" / "members"


def dynamic_file(server):
    return Path(re.search(r"^dynamicConfigFile=(.*)", server.config.read_text(), re.M)[1])


def edit_dynamic_file(server, members):
    dynamic_file(server).write_text("".join(f"server.{s.sid}={s.line}\n" for s in members))


def read_refusal(bench, server):
    done = bench.run([ZKSERVER, "start-foreground", server.config], check=False)
    assert done.returncode == 1
    return done.stderr


def test_a_record_that_is_older_than_the_data_is_ignored(bench):
    """Apache's server and release 0.1.0 neither write nor remove it."""
    ensemble = with_data(Filed(bench, [OURS] * 5).start_some(THREE, THREE))
    old = record(ensemble.servers[2]).read_bytes()
    ensemble.write_file(ensemble.servers[2], (3, 4, 5))
    bench.run([ZKSERVER, "force-members", ensemble.servers[2].config])
    ensemble.start_some((3, 4, 5), (3, 4, 5)).close()
    for server in ensemble.servers[3:]:
        record(server).unlink()
    record(ensemble.servers[2]).write_bytes(old)
    ensemble.start_some((3, 4, 5), (3, 4, 5))
    everybody_has(ensemble, [3, 4, 5])
    assert "/paid" in ensemble.assert_equal_trees()
    ensemble.close()


@pytest.mark.parametrize("keeps_addresses", [True, False])
@pytest.mark.parametrize("ids", [(4, 5, 6), (1, 5, 6)])
def test_renumbered_servers_elect(bench, ids, keeps_addresses):
    ensemble = with_data(Filed(bench, [OURS] * 6).start_some(THREE, THREE))
    for server, sid in zip(ensemble.servers, ids):
        (server.data / "myid").write_text(f"{sid}\n")
        if keeps_addresses:
            ensemble.lines[sid] = ensemble.lines[server.sid]
    ensemble.start_some(THREE, ids)
    everybody_has(ensemble, list(ids))
    assert "/paid" in ensemble.assert_equal_trees()
    ensemble.close()


def test_force_members_lets_two_of_five_serve(bench):
    ensemble = with_data(Filed(bench, [OURS] * 5).start_some((1, 2, 3, 4, 5), (1, 2, 3, 4, 5)))
    for server in ensemble.servers[:2]:
        ensemble.write_file(server, (1, 2))
        assert "server.2=" in bench.run([ZKSERVER, "force-members", server.config]).stdout
    ensemble.start_some((1, 2), (1, 2))
    everybody_has(ensemble, [1, 2])
    refused = bench.run([ZKSERVER, "force-members", ensemble.servers[0].config], check=False)
    assert refused.returncode == 1 and "in use" in refused.stderr
    ensemble.start_some((3,), THREE).roll((1, 2), THREE)
    everybody_has(ensemble, [1, 2, 3])
    assert "/paid" in ensemble.assert_equal_trees()
    ensemble.close()


def test_force_members_with_new_members_that_join(bench):
    bench.expect_log(r" WARN +store .* has no database")
    ensemble = with_data(Filed(bench, [OURS] * 5).start_some(THREE, THREE))
    record(ensemble.servers[0]).write_text("damaged")
    ensemble.write_file(ensemble.servers[0], (1, 4, 5))
    bench.run([ZKSERVER, "force-members", ensemble.servers[0].config])
    for server in ensemble.servers[3:]:
        bench.run([ZKSERVER, "initialize", "--join", f"--myid={server.sid}", server.config])
    ensemble.start_some((1, 4, 5), (1, 4, 5))
    assert "/paid" in ensemble.assert_equal_trees()
    ensemble.close()


@pytest.mark.parametrize("survivors", [1, 2])
def test_force_members_with_reconfig(bench, survivors):
    ensemble = with_data(Changing(bench, [OURS] * 5, standaloneEnabled="false").start())
    for server in ensemble.servers[:survivors]:
        edit_dynamic_file(server, ensemble.servers[:survivors])
        assert str(dynamic_file(server)) in bench.run([ZKSERVER, "force-members", server.config]).stdout
        server.start(wait=False)
    ensemble.wait_until_serving()
    remaining = list(range(1, survivors + 1))
    everybody_has(ensemble, remaining)
    new = ensemble.servers[-1]
    bench.run([ZKSERVER, "initialize", "--force", f"--myid={new.sid}", new.config])
    new.settings.update({f"server.{s.sid}": None for s in ensemble.servers[survivors:-1]})
    new.write_config()
    new.start()
    join(ensemble.admin(ensemble.servers[:1]), new)
    everybody_has(ensemble, [*remaining, new.sid])
    assert "/paid" in ensemble.assert_equal_trees()
    ensemble.close()


@pytest.mark.parametrize("survivors", [1, 2])
def test_edited_dynamic_file_is_refused(bench, survivors):
    ensemble = with_data(Changing(bench, [OURS] * 5).start())
    first = ensemble.servers[0]
    edit_dynamic_file(first, ensemble.servers[:survivors])
    assert f"{dynamic_file(first)} were edited" in read_refusal(bench, first)


@pytest.mark.parametrize("kind", [OURS, pytest.param(APACHE, marks=pytest.mark.apache)])
@pytest.mark.parametrize("reconfig", [False, True])
def test_replicas_agree_on_the_mzxid_of_the_config(bench, kind, reconfig):
    ensemble = (Changing if reconfig else Filed)(bench, [kind, OURS, OURS]).start()
    ensemble.servers[1].restart()
    ensemble.wait_until_applied()
    mzxids = {ensemble.client([server]).get(CONFIG)[1].mzxid for server in ensemble.servers}
    assert len(mzxids) == 1 and (mzxids != {0}) == reconfig
    ensemble.close()


@pytest.mark.parametrize("sign", ["address", "inode"])
def test_a_copy_of_a_member_with_one_line_is_standalone_once_forced(bench, new_ensemble, sign):
    ensemble = new_ensemble().start_led_by_the_last()
    ensemble.close()
    copy = ensemble.servers[2]
    copy.settings.update({"server.1": None, "server.2": None})
    if sign == "address":
        copy.settings["server.3"] = copy.settings["server.3"].replace("127.0.0.1", "127.0.0.2", 1)
    else:
        shutil.copytree((copy.data / "version-2").rename(copy.data / "original"), copy.data / "version-2")
    copy.write_config()
    assert "refusing to serve alone" in read_refusal(bench, copy)
    bench.run([ZKSERVER, "force-members", copy.config])
    assert ensemble.mode(copy.start()) == "standalone" and record(copy).exists() == (sign == "address")


def test_members_that_were_restored_without_their_lines_keep_later_writes(bench, new_ensemble):
    """As from a helper pod. Each restore takes a later epoch, which must not count as a newer history."""
    ensemble = with_data(new_ensemble().start_led_by_the_last())
    backup = shutil.copy(max(record(ensemble.servers[2]).parent.glob("snapshot.*")), bench.folder)
    first, second, last = ensemble.servers
    for member in (first, second, last, last):  # the last epoch exceeds that of the first election
        (bench.folder / "short.cfg").write_text(f"dataDir={member.data}\nclientPort=2181\n")
        bench.run([ZKSERVER, "restore", backup, bench.folder / "short.cfg"])
    for member in (first, second):
        member.start(wait=False)
    ensemble.wait_until_serving().client([first]).create("/acknowledged")
    ensemble.wait_until_applied()
    ensemble.close()
    for member in (first, last):
        member.start(wait=False)
    assert ensemble.wait_until_serving().client([last]).exists("/acknowledged")


def test_a_restore_for_three_forgets_a_shrink_to_one(bench):
    ensemble = Filed(bench, [OURS] * 3).start_some(THREE, THREE)
    ensemble.shrink_to_the_first()
    ensemble.close()
    backup = shutil.copy(max(record(ensemble.servers[0]).parent.glob("snapshot.*")), bench.folder)
    for server in ensemble.servers:
        ensemble.write_file(server, THREE)
        bench.run([ZKSERVER, "restore", backup, server.config])
    everybody_has(ensemble.start_some(THREE, THREE), [1, 2, 3], ensemble.servers)
    ensemble.close()


@pytest.mark.parametrize("own, name, disk", [("0.0.0.0", "127.0.0.1", "old"), (None, "localhost", "old"), (None, "localhost", "new")])
def test_the_only_voter_that_stays_keeps_its_record(bench, own, name, disk):
    ensemble = Filed(bench, [OURS] * 5)
    stays = ensemble.servers[2]

    def start(host, members):
        ensemble.write_file(stays, members)
        stays.settings["server.3"] = ensemble.lines[3].replace("127.0.0.1", host)
        stays.write_config()
        stays.start(wait=False)
        ensemble.wait_until_serving()

    ensemble.start_some((1, 2), THREE)
    start(own or "127.0.0.1", THREE)
    with_data(ensemble).start_some((1, 2), THREE).client(ensemble.running()).create("/later")
    ensemble.lines[3] = ensemble.lines[3].replace("127.0.0.1", name)
    if disk == "new":
        stays.stop()
        shutil.copytree((stays.data / "version-2").rename(stays.data / "original"), stays.data / "version-2")
    start(own or name, (3, 4, 5))
    assert "they name none of its servers" not in stays.process.log()
    everybody_has(ensemble.start_some((4, 5), (3, 4, 5)), [3, 4, 5], ensemble.servers[3:])
    assert ensemble.client(ensemble.servers[3:]).exists("/later")
    ensemble.close()


def test_a_copy_at_a_new_address_ignores_the_record(bench):
    ensemble = with_data(Filed(bench, [OURS] * 5).start_some(THREE, THREE))
    originals, copies = ensemble.servers[:3], ensemble.servers[3:]
    for original, copy in zip(originals[1:], copies):
        shutil.copytree(original.data, copy.data, dirs_exist_ok=True)
    ensemble.start_some(THREE, THREE)
    ensemble.lines.update({2: ensemble.lines[4], 3: ensemble.lines[5]})
    ensemble.start_some((4, 5), (2, 3)).client(copies).create("/paid/staging")
    assert not ensemble.client(originals).exists("/paid/staging")
    assert not any("says that it is at" in server.process.log() for server in originals)
    ensemble.close()


def test_the_record_follows_members_that_move_one_by_one(bench):
    ensemble = with_data(Filed(bench, [OURS] * 3).start_some(THREE, THREE))
    for sid in THREE:
        ensemble.lines[sid] = ensemble.lines[sid].replace("127.0.0.1", "127.0.0.2")
        ensemble.start_some(THREE, THREE).close()
        assert all(ensemble.lines[sid] in record(server).read_text() for server in ensemble.servers)
        assert not any("ignoring" in server.process.log() for server in ensemble.servers)


def test_a_sole_member_that_gets_a_new_address_serves_while_it_grows(bench):
    ensemble = with_data(Filed(bench, [OURS] * 3, standaloneEnabled="false").start_some((1,), (1,)))
    ensemble.lines[1] = ensemble.lines[1].replace("127.0.0.1", "127.0.0.2")
    everybody_has(ensemble.start_some((1,), THREE).start_some((2, 3), THREE), [1, 2, 3])
    assert "/paid" in ensemble.assert_equal_trees()
    ensemble.close()
