# SPDX-License-Identifier: Apache-2.0
"""SASL in environments that differ from the default: host aliases, read-only file systems, Kafka's JAAS files."""
import pytest
from harness.bench import ZKCLI
from harness.sasl import keytab_section, section, server_of

ALIAS = "zk.example.test"


def mounted(*mount_arguments):
    """A command prefix that runs a program in a mount namespace with one more mount."""
    return ("unshare", "-m", "sh", "-c", f'mount {" ".join(map(str, mount_arguments))} && exec "$@"', "sh")


@pytest.fixture
def with_aliases(bench, realm):
    """A command prefix under which Kerberos canonicalizes ALIAS and localhost to node7.example.test."""
    hosts = bench.path("hosts")
    hosts.write_text(f"127.0.0.1 node7.example.test {ALIAS} localhost\n")
    realm.config.write_text(realm.config.read_text().replace("canonicalize_hostname = false", "canonicalize_hostname = true"))
    return mounted("--bind", hosts, "/etc/hosts")


def kerberos_server(bench, new_server, realm, principal, keytab):
    jaas = bench.path("jaas.conf")
    jaas.write_text(keytab_section("Server", keytab, f"{principal}@TEST.ZK"))
    server = server_of(new_server, "zkserver", jaas)
    server.environment = {**realm.environment}
    return server


def whoami(bench, address, options, env=None, prefix=()):
    done = bench.run([*prefix, ZKCLI, "-server", address, "-o", options, "whoami"], env=env, check=False)
    return done.stdout + done.stderr


def test_server_principal_on_an_alias(bench, new_server, realm, with_aliases):
    """The server accepts tickets for its configured principal, and for no other in its keytab."""
    keytab = realm.keytab(f"zookeeper/{ALIAS}", "zookeeper/node7.example.test")
    server = kerberos_server(bench, new_server, realm, f"zookeeper/{ALIAS}", keytab)
    server.host = server.host._replace(prefix=with_aliases)
    server.start()
    alice = realm.log_in("alice")
    literal = bench.path("literal.conf")
    literal.write_text(realm.config.read_text().replace("hostname = true", "hostname = false"))
    env = {**alice, "KRB5_CONFIG": str(literal)}
    assert "sasl: alice@TEST.ZK" in whoami(bench, server.hosts, f"kerberos,kerberos_service=zookeeper/{ALIAS}", env)
    bench.expect_log("refusing the SASL login")
    assert "is refused" in whoami(bench, server.hosts, "kerberos,kerberos_service=zookeeper/node7.example.test", env)


def test_server_with_a_read_only_var_tmp(bench, new_server, realm):
    """The replay cache moves to dataDir."""
    server = kerberos_server(bench, new_server, realm, "zookeeper/localhost", realm.keytab("zookeeper/localhost"))
    read_only = mounted("-t tmpfs -o ro none /var/tmp")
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
