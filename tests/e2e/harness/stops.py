# SPDX-License-Identifier: Apache-2.0
"""Forces an order on a mount's requests and on the system calls that cause them."""
import threading
from concurrent.futures import Future
from pathlib import Path

from . import rawzk
from .waiting import NO_FILE, TIMEOUT, wait_for

CREATES = (rawzk.CREATE, rawzk.CREATE2, rawzk.MULTI)  # a multi creates an unfinished file


class Stop:
    """Matches a request for this path, or for any path, whose opcode is among `ops`, if any are given."""

    def __init__(self, path=None, *ops):
        self._path, self._ops = path, ops
        self._reached, self._released = threading.Event(), threading.Event()

    def matches(self, asked):
        return self._path in (None, asked.path) and (not self._ops or asked.op in self._ops)

    def hold(self):
        self._reached.set()
        self._released.wait(TIMEOUT)

    def wait(self):
        assert self._reached.wait(TIMEOUT), f"no request for {self._path} has arrived"

    def release(self):
        self._released.set()


def stop_at(tap, *stops):
    """Makes the tap hold one request for each stop in turn. Later requests wait behind a held request, and replies pass."""
    left = list(stops)

    def on_request(asked):
        if left and left[0].matches(asked):
            left.pop(0).hold()

    tap.on_request = on_request


class Call(threading.Thread):
    """Calls a function in a new thread."""

    def __init__(self, function, *arguments):
        super().__init__(daemon=True)
        self._call, self._future = lambda: function(*arguments), Future()
        self.start()

    def run(self):
        try:
            self._future.set_result(self._call())
        except OSError as error:
            self._future.set_exception(error)

    def waits(self):
        """Returns True once the thread waits for a FUSE daemon, or False once the function has returned."""
        wchan = Path(f"/proc/self/task/{self.native_id}/wchan")
        wait_for(
            "the call waits or ends",
            lambda: self._future.done() or wchan.read_text() == "request_wait_answer",
            ignoring=[*NO_FILE, ProcessLookupError],
        )
        return not self._future.done()

    def result(self):
        return self._future.result(TIMEOUT)


def take_lock_after(tap, mount, take, change, looks):
    """Calls take(mount / "d/lock"), and lets change() happen just before the server creates that lock. Returns the results of the
    functions in `looks`, which run while the mount cannot yet have read what has changed."""
    create, reread = Stop("/d/lock", *CREATES), Stop()
    stop_at(tap, create, reread)
    try:
        taking = Call(take, mount / "d/lock")
        create.wait()
        change()
        create.release()
        taking.result()
        calls = [Call(look) for look in looks]
        for call in calls:
            call.waits()
    finally:
        create.release()
        reread.release()
    return [call.result() for call in calls]
