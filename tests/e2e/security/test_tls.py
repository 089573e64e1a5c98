# SPDX-License-Identifier: Apache-2.0
"""TLS for clients and between servers, with certificates that openssl makes."""
import socket
import ssl
import struct

import pytest
from harness.bench import ZKSERVER
from harness.members import Changing, join
from harness.ports import free_port
from harness.servers import APACHE_CLASSPATH, NEVER_MS, QUICK_JVM
from harness.waiting import NO_SERVER, TIMEOUT, wait_for
from kazoo.exceptions import InvalidACLError, NoAuthError
from kazoo.security import make_acl, make_digest_acl

REFUSED = "net closing the connection from 127.0.0.1: TLS: "
SUPER = "CN=admin,O=Test\\, Inc,C=DE"


@pytest.fixture
def authority(authority):
    authority.make("admin")
    return authority


def serial(authority, port):
    """Of the certificate that a new connection is shown."""
    with socket.create_connection(("127.0.0.1", port)) as plain:
        with authority.context().wrap_socket(plain, server_hostname="localhost") as tls:
            return tls.getpeercert()["serialNumber"]


def election_port(server):
    return int(server.settings[f"server.{server.sid}"].split(":")[2])


def word_by_tls(authority, port, word):
    with socket.create_connection(("127.0.0.1", port)) as plain:
        with authority.context().wrap_socket(plain, server_hostname="localhost") as tls:
            tls.sendall(word)
            answer = b""
            while piece := tls.recv(65536):
                answer += piece
            return answer.decode()


def ask_by_java(authority, bench, port, command):
    """What Apache's own client prints; it speaks TLS through Netty."""
    options = {
        "clientCnxnSocket": "org.apache.zookeeper.ClientCnxnSocketNetty",
        "client.secure": "true",
        **authority.stores("ssl", authority.folder / "client.pem"),
    }
    jvm = [*QUICK_JVM, *(f"-Dzookeeper.{key}={value}" for key, value in options.items())]
    jars = f"{APACHE_CLASSPATH}:/usr/share/java/commons-cli.jar"
    main = "org.apache.zookeeper.ZooKeeperMain"
    server = ["-server", f"localhost:{port}"]
    return bench.run(["java", *jvm, "-cp", jars, main, *server, *command.split()]).stdout


def test_clients(authority, new_server, bench):
    """Plain and TLS on one port, TLS only on the other; who shows no certificate stays outside;
    the subject of one is an identity; new files are taken without a session noticing."""
    bench.expect_log(REFUSED)
    bench.expect_log("ssl: keeping the old certificates")
    secure = free_port()
    server = new_server("zkserver", **{
        "secureClientPort": secure,
        "client.portUnification": "true",
        "client.certReload": "true",
        # A JVM may need longer on a busy machine.
        "ssl.handshakeDetectionTimeoutMillis": NEVER_MS,
        "nio.sessionlessCnxnTimeout": NEVER_MS,
        "X509AuthenticationProvider.superUser": SUPER.replace("\\", "\\\\"),
        **authority.stores("ssl", authority.folder / "server.pem"),
    }).start()
    assert f"secureClientPort={secure}\n" in server.four_letter("conf")
    plain = server.client()
    plain.create("/secret", b"s", acl=[make_digest_acl("u", "p", all=True)])
    clients = [server.client(f"127.0.0.1:{port}", **authority.kazoo("client"))
               for port in (secure, server.port)]
    for client in clients:
        with pytest.raises(NoAuthError):
            client.get("/secret")
    assert server.client(f"127.0.0.1:{secure}", **authority.kazoo("admin")).get("/secret")[0] == b"s"

    subject = "CN=client,O=Test\\, Inc,C=DE"
    plain.create("/for-client", b"for client", acl=[make_acl("x509", subject, all=True)])
    clients[0].create("/mine", b"m", acl=[make_acl("auth", "", all=True)])
    assert clients[0].get_acls("/mine")[0] == [make_acl("x509", subject, all=True)]
    assert clients[1].get("/for-client")[0] == b"for client"
    for path in ("/for-client", "/mine"):
        with pytest.raises(NoAuthError):
            plain.get(path)
    with pytest.raises(InvalidACLError):
        plain.create("/nobody", acl=[make_acl("x509", "client", all=True)])

    large = b"x" * 900_000
    clients[0].create("/large", large)
    results = [clients[1].get_async("/large") for _ in range(40)]
    assert all(result.get(timeout=TIMEOUT)[0] == large for result in results)
    assert "Mode: standalone" in word_by_tls(authority, secure, b"srvr")

    # Nobody without a certificate, and nobody in plain where TLS is spoken.
    with socket.create_connection(("127.0.0.1", secure)) as raw:
        bare = authority.context(None).wrap_socket(raw, server_hostname="localhost")
        with pytest.raises((ssl.SSLError, ConnectionError)):
            bare.sendall(b"ruok")
            assert bare.recv(4) == b""
            raise ConnectionError
    with socket.create_connection(("127.0.0.1", secure)) as raw:
        raw.sendall(struct.pack(">i", 44) + bytes(44))
        with pytest.raises(ConnectionResetError):
            raw.recv(1)

    assert "for client\n" in ask_by_java(authority, bench, secure, "get /for-client")

    before = serial(authority, secure)
    sessions = [client.client_id for client in clients]
    states = []
    for client in clients:
        client.add_listener(states.append)
    (authority.folder / "server.pem").write_text("no certificate\n")
    wait_for("the bad file", lambda: "keeping the old certificates" in server.process.log())
    assert serial(authority, secure) == before
    authority.make("server")
    wait_for("the new certificate", lambda: serial(authority, secure) != before)
    assert [client.client_id for client in clients] == sessions
    assert clients[0].get("/large")[0] == large and states == []


def test_what_java_accepts(authority, new_server, server_kind, bench):
    """An authority that is meant for servers' certificates has signed a client's; and a list has a suite that OpenSSL
    lacks."""
    without = "tls ignoring cipher suites that OpenSSL does not support: TLS_ECDH_ECDSA_WITH_AES_128_CBC_SHA"
    bench.expect_log(without)
    secure = free_port()
    pem = authority.make_below(["keyUsage=keyCertSign", "extendedKeyUsage=serverAuth"])
    server = new_server(server_kind, **{
        "secureClientPort": secure,
        "serverCnxnFactory": "org.apache.zookeeper.server.NettyServerCnxnFactory",
        "ssl.ciphersuites": "TLS_ECDH_ECDSA_WITH_AES_128_CBC_SHA,TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256",
        **authority.stores("ssl", authority.folder / "server.pem"),
    }).start()
    client = server.client(f"127.0.0.1:{secure}", **authority.kazoo(pem.stem))
    assert client.exists("/zookeeper")
    if server_kind == "zkserver":
        assert without in server.process.log()


@pytest.mark.threads
def test_commands_reach_a_server_that_speaks_tls_only(authority, new_server, bench):
    """Also if certificates must name the address that they come from, as the server's own does."""
    bench.expect_log("certificate does not name its address")
    secure = free_port()
    server = new_server("zkserver", **{
        "clientPort": None,
        "secureClientPort": secure,
        "ssl.clientHostnameVerification": "true",
        **authority.stores("ssl", authority.folder / "server.pem"),
    })

    def command(name):
        run = bench.run([ZKSERVER, name, server.config], check=False)
        return run.returncode, run.stdout

    assert command("start") == (0, "Starting zookeeper ... STARTED\n")
    status, text = command("status")
    assert status == 0 and "Client SSL: true.\nMode: standalone\n" in text
    authority.make("stranger", san="DNS:localhost,IP:127.0.0.2")
    with socket.create_connection(("127.0.0.1", secure)) as plain:
        tls = authority.context("stranger").wrap_socket(plain, server_hostname="localhost")
        tls.sendall(b"ruok")
        with pytest.raises((ssl.SSLError, ConnectionError)):
            assert tls.recv(4) == b""
            raise ConnectionError
    status, path = command("snapshot")
    assert status == 0 and path.startswith(f"{server.data}/version-2/snapshot.")
    assert command("yield") == (1, "Yielding the lead ... it does not lead (mode: standalone)\n")
    assert command("stop")[0] == 0


@pytest.mark.threads
def test_ensemble(authority, new_ensemble, bench):
    """Three servers by TLS; a follower comes back by it, large values and all. A certificate of the same
    authority that names no configured server opens nothing."""
    bench.expect_log("net refusing an election connection")
    bench.expect_log("net dropping quorum link")
    bench.expect_log("net election connection")
    settings = {
        "sslQuorum": "true",
        "sslQuorumReloadCertFiles": "true",
        **authority.stores("ssl.quorum", authority.folder / "server.pem"),
    }
    ensemble = new_ensemble(**settings).start()
    follower = ensemble.followers()[0]
    client = ensemble.leader().client()  # the one server that is not killed
    client.create("/a", b"x" * 500_000)
    follower.kill9()
    client.set("/a", b"y" * 500_000)
    follower.start()
    wait_for("it serves", follower.is_serving)
    assert follower.client().get("/a")[0] == b"y" * 500_000
    ensemble.assert_equal_trees()

    port = election_port(ensemble.leader())
    before, leader = serial(authority, port), ensemble.leader()
    authority.make("server")
    wait_for("the new certificate", lambda: serial(authority, port) != before)
    follower.restart()
    assert ensemble.leader() is leader and client.get("/a")[0] == b"y" * 500_000

    follower.kill9()
    stranger = authority.make("stranger", san="DNS:elsewhere.example")
    follower.settings["ssl.quorum.keyStore.location"] = stranger
    follower.write_config()
    follower.start(wait=False)
    others = [server for server in ensemble.running() if server is not follower]
    wait_for("a refusal", lambda: any(
        "certificate that does not name its host" in server.process.log() for server in others))
    assert not follower.is_serving()
    client.set("/a", b"z")


@pytest.mark.apache
@pytest.mark.apache_ci
def test_ensemble_with_apache(authority, new_ensemble, bench):
    """One of the three is Apache's, with the same files; each kind leads once."""
    bench.expect_log("net dropping quorum link", "net election connection")
    stores = authority.stores("ssl.quorum", authority.folder / "server.pem")
    ensemble = new_ensemble(("zkserver", "zkserver", "apache"), sslQuorum="true", **stores)
    ensemble.start_led_by_the_last()
    first = ensemble.leader()
    ensemble.client().create("/a", b"1")
    ensemble.assert_equal_trees()
    first.kill9()
    others = [server for server in ensemble.servers if server is not first]
    ensemble.leader()
    ensemble.wait_until_serving().client(others).set("/a", b"2")
    assert {first.kind, ensemble.leader().kind} == {"apache", "zkserver"}
    first.start()
    ensemble.wait_until_serving()
    assert ensemble.assert_equal_trees()["/a"][0] == b"2"


def test_port_unification(authority, new_ensemble):
    """The way from plain to TLS: servers that dial in plain and servers that dial by TLS are one ensemble."""
    stores = authority.stores("ssl.quorum", authority.folder / "server.pem")
    ensemble = new_ensemble(portUnification="true", **stores)
    ensemble.servers[2].settings["sslQuorum"] = "true"
    ensemble.servers[2].write_config()
    ensemble.start()
    client = ensemble.client()
    client.create("/a", b"1")
    ensemble.assert_equal_trees()


def test_a_member_gets_a_port_for_tls(authority, bench):
    """By reconfig, beside the plain one and then instead of it. A restart finds it in the dynamic file."""
    stores = authority.stores("ssl", authority.folder / "server.pem")
    ensemble = Changing(bench, ["zkserver"] * 3, **stores).start()
    member = ensemble.followers()[0]
    admin = ensemble.admin([ensemble.leader()])
    server_part, plain = member.line.split(";")
    secure = f"127.0.0.1:{free_port()}"

    def shows_its_line():
        client = member.client(secure, **authority.kazoo("client"))
        lines = client.get("/zookeeper/config")[0].decode().splitlines()
        client.stop()
        return f"server.{member.sid}={member.line}" in lines

    for clients in (f"{plain};{secure}", f";{secure}"):
        member.line = f"{server_part};{clients}"
        join(admin, member)
        wait_for("the member has it", shows_its_line, ignoring=NO_SERVER)
    with pytest.raises(ConnectionRefusedError):
        socket.create_connection(("127.0.0.1", member.port))
    member.kill9()
    member.start(wait=False)
    assert shows_its_line()
    ensemble.close()
