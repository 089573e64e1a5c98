# SPDX-License-Identifier: Apache-2.0
"""A program at a terminal of its own, as a person uses it: keys go in, and what it shows is looked
for."""
import os
import pty
import re
import subprocess
import threading

from .waiting import TIMEOUT, wait_for

ESCAPES = re.compile(r"\x1b\[[0-9;?]*[A-Za-z]|\x1b[=>]|[\r\x07]")
CTRL_C, CTRL_D, TAB = "\x03", "\x04", "\t"


class Terminal:
    def __init__(self, bench, argv, env=None):
        self.master, slave = pty.openpty()
        self.shown = ""
        self.seen = 0  # how much of it has been looked at
        environment = bench.environment({"TERM": "xterm", **(env or {})})
        # setsid --ctty: ^C reaches the program as it does at any terminal.
        self.popen = subprocess.Popen(
            ["setsid", "--ctty", "--wait", *map(str, argv)],
            stdin=slave,
            stdout=slave,
            stderr=slave,
            env=environment,
            cwd=bench.folder,
        )
        os.close(slave)
        self.reader = threading.Thread(target=self._read, daemon=True)
        self.reader.start()

    def _read(self):
        text = b""
        try:
            while piece := os.read(self.master, 65536):
                text += piece
                self.shown = ESCAPES.sub("", text.decode(errors="replace"))
        except OSError:
            pass  # the program has ended

    def press(self, keys):
        os.write(self.master, keys.encode())

    def wait_to_see(self, text):
        """Waits until it is shown, behind what was waited for before."""

        def find():
            at = self.shown.find(text, self.seen)
            if at < 0:
                return False
            self.seen = at + len(text)
            return True

        wait_for(lambda: f"{text!r} is not shown:\n{self.shown[-2000:]}", find)

    def end(self):
        """Waits for the program's exit status."""
        status = self.popen.wait(TIMEOUT)
        self.reader.join(TIMEOUT)
        os.close(self.master)
        assert "Sanitizer" not in self.shown, self.shown
        return status
