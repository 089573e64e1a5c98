# SPDX-License-Identifier: Apache-2.0
"""Runs a program as if the kernel lacked a system call, or a sandbox denied it."""
import errno
import sys

# These calls have the same number on every architecture.
NUMBERS = {"pidfd_open": 434, "close_range": 436, "openat2": 437, "mount_setattr": 442}

_DENY = """
import ctypes, os, struct, sys
LOAD, JUMP_IF_EQUAL, RETURN, ERRNO, ALLOW, PR_SET_SECCOMP, FILTER = 0x20, 0x15, 0x06, 0x50000, 0x7FFF0000, 22, 2
call, error = map(int, sys.argv[1:3])
steps = [(LOAD, 0, 0, 0), (JUMP_IF_EQUAL, 0, 1, call), (RETURN, 0, 0, ERRNO | error), (RETURN, 0, 0, ALLOW)]
code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
assert ctypes.CDLL(None).prctl(PR_SET_SECCOMP, ctypes.c_long(FILTER), struct.pack("HP", len(steps), ctypes.addressof(code))) == 0
os.execv(sys.argv[3], sys.argv[3:])
"""


def without(call, error=errno.ENOSYS):
    """Returns the words to put before a command, so that this call fails in it. Needs root."""
    return sys.executable, "-c", _DENY, str(NUMBERS[call]), str(error)
