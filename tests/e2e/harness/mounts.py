# SPDX-License-Identifier: Apache-2.0
"""A running zkfs on a mount point of its own."""
import contextlib
import ctypes
import os
import subprocess
from pathlib import Path

from .bench import ZKFS, mount_table
from .inotify import Inotify
from .servers import LOOPBACK
from .waiting import NO_FILE, OFFLINE, NotComing, wait_for

# What tests/run-all wants all directories to be watched by; a test's own options come behind it, and win.
WATCHES = [option for option in [os.environ.get("ZKFS_WATCHES")] if option]

_LIBC = ctypes.CDLL(None, use_errno=True)
MS_REMOUNT = 32


def write_login(bench, login, scheme="digest"):
    """Returns the mount option."""
    file = bench.path("auth")
    file.write_text(f"{scheme}:{login}\n")
    file.chmod(0o600)
    return f"auth_file={file}"


class Mount:
    def __init__(
        self,
        bench,
        hosts,
        name="mnt",
        options=(),
        arguments=(),
        host=LOOPBACK,
        program=ZKFS,
        env=None,
    ):
        self.bench, self.hosts, self.name, self.host = bench, hosts, name, host
        self.program, self.env = program, env
        self.options, self.arguments = [*WATCHES, *options], list(arguments)
        self.path = bench.path(name)
        self.path.mkdir(exist_ok=True)
        self.process = None
        self._watchers = []

    def command(self):
        argv = (
            [*self.host.prefix, self.program, "-f"]
            + self.arguments
            + ([self.hosts] if self.hosts else [])
            + [self.path]
        )
        return argv + (["-o", ",".join(self.options)] if self.options else [])

    def start(self):
        self.process = self.bench.spawn(
            self.command(), f"zkfs-{self.name}", ours=True, env=self.env
        )
        wait_for(self._why_not, self.answers)
        return self

    def daemon_pid(self):
        return self.process.pid

    def _why_not(self):
        return f"zkfs does not answer at {self.path}:\n{self.process.log()[-2000:]}"

    def is_mounted(self):
        return any(point == str(self.path) for point, _, _ in mount_table())

    def answers(self):
        """Whether it is ready by its own word (before that no events are raised) and in deed."""
        if not self.process.is_running():
            raise NotComing(f"zkfs ended:\n{self.process.log()[-2000:]}")
        return " mounted on " in self.process.log() and self.is_mounted() and self.path.is_dir()

    def unmount(self):
        """Unmounts and waits for the daemon's own end; its exit status."""
        self.stop_watching()
        self.process.killed_by_test = True
        wait_for(
            f"{self.path} can be unmounted",
            lambda: subprocess.run(["umount", self.path], capture_output=True).returncode == 0
            or not self.is_mounted(),
        )
        return self._wait_for_exit()

    def _wait_for_exit(self):
        """A mount namespace that another test has created meanwhile has a copy of the mount, which keeps the daemon
        running. Removing the mount point detaches all copies."""
        with contextlib.suppress(OSError):
            self.path.rmdir()
            self.path.mkdir()
        return self.process.wait()

    def take_over(self):
        """Replaces the daemon by a new one."""
        old = self.process
        self.options += ["takeover"] * ("takeover" not in self.options)
        self.start()
        assert old.wait() == 0

    def kill9(self):
        self.process.kill9()

    def remove_dead(self):
        """After the daemon was killed: auto_unmount takes the mount away, or else the user does."""
        self.stop_watching()
        if "auto_unmount" not in self.options:
            self.bench.run(["umount", "-l", self.path])
            with contextlib.suppress(OSError):  # see _wait_for_exit
                self.path.rmdir()
                self.path.mkdir()
        wait_for("the dead mount is removed", lambda: not self.is_mounted())

    def close(self):
        """Unmounts at the end of a test, and leaves the rest to the bench's search. It also waits for a daemon that the
        test has unmounted itself, which would be killed with its network."""
        self.stop_watching()
        if not (self.process and self.process.is_running()):
            return
        if " mounted on " not in self.process.log() and not self.is_mounted():
            return
        if self.bench.has_failed():
            return  # the test may still have files open, so the bench aborts the mount
        try:
            wait_for("it is unmounted", lambda: _LIBC.umount2(bytes(self.path), 0) == 0 or not self.is_mounted())
        except AssertionError:
            return  # the bench reports a mount that stays busy
        self.process.killed_by_test = True
        self._wait_for_exit()

    def sync(self):
        """Barrier: every transaction that the mount's server has applied is visible in the mount, and its events are in
        the lists of watch(). In an ensemble, first wait until the members have applied the zxid. Costs one getACL."""
        wait_for(f"{self.name} gets a reply", self._round_trip, ignoring=OFFLINE)
        wait_for(lambda: f"{self.name} is idle: {self.stats()}", self._is_idle)
        for watcher in self._watchers:
            watcher.flush()

    def _round_trip(self):
        """This attribute is never cached, and the server sends all earlier watch events before its reply."""
        with contextlib.suppress(PermissionError):  # also a reply
            os.getxattr(self.path, "user.zk.acl")
        return True

    def _is_idle(self):
        """The daemon samples both gauges atomically, and a reply queues its events in the step that ends its request."""
        stats = self.stats()
        return stats["zkfs_pending_requests"] == stats["zkfs_pending_events"] == 0

    def shows(self, *names):
        """Waits until names that another client has just created are there."""
        for name in names:
            wait_for(f"{self.name} shows {name}", lambda n=name: os.lstat(self.path / n), ignoring=NO_FILE)

    def announces(self, *names):
        """Waits until they are there and their events have been raised. While that of a directory is, getcwd fails in it."""
        self.shows(*names)
        self.sync()

    # ---- the file system ------------------------------------------------------------------------

    def __truediv__(self, name):
        return self.path / name

    def read(self, name):
        return Path(self.path / name).read_bytes()

    def write(self, name, data):
        Path(self.path / name).write_bytes(data)

    def session(self):
        """.zk/session as a dictionary."""
        lines = (self.path / ".zk" / "session").read_text().splitlines()
        return dict(line.split(" ", 1) for line in lines)

    def stats(self):
        """.zk/stats as a dictionary."""
        lines = self.read(".zk/stats").decode().splitlines()
        return {name: int(value) for name, value in (line.split() for line in lines if line[0] != "#")}

    def requests(self):
        """How many ZooKeeper requests the daemon has made."""
        return sum(count for name, count in self.stats().items() if name.startswith("zkfs_zookeeper_requests_total"))

    def session_id(self):
        return int(self.session()["session"], 16)

    def watch(self, *names, **options):
        """inotifywait -m on names of this mount ("" is the root)."""
        watcher = Inotify(self.bench, self.path, [self.path / n for n in names], **options)
        self._watchers.append(watcher)
        return watcher

    def stop_watching(self):
        for watcher in self._watchers:
            watcher.stop()
        self._watchers = []


def metric(mount, name):
    return mount.stats()[name]


def forget_everything(mount):
    """Has the kernel drop the names of this mount that nobody holds, as it does without memory."""
    done = _LIBC.mount(b"", bytes(mount.path), b"", MS_REMOUNT, b"")
    assert done == 0, os.strerror(ctypes.get_errno())


def helpers():
    """Event helpers of all mounts: process id, state, process id of the daemon, and when it began."""
    for stat in Path("/proc").glob("[0-9]*/stat"):
        try:
            name, _, rest = stat.read_text().partition("(")[2].rpartition(")")
        except OSError:
            continue
        if name == "zkfs-events":
            state, parent, *more = rest.split()
            yield int(stat.parent.name), state, int(parent), int(more[17])


def helper_and_begin(mount):
    """Of the mount's event helper. Its process id alone may be one that was used before: see
    test_no_stranger_is_taken_for_the_helper."""
    daemon = mount.daemon_pid()
    ours = ((pid, begin) for pid, state, parent, begin in helpers() if parent == daemon and state != "Z")
    return next(ours, (None, None))


def helper_of(mount):
    """The process id of the mount's event helper."""
    return helper_and_begin(mount)[0]
