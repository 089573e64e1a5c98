# SPDX-License-Identifier: Apache-2.0
"""zkserver's tools for files: what they print is what Apache's tools print, on Apache's files and on
ours. Siblings come in the order of their names here and in that of a hash table there, so what tells of
znodes is compared as a set."""
import json
import os
import re
import shutil
import subprocess
import urllib.parse
from types import SimpleNamespace

import pytest
from harness import rawzk as z
from harness.bench import REPO, ZKSERVER, Bench
from harness.servers import APACHE_CLASSPATH, QUICK_JVM, Server
from harness.waiting import TIMEOUT

# One worker runs this file, so that only one JVM compiles and runs Apache's tools.
pytestmark = [pytest.mark.apache_versions, pytest.mark.xdist_group("tools")]

APACHE = REPO / "tests/data/apache"
STANDALONE = APACHE / "standalone/version-2"
LOG, SNAPSHOT, EMPTY = STANDALONE / "log.1", STANDALONE / "snapshot.36", STANDALONE / "snapshot.0"
PACKED = APACHE / "standalone/packed"
FROM_QUORUM = APACHE / "quorum/server2/version-2/snapshot.100000009"
ANSWERS = "\n77\nx\n1\n/acl\n/nix\n\n\n\n\n"

# name: our command, then Apache's class and arguments, and what both read. {w} is a writable folder.
COMMANDS = {
    "log": (["txnlog", "dump", LOG], ["persistence.TxnLogToolkit", LOG]),
    "second log": (
        ["txnlog", "dump", STANDALONE / "log.37"],
        ["persistence.TxnLogToolkit", STANDALONE / "log.37"],
    ),
    "our log": (["txnlog", "dump", "{w}/ours"], ["persistence.TxnLogToolkit", "{w}/ours"]),
    "damaged log": (["txnlog", "dump", "{w}/damaged"], ["persistence.TxnLogToolkit", "{w}/damaged"]),
    "recover": (
        ["txnlog", "recover", "-v", "{w}/damaged.a"],
        ["persistence.TxnLogToolkit", "-r", "-v", "{w}/damaged.b"],
        "x\ny\n",
    ),
    "chop": (
        ["txnlog", "chop", "-z", "0x10", "{w}/whole.a"],
        ["persistence.TxnLogToolkit", "-c", "-z", "0x10", "{w}/whole.b"],
    ),
    "snapshot": (["snapshot", "dump", SNAPSHOT], ["SnapshotFormatter", SNAPSHOT]),
    "with data": (["snapshot", "dump", "-d", SNAPSHOT], ["SnapshotFormatter", "-d", SNAPSHOT]),
    "gzip": (
        ["snapshot", "dump", PACKED / "snapshot.4d.gz"],
        ["SnapshotFormatter", PACKED / "snapshot.4d.gz"],
    ),
    "of a quorum": (["snapshot", "dump", FROM_QUORUM], ["SnapshotFormatter", FROM_QUORUM]),
    "json": (["snapshot", "dump", "-json", SNAPSHOT], ["SnapshotFormatter", "-json", SNAPSHOT]),
    "compare": tuple(
        [*command, "-l", EMPTY, "-r", SNAPSHOT, "-b", "1", "-n", "1"]
        for command in (["snapshot", "compare"], ["SnapshotComparer"])
    ),
    "compare all": tuple(
        [*command, "-d", "-l", SNAPSHOT, "-r", PACKED / "snapshot.4d.gz", "-b", "0", "-n", "0"]
        for command in (["snapshot", "compare"], ["SnapshotComparer"])
    ),
    "compare and ask": (
        ["snapshot", "compare", "-i", "-l", SNAPSHOT, "-r", EMPTY, "-b", "9", "-n", "9"],
        ["SnapshotComparer", "-i", "-l", SNAPSHOT, "-r", EMPTY, "-b", "9", "-n", "9"],
        ANSWERS,
    ),
}


def write_log_of_all_kinds(bench):
    """A log of our server with what the recorded ones lack."""
    server = Server(bench, "zkserver", enforceQuota="false").start()
    conn = server.raw()
    conn.ok(z.CREATE2, z.create_body("/two", b"x"))
    conn.ok(z.CREATE_CONTAINER, z.create_body("/c", b"", flags=4))
    conn.ok(z.CREATE, z.create_body("/per%cent,{}", b"a\tb", flags=1))
    conn.call(z.CLOSE)
    server.close_clients()
    server.stop()
    return next(server.data.glob("version-2/log.*"))


def prepare(bench):
    """The files that the commands change or write beside."""
    folder = bench.path("files")
    folder.mkdir()
    shutil.copy(write_log_of_all_kinds(bench), folder / "ours")
    whole = LOG.read_bytes()
    damaged = whole.replace(b"12345", b"12346", 1)
    assert damaged != whole
    for name, content in {"damaged": damaged, "whole": whole}.items():
        for suffix in ("", ".a", ".b"):
            (folder / f"{name}{suffix}").write_bytes(content)
    return folder


def run_apache(folder):
    """All of Apache's outputs, by name."""
    files = {}
    for number, (name, (_, words, *stdin)) in enumerate(COMMANDS.items()):
        files[name] = folder / f"command{number}"
        text = "\n".join(str(word).format(w=folder) for word in words)
        files[name].write_text(text + "\n\n" + "".join(stdin))
    options = ["-Dorg.slf4j.simpleLogger.defaultLogLevel=off", "-Dzookeeper.preAllocSize=64"]
    tools = REPO / "tests/e2e/clients/ApacheTools.java"
    command = ["java", *QUICK_JVM, *options, "-cp", APACHE_CLASSPATH, tools, *files.values()]
    environment = {**os.environ, "LC_ALL": "C.UTF-8", "TZ": "UTC"}
    subprocess.run(command, check=True, timeout=TIMEOUT, env=environment)
    # Java puts a narrow no-break space before AM and PM, where zkserver keeps to ASCII.
    return {name: re.sub("\u202f(?=[AP]M )", " ", read(f"{file}.out")) for name, file in files.items()}


def read(path):
    with open(path, "rb") as file:
        return file.read().decode(errors="replace")


@pytest.fixture(scope="module")
def tools(request, scratch):
    """folder: of the files; apache(name): its output; ours(name): ours."""
    bench = Bench(request.node.nodeid, scratch / "tools")
    folder = prepare(bench)
    apache = run_apache(folder)

    def ours(name):
        words, _, *stdin = COMMANDS[name]
        command = [ZKSERVER, *(str(word).format(w=folder) for word in words)]
        run = subprocess.run(
            command, input="".join(stdin).encode(), capture_output=True, timeout=TIMEOUT, env=bench.environment()
        )
        assert (run.returncode, run.stderr) == (0, b"")
        return run.stdout.decode(errors="replace")

    yield SimpleNamespace(folder=folder, apache=apache.get, ours=ours)
    assert not bench.close()


def as_since_3_10(text):
    """Before, a deleted path had a quote in front, and a multi stood there in its encoding; that is left out."""
    txns = re.split(r"^(?=\d+/\d+/\d\d, |CRC |EOF )", text, flags=re.M)
    plain = [re.sub(r"( delete(?:Container)? )'(.*)", unescape, txn) for txn in txns]
    return "".join(txn for txn in plain if " multi " not in txn).replace(" createTtl ", " createTTL ")


def unescape(match):
    return match[1] + urllib.parse.unquote(match[2])


@pytest.mark.parametrize("name", ["log", "second log", "our log", "damaged log"])
def test_a_log_is_printed_as_apache_prints_it(tools, name):
    ours, apache = as_since_3_10(tools.ours(name)), as_since_3_10(tools.apache(name))
    assert ours == apache and " session 0x" in ours


def test_a_log_is_repaired_as_apache_repairs_it(tools):
    ours, apache = as_since_3_10(tools.ours("recover")), as_since_3_10(tools.apache("recover"))
    assert "Would you like to fix it" in ours
    assert ours.replace("damaged.a", "damaged.b") == apache
    fixed = [(tools.folder / f"damaged.{x}.fixed").read_bytes().rstrip(b"\0") for x in "ab"]
    assert fixed[0] == fixed[1] and len(fixed[0]) > 4000


def test_a_log_is_chopped_as_apache_chops_it(tools):
    assert tools.ours("chop") == tools.apache("chop")
    chopped = [(tools.folder / f"whole.{x}.chopped16").read_bytes() for x in "ab"]
    assert chopped[0] == chopped[1] and len(chopped[0]) > 1000


def blocks(text):
    """The head, the znodes in any order, the sessions in any order."""
    znodes, sessions = text.split("----\nSession Details")
    head, *znodes = znodes.split("----\n")
    return head, sorted(znodes), sorted(sessions.splitlines())


@pytest.mark.parametrize("name", ["snapshot", "with data", "gzip", "of a quorum"])
def test_a_snapshot_is_printed_as_apache_prints_it(tools, name):
    ours, apache = blocks(tools.ours(name)), blocks(tools.apache(name))
    assert len(ours[1]) > 5
    assert ours == apache


def sizes(tree):
    """{path: size} of ncdu's format."""
    found = {}

    def walk(entry, path):
        head, *rest = entry if isinstance(entry, list) else [entry]
        path += head["name"].strip("/") + "/"
        assert head["asize"] == head["dsize"] and head["dev"] == 0
        found[path] = head["asize"]
        for child in rest:
            walk(child, path)
        return head["ino"]

    assert tree[:2] == [1, 0] and tree[2]["timestamp"] > 0
    walk(tree[3], "")
    return found


def test_a_snapshot_for_ncdu(tools):
    ours = sizes(json.loads(tools.ours("json")))
    assert ours["/q1/b/"] == 7
    assert ours == sizes(json.loads(tools.apache("json")))


@pytest.mark.parametrize("name", ["compare", "compare all", "compare and ask"])
def test_snapshots_are_compared_as_apache_compares_them(tools, name):
    ours, apache = (
        re.sub(r"\d+\.\d+ seconds", "N seconds", text)
        for text in (tools.ours(name), tools.apache(name))
    )
    assert "All layers compared." in ours
    assert ours == apache


def test_summary_of_a_snapshot(bench):
    """SnapshotRecursiveSummary is younger than Debian's version; this is its form."""
    command = [ZKSERVER, "snapshot", "summary", SNAPSHOT]
    assert bench.run([*command, "/zookeeper", "1"]).stdout == (
        " /zookeeper\n   children: 8\n   data: 105\n"
        "-- /zookeeper/quota\n--   children: 6\n--   data: 105\n\n"
    )
    everything = bench.run([*command, "/", "0"]).stdout
    assert everything.startswith(" /\n   children: 44\n   data: 408\n-- /acl\n--   children: 6\n")
    assert "---- /zookeeper/quota\n" in everything and "------ /zookeeper/quota/q1\n" in everything
    assert "/plain" not in everything


@pytest.mark.parametrize(
    "words, status, reason",
    [
        (["snapshot", "/none/zoo.cfg"], 2, "/none/zoo.cfg: No such file"),
        (["snapshot", "--help"], 0, ""),
        (["snapshot", "dump", "-d", "-json", SNAPSHOT], 2, "not printed as JSON"),
        (["snapshot", "dump", "/none"], 1, "/none: No such file"),
        (["snapshot", "dump", LOG], 1, "not a whole snapshot"),
        (["snapshot", "summary", SNAPSHOT, "/none"], 1, "no znode /none"),
        (["snapshot", "compare", "-l", SNAPSHOT, "-r", SNAPSHOT], 2, "are needed"),
        (["txnlog", "print", LOG], 2, "none of dump"),
        (["txnlog", "dump", SNAPSHOT], 1, "not a transaction log"),
        (["txnlog", "chop", LOG], 2, "--zxid"),
        (["--log-level=info", "txnlog", "dump"], 2, "must be the first word"),
    ],
)
def test_errors(bench, words, status, reason):
    run = bench.run([ZKSERVER, *words], check=False)
    assert run.returncode == status, run.stderr
    assert reason in run.stderr


@pytest.mark.parametrize("words", [["txnlog", "dump", LOG], ["snapshot", "dump", SNAPSHOT]], ids=str)
def test_output_that_does_not_fit_is_a_failure(bench, words):
    with open("/dev/full", "w") as full:
        run = subprocess.run(
            [ZKSERVER, *words], stdout=full, stderr=subprocess.PIPE, timeout=TIMEOUT, env=bench.environment()
        )
    assert run.returncode == 1 and b"standard output: No space left on device" in run.stderr


@pytest.mark.parametrize("last", ["0x4", "0x9"], ids=["right behind", "anywhere behind"])
def test_a_damaged_log_is_chopped_in_front_of_the_damage(new_server, bench, last):
    """What the server says when it does not start is what has to be typed."""
    bench.expect_log(r" ERROR server cannot recover .*bad checksum")
    server = new_server("zkserver").start()
    conn = server.raw()
    for number in range(2, 10):
        conn.ok(z.CREATE, z.create_body(f"/{number}", b"value %d" % number))
    run = bench.run([ZKSERVER, "txnlog", "chop", "-z", "0x9", server.data / "version-2/log.1"], check=False)
    assert run.returncode == 1 and "this zxid is its last" in run.stderr
    server.kill9()
    log = server.data / "version-2/log.1"
    damaged = log.read_bytes().replace(b"value 5", b"value X")
    log.write_bytes(damaged)
    server.start(wait=False)
    assert server.process.wait() == 1
    assert f"zkserver txnlog chop -z 0x4 {log}" in server.process.log()
    text = bench.run([ZKSERVER, "txnlog", "chop", "-z", last, log]).stdout
    assert "Chopping at 4 new log has 4 records, behind it: bad checksum" in text
    assert log.with_name("log.1.damaged").read_bytes() == damaged
    server.start()
    assert server.raw().ok(z.GET_CHILDREN, z.watched("/")) == ["2", "3", "4", "zookeeper"]
    run = bench.run([ZKSERVER, "txnlog", "chop", "-z", "0x9", f"{log}.damaged"], check=False)
    assert run.returncode == 1 and "in use by a server" in run.stderr


def test_chopping_leaves_nothing_behind_when_there_is_nothing_to_chop(bench):
    log = bench.path("log.1")
    shutil.copy(LOG, log)
    run = bench.run([ZKSERVER, "txnlog", "chop", "--zxid=0x36", log], check=False)
    assert run.returncode == 1 and "this zxid is its last" in run.stderr
    run = bench.run([ZKSERVER, "txnlog", "chop", "--zxid=0x3600", log], check=False)
    assert run.returncode == 1 and "ends before this zxid" in run.stderr
    assert [f.name for f in bench.folder.iterdir() if f.name.startswith("log")] == ["log.1"]
