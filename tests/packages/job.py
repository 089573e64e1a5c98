"""job.py MOUNT BIND

A program that depends on a mount. It holds a working directory, open files, unstored bytes, a lock and a service
registration, and reads app/config without a pause in three ways. It prints each value that all three have shown, and
exits at the first error. SIGTERM makes it store its bytes and exit with 0.
"""

import fcntl
import os
import signal
import sys
import time
from pathlib import Path

mount, bind = sys.argv[1:]
os.chdir(f"{mount}/app")
config = os.open("config", os.O_RDONLY)
lock = os.open("lock", os.O_RDONLY)
fcntl.flock(lock, fcntl.LOCK_EX)
service = os.open("instances/.zk/service/job", os.O_WRONLY | os.O_CREAT)
os.write(service, b"10.0.0.7:8000")
draft = os.open("draft", os.O_WRONLY | os.O_TRUNC)
os.write(draft, b"before ")

signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
printed = None
while signal.SIGTERM not in signal.sigpending():
    values = {os.pread(config, 100, 0), Path("config").read_bytes(), Path(bind, "config").read_bytes()}
    if len(values) == 1 and values != printed:
        printed = values
        print(min(values).decode(), flush=True)
    time.sleep(0.01)
os.write(draft, b"and after")
os.close(draft)
