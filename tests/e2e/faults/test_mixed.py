# SPDX-License-Identifier: Apache-2.0
"""Our servers and Apache's in one ensemble, and everything that can go wrong. A seed is half of the
faults in some order; two go through all of them, every other pair has an ensemble of five in it.
FAULT_SEEDS=20 runs twenty. harness/scene.py says what must hold afterwards."""
import os
import random
import signal

import pytest

from harness.disks import LEFT, fill, newest_log, tear
from harness.ensemble import SHORT_LIMITS
from harness.switch import Weather
from harness.waiting import wait_for
from harness.workload import SHORT_SESSION_S

SEEDS = range(int(os.environ.get("FAULT_SEEDS", 1)))


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.apache
def test_faults_in_mixed_ensembles(small_disk, new_scene, bench, seed):
    bench.expect_log(r"No space left on device", r" WARN .*truncating the log there")
    dice = random.Random(seed // 2)
    faults = dice.sample(FAULTS, len(FAULTS))[seed % 2 :: 2]
    kinds = some_mix(dice, 5 if seed % 4 == 1 else 3)
    scene = new_scene(kinds=kinds, clients=3, weather=True, **SHORT_LIMITS)
    for server in of_ours(scene):
        small_disk(server)
    scene.start(SHORT_SESSION_S)
    for fault in faults:
        fault(scene, dice)
        scene.heal(count=5)
    scene.finish()


def some_mix(dice, count):
    """One more of the one kind than of the other, in any order: either may lead."""
    kinds = ["zkserver", "apache"] * (count // 2) + [dice.choice(["zkserver", "apache"])]
    return dice.sample(kinds, count)


def of_ours(scene):
    return [s for s in scene.servers if s.kind == "zkserver"]


def leader_and_others(scene):
    leader = scene.ensemble.leader()
    return leader, [s for s in scene.servers if s is not leader]


def everybody_else(scene, server):
    """Clients too: one that hears a server which is cut off from the others would wait for it."""
    return [name for name in scene.network.hosts if name != server.host.name]


# ---- processes -----------------------------------------------------------------------------------


def kill_of_the_leader(scene, _):
    leader, others = leader_and_others(scene)
    leader.kill9()
    scene.leader_among(others)
    scene.writes_go_on(count=5)
    leader.start(wait=False)


def kill_of_all(scene, _):
    for server in scene.servers:
        server.process.signal(signal.SIGKILL)
    for server in scene.servers:
        server.kill9()
        server.start(wait=False)


def leader_stands_still(scene, _):
    leader, others = leader_and_others(scene)
    leader.process.signal(signal.SIGSTOP)
    scene.leader_among(others)
    elsewhere = [c for c in scene.clients if c.first_server is not leader]
    scene.writes_go_on(elsewhere, count=5)
    leader.process.signal(signal.SIGCONT)


# ---- lines ---------------------------------------------------------------------------------------


def leader_cut_off(scene, _):
    leader, others = leader_and_others(scene)
    scene.network.split(scene.names([leader]), scene.names(others))
    scene.leader_among(others)
    scene.writes_go_on(count=5)
    scene.gives_way(leader)


def deaf_leader(scene, _):
    leader, others = leader_and_others(scene)
    scene.network.drop([(o, leader.host.name) for o in everybody_else(scene, leader)])
    scene.leader_among(others)
    scene.writes_go_on(count=5)


def mute_leader(scene, _):
    leader, others = leader_and_others(scene)
    scene.network.drop([(leader.host.name, o) for o in everybody_else(scene, leader)])
    scene.leader_among(others)
    scene.writes_go_on(count=5)


def packets_of_one_direction_lost(scene, dice):
    leader, others = leader_and_others(scene)
    ways = [(leader.host.name, o.host.name) for o in others]
    if dice.random() < 0.5:
        ways = [(to, source) for source, to in ways]
    scene.network.set_weather({way: Weather(loss=0.2) for way in ways})
    scene.writes_go_on(count=10)


def late_and_out_of_order(scene, _):
    names = scene.names(scene.servers)
    weather = Weather(delay_ms=20, jitter_ms=80)
    scene.network.set_weather({(a, b): weather for a in names for b in names if a != b})
    scene.writes_go_on(count=5)


# ---- disks ---------------------------------------------------------------------------------------


def full_disk(scene, dice):
    """Of one of ours; a server of Apache's would end."""
    server = dice.choice(of_ours(scene))
    before = server.process.log().count(LEFT)
    ballast = fill(server.data)
    wait_for("it leaves", lambda: server.process.log().count(LEFT) > before, pause=0.1)
    scene.writes_go_on(count=5)
    ballast.unlink()


def torn_end_of_a_log(scene, dice):
    """Of one of ours. If it leads, the others have what it had acknowledged."""
    server = dice.choice(of_ours(scene))
    server.kill9()
    tear(newest_log(server))
    scene.writes_go_on(count=5)
    server.start(wait=False)


FAULTS = [
    kill_of_the_leader,
    kill_of_all,
    leader_stands_still,
    leader_cut_off,
    deaf_leader,
    mute_leader,
    packets_of_one_direction_lost,
    late_and_out_of_order,
    full_disk,
    torn_end_of_a_log,
]
