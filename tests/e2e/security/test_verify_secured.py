# SPDX-License-Identifier: Apache-2.0
"""zkserver verify with the TLS and login options of zkcli."""
import pytest
from harness.bench import ZKSERVER
from harness.ports import free_port
from harness.sasl import DIGEST, kazoo, section, server_of, server_with_keytab
from kazoo.security import make_acl, make_digest_acl


EQUAL, DIFFERENT, TROUBLE = 0, 1, 2


def verify(bench, one, other, options=None, env=None):
    done = bench.run([ZKSERVER, "verify", *(["-o", options] if options else []), one, other], env=env, check=False)
    return done.returncode, done.stdout + done.stderr


@pytest.mark.parametrize("kind", ["zkserver", "apache"])
def test_tls_and_password(bench, new_server, authority, kind):
    bench.expect_log("refusing the SASL login", "TLS")
    jaas, login, port = bench.path("jaas.conf"), bench.path("login"), free_port()
    jaas.write_text(section("Server", DIGEST, user_bob="secret"))
    settings = authority.stores("ssl", authority.folder / "server.pem")
    if kind == "apache":
        settings["serverCnxnFactory"] = "org.apache.zookeeper.server.NettyServerCnxnFactory"
    server = server_of(new_server, kind, jaas, secureClientPort=port, sessionRequireClientSASLAuth="true", **settings)
    bob = server.start().client(**kazoo("bob", "secret"))
    if kind == "apache":  # it opens its TLS port last; kazoo waits for that, and verify does not
        server.client(f"127.0.0.1:{port}", **authority.kazoo("client"), **kazoo("bob", "secret")).stop()
    bob.create("/digest", b"1", acl=[make_digest_acl("ann", "pw", all=True)])
    bob.create("/sasl", b"x" * 900000, acl=[make_acl("sasl", "bob", all=True)])
    # More requests than the connection buffers.
    for created in [bob.create_async(f"/sasl/{number}{'n' * 2000}") for number in range(300)]:
        created.get()
    login.touch(0o600)
    login.write_text("sasl:bob:secret\ndigest:ann:pw\n")
    secure = f"localhost:{port}"
    tls = f"tls,tls_ca={authority.pem},tls_cert={authority.folder}/client.pem"
    status, output = verify(bench, secure, secure, f"{tls},auth_file={login}")
    assert status == EQUAL and "not compared" not in output and " 301 " in output, output
    status, output = verify(bench, secure, secure, tls)
    assert status == TROUBLE and "requires authentication" in output, output
    status, output = verify(bench, secure, secure, f"tls,tls_cert={authority.folder}/client.pem,auth_file={login}")
    assert status == TROUBLE and "certificate verify failed" in output, output
    login.write_text("sasl:bob:wrong\n")
    status, output = verify(bench, secure, secure, f"{tls},auth_file={login}")
    assert status == TROUBLE and "the login of bob is refused" in output, output


def test_kerberos(bench, new_server, realm):
    keytab = realm.keytab("zookeeper/localhost")
    servers = [server_with_keytab(bench, new_server, realm, "zookeeper/localhost", keytab).start() for _ in range(2)]
    for number, server in enumerate(servers):
        server.client().create("/f", b"%d" % number, acl=[make_acl("sasl", "alice@TEST.ZK", all=True)])
    status, output = verify(bench, *(f"localhost:{s.port}" for s in servers), "kerberos", realm.log_in("alice"))
    assert status == DIFFERENT and "not compared" not in output and "/f" in output, output


@pytest.mark.parametrize("options, error", [
    ("tsl", "-o tsl: there is no such option"),
    ("tls_ca=ca.pem", "need the option tls"),
    ("auth_file=./missing", "./missing: No such file"),
])
def test_invalid_options(bench, new_server, options, error):
    server = new_server("zkserver").start()
    status, output = verify(bench, server.hosts, server.hosts, options)
    assert status == TROUBLE and error in output, output
