# SPDX-License-Identifier: Apache-2.0
"""`zkfsctl lock` and `flock` on mounts, beside `etcdctl lock` and, if it is installed, `consul lock`. Each has one server and its
default timeouts. A host is a mount of its own; the rivals' commands connect to their server directly."""
import itertools
import os
import select
import shutil
import signal
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Any, NamedTuple

from harness.bench import Bench, Process
from harness.ctl import ZKFSCTL
from harness.mounts import Mount
from harness.servers import Server
from harness.waiting import TIMEOUT, wait_for
from markdown_table import table
from programs import say, timed
from rivals import start_consul, start_etcd, version
from rounds import alternate, spread
from sizing import cpu_seconds

ROUNDS = 8
RUNS = 5  # uncontended, in each round
WAITERS = 10
FAILURE_INTERVAL_SECONDS = 0.11  # spreads the failures over the heartbeat intervals
KILLED, DEAD = "after a killed holder, ms", "after a dead host, ms"


class Tool(NamedTuple):
    title: str
    server: Process
    prefix: Callable[[str], list[object]]  # of the command line, for a lock's name or path
    uses_mounts: bool = False

    def argv(self, host: Mount, name: str, *command: str) -> list[object]:
        return [*self.prefix(str(host / name) if self.uses_mounts else name), *command]


def process_tree(pid: int) -> list[int]:
    children = [int(child) for file in Path(f"/proc/{pid}/task").glob("*/children") for child in file.read_text().split()]
    return [pid, *itertools.chain.from_iterable(map(process_tree, children))]


def signal_all(pids: list[int], number: int) -> None:
    for pid in pids:
        with suppress(ProcessLookupError):
            os.kill(pid, number)


def wait_until_blocked(processes: list[Process]) -> None:
    """Returns once they use no CPU time to speak of. Not every tool shows who waits for a lock."""

    def are_idle() -> bool:
        before = sum(cpu_seconds(process.pid) for process in processes)
        time.sleep(0.1)
        return sum(cpu_seconds(process.pid) for process in processes) - before < 0.0002 * len(processes)

    wait_for("the waiters are blocked", are_idle, ignoring=(OSError,))  # a child has just exited


class Contest:
    """A new lock with a holder and waiters. Their commands report their start through a named pipe."""

    numbers = itertools.count()

    def __init__(self, bench: Bench, stack: ExitStack, tool: Tool, first: Mount, others: list[Mount]) -> None:
        name = f"lock{next(self.numbers)}"

        def open_pipe(suffix: str) -> int:
            os.mkfifo(bench.path(name + suffix))
            fd = os.open(bench.path(name + suffix), os.O_RDWR)
            stack.callback(os.close, fd)
            return fd

        def start(host: Mount, script: str) -> Process:
            process = bench.spawn(tool.argv(host, name, "sh", "-c", script), "lock")
            stack.callback(process.kill9)
            return process

        self.starts, self.gate = open_pipe(".starts"), open_pipe(".gate")
        self.holder = start(first, f"echo >{name}.starts; read line <{name}.gate")
        self.next_start()
        self.waiters = [start(host, f"echo >{name}.starts") for host in others]

    def next_start(self) -> None:
        assert select.select([self.starts], [], [], TIMEOUT)[0], "nobody has got the lock"
        os.read(self.starts, 1)

    def seconds_after(self, release: Callable[[], object]) -> float:
        """Until the last waiter's command starts."""
        assert not select.select([self.starts], [], [], 0)[0], "the lock has two holders"
        begin = time.monotonic()
        release()
        for _ in self.waiters:
            self.next_start()
        seconds = time.monotonic() - begin
        for waiter in self.waiters:
            assert waiter.wait() == 0, waiter.log()
        return seconds


def uncontended(tool: Tool, host: Mount) -> dict[str, float]:
    daemons = [tool.server.pid, *([host.process.pid] if tool.uses_mounts else [])]
    before = sum(map(cpu_seconds, daemons))
    runs = [timed(*tool.argv(host, tool.title.split()[0], "true")) for _ in range(RUNS)]
    own_ms, daemons_ms = sum(run.cpu_ms for run in runs), (sum(map(cpu_seconds, daemons)) - before) * 1000
    return {
        "an uncontended run, elapsed, ms": sum(run.ms for run in runs) / RUNS,
        "... the command's CPU time, ms": own_ms / RUNS,
        "... with that of the server and the mount, ms": (own_ms + daemons_ms) / RUNS,
    }


def handovers_per_second(bench: Bench, tool: Tool, hosts: list[Mount]) -> float:
    with ExitStack() as stack:
        contest = Contest(bench, stack, tool, hosts[0], hosts[1:])
        wait_until_blocked(contest.waiters)
        seconds = contest.seconds_after(lambda: os.write(contest.gate, b"\n"))
        assert contest.holder.wait() == 0, contest.holder.log()
    return len(contest.waiters) / seconds


def recovery_ms(contest: Contest, victims: list[Process], number: int) -> float:
    pids = [pid for victim in victims for pid in process_tree(victim.pid)]
    try:
        return contest.seconds_after(lambda: signal_all(pids, number)) * 1000
    finally:
        if number == signal.SIGSTOP:
            signal_all(pids, signal.SIGKILL)


def failures(bench: Bench, tools: list[Tool], hosts: list[Mount]) -> list[tuple[str, Tool, float]]:
    """All failures overlap, since their waits need no CPU. A dead host is frozen, so that its connections stay open."""
    with ExitStack() as stack, ThreadPoolExecutor(2 * ROUNDS * len(tools)) as pool:
        cases: list[tuple[str, Tool, Contest, list[Process]]] = []
        for (_, tool), row in itertools.product(alternate(tools, ROUNDS), (KILLED, DEAD)):
            host, daemons = hosts[0], []
            if row == DEAD and tool.uses_mounts:
                host = Mount(bench, host.hosts, f"dead{len(cases)}").start()
                stack.callback(host.remove_dead)
                stack.callback(host.kill9)
                daemons.append(host.process)
            contest = Contest(bench, stack, tool, host, hosts[1:2])
            cases.append((row, tool, contest, [*daemons, contest.holder]))
        wait_until_blocked([waiter for _, _, contest, _ in cases for waiter in contest.waiters])
        results = []
        for row, tool, contest, victims in cases:
            number = signal.SIGKILL if row == KILLED else signal.SIGSTOP
            results.append((row, tool, pool.submit(recovery_ms, contest, victims, number)))
            time.sleep(FAILURE_INTERVAL_SECONDS)
        figures = [(row, tool, future.result()) for row, tool, future in results]
    return figures


def start_rivals(bench: Bench, stack: ExitStack) -> list[Tool]:
    etcd, endpoint = start_etcd(bench)
    stack.callback(etcd.terminate)
    title = f"etcdctl lock {version(bench, 'etcdctl')}"
    tools = [Tool(title, etcd, lambda name: ["etcdctl", "--endpoints", endpoint, "lock", name, "--"])]
    if shutil.which("consul"):
        consul, address = start_consul(bench)
        stack.callback(consul.terminate)
        title = f"consul lock {version(bench, 'consul')}"
        tools.append(Tool(title, consul, lambda name: ["consul", "lock", f"-http-addr={address}", "-shell=false", name]))
    return tools


def bench_locks(bench: Bench) -> dict[str, Any]:
    """{row: {tool: figure of each round}}"""
    rows: dict[str, Any] = {}

    def note(row: str, tool: Tool, value: float) -> None:
        rows.setdefault(row, {}).setdefault(tool.title, []).append(value)

    with ExitStack() as stack:
        server = Server(bench, "zkserver", maxClientCnxns=0, tickTime=2000, preAllocSize=65536).start()
        stack.callback(server.stop)
        hosts = []
        for number in range(WAITERS + 1):
            hosts.append(Mount(bench, server.hosts, f"host{number}").start())
            stack.callback(hosts[-1].unmount)
        tools = [
            Tool("zkfsctl lock", server.process, lambda path: [ZKFSCTL, "lock", path, "--"], uses_mounts=True),
            Tool("flock on a mount", server.process, lambda path: ["flock", path], uses_mounts=True),
            *start_rivals(bench, stack),
        ]
        say("runs and hand-overs")
        for _, tool in alternate(tools, ROUNDS):
            for row, value in uncontended(tool, hosts[0]).items():
                note(row, tool, value)
            note(f"hand-overs a second, among {WAITERS} waiters", tool, handovers_per_second(bench, tool, hosts))
        say("killed holders and dead hosts")
        for result in failures(bench, tools, hosts):
            note(*result)
    return rows


def describe_locks(rows: dict[str, Any]) -> str:
    tools = list(rows[KILLED])
    text: str = table([f"{ROUNDS} rounds", *tools], [[title, *(spread(row[tool]) for tool in tools)] for title, row in rows.items()])
    return text if any("consul" in tool for tool in tools) else text + "\nConsul was not installed.\n"
