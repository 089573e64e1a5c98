# SPDX-License-Identifier: Apache-2.0
"""Root with a volume of /run/zkfs. It saves and locks as a script does that knows nothing of the mount."""
import fcntl
import os
import threading
import time
import uuid
from pathlib import Path

from report import find_missing, in_background, serve

DIRECTORY = Path("/zk/tree/saved")
acknowledged, failures, local_locks = [], [], []
saved = threading.Event()


def lock():
    with open(DIRECTORY.with_name("job"), "a") as file:
        fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        if os.fstat(file.fileno()).st_dev == os.stat("/zk").st_dev:
            local_locks.append(time.time())


def save():
    name = uuid.uuid4().hex[:12]
    DIRECTORY.mkdir(parents=True, exist_ok=True)
    (DIRECTORY / name).write_text(name)
    acknowledged.append(name)
    saved.set()


def work():
    while True:
        for action in (save, lock):
            try:
                action()
            except OSError as error:
                failures.append(error.strerror)
        time.sleep(0.1)


def report():
    """Waits for one more save."""
    saved.clear()
    saved.wait()
    return {"missing": find_missing("/saved", list(acknowledged)), "local_locks": local_locks, "failures": sorted(set(failures))}


in_background(work)
serve(report)
