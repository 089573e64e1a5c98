# SPDX-License-Identifier: Apache-2.0
"""What zkserver and zkcli say at the moment of a mistake, and the commands that messages suggest."""
import re
import shlex
import shutil

import pytest
from kazoo.security import make_digest_acl

from harness.bench import BIN, REPO, ZKCLI, ZKFS, ZKSERVER
from harness.ports import free_port
from harness.terminal import Terminal
from harness.waiting import wait_for

ODD = "it's a #1; $x"


@pytest.fixture
def tool(bench):
    def run(*words, status=0):
        done = bench.run([ZKSERVER, *words], check=False)
        assert done.returncode == status, done.stderr
        return done

    return run


def at_terminal(bench, *words):
    """Returns what zkserver shows at a terminal."""
    terminal = Terminal(bench, [ZKSERVER, *words])
    assert terminal.end() == 0, terminal.shown
    return terminal.shown


def paste(bench, command):
    bench.sh(f"PATH={BIN}:$PATH; {command}", cwd=bench.folder)


@pytest.mark.parametrize("chroot", ["/team #1", "/a;b", "/it's"])
def test_pasted_command_creates_the_missing_chroot_with_its_acl(bench, new_server, chroot):
    server = new_server("zkserver").start()
    login = bench.path("my login,1")
    login.touch(0o600)
    login.write_text("digest:app:secret\n")
    bench.path("mnt").mkdir()
    options = "auth_file=" + str(login).replace(",", r"\,") + ",acl=auth::cdrwa"
    said = bench.run([ZKFS, server.hosts + chroot, bench.path("mnt"), "-o", options], check=False).stderr
    paste(bench, re.search("`(zkcli .*)`", said)[1])
    client = server.client(auth_data=[("digest", "app:secret")])
    assert sorted(client.get_children("/")) == [chroot[1:], "zookeeper"]
    assert client.get_acls(chroot)[0] == [make_digest_acl("app", "secret", all=True)]


def test_suggested_quota_commands_are_quoted(bench, tool, new_server):
    server = new_server("zkserver").start()
    server.client().create(f"/{ODD}")
    zkcli = [ZKCLI, "-server", server.hosts]
    bench.run([*zkcli, "setquota", "-n", "5", f"/{ODD}"])
    for said in (bench.run([*zkcli, "export", "/"]).stderr, tool("export", "/", server.config).stderr):
        assert shlex.split(re.search("again: (.*)", said)[1]) == ["setquota", "-n", "5", f"/{ODD}"]


def test_suggested_server_commands_are_quoted(bench, tool, new_server):
    server = new_server("zkserver", ODD)
    said = tool("status", server.config, status=1).stderr
    assert shlex.split(re.search("`(zkserver start .*)`", said)[1])[2:] == [str(server.config)]

    files = server.data / "version-2"
    files.mkdir()
    for name in ("snapshot.0", "snapshot.36"):
        shutil.copy(REPO / "tests/data/apache/standalone/version-2" / name, files)
    said = tool("start-foreground", server.config, status=1).stderr
    assert shlex.split(re.search("zkserver restore (.*)", said)[1]) == [f"{files}/snapshot.36", str(server.config)]

    (files / "snapshot.36").unlink()
    log = bytearray((REPO / "tests/data/apache/standalone/version-2/log.1").read_bytes())
    log[200] ^= 1
    (files / "log.1").write_bytes(log)
    said = tool("start-foreground", server.config, status=1).stderr
    assert shlex.split(re.search(r"txnlog chop -z \S+ (.*), and move", said)[1]) == [f"{files}/log.1"]

    server.settings.update({"initLimit": 5, "syncLimit": 2, "server.1": "127.0.0.1:1:2", "server.2": "127.0.0.1:3:4"})
    server.write_config()
    paste(bench, re.search("echo 1 > .*", tool("check-config", server.config, status=2).stderr)[0])
    assert (server.data / "myid").read_text() == "1\n"

    members = "server.1=127.0.0.1:1:2:participant\nserver.2=127.0.0.1:3:4:participant\nversion=0\n"
    (files / "members").write_text(members)
    server.settings.update({"server.1": None, "server.2": None})
    server.write_config()
    said = tool("check-config", server.config, status=2).stderr
    assert shlex.split(re.search("`zkserver force-members (.*)`", said)[1]) == [str(server.config)]


def test_quota_commands_through_a_chroot(bench, new_server):
    """Below the chroot, /zookeeper/quota is an ordinary path, which no server reads."""
    server = new_server("zkserver").start()
    client = server.client()
    for path in ("/app/jobs", "/app/zookeeper/quota"):
        client.create(path, makepath=True)
    zkcli, advice = [ZKCLI, "-server", f"{server.hosts}/app"], "quotas .* chroot.* the path /app/jobs\n"
    for words in "setquota -N 25 /jobs", "listquota /jobs":
        done = bench.run([*zkcli, *words.split()], check=False)
        assert done.returncode == 1 and re.search(advice, done.stderr)
    assert bench.run([*zkcli, "delquota", "/jobs"]).stderr == "", "a clean-up job succeeds, and must stay silent"
    terminal = Terminal(bench, [*zkcli, "delquota", "/jobs"])
    assert terminal.end() == 0 and re.search(advice, terminal.shown)
    assert client.get_children("/app/zookeeper/quota") == []


def test_check_config_sees_the_ports_of_added_members(tool, new_ensemble):
    ensemble = new_ensemble().start()
    ensemble.wait_until_applied()
    ensemble.close()
    member = ensemble.servers[0]
    added = {"server.4": "127.0.0.1:4:4", "server.5": "127.0.0.1:5:6", "server.6": "127.0.0.1:7:7:observer"}
    member.settings.update({"server.3": "127.0.0.1:3:3", **added})
    member.write_config()
    assert re.findall(r"(server\.\d) has one number", tool("check-config", member.config).stdout) == ["server.3", "server.4"]


def test_check_config_warns_before_apaches_snapshots_are_purged(tool, new_server):
    server = new_server("zkserver")
    files = shutil.copytree(REPO / "tests/data/apache/standalone/version-2", server.data / "version-2")

    def warns(**settings):
        server.settings.update({f"autopurge.{key}": value for key, value in settings.items()})
        server.write_config()
        return "autopurge.purgeInterval=0" in tool("check-config", server.config).stdout

    assert not warns()
    for zxid in range(1, 4):
        shutil.copy(files / "snapshot.0", files / f"snapshot.{zxid}")
    assert warns()
    assert not warns(purgeInterval=1)
    assert not warns(purgeInterval=None, retainTime="7d")
    assert not warns(retainTime=None, snapRetainCount=9)
    (files / "expectedLog").write_text(f"1 {files}")  # zkserver has run here
    assert not warns(snapRetainCount=None)


def test_initialize_does_not_warn_of_an_empty_voter(bench, new_ensemble):
    assert "warning" not in at_terminal(bench, "initialize", new_ensemble().servers[0].config)


def test_no_message_leads_a_new_disk_into_voting(bench, tool, new_ensemble):
    bench.expect_log(" has no database")
    member = new_ensemble(db__autocreate="false").servers[1]

    def advice():
        member.start(wait=False)
        wait_for("it looks for a leader", lambda: "server.2 of 3" in member.process.log())
        member.stop()
        return re.findall("has no database.*", member.process.log())[-1]

    assert re.search("Only if the whole ensemble is new, or most members .* --force", advice())
    (member.data / "myid").unlink()
    assert f"`zkserver initialize --join --myid=N {member.config}`" in tool("start-foreground", member.config, status=1).stderr
    shutil.rmtree(member.data)
    tool("initialize", "--join", "--myid=2", member.config)
    assert "--force" not in advice()


def test_restore_names_what_must_be_stopped_and_restarted(bench, tool, new_server):
    backup = REPO / "tests/data/apache/standalone/version-2/snapshot.36"
    said = at_terminal(bench, "restore", backup, new_server("zkserver").config)
    assert "Kafka" in said and "a new daemon for every mount" in said
    assert "Kafka" not in tool("restore", backup, new_server("zkserver").config).stderr


@pytest.fixture
def growing(bench, tool, new_ensemble, new_server):
    """An ensemble that is not started yet. Its first member is a restored standalone server, and the others are to join."""
    bench.expect_log(" has no database")
    ensemble = new_ensemble()
    first, *others = ensemble.servers
    alone = new_server("zkserver", data=first.data)
    tool("restore", REPO / "tests/data/apache/standalone/version-2/snapshot.36", alone.config)
    alone.start().stop()
    for member in others:
        tool("initialize", "--force", "--join", f"--myid={member.sid}", member.config)
    return ensemble


def test_restored_server_grows_into_an_ensemble_without_a_warning_of_lost_writes(growing):
    growing.start()
    assert "lacks the database" not in growing.servers[0].process.log()


def test_growing_leader_that_has_not_heard_from_an_empty_member_does_not_warn_of_lost_writes(growing):
    first, second, third = growing.servers
    for member, other in (first, third), (third, first):  # Only the second member reaches both of the others.
        member.settings[f"server.{other.sid}"] = f"127.0.0.1:{free_port()}:{free_port()}"
        member.write_config()
    for member in second, third:
        member.start(wait=False)
    first.start()
    assert "lacks the database" not in first.process.log()
