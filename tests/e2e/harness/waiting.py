# SPDX-License-Identifier: Apache-2.0
"""The one way to wait: for a condition, with a limit, and with a message that says what was
missing."""
import os
import time

# Seconds after which any wait fails. Only a failing test takes this long; ZKFS_TIMEOUT shortens it for debugging.
TIMEOUT = float(os.environ.get("ZKFS_TIMEOUT", 120))


class NotComing(AssertionError):
    """Raised by a condition that can never become true: the wait ends at once."""


def wait_for(what, condition, *, pause=0.01):
    """Returns the first true value of condition(). what: text, or a function that makes the text
    when the time is over. An exception from condition() counts as "not yet", and is shown at the
    end."""
    deadline = time.monotonic() + TIMEOUT
    while True:
        problem = None
        try:
            value = condition()
        except NotComing:
            raise
        except Exception as error:  # what is not there yet may fail in any way
            value, problem = None, error
        if value:
            return value
        if time.monotonic() > deadline:
            text = what() if callable(what) else what
            raise AssertionError(f"waited {TIMEOUT} s in vain: {text}") from problem
        time.sleep(pause)


def start_client(client):
    """Starts a kazoo client that does not give up, and waits until it has had a connection. kazoo's own start takes one
    that is lost again at once, because its server stops, for one that never came."""
    if not client.start_async().wait(TIMEOUT):
        client.stop()
        client.close()
        raise AssertionError(f"no connection within {TIMEOUT} s")


def holds_for(seconds, condition, pause=0.02):
    """True if condition() stays true for that long. Only for "nothing more happens"."""
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        if not condition():
            return False
        time.sleep(pause)
    return True
