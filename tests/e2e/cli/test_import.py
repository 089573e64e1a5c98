# SPDX-License-Identifier: Apache-2.0
"""zkcli import with each pair of options and after interruptions; what zkcli keeps or names; input in other formats."""
import gzip
import itertools
import json

import pytest
from harness import rawzk as z
from harness.bench import ZKCLI, ZKCLI_SILENCE
from kazoo.security import ACL, Id, make_digest_acl

OK, FAILED, MISUSED, NO_SERVER = 0, 1, 2, 3
LETTERS = {"c": 4, "d": 8, "r": 1, "w": 2, "a": 16}
OPEN, LOCAL = "world:anyone:cdrwa", "ip:127.0.0.1:cdrwa"
BOB = f"digest:{make_digest_acl('bob', 'pw').id.id}:cdrwa"
LINK = "digest:zkfs1;mode=0777;uid=0;gid=0;type=link:-:"
NEEDS_LOGIN = "log in as any user"


def mode(bits):
    return f"digest:zkfs1;mode={bits};uid=0;gid=33:-:"


def to_acl(entries):
    parts = [(text.split(":", 1)[0], *text.split(":", 1)[1].rsplit(":", 1)) for text in entries]
    return [ACL(sum(LETTERS[c] for c in perms), Id(scheme, name)) for scheme, name, perms in parts]


def to_entries(acl):
    return {f"{e.id.scheme}:{e.id.id}:{''.join(c for c in LETTERS if e.perms & LETTERS[c])}" for e in acl}


def metadata_of(entries):
    return {entry for entry in entries if entry.startswith("digest:zkfs1;")}


# A tree is {relative path: (text, set of ACL entries)}, in the order of an export. The root is "".


def create_tree(zk, root, tree):
    for path, (data, acl) in tree.items():
        zk.create(root + path, data.encode(), acl=to_acl(acl))


def read_tree(zk, root, path=""):
    if not zk.exists(root + path):
        return {}
    data = zk.get(root + path)[0]
    tree = {path: (None if data is None else data.decode(), to_entries(zk.get_acls(root + path)[0]))}
    for name in zk.get_children(root + path):
        tree.update(read_tree(zk, root, f"{path}/{name}"))
    return tree


def export_of(tree, sequences=None):
    lines = [{"format": "zkfs-export", "version": 1}]
    for path, (data, acl) in tree.items():
        sequence = (sequences or {}).get(path, 0)
        lines.append({"path": path or "/", "data": data, "acl": sorted(acl), "sequence": sequence})
    return "".join(json.dumps(line) + "\n" for line in [*lines, {"end": True}])


@pytest.fixture
def zkcli(bench, server):
    """zkcli(words...): (exit status, standard output, standard error)"""

    def run(*words, stdin="", hosts=server.hosts, user=None):
        options = []
        if user:
            login = bench.path(f"login-{user}")
            login.touch(0o600)
            login.write_text(f"digest:{user}:pw\n")
            options = ["-o", f"auth_file={login}"]
        done = bench.run([ZKCLI, "-server", hosts, *options, *words], stdin=stdin, check=False)
        return done.returncode, done.stdout, ZKCLI_SILENCE.sub("", done.stderr)

    return run


# ---- options -------------------------------------------------------------------------------------

SOURCE = {
    "": ("root", {OPEN, mode("0755")}),
    "/current": ("key", {OPEN, LINK}),
    "/key": ("secret", {LOCAL, mode("0600")}),
    "/lost": ("dir", {LOCAL, mode("0700")}),
    "/lost/link": ("../key", {OPEN, LINK}),
    "/plain": ("1", {OPEN}),
}
PARTLY_DELETED = {path: SOURCE[path] for path in ("", "/current", "/key", "/plain")}
PARTLY_DELETED["/extra"] = ("new", {OPEN, mode("0640")})
CHANGED = {
    **PARTLY_DELETED,
    "/current": ("a file now", {OPEN, mode("0644")}),
    "/key": ("public", {OPEN, mode("0644")}),
    "/plain": ("key", {OPEN, LINK}),
}
GIVEN_ACL = {LOCAL, "world:anyone:r"}


def expected_tree(before, options):
    """None if the import must refuse."""
    tree = {path: znode for path, znode in before.items() if path in SOURCE or "-delete" not in options}
    for path, (data, acl) in SOURCE.items():
        if "-acl" in options:
            access = before[path][1] - metadata_of(before[path][1]) if path in before else GIVEN_ACL
            acl = access | metadata_of(acl)
        if path not in before or "-overwrite" in options:
            tree[path] = (data, acl)
        elif before[path] != (data, acl) and "-missing" not in options:
            return None
    return tree


@pytest.mark.parametrize("entry", [OPEN, "ip:127.0.0.0/8:cdrwa"])
def test_given_acl_does_not_publish_private_data(zkcli, zk, entry):
    before = {"": ("placeholder", {entry})}
    create_tree(zk, "/t", before)
    status, _, err = zkcli("import", "-overwrite", "-acl", LOCAL, "/t", stdin=export_of({"": ("secret", {BOB})}))
    assert (status, read_tree(zk, "/t")) == (FAILED, before) and "without a login could read" in err


def test_export_fails_if_its_subtree_is_deleted_meanwhile(zkcli, zk, tap):
    create_tree(zk, "/t", {path: ("", {OPEN}) for path in ("", "/a", "/b")})
    tap.on_request = lambda asked: asked.path == "/t/a" and zk.delete("/t", recursive=True)
    status, out, err = zkcli("export", "/t", hosts=tap.hosts)
    assert status == FAILED and "Node does not exist: /t" in err and '"end"' not in out


def test_system_path_is_refused_before_writing(zkcli, zk):
    tree = {path: ("", {OPEN}) for path in ("", "/a", "/zookeeper")}
    status, _, err = zkcli("import", "-overwrite", "-b", "1", "/", stdin=export_of(tree))
    assert status == FAILED and "belongs to the server" in err and not zk.exists("/a")


@pytest.mark.parametrize("before", [PARTLY_DELETED, CHANGED], ids=["deleted", "changed"])
def test_every_pair_of_options(bench, zkcli, zk, before):
    text = export_of(SOURCE, {"/lost": 7})
    bench.path("export").write_text(text)
    values = {"-acl": [",".join(GIVEN_ACL)], "-b": ["1"], "-file": [bench.path("export")]}
    usage = zkcli("help", "import")[1].splitlines()[0]
    names = [word.strip("[]") for word in usage.split() if word.strip("[").startswith("-")]
    assert len(names) == 8
    for number, pair in enumerate(itertools.combinations(names, 2)):
        root = f"/t{number}"
        create_tree(zk, root, before)
        words = [word for name in pair for word in (name, *values.get(name, []))]
        status, _, err = zkcli("import", *words, root, stdin="" if "-file" in pair else text)
        tree = expected_tree(before, pair)
        if set(pair) == {"-missing", "-overwrite"}:
            assert (status, read_tree(zk, root)) == (MISUSED, before)
        elif not tree or "-dryrun" in pair:
            assert (status, read_tree(zk, root)) == (OK if tree else FAILED, before), (pair, err)
        else:
            assert (status, read_tree(zk, root)) == (OK, tree), (pair, err)
            next_child = zk.create(f"{root}/lost/", sequence=True)
            assert int(next_child[-10:]) == (1 if "-nocounters" in pair else 7), pair


def test_missing_restores_a_branch_and_counts_what_it_keeps(zkcli, zk):
    create_tree(zk, "/model", SOURCE)
    create_tree(zk, "/app", CHANGED)
    kept = "zkcli: 3 znodes kept with other data or another ACL than the source's; see `diff`\n"
    summary = "2 created, 0 updated, 0 deleted\n"
    assert zkcli("cp", "-r", "-missing", "/model", "/app") == (OK, summary, kept)
    assert read_tree(zk, "/app") == {**SOURCE, **CHANGED}
    assert zk.exists("/app/key").version == zk.exists("/app/key").aversion == 0


def test_a_mode_that_the_source_lacks_is_kept_with_acl_or_counted(zkcli, zk):
    create_tree(zk, "/key", {"": ("old", {OPEN, mode("0600")})})
    text = export_of({"": ("new", {OPEN})})
    assert zkcli("import", "-overwrite", "-acl", LOCAL, "/key", stdin=text)[0] == OK
    assert read_tree(zk, "/key") == {"": ("new", {OPEN, mode("0600")})}
    status, _, err = zkcli("import", "-overwrite", "/key", stdin=text)
    assert status == OK and "1 znode reset to the default mode" in err
    assert read_tree(zk, "/key") == {"": ("new", {OPEN})}


# ---- interruptions -------------------------------------------------------------------------------

PROTECTED = {path: (f"secret {path}", {BOB}) for path in ("", "/a", "/a/b", "/a/b/key", "/c", "/c/key")}
PROTECTED["/c"] = ("", {BOB, "world:anyone:r"})


@pytest.mark.own_server
@pytest.mark.parametrize("exists", [False, True], ids=["create", "overwrite"])
def test_an_interrupted_import_opens_nothing_and_is_finished(zkcli, zk, server, tap, exists):
    bob = server.client(auth_data=[("digest", "bob:pw")])
    before = {path: ("old", {OPEN}) for path in PROTECTED if exists}
    create_tree(zk, "/app", before)
    text = export_of(PROTECTED)
    status, _, err = zkcli("import", "-overwrite", "/app", stdin=text)
    assert status == FAILED and NEEDS_LOGIN in err and read_tree(bob, "/app") == before

    # Each run is broken at one write: the first setACL, then the values, then each level of the final ACLs.
    breaks_at = [z.SET_ACL]
    for runs in itertools.count(1):
        tap.lose_answer(*breaks_at)
        status = zkcli("import", "-overwrite", "-b", "1", "/app", stdin=text, hosts=tap.hosts, user="eve")[0]
        tree = read_tree(bob, "/app")
        for path, (data, acl) in tree.items():
            others = {entry for entry in acl if not entry.endswith(":") and ":eve:" not in entry}
            assert (data, acl) == before.get(path) or others <= PROTECTED[path][1], path
        if status != NO_SERVER or runs == 20:
            break
        breaks_at = [z.SET_DATA] if any(data == "old" for data, _ in tree.values()) else [z.SET_ACL]
    assert runs > 3
    assert read_tree(bob, "/app") == PROTECTED


@pytest.mark.own_server
@pytest.mark.parametrize("option", ["-nocounters", "-missing", "-overwrite"])
def test_a_second_run_succeeds_beside_finished_znodes_that_it_cannot_read(zkcli, server, tap, option):
    tree = {path: (data, {BOB}) for path, (data, _) in PROTECTED.items()}
    tap.lose_answer(z.SET_ACL)
    arguments = {"stdin": export_of(tree), "user": "eve"}
    assert zkcli("import", option, "/app", hosts=tap.hosts, **arguments)[0] == NO_SERVER
    status, _, err = zkcli("import", option, "/app", **arguments)
    assert status == OK and "2 znodes not compared" in err
    assert read_tree(server.client(auth_data=[("digest", "bob:pw")]), "/app") == tree


@pytest.mark.own_server
def test_a_second_run_sets_the_largest_value(zkcli, zk, tap):
    tree = {"": ("v" * (1048575 - 20 - len("/max")), {"world:anyone:r"})}
    tap.lose_answer(z.CREATE, z.CREATE2)
    assert zkcli("import", "/max", stdin=export_of(tree), hosts=tap.hosts, user="eve")[0] == NO_SERVER
    assert zk.get("/max")[0] is None
    assert zkcli("import", "/max", stdin=export_of(tree), user="eve")[0] == OK
    assert read_tree(zk, "/max") == tree


# ---- metadata and quotas -------------------------------------------------------------------------


def test_set_acl_keeps_modes_and_links_unless_given_one(zkcli, zk):
    create_tree(zk, "/etc", SOURCE)
    assert zkcli("setAcl", "-R", "/etc", ",".join(GIVEN_ACL)) == (OK, "", "")
    assert read_tree(zk, "/etc") == {p: (d, GIVEN_ACL | metadata_of(acl)) for p, (d, acl) in SOURCE.items()}
    assert zkcli("setAcl", "-v", "0", "/etc/key", OPEN)[0] == FAILED
    assert zkcli("setAcl", "-v", "1", "/etc/key", OPEN)[0] == OK
    assert read_tree(zk, "/etc/key")[""][1] == {OPEN, mode("0600")}
    assert zkcli("setAcl", "/etc/key", f"{OPEN},{mode('0640')}")[0] == OK
    assert read_tree(zk, "/etc/key")[""][1] == {OPEN, mode("0640")}


def test_quotas_are_named(zkcli, zk, server):
    for path in ("/app/a", "/app/b/c", "/other"):
        zk.create(path, makepath=True)
    for words in ("-N 2 -b 100 /app/a", "-n 5 /app/b/c", "-n 5 /other"):
        assert zkcli("setquota", *words.split())[0] == OK

    def named(*words, **arguments):
        status, _, err = zkcli(*words, **arguments)
        assert status == OK
        return sorted(line.split("its quota is not copied; to set it again: ")[1] for line in err.splitlines())

    both = ["setquota -b 100 -N 2 /app/a", "setquota -n 5 /app/b/c"]
    assert named("export", "/app") == named("cp", "-r", "/app", "/copy") == both
    assert named("export", "/") == [*both, "setquota -n 5 /other"]
    assert named("export", "/b", hosts=f"{server.hosts}/app") == ["setquota -n 5 /b/c"]
    assert named("export", "/copy") == []


@pytest.mark.parametrize("path", ["/o'brien", "/it's here", "/a b"])
def test_hint_about_a_quota_is_a_line_for_the_shell_of_zkcli(bench, zkcli, zk, server, path):
    zk.create(path)
    assert zkcli("setquota", "-n", "5", path)[0] == OK
    hint = zkcli("export", path)[2].split("to set it again: ")[1]
    assert zkcli("delquota", path)[0] == OK
    bench.run([ZKCLI, "-server", server.hosts, "-e"], stdin=hint)
    assert "count=5" in zkcli("listquota", path)[1]


# ---- input ---------------------------------------------------------------------------------------


def test_other_formats_are_named_with_a_remedy_that_works(bench, zkcli, zk):
    text = export_of(SOURCE)
    records = [json.loads(line) for line in text.splitlines()]
    for number, content in enumerate([
        gzip.compress(text.encode()),
        "".join(json.dumps(record, indent=2) + "\n" for record in records).encode(),
        json.dumps(records, indent=2).encode(),
    ]):
        bench.path("export").write_bytes(content)
        status, _, err = zkcli("import", "-file", bench.path("export"), f"/t{number}")
        assert status == MISUSED and "export:1: " in err
        repaired = bench.sh(err.split("`")[1] + " <export")
        assert zkcli("import", f"/t{number}", stdin=repaired)[0] == OK
        assert read_tree(zk, f"/t{number}") == SOURCE


@pytest.mark.no_sanitizer("sanitizers cannot run under an address space limit")
@pytest.mark.parametrize("limit_kb", [80_000, 130_000])
def test_a_line_that_can_be_read_but_not_processed_is_refused(bench, server, limit_kb):
    value = "x" * 17_000_000
    bench.path("long").write_text(export_of({"": (value, {OPEN})}))
    bench.path("wide").write_text("[" + "{}," * 1_000_000 + "{}]\n")
    bench.path("script").write_text(f"create /big {value}\n")
    for words in ("import -file long /big", "diff -file wide /", "<script", "create -file long /big"):
        line = f"ulimit -c 0; ulimit -v {limit_kb}; exec '{ZKCLI}' -server {server.hosts} {words}"
        done = bench.run(line, shell=True, check=False)
        assert done.returncode == MISUSED and "memory" in done.stderr, (words, done.stderr)


@pytest.mark.own_server
def test_auth_file_line_without_a_scheme_is_the_reported_cause(bench, zkcli):
    bench.expect_log("scheme")
    login = bench.path("login")
    login.touch(0o600)
    login.write_text("digest:eve:pw\nbob:s3cret\n")
    status, _, err = zkcli("-o", f"auth_file={login}", "ls", "/")
    assert status == FAILED and f"{login}: line 2: the scheme is missing" in err
    assert "no server answers" not in err and "s3cret" not in err
