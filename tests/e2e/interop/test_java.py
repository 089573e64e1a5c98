# SPDX-License-Identifier: Apache-2.0
"""Services in Java: Curator's recipes, and the configuration centre of the tutorials."""
import signal
from pathlib import Path

import pytest

from harness.ensemble import freeze
from harness.java import compile_java, java
from harness.servers import QUICK_JVM
from harness.waiting import wait_for, wait_for_reply

pytestmark = pytest.mark.xdist_group("java")  # compiled once

RECIPES = """mutex, revocable mutex, read-write lock, multi-lock, semaphore, barrier, double
    barrier, leader latch, leader selector, counters, queue, priority queue, delay
    queue, simple queue, node cache, path cache, tree cache, CuratorCache, persistent
    watcher, persistent node, persistent TTL node, group, service discovery, transaction"""

# A TTL node ends soon after its time: Apache is told on the command line, ours in zoo.cfg.
REAPS_OFTEN = {
    "jvm": [*QUICK_JVM, "-Dznode.container.checkIntervalMs=100"],
    "znode__container__checkIntervalMs": 100,
}


@pytest.fixture(scope="module")
def classes(scratch):
    return compile_java(scratch / "interop", (Path(__file__).parent / "java").glob("*.java"))


@pytest.mark.own_server(**REAPS_OFTEN)
def test_curators_recipes(bench, server, classes):
    """Each in two sessions, one of which is lost now and then."""
    done = bench.run(java(classes, "Recipes", server.hosts))
    expected = [f"{' '.join(name.split())}: ok" for name in RECIPES.split(",")]
    assert done.stdout.splitlines() == expected, done.stderr


# Its session outlives the server's restart.
@pytest.mark.own_server(minSessionTimeout=30000, maxSessionTimeout=30000)
def test_configuration_centre(bench, server, zk, classes):
    """It hears every change, also those behind the server's loss."""
    zk.create("/username", b"rodert")
    program = bench.spawn(java(classes, "ConfigCenter", server.hosts, "/username"), "centre")
    wait_for("the first value", lambda: program.log() == "value: rodert\n")
    zk.set("/username", b"javapub")
    wait_for("it", lambda: program.log().endswith("changed: javapub, version 1\n"))
    program.signal(signal.SIGSTOP)  # Apache's server may never answer a client that connects while it starts
    server.kill9()
    server.start()
    program.signal(signal.SIGCONT)
    wait_for_reply(zk)
    zk.set("/username", b"JavaPub")
    wait_for("it", lambda: program.log().endswith("changed: JavaPub, version 2\n"))
    program.terminate()


def test_a_latch_outlasts_a_frozen_and_a_killed_leader(bench, new_ensemble, classes):
    """Curator gives a latch up whenever it is disconnected. It uses an observer here, which never becomes the leader."""
    ensemble = new_ensemble(("zkserver",) * 4, observers=(4,), tickTime=2000, initLimit=10, syncLimit=5).start()
    observer = ensemble.servers[3]
    zk = observer.client()
    zk.create("/news")
    holder = bench.spawn(java(classes, "Latch", observer.hosts), "latch")

    def writes_go_on():
        count = zk.exists("/news").numChildren
        wait_for("the holder writes", lambda: zk.exists("/news").numChildren > count + 1)

    for fault in freeze, lambda server: server.kill9():
        writes_go_on()
        leader = ensemble.leader()
        fault(leader)
        writes_go_on()
        if leader.process.is_running():
            leader.kill9()
        leader.start()
    holder.kill9()
    assert sorted(holder.log().splitlines()) == ["CONNECTED", "leads"]
