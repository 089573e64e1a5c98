# SPDX-License-Identifier: Apache-2.0
"""zkcli beyond zkCli.sh: in scripts, and with somebody at the terminal. That its commands print what
zkCli.sh prints is test_cli_same_as_apache's."""
import base64
import json
import re
import signal
import socket

import pytest
from harness import rawzk as z
from harness.bench import ZKCLI, ZKCLI_SILENCE
from harness.ports import free_port
from harness.servers import NEVER_MS
from harness.terminal import CTRL_C, CTRL_D, TAB, Terminal
from harness.waiting import wait_for
from kazoo.security import make_acl

OK, FAILED, MISUSED, NO_SERVER = 0, 1, 2, 3


@pytest.fixture
def zkserver(new_server):
    return new_server("zkserver", maxSessionTimeout=NEVER_MS).start()


@pytest.fixture
def zkcli(bench, zkserver):
    """zkcli(words...): (exit status, standard output, standard error)"""

    def run(*words, stdin="", hosts=zkserver.hosts):
        done = bench.run([ZKCLI, "-server", hosts, *words], stdin=stdin, check=False)
        return done.returncode, done.stdout, done.stderr

    return run


def test_a_command_asks_for_nothing_else(bench, tap, zk):
    """But one that comes before the connection looks whether there is a server."""
    zk.create("/f", b"v")
    tap.forget()
    bench.run([ZKCLI, "-server", tap.hosts], stdin="get /f\nget /f\nset /f w\n")
    asked = [request for request in tap.asked if request.path]
    commands = [(z.GET_DATA, "/f"), (z.GET_DATA, "/f"), (z.SET_DATA, "/f")]
    assert asked in (commands, [(z.EXISTS, "/"), *commands])


def test_results_errors_and_exit_status_for_scripts(bench, zkcli, zkserver):
    assert zkcli("create", "-s", "/job-", "a b\nc") == (OK, "Created /job-0000000000\n", "")
    assert zkcli("get", "/job-0000000000") == (OK, "a b\nc\n", "")
    assert zkcli("get", "/nope") == (FAILED, "", "Node does not exist: /nope\n")
    assert zkcli("get", "nope") == (MISUSED, "", "Path must start with / character\n")
    assert zkcli("got", "/nope")[:2] == (MISUSED, "")
    nobody = f"127.0.0.1:{free_port()}"
    status, out, err = zkcli("ls", "/", hosts=nobody)
    assert (status, out) == (NO_SERVER, "")
    assert err.startswith("KeeperErrorCode = ConnectionLoss for /\n")
    assert err.splitlines()[1].startswith(f"zkcli: no server answers at {nobody}; ")
    # In a script for zkCli.sh nothing is added to its words.
    assert zkcli(stdin="ls /", hosts=nobody)[2] == "KeeperErrorCode = ConnectionLoss for /\n"
    full = bench.run(f"{ZKCLI} -server {zkserver.hosts} ls / >/dev/full", shell=True, check=False)
    assert (full.returncode, full.stderr) == (FAILED, "zkcli: cannot write to standard output\n")
    # One of several servers is enough, whichever is tried first.
    for _ in range(4):
        assert zkcli("ls", "/", hosts=f"{nobody},{nobody},{zkserver.hosts}")[0] == OK


def test_silence_is_told(bench):
    """Of what takes the connection and is no ZooKeeper server."""
    with socket.create_server(("127.0.0.1", 0)) as other:
        hosts = f"127.0.0.1:{other.getsockname()[1]}"
        waiting = bench.spawn([ZKCLI, "-server", hosts, "-timeout", NEVER_MS, "ls", "/"], "ls")
        told = f"zkcli: no answer from {hosts} yet; is this its client port?\n"
        wait_for("it says so", lambda: waiting.log() == told)
        waiting.kill9()


def test_servers_are_named_as_elsewhere(zkcli, new_server):
    """As zkCli.sh and zkfs take them; what is no server says so, and nobody is asked."""
    server = new_server("zkserver", clientPortAddress="").start()
    for hosts in (f"[::1]:{server.port}", f"[::1]:{server.port}/zookeeper"):
        assert zkcli("ls", "/", hosts=hosts)[0] == OK
    for hosts in ("::1:2181", "zk1:port", "zk1:2181,,zk2", ""):
        status, out, complaint = zkcli("ls", "/", hosts=hosts)
        assert (status, out) == (MISUSED, "")
        assert "expected HOST, HOST:PORT or [IPV6]:PORT" in complaint


@pytest.mark.threads
def test_waits_for_a_server_if_told_to(bench, new_server):
    server = new_server("zkserver")
    with socket.create_server(("127.0.0.1", server.port)) as nobody:
        waiting = bench.spawn([ZKCLI, "-server", server.hosts, "-waitforconnection", "ls", "/"], "ls")
        nobody.accept()[0].close()
    server.start()
    assert waiting.wait() == OK and ZKCLI_SILENCE.sub("", waiting.log()) == "[zookeeper]\n"


@pytest.mark.threads
def test_commands_from_a_pipe(zkcli):
    script = "create /a 1\nget -w /a\nset /a 2\nget /nope\n\nset /a 'two words'\nget /a"
    event = "\nWATCHER::\n\nWatchedEvent state:SyncConnected type:NodeDataChanged path:/a zxid: 3\n"
    out = f"Created /a\n1\n{event}two words\n"
    assert zkcli(stdin=script) == (OK, out, "Node does not exist: /nope\n")
    assert zkcli(stdin="get /a\nget /nope\nquit\nget /a\n")[:2] == (FAILED, "two words\n")


def test_a_script_ends_at_the_first_error_if_told_to(bench, zkcli, zkserver):
    script = "create /a 1\nget /nope\ncreate /b 1\n"
    ended = "Node does not exist: /nope\nzkcli: ended at line 2: get /nope\n"
    assert zkcli("-e", stdin=script) == (FAILED, "Created /a\n", ended)
    assert zkcli("get", "/b")[0] == FAILED
    assert zkcli("-e", stdin="\ufeffget /a\r\n") == (OK, "1\n", ""), "as Windows saves it"
    alone = "zkcli: these commands end in carriage returns alone; end them in newlines\n"
    assert zkcli(stdin="get /a\rget /a\r") == (MISUSED, "", alone)
    assert zkcli("-e", stdin="# comments\n  # and blanks\nget /a\n") == (OK, "1\n", "")
    status, out, err = zkcli(stdin="create /c\u00a0text\nset /a '1\u00a0000'\nls\u00a0/\n")
    assert (status, out) == (MISUSED, "Created /c\u00a0text\n")
    assert err.count("there is a no-break space (c2 a0) in this line") == 2, "data may have one"
    in_utf16 = bench.run(f"printf '\\377\\376l\\0s\\0' | {ZKCLI} -server {zkserver.hosts}", shell=True, check=False)
    assert (in_utf16.returncode, in_utf16.stdout) == (MISUSED, "") and "save them as UTF-8" in in_utf16.stderr
    status, _, told = zkcli(stdin="set /a whole\nset /a cut\0short\n")
    assert status == MISUSED and "NUL byte" in told and zkcli("get", "/a")[1] == "whole\n"


@pytest.mark.threads
def test_paths_below_a_chroot(zkcli, zkserver):
    zkcli("create", "/app", "")
    script = "create -e /e 1\naddWatch /\nset /e 2\ngetEphemerals\ngetAllChildrenNumber /"
    status, out, err = zkcli(stdin=script, hosts=f"{zkserver.hosts}/app")
    assert (status, err) == (OK, "")
    event = "\nWATCHER::\n\nWatchedEvent state:SyncConnected type:NodeDataChanged path:/e zxid: 7\n"
    assert out.replace(event, "") == "Created /e\n[/e]\n1\n"
    assert out.count(event) == 1


def test_every_byte_of_a_file(bench, zkcli):
    data = bytes(range(256)) * 100
    bench.path("in").write_bytes(data)
    assert zkcli("create", "-file", "in", "/bytes")[0] == OK
    assert zkcli("get", "-file", "out", "/bytes") == (OK, "", "")
    assert bench.path("out").read_bytes() == data and bench.path("out").stat().st_mode & 0o777 == 0o600
    assert zkcli("set", "-file", "-", "/bytes", stdin="from a pipe")[0] == OK
    assert zkcli("get", "-file", "-", "/bytes") == (OK, "from a pipe", "")
    status, _, err = zkcli("set", "-file", "nothing", "/bytes")
    assert (status, err) == (MISUSED, "nothing: No such file or directory\n")
    encoded = base64.encodebytes(data[:256]).decode()
    assert zkcli("set", "-b", "-file", "-", "/bytes", stdin=encoded)[0] == OK
    assert zkcli("get", "-b", "/bytes") == (OK, encoded.replace("\n", "") + "\n", "")
    assert zkcli("set", "-b", "/bytes", "QUI=")[0] == OK
    assert zkcli("get", "/bytes") == (OK, "AB\n", "")
    for bad in "QUJ", "QU-D", "QQ=Q":
        assert zkcli("set", "-b", "/bytes", bad) == (MISUSED, "", "-b: the data are not in base64\n")


@pytest.mark.threads
def test_persistent_watches_are_removed_by_their_kind(zkcli):
    script = (
        "addWatch -m PERSISTENT /\naddWatch /\nremovewatches / -r\nremovewatches / -r\n"
        "create /a 1\nremovewatches / -p\ncreate /b 1\nremovewatches / -p"
    )
    status, out, err = zkcli(stdin=script)
    told = re.findall(r"type:(\w+) path:(\S+)", out)
    assert told == [("PersistentWatchRemoved", "/"), ("NodeChildrenChanged", "/"),
                    ("PersistentWatchRemoved", "/")]
    assert status == FAILED and err.count("No such watcher") == 2


def test_json(bench, zkcli):
    def ask(*words):
        status, out, err = zkcli("--json", *words)
        assert (status, err) == (OK, "")
        return json.loads(out)

    assert ask("create", "/a", "x\n\u00e9") == {"path": "/a"}
    bench.path("in").write_bytes(b"\xff\x00")
    zkcli("create", "-file", "in", "/a/bytes")
    zkcli("create", "/a/null")
    told = ask("get", "/a")
    assert (told["data"], told["stat"]["dataLength"]) == ("x\n\u00e9", 4)
    assert ask("get", "/a/bytes")["base64"] == "/wA="
    assert ask("get", "/a/null")["data"] is None
    assert ask("stat", "/a")["stat"] == told["stat"] == ask("ls", "/a")["stat"]
    assert ask("ls", "/a")["children"] == ["bytes", "null"]
    assert ask("ls", "-R", "/a")["paths"] == ["/a", "/a/bytes", "/a/null"]
    assert ask("set", "/a", "y")["stat"]["version"] == 1
    assert ask("getAcl", "/a")["acl"] == [{"scheme": "world", "id": "anyone", "perms": "cdrwa"}]
    assert ask("getAllChildrenNumber", "/a")["count"] == 2
    assert ask("getEphemerals") == {"ephemerals": []}
    assert ask("whoami") == {"identities": [{"scheme": "ip", "user": "127.0.0.1"}]}
    zkcli("setquota", "-n", "9", "-B", "99", "/a")
    quota = ask("listquota", "/a")
    assert (quota["limits"]["count"], quota["limits"]["byteHardLimit"]) == (9, 99)
    assert quota["stats"]["count"] == 3
    assert ask("config")["data"] == ""


@pytest.mark.threads
def test_somebody_at_the_terminal(bench, zkserver, zkcli):
    history = bench.path("history")
    history.write_text("get /from/yesterday\n")
    history.chmod(0o600)
    environment = {"ZKCLI_HISTORY": str(history)}
    terminal = Terminal(bench, [ZKCLI, "-server", zkserver.hosts], environment)
    prompt = f"[zk: {zkserver.hosts}(CONNECTED) "
    terminal.wait_to_see(f"{prompt}0] ")
    terminal.press(TAB)  # all commands; the line stays empty
    terminal.wait_to_see("whoami\n")
    terminal.wait_to_see(f"{prompt}0] ")
    terminal.press("cre" + TAB)
    terminal.wait_to_see("create ")
    terminal.press("/zk_test my_data\n")
    terminal.wait_to_see("\nCreated /zk_test\n")
    terminal.press("get -w /zk" + TAB)
    terminal.wait_to_see("/zk_test")
    terminal.press("\n")
    terminal.wait_to_see("\nmy_data\n")
    terminal.wait_to_see(f"{prompt}2] ")
    # An event comes while a line is half typed, and the line is there again.
    terminal.press("set /zk_test mi")
    terminal.wait_to_see("set /zk_test mi")
    assert zkcli("set", "/zk_test", "yours")[0] == OK
    terminal.wait_to_see("type:NodeDataChanged path:/zk_test zxid: ")
    terminal.wait_to_see(f"{prompt}2] set /zk_test mi")
    terminal.press("ne\n")
    terminal.wait_to_see(f"{prompt}3] ")
    assert zkcli("get", "/zk_test")[1] == "mine\n"
    terminal.press("delete /zk_test" + CTRL_C)
    terminal.wait_to_see(f"{prompt}3] ")
    terminal.press("addauth digest user:secret\n")
    terminal.wait_to_see(f"{prompt}4] ")
    terminal.press("get /nope\n")
    terminal.wait_to_see(f"{prompt}5] ")
    terminal.press(CTRL_D)
    assert terminal.end() == FAILED, terminal.shown
    assert zkcli("get", "/zk_test")[1] == "mine\n"
    kept = ["get /from/yesterday", "create /zk_test my_data", "get -w /zk_test"]
    assert history.read_text().splitlines() == kept + ["set /zk_test mine", "get /nope"]
    assert history.stat().st_mode & 0o777 == 0o600


def test_nobodys_id_steers_the_terminal(bench, zkserver, zkcli):
    """Of an ACL, which anybody may have written."""
    steering = make_acl("digest", "\x1b[2Jbob:x", read=True)
    zkserver.client().create("/a", acl=[steering, make_acl("world", "anyone", read=True)])
    terminal = Terminal(bench, [ZKCLI, "-server", zkserver.hosts, "getAcl", "/a"])
    assert terminal.end() == OK
    assert "'digest,'\\x1b[2Jbob:x\n: r\n" in terminal.shown
    assert "\x1b[2J" in zkcli("getAcl", "/a")[1], "a program gets the id as it is"


@pytest.mark.threads
def test_a_server_that_is_silent_is_given_up_with_ctrl_c(bench, zkserver):
    environment = {"ZKCLI_HISTORY": ""}
    argv = [ZKCLI, "-server", zkserver.hosts, "-timeout", "654321"]
    terminal = Terminal(bench, argv, environment)
    terminal.wait_to_see("(CONNECTED) 0] ")
    assert ",to=654321," in zkserver.four_letter("cons")
    zkserver.process.signal(signal.SIGSTOP)
    wait_for("the server has stopped", zkserver.process.stands_still)
    terminal.press("ls /\n")
    terminal.wait_to_see("ls /\n")
    # The terminal can echo the line before zkcli has read it, and ^C would then discard the line.
    unread = f"ss -Htn state established 'sport = :{zkserver.port}'"
    wait_for("the request has reached the server", lambda: re.search(r"^[1-9]", bench.sh(unread), re.MULTILINE))
    terminal.press(CTRL_C)
    terminal.wait_to_see("Interrupted")
    terminal.wait_to_see("(CONNECTED) 1] ")
    zkserver.process.signal(signal.SIGCONT)
    terminal.press("ls /\n")
    terminal.wait_to_see("\n[zookeeper]\n")
    terminal.press("quit\n")
    assert terminal.end() == OK, terminal.shown


def test_extra_words_draw_a_warning(bench, zkcli):
    warning = "zkcli: {}: ignoring {}; quote an argument that contains spaces\n"
    assert zkcli("create", "/f", "a", "world:anyone:cdrwa") == (OK, "Created /f\n", "")
    assert zkcli(stdin="set /f hello wide world\nget /f\n") == (OK, "hello\n", warning.format("set", "2 extra words"))
    assert zkcli("set", "-file", "-", "/f", "b", stdin="c") == (OK, "", warning.format("set", "1 extra word"))
    assert zkcli("setAcl", "/f", "world:anyone:cdrwa", "ip:10.0.0.1:r")[2] == warning.format("setAcl", "1 extra word")


@pytest.mark.parametrize("megabytes, status", [(2, FAILED), (20, NO_SERVER)])
def test_a_value_that_is_too_large(bench, zkcli, megabytes, status):
    """The server refuses the first, and closes the connection on the second."""
    bench.expect_log("jute.maxbuffer")
    value = bench.path("value")
    value.write_bytes(bytes(megabytes << 20))
    zkcli("create", "/f", "old")
    for done in (zkcli("set", "-file", value, "/f"), zkcli(stdin=f"create -file {value} /g\n")):
        assert done[0] == status and done[2].count("too large") == 1, done
    assert zkcli("get", "/f")[1] == "old\n"


def test_hard_quota_names_the_key_that_enforces_it(zkcli):
    zkcli("create", "/q")
    assert zkcli("setquota", "-n", "2", "/q") == (OK, "", "")
    for option in "-N", "-B":
        status, _, err = zkcli("setquota", option, "2", "/q")
        assert status == OK and "enforceQuota=true" in err


def test_mistyped_option_gets_a_suggestion(zkcli):
    for words, suggestion in (["-sever", "x"], "-server"), (["-o", "authfile=x"], "auth_file"):
        status, _, err = zkcli(*words, "ls", "/")
        assert status == MISUSED and f"did you mean {suggestion}?" in err


def test_refusals_repeat_no_password(zkcli):
    login = "digest:bob:hunter2"
    for words in ["-o", f"auth={login}"], ["-o", login], ["-o", f"auth_file={login}"], ["-o", "auth_file=bob:hunter2"], [f"--auth={login}"]:
        status, _, err = zkcli(*words, "ls", "/")
        assert status == MISUSED and "auth_file=FILE" in err and "hunter2" not in err, words
    status, _, err = zkcli("ls", "/", hosts=f"localhost,auth={login}")
    assert status != OK and "auth=...: expected HOST" in err
    status, _, err = zkcli("ls", f"--auth={login}", "/")
    assert status != OK and "Unrecognized option: --auth=..." in err
    status, _, err = zkcli(login)
    assert status != OK and "digest:..." in err and "hunter2" not in err
    for words in [login], ["bob:hunter2"], ["hunter2"], ["bob:hunter2", "digest"]:
        assert zkcli("addauth", *words)[::2] == (MISUSED, "expected addauth SCHEME AUTH, such as addauth digest USER:PASSWORD\n")
    for words in ["create", "/p", "x"], ["setAcl", "/"], ["cp", "/zookeeper/quota", "/p", "-acl"]:
        status, _, err = zkcli(*words, f"{login}:cdrwa")
        assert status != OK and "with a hash and not the password" in err and "hunter2" not in err, words


def test_missing_chroot_is_named(zkcli, zkserver):
    status, _, err = zkcli("ls", "/", hosts=f"{zkserver.hosts}/nope")
    assert status == FAILED and "the chroot /nope, which must exist" in err
