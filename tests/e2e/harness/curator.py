# SPDX-License-Identifier: Apache-2.0
"""A program with Curator that takes locks when it is told to."""
import subprocess
from pathlib import Path

from .java import compile_java, java
from .waiting import TIMEOUT

SOURCE = Path(__file__).parents[1] / "clients" / "CuratorLock.java"


def compile_curator(scratch):
    """Its classes; once for all tests that share the folder."""
    classes = scratch / "curator"
    return classes if classes.exists() else compile_java(classes, [SOURCE])


class Curator:
    """CuratorLock.java, told what to do."""

    def __init__(self, bench, classes, hosts, jvm=()):
        argv = java(classes, "CuratorLock", hosts, jvm=jvm)
        bench.commands.append(argv)
        self._popen = subprocess.Popen(
            argv,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            text=True,
            env=bench.environment(),
        )
        assert self._popen.stdout.readline() == "ready\n"

    def send(self, *words):
        self._popen.stdin.write(" ".join(words) + "\n")
        self._popen.stdin.flush()

    def answer(self):
        return self._popen.stdout.readline().strip()

    def __call__(self, *words):
        self.send(*words)
        return self.answer()

    def close(self):
        self._popen.stdin.close()
        self._popen.wait(TIMEOUT)
