# SPDX-License-Identifier: Apache-2.0
"""A group remembers its hosts in GROUP/members, and names those that are absent."""
import contextlib
import os
import re
import signal
import sqlite3
import time

import pytest
from kazoo.security import OPEN_ACL_UNSAFE, make_acl

from harness.ctl import await_log
from harness.publishing import Group, states_of
from harness.waiting import wait_for

TIME = r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ"
READ_ONLY = [make_acl("world", "anyone", read=True, admin=True)]


@pytest.fixture
def group(ctl, mount):
    return Group(ctl, mount)


def stop(group, *names):
    for name in names:
        group.followers[name].terminate()
    wait_for("they have left", lambda: not set(names) & set(os.listdir(group.mount / "rollout/hosts")))


def wait(group, *options):
    return group.ctl.run("wait", *group.common, *options)


def members_of(zk):
    return sorted(zk.get_children("/rollout/members"))


def since_of(zk, name):
    return int(re.search(rb"^since (\d+)$", zk.get(f"/rollout/members/{name}")[0], re.M)[1])


@pytest.mark.apache_old
def test_rollout_that_misses_a_host_names_it_and_stays(group, zk):
    before = int(time.time())
    stop(group.start(2), "h0")
    assert before <= since_of(zk, "h0") <= time.time()
    since = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(since_of(zk, "h0")))
    for done in group.publish("v2"), wait(group):
        assert (done.returncode, done.stdout) == (3, f"h1 applied\nh0 absent: lacks this version, and has had its own since {since}\n")
        assert f"removing its file from {group.mount.path}/rollout/members" in done.stderr
    assert (zk.get("/conf")[0], group.having("v2"), states_of(zk)[-1]) == (b"v2\n", 1, "applied")
    group.start(1).await_hosts(2)
    assert wait(group).returncode == 0 and group.having("v2") == 2


def test_absent_host_with_the_value_is_named_but_fails_nothing_even_after_a_retry(group):
    stop(group.start(2), "h0")
    for done in group.publish("v1"), wait(group, "--retry"):
        assert done.returncode == 0 and re.fullmatch(f"h1 applied\nh0 absent: has had this version since {TIME}\n", done.stdout)


def test_hosts_and_tolerate_accept_absent_hosts(group):
    stop(group.start(5), "h0", "h1")
    assert group.publish("v2", "--hosts", 3).returncode == wait(group, "--hosts", 3).returncode == 0
    assert [group.publish("v2", "--tolerate", limit).returncode for limit in (1, 2)] == [3, 0]
    group.mark("refuses", "h2")
    assert group.publish("v3", "--tolerate", 9).returncode == 3 and group.having("v3") == 2


def test_absent_host_does_not_disturb_a_rollback(group, zk):
    stop(group.start(2), "h0")
    done = group.publish("bad")
    assert (done.returncode, done.stdout.count("h0 absent"), zk.get("/conf")[0]) == (1, 1, b"v1\n")


def test_host_that_dies_during_a_reload_is_not_taken_to_have_the_restored_value(group, zk):
    group.start(2).mark("waits", "h1")
    group.mark("hangs", "h0")
    group.set("v2")
    wait_for("it reloads", lambda: group.ran("v2"))
    group.followers["h0"].kill9()
    group.unmark("hangs", "h0")
    group.set("v1")
    group.unmark("waits", "h1")
    wait_for("it has left", lambda: os.listdir(group.mount / "rollout/hosts") == ["h1"])
    done = wait(group)
    assert done.returncode == 3 and "h0 absent: may have any version, because it left during a reload" in done.stdout


def test_host_whose_file_was_changed_is_not_taken_to_have_the_value(bench, group):
    group.start(2)
    bench.path("h0").write_text("edited")
    wait_for("it has noticed", lambda: "h0 failed" in wait(group).stdout)
    stop(group, "h0")
    done = wait(group)
    assert done.returncode == 3 and "h0 absent: may have any version, because it had failed" in done.stdout


@pytest.mark.parametrize("reload", [[], ["--", "true"]], ids=["before-the-service", "timer"])
def test_once_keeps_an_existing_record_true(ctl, group, reload):
    stop(group.start(2), "h0")
    assert group.publish("v2").returncode == 3
    assert ctl.run("follow", *group.common, "--name", "h0", "--to", "h0", "--once", "--settle", 0, *reload).returncode == 0
    wait_for("it has left", lambda: os.listdir(group.mount / "rollout/hosts") == ["h1"])
    assert (wait(group).returncode, group.publish("v1").returncode) == (0, 3)


def test_host_that_becomes_ephemeral_retires_itself(group, zk):
    stop(group.start(1), "h0")
    group.start(1, "--ephemeral")
    assert members_of(zk) == []


def test_record_keeps_the_last_good_version_and_its_time_through_a_restart(group, zk):
    stop(group.start(1), "h0")
    record = re.sub(rb"since \d+", b"since 1000", zk.get("/rollout/members/h0")[0])
    zk.set("/rollout/members/h0", record)
    group.mount.sync()
    group.start(1).mark("refuses", "h0")
    group.set("v2")
    assert wait(group).returncode == 1
    assert zk.get("/rollout/members/h0")[0] == record


@pytest.mark.apache_old
@pytest.mark.parametrize("command", ["rm members/*", "rm -r members"])
def test_rm_retires_exactly_the_absent_hosts(bench, group, zk, command):
    stop(group.start(2), "h0")
    assert group.publish("v2").returncode == 3
    record = zk.get("/rollout/members/h1")[0]
    group.followers["h1"].signal(signal.SIGSTOP)  # or it could refill the directory before rm has removed it
    bench.sh(f"cd {group.mount / 'rollout'}; {command}")
    group.followers["h1"].signal(signal.SIGCONT)
    wait_for("the running host is back", lambda: zk.exists("/rollout/members/h1") and zk.get("/rollout/members/h1")[0] == record)
    assert members_of(zk) == ["h1"] and wait(group).returncode == 0


def test_ephemeral_and_once_leave_no_record(ctl, group, zk):
    stop(group.start(2, "--ephemeral"), "h0")
    assert ctl.run("follow", *group.common, "--name", "timer", "--once", "--settle", 0, "--", "true").returncode == 0
    wait_for("the timer has left", lambda: os.listdir(group.mount / "rollout/hosts") == ["h1"])
    done = group.publish("v2")
    assert (done.returncode, done.stdout, zk.exists("/rollout/members")) == (0, "h1 applied\n", None)
    assert ctl.run("follow", group.mount / "conf", "--ephemeral", "--", "true").returncode == 2


def test_follower_that_may_not_write_its_record_says_so_once_and_goes_on(group, zk):
    zk.ensure_path("/rollout")
    zk.create("/rollout/members", None, acl=READ_ONLY)
    group.mount.sync()
    await_log(group.start(1).followers["h0"], "will not notice if this host is absent")
    assert group.publish("v2").returncode == 0 and members_of(zk) == []
    zk.set_acls("/rollout/members", OPEN_ACL_UNSAFE)
    assert group.publish("v3").returncode == 0 and members_of(zk) == ["h0"]
    assert group.followers["h0"].log().count("will not notice") == 1


def test_roster_that_cannot_be_read_proves_nothing_and_prevents_no_rollback(ctl, new_mount, group, zk):
    group.start(1)
    zk.create("/rollout/members/garbled", b"\x1b[2J")
    zk.create("/rollout/members/new", b"zkfsctl 1\nstate pending\nhost new\n")
    group.mount.sync()
    done = wait(group)
    assert done.returncode == 3
    assert done.stdout == "h0 applied\ngarbled absent: its record cannot be read\nnew absent: has never applied a version\n"
    zk.set_acls("/rollout/members", [make_acl("world", "anyone", admin=True, delete=True)])
    other = Group(ctl, new_mount("other"))
    done = other.publish("v2")
    assert done.returncode == 3 and "cannot look for absent hosts" in done.stderr
    assert other.publish("bad").returncode == 1 and zk.get("/conf")[0] == b"v2\n"
    zk.set_acls("/rollout/members", OPEN_ACL_UNSAFE)


@pytest.mark.parametrize("server_kind", ["zkserver"])
def test_wait_on_a_fresh_mount_costs_two_requests_for_each_host(ctl, new_mount, group, zk):
    stop(group.start(1), "h0")
    report, record = zk.get("/rollout/turns/1")[0], zk.get("/rollout/members/h0")[0]
    transaction = zk.transaction()
    for number in range(1000):
        transaction.create(f"/rollout/hosts/web{number}", report, ephemeral=True)
        transaction.create(f"/rollout/members/web{number}", record)
    transaction.commit()
    fresh = new_mount("fresh", options=["recheck_time=0"])
    done = ctl.run("wait", fresh / "conf", "--group", fresh / "rollout")
    assert (done.returncode, len(done.stdout.splitlines())) == (0, 1001)
    assert fresh.requests() < 2500


def test_disk_cache_leaves_out_the_roster_but_no_other_members(bench, new_mount, group, zk):
    group.start(1)
    zk.create("/club/members/ann", b"1", makepath=True)
    mount = new_mount("cached", options=[f"cache_dir={bench.path('cache')}"])
    wait_for("there is a copy", lambda: mount.session()["cache"] == "current")
    with contextlib.closing(sqlite3.connect(bench.path("cache/tree.db"), timeout=120)) as db:
        assert db.execute("SELECT name FROM znode WHERE parent LIKE '%/members'").fetchall() == [("ann",)]
