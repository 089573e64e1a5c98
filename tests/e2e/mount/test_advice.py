# SPDX-License-Identifier: Apache-2.0
"""Messages about a set-up that works but is unsafe, and the commands that messages offer for pasting."""
import re
import shlex

import pytest

from harness.bench import BROKEN_LINE, REPO, ZKFS
from harness.mounts import Mount
from harness.ports import free_port
from harness.terminal import Terminal
from harness.waiting import wait_for

ODD_NAME = "it's a #1 $HOME"


@pytest.fixture
def server_kind():
    return "zkserver"


def at_terminal(bench, argv):
    terminal = Terminal(bench, argv)
    assert terminal.end() == 0, terminal.shown
    return terminal.shown


@pytest.mark.slow
def test_new_subject_of_the_certificate_is_logged(bench, new_server, authority):
    bench.expect_log("subject of the client certificate has changed", BROKEN_LINE)
    port = free_port()
    server = new_server("zkserver", secureClientPort=port, **authority.stores("ssl", authority.folder / "server.pem")).start()
    tls = ["tls", f"tls_ca={authority.pem}", f"tls_cert={authority.folder}/client.pem"]
    tied, untied = mounts = [Mount(bench, f"localhost:{port}", name, [*tls, *acl]).start() for name, acl in (("a", ["acl=auth::cdrwa"]), ("b", []))]
    for subject in (None, "/CN=other"):
        authority.make("client", subject=subject)
        reconnects = [mount.stats()["zkfs_reconnects_total"] for mount in mounts]
        server.restart()
        for mount, before in zip(mounts, reconnects):
            wait_for("it has reconnected", lambda m=mount, b=before: m.stats()["zkfs_reconnects_total"] > b)
    assert re.findall(r"has changed from CN=(\w+),.* to CN=(\w+);", tied.process.log()) == [("client", "other")]
    assert "subject" not in untied.process.log()
    for mount in mounts:
        mount.close()


def test_commands_for_a_mount_point_are_quoted(bench, server, new_mount):
    def offered(*arguments):
        said = bench.run([ZKFS, server.hosts, *arguments], check=False).stderr
        return shlex.split(said.split("`")[1])

    assert offered(ODD_NAME) == ["mkdir", "-p", ODD_NAME]
    mount = new_mount(ODD_NAME)
    assert offered(ODD_NAME) == ["fusermount3", "-u", ODD_NAME]
    with open(mount / "f", "w"):
        assert offered(ODD_NAME, "-o", "remount,ro") == ["fuser", "-vm", ODD_NAME]


def test_scripts_of_make_run_quote_a_word(bench):
    for word in (ODD_NAME, "", "a\\b", "[::1]:2181", "mnt/a-b"):
        quoted = bench.run(["sh", "-c", f'. {REPO}/scripts/mount-state; quote "$0"', word]).stdout
        assert shlex.split(quoted) == [word] and (quoted == word) == (word == "mnt/a-b")
