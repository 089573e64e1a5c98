# SPDX-License-Identifier: Apache-2.0
"""The quick start of the README, and the first steps of every ZooKeeper tutorial. Those steps run with the clients that
people have, on both servers and from both sides: a ZooKeeper client and a shell in the mount."""
import pytest
from kazoo.exceptions import NoNodeError

from harness.apaches_shell import zkcli
from harness.pages import read_blocks
from harness.transcript import Shell
from harness.waiting import NO_FILE, wait_for, wait_for_reply

pytestmark = pytest.mark.apache_versions

C_CLI = "/usr/lib/zookeeper/bin/cli_mt"


def test_the_quick_start_of_the_readme(bench, checkout, new_network):
    """Each line must print what its comment promises. The host has its own network, so that port 2181 is free."""
    (block,) = [text for _, text in read_blocks("README.md") if text.startswith("make run ")]
    *lines, last = block.splitlines()
    assert lines[0].startswith("make run ") and lines[-1].startswith("make stop ") and last.startswith("make test ")
    assert any("CLOSE_WRITE" in line for line in lines)
    shell = Shell(bench, [*new_network(["host"])["host"].prefix, "bash", "--norc", "--noprofile"])
    try:
        shell.take(f"cd {checkout}")
        # MAKE=true leaves out the build. The README's pause only gives inotifywait time to set its watch.
        shell.take('make() { command make MAKE=true "$@"; }')
        shell.take("sleep() { until grep -qs ^inotify /proc/$!/fdinfo/*; do command sleep 0.02; done; }")
        for line in lines:
            command = line.partition("#")[0].strip()
            shell.take(command, "..." if command.startswith("make ") else line.partition("# prints: ")[2])
        assert not (checkout / "mnt").is_mount()
        shell.leave()
    finally:
        shell.kill()
        bench.run(["make", "stop"], cwd=checkout)


def test_kazoo_creates_reads_sets_and_deletes(zk):
    assert zk.create("/zkPro", b"MyData") == "/zkPro"
    data, stat = zk.get("/zkPro")
    assert (data, stat.version, stat.dataLength) == (b"MyData", 0, 6)
    assert zk.set("/zkPro", b"NewData").version == 1
    assert zk.get("/zkPro")[0] == b"NewData"
    assert set(zk.get_children("/")) == {"zkPro", "zookeeper"}
    zk.delete("/zkPro")
    assert zk.exists("/zkPro") is None
    with pytest.raises(NoNodeError):
        zk.get("/zkPro")


def test_apaches_own_shell(bench, server):
    told = zkcli(
        bench,
        server,
        "create /zkPro MyData",
        "get /zkPro",
        "set /zkPro shenlan",
        "get -s /zkPro",
        "ls /",
        "create -e -s /zkPro/member- x",
        "delete /zkPro",
        "deleteall /zkPro",
        "get /zkPro",
    )
    expected = [
        "Created /zkPro",
        "MyData",
        "shenlan",
        "dataVersion = 1",
        "dataLength = 7",
        "numChildren = 0",
        "[zkPro, zookeeper]",
        "Created /zkPro/member-0000000000",
        "Node not empty: /zkPro",
        "Node does not exist: /zkPro",
    ]
    lines = [line.strip() for line in told.splitlines()]
    assert lines.index("MyData") < lines.index("shenlan")
    for line in expected:
        assert line in lines, f"'{line}' is missing in\n{told}"


def test_debians_c_client(bench, server):
    def cli(command):
        done = bench.run([C_CLI, "-h", server.hosts, "-c", command])
        return done.stdout + done.stderr

    assert "[/zkPro]: rc = 0" in cli("create /zkPro")
    assert "/zkPro: rc = 0" in cli("set /zkPro MyData")
    assert "value_len = 6\nMyData" in cli("get /zkPro")
    assert {"\tzkPro", "\tzookeeper"} <= set(cli("ls /").splitlines())
    assert "/zkPro: rc = 0" in cli("delete /zkPro")
    assert "/zkPro: rc = -101" in cli("get /zkPro")


@pytest.mark.apache_old
def test_the_same_steps_in_a_shell(bench, mount, zk):
    bench.sh("mkdir zk; echo -n MyData > zkPro", cwd=mount.path)
    assert zk.get("/zkPro")[0] == b"MyData"
    assert zk.get("/zk")[0] in (b"", None)
    assert bench.sh("ls", cwd=mount.path).split() == ["zk", "zkPro", "zookeeper"]
    assert bench.sh("cat zkPro", cwd=mount.path) == "MyData"
    bench.sh("echo NewData > zkPro; mkdir zk/child; rmdir zk/child", cwd=mount.path)
    assert zk.get("/zkPro")[0] == b"NewData\n"
    bench.sh("rm zkPro; rmdir zk", cwd=mount.path)
    assert set(zk.get_children("/")) == {"zookeeper"}


@pytest.mark.apache_old
def test_each_side_sees_what_the_other_does(mount, zk):
    zk.create("/zkPro", b"MyData")
    wait_for("the mount shows zkPro", lambda: mount.read("zkPro") == b"MyData", ignoring=NO_FILE)
    zk.set("/zkPro", b"changed elsewhere")
    wait_for("the mount shows the new value", lambda: mount.read("zkPro") == b"changed elsewhere")
    mount.write("zkPro", b"changed here")
    assert zk.get("/zkPro")[0] == b"changed here"
    zk.delete("/zkPro")
    wait_for("zkPro is gone from the mount", lambda: not (mount / "zkPro").exists())


@pytest.mark.apache_old
@pytest.mark.own_server
@pytest.mark.parametrize("server_kind", ["apache"])
def test_events_services_and_locks_across_a_restart(bench, server, mount, zk):
    bench.sh("mkdir web many; echo hello >greeting; for n in $(seq 120); do echo $n >many/f$n; done", cwd=mount.path)
    watcher = mount.watch("greeting", "many", events=["close_write"])
    with open(mount / "web/.zk/service/web1", "wb", buffering=0) as service:
        service.write(b"10.0.0.1:80")
        server.restart()
        wait_for_reply(zk)
        mount.sync()
        for name in ("greeting", "many/f7"):
            zk.set(f"/{name}", b"changed")
            watcher.wait(name, "CLOSE_WRITE")
        wait_for("the service is listed", lambda: zk.get_children("/web") == ["web1"])
        assert bench.sh("flock greeting cat many/f7", cwd=mount.path) == "changed"
    wait_for("the service and the lock's queue are gone", lambda: not zk.get_children("/web") and not zk.exists("/.zklock.greeting"))
