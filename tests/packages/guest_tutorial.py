# SPDX-License-Identifier: Apache-2.0
"""guest_tutorial.py DIRECTORY SOCKET...: plays the tutorial in a virtual machine, in the tutorial's form for one machine.
Each SOCKET in DIRECTORY leads to a shell in that machine, which stands for one of the tutorial's hosts."""
import contextlib
import sys
from pathlib import Path

from harness.bench import Bench
from harness.pages import read_steps
from harness.transcript import Shell

directory, *sockets = sys.argv[1:]
bench = Bench("guest-tutorial", Path(directory) / "tutorial")
steps = read_steps("docs/tutorial.md")
shells = {}
with contextlib.ExitStack() as stack:
    for step in steps:
        host = step.host or steps[0].host
        if host not in shells:
            shells[host] = Shell(bench, ["nc", "-U", f"../{sockets.pop(0)}"], host)
            stack.callback(shells[host].kill)
        shells[host].take(*(text.replace("web1:2191", "localhost:2191") for text in (step.command, "\n".join(step.expected))))
print(f"The tutorial's {len(steps)} commands work as printed.")
