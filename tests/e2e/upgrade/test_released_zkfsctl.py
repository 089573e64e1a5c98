# SPDX-License-Identifier: Apache-2.0
"""A group and a queue with hosts of the last release among them."""
import contextlib
import re

import pytest

from harness.bench import BIN, DROPPED_SAVE
from harness.ctl import Ctl
from harness.releases import released_program


@pytest.fixture
def server_kind():
    return "zkserver"


@pytest.fixture
def hosts(new_mount):
    """The zkfsctl and the mount of each host, by name."""
    old = released_program("zkfs").parent
    programs = {"old1": old, "new1": BIN, "old2": old, "new2": BIN}
    return {name: (folder / "zkfsctl", new_mount(name, program=folder / "zkfs")) for name, folder in programs.items()}


@pytest.fixture
def ctl(bench, hosts):
    with contextlib.closing(Ctl(bench)) as made:
        yield made


def test_group_takes_turns_and_obeys_a_hold_of_either_release(bench, ctl, hosts):
    def roll_out(publisher, text):
        program, mount = hosts[publisher]
        mount.write("conf", text.encode())
        said = bench.run([program, "wait", mount / "conf", "--group", mount / "group", "--hosts", 4], check=False).stdout
        return dict(re.findall(r"^(\w+) (\w+)", said, re.M))

    for name, (program, mount) in hosts.items():
        # The check gives the first turn to the host that a bad version names.
        ctl.start(
            "follow", mount / "conf", "--to", f"{name}.conf", "--group", mount / "group", "--name", name, "--settle", 0,
            "--check", f'v=$(cat); until [ $v = good ] || [ $v = {name} ] || [ -e tried.$v ]; do sleep 0.02; done',
            "--verify", "grep -q good", "--", "sh", "-c", "mkdir turn && touch tried.$(cat) && sleep 0.1 && rmdir turn",
            program=program,
        )
    for first, publisher in ("old1", "new2"), ("new1", "old2"):
        assert roll_out(publisher, "good") == dict.fromkeys(hosts, "applied")
        assert roll_out(publisher, first) == {**dict.fromkeys(hosts, "held"), first: "failed"}
        assert [ctl.lines(f"{name}.conf") for name in hosts] == [["good"]] * 4


@pytest.mark.own_server(enforceQuota="true")
def test_full_queue_delivers_each_item_once(bench, ctl, hosts, server, zk):
    bench.expect_log(DROPPED_SAVE)
    zk.create("/q", None)
    bench.run([BIN / "zkcli", "-server", server.hosts, "setquota", "-N", 40, "/q"])
    accepted = []
    for number in range(10):
        for name, (program, mount) in hosts.items():
            if bench.run([program, "enqueue", mount / "q"], stdin=f"{name}-{number}\n", check=False).returncode == 0:
                accepted.append(f"{name}-{number}")
    # The queue itself and a consumer's room count too.
    assert len(accepted) == 35
    for name, (program, mount) in hosts.items():
        ctl.start("consume", mount / "q", "--until-empty", "--", "sh", "-c", f"cat >>{name}.items; sleep 0.2", program=program)
    assert [consumer.wait() for consumer in ctl.started] == [0] * 4
    assert sorted(item for name in hosts for item in ctl.lines(f"{name}.items")) == sorted(accepted)
