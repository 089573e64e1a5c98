# SPDX-License-Identifier: Apache-2.0
"""The routes of the status page that read znodes: each shows what a client with the same credentials would see."""
import json

import pytest
from harness.admin import AdminPort
from harness.bench import ZKCLI, ZKSERVER
from kazoo.security import make_acl, make_digest_acl

BOB = make_digest_acl("bob", "pw", all=True)
READABLE = make_acl("world", "anyone", read=True)


@pytest.fixture
def site(new_server):
    server = new_server("zkserver")
    port = AdminPort(server, admin__editors=make_digest_acl("eve", "pw").id.id)
    server.start()
    zk = server.client()
    zk.add_auth("digest", "bob:pw")
    zk.create("/app", None)
    zk.create("/app/secret", b"for bob", acl=[BOB])
    zk.create("/app/secret/open", b"")
    zk.create("/app/secret/open/Key", b"\xff")
    zk.create("/app/secret-key", b"1", acl=[BOB, READABLE])
    zk.create("/app/lock", ephemeral=True)
    zk.create("/key")
    return server, port, zk


def get(port, route, login=None):
    return port.get(route, **({"Authorization": f"digest {login}"} if login else {}))


def ask(port, route, login=None):
    return json.loads(get(port, route, login).text)


def create_many(zk, parent, count):
    zk.create(parent)
    for first in range(0, count, 2000):
        multi = zk.transaction()
        for number in range(first, min(first + 2000, count)):
            multi.create(f"{parent}/n{number:05}")
        assert all(isinstance(result, str) for result in multi.commit())


def test_login_and_acl(site):
    _, port, _ = site
    for path, login, state in [
        ("/app/secret", None, None),
        ("/app/secret", "bob:pw", "verified"),
        ("/app/secret", "bob:other", "wrong password"),
        ("/app/secret", "bo:pw", "unverified"),
        ("/app", "bob:other", "unverified"),
        ("/app", "eve:pw", "verified"),
        ("/missing", "eve:other", "wrong password"),
    ]:
        assert ask(port, f"/znode?path={path}", login)["login"] == state, (path, login)
    assert ask(port, "/znode?path=/app/secret-key")["acl"][0]["id"] == "bob:x"
    assert ask(port, "/znode?path=/app/secret-key", "bob:pw")["acl"][0]["id"] == BOB.id.id


def test_a_new_znode_has_its_parents_acl_without_the_mode(site):
    _, port, zk = site
    eve = make_digest_acl("eve", "pw", all=True)
    mode = make_acl("digest", "zkfs1;mode=0700;uid=0;gid=33:-")
    zk.create("/private", acl=[BOB, mode, eve])
    assert port.edit("PUT", "/private/new", b"", user="eve:pw") == (200, None)
    assert zk.get_acls("/private/new")[0] == [BOB, eve]
    shown = ask(port, "/znode?path=/private/new", "eve:pw")
    assert shown["is_text"] and shown["data"] == ""
    assert port.edit("PUT", "/private&version=0", b"v", user="eve:pw") == (200, None)
    assert zk.get_acls("/private")[0] == [BOB, mode, eve]


def test_export_counts_quotas(bench, site):
    server, port, _ = site
    bench.run([ZKCLI, "-server", server.hosts, "setquota", "-n", "50", "/app"])
    counts = [get(port, f"/znode/export?path={path}").headers["Export-Quotas"] for path in ("/", "/app", "/key")]
    assert counts == ["1", "1", "0"]


def test_search(site):
    _, port, zk = site
    assert ask(port, "/znode/search?path=/&name=kEy")["paths"] == ["/app/secret-key", "/key"]
    found = ask(port, "/znode/search?path=/app&name=key", "bob:pw")
    assert found["paths"] == ["/app/secret-key", "/app/secret/open/Key"]
    assert ask(port, "/znode/search?path=/app/secret&name=key")["error"] == "no permission"
    create_many(zk, "/many", 6000)  # several slices
    found = ask(port, "/znode/search?path=/many&name=n")
    assert found["count"] == 6000
    assert found["paths"] == [f"/many/n{number:05}" for number in range(200)]


def test_export(site):
    _, port, _ = site
    page = get(port, "/znode/export?path=/app")
    assert [json.loads(line) for line in page.text.splitlines()] == [
        {"format": "zkfs-export", "version": 1},
        {"path": "/", "data": None, "acl": ["world:anyone:cdrwa"], "sequence": 3},
        {"path": "/secret", "unreadable": True},
        {"path": "/secret-key", "data": "1", "acl": ["digest:bob:x:cdrwa", "world:anyone:r"]},
        {"end": True},
    ]
    counts = json.loads(page.headers["Export-Counts"])
    assert counts == {"znodes": 2, "ephemerals": 1, "unreadable": 1, "masked": 1}
    lines = get(port, "/znode/export?path=/", "bob:pw").text.splitlines()[1:-1]
    paths = "/ /app /app/secret /app/secret/open /app/secret/open/Key /app/secret-key /key"
    assert [json.loads(line)["path"] for line in lines] == paths.split()
    assert get(port, "/znode/export?path=/app/secret").status == 403
    assert get(port, "/znode/export?path=/missing").status == 404
    page = get(port, "/znode/export?path=/app/lock")
    assert page.status == 409 and "ephemeral" in page.text


def test_export_equals_that_of_zkcli(bench, site):
    server, port, zk = site
    metadata = make_acl("digest", "zkfs1;mode=0640;uid=0;gid=33:-")
    zk.create("/app/é \"x\"", "é\t\r\n".encode(), acl=[READABLE, metadata])
    zk.create("/app/secret-lock", ephemeral=True, acl=[BOB])
    zk.delete(zk.create("/key/n-", sequence=True))
    login = bench.path("bob")
    login.write_text("digest:bob:pw\n")
    login.chmod(0o600)
    for path in ("/", "/app", "/key", "/zookeeper"):
        for user, options in [(None, []), ("bob:pw", ["-o", f"auth_file={login}"])]:
            done = bench.run([ZKCLI, "-server", server.hosts, *options, "export", path], check=False)
            assert get(port, f"/znode/export?path={path}", user).text == done.stdout, (path, user)
    assert bench.run([ZKSERVER, "export", "/", server.config]).stdout == get(port, "/znode/export?path=/", "bob:pw").text


def test_export_limits(site):
    _, port, zk = site
    create_many(zk, "/many", 9999)
    assert get(port, "/znode/export?path=/many").text.count("\n") == 10002
    zk.create("/many/more")
    for number in range(5):
        zk.create(f"/key/{number}", bytes(1_000_000))
    for path in ("/many", "/key"):
        page = get(port, f"/znode/export?path={path}")
        assert page.status == 413 and "use zkcli export" in page.text
