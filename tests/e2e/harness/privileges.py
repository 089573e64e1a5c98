# SPDX-License-Identifier: Apache-2.0
"""The pytest plugin that skips privileged tests where scripts/check-machine reports a lack. Elsewhere it does nothing.

No test declares its needs. They follow from its directory and fixtures, and else from the first privileged command or call that it
tries: an audit hook skips the test before that runs."""
import functools
import inspect
import os
import re
import subprocess
import sys

import pytest

from .bench import REPO

MOUNT = "a zkfs mount"
NAMESPACES = "namespaces or other mounts"
USERS = "other users"

DIRECTORIES = {"mount": MOUNT, "tester": MOUNT}
FIXTURES = {"new_mount": MOUNT, "new_network": NAMESPACES}
PROGRAMS = {
    **dict.fromkeys(["zkfs", "zkfs-faults", "fusermount3"], MOUNT),
    **dict.fromkeys(["mount", "umount", "unshare", "nsenter", "chroot", "mknod", "ip", "nft", "tc"], NAMESPACES),
    **dict.fromkeys(["setpriv", "su", "sudo", "runuser", "chown", "os.setuid"], USERS),
}
EXAMPLE = re.compile(r"/examples/\S+\.sh$")  # each of them mounts
DEFAULT_PORT = re.compile(r"\b(2181|8080)\b")  # this machine's own server may listen there
ONLY_PRINT = {"--help", "--version", "--print-config"}

_need = None  # of the running test, once it is known


@functools.cache
def lacks():
    return subprocess.check_output([REPO / "scripts/check-machine", "--list"], text=True).splitlines()


def need_of_command(argv):
    """Every word counts, so that wrappers and shell scripts are covered."""
    words = re.findall(r"[^\s;&|()'\"`]+", " ".join(map(os.fsdecode, argv)))
    if ONLY_PRINT.intersection(words[1:2]):
        return None
    if os.path.basename(words[0]) == "zkcli" and "-server" not in words:
        return NAMESPACES  # it would connect to this machine's own server
    for word in words:
        if EXAMPLE.search(word):
            return MOUNT
        if (need := PROGRAMS.get(os.path.basename(word))) and ("/" not in word or os.path.isfile(word)):
            return need
    return None


def require(need):
    """Skips the running test if the machine lacks a privilege. For what this module cannot see, such as a call through ctypes."""
    global _need
    if need and lacks():
        _need = _need or need
        pytest.skip(need)


def has_skipped():
    return _need is not None


def _audit(event, arguments):
    if event == "subprocess.Popen":
        require(need_of_command(arguments[1]))
    elif event == "os.chown":
        require(USERS)


def watch_calls():
    sys.addaudithook(_audit)


def pytest_runtest_logstart():
    global _need
    _need = None


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item):
    require(DIRECTORIES.get(item.path.parent.name))
    for name in item.fixturenames:
        require(FIXTURES.get(name))
    if lacks() and DEFAULT_PORT.search(inspect.getsource(item.function)):
        require(NAMESPACES)


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item):
    """A test stays skipped if it catches the exception, or if its clean-up then fails."""
    report = (yield).get_result()
    if _need and (report.when == "call" or not report.passed):
        report.outcome, report.longrepr, report.need = "skipped", (str(item.path), 0, f"needs {_need}"), _need


def excuse_of(report):
    """What a skipped test needs. None: the skip is a failure."""
    return None if os.environ.get("NO_SKIPS") == "1" else getattr(report, "need", None)
