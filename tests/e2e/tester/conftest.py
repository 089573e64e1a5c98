# SPDX-License-Identifier: Apache-2.0
"""Prints the tester's counts, summed over all seeds of a run."""
import collections


def pytest_terminal_summary(terminalreporter):
    total = collections.Counter()
    for report in terminalreporter.getreports("passed") + terminalreporter.getreports("failed"):
        if report.when == "call":
            total.update(dict(getattr(report, "user_properties", ())).get("tester", {}))
    for label, count in sorted(total.items()):
        if not label.startswith("step "):
            terminalreporter.write_line(f"tester {count:7} {label}")
