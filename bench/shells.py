# SPDX-License-Identifier: Apache-2.0
"""zkcli's subtree commands beside those of Apache's zkCli.sh, on the same zkserver. The times include the start of each shell."""
from collections.abc import Iterator
from typing import Any, NamedTuple

from harness import apaches_shell
from harness import rawzk as z
from harness.bench import ZKCLI, Bench
from harness.large_tree import create_all
from harness.latency import Relay
from harness.servers import Server
from markdown_table import table
from programs import Timed, apache_version, say, timed
from rounds import alternate, spread

ROUNDS = 3
NO_NODE = -101


class Tree(NamedTuple):
    directories: int
    files: int  # in each
    rtt_ms: int = 0

    def paths(self) -> list[str]:
        directories = [f"/tree/d{number}" for number in range(self.directories)]
        return ["/tree", *directories, *(f"{path}/n{number}" for path in directories for number in range(self.files))]

    def title(self) -> str:
        count = len(self.paths())
        return f"{count:,} znode{'s' * (count > 1)}" + (f" at {self.rtt_ms} ms" if self.rtt_ms else "")


TREES = [Tree(0, 0), Tree(100, 100), Tree(20, 2, rtt_ms=20)]


def run_commands(server: Server, shell: list[object], tree: Tree, reads: list[str]) -> Iterator[tuple[str, Timed]]:
    """Creates the tree, runs the commands that read it and then deleteall, and checks their results."""
    paths = tree.paths()
    with server.raw() as conn:
        create_all(conn, paths)
    with Relay(server.port, tree.rtt_ms / 1000) as relay:
        for command in [*reads, "deleteall"]:
            run = timed(*shell, "-server", (relay if tree.rtt_ms else server).hosts, *command.split(), "/tree")
            if command in reads:
                assert sum(line.startswith(("/tree", '{"path"')) for line in run.output.splitlines()) == len(paths)
            yield f"`{command}`, {tree.title()}", run
    with server.raw() as conn:
        assert conn.err(z.EXISTS, z.watched("/tree")) == NO_NODE


def bench_shells(bench: Bench) -> dict[str, Any]:
    """{row: {shell: (elapsed, CPU time) of each round}}"""
    shells = {"zkcli": [ZKCLI], f"zkCli.sh {apache_version()}": apaches_shell.ZKCLI}
    server = Server(bench, "zkserver", tickTime=2000, preAllocSize=65536).start()
    rows: dict[str, Any] = {}
    try:
        for tree in TREES:
            say(tree.title())
            for _, shell in alternate(shells, ROUNDS):
                for title, run in run_commands(server, shells[shell], tree, ["ls -R"]):
                    rows.setdefault(title, {}).setdefault(shell, []).append((run.ms, run.cpu_ms))
    finally:
        server.stop()
    return rows


def describe_shells(rows: dict[str, Any]) -> str:
    shells = list(next(iter(rows.values())))
    head = [f"ms, {ROUNDS} rounds", *(f"{shell}, {what}" for what in ("elapsed", "CPU time") for shell in shells)]
    lines = [
        [title, *(spread([run[at] for run in row[shell]]) for at in (0, 1) for shell in shells)] for title, row in rows.items()
    ]
    text: str = table(head, lines)
    return text
