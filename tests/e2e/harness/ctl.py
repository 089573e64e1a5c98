# SPDX-License-Identifier: Apache-2.0
"""Running zkfsctl in a test."""
import contextlib
from pathlib import Path

from .bench import BIN
from .waiting import wait_for

ZKFSCTL = BIN / "zkfsctl"


class Ctl:
    """Stops at the end of a test what it has started, so that the mounts are not busy."""

    def __init__(self, bench):
        self.bench = bench
        self.started = []

    def run(self, *words, **options):
        return self.bench.run([ZKFSCTL, *words], check=False, **options)

    def start(self, *words, prefix=(), name="zkfsctl", program=ZKFSCTL, **options):
        self.started.append(self.bench.spawn([*prefix, program, *words], name, ours=True, **options))
        return self.started[-1]

    def lines(self, name):
        """Of a file in the test's directory; none if it is missing."""
        with contextlib.suppress(FileNotFoundError):
            return self.bench.path(name).read_text().splitlines()
        return []

    def await_lines(self, name, lines):
        wait_for(lambda: f"{name} has {lines}, not {self.lines(name)}", lambda: self.lines(name) == lines)

    def close(self):
        for process in self.started:
            process.terminate()


def await_log(process, text, count=1):
    wait_for(lambda: f"{text!r} in:\n{process.log()}", lambda: process.log().count(text) >= count)


def state_of(pid):
    """The letter that ps shows; Z also for a process that is gone."""
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0]
    except (FileNotFoundError, ProcessLookupError):
        return "Z"


def is_alive(pid):
    return state_of(pid) not in "ZX"


def children_of(pid):
    return [int(child) for child in Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]
