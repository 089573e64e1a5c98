# SPDX-License-Identifier: Apache-2.0
"""A follower that does not finish its turn."""
import signal

import pytest

from harness.ctl import ZKFSCTL, await_log, state_of
from harness.publishing import Group
from harness.waiting import holds_for, wait_for


def block_a_turn(group, *others):
    """Makes h0 hang in its reload of v2, before any other host takes a turn."""
    group.mark("waits", *others)
    group.mark("hangs", "h0")
    group.set("v2")
    wait_for("the first host reloads", lambda: group.ran("v2") == 1)
    group.unmark("waits", *others)


def await_timeout(run, line):
    """Returns standard error. On a busy machine, a short timeout can also expire before the command has read the group."""
    return wait_for(line, lambda: (done := run()).returncode == 75 and line in done.stdout and done.stderr)


def test_timeout_names_the_host_that_blocks_the_group(ctl, mount):
    group = Group(ctl, mount).start(2)
    block_a_turn(group, "h1")
    said = await_timeout(lambda: ctl.run("wait", *group.common, "--timeout", 0.1), "h0 running")
    assert "the host h0 is still reloading this version" in said and "host h1" not in said
    said = await_timeout(lambda: group.publish("v3", "--timeout", 0.5), "h0 pending")
    assert "the host h0 is still reloading an earlier version" in said
    group.unmark("hangs", "h0")


def freeze_first_of_two(ctl, mount):
    """Returns a group in which h0 is frozen in its turn for v2, and h1 has installed v3."""
    group = Group(ctl, mount).start(2, "--parallel", 4)
    block_a_turn(group, "h1")
    group.followers["h0"].signal(signal.SIGSTOP)
    group.set("v3")
    wait_for("the other host installs it", lambda: group.ran("v3") == 1)
    return group


def kill_first(group):
    group.followers["h0"].signal(signal.SIGKILL)
    group.followers["h0"].wait()
    group.unmark("hangs", "h0")


def test_frozen_host_stops_the_hosts_with_other_turns_until_it_is_killed(ctl, mount):
    """A known fault where no timer ends the turn: the other host waits, so that it can erase the record if the frozen host dies."""
    group = freeze_first_of_two(ctl, mount)
    group.set("v4")
    said = await_timeout(lambda: ctl.run("wait", *group.common, "--timeout", 1), "h1 pending")
    assert "the host h0 is still reloading an earlier version" in said and group.ran("v4") == 0
    kill_first(group)
    wait_for("the other host goes on", lambda: group.ran("v4") == 1)


def test_version_of_a_dead_host_can_be_published_as_soon_as_wait_returns(ctl, mount):
    group = freeze_first_of_two(ctl, mount)
    kill_first(group)
    assert ctl.run("wait", *group.common, "--hosts", 1).returncode == 0
    assert group.publish("v2").returncode == 3


@pytest.mark.slow
@pytest.mark.parametrize("step, pause", [("reload", []), ("settle", ["--settle", 3, "--verify", "true"])], ids=["reload", "settle"])
def test_follower_that_freezes_in_its_turn_is_killed_and_the_value_taken_back(bench, ctl, mount, step, pause):
    group = Group(ctl, mount).start(1)
    bench.path("frozen").write_text("v1\n")
    freeze = "kill -STOP $PPID" if step == "reload" else "(sleep 0.2; kill -STOP $PPID) >/dev/null 2>&1 &"
    frozen = ctl.start("follow", *group.common, "--to", "frozen", "--name", "frozen", "--timeout", 2, *pause, "--", "sh", "-c", freeze)
    group.await_hosts(2)
    done = group.publish("v2")
    assert (done.returncode, frozen.popen.wait(), mount.read("conf")) == (1, -signal.SIGKILL, b"v1\n")
    assert "frozen failed: it did not finish its turn" in done.stdout and group.having("v1") == 1


@pytest.mark.slow
def test_follower_that_is_frozen_without_a_turn_survives(bench, ctl, mount):
    mount.write("conf", b"v1")
    words = ["follow", mount / "conf", "--timeout", 1, "--settle", 0]
    alone = ctl.start(*words, "--to", "alone", "--", "sh", "-c", "kill -STOP $PPID")
    idle = ctl.start(*words, "--to", "idle", "--group", mount / "rollout", "--verify", "true", "--", "true")
    await_log(idle, "applied")
    idle.signal(signal.SIGSTOP)
    wait_for("both have stopped", lambda: state_of(alone.pid) == state_of(idle.pid) == "T")
    survives = holds_for(7, lambda: state_of(alone.pid) == state_of(idle.pid) == "T")
    for follower in alone, idle:
        follower.signal(signal.SIGCONT)
    assert survives


def test_follower_in_a_group_does_not_start_without_its_timer(bench, mount):
    mount.write("conf", b"v1")
    words = ["prlimit", "--sigpending=0", ZKFSCTL, "follow", mount / "conf", "--once", "--to", bench.path("copy")]
    done = bench.run([*words, "--group", mount / "rollout"], check=False)
    assert done.returncode == 1 and "ulimit -i" in done.stderr
    bench.run(words)
