# SPDX-License-Identifier: Apache-2.0
"""Servers that come back with new addresses under their old names: each has a host of its own, and
they all read the same private /etc/hosts, or ask the same name server."""
import time

import pytest

from harness.name_server import NameServer
from harness.names import Names, until_serving
from harness.waiting import wait_for

NOBODY = "10.73.0.200"


@pytest.fixture
def new_names(bench, new_network):
    made = []

    def make(kinds):
        hosts = [f"{side}{sid}" for sid in range(1, len(kinds) + 1) for side in "ab"]
        made.append(Names(bench, new_network(hosts), kinds))
        return made[-1]

    yield make
    for names in made:
        names.ensemble.close()


def start(servers):
    for server in servers:
        server.start(wait=False)


MIX = ("zkserver", "apache", "zkserver")


@pytest.mark.parametrize("kinds", [("zkserver",) * 3, MIX], ids=["ours", "with one of Apache's"])
@pytest.mark.threads
def test_addresses_change_one_by_one(new_names, kinds):
    names = new_names(kinds)
    ensemble = names.ensemble
    names.make_known(ensemble.servers)
    ensemble.start()
    client = ensemble.client()
    client.create("/a", b"")
    client.stop()
    for server in [*ensemble.followers(), ensemble.leader()]:
        server.stop()
        names.move(server)
        names.make_known([server])
        server.start(wait=False)
        until_serving(ensemble.servers)
    assert "/a" in ensemble.assert_equal_trees()


def test_names_with_addresses_of_both_kinds(new_names, server_kind):
    """A JVM takes the IPv4 address of such a name, to listen and to connect."""
    names = new_names(("zkserver", server_kind, "zkserver"))
    names.add_ipv6()
    names.make_known(names.ensemble.servers)
    names.ensemble.start()
    names.ensemble.assert_equal_trees()


# It does not wait for its own name, and tries the others all the time.
EAGER = [
    "-Dorg.slf4j.simpleLogger.showDateTime=true",
    "-Dorg.slf4j.simpleLogger.dateTimeFormat=HH:mm:ss.SSS",
    "-Dzookeeper.electionPortBindRetry=0",
    "-Dzookeeper.fastleader.maxNotificationInterval=200",
]


@pytest.mark.parametrize("third", ["zkserver", "apache"], ids=["ours", "one of Apache's"])
@pytest.mark.slow
def test_all_addresses_change_at_once(new_names, third):
    """First one name stands for an address where nobody is, and the others for none, for long
    enough that every server of ours has become slow at repeating its vote; then a majority is right,
    which are ours, and then the third is. That one would win each election, and Apache's asks for it
    at once, but nobody could follow it yet."""
    names = new_names(("zkserver", "zkserver", third))
    ensemble = names.ensemble
    *majority, last = ensemble.servers
    last.jvm = [*last.jvm, *EAGER]
    names.make_known(ensemble.servers)
    ensemble.start()
    ensemble.close()
    for server in ensemble.servers:
        names.move(server)
    names.set_known({"zk1": NOBODY})
    start(ensemble.servers)
    time.sleep(5)
    if third == "apache":
        wait_for("it looks, too", lambda: "New election" in last.process.log())
    names.make_known(majority)
    until_serving(majority)
    names.make_known([last])
    until_serving([last])
    ensemble.assert_equal_trees()


@pytest.mark.threads
def test_a_name_server_that_falls_silent(new_names):
    """The server overrides the resolver's timeouts, with which a lookup would outlast the test."""
    names = new_names(("zkserver",) * 3)  # none of them is in /etc/hosts
    names.resolver.write_text(f"nameserver {names.name_server}\noptions timeout:30 attempts:5\n")
    servers = names.ensemble.servers
    known = {f"zk{server.sid}": server.host.address for server in servers}
    name_server = NameServer(names.name_server, known)
    try:
        name_server.is_silent = True
        start(servers)
        for server in servers:
            wait_for("a lookup times out", lambda s=server: "Temporary failure in name" in s.process.log())
        name_server.is_silent = False
        until_serving(servers)
    finally:
        names.ensemble.close()
        name_server.close()


@pytest.mark.apache
def test_a_majority_that_needs_one_of_apaches(new_names):
    """Both have looked for a while under names that lead nowhere; the third server never comes.
    With a larger sid Apache's would have to lead, and could not before it is started again."""
    names = new_names(("apache", "zkserver", "zkserver"))
    servers = names.ensemble.servers[:2]
    theirs = servers[0]
    theirs.jvm = [*theirs.jvm, *EAGER]
    name_server = NameServer(names.name_server, {})
    try:
        names.set_known({"zk1": NOBODY, "zk2": NOBODY})
        start(servers)
        wait_for("it looks", lambda: "New election" in theirs.process.log())
        time.sleep(3)
        names.make_known(servers)
        until_serving(servers)
    finally:
        names.ensemble.close()
        name_server.close()


@pytest.mark.slow
def test_who_finds_no_leader_says_whom_it_misses(new_names):
    names = new_names(("zkserver",) * 4)
    server, _, stopped, deaf = names.ensemble.servers
    name_server = NameServer(names.name_server, {})
    try:
        names.make_known([server, stopped, deaf])
        deaf.host.filter(f"add element inet faults deaf_to {{ {server.host.address} }}\n")
        start([server])
        why = {2: "Name or service not known", 3: "Connection refused", 4: "no answer in time"}
        ports = {sid: server.settings[f"server.{sid}"].split(":")[2] for sid in why}
        missing = ", ".join(f"server.{sid} at zk{sid}:{ports[sid]} ({why[sid]})" for sid in why)
        told = f" s, no connection with {missing}\n"
        wait_for("its log names them", lambda: told in server.process.log())
    finally:
        names.ensemble.close()
        name_server.close()
