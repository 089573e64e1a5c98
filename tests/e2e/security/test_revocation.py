# SPDX-License-Identifier: Apache-2.0
"""Certificates that their authority has revoked. It tells so at 127.0.0.1."""
import socket
import ssl
from concurrent.futures import ThreadPoolExecutor

import pytest
from harness.bench import ZKCLI
from harness.certificates import Authority
from harness.ports import free_port
from harness.revocation import LIST, STATUS, TellingAuthority
from harness.waiting import wait_for

pytestmark = pytest.mark.threads


@pytest.fixture
def authority(bench):
    made = TellingAuthority(bench.path("certificates"))
    for name in "server", "client", "lost":
        made.make_telling(name)
    yield made
    made.close()


def lets_in(authority, port, name):
    """Whether it answers who shows this certificate. By TLS 1.3 a client hears of a refusal only afterwards."""
    try:
        with socket.create_connection(("127.0.0.1", port)) as plain:
            with authority.context(name).wrap_socket(plain, server_hostname="localhost") as tls:
                tls.sendall(b"srvr")
                return b"Zookeeper version" in tls.recv(1000)
    except (ssl.SSLError, ConnectionError):
        return False


def wait_until_in(authority, port, name):
    """The authority may take longer than a server waits for it, on a busy machine."""
    wait_for(f"{name} is let in", lambda: lets_in(authority, port, name))


def start(authority, new_server, kind="zkserver", **settings):
    port = free_port()
    server = new_server(kind, **{
        "secureClientPort": port,
        "serverCnxnFactory": "org.apache.zookeeper.server.NettyServerCnxnFactory",
        **authority.stores("ssl", authority.folder / "server.pem"),
        **settings,
    })
    server.start()
    wait_until_in(authority, port, "client")
    return server, port


@pytest.mark.parametrize("kind", ["zkserver", "apache"])
def test_clients_by_lists(kind, authority, new_server, bench):
    bench.expect_log("TLS: ")
    authority.revoke("lost")
    authority.make("silent")
    _, port = start(authority, new_server, kind, ssl__crl="true")
    assert not lets_in(authority, port, "lost")
    assert not lets_in(authority, port, "silent"), "nobody can tell"
    assert set(authority.asked) == {LIST}


def test_lists_at_https(authority, new_server, bench):
    """A list is signed, so that it does not matter who brings it."""
    bench.expect_log("TLS: ")
    authority.speak_tls()
    for name in "server", "client", "lost":
        authority.make_telling(name)
    authority.revoke("lost")
    _, port = start(authority, new_server, ssl__crl="true")
    assert not lets_in(authority, port, "lost")
    assert set(authority.asked) == {LIST}


def test_lists_at_ldap(authority, new_server, bench):
    """Cannot be read, which the server says before anybody is refused for it."""
    warning = "cannot fetch this server's CRL from ldap://127.0.0.1/cn=list: only http"
    bench.expect_log(warning, "TLS: ")
    authority.url = "ldap://127.0.0.1"
    authority.make("server", extensions=["crlDistributionPoints=URI:ldap://127.0.0.1/cn=list"])
    server, port = start(authority, new_server, ssl__crl="true")
    assert warning in server.process.log() and not lets_in(authority, port, "server")


@pytest.mark.parametrize("kind", ["zkserver", "apache"])
def test_clients_by_a_responder(kind, authority, new_server, bench):
    """It is asked for each connection; sessions that there are go on."""
    bench.expect_log("TLS: ")
    server, port = start(authority, new_server, kind, ssl__crl="true", ssl__ocsp="true")
    client = server.client(f"127.0.0.1:{port}", **authority.kazoo("client"))
    authority.revoke("client")
    assert not lets_in(authority, port, "client")
    assert client.exists("/") and STATUS in authority.asked


def test_clients_of_an_authority_that_is_silent(authority, new_server, bench):
    """The list takes a responder's place; without either nobody new is let in, and the server serves on."""
    bench.expect_log("TLS: ")
    authority.make_telling("listed", by=["crl"])
    authority.make_telling("asked", by=["ocsp"])
    server, port = start(authority, new_server, ssl__ocsp="true")
    wait_until_in(authority, port, "listed")
    authority.close()
    # The log has one such line in ten seconds.
    wait_for("the reason", lambda: not lets_in(authority, port, "asked")
             and "its OCSP responder does not answer" in server.process.log())
    assert server.client().exists("/")


def test_an_authority_that_keeps_one_waiting(authority, new_server, bench):
    """It holds up neither the server's other clients nor the server's end."""
    bench.expect_log("TLS: ")
    with socket.create_server(("127.0.0.1", 0)) as mute:
        told, authority.url = authority.url, f"http://127.0.0.1:{mute.getsockname()[1]}"
        authority.make_telling("waiting")
        authority.url = told
        server, port = start(authority, new_server, ssl__ocsp="true",
                             ssl__handshakeDetectionTimeoutMillis=2000)
        assert not lets_in(authority, port, "waiting")
        wait_until_in(authority, port, "client")
        assert server.stop() == 0


def test_what_somebody_else_says_does_not_count(authority, new_server, bench):
    """Lists and answers come by plain HTTP: the signature makes them the authority's."""
    bench.expect_log("TLS: ")
    for name in "asked", "listed":
        authority.make_telling(name, by=["ocsp"] if name == "asked" else ["crl"])
    server, port = start(authority, new_server, ssl__ocsp="true")
    authority.signer = Authority(bench.path("strangers"))
    assert not lets_in(authority, port, "asked") and not lets_in(authority, port, "listed")
    assert set(authority.asked) == {LIST, STATUS}
    authority.signer = authority
    wait_until_in(authority, port, "asked")


@pytest.mark.parametrize("way, asked", [("crl", {LIST}), ("ocsp", {STATUS})])
def test_zkcli(authority, new_server, bench, way, asked):
    """It tells a server nothing whose certificate was revoked, or may have been."""
    bench.expect_log("TLS: ")
    _, port = start(authority, new_server)
    settings = bench.path("client.properties")
    stores = authority.stores("zookeeper.ssl", authority.folder / "client.pem")
    lines = {"zookeeper.client.secure": "true", f"zookeeper.ssl.{way}": "true", **stores}
    settings.write_text("".join(f"{key}={value}\n" for key, value in lines.items()))

    def ask():
        command = [ZKCLI, "-server", f"localhost:{port}", "-client-configuration", settings, "ls", "/"]
        done = bench.run(command, check=False)
        return done.stdout or done.stderr

    assert ask() == "[zookeeper]\n" and set(authority.asked) == asked
    authority.revoke("server")
    assert f"zkcli: localhost:{port}: TLS: certificate revoked\n" in ask()
    authority.close()
    assert "TLS: certificate refused, it may have been revoked: " in ask()


def test_servers(authority, new_ensemble, bench):
    """A member whose certificate was revoked stays outside."""
    bench.expect_log("net refusing an election connection", "net dropping quorum link", "net election connection")
    authority.revoke("lost")
    stores = authority.stores("ssl.quorum", authority.folder / "server.pem")
    ensemble = new_ensemble(sslQuorum="true", ssl__quorum__crl="true", **stores).start()
    client = ensemble.leader().client()
    client.create("/a", b"1")
    ensemble.assert_equal_trees()
    follower = ensemble.followers()[0]
    follower.kill9()
    follower.settings["ssl.quorum.keyStore.location"] = authority.folder / "lost.pem"
    follower.write_config()
    follower.start(wait=False)
    others = [server for server in ensemble.running() if server is not follower]
    wait_for("a refusal", lambda: any("certificate revoked" in server.process.log() for server in others))
    assert not follower.is_serving()
    client.set("/a", b"2")


@pytest.mark.parametrize("at_once", [1, 8])
def test_all_threads_use_the_cached_crl(authority, new_server, at_once):
    """With ssl.ocsp, connections are spread over the threads."""
    authority.make_telling("listed", by=["crl"])
    _, port = start(authority, new_server, ssl__ocsp="true")
    wait_until_in(authority, port, "listed")
    authority.close()
    with ThreadPoolExecutor(at_once) as pool:
        assert all(pool.map(lambda _: lets_in(authority, port, "listed"), range(8)))
