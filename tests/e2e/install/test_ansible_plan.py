# SPDX-License-Identifier: Apache-2.0
"""The decisions of the Ansible collection, which are pure functions. tests/ansible runs the playbook itself."""
import collections
import datetime
import itertools
import json
import random
import types
from dataclasses import dataclass, field, replace

import pytest
from cryptography import x509
from cryptography.x509.oid import ExtendedKeyUsageOID as Purpose

from harness.collection import Refusal, certificates, ensemble, logins, server_utils, settings
from harness.pki import DAY, LOCALHOST, Identity, key_usage

Seen, Server = ensemble.Seen, ensemble.Server

THREE = {"1": "zk1", "2": "zk2", "3": "zk3"}


def member(n, role="follower", **changes):
    return replace(Seen(has_data=True, epoch=1, myid=str(n), members=THREE, role=role, is_current=True), **changes)


def decide(*seen, outside=(), has_formed=True):
    servers = [Server(f"zk{n}", str(n), f"zk{n}", n not in outside, each) for n, each in enumerate(seen, 1)]
    return " ".join(f"{name}:{step}" for name, step in ensemble.decide(servers[::-1], has_formed))


def test_the_steps_and_their_order():
    empty = Seen()
    assert decide(empty, empty, empty, has_formed=False) == "zk1:found zk2:found zk3:found"
    assert decide(member(1, absent=("zk3",)), member(2, absent=("zk3",)), empty, has_formed=False) == "zk3:join zk1:keep zk2:keep"
    assert decide(empty, member(2, ""), member(3, ""), outside=[3]) == "zk2:start zk1:join"
    stale = [member(1, "leader", is_current=False), member(2, is_current=False), member(3, is_current=False)]
    assert decide(*stale) == "zk2:restart zk3:restart zk1:restart"
    assert decide(*stale, empty, empty) == "zk4:join zk5:join zk2:restart zk3:restart zk1:restart"
    assert decide(member(1, absent=("zk3",)), member(2, "leader"), None) == "zk1:keep zk2:keep"
    # zk3 has joined its leader just after the run has read it.
    assert decide(member(1), member(2, "leader"), member(3, "", is_running=True)) == "zk3:start zk1:keep zk2:keep"


@pytest.mark.parametrize("cause, seen, options", [
    ("needs all its servers", [Seen(), Seen(), None], {"has_formed": False}),
    ("needs all its servers", [Seen(), Seen(), Seen()], {"has_formed": False, "outside": [2]}),
    ("no majority", [Seen(), Seen(), Seen()], {}),
    ("no majority", [Seen(epoch=1), Seen(), Seen()], {"has_formed": False}),
    ("no majority", [member(1, ""), Seen(), None], {}),
    ("no majority", [None, None, None], {}),
    ("are no majority", [member(n, "", members={**THREE, "4": "zk4"}) for n in (1, 2)] + [Seen(), Seen()], {}),
    ("Add fewer servers", [member(1), member(2), member(3), Seen(), Seen(), Seen()], {}),
    ("needs all servers in the run", [member(1), member(2), member(3), Seen(), None], {}),
    ("a member is serving at zk3", [member(1), member(2, "leader"), Seen()], {}),
    ("a member is serving at zk3", [member(1, absent=("zk1", "zk2", "zk3")), member(2, "leader"), Seen()], {}),
    ("a member is serving at zk3", [member(1), member(2, "leader"), member(3, "")], {}),
    ("has the id 2", [member(2), member(1), member(3)], {}),
    ("The member 3 is old", [member(n, members={**THREE, "3": "old"}) for n in (1, 2)] + [Seen()], {}),
    ("different ensembles", [member(1), member(2), member(3, members={"3": "a", "4": "b"})], {}),
    ("First repair zk3", [member(1, is_current=False, absent=("zk3",)), member(2), None], {}),
    ("First repair zk3", [member(1, is_current=False, absent=("zk3",)), member(2), member(3, "")], {"outside": [3]}),
])
def test_what_is_refused(cause, seen, options):
    with pytest.raises(Refusal, match=cause):
        decide(*seen, **options)


@dataclass
class Host:
    myid: str = ""
    members: dict = field(default_factory=dict)
    epoch: int = 0
    has_data: bool = False
    is_running: bool = False
    is_founder: bool = False  # it is empty, and votes
    version: int = 0


class World:
    """A model of seven hosts. Operators make mistakes, disks are lost, and a run can end after any step."""

    def __init__(self, seed, counts):
        self.random, self.counts = random.Random(seed), counts
        self.hosts = {f"zk{n}": Host() for n in range(1, 8)}
        self.inventory, self.active = dict(THREE), {}
        self.epoch = self.version = 0
        self.has_record = False

    def list_serving(self):
        """Only the servers with data count towards the quorum."""
        running = [name for name in self.active.values() if self.hosts[name].is_running]
        return running if 2 * sum(self.hosts[name].has_data for name in running) > len(self.active) else []

    def settle(self):
        founders = [name for name in self.inventory.values() if self.hosts[name].is_founder and self.hosts[name].is_running]
        if not self.active and 2 * len(founders) > len(self.inventory):
            self.active = dict(self.inventory)
            for name in founders:
                self.hosts[name].has_data = True
        self.epoch += 1
        for name in self.list_serving():
            self.hosts[name] = replace(self.hosts[name], has_data=True, is_founder=False, epoch=self.epoch, members=self.active)

    def disturb(self):
        name, dice = self.random.choice([*self.inventory.values()]), self.random.random()
        if dice < 0.15:
            self.hosts[name] = Host()
        elif dice < 0.3:
            self.hosts[name].is_running = False
        elif dice < 0.6:
            self.version += 1
        elif dice < 0.7 and self.active:
            self.inventory = {n: f"zk{n}" for n in self.random.sample("1234567", self.random.choice([3, 3, 4, 5]))}
        elif dice < 0.75 and self.active:
            self.inventory = dict(zip(self.inventory, self.random.sample([*self.inventory.values()], len(self.inventory))))
        elif self.active:
            self.inventory = dict(self.active)

    def see(self, name):
        host, serving = self.hosts[name], self.list_serving()
        role = "" if name not in serving else "leader" if name == serving[0] else "follower"
        absent = tuple(other for other in self.active.values() if other not in serving) if role else ()
        return Seen(host.has_data, host.epoch, host.myid, host.members, role, absent, host.version == self.version)

    def run(self):
        servers = [
            Server(name, id_, name, self.random.random() < 0.9, self.see(name) if self.random.random() < 0.93 else None)
            for id_, name in self.inventory.items()
        ]
        try:
            turns = ensemble.decide(servers, self.has_record)
        except Refusal:
            self.counts["refusal"] += 1
            return
        assert sorted(name for name, _ in turns) == sorted(server.name for server in servers if server.is_in_run and server.seen)
        assert turns == ensemble.decide(servers[::-1], self.has_record)
        for name, step in turns:
            if self.random.random() < 0.05:
                return
            self.take_turn(name, next(server.id for server in servers if server.name == name), step, turns)
        self.has_record = self.has_record or bool(self.list_serving())
        if self.list_serving() and self.inventory != self.active:
            assert 2 * sum(name in self.active.values() and self.hosts[name].has_data for name in self.inventory.values()) > len(self.inventory)
            self.counts["change"] += 1
            # A quorum of the old members records the new list too.
            for name in self.list_serving():
                self.hosts[name].members = dict(self.inventory)
            self.active = dict(self.inventory)
            self.settle()

    def take_turn(self, name, id_, step, turns):
        self.counts[step] += 1
        host = self.hosts[name]
        if step == "found":
            assert not self.had_history and len(turns) == len(self.inventory), "an empty server votes"
        if step == "join":
            assert 2 * sum(self.hosts[other].has_data for other in self.active.values()) > len(self.active), "the data may be incomplete"
        if step == "restart":
            assert len(self.list_serving()) == len(self.active), "a server stops although another is down"
        # The module server_initialize leaves a server alone that has copied the data since the plan was made.
        if step in ("found", "join") and not host.has_data:
            self.hosts[name] = host = Host(myid=id_, is_founder=step == "found")
        assert host.myid == id_
        host.is_running, host.version = True, self.version
        self.settle()

    def live(self):
        for _ in range(25):
            # An ensemble that has lost every disk before any run has recorded it has never had a client.
            self.had_history = self.has_record or any(host.epoch for host in self.hosts.values())
            if not self.had_history:
                self.inventory, self.active = self.active or self.inventory, {}
            self.run()
            # The playbook writes the record before it gives any client a mount, and operators change the list only later.
            for _ in range(self.random.randrange(3) if self.has_record else 0):
                self.disturb()


def test_no_run_lets_an_empty_server_vote_or_stops_a_majority():
    counts = collections.Counter()
    for seed in range(400):
        try:
            World(seed, counts).live()
        except AssertionError as error:
            raise AssertionError(f"seed {seed}") from error
    assert min(counts[what] for what in ("found", "join", "start", "restart", "keep", "change", "refusal")) > 20, counts


def passwords(old=None, **changes):
    current = {**{login: f"the password of {login}" for login in settings.LOGINS}, **changes}
    return logins.Passwords({login: password for login, password in current.items() if password}, old or {})


def test_a_run_always_has_a_password_that_the_tree_admits():
    first, last = passwords(), passwords(follower="another long password")
    both = passwords({"follower": first.current["follower"]}, follower="another long password")

    def check(wanted, recorded):
        records = {"zk1": recorded.list_fingerprints()}
        logins.check_passwords(wanted, records, ["zk1"], "secrets")
        return logins.is_changing(wanted, records, ["zk1"])

    assert [check(first, first), check(both, first), check(both, both), check(last, both), check(last, last)] == [0, 1, 0, 1, 0]
    for cause, wanted in [("do not admit", last), ("do not admit", passwords(follower=None)), ("other secrets", logins.Passwords({}, {})),
                          ("at least 16", passwords(admin="short")), ("one line", passwords(admin="one long line\nand another"))]:
        with pytest.raises(Refusal, match=cause):
            check(wanted, first)


@pytest.mark.parametrize("cause, pairs", [
    ("outside the source web", [("web/rollout", "web")]),
    ("separate groups", [("rollout", "a"), ("rollout", "b")]),
    ("outside shared", [("shared/rollout", "a")]),
])
def test_groups_stay_apart(cause, pairs):
    with pytest.raises(Refusal, match=cause):
        settings.check_groups([types.SimpleNamespace(group=group, source=source) for group, source in pairs])


@pytest.mark.parametrize("key", [
    "dataLogDir", "zookeeper.skipACL", "DigestAuthenticationProvider.digestAlg", "DigestAuthenticationProvider.enabled",
    "sessionRequireClientSASLAuth", "enforce.auth.enabled", "ssl.server.trustStore.location", "ssl.clientHostnameVerification",
])
def test_settings_that_would_lock_the_hosts_out_are_refused(key):
    host = types.SimpleNamespace(name="zk1", id="1", address="zk1", zoo_cfg={"DigestAuthenticationProvider.superDigest": "super:x"})
    settings.check_server(host)
    host.zoo_cfg[key] = "x"
    with pytest.raises(Refusal, match=f"cannot set {key}"):
        settings.check_server(host)


class Failure(Exception):
    pass


def fail(msg, **_):
    raise Failure(msg)


def make_row(host, role):
    """Returns a row of `zkcli members --json`."""
    return {"server": f"{host}:2281", "role": role, "error": None if role else "not serving"}


def make_module(directory, run_command):
    """Returns a module that runs on zk1."""
    (directory / "myid").write_text("1\n")
    (directory / "version-2").mkdir()
    (directory / "version-2/members").write_text("".join(f"server.{id_}={name}:2888:3888\n" for id_, name in THREE.items()))
    return types.SimpleNamespace(params={"timeout": 30, "data_dir": directory, "log_dir": directory}, run_command=run_command, fail_json=fail)


@pytest.mark.parametrize("rows, absent", [
    ([("zk1", None), ("zk2", "follower"), ("zk3", "read-only")], {"zk1": "not serving", "zk3": "its role is read-only"}),
    ([("zk1", "leader"), ("zk2", "follower"), ("10.0.0.3", None), ("[fd00::3]", None)], {"zk3": "not serving"}),
    ([("zk1", "leader"), ("zk2", "follower"), ("10.0.0.3", "follower"), ("[fd00::3]", None)], {"fd00::3": "not serving"}),
    ([("127.0.1.1", "leader"), ("10.0.0.1", "leader"), ("zk2", "follower"), ("zk3", "follower")], {}),
    ([("zk1", "leader"), ("zk2", "leader"), ("zk3", "follower")], dict.fromkeys(THREE.values(), "the servers have no common leader")),
], ids=["read-only", "two addresses", "serving at one of two addresses", "Debian's 127.0.1.1", "two leaders"])
def test_absent_members_have_the_names_of_their_lines(tmp_path, monkeypatch, rows, absent):
    monkeypatch.setattr(server_utils, "resolve", lambda name: {f"10.0.0.{name[-1]}", f"fd00::{name[-1]}", f"127.0.1.{name[-1]}"})
    output = "\n".join(json.dumps(make_row(*row)) for row in rows)
    assert server_utils.find_absent_members(make_module(tmp_path, lambda _: (1, output, ""))) == absent


@pytest.mark.parametrize("absences, cause", [
    ([[]], ""),
    ([[], ["zk1"]], ""),
    ([[], ["zk2"]], "keep losing their leader"),
    ([["zk1", "zk2"]], "not all members serve"),
])
def test_only_the_other_members_must_be_steady_before_a_restart(tmp_path, monkeypatch, absences, cause):
    """zk1 is about to restart, perhaps to get rid of a setting that makes it lose its leader. The probes cycle through `absences`."""
    monkeypatch.setattr(server_utils, "time", types.SimpleNamespace(monotonic=itertools.count().__next__, sleep=lambda _: None))
    probes = itertools.cycle(absences)

    def run_command(_):
        absent = next(probes)
        rows = [make_row(name, None if name in absent else "follower") for name in THREE.values()]
        return int(bool(absent)), "\n".join(map(json.dumps, rows)), ""

    module = make_module(tmp_path, run_command)
    if cause:
        with pytest.raises(Failure, match=cause):
            server_utils.await_permission_to_stop(module, has_served=True)
    else:
        server_utils.await_permission_to_stop(module, has_served=True)


def purposes(*allowed):
    return x509.ExtendedKeyUsage(allowed)


def make_host(is_server=True, servers=""):
    shared = types.SimpleNamespace(servers=servers, renewal_days=90)
    return types.SimpleNamespace(name="zk1", is_server=is_server, address="localhost", certificate="", shared=shared)


def find_defect(tmp_path, host, own, trusted):
    authority = certificates.Authority(trusted.pem().decode(), "", "")
    return certificates.find_defect(host, own.write(tmp_path / "zk1.pem").read_text(), authority, datetime.datetime.now(datetime.timezone.utc))


@pytest.mark.parametrize("is_server, extensions, dates, defect", [
    (True, [], {}, ""),
    (True, [purposes(Purpose.SERVER_AUTH, Purpose.CLIENT_AUTH), key_usage("digital_signature")], {}, ""),
    (True, [purposes(Purpose.ANY_EXTENDED_KEY_USAGE)], {}, ""),
    (False, [purposes(Purpose.CLIENT_AUTH)], {}, ""),
    (True, [purposes(Purpose.SERVER_AUTH)], {}, "lacks the extended key usage clientAuth"),
    (True, [purposes(Purpose.CLIENT_AUTH)], {}, "lacks the extended key usage serverAuth"),
    (False, [purposes(Purpose.SERVER_AUTH)], {}, "lacks the extended key usage clientAuth"),
    (True, [key_usage("key_encipherment")], {}, "lacks the key usage digitalSignature"),
    (True, [], {"since": DAY}, "is not valid yet"),
    (True, [], {"until": -1}, "has expired"),
])
def test_defects_of_a_certificate(tmp_path, is_server, extensions, dates, defect):
    root = Identity("root", is_ca=True)
    own = Identity("zk1", Identity("intermediate", root, is_ca=True), [LOCALHOST, *extensions], **dates)
    assert find_defect(tmp_path, make_host(is_server), own, root) == defect


@pytest.mark.parametrize("expired, trusted, servers, is_refused", [
    ("lower", "root", "", True),
    ("upper", "root", "", True),
    ("root", "root", "", False),
    ("lower", "lower", "", False),
    ("upper", "lower", "", False),
    ("lower", "root", "theirs:2281", True),
    ("upper", "root", "theirs:2281", False),
])
def test_the_dates_of_issuers_count_only_below_the_trusted_one(tmp_path, expired, trusted, servers, is_refused):
    issuers, issuer = {}, None
    for name in ("root", "upper", "lower"):
        issuers[name] = issuer = Identity(name, issuer, is_ca=True, until=-1 if name == expired else DAY)
    defect = find_defect(tmp_path, make_host(not servers, servers), Identity("zk1", issuer, [LOCALHOST]), issuers[trusted])
    assert defect == ("has an issuer whose certificate has expired" if is_refused else "")


@pytest.mark.parametrize("dates, is_issued", [({}, False), ({"until": 10 * DAY}, True), ({"since": 10 * DAY}, True)])
def test_a_run_with_the_key_of_the_ca_replaces_a_certificate_with_bad_dates(tmp_path, dates, is_issued):
    root = Identity("root", is_ca=True)
    authority = certificates.Authority(root.pem().decode(), root.write(tmp_path / "ca.key").read_text(), "")
    host_pem = Identity("zk1", root, [LOCALHOST], **dates).write(tmp_path / "zk1.pem").read_text()
    assert certificates.needs_certificate(make_host(), host_pem, authority, datetime.datetime.now(datetime.timezone.utc)) == is_issued
