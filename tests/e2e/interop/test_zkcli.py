# SPDX-License-Identifier: Apache-2.0
"""Apache's own shell, zkCli.sh, with all its commands: it must print the same on both servers."""
import os
import re
import shlex
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from harness.apaches_shell import ZKCLI
from harness.servers import KINDS
from harness.waiting import wait_for

SCRIPT = Path(__file__).with_name("zkcli.txt")

EVENT = re.compile("WatchedEvent .* path:/")
LAST_EVENT = "type:DataWatchRemoved"
# Any word but "on" silences the shell's thread for events, also for those that it has yet to print.
SILENCER = "printwatches perhaps\n"
NOT_COMPARED = ("WatchedEvent ", "WATCHER::", "SLF4J:")
# What is different each time, and the order of what comes out of a hash table.
IN_ONE_FORM = (
    (r"(?<=[cm]time = ).*20\d\d$", "TIME"),
    (r"(?<=ephemeralOwner = )0x\w{6,}$", "SESSION"),
    (r"(?<=^\[).*(?=\]$)", lambda names: ", ".join(sorted(names[0].split(", ")))),
    # Refused credentials end the session, and the shell may hear of either first.
    (r"^KeeperErrorCode = AuthFailed for /$", "Not connected"),
    (r"^(ip: .*)\n(digest: .*)$", r"\2\n\1"),
)


def session(server):
    """What the shell prints for the script, line by line, and the events that its own thread prints
    between these lines, or somewhat later."""
    commands = server.folder / "commands"
    os.mkfifo(commands)
    argv = ["sh", "-c", f"{shlex.join(ZKCLI)} -server {server.hosts} <{commands}"]
    shell = server.bench.spawn(argv, f"{server.name}-shell")
    with_events, rest = SCRIPT.read_text().replace("HOSTS", server.hosts).split(SILENCER)
    with open(commands, "w", encoding="ascii") as script:
        script.write(with_events)
        script.flush()
        wait_for("all events are printed", lambda: LAST_EVENT in shell.log())
        script.write(SILENCER + rest)
    shell.wait()
    text = shell.log().replace(str(server.port), "PORT")
    for pattern, form in IN_ONE_FORM:
        text = re.sub(pattern, form, text, flags=re.MULTILINE)
    lines = text.splitlines()
    told = [line for line in lines if line and not line.startswith(NOT_COMPARED)]
    return told, [line for line in lines if EVENT.match(line)]


@pytest.mark.apache
def test_every_command_prints_the_same(bench, new_server):
    bench.expect_log(" WARN +limits quota exceeded")
    servers = [new_server(kind, kind).start() for kind in KINDS]
    with ThreadPoolExecutor() as side_by_side:
        (theirs, their_events), (ours, our_events) = side_by_side.map(session, servers)
    assert "Created /app/seq-0000000002" in theirs and theirs[-1] == "[]", theirs
    assert len(their_events) > 10
    assert ours == theirs
    assert our_events == their_events
