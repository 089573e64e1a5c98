# SPDX-License-Identifier: Apache-2.0
"""zkcli export, import, diff, cp and create -p, on both kinds of server."""
import json

import pytest
from harness import rawzk as z
from harness.bench import ZKCLI, ZKCLI_SILENCE
from kazoo.security import ACL, OPEN_ACL_UNSAFE, READ_ACL_UNSAFE, Id, make_digest_acl

OK, FAILED, MISUSED, NO_SERVER = 0, 1, 2, 3
OPEN = ["world:anyone:cdrwa"]
BOB = make_digest_acl("bob", "secret", all=True)
NOTHING = "zkcli: nothing was written\n"
NEW_VERSIONS = "zkcli: created znodes restart at version 0; Kafka and Solr rely on versions\n"


def mode(bits):
    return ACL(0, Id("digest", f"zkfs1;mode={bits};uid=0;gid=33:-"))


def export_of(*records):
    lines = [{"format": "zkfs-export", "version": 1}, *records, {"end": True}]
    return "".join(json.dumps(r, separators=(",", ":"), ensure_ascii=False) + "\n" for r in lines)


def record(path, data=None, acl=OPEN, **more):
    return {"path": path, "data": data, "acl": acl, **more}


@pytest.fixture
def zkcli(bench, server):
    """zkcli(words...): (exit status, standard output, standard error)"""
    login = bench.folder / "bob"
    login.write_text("digest:bob:secret\n")
    login.chmod(0o600)

    def run(*words, stdin="", hosts=server.hosts, as_bob=False):
        options = ["-o", f"auth_file={login}"] if as_bob else []
        done = bench.run([ZKCLI, "-server", hosts, *options, *words], stdin=stdin, check=False)
        return done.returncode, done.stdout, ZKCLI_SILENCE.sub("", done.stderr)

    return run


@pytest.mark.apache_old
def test_a_subtree_survives_export_and_import(zkcli, zk, server):
    zk.create("/app", "é\n".encode())
    zk.create("/app/q", None)
    for _ in range(3):
        zk.delete(zk.create("/app/q/n-", sequence=True))
    zk.create("/app/q/bin", b"\0\xff", acl=[*READ_ACL_UNSAFE, mode("0640")])
    zk.create("/app/q-empty", b"")
    zk.create("/app/owner", ephemeral=True)
    masked_metadata = ["world:anyone:r", "digest:zkfs1;mode=0640;uid=0;gid=33:-:"]
    expected = export_of(
        record("/", "é\n", sequence=3),
        record("/q", sequence=4),
        {"path": "/q/bin", "base64": "AP8=", "acl": masked_metadata},
        record("/q-empty", ""),
    )
    assert zkcli("export", "/app") == (OK, expected, "zkcli: left out 1 ephemeral znode\n")
    summary = "4 created, 0 updated, 0 deleted\n"
    assert zkcli("import", "/new", stdin=expected) == (OK, summary, NEW_VERSIONS)
    assert zkcli("export", "/new") == (OK, expected, "")
    assert zkcli("export", "/", hosts=f"{server.hosts}/new") == (OK, expected, "")
    assert zk.exists("/new").czxid == zk.exists("/new/q").pzxid, "one multi"
    assert zk.create("/new/q/n-", sequence=True) == "/new/q/n-0000000004"
    assert zkcli("import", "/new", stdin=expected)[:2] == (OK, "0 created, 0 updated, 0 deleted\n")
    assert zkcli("export", "/app", "/new")[:2] == (MISUSED, "")
    assert '"/zookeeper' not in zkcli("export", "/")[1]
    assert zkcli("cp", "-r", "-nocounters", "/app", "/copy")[:2] == (OK, summary)
    assert zkcli("diff", "/new/q/bin", "/copy/q/bin") == (OK, "", "")
    assert zk.exists("/copy/q").cversion == 1
    assert zkcli("cp", "/app", "/other")[0] == FAILED
    assert zkcli("cp", "-r", "/app/q", "/app")[0] == MISUSED
    assert zkcli("cp", "-r", "/app", "/app/q/x")[0] == MISUSED


@pytest.mark.own_server
def test_what_cannot_be_kept_is_named(bench, zkcli, zk):
    zk.create("/app")
    zk.create("/app/masked", b"m", acl=[*READ_ACL_UNSAFE, BOB])
    zk.create("/app/secret", b"s", acl=[BOB])
    file = bench.folder / "app.jsonl"
    status, _, err = zkcli("export", "-file", file, "/app")
    assert status == FAILED
    assert [line.split(": ")[1] for line in err.splitlines()] == ["/app/masked", "/app/secret"]
    assert file.stat().st_mode & 0o777 == 0o600
    text = file.read_text()
    assert zkcli("export", "-file", file, "/missing")[0] == FAILED and file.read_text() == text

    status, _, err = zkcli("import", "-file", file, "/new")
    assert status == FAILED and "/new/masked: the source's ACL is masked" in err
    assert not zk.exists("/new")
    status, _, err = zkcli("import", "-file", file, "-acl", "world:anyone:cdrwa", "/new")
    assert status == FAILED and "/new/secret: skipped" in err
    assert zk.get_children("/new") == ["masked"] and zk.get_acls("/new/masked")[0] == OPEN_ACL_UNSAFE
    # A znode that the export could not read is not one that it lacks.
    zkcli("import", "-file", file, "-delete", "/app", as_bob=True)
    assert zk.get_children("/app").count("secret") == 1
    assert zkcli("cp", "-r", "/app", "/copy", as_bob=True)[0] == OK
    assert zkcli("diff", "/app", "/copy", as_bob=True) == (OK, "", "")
    assert zkcli("diff", "/app", "/copy")[:2] == (FAILED, "")


@pytest.mark.apache_old
def test_a_refused_import_writes_nothing(zkcli, zk):
    good = [record("/"), record("/a", "1"), record("/b", "2")]
    truncated = export_of(*good)[:-20]
    cause = "zkcli: standard input:4: the export is truncated in this line\n"
    assert zkcli("import", "-b", "1", "/app", stdin=truncated) == (MISUSED, "", cause + NOTHING)
    invalid = export_of(*good, record("/c", acl=["wrld:anyone:r"]))
    status, _, err = zkcli("import", "-b", "1", "/app", stdin=invalid)
    assert status == FAILED and err.startswith("zkcli: /app/c: the server rejects the ACL")
    assert zkcli("import", "-dryrun", "/app/x", stdin=export_of(*good))[0] == FAILED
    assert zkcli("import", "-dryrun", "/app", stdin=export_of(*good))[0] == OK
    assert zkcli(stdin="import /app\n")[0] == MISUSED
    assert not zk.exists("/app")

    zk.create("/old", b"1", acl=[ACL(31, Id("ip", "127.0.0.1"))])
    before = zk.get("/old")
    status, _, err = zkcli("import", "-overwrite", "/old", stdin=export_of(record("/", "2", ["wrld:anyone:r"])))
    assert status == FAILED and err.startswith("zkcli: /old: the server rejects the ACL")
    assert zk.get("/old") == before


@pytest.mark.apache_old
def test_overwrites_and_deletes_only_when_asked(zkcli, zk):
    zk.create("/app", None)
    zk.create("/app/conf", b"a\nb\nc\n")
    zk.create("/app/lost", None)
    saved = zkcli("export", "/app")[1]
    zk.set("/app/conf", b"a\nB\nc\n")
    zk.delete("/app/lost")
    zk.create("/app/extra/x", makepath=True)
    changes = (
        'changed /app/conf\n- "data":"b\\n"\n+ "data":"B\\n"\n'
        "added /app/extra\nadded /app/extra/x\nremoved /app/lost\n"
    )
    assert zkcli("diff", "-file", "-", "/app", stdin=saved) == (FAILED, changes, "")
    last = zkcli("--json", "diff", "-file", "-", "/app", stdin=saved)[1].splitlines()[-1]
    old = {"data": None, "acl": OPEN}
    assert json.loads(last) == {"change": "removed", "path": "/app/lost", "old": old}

    conflict = "zkcli: /app/conf: exists with different data; -overwrite replaces it, -missing keeps it\n"
    assert zkcli("import", "/app", stdin=saved) == (FAILED, "", conflict + NOTHING)
    plan = "set /app/conf\ndelete /app/extra/x\ndelete /app/extra\ncreate /app/lost\n"
    plan += "Dry run: 1 created, 1 updated, 2 deleted\n"
    assert zkcli("import", "-overwrite", "-delete", "-dryrun", "/app", stdin=saved) == (OK, plan, "")
    assert zkcli("diff", "-file", "-", "/app", stdin=saved)[1] == changes
    assert zkcli("import", "-overwrite", "/app", stdin=saved)[0] == OK
    assert sorted(zk.get_children("/app")) == ["conf", "extra", "lost"]

    zk.create("/app/extra/owner", ephemeral=True)
    status, _, err = zkcli("import", "-delete", "/app", stdin=saved)
    assert status == FAILED and err.startswith("zkcli: /app/extra: not deleted")
    assert zk.get_children("/app/extra") == ["owner"]
    zk.delete("/app/extra/owner")
    assert zkcli("import", "-delete", "/app", stdin=saved)[0] == OK
    assert zkcli("diff", "-file", "-", "/app", stdin=saved) == (OK, "", "")


@pytest.mark.own_server
def test_data_is_never_readable_under_the_other_acl(zkcli, zk, server, tap):
    bob = server.client(auth_data=[("digest", "bob:secret")])
    zk.create("/key", b"public", acl=[*OPEN_ACL_UNSAFE, mode("0644")])
    bob.create("/model", b"secret", acl=[BOB, mode("0600")])
    tap.lose_answer(z.SET_DATA)
    copy = ("cp", "-overwrite", "/model", "/key")
    assert zkcli(*copy, hosts=tap.hosts, as_bob=True)[0] == NO_SERVER
    assert bob.get("/key")[0] == b"secret" and mode("0600") in bob.get_acls("/key")[0]
    assert zkcli("get", "/key")[0] == FAILED
    assert zkcli(*copy, as_bob=True)[0] == OK
    assert zkcli("diff", "/model", "/key", as_bob=True) == (OK, "", "")

    bob.set("/model", b"public")
    bob.set_acls("/model", [*OPEN_ACL_UNSAFE, mode("0644")])
    tap.lose_answer(z.SET_DATA, before=True)
    assert zkcli(*copy, hosts=tap.hosts, as_bob=True)[0] == NO_SERVER
    assert bob.get("/key")[0] == b"secret" and zkcli("get", "/key")[0] == FAILED
    assert zkcli(*copy, as_bob=True)[0] == OK
    assert zkcli("get", "/key")[:2] == (OK, "public\n")


@pytest.mark.own_server
@pytest.mark.apache_old
def test_parents_that_forbid_children(zkcli, zk, tap):
    read_only = ["world:anyone:r"]
    text = export_of(record("/", "v", read_only, sequence=5), record("/a", "w", read_only))
    status, _, err = zkcli("import", "/app", stdin=text)
    assert status == FAILED and "log in as any user" in err and not zk.exists("/app")
    tap.lose_answer(z.SET_ACL, before=True)
    assert zkcli("import", "/app", stdin=text, hosts=tap.hosts, as_bob=True)[0] == NO_SERVER
    assert zkcli("delete", "/app/a")[0] == FAILED
    assert zkcli("import", "/app", stdin=text, as_bob=True)[0] == OK
    assert zkcli("export", "/app") == (OK, text, "")

    private = export_of(record("/", "secret", ["ip:192.0.2.1:cdrwa"]), record("/a"))
    status, _, err = zkcli("import", "/private", stdin=private)
    assert status == FAILED and "log in as any user" in err and not zk.exists("/private")
    tap.lose_answer(z.SET_ACL, before=True)
    assert zkcli("import", "/private", stdin=private, hosts=tap.hosts, as_bob=True)[0] == NO_SERVER
    assert zkcli("get", "/private")[0] == FAILED
    assert zkcli("import", "/private", stdin=private, as_bob=True)[0] == OK
    assert zkcli("get", "/private", as_bob=True)[0] == FAILED and zk.exists("/private/a")


def test_import_warns_of_new_versions(bench, zk, server):
    bench.path("export").write_text(export_of(record("/")))
    command = f"{ZKCLI} -server {server.hosts} import /new < {bench.path('export')}"
    for has_warning in True, False:  # the second run creates nothing
        assert ("restart at version 0" in bench.run(command, shell=True).stderr) == has_warning
    assert zk.exists("/new")


def test_a_large_import_is_resumed_and_export_is_pipelined(zkcli, zk, tap):
    """More than one multi, more than the memory of a spool, and more than the window of an export."""
    largest = "v" * (1048575 - 20 - len("/app/max"))
    records = [record("/", sequence=46)]
    for d in range(45):
        records.append(record(f"/d{d:02}", "x" * 100_000, sequence=25))
        records += [record(f"/d{d:02}/f{f:02}", str(f)) for f in range(25)]
    text = export_of(*records, record("/max", largest))
    tap.lose_answer(z.MULTI)
    start = export_of(*records[:5])
    status, _, err = zkcli("import", "-nocounters", "/app", stdin=start, hosts=tap.hosts)
    assert status == NO_SERVER and "run the command again" in err
    summary = f"{len(records) - 4} created, 0 updated, 0 deleted\n"
    assert zkcli("import", "/app", stdin=text) == (OK, summary, NEW_VERSIONS)
    assert zkcli("diff", "-file", "-", "/app", stdin=text) == (OK, "", "")
    tap.round_trips, tap.delay = 0, 0.02
    assert zkcli("export", "/app", hosts=tap.hosts) == (OK, text, "")
    assert tap.round_trips < len(records) / 4


def test_create_with_parents_and_readable_metadata(zkcli, zk):
    assert zkcli("create", "-p", "/a/b/c", "v") == (OK, "Created /a/b/c\n", "")
    assert zk.get("/a/b")[0] is None and zk.get("/a/b/c")[0] == b"v"
    assert zkcli("create", "-p", "/a/b/c")[0] == FAILED
    assert zkcli("create", "-ps", "/a/b/d/e/")[:2] == (OK, "Created /a/b/d/e/0000000000\n")
    assert zkcli("create", "-p", "/closed/sub/f", "v", "ip:127.0.0.1:r")[0] == OK
    assert [zkcli("getAcl", path)[1].split() for path in ("/closed", "/closed/sub/f")] == [["'ip,'127.0.0.1", ":", perms] for perms in ("cdr", "r")]
    zk.create("/e", ephemeral=True)
    assert zkcli("create", "-p", "/e/f/g")[2].startswith("Ephemerals cannot have children: /e/f\n")

    zk.set_acls("/a", [*OPEN_ACL_UNSAFE, mode("0640")])
    lines = "'world,'anyone\n: cdrwa\n'digest,'zkfs1;mode=0640;uid=0;gid=33:-\n: \n"
    described = "rw-r----- (0640), uid 0, gid 33"
    assert zkcli("getAcl", "/a") == (OK, lines, f"zkcli: POSIX metadata: {described}\n")
    entries = json.loads(zkcli("--json", "getAcl", "/a")[1])["acl"]
    assert [entry.get("metadata") for entry in entries] == [None, described]
