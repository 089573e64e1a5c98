# SPDX-License-Identifier: Apache-2.0
"""Local commands: the control socket, complete snapshots, close-session."""
import os
import shutil
import socket
import stat
from pathlib import Path

import pytest
from harness import rawzk as z
from harness.bench import ZKSERVER
from harness.ensemble import freeze
from harness.waiting import wait_for

pytestmark = pytest.mark.threads

NOBODY = 65534


def tool(server, *words):
    return server.bench.run([ZKSERVER, *words, server.config], check=False)


def snapshot(server):
    run = tool(server, "snapshot")
    assert run.returncode == 0, run.stderr
    return Path(run.stdout.strip())


def dump(server, path):
    return server.bench.run([ZKSERVER, "snapshot", "dump", path]).stdout


def create(server, path, flags=0):
    conn = server.raw()
    conn.ok(z.CREATE, z.create_body(path, b"x", flags=flags))
    return conn


def unreachable(server):
    """From now on the tools find a client port at which nothing listens."""
    server.config = server.folder / "tools.cfg"
    server.settings["clientPort"] = 1
    server.write_config()


@pytest.mark.parametrize("directory", ["data", "d" * 120], ids=["short", "long"])
def test_status_and_snapshot_do_not_need_the_client_port(new_server, bench, directory):
    server = new_server("zkserver", data=bench.path(directory)).start()
    create(server, "/paid")
    server.kill9()
    server.start()
    unreachable(server)
    assert "Mode: standalone" in tool(server, "status").stdout
    assert "/paid" in dump(server, snapshot(server))
    path = server.data / "zkserver.sock"
    assert path.stat().st_mode == stat.S_IFSOCK | 0o600
    server.stop()
    assert not path.exists()


def test_a_server_without_the_socket_is_asked_at_its_client_port(new_server):
    server = new_server("zkserver").start()
    conn = create(server, "/paid")
    (server.data / "zkserver.sock").unlink()
    assert "Mode: standalone" in tool(server, "status").stdout
    assert "/paid" in dump(server, snapshot(server))
    run = tool(server, "close-session", hex(conn.session.session))
    assert run.returncode == 1 and "no such socket" in run.stderr


def test_the_socket_refuses_other_users_and_bad_requests(new_server, bench):
    server = new_server("zkserver").start()
    directory = os.open(server.data, os.O_PATH)
    path = f"/proc/self/fd/{directory}/zkserver.sock"

    def ask(request):
        with socket.socket(socket.AF_UNIX) as s:
            s.connect(path)
            s.sendall(request)
            return s.recv(256)

    assert ask(b"status\n") == b"ok standalone\n"
    assert ask(b"close-session \n") == ask(b"halt\n") == b"error unknown request\n"
    assert ask(b"x" * 256) == b"error request too long\n"
    os.chmod(path, 0o666)
    os.close(directory)
    server.data.chmod(0o755)
    script = (
        f"import os, socket; os.setuid({NOBODY}); s = socket.socket(socket.AF_UNIX);"
        "s.connect('zkserver.sock'); print(s.recv(256))"
    )
    assert bench.run(["python3", "-c", script], cwd=server.data).stdout == "b''\n"


def test_the_snapshot_of_a_stopped_server_includes_the_log(new_server):
    server = new_server("zkserver")
    assert tool(server, "snapshot").returncode == 1 and not (server.data / "version-2").exists()
    server.start()
    create(server, "/paid")
    server.kill9()
    os.chown(server.data / "version-2", NOBODY, NOBODY)
    path = snapshot(server)
    assert path.stat().st_uid == NOBODY
    assert snapshot(server) == path
    assert tool(server, "restore", "--epoch=6", path).returncode == 0
    server.start()
    assert server.raw().ok(z.EXISTS, z.watched("/paid"))


def test_no_snapshot_of_a_stopped_server_whose_log_is_damaged(new_server):
    server = new_server("zkserver").start()
    create(server, "/damaged")
    create(server, "/later")
    server.stop()
    log = server.data / "version-2/log.1"
    with log.open("r+b") as file:
        file.seek(file.read(4096).index(b"/damaged"))
        file.write(b"/DAMAGED")
    run = tool(server, "snapshot")
    assert (run.returncode, run.stdout) == (1, "") and str(log) in run.stderr


def test_a_member_without_a_quorum_includes_its_uncommitted_log(new_ensemble, bench):
    """It cannot know which of these txns were acknowledged."""
    ensemble = new_ensemble().start()
    leader, followers = ensemble.leader(), ensemble.followers()
    conn = create(leader, "/paid")
    freeze(*followers)
    conn.request(z.CREATE, z.create_body("/logged"))

    def is_logged():
        logs = leader.data.glob("version-2/log.*")
        return any("/logged" in bench.run([ZKSERVER, "txnlog", "dump", log], check=False).stdout for log in logs)

    wait_for("it is logged", is_logged)
    for follower in followers:
        follower.kill9()
    wait_for("the quorum is lost", lambda: "it has no quorum" in tool(leader, "status").stderr)
    assert tool(leader, "status").returncode == 1
    wait_for("the log is synced", lambda: "/logged" in dump(leader, snapshot(leader)))
    path = snapshot(leader)
    assert "/paid" in dump(leader, path)
    assert path.parent.name == "version-2.backup" and not (leader.data / "version-2" / path.name).exists()
    run = tool(leader, "close-session", hex(conn.session.session))
    assert run.returncode == 1 and "no quorum" in run.stderr
    backup = shutil.copy(path, bench.folder)
    leader.stop()
    assert tool(leader, "restore", backup).returncode == 0


def assert_expired(server, conn):
    old = conn.session
    assert server.tcp().connect(session=old.session, password=old.password).session == 0


def test_close_session(new_server):
    server = new_server("zkserver").start()
    stuck, other = create(server, "/stuck", flags=1), create(server, "/other", flags=1)
    assert tool(server, "close-session", hex(stuck.session.session)).returncode == 0
    assert sorted(other.ok(z.GET_CHILDREN, z.watched("/"))) == ["other", "zookeeper"]
    assert_expired(server, stuck)
    run = tool(server, "close-session", str(stuck.session.session))
    assert run.returncode == 1 and "no such session" in run.stderr
    assert tool(server, "close-session", "12ab").returncode == 2


def test_any_member_closes_any_session(new_ensemble):
    ensemble = new_ensemble().start()
    leader, (one, two) = ensemble.leader(), ensemble.followers()
    for asked, connected in (leader, one), (one, leader), (one, two), (one, one):
        stuck = create(connected, "/stuck", flags=1)
        ensemble.wait_until_applied()
        assert tool(asked, "close-session", hex(stuck.session.session)).returncode == 0
        assert "/stuck" not in ensemble.assert_equal_trees()
        assert_expired(connected, stuck)


def test_close_a_local_session(new_ensemble):
    member = new_ensemble(localSessionsEnabled="true").start().followers()[0]
    conn = member.raw()
    assert tool(member, "close-session", hex(conn.session.session)).returncode == 0
    assert_expired(member, conn)
