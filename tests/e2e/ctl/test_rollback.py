# SPDX-License-Identifier: Apache-2.0
"""A rollback without --tolerate in a group with a sick host. unit/ctl/test_tolerance.c simulates the orders of the turns."""
import signal

import pytest
from kazoo.security import make_acl, make_digest_acl_credential

from harness.ctl import await_log
from harness.publishing import Group, make
from harness.waiting import wait_for

HEALTHY = "h1", "h2", "h3"
RESTORED = "the previous value is restored"


@pytest.fixture
def server_kind():
    return "zkserver"


def reports(zk, name):
    return zk.get(f"/rollout/hosts/{name}")[0].decode()


def reject_and_hold(group, zk, source=None):
    """Publishes a value that the healthy hosts apply before h0 fails it, and lets h0 fail the restored value first. Returns the
    publisher. The healthy hosts wait in their checks until the caller removes their mark."""
    if source is None:
        source = group.ctl.bench.path("value")
        source.write_text("v2\n")
    group.mark("waits", "h0")
    group.mark("sick", "h0")
    publisher = group.ctl.start(*group.words(source))
    await_log(publisher, " applied", len(HEALTHY))
    rejected = reports(zk, "h1").splitlines()[2]
    group.mark("waits", *HEALTHY)
    group.unmark("waits", "h0")
    await_log(publisher, RESTORED)
    wait_for("h0 has failed again", lambda: "state failed" in (report := reports(zk, "h0")) and rejected not in report)
    return publisher


def test_rollback_goes_past_a_host_that_stays_stuck(ctl, mount, zk):
    group = Group(ctl, mount).start(4)
    for _ in "first", "second":
        publisher = reject_and_hold(group, zk)
        group.unmark("waits", *HEALTHY)
        assert (publisher.wait(), group.having("v2")) == (1, 0), publisher.log()
        assert publisher.log().endswith("only 3 of 4 hosts have applied the previous value\n") and "held" not in publisher.log()
    assert not zk.exists("/rollout/tolerated")


@pytest.mark.slow
def test_rollback_of_a_directory_goes_past_a_stuck_host(bench, ctl, mount, zk):
    group = Group(ctl, mount, first=make(bench, "one", {"main": b"1"})).start(4)
    publisher = reject_and_hold(group, zk, make(bench, "two", {"main": b"2"}))
    group.unmark("waits", *HEALTHY)
    assert publisher.wait() == 1 and [ctl.lines(f"{name}/main") for name in HEALTHY] == [["1"]] * 3


@pytest.mark.slow
@pytest.mark.parametrize("remedy", ["--tolerate", "--retry"])
def test_rollback_stops_at_a_second_sick_host_and_names_the_remedies(ctl, mount, zk, remedy):
    group = Group(ctl, mount).start(4)
    publisher = reject_and_hold(group, zk)
    group.mark("sick", "h1")
    group.unmark("waits", "h1")
    await_log(publisher, "h1 failed")
    group.unmark("waits", "h2", "h3")
    assert (publisher.wait(), group.having("v2")) == (1, 3) and remedy in publisher.log()
    assert publisher.log().endswith("only 0 of 4 hosts have applied the previous value\n")
    group.unmark("sick", "h0")
    group.followers["h0"].signal(signal.SIGHUP)
    wait_for("h0 is no longer sick", lambda: "state held" in reports(zk, "h0"))
    if remedy == "--retry":
        group.followers["h1"].terminate()
        wait_for("h1 has left", lambda: "h1" not in zk.get_children("/rollout/hosts"))
    status = 3 if remedy == "--retry" else 0
    assert group.publish("v1", remedy, *[1] * (remedy == "--tolerate")).returncode == status and group.having("v1") == 3


@pytest.mark.slow
def test_previous_value_that_was_held_is_tried_on_one_host(ctl, mount, zk):
    group = Group(ctl, mount).start(4)
    group.mark("waits", *HEALTHY)
    group.set("bad")
    wait_for("h0 has failed", lambda: b"state failed" in group.turn(zk))
    group.unmark("waits", *HEALTHY)
    assert ctl.run("wait", *group.common).stdout.count(" held: ") == 3
    publisher = reject_and_hold(group, zk)
    group.unmark("waits", *HEALTHY)
    assert (publisher.wait(), group.ran("bad")) == (1, 1)


@pytest.mark.slow
def test_publisher_that_may_not_write_the_turn_files_ends_the_rollback(ctl, mount, new_mount, zk):
    group = Group(ctl, mount, followed=[log_in(ctl.bench, new_mount, "hosts")]).start(4)
    zk.set_acls("/rollout/turns/1", [make_acl("world", "anyone", read=True), make_acl("digest", credential("hosts"), all=True)])
    publisher = reject_and_hold(group, zk)
    group.unmark("waits", *HEALTHY)
    assert (publisher.wait(), group.having("v2"), zk.get("/conf")[0]) == (1, 3, b"v1\n") and "cannot end a hold" in publisher.log()


@pytest.mark.slow
def test_publisher_with_a_private_acl_leaves_the_turns_usable(ctl, mount, new_mount, zk):
    """The queue of a turn's lock gets the ACL of the mount that creates it."""
    group = Group(ctl, mount).start(4)
    group.mount = log_in(ctl.bench, new_mount, "operator", "acl=auth::cdrwa")
    publisher = reject_and_hold(group, zk)
    group.unmark("waits", *HEALTHY)
    assert (publisher.wait(), group.having("v2")) == (1, 0), publisher.log()


def credential(name):
    return make_digest_acl_credential(name, "pw")


def log_in(bench, new_mount, name, *options):
    file = bench.path(f"{name}.auth")
    file.write_text(f"digest:{name}:pw\n")
    file.chmod(0o600)
    return new_mount(name, options=[f"auth_file={file}", *options])
