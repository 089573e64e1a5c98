# SPDX-License-Identifier: Apache-2.0
"""Replacing a mount's daemon while programs use the mount."""
import fcntl
import signal

from .waiting import TIMEOUT, wait_for

# Neither the session nor the guard gives up on a loaded machine.
PATIENT = ["session_timeout=300", f"takeover_timeout={TIMEOUT}"]
HOW = ["kill", "restart", "reload"]


def prepare_successor(mount):
    """Returns a function that starts it. A child of the test closes the test's descriptors, which needs a daemon."""
    argv = ["sh", "-c", 'kill -STOP $$; exec "$@"', "sh", *mount.command()]
    successor = mount.bench.spawn(argv, f"zkfs-{mount.name}", ours=True)
    wait_for("it is stopped", successor.stands_still)

    def start():
        mount.process = successor
        successor.signal(signal.SIGCONT)
        wait_for(successor.log, mount.answers)
        return "taken over" in successor.log()

    return start


def replace(mount, how, meanwhile=lambda: None):
    old = mount.process
    mount.options += ["takeover"] * (how == "reload")
    start = prepare_successor(mount)
    if how == "kill":
        mount.kill9()
    elif how == "restart":
        old.signal(signal.SIGUSR2)
        old.wait()
    meanwhile()
    assert start()
    assert old.wait() == (-signal.SIGKILL if how == "kill" else 0)


def is_locked(path):
    with open(path, "rb") as file:
        try:
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            return True
    return False
