# SPDX-License-Identifier: Apache-2.0
"""The life of Kerberos tickets: renewal, key rotation, and users' ticket caches."""
import os
import shutil

import pytest
from harness.bench import ZKCLI, ZKFS
from harness.mounts import Mount
from harness.sasl import configure_kerberos, server_with_keytab, whoami
from harness.servers import Host
from harness.tap import Tap
from harness.waiting import wait_for

QUORUM = "zkquorum/localhost"
SERVICE = "zookeeper/localhost"
NOBODY = 65534


@pytest.fixture
def ensemble(new_ensemble):
    return new_ensemble(hosts=[Host("localhost", ())] * 3)


def replace_leader(ensemble):
    ensemble.leader().stop()
    ensemble.leader()
    ensemble.wait_until_serving().client().create("/after")


@pytest.mark.threads
def test_members_renew_tickets_without_a_login(bench, realm, ensemble):
    """They get long-lived tickets in place of short-lived ones, and then elect without the KDC."""
    bench.expect_log("sasl ", "net election connection", "net dropping quorum link")  # if a short one expires
    configure_kerberos(bench, realm, ensemble, learner="learner/localhost")
    realm.limit(4, QUORUM)
    traces = [bench.path(f"{server.name}.trace") for server in ensemble.servers]
    for server, trace in zip(ensemble.servers, traces):
        server.environment["KRB5_TRACE"] = str(trace)
    ensemble.start_led_by_the_last()

    def count_tickets():
        return [trace.read_text().count("Received creds for desired service") for trace in traces]

    wait_for("each member has a ticket", lambda: all(trace.exists() for trace in traces) and all(count_tickets()))
    realm.stop()
    realm.limit(3600, QUORUM)
    before = count_tickets()
    realm.start()
    wait_for("each member renews", lambda: all(now > old for now, old in zip(count_tickets(), before)))
    realm.stop()
    replace_leader(ensemble)


def test_member_warns_while_renewal_fails(bench, realm, ensemble):
    bench.expect_log("sasl ", "net election connection", "net dropping quorum link")
    configure_kerberos(bench, realm, ensemble)
    realm.limit(2, QUORUM)
    member = ensemble.servers[0].start(wait=False)
    wait_for("a ticket", lambda: realm.count_service_tickets(QUORUM) > 0)
    realm.stop()
    wait_for("the warning", lambda: f"cannot renew the Kerberos ticket for {QUORUM}" in member.process.log())
    realm.start()
    wait_for("the recovery", lambda: "Kerberos tickets are renewed again" in member.process.log())


@pytest.mark.threads
@pytest.mark.parametrize("keeps_old_keys", [True, False], ids=["added", "replaced"])
def test_keytab_rotation_between_members(bench, realm, ensemble, keeps_old_keys):
    """No restart is needed. While the keytab has the old key too, no login is refused."""
    if not keeps_old_keys:
        bench.expect_log("sasl quorum authentication of ", "net election connection", "net dropping quorum link",
                         "it refuses our SASL login")
    keytab = configure_kerberos(bench, realm, ensemble)
    ensemble.start_led_by_the_last()
    realm.rotate(QUORUM, keytab, keeps_old_keys)
    replace_leader(ensemble)


@pytest.mark.threads
@pytest.mark.parametrize("source", ["keytab", "kinit"])
def test_mount_discards_a_refused_ticket(bench, new_server, realm, source):
    bench.expect_log("refusing the SASL login", r"(WARN|ERROR) +zkc ")
    keytab = realm.keytab(SERVICE)
    server = server_with_keytab(bench, new_server, realm, SERVICE, keytab).start()
    tap = Tap(bench, server.port)
    env = realm.log_in("alice")
    options = ["kerberos", "acl=auth::cdrwa", "session_timeout=600"]
    options += [f"kerberos_keytab={realm.folder}/alice.keytab"] if source == "keytab" else []
    mount = Mount(bench, f"localhost:{tap.port}", options=options, env=env).start()
    realm.rotate(SERVICE, keytab)
    tap.cut()
    wait_for("the connection is lost", lambda: mount.session()["state"] != "connected")
    tap.mend()
    wait_for("the mount reconnects", lambda: mount.session()["state"] == "connected")
    mount.write("f", b"1")
    assert "refusing the SASL login" in server.process.log()
    assert "sasl: alice@" in whoami(bench, f"localhost:{server.port}", "kerberos", env), "the cache has the old ticket"
    mount.close()
    tap.close()


@pytest.fixture
def server(bench, new_server, realm):
    return server_with_keytab(bench, new_server, realm, SERVICE, realm.keytab(SERVICE)).start()


def test_renewal_keeps_the_owner_of_a_ticket_cache(bench, realm, server):
    env = realm.log_in("alice")
    cache = realm.folder / "alice.cache"
    for principal in ("alice", "krbtgt/TEST.ZK"):
        bench.run(["kadmin.local", "-q", f"modprinc -maxrenewlife 1day {principal}"], env=env)
    bench.run(["kinit", "-l", "1h", "-r", "2h", "-k", "-t", realm.folder / "alice.keytab", "alice"], env=env)
    realm.backdate(cache, 9 * 3600)
    os.chown(cache, NOBODY, NOBODY)
    cache.chmod(0o640)
    assert "sasl: alice@" in whoami(bench, f"localhost:{server.port}", "kerberos", env)
    assert realm.count_service_tickets("krbtgt/TEST.ZK") == 1, "the ticket was renewed"
    after = cache.stat()
    assert (after.st_uid, after.st_gid, after.st_mode & 0o777) == (NOBODY, NOBODY, 0o640)
    assert bench.run(["klist"], env=env).stdout.count("krbtgt/") == 1


def test_cached_service_ticket_serves_while_the_kdc_is_down(bench, realm, server):
    env = realm.log_in("alice")
    assert "sasl: alice@" in whoami(bench, f"localhost:{server.port}", "kerberos", env)
    realm.stop()
    assert "sasl: alice@" in whoami(bench, f"localhost:{server.port}", "kerberos", env)


def test_mount_with_a_read_only_ticket_cache(bench, realm, server):
    """As in a container that gets the cache from a volume."""
    env = realm.log_in("alice")
    volume = bench.path("volume")
    volume.mkdir()
    shutil.copy(realm.folder / "alice.cache", volume)
    bench.run(["mount", "-o", "bind,ro", volume, volume])
    try:
        options = ["kerberos", f"kerberos_ccache={volume}/alice.cache", "acl=auth::cdrwa"]
        mount = Mount(bench, f"localhost:{server.port}", options=options, env=env).start()
        mount.write("f", b"1")
        mount.close()
    finally:
        bench.run(["umount", volume])


def test_another_ticket_cache_must_allow_the_open_writes(bench, realm, server):
    env = realm.log_in("alice")
    realm.log_in("bob")
    shutil.copy(realm.folder / "alice.cache", realm.folder / "copy.cache")
    options = ["kerberos", "acl=auth::cdrwa"]
    mount = Mount(bench, f"localhost:{server.port}", options=[*options, f"kerberos_ccache={realm.folder}/alice.cache"], env=env)
    mount.start().write("log", b"1\n")
    with open(mount / "log", "ab", buffering=0) as log:
        as_bob = ",".join([*options, "takeover", f"kerberos_ccache={realm.folder}/bob.cache"])
        done = bench.run([ZKFS, mount.hosts, mount.path, "-o", as_bob], env=env, check=False)
        assert done.returncode == 32 and "the new login may not" in done.stderr
        mount.options = [*options, f"kerberos_ccache={realm.folder}/copy.cache"]
        mount.take_over()
        log.write(b"2\n")
    assert mount.read("log") == b"1\n2\n"
    mount.close()


def test_renamed_ticket_cache_needs_no_access_that_the_mount_has_lost(bench, realm, server):
    """k5start and each login give the same principal a new cache. The mount has not noticed the new ACL, and works with it."""
    env = realm.log_in("alice")
    shutil.copy(realm.folder / "alice.cache", realm.folder / "copy.cache")
    mount = Mount(bench, f"localhost:{server.port}", options=["kerberos", f"kerberos_ccache={realm.folder}/alice.cache"], env=env)
    mount.start().write("f", b"1")
    with open(mount / "f", "rb", buffering=0) as file:
        assert file.read() == b"1"
        bench.run([ZKCLI, "-server", mount.hosts, "-o", "kerberos", "setAcl", "/f", "sasl:bob:cdrwa"], env=env)
        mount.options = ["kerberos", f"kerberos_ccache={realm.folder}/copy.cache"]
        mount.take_over()
    mount.close()
