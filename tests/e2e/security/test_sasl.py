# SPDX-License-Identifier: Apache-2.0
"""Clients that log in by SASL, at both servers."""
import re
from urllib.request import urlopen

import pytest
from harness import rawzk as z
from harness.ports import free_port
from harness.sasl import DIGEST, Login, is_refused, java_shell, kazoo, section, server_of
from kazoo.exceptions import NoAuthError
from kazoo.security import make_acl

AUTH_FAILED, REQUIRES_AUTH, NO_AUTH = -115, -124, -102
USERS = {"user_super": "adminsecret", "user_bob": "bobsecret"}
REFUSED = "net refusing the SASL login of 127.0.0.1:"


@pytest.fixture
def jaas(bench):
    """With users for a server, and bob for a client."""
    path = bench.path("jaas.conf")
    client = section("Client", DIGEST, username="bob", password="bobsecret")
    path.write_text(section("Server", DIGEST, **USERS) + client)
    return path


@pytest.fixture
def server(new_server, server_kind, jaas, request):
    """It has the users of the file."""
    marker = request.node.get_closest_marker("own_server")
    settings = marker.kwargs if marker else {}
    return server_of(new_server, server_kind, jaas, **settings).start()


def ids_of(conn):
    return conn.ok(z.WHO_AM_I)


def test_kazoo_logs_in(bench, server):
    bench.expect_log(REFUSED)
    bob = server.client(**kazoo("bob", "bobsecret"))
    bob.create("/mine", b"m", acl=[make_acl("auth", "", all=True)])
    assert bob.get_acls("/mine")[0] == [make_acl("sasl", "bob", all=True)]
    with pytest.raises(NoAuthError):
        server.client().get("/mine")
    assert is_refused(server, "bob", "wrong")


def test_javas_client_logs_in(bench, server, jaas):
    assert "Created /mine" in java_shell(bench, server, jaas, "create", "/mine", "m", "auth::cdrwa")
    assert "'sasl,'bob" in java_shell(bench, server, jaas, "getAcl", "/mine")


def test_tokens(server):
    conn = server.raw()
    err, token = Login(conn).all()
    assert err == 0 and token.startswith(b"rspauth=") and len(token) == 40
    assert ids_of(conn) == [("ip", "127.0.0.1"), ("sasl", "bob")]


def failures(server):
    """What becomes of logins that fail: error, token, and whether the connection stays."""
    told = {}
    for name, user, password in (("password", "bob", "wrong"), ("user", "eve", "wrong")):
        conn = server.raw()
        told[name] = (*Login(conn, user, password).all(), is_alive(conn))
    conn = server.raw()
    Login(conn).all()
    told["second"] = (*Login(conn).say(b""), is_alive(conn))
    return told


def is_alive(conn):
    """Whether it gets an answer; one that is closed gets none, or an error and then none."""
    try:
        reply = conn.ping()
    except ConnectionError:
        return False
    return reply is not None and reply.err == 0


@pytest.mark.threads
@pytest.mark.apache_ci
def test_who_fails_is_refused(bench, server):
    bench.expect_log(REFUSED)
    assert failures(server) == dict.fromkeys(("password", "user", "second"), (AUTH_FAILED, None, False))
    conn = server.raw()
    assert conn.auth("sasl", b"bob").err == AUTH_FAILED
    assert conn.is_closed()


def test_a_password_is_one_users(bench, new_server, jaas):
    """Ours only: Apache's server compares a user that it does not know with the one before."""
    bench.expect_log(REFUSED)
    server = server_of(new_server, "zkserver", jaas).start()
    assert Login(server.raw()).all()[0] == 0
    assert Login(server.raw(), "eve", "bobsecret").all() == (AUTH_FAILED, None)


@pytest.mark.own_server(allowSaslFailedClients="true")
def test_who_fails_may_stay(bench, server):
    bench.expect_log("net continuing unauthenticated after the failed SASL login of 127.0.0.1:")
    assert failures(server) == dict.fromkeys(("password", "user", "second"), (0, None, True))


@pytest.mark.own_server(sessionRequireClientSASLAuth="true", allowSaslFailedClients="true")
def test_nobody_is_served_without_a_login(bench, server):
    bench.expect_log(REFUSED)
    for op in (z.PING, z.CLOSE, z.GET_CHILDREN):
        stranger = server.raw()
        assert stranger.err(op) == REQUIRES_AUTH
        assert stranger.is_closed()
    conn = server.raw()
    assert conn.auth("digest", b"a:b").err == 0
    assert Login(conn, "bob", "wrong").all() == (REQUIRES_AUTH, None)
    conn = server.raw()
    Login(conn).all()
    assert conn.ping().err == 0


@pytest.mark.own_server(enforce__auth__enabled="true", enforce__auth__schemes="digest,sasl")
def test_sasl_is_one_of_the_ways_to_prove_oneself(server):
    for prove in (lambda conn: conn.auth("digest", b"a:b"), lambda conn: Login(conn).all()):
        conn = server.raw()
        prove(conn)
        assert conn.ping().err == 0


@pytest.mark.own_server(superUser="bob")
def test_the_super_user(server):
    owner = server.raw()
    owner.auth("digest", b"a:b")
    owner.ok(z.CREATE, z.create_body("/x", acl=[(31, "auth", "")]))
    conn = server.raw()
    Login(conn).all()
    assert set(ids_of(conn)) == {("ip", "127.0.0.1"), ("sasl", "bob"), ("super", "")}
    conn.ok(z.GET_DATA, z.watched("/x"))
    # Whose name is super has what any other user of SASL has, and no more.
    conn = server.raw()
    Login(conn, "super", "adminsecret").all()
    assert conn.err(z.GET_DATA, z.watched("/x")) == -102
    owner.ok(z.CREATE, z.create_body("/y", acl=[(31, "sasl", "eve")]))
    conn.ok(z.GET_DATA, z.watched("/y"))


@pytest.mark.own_server(**{"superUser": "eve", "superUser.1": "bob", "superUser.ops": "alice"})
def test_several_super_users(server):
    conn = server.raw()
    Login(conn).all()
    assert ("super", "") in ids_of(conn)
    conn = server.raw()
    Login(conn, "super", "adminsecret").all()
    assert ("super", "") not in ids_of(conn)


@pytest.mark.own_server(SASLAuthenticationProvider__superPassword="s3cret")
def test_the_password_of_super(bench, server):
    """It counts, and not that of the JAAS file."""
    bench.expect_log(REFUSED)
    conn = server.raw()
    assert Login(conn, "super", "s3cret").all()[0] == 0
    assert ("sasl", "super") in ids_of(conn)
    assert Login(server.raw(), "super", "adminsecret").all() == (AUTH_FAILED, None)
    assert Login(server.raw()).all()[0] == 0


@pytest.mark.own_server(letAnySaslUserDoX="everybody")
def test_an_entry_for_all_who_have_logged_in(server):
    owner = server.raw()
    acl = [(1, "sasl", "everybody"), (31, "sasl", "eve")]
    owner.ok(z.CREATE, z.create_body("/x", acl=acl))
    assert owner.err(z.GET_DATA, z.watched("/x")) == NO_AUTH
    conn = server.raw()
    Login(conn).all()
    conn.ok(z.GET_DATA, z.watched("/x"))
    assert conn.err(z.SET_DATA, z.set_body("/x", b"")) == NO_AUTH
    assert ids_of(conn) == [("ip", "127.0.0.1"), ("sasl", "bob")]


def test_what_is_an_acl(server):
    conn = server.raw()
    good = ["bob", "a@R", "a/b@R", "a/b/c", "x y", "@", "/", "a/@", ""]
    bad = ["a@b@c", "a/b/c@R", "a@b/c"]
    errors = [conn.err(z.CREATE, z.create_body("/a", acl=[(31, "sasl", id)], flags=2))
              for id in good + bad]
    assert errors == [0] * len(good) + [-114] * len(bad)
    assert conn.err(z.CREATE, z.create_body("/a", acl=[(31, "sasl", None)])) == -5


def test_a_failed_login_is_told_once_with_the_users_name(bench, new_server, jaas):
    bench.expect_log(REFUSED)
    server = server_of(new_server, "zkserver", jaas).start()
    Login(server.raw(), "bob", "wr0ng").all()
    Login(server.raw(), "e\nve", "wr0ng").all()
    lines = [line.split(": ", 1)[1] for line in server.process.log().splitlines() if "SASL" in line]
    assert lines == ["wrong password of user bob", "there is no user e?ve"]
    assert "wr0ng" not in server.process.log()


@pytest.mark.threads
@pytest.mark.slow
def test_an_unfinished_login_ends(bench, new_server, jaas):
    """And whoever is in the middle of one is not held up by others."""
    bench.expect_log("its SASL login was not finished within 4000 ms")
    server = server_of(new_server, "zkserver", jaas, nio__sessionlessCnxnTimeout=4000).start()
    slow = [server.raw() for _ in range(20)]
    for conn in slow:
        Login(conn).begin()
    done = server.raw()
    assert Login(done).all()[0] == 0
    assert all(conn.is_closed() for conn in slow)
    assert done.ping().err == 0


def test_a_server_without_sasl_says_so_once(bench, new_server, jaas):
    """Java's client would come back for ever if there were no room for a token in the answer."""
    bench.expect_log(REFUSED)
    server = new_server("zkserver").start()
    assert Login(server.raw()).say(b"") == (AUTH_FAILED, None)
    assert is_refused(server, "bob", "bobsecret")
    said = java_shell(bench, server, jaas, "ls", "/")
    assert "KeeperErrorCode = AuthFailed" in said
    assert server.process.log().count(REFUSED) == 3
    assert "SASL is not configured (java.security.auth.login.config)" in server.process.log()


@pytest.mark.parametrize("text, environment, said", [
    ("Server {", {}, r"jaas.conf:2: expected the class of a login module"),
    (section("Server", DIGEST, username="bob"), {}, 'section Server has no user_NAME="PASSWORD"'),
    (section("Server", "a.B", user_bob="b"), {}, "section Server needs the module"),
    (section("Client", DIGEST, user_bob="b"), {}, "has no section Server, which is needed because"),
    (section("Server", DIGEST, user_bob="b"), {"SASL_PATH": "/nonexistent"},
     "libsasl2 has no DIGEST-MD5; install libsasl2-modules"),
])
def test_a_server_that_could_let_nobody_in_does_not_start(bench, new_server, jaas, text, environment, said):
    bench.expect_log("ERROR sasl ")
    jaas.write_text(text + "\n")
    server = server_of(new_server, "zkserver", jaas, sessionRequireClientSASLAuth="true")
    server.environment = environment
    server.start(wait=False)
    assert server.process.wait() != 0
    assert said in server.process.log()


def secrets_in_memory(pid, secrets):
    """Those that a core dump would have."""
    found = set()
    maps = open(f"/proc/{pid}/smaps").read()
    with open(f"/proc/{pid}/mem", "rb", buffering=0) as memory:
        for part in re.split(r"\n(?=[0-9a-f]+-[0-9a-f]+ )", maps):
            first, last, mode = re.match(r"(\w+)-(\w+) (\S+)", part).groups()
            flags = re.search(r"VmFlags:(.*)", part)[1].split()
            if "w" not in mode or "dd" in flags or "io" in flags:
                continue
            memory.seek(int(first, 16))
            content = memory.read(int(last, 16) - int(first, 16))
            found.update(secret for secret in secrets if secret in content)
    return found


def test_passwords_are_in_no_core_dump_and_no_page(bench, new_server, jaas):
    port = free_port()
    server = server_of(new_server, "zkserver", jaas, admin__enableServer="true",
                       admin__serverPort=port,
                       SASLAuthenticationProvider__superPassword="topsecret").start()
    assert Login(server.raw(), "super", "topsecret").all()[0] == 0
    conn = server.raw()
    login = Login(conn)
    proof = login.client.process(login.begin())
    assert login.say(proof)[0] == 0
    response = re.search(rb"response=(\w+)", proof)[1]
    assert conn.ping().err == 0
    known = str(server.data).encode()
    assert secrets_in_memory(server.process.pid, [known]) == {known}
    secrets = [b"bobsecret", b"adminsecret", b"topsecret", response]
    assert secrets_in_memory(server.process.pid, secrets) == set()
    shown = server.four_letter("conf") + server.four_letter("envi") + server.process.log()
    shown += urlopen(f"http://127.0.0.1:{port}/commands/configuration").read().decode()
    assert "secret" not in shown
