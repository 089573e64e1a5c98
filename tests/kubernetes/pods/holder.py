# SPDX-License-Identifier: Apache-2.0
"""An application with /apps/web at /zk. It holds a watch and an open file. If it may write, it also holds a lock, a service and
unstored bytes, and keeps saving."""
import fcntl
import os
import subprocess
import time
import uuid
from pathlib import Path

from report import connect, find_missing, in_background, serve

IS_WRITER = 2181 in os.getgroups()
acknowledged, failures = [], []

os.chdir("/zk")
watcher = subprocess.Popen(["inotifywait", "-m", "-e", "create", "--format=%f", "."], text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
assert "Watches established.\n" in watcher.stdout
held = os.open("port", os.O_RDONLY)
if IS_WRITER:
    job = os.open("job", os.O_RDONLY)
    fcntl.flock(job, fcntl.LOCK_EX)
    service = os.open(".zk/service/holder", os.O_WRONLY | os.O_CREAT)
    os.write(service, b"host:80")
    draft = os.open("draft", os.O_WRONLY | os.O_TRUNC)
    os.write(draft, b"unstored")
    os.makedirs("saved", exist_ok=True)


def work():
    while True:
        try:
            assert os.pread(held, 9, 0) == Path("port").read_bytes() == b"8000"
            if IS_WRITER:
                name = uuid.uuid4().hex[:12]
                Path("saved", name).write_text(name)
                acknowledged.append(name)
        except OSError as error:
            failures.append(error.strerror)
        time.sleep(0.1)


def list_ephemerals(client):
    """The service and the lock's entry, with the zxids that created them."""
    directories = ["/apps/web", *(f"/apps/web/{name}" for name in client.get_children("/apps/web") if "job" in name)]
    stats = {name: client.exists(f"{path}/{name}") for path in directories for name in client.get_children(path)}
    return {name: stat.czxid for name, stat in stats.items() if stat.ephemeralOwner}


def report():
    """Waits for the event of another client's change. Failures are those since the last report."""
    client, name = connect(), uuid.uuid4().hex
    client.create(f"/apps/web/{name}", b"1")
    assert f"{name}\n" in watcher.stdout
    assert os.pread(held, 9, 0) == b"8000"
    result = {"failures": sorted(set(failures))}
    failures.clear()
    if IS_WRITER:
        os.pread(job, 1, 0)  # EIO if the lock was lost
        result.update(ephemerals=list_ephemerals(client), missing=find_missing("/apps/web/saved", list(acknowledged)))
    client.stop()
    client.close()
    return result


def close_draft():
    os.close(draft)


in_background(work)
serve(report, close_draft)
