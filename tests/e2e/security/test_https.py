# SPDX-License-Identifier: Apache-2.0
"""The ports that speak HTTP, by TLS: the admin port, and that of Prometheus."""
import contextlib
import re
import socket
import ssl
from urllib.error import URLError

import pytest
from harness.admin import AdminPort, MetricsPort
from harness.certificates import Authority
from harness.ports import free_port
from harness.servers import SUPER
from harness.waiting import wait_for
from kazoo.security import make_acl, make_digest_acl

pytestmark = pytest.mark.threads

REFUSED = " WARN .*: closing the connection from 127.0.0.1: TLS: "


def quorum_stores(authority):
    return authority.stores("ssl.quorum", authority.folder / "server.pem")


def is_refused(port, path="/commands/ruok"):
    """By somebody who listens there."""
    with pytest.raises((URLError, ConnectionError, ssl.SSLError)) as raised:
        port.get(path)
    return "Connection refused" not in str(raised.value)


def test_admin_port_with_tls_only(authority, new_server, bench):
    """All that plain HTTP has, from small answers to a snapshot, and new certificates without a restart."""
    bench.expect_log(REFUSED)
    server = new_server("zkserver")
    editor = make_digest_acl("bob", "pw").id.id
    plain = AdminPort(server, admin__forceHttps="true", admin__editors=editor,
                      sslQuorumReloadCertFiles="true", **quorum_stores(authority))
    port = plain.by_tls(authority.context(None))
    server.start()
    assert port.command("ruok")["error"] is None and port.get("/ready").text == "ready\n"
    assert is_refused(plain)
    wait_for("a word about it", lambda: re.search(REFUSED, server.process.log()))

    big = b"x" * 1_000_000
    assert port.edit("PUT", "/a", big) == (200, None)
    assert port.edit("PUT", "/a&version=0", big, Origin=port.url) == (200, None)
    assert port.edit("DELETE", "/a", Origin=plain.url.replace("127", "128"))[0] == 403
    assert server.client().get("/a")[0] == big
    snapshot = bench.path("snapshot")
    bench.sh(f"curl -sf --cacert {authority.pem} -H 'Authorization: digest {SUPER}' -o {snapshot} "
             f"{port.url}/commands/snapshot")
    assert big in snapshot.read_bytes()

    strangers = Authority(bench.path("strangers"))
    assert is_refused(plain.by_tls(strangers.context(None)))
    strangers.make("server").replace(authority.folder / "server.pem")  # the server must not find it empty
    renewed = plain.by_tls(strangers.context(None))

    def is_renewed():
        try:
            return renewed.get("/ready").status == 200
        except URLError:
            return False

    wait_for("the new certificate", is_renewed)


@pytest.mark.parametrize("kind", ["zkserver", "apache"])
def test_admin_port_with_both(kind, authority, new_server):
    server = new_server(kind)
    port = AdminPort(server, admin__portUnification="true", **quorum_stores(authority))
    server.start()
    for way in port, port.by_tls(authority.context(None)):
        assert way.command("ruok")["error"] is None


def test_admin_port_for_those_with_a_certificate(authority, new_server, bench):
    bench.expect_log(REFUSED)
    server = new_server("zkserver")
    port = AdminPort(server, admin__forceHttps="true", admin__needClientAuth="true",
                     **quorum_stores(authority))
    server.start()
    assert port.by_tls(authority.context()).command("ruok")["error"] is None
    assert is_refused(port.by_tls(authority.context(None)))
    strangers = Authority(bench.path("strangers"))
    strangers.make("client")
    context = authority.context(None)
    context.load_cert_chain(strangers.folder / "client.pem")
    assert is_refused(port.by_tls(context))


def test_who_asks_by_certificate_or_address(authority, new_server):
    """As 3.9 takes it. Nobody can choose the address that counts."""
    server = new_server("zkserver", X509AuthenticationProvider__superUser="CN=admin,O=Test\\\\, Inc,C=DE")
    authority.make("admin")
    port = AdminPort(server, admin__forceHttps="true", admin__needClientAuth="true",
                     **quorum_stores(authority))
    server.start()

    def ask(way, scheme, **headers):
        return way.get("/commands/snapshot?streaming=false", Authorization=scheme, **headers).status

    client, admin = (port.by_tls(authority.context(name)) for name in ("client", "admin"))
    assert [ask(client, "x509"), ask(client, "ip"), ask(admin, "x509")] == [403, 403, 200]
    zk = server.client()
    zk.set_acls("/", [make_acl("x509", "CN=client,O=Test\\, Inc,C=DE", all=True)])
    assert [ask(client, "x509"), ask(client, "ip")] == [200, 403]
    super_user = server.client(auth_data=[("digest", SUPER)])
    super_user.set_acls("/", [make_acl("ip", "127.0.0.0/8", all=True)])
    assert [ask(client, "x509"), ask(client, "ip")] == [403, 200]
    super_user.set_acls("/", [make_acl("ip", "10.0.0.1", all=True)])
    assert ask(client, "ip", **{"X-Forwarded-For": "10.0.0.1"}) == 403


def test_no_start_without_the_certificates(authority, new_server, bench):
    """Whoever asks for TLS does not want to be served without."""
    bench.expect_log(" ERROR net AdminServer: .*server.pem: ")
    server = new_server("zkserver")
    AdminPort(server, admin__forceHttps="true", **quorum_stores(authority))
    (authority.folder / "server.pem").unlink()
    server.start(wait=False)
    wait_for("its end", lambda: not server.process.is_running())
    assert "server.pem: No such file or directory" in server.process.log()


def metrics_settings(authority, port):
    stores = authority.stores("metricsProvider.ssl", authority.folder / "server.pem")
    return {"metricsProvider.httpsPort": port, **stores}


def test_metrics_by_tls(authority, new_server, bench):
    """Beside the plain port, at the same one, and without one."""
    bench.expect_log(REFUSED)
    for case in "beside", "same", "alone":
        server = new_server("zkserver", case)
        plain = MetricsPort(server)
        port = plain.port if case == "same" else free_port()
        server.settings.update(metrics_settings(authority, port))
        if case == "alone":
            del server.settings["metricsProvider.httpPort"]
        server.write_config()
        server.start()
        assert plain.by_tls(authority.context(), port).metrics()["znode_count"] > 0
        assert is_refused(plain.by_tls(authority.context(None), port), "/metrics")
        if case == "alone":
            assert not is_refused(plain, "/metrics"), "nobody listens"
        else:
            assert plain.metrics()["znode_count"] > 0
        server.stop()


@pytest.mark.parametrize("shakes_hands", [False, True])
def test_idle_connections_do_not_silence_the_probes(authority, new_server, shakes_hands):
    server = new_server("zkserver")
    context = authority.context(None)
    port = AdminPort(server, admin__forceHttps="true", **quorum_stores(authority)).by_tls(context)
    server.start()
    with contextlib.ExitStack() as stack:
        for _ in range(220):
            plain = stack.enter_context(socket.create_connection(("127.0.0.1", port.port)))
            if shakes_hands:
                stack.enter_context(context.wrap_socket(plain, server_hostname="localhost"))
        assert port.get("/live").status == 200
        server.stop()
