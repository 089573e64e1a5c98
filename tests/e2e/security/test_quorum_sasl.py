# SPDX-License-Identifier: Apache-2.0
"""Servers that log in at one another by SASL, also those of Apache."""
import pytest
from harness.ensemble import Writer
from harness.learner import Learner
from harness.sasl import DIGEST, configure, configure_kerberos, section
from harness.servers import Host
from harness.waiting import wait_for


def jaas(bench, password="among-us", name="jaas.conf"):
    path = bench.path(name)
    learner = section("QuorumLearner", DIGEST, username="member", password=password)
    path.write_text(section("QuorumServer", DIGEST, user_member=password) + learner)
    return path


def is_logged_in(server):
    """Apache's servers say so."""
    return "Successfully completed the authentication using SASL" in server.process.log()


@pytest.mark.parametrize("kinds", [
    ["zkserver"] * 3,
    pytest.param(["apache", "zkserver", "zkserver"], marks=pytest.mark.apache_ci),
    ["zkserver", "apache", "apache"],
    ["apache", "apache", "zkserver"],
], ids="-".join)
@pytest.mark.threads
def test_an_ensemble(bench, new_ensemble, kinds):
    """The last leads, and then another does."""
    ensemble = new_ensemble(kinds)
    for server in ensemble.servers:
        configure(server, jaas(bench))
    ensemble.start_led_by_the_last()
    ensemble.client().create("/x", b"x")
    ensemble.leader().stop()
    ensemble.leader()
    client = ensemble.wait_until_serving().client()
    client.create("/y", b"y")
    ensemble.servers[-1].start()
    assert "/y" in ensemble.assert_equal_trees()
    for server in ensemble.servers:
        assert server.kind == "zkserver" or is_logged_in(server)


def test_who_does_not_know_the_password_stays_outside(bench, new_ensemble):
    """Neither his votes count, nor does he get the tree."""
    bench.expect_log(r"sasl quorum authentication (of|to) \S+ failed",
                     "net dropping quorum link", "net election connection", "net refusing an election")
    ensemble = new_ensemble()
    for server in ensemble.servers:
        configure(server, jaas(bench))
    ensemble.start_led_by_the_last()
    stranger = ensemble.followers()[0]
    stranger.stop()
    for steps, file in ((0, jaas(bench)), (3, jaas(bench, "a-guess", "wrong.conf"))):
        configure(stranger, file, steps)
        stranger.start(wait=False)
        leader = ensemble.leader()
        refused = "wrong password of user member" if steps else "it does not log in by SASL"
        wait_for("the stranger is refused", lambda r=refused, s=leader: r in s.process.log())
        wait_for("it has no leader", lambda: "no leader for" in stranger.process.log())
        assert "not currently serving" in stranger.four_letter("srvr")
        stranger.stop()
    port = int(leader.settings[f"server.{leader.sid}"].split(":")[1])
    learner = Learner(("127.0.0.1", port), stranger.sid)
    learner.send("FOLLOWERINFO", 0, bytes(12))
    with pytest.raises(AssertionError, match="closed the connection"):
        learner.receive()
    ensemble.client([ensemble.leader()]).create("/x")
    configure(stranger, jaas(bench))
    stranger.start()
    assert "/x" in ensemble.assert_equal_trees()


@pytest.mark.parametrize("kinds", [["zkserver"] * 3, ["zkserver", "apache", "zkserver"]], ids="-".join)
@pytest.mark.slow
def test_it_is_turned_on_without_an_outage(bench, new_ensemble, kinds):
    """One switch in each round, and off again in the other direction."""
    ensemble = new_ensemble(kinds)
    for server in ensemble.servers:
        configure(server, jaas(bench), 0)
    ensemble.start_led_by_the_last()
    ensemble.client().create("/w")
    writer = Writer(ensemble, "/w").start()
    for steps in (1, 2, 3, 2, 1, 0):
        for server in ensemble.servers:
            server.stop()
            configure(server, jaas(bench), steps)
            server.start()
            ensemble.wait_until_serving()
    writer.stop()
    tree = ensemble.assert_equal_trees()
    assert set(writer.acknowledged) <= set(tree)


@pytest.mark.parametrize("kinds", [["zkserver"] * 3, ["apache", "zkserver", "apache"]], ids="-".join)
@pytest.mark.threads
@pytest.mark.apache_ci
def test_by_kerberos(bench, new_ensemble, realm, kinds):
    ensemble = new_ensemble(kinds, hosts=[Host("localhost", ())] * 3)
    configure_kerberos(bench, realm, ensemble)
    ensemble.start_led_by_the_last()
    ensemble.client().create("/x", b"x")
    assert "/x" in ensemble.assert_equal_trees()


def test_members_find_one_another_once_the_kdc_is_back(bench, new_ensemble, realm):
    bench.expect_log(r"sasl quorum authentication to \S+ failed: no Kerberos ticket", "net election connection",
                     "sasl cannot renew the Kerberos ticket")
    ensemble = new_ensemble(hosts=[Host("localhost", ())] * 3)
    configure_kerberos(bench, realm, ensemble)
    realm.stop()
    for server in ensemble.servers:
        server.start(wait=False)
    for server in ensemble.servers:
        wait_for("it says so", lambda s=server: "no Kerberos ticket for zkquorum/localhost" in s.process.log())
    realm.start()
    ensemble.wait_until_serving()
