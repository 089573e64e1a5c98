# SPDX-License-Identifier: Apache-2.0
"""zkfsctl publish --tolerate, which goes on past a few sick hosts."""
import re
import signal

import pytest
from kazoo.security import make_digest_acl_credential

from harness.bench import BROKEN_LINE
from harness.mounts import Mount
from harness.publishing import Group, make
from harness.waiting import wait_for

LOST_SESSION = r" WARN +(lock|control|zkc) "


def sick_in(done):
    return sorted(set(re.findall(r"^h\d+ (?:refused|failed)", done.stdout, re.M)))


def play_good_and_bad_version(group):
    group.mark("sick", "h0")
    good = group.publish("v2", "--tolerate", 1)
    assert (good.returncode, sick_in(good), group.having("v2")) == (0, ["h0 failed"], 4), good.stderr
    assert "4 of 5 hosts have applied" in good.stderr and "held" not in good.stdout
    group.unmark("sick", "h0")
    bad = group.publish("bad", "--tolerate", 1)
    assert (bad.returncode, group.ran("bad"), group.having("bad")) == (1, 2, 0), bad.stderr


def test_good_version_passes_a_sick_host_and_bad_version_stops_early(ctl, mount, zk):
    group = Group(ctl, mount).start(5)
    play_good_and_bad_version(group)
    assert zk.get("/conf")[0] == b"v2\n" and zk.get_children("/rollout/tolerated") == []
    plain = group.publish("bad again")
    assert (plain.returncode, group.ran("bad again"), plain.stdout.count(" held: ")) == (1, 1, 4), "a tolerance belongs to one command"


@pytest.mark.slow
def test_tolerance_on_an_ensemble(bench, ctl, new_ensemble):
    ensemble = new_ensemble(["zkserver"] * 3).start()
    mounts = [Mount(bench, server.hosts, f"mnt{n}").start() for n, server in enumerate(ensemble.servers)]
    try:
        play_good_and_bad_version(Group(ctl, mounts[0], followed=mounts[1:]).start(5))
    finally:
        ctl.close()
        for mount in mounts:
            mount.close()


def test_directory_passes_a_refusing_host_and_is_restored_after_two(bench, ctl, mount, zk):
    group = Group(ctl, mount, first=make(bench, "one", {"main": b"1"})).start(3)
    group.mark("refuses", "h0")
    done = group.publish(make(bench, "two", {"main": b"2"}), "--tolerate", 5)
    assert (done.returncode, sick_in(done)) == (0, ["h0 refused"]), done.stderr
    group.mark("sick", "h1")
    assert group.publish(make(bench, "three", {"main": b"3"}), "--tolerate", 5).returncode == 1, "a version needs more than half"
    assert zk.get("/conf/main")[0] == bench.path("h2/main").read_bytes() == b"2"


def test_hung_reload_and_sick_host_do_not_stop_the_others(bench, ctl, mount):
    group = Group(ctl, mount).start(5, "--parallel", 8)
    others = "h2", "h3", "h4"
    group.mark("waits", "h1", *others)
    group.mark("hangs", "h0")
    group.mark("sick", "h1")
    bench.path("value").write_text("v2\n")
    publisher = ctl.start(*group.words("value"), "--tolerate", 2)
    wait_for("the first host reloads", lambda: group.ran("v2") == 1)
    group.unmark("waits", "h1")
    wait_for("the second host has failed", lambda: "h1 failed" in publisher.log())
    group.unmark("waits", *others)
    wait_for("the others have the value", lambda: all(f"{name} applied" in publisher.log() for name in others))
    group.unmark("hangs", "h0")
    assert publisher.wait() == 0


def test_note_of_an_interrupted_rollout_does_not_count_when_the_value_returns(bench, ctl, mount, zk):
    group = Group(ctl, mount).start(3)
    group.mark("waits", "h1", "h2")
    group.mark("sick", "h0")
    bench.path("value").write_text("v2\n")
    publisher = ctl.start(*group.words("value"), "--tolerate", 1)
    wait_for("the hold has ended", lambda: b"state refused" in group.turn(zk))
    publisher.signal(signal.SIGKILL)
    publisher.wait()
    group.unmark("sick", "h0")
    group.unmark("waits", "h1", "h2")
    assert group.publish("v3").returncode == 0
    group.mark("refuses", "h1")
    assert group.publish("v2", "--tolerate", 1).returncode == 0


def test_note_leaves_out_what_the_host_has_reported(bench, ctl, mount, zk):
    """A script's output can be secret, and the note gets the publisher's ACL."""
    group = Group(ctl, mount).start(3)
    group.mark("waits", "h1", "h2")
    group.mark("sick", "h0")
    bench.path("value").write_text("v2\n")
    publisher = ctl.start(*group.words("value"), "--tolerate", 1)
    wait_for("the hold has ended", lambda: b"state refused" in group.turn(zk))
    header, _, message = zk.get("/rollout/tolerated/h0")[0].partition(b"\n\n")
    assert b"state failed" in header and message == b"" and b"verify exited" in group.turn(zk)
    group.unmark("waits", "h1", "h2")
    assert publisher.wait() == 0


def test_tolerance_needs_a_group(ctl, mount):
    done = ctl.run("publish", "-", mount / "conf", "--tolerate", 1, stdin="x")
    assert done.returncode == 2 and "--tolerate needs --group" in done.stderr


def test_failure_counts_after_its_host_and_the_publisher_are_killed(bench, ctl, mount, zk):
    group = Group(ctl, mount).start(5)
    others = "h1", "h2", "h3", "h4"
    group.mark("waits", *others)
    bench.path("value").write_text("bad\n")
    publisher = ctl.start(*group.words("value"), "--tolerate", 1)
    wait_for("the hold has ended", lambda: b"state refused" in group.turn(zk))
    for process in publisher, group.followers["h0"]:
        process.signal(signal.SIGKILL)
        process.wait()
    wait_for("the host has left", lambda: "h0" not in zk.get_children("/rollout/hosts"))
    group.unmark("waits", *others)
    done = group.publish("bad", "--tolerate", 1)
    assert (done.returncode, group.ran("bad"), zk.get("/conf")[0]) == (1, 2, b"v1\n") and "h0 failed: it has left" in done.stdout


def test_host_that_dies_in_its_turn_is_printed_once(bench, ctl, mount):
    group = Group(ctl, mount).start(3)
    group.mark("waits", "h1", "h2")
    group.mark("hangs", "h0")
    bench.path("value").write_text("v2\n")
    publisher = ctl.start(*group.words("value"), "--tolerate", 1)
    wait_for("the first host reloads", lambda: group.ran("v2") == 1)
    group.followers["h0"].signal(signal.SIGKILL)
    group.followers["h0"].wait()
    group.unmark("hangs", "h0")
    group.unmark("waits", "h1", "h2")
    assert publisher.wait() == 0 and publisher.log().count("h0 failed") == 1, publisher.log()


@pytest.mark.slow
@pytest.mark.own_server(tickTime=500, maxSessionTimeout=60000)
def test_host_whose_session_expires_in_its_turn_is_tolerated(bench, ctl, new_mount, tap):
    bench.expect_log(BROKEN_LINE, LOST_SESSION)
    direct = new_mount(options=["session_timeout=60"])
    cut = new_mount("cut", hosts=tap.hosts, options=["session_timeout=4"])
    group = Group(ctl, direct, followed=[cut, direct, direct]).start(3)
    group.mark("waits", "h1", "h2")
    group.mark("hangs", "h0")
    bench.path("value").write_text("v2\n")
    publisher = ctl.start(*group.words("value"), "--tolerate", 1)
    wait_for("the first host reloads", lambda: group.ran("v2") == 1)
    tap.cut()
    group.unmark("waits", "h1", "h2")
    assert publisher.wait() == 0 and "2 of 3 hosts have applied" in publisher.log(), publisher.log()
    tap.mend()
    group.unmark("hangs", "h0")
    group.await_hosts(3)


def test_publisher_with_its_own_login_needs_to_write_the_turn_files(bench, ctl, new_mount, zk):
    def log_in(name):
        bench.path(f"{name}.auth").write_text(f"digest:{name}:pw\n")
        bench.path(f"{name}.auth").chmod(0o600)
        return f"auth_file={bench.path(name + '.auth')}"

    operator, hosts = (f"digest:{make_digest_acl_credential(name, 'pw')}" for name in ("operator", "hosts"))
    own = new_mount("own", options=[log_in("operator"), f"acl={operator}:cdrwa", f"acl={hosts}:r"])
    followed = new_mount("followed", options=[log_in("hosts"), f"acl={operator}:cdrwa", f"acl={hosts}:cdrw"])
    group = Group(ctl, own, followed=[followed]).start(5)
    play_good_and_bad_version(group)
    bench.run(["setfattr", "-n", "user.zk.acl", "-v", f"{operator}:r\n{hosts}:cdrw", own / "rollout/turns/1"])
    group.mark("sick", "h0")
    group.mark("waits", "h1", "h2", "h3", "h4")
    bench.path("value").write_text("v3\n")
    publisher = ctl.start(*group.words("value"), "--tolerate", 1)
    wait_for(publisher.log, lambda: "previous value is restored" in publisher.log())
    group.unmark("waits", "h1", "h2", "h3", "h4")
    assert publisher.wait() == 1 and "cannot end a hold" in publisher.log() and own.read("conf") == b"v2\n"
