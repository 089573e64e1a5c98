# SPDX-License-Identifier: Apache-2.0
"""SASL in environments that differ from the default: host aliases, read-only file systems, old servers, Kafka."""
import pytest
from harness import rawzk
from harness.bench import ZKCLI
from harness.mounts import Mount
from harness.namespaces import mounted
from harness.realm import ALIAS
from harness.sasl import DIGEST, configure_kerberos, section, server_of, server_with_keytab, whoami
from harness.servers import Host
from harness.tap import Tap
from harness.waiting import wait_for


def test_server_principal_on_an_alias(bench, new_server, realm, with_aliases):
    """The server accepts tickets for its configured principal, and for no other in its keytab."""
    keytab = realm.keytab(f"zookeeper/{ALIAS}", "zookeeper/node7.example.test")
    server = server_with_keytab(bench, new_server, realm, f"zookeeper/{ALIAS}", keytab)
    server.host = server.host._replace(prefix=with_aliases)
    server.start()
    client = {"env": realm.log_in("alice"), "prefix": with_aliases}
    assert "sasl: alice@" in whoami(bench, server.hosts, f"kerberos,kerberos_service=zookeeper/{ALIAS}", **client)
    bench.expect_log("refusing the SASL login")
    assert "is refused" in whoami(bench, f"node7.example.test:{server.port}", "kerberos", **client)


def test_client_falls_back_to_the_host_as_written(bench, new_server, realm, with_aliases):
    server = server_with_keytab(bench, new_server, realm, f"zookeeper/{ALIAS}", realm.keytab(f"zookeeper/{ALIAS}")).start()
    assert "sasl: alice@" in whoami(bench, f"{ALIAS}:{server.port}", "kerberos", realm.log_in("alice"), with_aliases)


def test_members_with_a_principal_on_an_alias(bench, new_ensemble, realm, with_aliases):
    """The default is zkquorum/localhost. A principal of the canonical name does not replace it."""
    realm.keytab("zkquorum/node7.example.test")
    ensemble = new_ensemble(hosts=[Host("localhost", with_aliases)] * 3)
    configure_kerberos(bench, realm, ensemble)
    ensemble.start_led_by_the_last()
    ensemble.client().create("/x")
    assert "/x" in ensemble.assert_equal_trees()


def test_server_with_a_read_only_var_tmp(bench, new_server, realm):
    """The replay cache moves to dataDir."""
    server = server_with_keytab(bench, new_server, realm, "zookeeper/localhost", realm.keytab("zookeeper/localhost"))
    read_only = mounted("--bind -o ro /var/tmp /var/tmp")
    server.host = server.host._replace(prefix=(*read_only, "env", "-u", "KRB5RCACHEDIR", "-u", "TMPDIR"))
    server.start()
    assert "sasl: alice@TEST.ZK" in whoami(bench, f"localhost:{server.port}", "kerberos", realm.log_in("alice"))
    assert (server.data / "krb5.rcache2").stat().st_size > 0


@pytest.mark.parametrize("module", ["plain.PlainLoginModule", "scram.ScramLoginModule"])
def test_kafka_login_modules(bench, new_server, module):
    module = f"org.apache.kafka.common.security.{module}"
    jaas = bench.path("jaas.conf")
    jaas.write_text(section("Server", module, user_ann="pw") + section("Client", module, username="ann", password="pw"))
    server = server_of(new_server, "zkserver", jaas).start()
    assert "sasl: ann" in whoami(bench, server.hosts, f"jaas={jaas}")


def test_server_without_whoami(bench, new_server):
    """ZooKeeper 3.5 and 3.6 answer that request with an error and close the connection."""
    jaas = bench.path("jaas.conf")
    jaas.write_text(section("Server", DIGEST, user_ann="pw") + section("Client", DIGEST, username="ann", password="pw"))
    server = server_of(new_server, "zkserver", jaas, sessionRequireClientSASLAuth="true").start()
    tap = Tap(bench, server.port)
    tap.refuse(rawzk.WHO_AM_I)
    bench.run([ZKCLI, "-server", tap.hosts, "-o", f"jaas={jaas}", "create", "/f", "1", "sasl:ann:cdrwa"])
    mount = Mount(bench, tap.hosts, options=[f"jaas={jaas}"]).start()
    assert mount.read("f") == b"1"
    assert (mount / "f").stat().st_mode & 0o600 == 0o600
    tap.cut()
    wait_for("the connection is lost", lambda: mount.session()["state"] != "connected")
    tap.mend()
    wait_for("the mount reconnects", lambda: mount.session()["state"] == "connected")
    mount.write("f", b"2")
    assert [asked.op for asked in tap.asked].count(rawzk.WHO_AM_I) == 1
    mount.close()
    tap.close()
