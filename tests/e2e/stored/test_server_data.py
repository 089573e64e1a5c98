# SPDX-License-Identifier: Apache-2.0
"""Data directories and exports."""
import re
import shutil

import pytest

from harness import privileges
from harness.bench import REPO, ZKCLI, ZKSERVER
from harness.members import FIVE, THREE, everybody_has
from harness.rawzk import Stat
from harness.samples import RELEASES, SETTINGS, describe_tree, each_release, make_ensemble
from harness.waiting import NO_SERVER, wait_for


def test_each_release_has_samples():
    released = re.findall(r"^## (\d+\.\d+\.\d+)$", (REPO / "CHANGELOG.md").read_text(), re.M)
    assert {release.partition("-")[0] for release in RELEASES} == set(released), "run tests/data/make-samples"


def below(top, tree):
    return {path[len(top) :]: node for path, node in tree.items() if f"{path}/".startswith(f"{top}/")}


def without_config(tree):
    return {path: node for path, node in tree.items() if path != "/zookeeper/config"}


def last_zxid_in(tree):
    return max(Stat(*stat).mzxid for _, stat, _ in tree.values() if stat)


# ---- one server ---------------------------------------------------------------------------------


@pytest.fixture
def standalone(new_server, sample):
    return new_server("zkserver", data=sample / "data", dataLogDir=sample / "logs", **SETTINGS)


@each_release("standalone")
def test_snapshot_and_log_give_the_whole_tree(sample, standalone):
    assert describe_tree(standalone.start()) == sample.read_note("tree")
    zk = standalone.client()
    for top in "/old", "/new":
        assert zk.create(f"{top}/queue/n-", sequence=True) == f"{top}/queue/n-0000000003"
        assert f"0x{zk.exists(f'{top}/ephemeral').ephemeralOwner:x}" in standalone.four_letter("dump").partition("ephemeral nodes dump")[0]


@each_release("standalone", since="0.1.0-2")
def test_log_of_other_snapshots_is_refused(bench, sample, standalone):
    (sample / "logs/version-2/logId").write_text("1")
    done = bench.run([ZKSERVER, "snapshot", standalone.config], check=False)
    assert done.returncode == 1 and "has another log" in done.stderr, done.stderr


@each_release("ensemble", since="0.1.0-3")
def test_database_keeps_its_id(bench, sample, new_server):
    def read_ids():
        return {file.name: file.read_bytes()[8:16] for file in (sample / "1/version-2").glob("snapshot.*")}

    stored = read_ids()
    bench.run([ZKSERVER, "snapshot", new_server("zkserver", data=sample / "1").config])
    (written,) = {value for name, value in read_ids().items() if name not in stored}
    assert written == stored[max(stored, key=lambda name: int(name.partition(".")[2], 16))] and written[0] in (1, 2)


@each_release("damaged")
def test_copy_of_a_damaged_record_can_be_read_and_does_not_disturb(bench, sample, server):
    assert describe_tree(server) == sample.read_note("tree")
    (copy,) = (sample / "data/version-2").glob("damaged-*")
    assert re.search("/damaged.*broken", bench.run([ZKSERVER, "txnlog", "dump", "--skip-damage", copy]).stdout)


@each_release("export")
def test_export_is_imported_whole(bench, sample, new_server):
    def contents(tree):
        return {path: (data, acl) for path, (data, _, acl) in tree.items()}

    server = new_server("zkserver").start()
    words, export = [ZKCLI, "-server", server.hosts, "import", "/restored"], (sample / "app.jsonl").read_text()
    bench.run(words, stdin=export)
    assert contents(below("/restored", describe_tree(server))) == contents(below("/app", sample.read_note("tree")))
    assert bench.run(words, stdin=export).stdout == "0 created, 0 updated, 0 deleted\n"
    assert server.client().create("/restored/queue/n-", sequence=True) == "/restored/queue/n-0000000003"


# ---- ensembles ----------------------------------------------------------------------------------


@pytest.fixture
def ensemble(bench, sample):
    """The first three servers have the sample's directories. A member record has the inode number of its directory, which is renewed
    here, because the server would otherwise take the directory for a copy."""
    privileges.require(privileges.NAMESPACES)
    made = make_ensemble(bench)
    for server in made.servers[:3]:
        shutil.copytree(sample / str(server.sid), server.data, dirs_exist_ok=True)
        for record in server.data.glob("version-2/members*"):
            record.write_text(re.sub(r"#inode=\w+", f"#inode={record.parent.stat().st_ino:x}", record.read_text()))
    yield made
    for server in made.servers:
        server.close_clients()
    for server in made.running():
        server.kill9()


def assert_continues(ensemble, sample):
    tree = without_config(sample.read_note("tree"))
    for server in ensemble.running():
        wait_for(f"{server.name} has the sample's tree", lambda: without_config(describe_tree(server)) == tree, ignoring=[*NO_SERVER, AssertionError])
    everybody_has(ensemble, [1, 2, 3])
    zk = ensemble.client(ensemble.running())
    assert zk.retry(zk.set, "/app", b"later").mzxid > last_zxid_in(tree)


@each_release("ensemble", "new-disk")
def test_members_continue(sample, ensemble):
    assert_continues(ensemble.start_some(THREE, THREE), sample)


@each_release("ensemble", since="0.1.0-2")
def test_recorded_members_outrank_an_edited_file(bench, sample, ensemble):
    """Two servers are a quorum of the three recorded members, but not of the five in zoo.cfg."""
    assert_continues(ensemble.start_some((1, 2), FIVE), sample)


@each_release("one-line", "no-lines")
def test_writes_of_a_member_that_has_served_alone_stay(bench, sample, ensemble):
    """If the member has recorded where it left the others, the operator must choose its side."""
    alone, *others = ensemble.servers[:3]
    ensemble.write_file(alone, THREE)
    assert '"/alone"' in bench.run([ZKSERVER, "export", "/", alone.config]).stdout
    if "#fork" in "".join(record.read_text() for record in alone.data.glob("version-2/members")):
        done = bench.run([ZKSERVER, "start-foreground", alone.config], check=False)
        assert done.returncode == 1 and "has served alone" in done.stderr
        bench.expect_log(r" WARN +store \S+ has no database")
        bench.run([ZKSERVER, "force-members", alone.config])
        for server in others:
            bench.run([ZKSERVER, "initialize", "--force", server.config])
    assert_continues(ensemble.start_some(THREE, THREE), sample)


@each_release("one-line", "no-lines", since="0.5.0")
def test_a_member_that_is_still_alone_starts(sample, ensemble):
    ensemble.start_some((1,), (1,) if sample.name == "one-line" else ())
    assert ensemble.client(ensemble.running()).exists("/alone")
