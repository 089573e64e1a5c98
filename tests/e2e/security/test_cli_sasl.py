# SPDX-License-Identifier: Apache-2.0
"""zkcli logs in by SASL."""
import os
import re
import subprocess

import pytest
from harness.bench import ZKCLI
from harness.sasl import DIGEST, keytab_section, section, server_of
from harness.terminal import Terminal

OK, FAILED, MISUSED, NO_SERVER = 0, 1, 2, 3
SERVERS = ["zkserver", "apache"]


@pytest.fixture(params=SERVERS)
def server(request, bench, new_server):
    path = bench.path("jaas.conf")
    path.write_text(section("Server", DIGEST, user_bob="bob:secret", user_super="adminsecret"))
    return server_of(new_server, request.param, path).start()


@pytest.fixture
def bob(bench):
    path = bench.path("bob")
    path.write_text("sasl:bob:bob:secret\n")
    path.chmod(0o600)
    return path


@pytest.fixture
def zkcli(bench):
    """zkcli(server, words...): (exit status, standard output, standard error)"""

    def run(server, *words, stdin="", env=None):
        argv = [ZKCLI, "-server", f"localhost:{server.port}", *words]
        done = bench.run(argv, stdin=stdin, env=env, check=False)
        return done.returncode, done.stdout, done.stderr

    return run


@pytest.mark.threads
@pytest.mark.apache_ci
def test_by_password(server, zkcli, bob):
    login = ("-o", f"auth_file={bob}")
    assert zkcli(server, *login, "create", "/mine", "1", "auth::cdrwa") == (OK, "Created /mine\n", "")
    assert zkcli(server, *login, "getAcl", "/mine")[1] == "'sasl,'bob\n: cdrwa\n"
    assert zkcli(server, *login, "get", "/mine")[1] == "1\n"
    assert zkcli(server, "get", "/mine")[0] == FAILED
    assert "sasl: bob" in zkcli(server, *login, "whoami")[1]


def test_jaas_file_of_javas_clients(bench, server, zkcli):
    path, settings = bench.path("client.conf"), bench.path("client.properties")
    path.write_text(section("Client", DIGEST, username="bob", password="bob:secret"))
    assert "sasl: bob" in zkcli(server, "-o", f"jaas={path}", "whoami")[1]
    path.write_text(section("Ours", DIGEST, username="bob", password="bob:secret"))
    assert f"{path}: Client: there is no such section" in zkcli(server, "-o", f"jaas={path}", "whoami")[2]
    settings.write_text(f"java.security.auth.login.config={path}\nzookeeper.sasl.clientconfig=Ours\n")
    assert "sasl: bob" in zkcli(server, "-client-configuration", settings, "whoami")[1]
    with settings.open("a") as more:
        more.write("zookeeper.sasl.client=false\n")
    assert "sasl: bob" not in zkcli(server, "-client-configuration", settings, "whoami")[1]


def test_no_secret_is_dumped(bench, server, bob):
    """The kernel gives the files in /proc of a process that it would not dump to root, whosever it is."""
    somebody = 65534
    os.chown(bob, somebody, -1)
    program, login = os.open(ZKCLI, os.O_RDONLY), os.open(bob, os.O_RDONLY)

    def owner(*options):
        with subprocess.Popen(
            ["zkcli", "-server", f"localhost:{server.port}", *options], executable=f"/proc/self/fd/{program}",
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, pass_fds=(program, login), user=somebody,
            env=bench.environment(),
        ) as shell:
            shell.stdin.write(b"whoami\n")
            shell.stdin.flush()
            assert b"Auth scheme" in shell.stdout.readline()
            return os.stat(f"/proc/{shell.pid}/environ").st_uid

    assert owner() == somebody
    assert owner("-o", f"auth_file=/proc/self/fd/{login}") == 0
    os.close(program)
    os.close(login)


@pytest.mark.threads
def test_wrong_password_is_told_once(bench, server, zkcli, bob):
    bench.expect_log("refusing the SASL login of .* wrong password of user bob")
    bob.write_text("sasl:bob:wrong\n")
    refused = (
        "KeeperErrorCode = AuthFailed for /\n"
        f"zkcli: localhost:{server.port}: the login of bob is refused\n"
    )
    assert zkcli(server, "-o", f"auth_file={bob}", "ls", "/") == (FAILED, "", refused)
    shell = Terminal(bench, [ZKCLI, "-server", f"localhost:{server.port}", "-o", f"auth_file={bob}"])
    shell.wait_to_see("state:AuthFailed")
    shell.wait_to_see("(AUTH_FAILED) 0]")
    bob.write_text("sasl:bob:bob:secret\n")
    shell.press("ls /\n")
    shell.wait_to_see("the login of bob is refused")
    shell.press("quit\n")
    shell.end()
    assert shell.shown.count("wrong") == 0


@pytest.mark.parametrize("kind", SERVERS)
def test_server_that_wants_a_login(bench, new_server, zkcli, bob, kind):
    path = bench.path("jaas.conf")
    path.write_text(section("Server", DIGEST, user_bob="bob:secret"))
    server = server_of(new_server, kind, path, sessionRequireClientSASLAuth="true").start()
    for _ in range(5):  # the connection may be gone before the command is sent, or after
        status, out, err = zkcli(server, "ls", "/")
        assert (status, out) == (FAILED, "")
        assert "KeeperErrorCode = Session closed because client failed to authenticate for /\n" in err
        assert "`-o auth_file=FILE` or `-o kerberos`" in err
    assert zkcli(server, "-o", f"auth_file={bob}", "ls", "/") == (OK, "[zookeeper]\n", "")


@pytest.mark.parametrize("kind", SERVERS)
def test_addauth_where_nobody_is_served_without(new_server, zkcli, kind):
    server = new_server(kind, **{"enforce.auth.enabled": "true", "enforce.auth.schemes": "digest"}).start()
    for _ in range(5):
        assert zkcli(server, stdin="addauth digest bob:secret\nls /\n") == (OK, "[zookeeper]\n", "")


def test_what_does_not_fit_together(server, zkcli, bob):
    def refusal(options):
        status, out, err = zkcli(server, "-o", options, "ls", "/")
        assert (status, out) == (MISUSED, "")
        return err

    assert "a session has one login" in refusal(f"kerberos,auth_file={bob}")
    assert "need the option kerberos" in refusal("kerberos_keytab=/nowhere")
    bob.chmod(0o644)
    assert "others may read it" in refusal(f"auth_file={bob}")
    bob.chmod(0o600)
    bob.write_text("sasl:bob:bob:secret\nsasl:super:adminsecret\n")
    assert "a session has one login" in refusal(f"auth_file={bob}")
    bob.write_text("sasl:bob\n")
    assert "sasl:USER:PASSWORD" in refusal(f"auth_file={bob}")


@pytest.mark.threads
@pytest.mark.apache_ci
def test_by_kerberos(kerberos_server, realm, zkcli):
    """With a key tab, and with the ticket of kinit."""
    keytab = realm.keytab("alice", "app/host")
    known = {"env": realm.environment}
    login = ("-o", f"kerberos,kerberos_keytab={keytab}")
    assert "sasl: alice@TEST.ZK" in zkcli(kerberos_server, *login, "whoami", **known)[1]
    login = ("-o", f"kerberos,kerberos_keytab={keytab},kerberos_principal=app/host")
    assert "sasl: app/host@TEST.ZK" in zkcli(kerberos_server, *login, "whoami", **known)[1]
    carol = realm.log_in("carol")
    assert "sasl: carol@TEST.ZK" in zkcli(kerberos_server, "-o", "kerberos", "whoami", env=carol)[1]
    cache = carol.pop("KRB5CCNAME")
    assert "sasl: carol@TEST.ZK" in zkcli(kerberos_server, "-o", f"kerberos,kerberos_ccache={cache}", "whoami", env=carol)[1]


@pytest.mark.parametrize("kind", SERVERS)
def test_servers_with_one_principal(bench, new_server, realm, zkcli, kind):
    """As behind one address, or where nobody knows the servers' names."""
    path, settings = bench.path("jaas.conf"), bench.path("client.properties")
    service = "zk/all.example"
    path.write_text(keytab_section("Server", realm.keytab(service), f"{service}@TEST.ZK"))
    config = f"-Djava.security.krb5.conf={realm.config}"
    ours = {"java.security.krb5.conf": realm.config} if kind == "zkserver" else {}
    server = server_of(new_server, kind, path, jvm=[config], **ours)
    server.environment = {"KRB5RCACHEDIR": str(realm.folder)}
    server.start()
    carol = realm.log_in("carol")
    assert "sasl: carol" in zkcli(server, "-o", f"kerberos,kerberos_service={service}", "whoami", env=carol)[1]
    settings.write_text(f"zookeeper.server.principal={service}@TEST.ZK\nzookeeper.sasl.client.username=zookeeper\n")
    assert "sasl: carol" in zkcli(server, "-o", "kerberos", "-client-configuration", settings, "whoami", env=carol)[1]


def test_kerberos_says_what_is_wrong(kerberos_server, realm, zkcli):
    known = {"env": {**realm.environment, "KRB5CCNAME": "FILE:/nowhere/cache"}}
    status, _, err = zkcli(kerberos_server, "-o", "kerberos", "ls", "/", **known)
    assert status == NO_SERVER and "Kerberos: " in err and "/nowhere/cache" in err
    keytab = realm.keytab("alice")
    realm.stop()
    status, _, err = zkcli(kerberos_server, "-o", f"kerberos,kerberos_keytab={keytab}", "ls", "/", **known)
    assert status == NO_SERVER and "Cannot contact any KDC" in err


def test_old_tickets_of_kinit_are_renewed(bench, kerberos_server, realm, zkcli):
    """As kinit -R does it, when their end is near."""
    carol = realm.log_in("carol")
    for principal in ("carol", "krbtgt/TEST.ZK"):
        bench.run(["kadmin.local", "-q", f"modprinc -maxrenewlife 1day {principal}"], env=realm.environment)
    bench.run(["kinit", "-l", "1h", "-r", "2h", "-k", "-t", realm.folder / "carol.keytab", "carol"], env=carol)
    cache = realm.folder / "carol.cache"

    def renewals_after_a_login():
        assert "sasl: carol@TEST.ZK" in zkcli(kerberos_server, "-o", "kerberos", "whoami", env=carol)[1]
        return len(re.findall("TGS_REQ .*ISSUE: .* for krbtgt/", (realm.folder / "kdc.log").read_text()))

    assert renewals_after_a_login() == 0
    # The client computes a ticket's age from the cache: backdated, it has one of ten hours left.
    realm.backdate(cache, 9 * 3600)
    assert renewals_after_a_login() == 1
    assert renewals_after_a_login() == 1, "the cache has the renewed ticket"
