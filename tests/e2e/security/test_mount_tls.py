# SPDX-License-Identifier: Apache-2.0
"""Mounts of servers that can be reached by TLS alone, and ask everybody for a certificate."""
import os
import shutil
import socket
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from harness.admin import AdminPort
from harness.bench import BROKEN_LINE, ZKCLI, ZKFS
from harness.certificates import Authority
from harness.files import mode
from harness.mounts import Mount
from harness.ports import free_port
from harness.servers import SUPER
from harness.waiting import NO_FILE, OFFLINE, wait_for


@pytest.fixture
def server_kind():
    return "zkserver"


@pytest.fixture
def closed_server(new_server, server_kind, authority):
    """Its plain port is for the test."""
    port = free_port()
    settings = authority.stores("ssl", authority.folder / "server.pem")
    if server_kind == "apache":
        settings["serverCnxnFactory"] = "org.apache.zookeeper.server.NettyServerCnxnFactory"
    server = new_server(server_kind, secureClientPort=port, **settings).start()
    server.secure_hosts = f"localhost:{port}"
    return server


@pytest.fixture
def closed_mount(bench, closed_server, authority):
    options = ["tls", f"tls_ca={authority.pem}", f"tls_cert={authority.folder}/client.pem"]
    mount = Mount(bench, closed_server.secure_hosts, options=options).start()
    yield mount
    mount.close()


@pytest.mark.slow
def test_files_by_tls(closed_mount, closed_server):
    """Small ones, large ones and many, both ways, with their events."""
    client = closed_server.client()
    watcher = closed_mount.watch("", events=["create"])
    for name, value in (("small", b"1"), ("large", bytes(range(256)) * 3500)):
        closed_mount.write(name, value)
        assert client.get(f"/{name}")[0] == value
        client.create(f"/{name}-from-elsewhere", value)
        watcher.wait(f"{name}-from-elsewhere", "CREATE")
        assert closed_mount.read(f"{name}-from-elsewhere") == value
    for made in [client.create_async(f"/many-{number}", b"%d" % number) for number in range(2000)]:
        made.get()
    closed_mount.shows("many-1999")
    names = [name for name in os.listdir(closed_mount.path) if name.startswith("many-")]
    assert {closed_mount.read(name) for name in names} == {b"%d" % number for number in range(2000)}


LISTENING = {"tcp": (3, 9, "0A"), "tcp6": (3, 9, "0A"), "unix": (3, 6, "00010000")}  # columns of state and inode


def listening_sockets(pid):
    """Of the process, as others could reach them."""
    own = {os.readlink(fd) for fd in Path(f"/proc/{pid}/fd").iterdir()}
    found = []
    for table, (state, inode, listens) in LISTENING.items():
        for line in Path(f"/proc/{pid}/net/{table}").read_text().splitlines()[1:]:
            columns = line.split()
            if columns[state] == listens and f"socket:[{columns[inode]}]" in own:
                found.append(line)
    return found


def test_nobody_else_can_use_the_connection(bench, closed_mount, closed_server, authority):
    """There is no port and no socket between the programs and their TLS."""
    assert listening_sockets(closed_server.process.pid), "what listens is found"
    assert not listening_sockets(closed_mount.process.pid)
    options = f"tls,tls_ca={authority.pem},tls_cert={authority.folder}/client.pem"
    argv = [ZKCLI, "-server", closed_server.secure_hosts, "-o", options]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen(argv, **pipes, text=True, env=bench.environment()) as shell:
        shell.stdin.write("ls /\n")
        shell.stdin.flush()
        assert shell.stdout.readline() == "[zookeeper]\n"
        assert not listening_sockets(shell.pid)
        shell.stdin.close()


@pytest.mark.slow
def test_ensemble_that_went_back(bench, closed_mount, closed_server):
    """The server refuses the session, and tells how far it is on a connection of its own, by TLS, too."""
    bench.expect_log(r"ERROR zkc zxid regression", r" WARN +(zkc |limits refusing session)")
    client = closed_server.client()
    client.create("/f", b"0")
    for number in range(20):
        client.set("/f", b"%d" % number)
    wait_for("the last value", lambda: closed_mount.read("f") == b"19", ignoring=NO_FILE)
    closed_server.close_clients()
    closed_server.stop()
    shutil.rmtree(closed_server.data)
    closed_server.data.mkdir()
    closed_server.start()
    closed_server.client().create("/f", b"of another history")
    wait_for("what there is now", lambda: closed_mount.read("f") == b"of another history", ignoring=OFFLINE + NO_FILE)


@pytest.mark.threads
def test_certificates_are_renewed_while_the_session_goes_on(bench, closed_mount, closed_server, authority):
    bench.expect_log(r"WARN +zkc .*: No such file or directory; keeping the previous ones", BROKEN_LINE)
    session = closed_mount.session_id()
    pem = authority.folder / "client.pem"

    def connects_again():
        closed_server.kill9()
        wait_for("the connection is lost", lambda: closed_mount.session()["state"] != "connected")
        closed_server.start()
        wait_for("the line", lambda: closed_mount.session()["state"] == "connected")
        assert closed_mount.session_id() == session

    pem.unlink()
    connects_again()
    kept = f"{pem}: No such file or directory; keeping the previous ones"
    assert kept in closed_mount.process.log()
    authority.make("client")
    lines = len(closed_mount.process.log().splitlines())
    connects_again()
    assert kept not in "\n".join(closed_mount.process.log().splitlines()[lines:])


@pytest.mark.threads
@pytest.mark.parametrize("protocol", ["TLSv1.2", "TLSv1.3"])
def test_certificates_are_exchanged_under_load(bench, new_server, authority, protocol):
    """On both sides, while lines are added without a pause: each is there once, and the session is the same. The mount
    knows itself by its new certificate."""
    bench.expect_log(BROKEN_LINE, r"the subject of the client certificate has changed from .* to CN=client-\d;")
    secure = free_port()
    settings = {"secureClientPort": secure, "client.certReload": "true", "ssl.enabledProtocols": protocol}
    server = new_server("zkserver", **settings, **authority.stores("ssl", authority.folder / "server.pem"))
    port = AdminPort(server)
    server.start()
    server.client().create("/log", b"")  # which is everybody's
    options = ["tls", f"tls_ca={authority.pem}", f"tls_cert={authority.folder}/client.pem", "acl=auth::cdrwa"]
    mount = Mount(bench, f"localhost:{secure}", options=options).start()
    session = mount.session_id()
    is_over = threading.Event()
    added = 0

    def add_lines():
        nonlocal added
        while not is_over.is_set():
            with open(mount / "log", "a") as log:
                log.write(f"{added}\n")
            added += 1

    def shown_by_server():
        with socket.create_connection(("127.0.0.1", secure)) as raw:
            with authority.context().wrap_socket(raw, server_hostname="localhost") as line:
                return line.getpeercert()["serialNumber"]

    with ThreadPoolExecutor(1) as pool:
        adding = pool.submit(add_lines)
        try:
            for number in range(5):
                wait_for("more lines", lambda before=added: added > before + 20 or adding.done())
                old = shown_by_server()
                authority.make("server")
                authority.make("client", subject=f"/CN=client-{number}")
                wait_for("the server's new certificate", lambda old=old: shown_by_server() != old)
                everybody = b'{"percentage": 100}'
                page = port.get("/commands/shed", method="POST", body=everybody, Authorization=f"digest {SUPER}")
                assert page.status == 200
                mount.write(f"f{number}", b"")
                assert os.getxattr(mount / f"f{number}", "user.zk.acl") == b"x509:CN=client-%d:cdrwa\n" % number
                assert mode(mount / f"f{number}") == "-rw-r--r--"
        finally:
            is_over.set()
        adding.result()
    assert mount.read("log").split() == [b"%d" % number for number in range(added)]
    assert mount.session_id() == session
    mount.close()


@pytest.fixture
def refusal(bench, closed_server):
    """refusal(option, ...): what zkfs says when it cannot mount by TLS."""

    def run(*options):
        folder = bench.path("refused")
        folder.mkdir(exist_ok=True)
        listed = ",".join(map(str, options))
        done = bench.run([ZKFS, "-f", closed_server.secure_hosts, folder, "-o", listed], check=False)
        assert done.returncode != 0
        return done.stdout + done.stderr

    return run


def test_server_that_is_not_believed(bench, closed_server, authority):
    """By its authority, or by its name; it gets no byte of a request."""
    bench.expect_log(r"net closing the connection from 127.0.0.1: TLS: ")
    other = Authority(bench.path("others"))
    known = ["tls", f"tls_cert={authority.folder}/client.pem"]
    elsewhere = closed_server.secure_hosts.replace("localhost", "127.0.0.2")
    for hosts, ca, cause in (
        (closed_server.secure_hosts, other.pem, "certificate verify failed"),
        (elsewhere, authority.pem, "IP address mismatch"),
    ):
        mount = Mount(bench, hosts, options=[*known, f"tls_ca={ca}", "mount_timeout=600"])
        daemon = bench.spawn(mount.command(), "refused")
        wait_for(daemon.log, lambda: cause in daemon.log())
        assert not mount.is_mounted()
        daemon.terminate()
        mount.options[-1] = "mount_timeout=1"
        assert bench.run(mount.command(), check=False).returncode == 32
    assert closed_server.zxid() == 0, "no session was created"


def test_embedded_server_has_none(bench, authority):
    options = f"embedded={bench.path('data')},tls,tls_ca={authority.pem}"
    done = bench.run([ZKFS, "-f", bench.path("certificates"), "-o", options], check=False)
    assert done.returncode != 0 and "the embedded server does not support TLS" in done.stdout + done.stderr


def test_files_that_do_not_do(authority, refusal):
    client, key = authority.folder / "client.crt", authority.folder / "client.key"
    ca = f"tls_ca={authority.pem}"
    assert "tls_... options need the option tls" in refusal(ca)
    assert "give tls_cert= too" in refusal("tls", ca, f"tls_key={key}")
    assert "/nowhere.pem: No such file or directory" in refusal("tls", "tls_ca=/nowhere.pem")
    assert f"{client}: there is no private key in it" in refusal("tls", ca, f"tls_cert={client}")
    assert f"{client}: there is no private key in it" in refusal("tls", ca, f"tls_cert={client}", f"tls_key={client}")


@pytest.mark.parametrize("server_kind", ["zkserver", "apache"])
@pytest.mark.apache_ci
def test_key_in_a_file_of_its_own_and_any_name(bench, closed_server, authority):
    """They may be named from where zkfs is started."""
    hosts = closed_server.secure_hosts.replace("localhost", "127.0.0.2")
    folder = os.path.relpath(authority.folder, bench.folder)
    files = [f"tls_cert={folder}/client.crt", f"tls_key={folder}/client.key"]
    options = ["tls", "tls_any_name", f"tls_ca={folder}/ca.pem", *files]
    mount = Mount(bench, hosts, options=options).start()
    mount.write("f", b"1")
    assert closed_server.client().get("/f")[0] == b"1"
    mount.close()
