# SPDX-License-Identifier: Apache-2.0
"""Clients that log in by Kerberos, at both servers, in a realm of the test's own."""
import pytest
from harness.sasl import java_shell, keytab_section, server_of
from kazoo.security import make_acl

SERVICE = "zookeeper/localhost"


@pytest.fixture
def jaas(bench, realm):
    """For a server, and for hbase/localhost as a client."""
    path = bench.path("jaas.conf")
    server = keytab_section("Server", realm.keytab(SERVICE), f"{SERVICE}@TEST.ZK")
    client = keytab_section("Client", realm.keytab("hbase/localhost"), "hbase/localhost@TEST.ZK")
    path.write_text(server + client)
    return path


@pytest.fixture
def server(new_server, server_kind, realm, jaas, request):
    marker = request.node.get_closest_marker("own_server")
    settings = marker.kwargs if marker else {}
    config = f"-Djava.security.krb5.conf={realm.config}"
    ours = {"java.security.krb5.conf": realm.config} if server_kind == "zkserver" else {}
    made = server_of(new_server, server_kind, jaas, jvm=[config], **ours, **settings)
    made.environment = {"KRB5RCACHEDIR": str(realm.folder)}
    return made.start()


def id_of(zk, path):
    """Whose node it is."""
    zk.create(path, acl=[make_acl("auth", "", all=True)])
    (acl,), _ = zk.get_acls(path)
    return acl.id.scheme, acl.id.id


def log_in(monkeypatch, realm, server, principal):
    """A kazoo client with a ticket."""
    for name, value in realm.log_in(principal).items():
        monkeypatch.setenv(name, value)
    return server.client(f"localhost:{server.port}", sasl_options={"mechanism": "GSSAPI"})


def test_a_server_without_its_key_does_not_start(bench, realm, new_server):
    bench.expect_log("ERROR sasl .* has no key for")
    path = bench.path("jaas.conf")
    for keytab in (realm.folder / "nowhere.keytab", realm.keytab("somebody")):
        path.write_text(keytab_section("Server", keytab, f"{SERVICE}@TEST.ZK"))
        server = server_of(new_server, "zkserver", path, **{"java.security.krb5.conf": realm.config})
        server.start(wait=False)
        assert server.process.wait() != 0
        assert f"section Server has no key for {SERVICE}@TEST.ZK: " in server.process.log()


@pytest.mark.threads
@pytest.mark.apache_ci
def test_kazoo_logs_in(monkeypatch, realm, server):
    alice = log_in(monkeypatch, realm, server, "alice")
    assert id_of(alice, "/x") == ("sasl", "alice@TEST.ZK")


def test_javas_client_logs_in(bench, realm, server, jaas):
    config = [f"-Djava.security.krb5.conf={realm.config}"]
    assert "Created /x" in java_shell(bench, server, jaas, "create", "/x", "m", "auth::cdrwa", jvm=config)
    assert "'sasl,'hbase/localhost@TEST.ZK" in java_shell(bench, server, jaas, "getAcl", "/x", jvm=config)


@pytest.mark.own_server(kerberos__removeHostFromPrincipal="true", kerberos__removeRealmFromPrincipal="true")
def test_names_without_host_and_realm(monkeypatch, realm, server):
    assert id_of(log_in(monkeypatch, realm, server, "hive/localhost"), "/x") == ("sasl", "hive")


RULES = "RULE:[2:$1@$0](h.*@TEST\\\\.ZK)s/@.*/-service/ RULE:[1:$1]s/a/o/g"


@pytest.mark.own_server(security__auth_to_local=RULES, kerberos__removeRealmFromPrincipal="true")
def test_rules_make_short_names(monkeypatch, realm, server):
    assert id_of(log_in(monkeypatch, realm, server, "hive/localhost"), "/x") == ("sasl", "hive-service/localhost")
    assert id_of(log_in(monkeypatch, realm, server, "anna"), "/y") == ("sasl", "onno")
