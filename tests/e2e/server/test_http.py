# SPDX-License-Identifier: Apache-2.0
"""The admin port: Apache's AdminServer beside ours, probes."""
import base64
import contextlib
import json
import os
import re
import socket
import subprocess

import pytest
from harness import rawzk as z
from harness.admin import (
    CHARTED,
    CHARTED_OF_A_LEADER,
    CHARTED_OF_A_MEMBER,
    MONITORED,
    AdminPort,
    MetricsPort,
)
from harness.servers import NEVER_MS, SUPER
from harness.waiting import TIMEOUT, wait_for
from kazoo.security import OPEN_ACL_UNSAFE, make_digest_acl

pytestmark = pytest.mark.threads

COMMANDS = """
configuration connection_stat_reset connections dirs dump environment get_trace_mask hash
initial_configuration is_read_only last_snapshot leader monitor observer_connection_stat_reset
observers ruok server_stats set_trace_mask stat_reset stats system_properties voting_view
watch_summary watches watches_by_path zabstate""".split()
ALIASES = """
conf config crst cons env envi gtmk icfg isro lsnp lead mntr orst obsr srvr srst stat sysp
wchs""".split()

# What only Java, Jetty or Netty can tell, or was told on its command line, secrets, and what we do not count
# (docs/server/from-apache.md).
NOT_OURS = re.compile(
    r"java|\.jdk|sun\.|jetty|jdk\.|non_mtls|reachable|wildcard|fastleader"
    r"|file\.|line\.|path\.|native\.|\.encoding$|user\.(lang|time)|^(os|user)\.\w+$|superDigest"
    r"|remote_socket_address|established|packets_|requests|last_zxid"
)


def shape(value):
    """Keys and types; numbers and paths as keys, and items of a list, stand for one another."""
    if isinstance(value, dict):
        return {re.sub(r"^(\d+|/.*)$", "N", key): shape(item) for key, item in value.items()}
    if isinstance(value, list):
        return [shape(item) for item in value[:1]]
    return type(value).__name__


def missing(theirs, ours, where=""):
    """What theirs has and ours has not, or not in this type."""
    if isinstance(theirs, dict) and isinstance(ours, dict):
        for key, item in theirs.items():
            if key in ours:
                yield from missing(item, ours[key], f"{where}.{key}")
            else:
                yield f"{where}.{key}"
    elif isinstance(theirs, list) and isinstance(ours, list):
        for item, other in zip(theirs, ours or [None]):
            yield from missing(item, other, f"{where}[]")
    elif theirs != ours:
        yield f"{where}: {theirs}, not {ours}"


def missing_in(command, theirs, ours):
    """Of an answer; most of monitor's figures are about the inside of a Java server."""
    wanted, given = shape(theirs.command(command)), shape(ours.command(command))
    lost = [
        what
        for what in missing(wanted, given)
        if not NOT_OURS.search(what.rsplit(".", 1)[-1]) and not NOT_OURS.search(what.lstrip("."))
    ]
    if command == "monitor":
        lost = [what for what in lost if what.lstrip(".") in MONITORED]
    return lost


def use(server):
    """A session with nodes and watches, and enough txns for a digest."""
    conn = server.raw(timeout=NEVER_MS)
    conn.ok(z.CREATE, z.create_body("/a", b"12345"))
    conn.ok(z.CREATE, z.create_body("/a/e", b"", flags=1))
    conn.ok(z.GET_DATA, z.watched("/a/e", True))
    for _ in range(130):
        conn.ok(z.SET_DATA, z.set_body("/a", b"1"))


@pytest.mark.apache
@pytest.mark.apache_ci
def test_commands_as_apaches(new_server):
    kinds = ("zkserver", "apache")
    servers = [new_server(kind, kind, maxSessionTimeout=NEVER_MS) for kind in kinds]
    ours, theirs = (AdminPort(server) for server in servers)
    for server in servers:
        server.start()
        use(server)
    # 3.9 has two more, which not everybody may give.
    links = re.sub(r"<a [^>]*>(restore|snapshot)</a>\n<br/>\n", "", theirs.get("/commands").text)
    assert ours.get("/commands").text == links
    assert re.findall(r">(\w+)</a>", links) == COMMANDS
    for command in COMMANDS + ["set_trace_mask?traceMask=263", "get_trace_mask", "nosuch"]:
        assert not missing_in(command, theirs, ours), command
    for same in (
        "ruok",
        "watch_summary",
        "is_read_only",
        "set_trace_mask",
        "get_trace_mask",
        "leader",
        "zabstate",
    ):
        assert ours.command(same) == theirs.command(same)
    for alias in ALIASES:
        assert ours.command(alias)["command"] == theirs.command(alias)["command"], alias
    counted = (
        "znode_count watch_count ephemerals_count approximate_data_size global_sessions".split()
    )
    monitors = [port.command("monitor") for port in (ours, theirs)]
    counted += [f"{which}_client_response_size" for which in ("last", "min", "max")]
    assert [monitors[0][key] for key in counted] == [monitors[1][key] for key in counted]


@pytest.mark.apache
def test_times_as_apaches(new_server):
    """Which requests count as updates, and what is told of each kind of times and numbers."""
    servers = [new_server(kind, kind, maxSessionTimeout=NEVER_MS) for kind in ("zkserver", "apache")]
    ports = [AdminPort(server) for server in servers]
    for server in servers:
        server.start()
        use(server)
        with server.raw() as conn:
            conn.call(z.SYNC, z.jstr("/"))
            conn.call(z.CREATE, z.create_body("/a", b""))  # refused, and a txn
            conn.call(z.EXISTS, z.watched("/b", True))
            conn.call(z.GET_CHILDREN, z.watched("/", True))
            conn.call(z.CREATE, z.create_body("/b", b""))
            conn.call(z.CLOSE)
    counted = """
        readlatency updatelatency propagation_latency node_created_watch_count dbinittime
        node_deleted_watch_count node_changed_watch_count node_children_watch_count
        startup_snap_load_time startup_txns_loaded sync_processor_batch_size""".split()
    kinds = ["fsynctime", "snapshottime", *counted]
    told = re.compile(rf"([a-z]+\d*)_({'|'.join(kinds)})$")
    ours, theirs = (
        {key: value for key, value in port.command("monitor").items() if told.match(key)}
        for port in ports
    )
    assert set(ours) == set(theirs)
    for kind in counted:
        assert ours[f"cnt_{kind}"] == theirs[f"cnt_{kind}"], kind
    assert ours["sum_node_created_watch_count"] == ours["sum_node_children_watch_count"] == 1
    for figures in ours, theirs:
        ranks = [figures[f"{rank}_updatelatency"] for rank in ("min", "p50", "p95", "p99", "p999")]
        assert ranks == sorted(ranks) and ranks[-1] <= figures["max_updatelatency"]


def as_solr_reads_it(server):
    """Solr's status page: it gives up at the first line that it does not expect."""
    assert server.four_letter("ruok") == "imok"
    details = {}
    for line in server.four_letter("mntr").splitlines():
        key, value = line.split("\t")
        details[key] = value
    for line in server.four_letter("conf").splitlines():
        key, *value = line.split("=")
        assert value or key.startswith("membership"), line
        details[key] = "=".join(value)
    return details


def test_commands_in_an_ensemble(new_ensemble, server_kind):
    """The last member is the reference for the others' answers."""
    ensemble = new_ensemble(["zkserver", "zkserver", "zkserver", server_kind], observers=[3])
    ports = [AdminPort(server) for server in ensemble.servers]
    ensemble.start()
    leader = ensemble.leader()
    use(leader)
    zxid = leader.zxid()
    wait_for("every member has applied it", lambda: all(s.zxid() >= zxid for s in ensemble.servers))
    for command in "leader zabstate voting_view is_read_only configuration".split():
        for port in ports[:3]:
            assert not missing_in(command, ports[3], port), command
    assert {str(port.command("leader")["leader_id"]) for port in ports} == {str(leader.sid)}
    views = [port.command("voting_view")["current_config"] for port in ports]
    assert all(list(view) == ["1", "2", "4"] for view in views), views
    if leader.kind == "zkserver":
        observers = ports[leader.sid - 1].command("observers")
        assert observers["synced_observers"] == 1 and observers["observers"][0]["sid"] == 3
    for server, port in zip(ensemble.servers, ports[:3]):
        metrics = port.metrics()
        wanted = CHARTED + CHARTED_OF_A_MEMBER + (CHARTED_OF_A_LEADER if server is leader else [])
        assert not set(wanted) - set(metrics), server.name
        assert metrics["quorum_size"] == 3 and metrics["election_time_count"] >= 1
        join = "observer_sync_time" if server.sid == 3 else "follower_sync_time"
        assert metrics[f"{join}_count"] == (server is not leader)
        ways = "quorum_ack commit_propagation proposal".split()
        of_role = [server is leader, server is not leader, server is not leader and server.sid != 3]
        assert [metrics[f"{way}_latency_count"] > 130 for way in ways] == of_role
    details = as_solr_reads_it(leader)
    assert details["zk_server_state"] == "leader" and int(details["clientPort"]) == leader.port
    assert float(details["zk_synced_followers"]) == 2 and details.get("zk_followers", "3") == "3"
    # Ready is who has a leader; alive is who answers at all.
    assert {port.get("/ready").status for port in ports[:3]} == {200}
    for server in ensemble.servers[1:]:
        server.kill9()
    wait_for("it has no leader", lambda: ports[0].get("/ready").status == 503)
    assert ports[0].get("/live").status == 200
    assert (
        ports[0]
        .command("monitor")["error"]
        .startswith("This ZooKeeper instance is not currently serving")
    )


def test_zkserver_has_metrics(new_server):
    """They have a port of their own where Apache's provider is configured, as Apache spells it."""
    server = new_server("zkserver")
    admin, own = AdminPort(server), MetricsPort(server)
    server.start()
    use(server)
    metrics = admin.metrics()
    assert not set(CHARTED) - set(metrics)
    assert metrics["znode_count"] == 7 and metrics["ephemerals_count"] == 1
    assert metrics["fsynctime_count"] > 100 and metrics["process_resident_memory_bytes"] > 1e6
    assert metrics["updatelatency_count"] >= 132 and metrics['fsynctime{quantile="0.5"}'] >= 0
    ranks = [metrics[f'updatelatency{{quantile="{q}"}}'] for q in ("0.5", "0.9", "0.99")]
    assert ranks == sorted(ranks) and 'fsynctime{quantile="0.9"}' not in metrics
    assert set(own.metrics()) == set(metrics)
    assert own.get("/commands/srst").status == 404


def test_zkserver_is_edited(new_server, bench):
    """By those who are named, as the clients that they are, and by nobody else's page."""
    server = new_server("zkserver", audit__enable="true")
    editor = make_digest_acl("bob", "pw").id.id
    port = AdminPort(server, admin__editors=f"{make_digest_acl('ann', 'other').id.id},{editor}")
    server.start()
    zk = server.client()
    big = b"\0" * 1_000_000
    assert port.edit("PUT", "/a", b"1") == (200, None)
    assert port.edit("PUT", "/a", b"1") == (409, "it exists already")
    assert port.edit("PUT", "/a&version=0", big) == (200, None)
    assert port.edit("PUT", "/a&version=0", b"3")[0] == 409
    data, stat = zk.get("/a")
    assert data == big and stat.version == 1 and zk.get_acls("/a")[0] == OPEN_ACL_UNSAFE
    assert port.edit("PUT", "/a&version=1", b"0" * 1_100_000) == (413, "too large")
    assert port.edit("PUT", "/a/b/c") == (404, "no such znode")
    assert port.edit("PUT", "/a/..") == (400, "no path of a znode")
    assert port.edit("PUT", "/a/b") == (200, None) and zk.get("/a/b")[0] == b""
    assert port.edit("DELETE", "/a") == (409, "it has children")
    assert port.edit("DELETE", "/a/b%00c") == (400, "no path of a znode")
    for version in ("0.5", "x", "", "4294967296"):
        assert port.edit("DELETE", f"/a/b&version={version}") == (400, "invalid version")
    # ACLs count as for any client.
    zk.create("/bobs", b"", acl=[make_digest_acl("bob", "pw", write=True)])
    zk.create("/anns", b"", acl=[make_digest_acl("ann", "pw", all=True)])
    assert port.edit("PUT", "/bobs&version=-1", b"1") == (200, None)
    assert port.edit("PUT", "/anns&version=-1", b"1") == (403, "no permission")
    # Who is not named, whoever he says to be, and pages of other sites.
    for user in ("bob:other", "ann:pw", "x:", ":"):
        assert port.edit("DELETE", "/a/b", user=user)[0] == 403
    assert port.edit("DELETE", "/a/b", Origin="http://evil.example")[0] == 403
    assert port.get("/znode?path=/a/b", method="DELETE").status == 403
    assert port.get("/znode?path=/a/b", method="OPTIONS").status == 405
    assert port.get("/znode?path=/a/b", method="POST", body=b"1").status == 405
    assert zk.exists("/a/b") and port.edit("DELETE", "/a/b&version=0", Origin=port.url)[0] == 200
    lines = [line for line in server.process.log().splitlines() if "znode=/a/b\t" in line]
    assert len(lines) == 2 and all("bob" in line and "ip=127.0.0.1" in line for line in lines)
    # Nobody is left behind.
    wait_for("its sessions are gone", lambda: port.command("monitor")["global_sessions"] == 1)


def test_zkserver_takes_many_slow_uploads(new_server):
    """Each is as large as a znode may be. None is refused for the others, nor for those of strangers."""
    server = new_server("zkserver")
    port = AdminPort(server, admin__editors=make_digest_acl("bob", "pw").id.id)
    server.start()
    size = 1_000_000
    users = ["bob:pw"] * 8 + ["eve:pw"] * 8
    uploads = []
    for number, user in enumerate(users):
        sock = socket.create_connection(("127.0.0.1", port.port), timeout=TIMEOUT)
        login = base64.b64encode(user.encode()).decode()
        head = f"PUT /znode?path=/n{number} HTTP/1.1\r\nHost: localhost\r\nAuthorization: Basic {login}\r\n"
        sock.sendall(f"{head}Content-Length: {size}\r\n\r\n".encode())
        uploads.append(sock)
    answers = []
    for sock, user in zip(uploads, users):
        if user == "eve:pw":
            answers.append(sock.recv(12))  # before she has sent anything
        else:
            sock.sendall(b"x" * (size - 1))
    assert port.edit("PUT", "/small", b"1") == (200, None)
    for sock in uploads[:8]:
        sock.sendall(b"x")
        answers.append(sock.recv(12))
    assert answers == [b"HTTP/1.1 403"] * 8 + [b"HTTP/1.1 200"] * 8
    for sock in uploads:
        sock.close()


def test_zkserver_is_known_by_its_own_names(new_server):
    """To browsers, which another site could lead here by a name of its own."""
    server = new_server("zkserver")
    port = AdminPort(server, admin__hosts="zk.example,zk2.example")
    server.start()
    browser = {"Accept-Language": "en"}
    own = os.uname().nodename
    for host in (f"127.0.0.1:{port.port}", "localhost", own, f"{own}:80", "zk2.example:8080"):
        assert port.get("/", Host=host, **browser).status == 200, host
    for path in ("/", "/znode?path=/", "/status"):
        page = port.get(path, Host="evil.example", **browser)
        assert page.status == 403 and "admin.hosts" in page.text
    assert port.get("/ready", Host="any.service").status == 200, "a probe is no browser"


def test_zkserver_is_edited_at_a_follower(new_ensemble):
    """Who asks hears something, also when there is no quorum any more."""
    ensemble = new_ensemble()
    editor = make_digest_acl("bob", "pw").id.id
    ports = {server: AdminPort(server, admin__editors=editor) for server in ensemble.servers}
    ensemble.start()
    here, *others = sorted(ensemble.servers, key=lambda server: server is ensemble.leader())
    assert ports[here].edit("PUT", "/a", b"1") == (200, None)
    assert here.client().get("/a")[0] == b"1"
    for server in others:
        server.kill9()
    status, error = ports[here].edit("PUT", "/a&version=0", b"2")
    assert status == 503 and "look whether" in error


def listeners(server):
    """Of its process: port -> whether IPv6 is served, too."""
    lines = subprocess.run(["ss", "-Hltnp"], capture_output=True, text=True, check=True).stdout.splitlines()
    ours = [line.split()[3].rsplit(":", 1) for line in lines if f"pid={server.process.pid}," in line]
    return {int(port): host in ("*", "[::]") for host, port in ours}


def test_all_addresses_are_those_of_ipv6_too(new_server, server_kind):
    """0.0.0.0 stands for them in Java, which people have in their files."""
    server = new_server(server_kind, clientPortAddress="0.0.0.0")
    ports = [AdminPort(server, admin__serverAddress="0.0.0.0").port]
    if server_kind == "zkserver":
        ports.append(MetricsPort(server, host="0.0.0.0").port)
    server.start()
    assert listeners(server) | dict.fromkeys([server.port, *ports], True) == listeners(server)


@pytest.mark.parametrize("leader", ["zkserver", "apache"])
def test_zkserver_shows_how_the_others_are(new_ensemble, leader):
    """On a follower's page, too. Whether they serve is known from a leader of ours, else whether they are there."""
    ensemble = new_ensemble(("zkserver", "zkserver", leader))
    one, two, three = ensemble.servers
    port = AdminPort(one)
    ensemble.start_led_by_the_last()

    def sees(*states):
        members = json.loads(port.get("/status").text)["members"]
        return [member["state"] for member in members] == list(states)

    there = "serving" if leader == "zkserver" else "connected"
    wait_for("it knows", lambda: sees("serving", there, "serving"))
    two.kill9()
    wait_for("it knows that one is gone", lambda: sees("serving", "away", "serving"))
    three.kill9()
    wait_for("it is alone", lambda: sees("looking", "away", "away"))


def test_zkserver_port(new_server, bench):
    """A port that is in use is a warning; a URL of one's own, and what is no GET."""
    bench.expect_log(r" WARN .*AdminServer is disabled: cannot listen on 127.0.0.1 port")
    first, second = new_server("zkserver"), new_server("zkserver")
    port = AdminPort(first, admin__commandURL="/zk/cmd")
    first.start()
    AdminPort(second)
    second.settings["admin.serverPort"] = port.port
    second.write_config()
    second.start()
    assert "Address already in use" in second.process.log()
    assert 'href="/zk/cmd/dump"' in port.get("/zk/cmd").text
    assert port.get("/zk/cmd/ruok").status == 200
    assert port.get("/commands/ruok").status == 404
    with socket.create_connection(("127.0.0.1", port.port)) as sock:
        sock.sendall(b"POST /zk/cmd/srst HTTP/1.1\r\nHost: x\r\nContent-Length: 3\r\n\r\nabc")
        assert sock.recv(100).startswith(b"HTTP/1.1 405")


def test_commands_may_be_at_the_root(new_server):
    server = new_server("zkserver")
    port = AdminPort(server, admin__commandURL="")
    server.start()
    assert '"ruok"' in port.get("/ruok").text
    assert "Unknown command" in port.get("/commands").text
    assert port.get("/ready").text == "ready\n"


def test_zkserver_stops_with_requests_under_way(new_server):
    """Nobody waits for an answer that will not come."""
    server = new_server("zkserver")
    port = AdminPort(server)
    server.start()
    with socket.create_connection(("127.0.0.1", port.port)) as sock:
        for _ in range(50):
            sock.sendall(b"GET /commands/dump HTTP/1.1\r\nHost: x\r\n\r\n")
        assert server.stop() == 0


@pytest.mark.parametrize("sent", [b"", b"GET /re", b"GET /ready HTTP/1.1\r\nHost: x\r\n\r\n", b"POST / HTTP/1.1\r\nContent-Length: 9\r\n\r\n"],
                         ids=["nothing", "half a line", "a request", "no body"])
def test_idle_connections_do_not_silence_the_probes(new_server, sent):
    server = new_server("zkserver")
    port = AdminPort(server, admin__idleTimeout=NEVER_MS)
    server.start()
    with contextlib.ExitStack() as stack:
        for _ in range(300):
            stack.enter_context(socket.create_connection(("127.0.0.1", port.port))).sendall(sent)
        assert [port.get(path).status for path in ("/live", "/ready", "/metrics")] == [200] * 3


def test_commands_list_only_the_paths_that_the_visitor_could_list(new_server):
    server = new_server("zkserver")
    port = AdminPort(server)
    zk = server.start().client()
    zk.add_auth("digest", "bob:pw")
    zk.create("/open")
    zk.create("/closed", acl=[make_digest_acl("bob", "pw", all=True)])
    zk.create("/closed/open")
    for directory in "/open", "/closed", "/closed/open":
        zk.create(f"{directory}/member", ephemeral=True)
        zk.exists(f"{directory}/missing/file", watch=lambda event: None)

    def listed(command, **headers):
        return sorted(re.findall(r'"(/[a-z/]*?)/m[a-z/]*"', port.get(f"/commands/{command}", **headers).text))

    for command in "dump", "watches", "watches_by_path":
        assert listed(command) == listed(command, Authorization="digest bob:wrong") == ["/open"]
        assert listed(command, Authorization="digest bob:pw") == ["/closed", "/closed/open", "/open"]


def test_commands_show_no_client_to_a_visitor_who_could_not_connect(new_server):
    server = new_server("zkserver", enforce__auth__enabled="true", enforce__auth__schemes="digest")
    port = AdminPort(server)
    conn = server.start().raw()
    conn.auth("digest", b"bob:pw")
    conn.ok(z.CREATE, z.create_body("/member", b"", flags=1))
    for command, text in ("dump", "/member"), ("connections", "127.0.0.1"):
        assert text not in port.get(f"/commands/{command}").text
        assert text in port.get(f"/commands/{command}", Authorization="digest bob:pw").text


def test_a_share_of_the_clients_is_sent_away(new_server):
    """As ShedConnectionsCommand in Apache's sources of 3.10 does. Their sessions go on elsewhere, or here."""
    server = new_server("zkserver")
    port = AdminPort(server)
    server.start()
    clients = [server.raw() for _ in range(4)]

    def shed(body, user=SUPER, path="shed_connections"):
        page = port.get(f"/commands/{path}", method="POST", body=body, Authorization=f"digest {user}")
        answer = json.loads(page.text)
        assert answer["command"] == "shed_connections"
        return page.status, answer["error"] or (answer["connections_shed"], answer["percentage_requested"])

    assert port.get("/commands/shed_connections", method="POST", body=b"{}").status == 401
    assert shed(b'{"percentage": 50}', user="bob:pw")[0] == 403
    for bad in b"", b"{}", b'{"percentage": 101}', b'{"percentage": "all"}':
        assert shed(bad)[0] == 400
    assert shed(b'{"percentage": 0}') == (200, (0, 0))
    assert all(client.ping() for client in clients)
    assert shed(b'{"percentage": 50}', path="shed") == (200, (2, 50))
    assert sorted(client.ping() is None for client in clients) == [False, False, True, True]
    assert shed(b'{"percentage": 100}') == (200, (2, 100))
