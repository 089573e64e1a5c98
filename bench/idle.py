# SPDX-License-Identifier: Apache-2.0
"""Refuses to measure on a busy machine."""
import os
import sys
import time
from pathlib import Path

CORES_MAX = 0.1
SAMPLE_SECONDS = 2
# The previous step's processes and writes may need a moment to end.
SAMPLES = 10


def busy_ticks(stat: str) -> int:
    """Returns the time in /proc/stat that was not idle. That includes waits for the disk, and what a hypervisor took."""
    user, nice, system, _, iowait, irq, softirq, steal = map(int, stat.split()[1:9])
    return user + nice + system + iowait + irq + softirq + steal


def busy_cores() -> float:
    """Returns how many cores are busy while this process sleeps."""
    stat = Path("/proc/stat")
    ticks, begin = busy_ticks(stat.read_text()), time.monotonic()
    time.sleep(SAMPLE_SECONDS)
    return (busy_ticks(stat.read_text()) - ticks) / os.sysconf("SC_CLK_TCK") / (time.monotonic() - begin)


def require_idle(samples: int = SAMPLES) -> None:
    """Exits unless the machine is idle in one of the samples."""
    for _ in range(samples):
        cores = busy_cores()
        if cores <= CORES_MAX:
            return
    sys.exit(
        f"the machine is busy: other work takes {cores:.2f} cores, and the limit is {CORES_MAX}. "
        "Stop it, or add BUSY=1 for figures that are not to be published."
    )
