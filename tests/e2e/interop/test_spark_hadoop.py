# SPDX-License-Identifier: Apache-2.0
"""Spark's masters and Hadoop's elector fail over on three zkservers."""
import re
from pathlib import Path

import pytest

from harness.ctl import await_log
from harness.maven import maven_jars
from harness.ports import free_port
from harness.servers import QUICK_JVM
from harness.waiting import wait_for

ELECTED = "I have been elected leader"


@pytest.fixture
def ensemble(new_ensemble):
    """A failover waits for a session to expire, and Spark asks for a minute."""
    return new_ensemble(maxSessionTimeout=15000).start()


@pytest.fixture
def start_java(bench, ensemble):
    started = []

    def start(name, *words, jars="spark"):
        argv = ["java", *QUICK_JVM, "--add-opens=java.base/sun.nio.ch=ALL-UNNAMED", "-cp", maven_jars(jars), *words]
        started.append(bench.spawn(argv, name, env={"SPARK_HOME": str(bench.folder), "SPARK_LOCAL_IP": "127.0.0.1"}))
        return started[-1]

    yield start
    for process in started:
        if process.is_running():
            process.kill9()


def test_standby_master_of_spark_recovers_the_worker(bench, ensemble, start_java):
    recovery = ["-Dspark.deploy.recoveryMode=ZOOKEEPER", f"-Dspark.deploy.zookeeper.url={ensemble.hosts}"]
    address = ["--host", "127.0.0.1", "--webui-port", 0]
    master = [*recovery, "org.apache.spark.deploy.master.Master", *address, "--port"]
    ports = [free_port(), free_port()]
    first = start_java("first", *master, ports[0])
    await_log(first, ELECTED)
    second = start_java("second", *master, ports[1])
    url = "spark://" + ",".join(f"127.0.0.1:{port}" for port in ports)
    worker = start_java("worker", "org.apache.spark.deploy.worker.Worker", *address, "--work-dir", bench.path("work"), url)
    await_log(worker, "Successfully registered with master")
    zk = ensemble.client()
    wait_for("both masters are candidates", lambda: len(zk.get_children("/spark/leader_election")) == 2)
    assert ELECTED not in second.log()

    first.kill9()
    ensemble.leader().kill9()
    await_log(second, "Recovery complete")
    await_log(worker, f"new master is at spark://127.0.0.1:{ports[1]}")


def states_of(candidate):
    return re.findall(r"^state: (.*)", candidate.log(), re.M)


def test_standby_of_hadoop_fences_and_takes_over(ensemble, start_java):
    source = Path(__file__).parent / "hadoop/Candidate.java"
    first = start_java("first", source, ensemble.hosts, "first", jars="hadoop")
    await_log(first, "state: active")
    second = start_java("second", source, ensemble.hosts, "second", jars="hadoop")
    await_log(second, "state: standby")

    leader = ensemble.leader()
    leader.kill9()
    leader.start()
    # A follower's client does not notice that, so its own server is killed too.
    session = ensemble.client().exists("/hadoop-ha/cluster/ActiveStandbyElectorLock").ephemeralOwner
    servers = wait_for("it is connected", lambda: [s for s in ensemble.servers if f"sid={session:#x}," in s.four_letter("cons")])
    earlier = len(states_of(first))
    servers[0].kill9()
    wait_for("the active one has reconnected", lambda: states_of(first)[earlier:][-2:] == ["neutral", "active"])
    assert "active" not in states_of(second)
    first.kill9()
    wait_for("the standby is active", lambda: states_of(second)[-2:] == ["fencing first", "active"])
