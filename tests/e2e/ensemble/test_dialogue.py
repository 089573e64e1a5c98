# SPDX-License-Identifier: Apache-2.0
"""The conversations of server/test_dialogue.py with two ensembles: a leader, a follower and an observer, whom
each session asks in turn whenever it comes back."""
import os

import pytest

from harness.bench import QUOTA_LINE
from harness.dialogue import first_difference, hold
from harness.requests import random_steps, settings_of
from harness.servers import QUICK_JVM

JVM = [*QUICK_JVM, "-Dznode.container.checkIntervalMs=3600000"]
DIALOGUES, REQUESTS = (int(os.environ.get(k, v)) for k, v in (("DIALOGUES", 2), ("REQUESTS", 1500)))


def names_no_port(step):
    """Without what reads the members, whose ports differ."""
    if step[0] != "burst":
        return step
    return (*step[:2], [(op, body) for op, body in step[2] if b"/zookeeper/config" not in body])


@pytest.mark.timeout(600 + 4 * REQUESTS // 10)
@pytest.mark.parametrize("seed", [pytest.param(3, marks=pytest.mark.apache_ci), *range(4, 3 + DIALOGUES)])
@pytest.mark.apache
def test_random_conversation_with_an_ensemble(bench, new_ensemble, seed):
    bench.expect_log(QUOTA_LINE)
    steps = [names_no_port(step) for step in random_steps(seed, REQUESTS)]
    settings = {**settings_of(seed), "znode.container.checkIntervalMs": 3600000}
    answers = []
    for kind in ("zkserver", "apache"):
        ensemble = new_ensemble((kind,) * 3, observers=(3,), name=kind, jvm=JVM, **settings).start()
        leader = ensemble.leader()
        others = [server for server in ensemble.servers if server is not leader]
        answers.append(hold([leader, *others], steps))
        ensemble.close()
    difference = first_difference(steps, *answers)
    assert difference is None, difference
