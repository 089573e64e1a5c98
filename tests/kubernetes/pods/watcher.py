# SPDX-License-Identifier: Apache-2.0
"""Records when inotify has led to each new value of /zk/value and /config/value."""
import functools
import subprocess
import time
from pathlib import Path

from report import connect, in_background, serve

seen = {}


def watch(directory):
    for _ in subprocess.Popen(["inotifywait", "-qm", "-e", "close_write,moved_to", directory], stdout=subprocess.PIPE).stdout:
        seen.setdefault(Path(directory, "value").read_text(), time.monotonic())


def times():
    return seen


def change_znode():
    """The value is the time before the request."""
    value = str(time.monotonic())
    client.set("/apps/web/value", value.encode())
    return value


client = connect()
for volume in ("/zk", "/config"):
    in_background(functools.partial(watch, volume))
serve(times, change_znode)
