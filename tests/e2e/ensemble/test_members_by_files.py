# SPDX-License-Identifier: Apache-2.0
"""Members that change by a new zoo.cfg and a restart each, one server after the other, while clients write: as a
Kubernetes StatefulSet does it, or an operator by hand."""
import itertools
import re
import time
from types import SimpleNamespace

import pytest

from harness import workload as w
from harness.ensemble import Writer
from harness.members import APACHE, FIVE, OURS, OURS5, THREE, Filed, everybody_has, expect_other_file, ours
from harness.ports import free_port
from harness.scene import check, make_registers
from harness.servers import LOOPBACK
from harness.waiting import wait_for


@pytest.fixture
def at_work(bench, request):
    """at_work(ensemble): clients that write all the time, and remember what they are told."""

    def start(ensemble, servers):
        client = ensemble.client(servers)
        client.create("/w")
        make_registers(client)
        writer = Writer(ensemble, "/w").start()
        request.addfinalizer(writer.stop)
        host = SimpleNamespace(name="c", prefix=())
        return writer, w.Client(bench, host, servers, "files", "libzookeeper")

    return start


def all_is_there(ensemble, writer, in_c):
    """What was acknowledged, on each server, and nothing that contradicts it."""
    seen = len(writer.times)
    wait_for("writes go on", lambda: len(writer.times) > seen + 5)
    writer.stop()
    w.wait_for_writes([in_c], time.monotonic())
    in_c.rest()
    wait_for("it has ended its work", in_c.owns)
    in_c.stop()
    tree = ensemble.assert_equal_trees()
    assert {path for path in writer.acknowledged if path not in tree} == set()
    check(in_c.ops, tree)


# ---- all orders ------------------------------------------------------------------------------------

# One JVM each: it is started again once or twice.
WITH_APACHES = (OURS, OURS, APACHE, OURS, OURS)
ORDERS = list(itertools.permutations(THREE))
# Who goes, and in which order the others are restarted.
REPLACEMENTS = [(order[0], order[1:]) for order in ORDERS]


def with_kinds(scenarios, chosen):
    """Each scenario without and with an Apache server. chosen: the index of the one that stands for the rest."""
    variants = (
        ("ours", OURS5, pytest.mark.slow),
        ("with one of Apache's", WITH_APACHES, pytest.mark.long("a further order of restarts")),
    )
    return [
        pytest.param(kinds, *scenario, id=f"{scenario}-{name}", marks=[] if number == chosen else [mark])
        for name, kinds, mark in variants
        for number, scenario in enumerate(scenarios)
    ]


@pytest.mark.parametrize("kinds, order", with_kinds([(order,) for order in ORDERS], 3))
def test_three_become_five(bench, at_work, kinds, order):
    expect_other_file(bench, kinds)
    ensemble = Filed(bench, kinds).start_some(THREE, THREE)
    writer, in_c = at_work(ensemble, ensemble.servers[:3])
    ensemble.start_some((4, 5), FIVE)
    assert everybody_has(ensemble, [1, 2, 3], ours(ensemble))
    ensemble.roll(order, FIVE)
    everybody_has(ensemble, [1, 2, 3, 4, 5], ours(ensemble))
    ensemble.leader().kill9()
    ensemble.followers()[0].kill9()
    all_is_there(ensemble, writer, in_c)
    ensemble.close()


@pytest.mark.parametrize("kinds, order", with_kinds([(order,) for order in ORDERS], 4))
def test_five_become_three(bench, at_work, kinds, order):
    expect_other_file(bench, kinds)
    ensemble = Filed(bench, kinds).start_some(FIVE, FIVE)
    writer, in_c = at_work(ensemble, ensemble.servers[:3])
    if APACHE in kinds:
        ensemble.roll((*order, 4), (1, 2, 3, 4))
        ensemble.servers[4].stop()
    ensemble.roll(order, THREE)
    everybody_has(ensemble, [1, 2, 3], ours(ensemble))
    for server in ensemble.servers[3:]:
        server.kill9()
    ensemble.leader().kill9()
    all_is_there(ensemble, writer, in_c)
    ensemble.close()


@pytest.mark.parametrize("members, staying", [(FIVE, THREE), (THREE, (1,))], ids=["five", "three"])
def test_removed_members_return_with_their_disks(bench, members, staying):
    ensemble = Filed(bench, [OURS] * len(members)).start_some(members, members)
    if len(staying) == 1:
        ensemble.shrink_to_the_first()
    else:
        ensemble.roll(staying, staying)
        everybody_has(ensemble, list(staying), ensemble.servers)
    for server in ensemble.running()[len(staying):]:
        server.stop()
    ensemble.roll(staying[:1], staying)
    ensemble.client(ensemble.servers[:1]).create("/meanwhile")
    ensemble.roll(staying, members)
    ensemble.start_some(members[len(staying):], members)
    everybody_has(ensemble, list(members), ensemble.servers)
    assert ensemble.client(ensemble.servers[-1:]).exists("/meanwhile")
    ensemble.close()


@pytest.mark.parametrize("kinds, gone, order", with_kinds(REPLACEMENTS, 0))
def test_a_member_is_replaced_by_a_new_one(bench, at_work, kinds, gone, order):
    expect_other_file(bench, kinds)
    members = [sid for sid in (1, 2, 3, 4) if sid != gone]
    ensemble = Filed(bench, kinds[:4]).start_some(THREE, THREE)
    writer, in_c = at_work(ensemble, ensemble.servers[:3])
    ensemble.start_some((4,), members)
    ensemble.roll(order, members)
    replaced = ensemble.servers[gone - 1]
    # A restart can cause an election. If Apache's server wins it, the list in its own file stays in force.
    if replaced.kind == APACHE and ensemble.leader() is replaced:
        replaced.kill9()
    everybody_has(ensemble, members, ours(ensemble))
    replaced.kill9()
    ensemble.leader().kill9()
    all_is_there(ensemble, writer, in_c)
    ensemble.close()


@pytest.mark.parametrize("moved", THREE)
def test_a_member_moves_to_another_address(bench, at_work, moved):
    """Its own file is changed first."""
    ensemble = Filed(bench, [OURS] * 3).start_some(THREE, THREE)
    writer, in_c = at_work(ensemble, ensemble.servers)
    ensemble.lines[moved] = f"{LOOPBACK.address}:{free_port()}:{free_port()}"
    ensemble.roll([moved], THREE)
    ensemble.roll([sid for sid in THREE if sid != moved], THREE)
    all_is_there(ensemble, writer, in_c)
    ensemble.close()


def test_an_observer_that_no_other_file_names_is_let_in(bench):
    ensemble = Filed(bench, [OURS] * 4).start_some(THREE, THREE)
    ensemble.client(ensemble.servers[:3]).create("/seen", b"seen")
    ensemble.lines[4] += ":observer"
    ensemble.start_some((4,), (1, 2, 3, 4))
    observer = ensemble.servers[3]
    assert ensemble.mode(observer) == "observer"
    assert ensemble.client([observer]).get("/seen")[0] == b"seen"
    ensemble.close()


# ---- Apache's servers, which count by their own files ------------------------------------------------


@pytest.mark.apache
def test_three_become_five_with_more_of_apaches(bench, at_work):
    kinds = (APACHE, OURS, APACHE, OURS, APACHE)
    expect_other_file(bench, kinds)
    ensemble = Filed(bench, kinds).start_some(THREE, THREE)
    writer, in_c = at_work(ensemble, ensemble.servers[:3])
    ensemble.start_some((4, 5), FIVE)
    ensemble.roll(THREE, FIVE)
    all_is_there(ensemble, writer, in_c)
    ensemble.close()


@pytest.mark.apache
def test_apaches_with_a_new_file_do_not_elect_a_second_leader(bench, at_work):
    """Three of five by that file, and started at once; two of three by the old one go on."""
    kinds = (OURS, OURS, APACHE, APACHE, APACHE)
    expect_other_file(bench, kinds)
    ensemble = Filed(bench, kinds).start_some(THREE, THREE)
    writer, in_c = at_work(ensemble, ensemble.servers[:2])
    leader = ensemble.leader()
    assert leader.kind == OURS
    ensemble.servers[2].stop()
    ensemble.start_some((3, 4, 5), FIVE)
    assert ensemble.leader() is leader
    assert re.search(r"split brain: the zoo.cfg of server.\d names 1 2 3 4 5, and the ensemble has 1 2 3;",
                     leader.process.log())
    ensemble.roll((1, 2), FIVE)
    all_is_there(ensemble, writer, in_c)
    ensemble.close()


@pytest.mark.apache
def test_two_leaders_are_told_of(bench, new_network):
    """The network has failed while Apache's servers got a new file: nothing helps, but the log says so."""
    bench.expect_log(r" ERROR zab split brain, there are two leaders")
    network = new_network(["s1", "s2", "s3", "s4", "s5"])
    kinds = (OURS, OURS, APACHE, APACHE, APACHE)
    expect_other_file(bench, kinds)
    ensemble = Filed(bench, kinds, hosts=[network[f"s{sid}"] for sid in FIVE], initLimit=50)
    ensemble.start_some(THREE, THREE)
    leader = ensemble.leader()
    ensemble.servers[2].stop()
    network.split(["s1", "s2"], ["s3", "s4", "s5"])
    ensemble.start_some((3, 4, 5), FIVE)
    network.heal()
    told = r"there are two leaders: server.3 follows server.\d in epoch 2, and this server leads in epoch 1;.* whose writes you can give up"
    wait_for("the log tells", lambda: re.search(told, leader.process.log()))
    ensemble.close()


def test_with_reconfig_the_files_say_nothing(bench, at_work):
    """To whoever has been a member: as with Apache's servers, only the command changes them."""
    bench.expect_log(r" WARN +config zoo.cfg names other members than the ensemble has")
    ensemble = Filed(bench, [OURS] * 5, reconfigEnabled="true").start_some(THREE, THREE)
    writer, in_c = at_work(ensemble, ensemble.servers[:3])
    ensemble.start_some((4, 5), FIVE)
    ensemble.roll(THREE, FIVE)
    everybody_has(ensemble, [1, 2, 3])
    all_is_there(ensemble, writer, in_c)
    ensemble.close()


# ---- members that cannot be some -------------------------------------------------------------------


def lines_of(server):
    return len(server.process.log().splitlines())


@pytest.mark.parametrize("story", ["a txn too large for it", "two with one myid"])
def test_a_member_that_can_never_join(bench, story):
    """It pauses between its tries, and both sides say what is wrong, with names and numbers."""
    bench.expect_log(r" ERROR net server.\d sent a packet of \d+ bytes")
    bench.expect_log(r" WARN +net server.\d has connected \d+ times within a minute")
    ensemble = Filed(bench, [OURS] * 4, jute__maxbuffer="3000000").start_some((1, 2), THREE)
    one, leader, three, twin = ensemble.servers
    if story == "a txn too large for it":
        three.settings["jute.maxbuffer"] = "100000"
        ensemble.client([one, leader]).create("/large", bytes(1000000))
        ensemble.write_file(three, THREE)
        three.start(wait=False)
        wait_for("it says why", lambda: "server.2 sent a packet of 1000" in three.process.log())
    else:
        ensemble.start_some((3,), THREE)
        (twin.data / "myid").write_text("3\n")
        ensemble.lines[3] = f"{LOOPBACK.address}:{free_port()}:{free_port()}"
        ensemble.write_file(twin, THREE)
        twin.start(wait=False)
    told = "server.3 has connected"
    wait_for("the leader tells", lambda: told in leader.process.log())
    assert max(lines_of(server) for server in ensemble.running()) < 400
    assert ensemble.client([one, leader]).exists("/zookeeper")
    ensemble.close()
