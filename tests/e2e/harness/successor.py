# SPDX-License-Identifier: Apache-2.0
"""A successor that a test can hold at each of its steps, and programs that must notice nothing."""
import ctypes
import fcntl
import os
import select
import subprocess
import threading

from .bench import ZKFS, Process
from .takeover import is_locked
from .waiting import TIMEOUT, wait_for

_LIBC = ctypes.CDLL(None, use_errno=True)


class SteppedSuccessor(Process):
    """Logs to a pipe that holds one line. While the line of a step is unread, it cannot begin the next step."""

    def __init__(self, mount, options=()):
        bench = mount.bench
        options = [*mount.options, "takeover", "log_level=debug", *options]
        argv = [str(word) for word in (ZKFS, "-f", mount.hosts, mount.path, "-o", ",".join(options))]
        self._lines, sink = os.pipe2(os.O_DIRECT | os.O_CLOEXEC)
        fcntl.fcntl(sink, fcntl.F_SETPIPE_SZ, 1)
        popen = subprocess.Popen(
            argv, stdin=subprocess.DEVNULL, stdout=sink, stderr=sink, env=bench.environment(None), start_new_session=True
        )
        os.close(sink)
        name = f"successor-{len(bench.processes)}"
        super().__init__(bench, argv, name, popen, bench.path(f"{name}.log"), True)
        self.log_path.touch()
        bench.processes.append(self)

    def _peek(self):
        assert select.select([self._lines], [], [], TIMEOUT)[0], self.log()
        source, sink = os.pipe()
        _LIBC.tee(self._lines, sink, 4096, 0)
        os.close(sink)
        with open(source, "rb") as copy:
            return copy.read().decode()

    def _copy_line(self):
        line = os.read(self._lines, 65536)
        with open(self.log_path, "ab") as log:
            log.write(line)
        return line

    def hold_at(self, text):
        while text not in self._peek():
            assert self._copy_line(), f"it ended before {text!r}:\n{self.log()}"

    def release(self):
        def copy():
            while self._copy_line():
                pass
            os.close(self._lines)

        self._copier = threading.Thread(target=copy, daemon=True)
        self._copier.start()

    def release_after(self, number):
        self.signal(number)
        self.release()

    def wait(self):
        status = super().wait()
        self._copier.join(TIMEOUT)
        return status


class Users:
    """A lock holder, a registered service and a reader. They have a process of their own, which ends at any error."""

    def __init__(self, mount, other, zk):
        self.mount, self.other, self.zk = mount, other, zk

    def __enter__(self):
        self.zk.create("/app/config", b"value", makepath=True)
        self.zk.create("/app/job", b"held")
        self.mount.shows("app/config", "app/job")
        self.session = self.mount.session_id()
        self.process = self.mount.bench.spawn(["python3", "-IS", "-c", USERS, self.mount / "app"], "users")
        self._await_round()
        self.service = self.zk.exists("/app/web")
        return self

    def _await_round(self):
        def rounds():
            assert self.process.is_running(), self.process.log()
            return self.process.log().count(".")

        before = rounds()
        wait_for("the users continue", lambda: rounds() > before + 1)

    def noticed_nothing(self):
        self._await_round()
        assert self.mount.session_id() == self.session
        assert is_locked(self.other / "app/job")
        assert self.zk.get("/app/web") == (b"host:80", self.service)

    def __exit__(self, *_):
        self.process.terminate()


USERS = """
import fcntl, os, sys, time
os.chdir(sys.argv[1])
with open("job", "rb") as job, open(".zk/service/web", "wb", buffering=0) as service:
    fcntl.flock(job, fcntl.LOCK_EX)
    service.write(b"host:80")
    while True:
        with open("config", "rb") as config:
            assert config.read() == b"value"
        assert os.pread(job.fileno(), 9, 0) == b"held"  # EIO once the lock is lost
        print(end=".", flush=True)
        time.sleep(0.005)
"""
