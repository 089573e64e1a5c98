# SPDX-License-Identifier: Apache-2.0
"""Packets between servers are late, overtake one another, and get lost, while clients work:
harness/scene.py says what must hold afterwards."""
import random
import time

import pytest

from harness.ensemble import SHORT_LIMITS
from harness.switch import Weather
from harness.waiting import holds_for
from harness.workload import SHORT_SESSION_S

pytestmark = pytest.mark.slow


def between(names, weather):
    """The same weather in every direction between these hosts."""
    return {(a, b): weather for a in names for b in names if a != b}


@pytest.mark.parametrize(
    "weather",
    [Weather(delay_ms=60), pytest.param(Weather(delay_ms=5, jitter_ms=100), marks=pytest.mark.threads)],
    ids=["delay", "jitter"],
)
def test_late_packets_cost_time_and_nothing_else(new_scene, weather):
    """A round trip takes less than syncLimit: nobody loses the leader. With jitter the connections
    of elections, of replication and of clients overtake one another."""
    three = new_scene(weather=True).start()
    leader = three.ensemble.leader()
    elections = three.ensemble.elections()
    three.network.set_weather(between(three.network.hosts, weather))
    three.writes_go_on(count=5)
    assert three.ensemble.elections() == elections
    assert three.ensemble.leader() is leader
    leader.kill9()
    three.leader_among(three.ensemble.running())
    three.writes_go_on(count=2)
    leader.start(wait=False)
    three.heal()
    three.finish()


@pytest.mark.parametrize("direction", ["from", "to"])
def test_packets_of_one_direction_get_lost(new_scene, direction):
    """A fifth of what the leader sends to the others, or of what they send to it."""
    three = new_scene(weather=True, **SHORT_LIMITS).start(SHORT_SESSION_S)
    leader = three.ensemble.leader().host.name
    others = [s.host.name for s in three.servers if s.host.name != leader]
    ways = [(leader, o) if direction == "from" else (o, leader) for o in others]
    three.network.set_weather({way: Weather(loss=0.2) for way in ways})
    three.writes_go_on(count=20)
    three.heal()
    three.finish()


def test_leader_whose_packets_come_too_late(new_scene):
    """What it sends is under way for longer than syncLimit: it gives way, and is not elected again
    for as long as the others hear it so late."""
    three = new_scene(weather=True, **SHORT_LIMITS).start(SHORT_SESSION_S)
    leader = three.ensemble.leader()
    others = [s for s in three.servers if s is not leader]
    late = {(leader.host.name, name): Weather(delay_ms=3000) for name in three.names(others)}
    three.network.set_weather(late)
    three.leader_among(others)
    three.gives_way(leader)
    three.writes_go_on()
    assert holds_for(3, lambda: three.ensemble.mode(leader) != "leader", pause=0.1)
    three.heal()
    three.finish()


@pytest.mark.parametrize("servers", [3, 5])
def test_changing_weather_and_kills(new_scene, request, servers):
    """Each second another weather in each direction and, now and then, a server that is killed or
    cut off. Its seed is the test's name."""
    dice = random.Random(request.node.name)
    scene = new_scene(servers=servers, clients=4, weather=True, **SHORT_LIMITS).start(SHORT_SESSION_S)
    names = scene.names(scene.servers)
    for _ in range(8):
        scene.network.set_weather(
            {way: some_weather(dice) for way in between(names, None) if dice.random() < 0.7}
        )
        victim = dice.choice(scene.servers)
        what = dice.choice(["kill", "cut", "nothing"])
        if what == "kill":
            victim.kill9()
        elif what == "cut":
            others = [name for name in names if name != victim.host.name]
            scene.network.split([victim.host.name], others)
        time.sleep(1)
        if what == "kill":
            victim.start(wait=False)
        elif what == "cut":
            scene.network.join()
    scene.heal()
    scene.finish()


def some_weather(dice):
    kind = dice.choice(["late", "jitter", "loss", "all"])
    return Weather(
        delay_ms=dice.choice([10, 50, 200]) if kind in ("late", "all") else 0,
        jitter_ms=dice.choice([20, 100]) if kind in ("jitter", "all") else 0,
        loss=dice.choice([0.02, 0.1]) if kind in ("loss", "all") else 0.0,
    )
