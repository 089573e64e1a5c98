# SPDX-License-Identifier: Apache-2.0
"""A security setting is obeyed or refused, never dropped; input from clients stays text."""
import base64
import json

import pytest
from kazoo.security import make_digest_acl_credential

from harness import rawzk as z
from harness import sasl
from harness.admin import AdminPort
from harness.bench import ZKCLI
from harness.certificates import Authority
from harness.ports import free_port
from harness.servers import NEVER_MS
from harness.waiting import wait_for

OK, MISUSED, NO_SERVER = 0, 2, 3
PASSWORD = {"Authorization": "Basic " + base64.b64encode(b"bob:pw").decode()}


@pytest.mark.parametrize(
    "settings, admits_digest",
    [
        ({"sessionRequireClientSASLAuth": "true"}, False),
        ({"enforce.auth.enabled": "true", "enforce.auth.schemes": "sasl"}, False),
        ({"enforce.auth.enabled": "true", "enforce.auth.schemes": "sasl,digest"}, True),
    ],
    ids=["sasl required", "sasl enforced", "digest enforced"],
)
def test_status_page_admits_whom_the_client_port_admits(bench, new_server, settings, admits_digest):
    bench.expect_log("refusing")
    jaas = bench.path("jaas")
    jaas.write_text(sasl.section("Server", sasl.DIGEST, user_alice="a"))
    jaas.chmod(0o600)
    server = sasl.server_of(new_server, "zkserver", jaas, **settings)
    port = AdminPort(server, admin__editors=make_digest_acl_credential("bob", "pw"))
    server.start()

    def ask(path, **headers):
        return json.loads(port.get(f"/znode?path={path}", **headers).text)

    for path in ("/", "/missing"):
        assert ask(path).keys() == {"path", "is_editor", "login", "error"}
        assert "requires a login" in ask(path)["error"]
    assert ("children" in ask("/", **PASSWORD)) == admits_digest
    assert (port.edit("PUT", "/new", b"v")[0] == 200) == admits_digest


@pytest.mark.parametrize("client_auth", ["need", "want"])
def test_status_page_shows_no_znode_if_clients_need_a_certificate(authority, new_server, client_auth):
    stores = authority.stores("ssl", authority.folder / "server.pem")
    server = new_server("zkserver", ssl__clientAuth=client_auth, **stores)
    server.settings.update(clientPort=None, secureClientPort=server.port)
    port = AdminPort(server, admin__editors=make_digest_acl_credential("bob", "pw"))
    server.start(wait=False)
    wait_for("it is ready", lambda: port.get("/ready").status == 200, ignoring=[OSError])
    stranger = {"Authorization": "Basic " + base64.b64encode(b"eve:any").decode()}
    for headers in {}, stranger:
        assert ("children" in json.loads(port.get("/znode?path=/", **headers).text)) == (client_auth == "want")
    assert "children" in json.loads(port.get("/znode?path=/", **PASSWORD).text)


def test_watched_paths_are_escaped(new_server):
    server = new_server("zkserver").start()
    conn = server.raw()
    for path in ("/a\x1b[2J\n\\\x9b", "/ü\\"):
        conn.err(z.EXISTS, z.watched(path, watch=True))
    for word in ("wchp", "wchc"):
        lines = server.four_letter(word).split()
        assert {line for line in lines if line.startswith("/")} == {r"/a\x1b[2J\x0a\x5c\xc2\x9b", "/ü\\"}


def start_tls_server(new_server, authority, **settings):
    port = free_port()
    stores = authority.stores("ssl", authority.folder / "server.pem")
    timeouts = {"ssl.handshakeDetectionTimeoutMillis": NEVER_MS, "nio.sessionlessCnxnTimeout": NEVER_MS}
    return new_server("zkserver", secureClientPort=port, **stores, **timeouts, **settings).start(), port


def test_server_trust_store_replaces_the_shared_one(bench, new_server, authority):
    bench.expect_log("TLS")
    clients = Authority(bench.path("clients"))
    _, port = start_tls_server(new_server, authority, **{"ssl.server.trustStore.location": clients.pem})
    for certificate, status in ((clients.make("client"), OK), (authority.folder / "client.pem", NO_SERVER)):
        options = f"tls,tls_ca={authority.pem},tls_cert={certificate}"
        done = bench.run([ZKCLI, "-server", f"localhost:{port}", "-o", options, "ls", "/"], check=False)
        assert done.returncode == status


def test_client_configuration_with_kafkas_keys(bench, new_server, authority):
    bench.expect_log("TLS")
    _, port = start_tls_server(new_server, authority)
    file = bench.path("client.properties")
    lines = [
        "zookeeper.ssl.client.enable=true",
        f"zookeeper.ssl.keystore.location={authority.folder}/client.pem",
        f"zookeeper.ssl.truststore.location={authority.pem}",
        "zookeeper.ssl.enabled.protocols=TLSv1.2",
        "ssl.keystore.location=/of/the/broker",
    ]
    # The certificate does not name 127.0.0.2.
    for host, algorithm, status in (("localhost", "HTTPS", OK), ("127.0.0.2", "HTTPS", NO_SERVER), ("127.0.0.2", "", OK)):
        file.write_text("\r\n".join([*lines, f"zookeeper.ssl.endpoint.identification.algorithm={algorithm}"]))
        done = bench.run([ZKCLI, "-server", f"{host}:{port}", "-client-configuration", file, "ls", "/"], check=False)
        assert done.returncode == status, done.stderr


def test_client_configuration_never_falls_back_to_plain_text(bench):
    file = bench.path("client.properties")
    for line, cause in {
        "zookeeper.client.secure=true # since May": "must be true or false",
        'zookeeper.client.secure="true"': "must be true or false",
        "zookeeper.ssl.hostnameVerification=yes": "must be true or false",
        "zookeeper.client.secure\u00a0=true": "no-break space",
        "client.secure=true": "unknown TLS key",
        "zookeeper.ssl.trustStore.locaton=ca.pem": "unknown TLS key",
        "zookeeper.ssl.trustStore.location=ca.pem": "needs zookeeper.client.secure=true",
    }.items():
        file.write_text(f"# the client\n{line}\n")
        done = bench.run([ZKCLI, "-client-configuration", file, "version"], check=False)
        assert done.returncode == MISUSED and done.stderr.startswith(f"zkcli: {file}: line 2: ") and cause in done.stderr
    file.write_text("")
    assert bench.run([ZKCLI, "-client-configuration", file, "version"]).stderr == f"zkcli: {file}: has no settings\n"
    file.write_text("zookeeper.client.secure=false\n")
    done = bench.run([ZKCLI, "-o", "tls", "-client-configuration", file, "version"], check=False)
    assert done.returncode == MISUSED and "turns TLS on" in done.stderr


def test_auth_file_warns_of_what_is_hardly_meant(bench, new_server):
    server = new_server("zkserver").start()
    file = bench.path("auth")
    file.touch(0o600)
    for text, warning in {
        "digest:bob:s3cret # since May\n": "line 1: the comment is a part of the value",
        '\ndigest:bob:"s3cret"\n': "line 2: the quotes are a part of the value",
        "digest: bob:s3cret\n": "line 1: the space beside a colon",
        "digest:bob s3cret\n": "line 1: there is no password",
        "# nobody\n": "has no identity",
    }.items():
        file.write_text(text)
        done = bench.run([ZKCLI, "-server", server.hosts, "-o", f"auth_file={file}", "ls", "/"])
        assert f"{file}: {warning}" in done.stderr and "s3cret" not in done.stderr
