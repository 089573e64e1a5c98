# SPDX-License-Identifier: Apache-2.0
"""zkserver as a process: how it says that it is ready, how it ends, what its exit status is."""
import os
import re
import signal
import socket

import pytest
from harness import rawzk as z
from harness.bench import ZKFS, ZKSERVER
from harness.disks import in_a_shared_folder
from harness.servers import NEVER_MS
from harness.waiting import NO_FILE, TIMEOUT, wait_for


# Who may open every file, but not end every process.
AS_SOMEBODY = ["setpriv", "--reuid=65534", "--clear-groups", "--inh-caps=+dac_override",
               "--ambient-caps=+dac_override"]


@pytest.fixture
def ours(new_server):
    """Ours, configured but not running."""
    return new_server("zkserver")


def test_ready_fd_tells_the_port_that_was_chosen(bench, ours):
    ours.settings["clientPort"] = 0
    ours.write_config()
    ready = bench.path("ready")
    script = f"exec 3>{ready}; exec {ZKSERVER} start-foreground --ready-fd=3 {ours.config}"
    process = bench.spawn(["sh", "-c", script], "chosen", ours=True)
    wait_for("the line", lambda: ready.read_text().endswith("\n"), ignoring=NO_FILE)
    found = re.fullmatch(r"ready port=(\d+)\n", ready.read_text())
    assert found, ready.read_text()
    ours.port = int(found[1])
    assert ours.four_letter("ruok") == "imok"
    assert f"clientPort={ours.port}\n" in ours.four_letter("conf")
    assert process.terminate() == 0


def test_starts_although_the_reader_of_its_log_is_gone(bench, ours):
    script = 'mkfifo gone; exec 3<>gone >gone 2>&1 3<&-; exec "$@"'
    ours.process = bench.spawn(["sh", "-c", script, "sh", ZKSERVER, "start-foreground", ours.config], "unread", cwd=ours.folder)
    wait_for("it serves", ours.is_serving)


def test_systemd_is_told(bench, ours):
    path = bench.path("notify")
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as notify:
        notify.bind(str(path))
        notify.settimeout(TIMEOUT)
        argv = [ZKSERVER, "start-foreground", ours.config]
        process = bench.spawn(argv, "notifying", ours=True, env={"NOTIFY_SOCKET": str(path)})
        assert notify.recv(100) == b"READY=1"
        assert ours.four_letter("ruok") == "imok"
        assert process.terminate() == 0
        assert notify.recv(100) == b"STOPPING=1"


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT, signal.SIGHUP])
@pytest.mark.threads
def test_signal_ends_it_in_order_with_a_client_connected(ours, number):
    ours.settings["maxSessionTimeout"] = NEVER_MS
    ours.write_config()
    client = ours.start().raw(timeout=NEVER_MS)
    ours.process.killed_by_test = True
    ours.process.signal(number)
    assert ours.process.wait() == 0
    client.close()


def test_print_config_can_be_served(bench, ours):
    printed = bench.run([ZKSERVER, "--print-config", ours.config]).stdout
    assert f"clientPort={ours.port}\n" in printed
    assert f"dataLogDir={ours.data}\n" in printed
    assert "minSessionTimeout=1000\n" in printed
    assert "secret" not in printed and "lK75jTNcA" not in printed
    copy = bench.path("copy.cfg")
    copy.write_text(printed)
    assert bench.run([ZKSERVER, "--print-config", copy]).stdout == printed.replace(
        "# DigestAuthenticationProvider.superDigest is set\n", ""
    )
    ours.config = copy
    ours.start()
    assert ours.stop() == 0


@pytest.mark.parametrize(
    "arguments, status",
    [
        ([], 2),
        (["--help"], 0),
        (["--version"], 0),
        (["version"], 0),
        (["no-such-command"], 2),
        (["--no-such-option"], 2),
        (["--log-level=loud", "version"], 2),
        (["start-foreground", "/nonexistent/zoo.cfg"], 2),
        (["status", "/nonexistent/zoo.cfg"], 2),
        (["status", "a", "b"], 2),
    ],
)
def test_exit_status(bench, arguments, status):
    assert bench.run([ZKSERVER, *arguments], check=False).returncode == status


def test_each_command_has_help(bench):
    everything = bench.run([ZKSERVER, "--help"]).stdout
    commands = re.findall(r"^  ([a-z-]+) +\S.*", everything.partition("Commands:\n")[2], re.M)
    assert len(commands) == 22
    own = commands[commands.index("version") :]
    for command in commands:
        told = bench.run([ZKSERVER, command, "--help"]).stdout
        assert told.startswith(f"Usage: zkserver {command}") if command in own else told == everything


def test_port_in_use_ends_the_start(bench, ours, new_server):
    bench.expect_log(r" ERROR .*cannot listen")
    running = new_server("zkserver", "running").start()
    ours.settings["clientPort"] = running.port
    ours.write_config()
    ours.start(wait=False)
    assert ours.process.wait() == 1


def test_missing_directory_is_not_made_against_the_will(bench, ours):
    bench.expect_log(r" ERROR .*version-2 is missing")
    ours.settings["datadir.autocreate"] = "false"
    ours.write_config()
    ours.start(wait=False)
    assert ours.process.wait() == 1
    assert not (ours.data / "version-2").exists()
    (ours.data / "version-2").mkdir()
    ours.start()


def test_stale_pid_file_is_no_server(bench, ours):
    """The number in it has gone to another process, which must live on."""
    other = bench.spawn(["sleep", "infinity"], "other")
    pid_file = ours.data / "zookeeper_server.pid"
    pid_file.write_text(str(other.pid))
    started = bench.run([ZKSERVER, "start", ours.config])
    assert started.stdout == "Starting zookeeper ... STARTED\n"
    assert int(pid_file.read_text()) != other.pid
    bench.run([ZKSERVER, "stop", ours.config])
    pid_file.write_text(str(other.pid))
    assert "STOPPED" in bench.run([ZKSERVER, "stop", ours.config]).stdout
    assert other.is_running()
    other.terminate()


def test_stale_pid_file_with_our_own_number(bench, ours):
    """As in a container, where each start counts from 1."""
    pid_file = ours.data / "zookeeper_server.pid"
    start = f"echo $$ > {pid_file}; exec {ZKSERVER} start {ours.config}"
    assert bench.run(start, shell=True).stdout == "Starting zookeeper ... STARTED\n"
    bench.run([ZKSERVER, "stop", ours.config])


def test_another_users_server_is_found_in_a_container(bench, ours):
    """Where root may not look into processes."""
    argv = [*AS_SOMEBODY, ZKSERVER, "start-foreground", ours.config]
    ours.process = bench.spawn(argv, "theirs", ours=True)
    wait_for("it", ours.is_serving)
    root = ["setpriv", "--inh-caps=-sys_ptrace", "--bounding-set=-sys_ptrace"]
    told = bench.run([*root, ZKSERVER, "loglevel", "warn", ours.config]).stdout
    assert told == f"process {ours.process.pid}: log level warn\n"


def test_stop_tells_who_may_not(bench, ours):
    bench.run([ZKSERVER, "start", ours.config])
    for command in ("stop", "restart"):
        refused = bench.run([*AS_SOMEBODY, ZKSERVER, command, ours.config], check=False)
        assert (refused.returncode, refused.stdout) == (1, "Stopping zookeeper ... FAILED TO STOP\n")
    stopped = bench.run([ZKSERVER, "stop", ours.config])
    assert stopped.stdout == "Stopping zookeeper ... STOPPED\n"
    assert not (ours.data / "zookeeper_server.pid").exists()


def test_server_in_the_background_keeps_no_descriptor_of_the_caller(bench, ours):
    """The shell's descriptor 3 is the pipe that run() reads to its end."""
    bench.run(f"{ZKSERVER} start {ours.config} 3>&1", shell=True)
    bench.run([ZKSERVER, "stop", ours.config])


def test_log_goes_where_it_is_asked_to(bench, ours):
    logs = bench.path("logs", "deep")
    env = {"ZOO_LOG_DIR": str(logs), "ZOOPIDFILE": str(bench.path("run", "zk.pid"))}
    bench.run([ZKSERVER, "--log-level=debug", "start", ours.config], env=env)
    assert int(bench.path("run", "zk.pid").read_text()) in bench.tagged_pids()
    bench.run([ZKSERVER, "stop", ours.config], env=env)
    assert not bench.tagged_pids()
    (log,) = logs.iterdir()
    assert re.fullmatch(r"zookeeper-\w+-server-\S+\.out", log.name)
    assert "zkserver" in log.read_text()


def test_data_in_a_shared_folder(bench, ours):
    ours.settings["dataDir"] = bench.path("share") / "zk" / "data"
    ours.write_config()
    ours.environment = in_a_shared_folder(bench)
    ours.start().raw().ok(z.CREATE, z.create_body("/a", b"1"))
    ours.restart()
    assert ours.raw().ok(z.GET_DATA, z.watched("/a"))[0] == b"1"


def test_the_journal_is_told_each_lines_priority(bench, ours):
    """So that `journalctl -p err` finds what somebody must look at. It takes the number from the line's beginning."""
    bench.path("file").write_text("")
    ours.settings["dataDir"] = bench.path("file") / "data"
    ours.write_config()
    commands = [ZKSERVER, "start-foreground", ours.config], [ZKFS, "127.0.0.1:1", bench.path("file")]
    for command in commands:
        service = ["sh", "-c", 'JOURNAL_STREAM=$(stat -Lc %d:%i /dev/stderr) exec "$@"', "sh", *command]
        said = bench.run(service, check=False).stderr.splitlines()
        assert said[-1].startswith("<3>"), said
        assert all(re.match("<[346]>", line) for line in said), said
        assert "<3>" not in bench.run(command, check=False).stderr


def test_what_root_starts_leaves_nothing_that_the_service_cannot_open(bench, ours):
    """The directory is the service's."""
    ours.data.mkdir(exist_ok=True)
    os.chown(ours.data, 65534, 65534)
    bench.run([ZKSERVER, "initialize", ours.config])
    bench.run([ZKSERVER, "start", ours.config])
    ours.raw().ok(z.CREATE, z.create_body("/kept"))
    bench.run([ZKSERVER, "snapshot", ours.config])
    bench.run([ZKSERVER, "stop", ours.config])
    files = list(ours.data.rglob("*"))
    assert len(files) > 4 and {(file.owner(), file.group()) for file in files} == {("nobody", "nogroup")}
