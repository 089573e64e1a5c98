# SPDX-License-Identifier: Apache-2.0
"""write_as.py PID FILE TEXT: writes the file from a new process with that id. Fails if the id is in use."""
import ctypes
import os
import signal
import struct
import sys
from pathlib import Path

SYS_CLONE3 = 435


def fork_as(pid):
    set_tid = ctypes.c_int(pid)
    clone_args = struct.pack("10Q", 0, 0, 0, 0, signal.SIGCHLD, 0, 0, 0, ctypes.addressof(set_tid), 1)
    child = ctypes.CDLL(None, use_errno=True).syscall(ctypes.c_long(SYS_CLONE3), clone_args, ctypes.c_size_t(len(clone_args)))
    if child < 0:
        sys.exit(f"clone3: {os.strerror(ctypes.get_errno())}")
    return child


def main(pid, file, text):
    if child := fork_as(int(pid)):
        sys.exit(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]))
    assert os.getpid() == int(pid)
    Path(file).write_text(text)


if __name__ == "__main__":
    main(*sys.argv[1:])
