# SPDX-License-Identifier: Apache-2.0
"""Empty input, endless input and exhausted resources end in a message that names the cause."""
import resource
import signal
from pathlib import Path

import pytest

from harness.bench import ZKCLI, ZKFS, ZKSERVER

limits_memory = pytest.mark.no_sanitizer("sanitizers cannot run under an address space limit")
MEMORY_LIMIT = "ulimit -c 0; ulimit -v 250000;"


@pytest.fixture
def server_kind():
    return "zkserver"


@pytest.fixture
def zkcli(bench, server):
    """Runs zkcli with arguments in shell syntax, after the shell commands in `limits`."""

    def run(arguments, limits="", stdin=""):
        line = f"{limits} exec '{ZKCLI}' -server {server.hosts} {arguments}"
        return bench.run(line, shell=True, check=False, stdin=stdin)

    return run


def assert_refused(done, message):
    assert done.returncode == 2 and message in done.stderr, done


def test_jaas_section_without_a_module(bench, server, zkcli):
    jaas = bench.path("jaas.conf")
    jaas.write_text('Client {\n// x.DigestLoginModule required username="a" password="b";\n};\n')
    message = "jaas.conf: Client: the section has no login module"
    assert_refused(zkcli("-o jaas=jaas.conf ls /"), message)
    bench.path("mnt").mkdir()
    done = bench.run([ZKFS, server.hosts, "mnt", "-o", f"jaas={jaas}"], check=False)
    assert done.returncode > 0 and message in done.stderr, done


@limits_memory
def test_server_logs_that_it_is_out_of_memory(bench, server, zkcli):
    pid = server.process.pid
    used = int(Path(f"/proc/{pid}/statm").read_text().split()[0]) * resource.getpagesize()
    resource.prlimit(pid, resource.RLIMIT_CORE, (0, 0))
    resource.prlimit(pid, resource.RLIMIT_AS, (used, used))
    server.process.killed_by_test = True
    bench.expect_log("out of memory")
    bench.path("value").write_bytes(bytes(1_000_000))
    zkcli("-e", stdin="".join(f"create -file value /f{i}\n" for i in range(400)))
    assert server.process.wait() == -signal.SIGABRT
    assert "ERROR memory out of memory" in server.process.log()


def test_endless_value(zkcli):
    assert_refused(zkcli("create -file /dev/zero /f"), "/dev/zero: too large for a znode")


@limits_memory
def test_value_larger_than_memory(zkcli):
    done = zkcli("create -file /dev/zero /f", MEMORY_LIMIT)
    assert_refused(done, "/dev/zero: too large for the available memory")


@limits_memory
def test_script_line_larger_than_memory(zkcli):
    assert_refused(zkcli("</dev/zero", MEMORY_LIMIT), "standard input: Cannot allocate memory")


def test_unreadable_script(zkcli):
    assert_refused(zkcli("<."), "standard input: Is a directory")


@limits_memory
def test_auth_file_larger_than_memory(bench, zkcli):
    bench.sh("umask 077; truncate -s 1G auth")
    assert_refused(zkcli("-o auth_file=auth ls /", MEMORY_LIMIT), "auth: over 65536 bytes")


def test_endless_trust_store(zkcli):
    assert_refused(zkcli("-o tls,tls_ca=/dev/urandom ls /"), "/dev/urandom: is a device")


@pytest.mark.parametrize("path, cause", [("/dev/zero", "over 65536 bytes"), (".", "cannot be read: Is a directory")],
                         ids=["endless", "directory"])
def test_verify_with_an_unreadable_auth_file(bench, server, path, cause):
    done = bench.run([ZKSERVER, "verify", "--auth-file", path, server.hosts, server.hosts], check=False)
    assert_refused(done, f"{path}: {cause}")


def test_redo_with_a_negative_index(zkcli):
    assert_refused(zkcli("", stdin="version\nredo -- -1\n"), "Command index out of range")


@pytest.mark.no_sanitizer("sanitizers need file descriptors of their own")
def test_zkcli_without_file_descriptors(zkcli):
    assert_refused(zkcli("ls /", "ulimit -c 0; ulimit -n 4;"), "Too many open files")
