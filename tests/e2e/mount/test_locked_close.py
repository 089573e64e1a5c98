# SPDX-License-Identifier: Apache-2.0
"""A close that releases an fcntl lock stores the file, then releases the lock, and then returns."""
import fcntl

import pytest

from harness import rawzk
from harness.servers import NEVER_MS
from harness.stops import Call, Stop, stop_at
from harness.takeover import PATIENT

pytestmark = pytest.mark.own_server(maxSessionTimeout=NEVER_MS)


@pytest.fixture
def server_kind():
    return "zkserver"


def test_release_follows_a_repeated_save(new_mount, tap, zk):
    """A writer without the lock makes the first save fail."""
    zk.create("/f", b"")
    mount = new_mount(hosts=tap.hosts, options=PATIENT)
    at_release = []

    def on_request(asked):
        if asked.op == rawzk.SET_DATA and zk.exists("/f").version == 0:
            zk.set("/f", b"other;")
        elif asked.op == rawzk.MULTI:
            at_release.append(zk.get("/f")[0])

    with open(mount / "f", "ab", buffering=0) as file:
        fcntl.lockf(file, fcntl.LOCK_EX)
        file.write(b"ours;")
        tap.on_request = on_request
    assert at_release == [b"other;ours;"]


@pytest.mark.parametrize("text", [b"ours;", b""])
def test_close_returns_when_the_lock_is_free(new_mount, tap, zk, text):
    zk.create("/f", b"")
    mount = new_mount(hosts=tap.hosts, options=PATIENT)
    release = Stop(None, rawzk.MULTI)
    with open(mount / "f", "ab", buffering=0) as file:
        fcntl.lockf(file, fcntl.LOCK_EX)
        file.write(text)
        stop_at(tap, release)
        close = Call(file.close)
        try:
            release.wait()
            assert close.waits() and zk.get("/f")[0] == text
        finally:
            release.release()
        close.result()


def test_append_at_a_close_outlasts_its_lock(new_mount, tap, zk):
    zk.create("/f", b"")
    mount = new_mount(hosts=tap.hosts, options=PATIENT)
    with open(mount / "f", "ab", buffering=0) as file:
        fcntl.lockf(file, fcntl.LOCK_EX)
        file.write(b"ours;")
        tap.on_request = lambda asked: asked == (rawzk.GET_DATA, "/f") and zk.delete("/.zklock.f", recursive=True)
    assert zk.get("/f")[0] == b"ours;"
