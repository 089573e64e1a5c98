# SPDX-License-Identifier: Apache-2.0
"""The operator's side: zkserver's commands beside zkServer.sh's, the four-letter words beside
Apache's, and zoo.cfg as it is found in the field."""
import re
import select
import shutil
import socket
from concurrent.futures import ThreadPoolExecutor

import pytest
from harness import rawzk as z
from harness.admin import MONITORED
from harness.bench import ZKSERVER
from harness.ports import free_port
from harness.servers import NEVER_MS, QUICK_JVM, SUPER_DIGEST
from harness.waiting import wait_for

pytestmark = pytest.mark.threads

ZKSERVER_SH = "/usr/share/zookeeper/bin/zkServer.sh"


class Commands:
    """start, stop, status ... of one server, by zkserver or by Apache's script. Words have their
    numbers replaced, so that both can be held against one text."""

    def __init__(self, bench, server):
        self.bench, self.config = bench, server.config
        self.port, self.data = server.port, server.data
        self.env = {}
        if server.kind == "zkserver":
            self.program = [ZKSERVER]
        else:
            # The script as it is, with an environment that keeps it inside this test.
            folder = bench.path("apache-bin")
            folder.mkdir()
            script = shutil.copy(ZKSERVER_SH, folder)
            (folder / "zkEnv.sh").write_text(
                f"ZOOCFGDIR={folder}\nZOOCFG=zoo.cfg\nZOO_LOG_DIR={folder}\nJMXDISABLE=true\n"
                "JAVA=java\nCLASSPATH=/usr/share/java/zookeeper.jar\n"
            )
            self.program = ["bash", script]
            self.env = {"SERVER_JVMFLAGS": " ".join(QUICK_JVM)}

    def __call__(self, word):
        """(exit status, words on standard output)"""
        done = self.bench.run(
            self.program + [word, self.config], env=self.env, check=False
        )
        words = done.stdout.replace(str(self.data), "DATA").replace(str(self.config), "CONFIG")
        words = re.sub(r"\b\d+\b", "N", words)
        return done.returncode, " ".join(words.split())

    def stderr(self, word):
        return self.bench.run(self.program + [word, self.config], env=self.env, check=False).stderr


@pytest.fixture
def stopped(new_server, server_kind):
    """A server that is configured but not running."""
    return new_server(server_kind)


@pytest.fixture
def command(bench, stopped):
    command = Commands(bench, stopped)
    yield command
    command("stop")


def test_start_status_stop(command, stopped, bench):
    where = "Client port found: N. Client address: N.N.N.N. Client SSL: false."
    not_running = where + " Error contacting service. It is probably not running."
    assert command("status") == (1, not_running)
    assert command("start") == (0, "Starting zookeeper ... STARTED")
    pid_file = stopped.data / "zookeeper_server.pid"
    first = int(pid_file.read_text())
    wait_for("it serves", stopped.serves)
    assert command("status") == (0, where + " Mode: standalone")
    assert command("start") == (1, "Starting zookeeper ... already running as process N.")
    assert command("restart") == (
        0,
        "Stopping zookeeper ... STOPPED Starting zookeeper ... STARTED",
    )
    wait_for("it serves", stopped.serves)
    assert int(pid_file.read_text()) != first
    assert command("stop") == (0, "Stopping zookeeper ... STOPPED")
    assert not pid_file.exists()
    gone = "no zookeeper to stop (could not find file DATA/zookeeper_server.pid)"
    assert command("stop") == (0, f"Stopping zookeeper ... {gone}")
    wait_for("it is gone", lambda: command("status")[0] == 1)


def test_started_is_not_yet_served(command, stopped):
    """One of three members has started, and waits for another one."""
    ports = [free_port() for _ in range(6)]
    for sid in (1, 2, 3):
        line = f"127.0.0.1:{ports[sid - 1]}:{ports[sid + 2]}"
        stopped.settings[f"server.{sid}"] = line
    stopped.settings.update(initLimit=10, syncLimit=5)
    stopped.write_config()
    (stopped.data / "myid").write_text("1\n")
    assert command("start") == (0, "Starting zookeeper ... STARTED")
    status, words = command("status")
    assert status == 1 and words.endswith("Error contacting service. It is probably not running.")


def test_commands_name_the_config_they_use(command, stopped):
    assert f"Using config: {stopped.config}\n" in command.stderr("status")


def test_version_and_print_cmd(command):
    status, words = command("version")
    assert status == 0
    assert re.match(r"(Apache ZooKeeper, version N\.N\.N|zkserver )", words), words
    status, words = command("print-cmd")
    assert status == 0 and "CONFIG" in words


def test_start_that_cannot_work_says_so(command, stopped, server_kind, new_server, bench):
    """Ours tells it by words and exit status; the script cannot know a second after the start."""
    running = new_server(server_kind, "running").start()
    stopped.settings["clientPort"] = running.port
    stopped.write_config()
    status, words = command("start")
    if server_kind == "zkserver":
        assert (status, words) == (1, "Starting zookeeper ... FAILED TO START")
    else:
        assert words.startswith("Starting zookeeper ...")


# ---- four-letter words ---------------------------------------------------------------------------


def shape(text):
    """A text with what differs between two runs replaced: versions, numbers, addresses, paths."""
    text = re.sub(r"(?m)^(Zookeeper version: ).*", r"\1V", text)
    text = re.sub(r"(Latency min/avg/max: )\d+/[\d.]+/\d+", r"\1L", text)
    text = re.sub(r"0x[0-9a-f]+", "X", text)
    text = re.sub(r"(?m)^((?:dataDir|dataLogDir)=).*/", r"\1/", text)
    text = re.sub(r"\d+(\.\d+)*", "N", text)
    return text


@pytest.fixture
def both(new_server):
    """Our server and Apache's, each with one session, two nodes and a watch."""
    pair = [new_server(kind, kind, maxSessionTimeout=NEVER_MS).start() for kind in ("zkserver", "apache")]
    for server in pair:
        conn = server.raw(timeout=NEVER_MS)
        conn.ok(z.CREATE, z.create_body("/a", b"12345"))
        conn.ok(z.CREATE, z.create_body("/a/e", b"", flags=1))
        conn.ok(z.GET_DATA, z.watched("/a", True))
    return pair


FOUR_LETTER_WORDS = """
    ruok isro srvr stat conf cons dirs wchs wchc wchp gtmk stmk\0\0\0\0\0\0\1\7 gtmk crst srst
""".split()


@pytest.mark.apache
@pytest.mark.apache_ci
def test_four_letter_words_have_apaches_shape(both):
    """Asked again if they differ: the connection of the question before may still be listed."""
    for word in FOUR_LETTER_WORDS:
        answers = []

        def are_alike(word=word, answers=answers):
            answers[:] = (shape(server.four_letter(word)) for server in both)
            return answers[0] == answers[1]

        wait_for(lambda w=word, a=answers: f"{w} is answered alike: {a}", are_alike)
    assert "263" == both[0].four_letter("gtmk") == both[1].four_letter("gtmk")


@pytest.mark.apache
@pytest.mark.apache_ci
def test_dump(both):
    """Apache also shows sets that are empty by now, and counts them."""

    def facts(server):
        text = re.sub(r"(?m)^0 expire at .*\n", "", server.four_letter("dump"))
        assert re.search(r"(?m)^1 expire at \w{3} \w{3} \d\d [\d:]{8} [\w+-]+ \d{4}:$", text)
        sessions, connections = text.split("Connections dump:\n")
        sessions = re.sub(r"(?m)^(\d+ expire at ).*", r"\1T", sessions)
        connections = re.sub(r"(?m)^\d+ expire at .*\n", "", connections)
        return shape(re.sub(r"Sets \(\d+\)/", "Sets ", sessions + connections))

    wait_for("both tell the same", lambda: facts(both[0]) == facts(both[1]), ignoring=[AssertionError])


@pytest.mark.own_server()
def test_hash_has_the_digest_of_every_128th_txn(server):
    """The digests themselves hold times: two servers that are not one ensemble have others."""
    conn = server.raw()
    conn.ok(z.CREATE, z.create_body("/a"))
    assert not server.four_letter("hash").strip()
    for _ in range(256):
        conn.ok(z.SET_DATA, z.set_body("/a", b"1"))
    lines = server.four_letter("hash").splitlines()
    assert [line.split(": ")[0] for line in lines] == ["80", "100"], lines
    assert all(re.fullmatch(r"\w+: -?\d+", line) for line in lines), lines


WATCHED = [f"/some/where/that/is/watched/{i:06}" for i in range(50_000)]


def watch_all(server, paths):
    conn = server.raw(timeout=NEVER_MS)
    for i in range(0, len(paths), 2000):
        some = z.set_watches_body(0, exist=paths[i : i + 2000])
        assert conn.call(z.SET_WATCHES, some, -8).err == 0


def test_long_answers_are_complete_under_load(new_server):
    server = new_server("zkserver", maxSessionTimeout=NEVER_MS).start()
    watch_all(server, WATCHED)
    other = server.raw(timeout=NEVER_MS)
    with ThreadPoolExecutor() as pool:
        answers = [pool.submit(server.four_letter, word) for word in ("wchc", "wchp", "dump")]
        while not all(answer.done() for answer in answers):
            other.ok(z.EXISTS, z.watched("/"))
    by_session, by_path, _ = (answer.result().splitlines() for answer in answers)
    assert [line[1:] for line in by_session[1:-1]] == WATCHED
    assert by_path[:-1:2] == WATCHED


def test_clients_are_served_while_a_long_list_is_copied(new_server):
    """Another client adds watches in order. A list that is copied while the event loop serves nobody has the first n of them.
    One that is copied in slices can have a later watch and lack an earlier one."""
    server = new_server("zkserver", maxSessionTimeout=NEVER_MS).start()
    watch_all(server, WATCHED)

    def list_has_a_gap():
        with server.raw(timeout=NEVER_MS) as other, server.tcp() as asker:
            added = []
            asker.send(b"wchp")
            while not select.select([asker.sock], [], [], 0)[0]:
                added.append(f"/{other.session.session:x}/{len(added):06}")
                other.call(z.EXISTS, z.watched(added[-1], True))
            lines = set(asker.sock.makefile().read().splitlines())
            other.call(z.CLOSE)
        listed = [path for path in added if path in lines]
        return listed != added[: len(listed)]

    wait_for("a request is served between two slices", list_has_a_gap)


def test_clients_are_served_while_a_long_answer_is_not_read(new_server):
    server = new_server("zkserver", maxSessionTimeout=NEVER_MS).start()
    paths = [path + "x" * 400 for path in WATCHED[:30_000]]  # more than the socket buffers hold
    watch_all(server, paths)
    with server.tcp() as asker:
        asker.send(b"wchp")
        assert asker.sock.recv(1, socket.MSG_PEEK)
        server.raw().ok(z.CREATE, z.create_body("/meanwhile"))
        assert asker.sock.makefile().read().splitlines()[:-1:2] == paths


@pytest.mark.apache
@pytest.mark.apache_ci
def test_srvr_numbers(both):
    ours, theirs = (server.srvr() for server in both)
    for key in ("Zxid", "Mode", "Node count"):
        assert ours[key] == theirs[key], key
    assert int(ours["Connections"]) >= 1 and int(ours["Received"]) >= 4


@pytest.mark.apache
@pytest.mark.apache_ci
def test_conf_values(both):
    def values(server):
        return dict(line.split("=", 1) for line in server.four_letter("conf").splitlines())

    ours, theirs = values(both[0]), values(both[1])
    for key in ("tickTime", "maxClientCnxns", "minSessionTimeout", "maxSessionTimeout", "serverId"):
        assert ours[key] == theirs[key], key
    assert ours["clientPort"] == str(both[0].port)
    assert ours["dataDir"] == f"{both[0].data}/version-2"


@pytest.mark.apache
@pytest.mark.apache_ci
def test_mntr_has_the_keys_that_monitors_read(both):
    def values(server):
        lines = server.four_letter("mntr").splitlines()
        assert all(re.fullmatch(r"zk_\w+\t.+", line) for line in lines), lines
        return dict(line.split("\t") for line in lines)

    ours, theirs = values(both[0]), values(both[1])
    for key in MONITORED:
        assert f"zk_{key}" in theirs, f"Apache has no {key}"
        assert f"zk_{key}" in ours, key
    same = "server_state znode_count watch_count ephemerals_count approximate_data_size"
    for key in same.split() + ["global_sessions"]:
        assert ours[f"zk_{key}"] == theirs[f"zk_{key}"], key
    assert list(ours)[:2] == list(theirs)[:2]


@pytest.mark.apache
@pytest.mark.apache_ci
def test_envi_keys(both):
    ours, theirs = (server.four_letter("envi").splitlines() for server in both)
    assert ours[0] == theirs[0] == "Environment:"
    wanted = {line.split("=")[0] for line in theirs[1:] if not line.startswith("java.")}
    assert wanted <= {line.split("=")[0] for line in ours[1:]}


def test_zkserver_answers_each_probe_and_logs_none(new_server):
    server = new_server("zkserver").start()
    before = server.process.log()
    probes = {"ruok": "imok", "ruok\n": "imok", "mntr": "zk_version", "srvr": "Zookeeper"}
    for word, answer in probes.items():
        assert all(server.four_letter(word).startswith(answer) for _ in range(200)), word
    for _ in range(50):
        socket.create_connection(("127.0.0.1", server.port)).close()
    assert server.four_letter("ruok") == "imok"
    assert server.process.log() == before


@pytest.mark.own_server(**{"4lw.commands.whitelist": "ruok"})
def test_word_that_is_not_on_the_whitelist(server):
    assert server.four_letter("ruok") == "imok"
    refused = server.four_letter("stat")
    assert refused == "stat is not executed because it is not in the whitelist.\n"


@pytest.mark.own_server(**{"4lw.commands.whitelist": None})
def test_only_srvr_is_allowed_without_a_whitelist(server):
    assert server.four_letter("srvr").startswith("Zookeeper version")
    assert "not in the whitelist" in server.four_letter("ruok")


# ---- zoo.cfg -------------------------------------------------------------------------------------

FOUND_IN_THE_FIELD = """\
# The number of milliseconds of each tick
tickTime = 500
initLimit=10
syncLimit=5
    dataDir={data}
dataLogDir = {log}
! another kind of comment
clientPort:{port}
clientPortAddress=127.0.0.1
maxClientCnxns=60
minSessionTimeout=3000
maxSessionTimeout=4000
autopurge.snapRetainCount=3
autopurge.purgeInterval=1
4lw.commands.whitelist=*
admin.enableServer=false
preAllocSize=1024
snapCount=100000
forceSync=yes
zookeeper.some.property=kept
"""


def test_zoo_cfg_as_found_in_the_field(bench, stopped, server_kind):
    log = bench.path("txnlog")
    if server_kind == "zkserver":
        bench.expect_log(r" WARN .*some\.property")
    text = FOUND_IN_THE_FIELD.format(data=stopped.data, log=log, port=stopped.port)
    stopped.config.write_text(text)
    stopped.start()
    assert stopped.tcp().connect(timeout=1).timeout == 3000
    assert stopped.tcp().connect(timeout=60000).timeout == 4000
    stopped.raw().ok(z.CREATE, z.create_body("/x"))
    assert list((log / "version-2").glob("log.*"))
    assert not list((stopped.data / "version-2").glob("log.*"))
    assert "maxClientCnxns=60\n" in stopped.four_letter("conf")


def test_unknown_key_warns_and_the_server_starts(bench, new_server):
    bench.expect_log(r" WARN .*noSuchKey")
    server = new_server("zkserver", noSuchKey="1").start()
    assert [
        line
        for line in server.process.log().splitlines()
        if " WARN " in line and "noSuchKey" in line
    ]


@pytest.mark.parametrize(
    "key, value", [("tickTime", "fast"), ("clientPort", "x"), ("dataDir", None)]
)
def test_config_that_cannot_be_meant_stops_the_start(bench, stopped, server_kind, key, value):
    bench.expect_log("ERROR config ")
    stopped.settings[key] = value
    stopped.write_config()
    stopped.start(wait=False)
    assert stopped.process.wait() != 0
    if server_kind == "zkserver":
        errors = [line for line in stopped.process.log().splitlines() if " ERROR " in line]
        assert len(errors) == 1 and key in errors[0], errors


def test_skip_acl(new_server, server_kind):
    server = new_server(server_kind, skipACL="yes").start()
    conn = server.raw()
    conn.ok(z.CREATE, z.create_body("/x", b"s", acl=[(31, "digest", SUPER_DIGEST)]))
    assert conn.ok(z.GET_DATA, z.watched("/x"))[0] == b"s"
