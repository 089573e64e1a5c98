# SPDX-License-Identifier: Apache-2.0
import pytest

from harness import namespaces
from harness.realm import ALIAS
from harness.sasl import keytab_section, server_of
from harness.servers import KINDS


@pytest.fixture
def with_aliases(bench, realm):
    """A command prefix under which Kerberos canonicalizes ALIAS and localhost to node7.example.test."""
    hosts = bench.path("hosts")
    hosts.write_text(f"127.0.0.1 node7.example.test {ALIAS} localhost\n")
    realm.config.write_text(realm.config.read_text().replace("canonicalize_hostname = false", "canonicalize_hostname = true"))
    return namespaces.mounted("--bind", hosts, "/etc/hosts")


@pytest.fixture(params=KINDS)
def kerberos_server(request, bench, new_server, realm):
    path = bench.path("kerberos.conf")
    service = "zookeeper/localhost"
    path.write_text(keytab_section("Server", realm.keytab(service), f"{service}@TEST.ZK"))
    config = f"-Djava.security.krb5.conf={realm.config}"
    ours = {"java.security.krb5.conf": realm.config} if request.param == "zkserver" else {}
    made = server_of(new_server, request.param, path, jvm=[config], **ours)
    made.environment = {"KRB5RCACHEDIR": str(realm.folder)}
    return made.start()
