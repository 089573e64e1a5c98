# SPDX-License-Identifier: Apache-2.0
"""The pytest plugin that compares the failures of the last release's tests with expected.txt, which describes the format."""
import copy
import errno
import os
import re
from collections import namedtuple
from pathlib import Path

import pytest

REASON = re.compile(r"(changed|corrected|ability|wording): (\S.*)")
TEST = re.compile(r"\s+(\S+::.+) at ((?:\d+|setup|teardown)(?: (?:\d+|setup|teardown))*)")
# In the harness's report at teardown. No difference excuses these.
CRASH = re.compile(r"died of signal|core file|Sanitizer|runtime error:")

Entry = namedtuple("Entry", "places reason")


def upgrade_steps(changelog):
    """Returns the bold first sentences of the items under the newest release's "Before you upgrade"."""
    newest = Path(changelog).read_text().split("\n## ")[1]
    checklist = newest.partition("\n### Before you upgrade\n")[2].split("\n### ")[0]
    return {" ".join(step.split()) for step in re.findall(r"^(?:-|\d+\.) \*\*(.+?)\*\*", checklist, re.M | re.S)}


def parse(path, steps):
    """Returns {test: Entry}."""
    entries, reason = {}, None
    for number, line in enumerate(Path(path).read_text().splitlines(), 1):
        if not line.strip() or line.startswith("#"):
            continue
        test = TEST.fullmatch(line.rstrip())
        if kind := REASON.fullmatch(line):
            if kind[1] == "changed" and kind[2] not in steps:
                raise pytest.UsageError(f"{path}:{number}: no upgrade step in the changelog begins with **{kind[2]}**")
            reason = line
        elif not test or not reason:
            raise pytest.UsageError(f"{path}:{number}: expected `KIND: REASON`, or `TEST at PLACE` indented below one")
        elif test[1] in entries:
            raise pytest.UsageError(f"{path}:{number}: {test[1]} is listed twice")
        else:
            entries[test[1]] = Entry(test[2].split(), reason)
    return entries


def name_of(nodeid):
    """Removes the group that xdist appends."""
    return re.sub(r"@[\w.-]+$", "", nodeid)


def place_of(item, call):
    if call.when != "call":
        return call.when
    lines = [frame.lineno + 1 for frame in call.excinfo.traceback if frame.path == item.path]
    return str(lines[0] if lines else item.location[1] + 1)


def replace_dead_descriptors():
    """A test that ends early leaves files open on its aborted mount. A later mount can have the same inode numbers, and would take
    such a descriptor for one of its own."""
    with open(os.devnull, "rb") as null:
        for fd in map(int, os.listdir("/proc/self/fd")):
            try:
                os.fstatvfs(fd)
            except OSError as error:
                if error.errno == errno.ENOTCONN:
                    os.dup2(null.fileno(), fd, inheritable=False)


class Differences:
    def __init__(self, config):
        self.entries = parse(config.getoption("--differences"), upgrade_steps(config.getoption("--changelog")))
        self.is_whole_suite = config.getoption("--whole-suite")
        self.failed = set()  # in the process that runs the tests
        self.used = set()  # keys of entries; this and the next are in the process that reports
        self.unexpected = []

    def key_of(self, nodeid):
        name = name_of(nodeid)
        return name if name in self.entries else name.partition("[")[0]

    @pytest.hookimpl(hookwrapper=True, tryfirst=True)
    def pytest_runtest_makereport(self, item, call):
        outcome = yield
        report = copy.copy(outcome.get_result())  # the harness keeps the original, to clean up after a failure
        outcome.force_result(report)
        entry = self.entries.get(self.key_of(item.nodeid))
        has_failed_before = item.nodeid in self.failed
        if has_failed_before and call.when == "teardown":
            replace_dead_descriptors()
        if report.failed:
            self.failed.add(item.nodeid)
            place = place_of(item, call)
            # A test that ends early also leaves things behind.
            if entry and (has_failed_before or place in entry.places) and not CRASH.search(str(call.excinfo.value)):
                report.outcome, report.wasxfail = "skipped", entry.reason
            elif not has_failed_before:
                report.difference = f"{name_of(item.nodeid)} at {place}"
        elif entry and call.when == "teardown" and not has_failed_before:
            report.outcome, report.longrepr = "failed", f"it passes, but is listed as a difference ({entry.reason})"

    def pytest_runtest_logreport(self, report):
        self.used.add(self.key_of(report.nodeid))
        if hasattr(report, "difference"):
            self.unexpected.append(report.difference)

    def unknown_tests(self):
        return sorted(self.entries.keys() - self.used) if self.is_whole_suite else []

    @pytest.hookimpl(tryfirst=True)
    def pytest_sessionfinish(self, session):
        if not hasattr(session.config, "workerinput") and self.unknown_tests():
            session.exitstatus = pytest.ExitCode.TESTS_FAILED

    @pytest.hookimpl(tryfirst=True)
    def pytest_terminal_summary(self, terminalreporter):
        if self.unexpected:
            terminalreporter.write_line("These are regressions, unless tests/last-release/expected.txt gets a reason for them:")
        for line in sorted(self.unexpected):
            terminalreporter.write_line(f"    {line}")
        for name in self.unknown_tests():
            terminalreporter.write_line(f"FAILED: {name} is listed as a difference, but no such test ran")


def pytest_addoption(parser):
    parser.addoption("--differences", help="the file of expected differences")
    parser.addoption("--changelog", help="the changelog, which has the upgrade step of each intended change")
    parser.addoption("--whole-suite", action="store_true", help="every test in that file must run")


def pytest_configure(config):
    config.pluginmanager.register(Differences(config))
