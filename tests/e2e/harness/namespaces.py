# SPDX-License-Identifier: Apache-2.0
"""Network namespaces by their names, as `ip netns` makes them."""
import ctypes
import os
import subprocess
from pathlib import Path

NAMESPACES = Path("/run/netns")
CLONE_NEWNET = 0x40000000
CLONE_NEWNS = 0x20000

# Begins a script for `unshare --mount`. A copy of the mount table keeps every file system in it alive, also
# those that other tests unmount meanwhile, whose daemons would then not end.
LET_GO_OF_MOUNTS = "umount -a -c -l -t fuse.zkfs 2>/dev/null; "

# Prefix for a command that downloads packages after isolate().
ON_HOST_NETWORK = []

_libc = ctypes.CDLL(None, use_errno=True)


def enter(namespace):
    """Moves this thread into an open namespace file; sockets it has stay where they are, threads it
    starts follow."""
    if _libc.setns(namespace.fileno(), CLONE_NEWNET) != 0:
        error = ctypes.get_errno()
        raise OSError(error, os.strerror(error), namespace.name)


def isolate():
    """Moves this process into a new network namespace with only a loopback interface, and a new mount namespace,
    so that its ports and mounts are its own. Call it before starting threads."""
    host = os.open("/proc/thread-self/ns/net", os.O_RDONLY)
    if _libc.unshare(CLONE_NEWNET | CLONE_NEWNS) != 0:
        error = ctypes.get_errno()
        raise OSError(error, f"cannot create namespaces: {os.strerror(error)}")
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    subprocess.run(["sh", "-c", f"mount --make-rprivate / || exit; {LET_GO_OF_MOUNTS} true"], check=True)
    ON_HOST_NETWORK[:] = ["nsenter", f"--net=/proc/{os.getpid()}/fd/{host}"]


# Before a path for a device and a script, which an ordinary user runs. /dev/fuse is open to all there, as Debian has it.
AS_NOBODY = ["unshare", "-m", "sh", "-c", LET_GO_OF_MOUNTS + """
    mknod -m 666 "$1" c 10 229 && mount --bind "$1" /dev/fuse &&
    exec setpriv --reuid=65534 --regid=65534 --clear-groups sh -c "$2"
""", "sh"]


def mounted(*mount_arguments):
    """A command prefix that runs a program in a mount namespace with one more mount."""
    return ("unshare", "-m", "sh", "-c", f'mount {" ".join(map(str, mount_arguments))} && exec "$@"', "sh")
