# SPDX-License-Identifier: Apache-2.0
"""`zkcli members` shows each listed server, without a session."""
import json
import re
import socket
import threading

import pytest

from harness import privileges
from harness.bench import ZKCLI
from harness.namespaces import LET_GO_OF_MOUNTS
from harness.ports import free_port
from harness.waiting import TIMEOUT, wait_for

OK, DEGRADED, DOWN = 0, 1, 3


@pytest.fixture
def members(bench):
    """members(hosts, option ...) returns the exit status and the rows, by the server's name."""

    def run(hosts, *options, prefix=()):
        argv = [*prefix, ZKCLI, "-server", hosts, "-timeout", int(TIMEOUT * 1000), "--json", *options, "members"]
        done = bench.run(argv, check=False)
        rows = [json.loads(line) for line in done.stdout.splitlines()]
        assert len({row["server"] for row in rows}) == len(rows)
        return done.returncode, {row["server"]: row for row in rows}

    return run


@pytest.mark.threads
@pytest.mark.apache_old
@pytest.mark.apache_versions
@pytest.mark.parametrize("words", [None, "*"], ids=["default-words", "all-words"])
def test_ensemble_until_it_has_no_quorum(bench, members, new_ensemble, server_kind, words):
    ensemble = new_ensemble([server_kind] * 3, **{"4lw.commands.whitelist": words}).start()
    zxid = ensemble.wait_until_applied()
    leader, (first, second) = ensemble.leader(), ensemble.followers()
    status, rows = members(ensemble.hosts)
    assert status == OK and list(rows) == ensemble.hosts.split(",")
    for server in ensemble.servers:
        row = rows[server.hosts]
        assert row["role"] == ("leader" if server is leader else "follower")
        assert zxid <= int(row["zxid"], 16) <= server.zxid() and row["lag"] >= 0 and row["connections"] >= 0
        assert re.fullmatch(r"3\.\d+\.\d+" + ("-zkfs-.+" if server_kind == "zkserver" else ""), row["version"])

    first.stop()
    done = bench.run([ZKCLI, "-server", f"{leader.hosts},{first.hosts}", "members"], check=False)
    header, serving, stopped = (line.split(maxsplit=5) for line in done.stdout.splitlines())
    assert (done.returncode, header) == (DEGRADED, ["SERVER", "ROLE", "ZXID", "LAG", "CONNECTIONS", "VERSION"])
    assert (serving[:2], serving[3], serving[5]) == ([leader.hosts, "leader"], "0", rows[leader.hosts]["version"])
    assert " ".join(stopped) == f"{first.hosts} no answer: Connection refused"

    second.stop()
    wait_for("the leader has stepped down", lambda: "not currently serving" in leader.four_letter("srvr"))
    status, rows = members(ensemble.hosts)
    assert status == DOWN and [rows[s.hosts]["running"] for s in (leader, first, second)] == [True, False, False]
    assert rows[leader.hosts]["error"] == "running, but not serving clients"


def test_it_opens_no_session_and_also_works_in_the_shell(bench, members, new_server):
    server = new_server("zkserver").start()
    status, rows = members(f"{server.hosts}/no-such-chroot", "-waitforconnection")
    assert (status, rows[server.hosts]["role"], server.zxid()) == (OK, "standalone", 0)
    assert " standalone " in bench.run([ZKCLI, "-server", server.hosts], stdin="members\n").stdout
    assert bench.run([ZKCLI, "-server", "a:b", "members"], check=False).returncode == 2


def ask_mocks(bench, replies, *words):
    """Runs zkcli against servers of which each answers srvr once."""

    def answer(listener, reply):
        with listener, listener.accept()[0] as peer:
            peer.recv(4)
            peer.sendall(reply.encode())

    listeners = [socket.create_server(("127.0.0.1", free_port())) for _ in replies]
    hosts = ",".join(f"127.0.0.1:{listener.getsockname()[1]}" for listener in listeners)
    for pair in zip(listeners, replies):
        threading.Thread(target=answer, args=pair, daemon=True).start()
    return bench.run([ZKCLI, "-server", hosts, "-timeout", int(TIMEOUT * 1000), *words], check=False)


def test_server_that_reports_no_connections(bench):
    reply = "Zookeeper version: 3.4.3-1, built on 01/01/2012\nZxid: 0x7\nMode: standalone\nNode count: 4\n"
    table = ask_mocks(bench, [reply], "members")
    assert (table.returncode, table.stdout.splitlines()[1].split()[1:]) == (OK, ["standalone", "0x7", "-", "-", "3.4.3"])
    row = json.loads(ask_mocks(bench, [reply], "members", "--json").stdout)
    assert (row["role"], row["connections"]) == ("standalone", None)


def test_note_on_a_leader_that_serves_no_clients(bench):
    replies = ["This ZooKeeper instance is not currently serving requests\n", "Zookeeper version: 3.8.4-1\nZxid: 0x7\nMode: follower\n"]
    table, as_json = ask_mocks(bench, replies, "members"), ask_mocks(bench, replies, "members", "--json")
    assert table.returncode == as_json.returncode == DEGRADED
    assert "leaderServes=no" in table.stderr and as_json.stderr == ""


def test_silent_server_keeps_its_row(members):
    with socket.create_server(("127.0.0.1", free_port())) as silent:
        hosts = f"127.0.0.1:{silent.getsockname()[1]}"
        status, rows = members(hosts, "-timeout", "1")
    assert (status, rows[hosts]["error"]) == (DOWN, "no answer: Connection timed out")


@pytest.mark.threads
def test_names_with_several_addresses(bench, members, new_server):
    privileges.require(privileges.NAMESPACES)
    port = free_port()
    new_server("zkserver", clientPort=port, clientPortAddress=None).start(wait=False)
    bench.path("hosts").write_text("127.0.0.1 both two\n::1 both\n127.0.0.2 two\n")
    bench.path("nsswitch").write_text("hosts: files\n")
    bench.path("host.conf").write_text("multi on\n")
    script = f"{LET_GO_OF_MOUNTS} mount --bind {bench.path('hosts')} /etc/hosts"
    script += f' && mount --bind {bench.path("nsswitch")} /etc/nsswitch.conf && exec "$@"'
    prefix = ["env", f"RESOLV_HOST_CONF={bench.path('host.conf')}", "unshare", "--mount", "sh", "-c", script, "sh"]

    def ask(*names):
        status, rows = members(",".join(f"{name}:{port}" for name in names), prefix=prefix)
        return status, {name.removesuffix(f":{port}"): row["role"] for name, row in rows.items()}

    wait_for("the server serves", lambda: ask("127.0.0.1")[0] == OK)
    assert ask("both", "127.0.0.1") == (OK, {"both": "standalone"})
    assert ask("[::1]") == (OK, {"[::1]": "standalone"})
    assert ask("two") == (DOWN, {"127.0.0.1": "standalone", "127.0.0.2": "standalone"})
    assert ask("typo", "mistake") == (DOWN, {"typo": None, "mistake": None})
