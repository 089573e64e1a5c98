# SPDX-License-Identifier: Apache-2.0
"""A mount uses a learned member only if that belongs to its own ensemble."""
import signal

import pytest
from kazoo.security import make_digest_acl

from harness.bench import BROKEN_LINE
from harness.ensemble import freeze
from harness.members import Changing
from harness.mounts import Mount
from harness.takeover import PATIENT, replace
from harness.tap import Tap
from harness.waiting import wait_for

pytestmark = pytest.mark.threads


@pytest.fixture
def member(bench):
    """The only member of an ensemble. /zookeeper/config has its client port."""
    bench.expect_log(BROKEN_LINE, r" WARN +zkc ")
    ensemble = Changing(bench, ["zkserver"], standaloneEnabled="false", maxSessionTimeout=600_000)
    yield ensemble.start().servers[0]
    ensemble.close()


@pytest.fixture
def tap(bench, member):
    """The mount's only given address."""
    tap = Tap(bench, member.port)
    yield tap
    tap.close()


def start_mount(bench, hosts, *options):
    mount = Mount(bench, hosts, options=["session_timeout=600", *options]).start()
    wait_for("the member is learned", lambda: "members of the ensemble" in mount.process.log())
    return mount


def serve_from(member, data):
    member.close_clients()
    member.stop()
    data.mkdir(exist_ok=True)
    (data / "myid").write_text("1\n")
    member.settings["dataDir"] = data
    member.write_config()
    member.start()


@pytest.mark.parametrize("paths", [["/owner"], []], ids=["same-paths", "empty-tree"])
def test_other_ensemble_at_a_learned_address_is_not_joined(bench, member, tap, paths):
    def fill(value):
        client = member.client()
        for path in paths:
            client.create(path, value)
        return client

    serve_from(member, bench.path("other"))
    other = fill(b"other")
    for _ in range(20):  # a server that is behind the mount refuses it anyway
        other.set("/", b"")
    serve_from(member, member.data)
    fill(b"own")
    mount = start_mount(bench, tap.hosts)
    assert [mount.read(path[1:]) for path in paths] == [b"own"] * len(paths)
    session = mount.session_id()

    freeze(mount)
    tap.cut()
    serve_from(member, bench.path("other"))
    mount.process.signal(signal.SIGCONT)
    wait_for("it is turned down", lambda: "may belong to another ensemble" in mount.process.log())
    assert mount.session()["server"] == "-"

    serve_from(member, member.data)
    mount.write("new", b"v")
    assert mount.session_id() == session
    assert member.client().get("/new")[0] == b"v"
    assert mount.unmount() == 0


def test_member_is_recognized_by_the_session_when_the_known_znodes_are_gone(bench, member, tap):
    client = member.client()
    client.create("/old", b"v")
    mount = start_mount(bench, tap.hosts)
    assert mount.read("old") == b"v"
    session = mount.session_id()
    tap.lose_answers()
    client.delete("/old")
    tap.cut()
    mount.write("new", b"v")
    assert mount.session_id() == session
    assert mount.unmount() == 0


def test_member_is_recognized_by_a_private_chroot_after_an_expiry(bench, member, tap):
    acl = [make_digest_acl("user", "secret", all=True)]
    member.client().create("/app", acl=acl)
    auth_file = bench.path("auth")
    auth_file.write_text("digest:user:secret\n")
    auth_file.chmod(0o600)
    mount = start_mount(bench, f"{tap.hosts}/app", f"auth_file={auth_file}", "session_timeout=1", "timeout=100")
    mount.write("f", b"v")
    session = mount.session_id()

    freeze(mount)
    tap.cut()
    wait_for("the session expires", lambda: f"{session:#x}" not in member.four_letter("dump"))
    mount.process.signal(signal.SIGCONT)
    wait_for("it has a new session", lambda: mount.session_id() != session)
    assert mount.session()["server"] == member.hosts
    assert mount.unmount() == 0


@pytest.mark.parametrize("how", ["kill", "reload"])
def test_successor_inherits_the_learned_members(bench, member, tap, how):
    mount = start_mount(bench, tap.hosts, *PATIENT)
    session = mount.session_id()
    tap.cut()
    mount.write("before", b"v")
    replace(mount, how)
    mount.write("after", b"v")
    assert mount.session_id() == session
    mount.close()


def test_successor_recognizes_a_member_after_an_expiry(bench, member, tap):
    mount = start_mount(bench, tap.hosts, *PATIENT, "session_timeout=1", "timeout=100")
    mount.write("f", b"v")
    mount.sync()
    session = mount.session_id()

    def expire():
        tap.cut()
        wait_for("the session expires", lambda: f"{session:#x}" not in member.four_letter("dump"))

    replace(mount, "kill", meanwhile=expire)
    wait_for("it is connected", lambda: mount.session()["server"] == member.hosts)
    mount.close()
