# SPDX-License-Identifier: Apache-2.0
"""Twenty sessions through the Service. Each creates znodes, and records those that were acknowledged."""
import functools
import logging
import threading
import time
import uuid

from kazoo.exceptions import ConnectionLoss, SessionExpiredError
from report import connect, find_missing, in_background, serve

logging.basicConfig(format="%(asctime)s %(threadName)s %(message)s")
acknowledged, pauses_s, states = [], [], []
last_write = time.monotonic()
written = threading.Condition()


def write(client):
    global last_write
    while True:
        time.sleep(2)
        name = uuid.uuid4().hex[:12]
        try:
            client.create(f"/written/{name}", name.encode())
        except (ConnectionLoss, SessionExpiredError):
            continue
        with written:
            acknowledged.append(name)
            pauses_s.append(time.monotonic() - last_write)
            last_write = time.monotonic()
            written.notify()


def report():
    """Waits for one more write. Pauses and sessions are those since the last report."""
    with written:
        written.wait()
        result = {"acknowledged": len(acknowledged), "longest_pause_s": max(pauses_s), "lost_sessions": states.count("LOST")}
        pauses_s.clear()
        states.clear()
    return {**result, "missing": find_missing("/written", list(acknowledged))}


for _ in range(20):
    session = connect()
    session.ensure_path("/written")
    session.add_listener(states.append)
    in_background(functools.partial(write, session))
    time.sleep(0.1)
serve(report)
