# SPDX-License-Identifier: Apache-2.0
"""An operator's procedures, with the same steps on Apache's server and on zkserver. Each begins with three serving
members, and returns the servers that must serve all data afterwards."""
import shutil
from collections import namedtuple

import pytest

from harness.bench import ZKSERVER
from harness.members import APACHE, FIVE, OURS, THREE
from harness.site import DATA, Site, wait_for_log
from harness.waiting import wait_for


def restart_as(site, members):
    site.close()
    return [site.launch(sid, members) for sid in members]


def grow_stopped(site):
    return restart_as(site, FIVE)


def grow_rolling(site):
    """It does not wait in between, because Apache's servers may have no leader while their lists differ."""
    members = (*THREE, 4)
    site.launch(4, members)
    for sid in THREE:
        site[sid].stop()
        site.launch(sid, members)
    return site.running()


def shrink_to_two(site):
    return restart_as(site, (1, 2))


def separate(server):
    """Starts a server without the others. zkserver needs one more step, because they may still be serving."""
    if server.kind == OURS:
        server.bench.run([ZKSERVER, "force-members", server.config])
    return server.start(wait=False)


def shrink_to_one(site):
    site.close()
    site.write_file(site[1], (1,))
    return [separate(site[1])]


def shrink_to_one_and_grow_again(site):
    site.paths(*shrink_to_one(site))
    return restart_as(site, THREE)


def shrink_to_a_minority(site):
    grow_stopped(site)
    for server in site.servers:
        wait_for("it has five members", lambda s=server: s.serves() and "server.5=" in s.four_letter("conf"))
    return restart_as(site, (1, 2))


def move_directories(site):
    site.close()
    for server in site.servers:
        server.data = server.settings["dataDir"] = shutil.copytree(server.data, server.folder / "moved")
    return restart_as(site, THREE)


def move_to_new_addresses(site):
    site.close()
    for sid in THREE:
        site.rename(sid, f"zk{sid}", f"127.0.3.{sid}")
    return restart_as(site, THREE)


def rename_hosts(site):
    site.close()
    for sid in THREE:
        site.rename(sid, f"new{sid}", f"127.0.3.{sid}")
    return restart_as(site, THREE)


def rename_and_shrink(site):
    site.close()
    site.rename(1, "new1", "127.0.3.1")
    return shrink_to_one(site)


def clone(site):
    site[3].stop()
    copy = site[4]
    shutil.copytree(site[3].data, copy.data, dirs_exist_ok=True)
    site[3].start()
    site.write_file(copy, ())
    copy.settings["server.3"] = site.lines[4]
    copy.write_config()
    assert site.paths(separate(copy)) == DATA
    site.create("/staging", at=copy)
    assert site.paths(site[1]) == DATA
    return site.running()


def replace_a_disk(site):
    site.close()
    shutil.rmtree(site[2].data / "version-2")
    return restart_as(site, THREE)


def copy_the_newest_snapshot(site):
    """The restart is the operator's way to get a current one. Of Apache's servers only the leader writes it."""
    restart_as(site, THREE)
    leader = site.wait_until_serving().leader()
    site.close()
    newest = max(leader.data.glob("version-2/snapshot.*"), key=lambda file: int(file.suffix[1:], 16))
    (site[4].data / "version-2").mkdir()
    shutil.copy(newest, site[4].data / "version-2")
    return [site.launch(4, ())]


def lose_dns_and_the_leader(site):
    leader = site.leader()
    site.publish({})
    leader.kill9()
    site.leader()
    return site.running()


# prevented_loss: why zkserver waits for `force-members`, where Apache's server serves.
Row = namedtuple("Row", "procedure settings prevented_loss", defaults=({}, None))
NOT_STANDALONE = {"standaloneEnabled": "false"}
RECONFIG = {"reconfigEnabled": "true"}

TABLE = [
    Row(grow_stopped),
    Row(grow_rolling),
    Row(shrink_to_two),
    Row(shrink_to_one),
    Row(shrink_to_one, NOT_STANDALONE),
    Row(shrink_to_one, RECONFIG),
    Row(shrink_to_one_and_grow_again),
    Row(shrink_to_a_minority, {}, "the other three may have acknowledged writes that these two lack"),
    Row(move_directories),
    Row(move_to_new_addresses),
    Row(rename_hosts),
    Row(rename_hosts, RECONFIG),
    Row(rename_and_shrink, NOT_STANDALONE),
    Row(clone),
    Row(clone, NOT_STANDALONE),
    Row(replace_a_disk),
    Row(copy_the_newest_snapshot),
    Row(lose_dns_and_the_leader),
]


def follow_the_remedy(site, servers, prevented_loss):
    for server in servers:
        wait_for_log(server, "stop this server and run `zkserver force-members`", count=2)
        assert not server.serves(), prevented_loss
    site.close()
    for server in servers:
        site.bench.run([ZKSERVER, "force-members", server.config])
    for server in servers:
        server.start(wait=False)


@pytest.mark.apache
@pytest.mark.parametrize("kind", [APACHE, OURS])
@pytest.mark.parametrize("row", TABLE, ids=lambda row: "-".join([row.procedure.__name__, *row.settings]))
def test_procedure(bench, row, kind):
    bench.expect_log(r" WARN +config zoo.cfg names other members")
    limits = {"initLimit": 25} if kind == OURS else {}  # expires before the second warning
    with Site(bench, kind, count=5, **limits, **row.settings) as site:
        servers = row.procedure(site.start_with_data())
        if row.prevented_loss and kind == OURS:
            follow_the_remedy(site, servers, row.prevented_loss)
        for server in servers:
            assert site.paths(server) >= DATA
        assert site.create("/afterwards", at=servers[0]) < 2**53
