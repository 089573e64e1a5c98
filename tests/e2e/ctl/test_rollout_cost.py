# SPDX-License-Identifier: Apache-2.0
"""What a rollout costs each host in requests, as the group and the number of its turns grow."""
import contextlib
import fcntl
import re

import pytest

from harness.ctl import await_log
from harness.rollouts import Fleet
from harness.waiting import wait_for

FEW, MANY = 4, 16


@pytest.mark.parametrize("server_kind", ["zkserver"])
@pytest.mark.parametrize("case", ["plain", "cache_dir", "takeover"])
def test_requests_per_host_do_not_grow_with_the_group(bench, server, case):
    """Reading the others' reports and turns would cost each host about four requests for each of them. A reload takes long enough
    that the rollout of the larger group spans several passes of the disk cache."""
    costs = []
    with contextlib.closing(Fleet(bench, server.hosts, has_cache=case == "cache_dir")) as fleet:
        for hosts in FEW, MANY:
            fleet.grow(hosts, command=("sleep", "0.3" if case == "cache_dir" else "0"))
            for mount in fleet.mounts if case == "takeover" else ():
                mount.take_over()
            costs.append(fleet.roll_out())
    print(costs)
    # The first rollout after a takeover costs a host about four more, but not every host of the small group.
    allowance = 4 if case == "takeover" else 0
    assert costs[1] < costs[0] + (MANY - FEW) / 2 + allowance, costs


def report(state, host, version):
    return f"zkfsctl 1\nstate {state}\nversion {version}\nhost {host}\n".encode()


def follow(ctl, mount, *more):
    return ctl.start("follow", mount / "conf", "--group", mount / "group", "--name", "me", "--settle", "0", *more)


@pytest.fixture
def version(ctl, new_mount, zk):
    """Creates a group with the reports of MANY other hosts, which are all reloading. Returns the version that they report."""
    zk.create("/conf", b"value")
    assert follow(ctl, new_mount("first"), "--once", "--", "true").popen.wait() == 0
    wait_for("the follower has left", lambda: not zk.get_children("/group/hosts"))
    found = re.search(r"^version (.*)", zk.get("/group/turns/1")[0].decode(), re.M)[1]
    for number in range(1, MANY + 1):
        zk.create(f"/group/hosts/h{number}", report("running", f"h{number}", found), ephemeral=True)
    return found


@pytest.fixture
def busy_turns(new_mount, version):
    """Lets each of the other hosts hold a turn."""
    mount = new_mount("others")
    with contextlib.ExitStack() as stack:
        for number in range(1, MANY + 1):
            mount.write(f"group/turns/{number}", report("running", f"h{number}", version))
            fcntl.flock(stack.enter_context(open(mount / f"group/turns/{number}")), fcntl.LOCK_EX)
        yield


def reports_read(tap):
    return {asked.path for asked in tap.asked if (asked.path or "").startswith("/group/hosts/h")}


@pytest.mark.parametrize("server_kind", ["zkserver"])
@pytest.mark.parametrize("options", [[], ["allow_other"], ["posix"]], ids="".join)
def test_host_that_joins_reads_no_report(ctl, new_mount, tap, version, options):
    await_log(follow(ctl, new_mount(hosts=tap.hosts, options=options), "--", "true"), "applied")
    assert reports_read(tap) == set()


@pytest.mark.parametrize("server_kind", ["zkserver"])
def test_busy_turns_cost_two_attempts_to_lock_and_a_failure_reads_one_report(ctl, new_mount, tap, zk, busy_turns):
    """An attempt is a write. Without the first, a lagging server could hide a free turn, and without the second, a failure."""
    await_log(follow(ctl, new_mount(hosts=tap.hosts), "--parallel", MANY + 1, "--", "false"), "failed")
    assert b"state failed" in zk.get(f"/group/turns/{MANY + 1}")[0]
    attempts = sum(zk.exists(f"/group/turns/.zklock.{number}").cversion // 2 for number in range(1, MANY + 1))
    assert attempts == 2
    assert len(reports_read(tap)) == 1


@pytest.mark.parametrize("server_kind", ["zkserver"])
def test_abandoned_turn_among_busy_turns_stops_the_host(ctl, new_mount, zk, busy_turns, version):
    zk.create("/group/turns/99", report("running", "dead", version))
    await_log(follow(ctl, new_mount(), "--parallel", MANY + 1, "--", "true"), "held: dead did not finish its turn")


@pytest.mark.parametrize("server_kind", ["zkserver"])
def test_record_that_another_host_has_erased_is_not_locked(ctl, new_mount, zk, version):
    """The follower waits for one of several outdated turns, and their holders erase all of them meanwhile."""
    locks = [zk.Lock(f"/group/turns/.zklock.{number}") for number in range(2, 6)]
    for number, lock in enumerate(locks, 2):
        zk.create(f"/group/turns/{number}", report("failed", f"h{number}", "older"))
        lock.acquire()
    follower = follow(ctl, new_mount(), "--", "true")
    (awaited,) = wait_for("the follower waits", lambda: [lock for lock in locks if len(zk.get_children(lock.path)) == 2])
    for number in range(2, 6):
        zk.set(f"/group/turns/{number}", report("pending", f"h{number}", version))
    awaited.release()
    await_log(follower, "applied")


@pytest.mark.parametrize("server_kind", ["zkserver"])
def test_as_many_hosts_as_turns_reload_at_once(bench, ctl, new_mount, zk):
    zk.create("/conf", b"value")
    for number in range(FEW):
        mount = new_mount(f"h{number}")
        reload = ["--", "sh", "-c", "echo reloading >>reloads; until [ -e go ]; do sleep 0.05; done"]
        ctl.start("follow", mount / "conf", "--group", mount / "group", "--name", f"h{number}", "--parallel", FEW, *reload)
    ctl.await_lines("reloads", ["reloading"] * FEW)
    bench.path("go").touch()


@pytest.mark.parametrize("server_kind", ["zkserver"])
def test_joining_raises_no_event_beside_the_group(ctl, new_mount, version):
    """A script that runs `follow --once` after each event in the source's directory would never come to rest."""
    mount = new_mount()
    watcher = mount.watch("")
    assert follow(ctl, mount, "--once", "--to", "installed").popen.wait() == 0
    watcher.flush()
    assert watcher.of("group", "ATTRIB") == []
