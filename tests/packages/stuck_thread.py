"""stuck_thread.py PID

Kills the process, but keeps one of its threads from exiting until this program is killed. A daemon's thread is stuck like
this if it was invalidating a directory entry while a request held the directory's lock.
"""

import ctypes
import os
import signal
import sys

PTRACE_SEIZE, PTRACE_O_TRACEEXIT = 0x4206, 0x40

pid = int(sys.argv[1])
thread = next(int(task) for task in os.listdir(f"/proc/{pid}/task") if int(task) != pid)
libc = ctypes.CDLL(None, use_errno=True)
if libc.ptrace(PTRACE_SEIZE, thread, None, ctypes.c_void_p(PTRACE_O_TRACEEXIT)) != 0:
    sys.exit(os.strerror(ctypes.get_errno()))
os.kill(pid, signal.SIGKILL)
signal.pause()
