# SPDX-License-Identifier: Apache-2.0
"""Collects sanitizer reports in files, so that a report fails its test even if the process is a
daemon without stderr, or was expected to exit with an error."""
import re
import shutil
import tempfile
from pathlib import Path

REPORT = re.compile(r"ERROR: \w+Sanitizer|WARNING: ThreadSanitizer|runtime error:|CHECK failed")


class SanitizerReports:
    def __init__(self):
        self._directory = Path(tempfile.mkdtemp(prefix="zkfs-reports-"))
        self._directory.chmod(0o1777)  # some tests run programs as other users

    def environment(self):
        # An oversized allocation returns NULL, as it does with glibc.
        common = f"log_path={self._directory}/report:allocator_may_return_null=1"
        return {
            "ASAN_OPTIONS": f"{common}:detect_leaks=1",
            "UBSAN_OPTIONS": f"{common}:print_stacktrace=1",
            "TSAN_OPTIONS": f"{common}:atexit_sleep_ms=0",
        }

    def close(self):
        """Returns the reports, and removes their files."""
        texts = [file.read_text(errors="replace") for file in self._directory.glob("report.*")]
        shutil.rmtree(self._directory, ignore_errors=True)
        return [text[:8000] for text in texts if REPORT.search(text)]
