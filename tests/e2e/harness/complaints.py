# SPDX-License-Identifier: Apache-2.0
"""What Apache's servers complain of in an ensemble."""
import re

CONNECTION_HAS_ENDED = re.compile(
    r"java\.(net\.(Socket|Connect)|nio\.channels\.(CancelledKey|ClosedChannel)|lang\.Interrupted)Exception\b"
)


def complaints(ensemble):
    """The kinds of WARN and ERROR lines of Apache's servers, without their numbers and names."""
    theirs = {server.name: server.sid for server in ensemble.servers if server.kind == "apache"}
    all_theirs = len(theirs) == len(ensemble.servers)
    return {
        kind_of(line)
        for process in ensemble.bench.processes
        if process.name in theirs
        for line in complaints_in(process.log())
        if all_theirs or worker_peer(line) not in theirs.values()
    }


def complaints_in(log):
    """The WARN and ERROR lines of a log, but for those whose exception says that a connection has ended. The stories kill
    servers, and which of Apache's many threads is using a socket at that moment is chance."""
    lines = log.splitlines()
    return [
        line
        for line, cause in zip(lines, [*lines[1:], ""])
        if re.match(r"\[.*\] (WARN|ERROR) ", line) and not CONNECTION_HAS_ENDED.match(cause)
    ]


def worker_peer(line):
    """Whom a thread of the election's connections talks to. Two of Apache's servers that dial each
    other at the same moment complain of each other, now and then: that is none of our doing."""
    thread = re.match(r"\[(?:Send|Recv)Worker:(\d+)\]", line)
    return int(thread[1]) if thread else None


def kind_of(line):
    """Whatever txn a server has logged twice, it is the same complaint."""
    said = re.sub(r"^\[.*?\] (?=WARN|ERROR)", "", line)
    said = re.sub(r"0x[0-9a-f]+|\d[\d.:]*", "N", said)
    return re.sub(r"(?<=Current zxid N is <= N) for \w+", "", said)
