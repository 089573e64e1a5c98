# SPDX-License-Identifier: Apache-2.0
"""A group of followers, whose mounts count the ZooKeeper requests of a rollout."""
import shutil

from .ctl import ZKFSCTL, Ctl
from .mounts import Mount
from .waiting import wait_for

FIRST_UID = 40000


class Fleet:
    """The operator has a mount of its own, which roll_out does not count. recheck_time=0 leaves out the reads that an idle mount makes too."""

    def __init__(self, bench, hosts, has_cache=False, per_mount=1, name="fleet"):
        self.bench, self.hosts, self.has_cache, self.per_mount, self.name = bench, hosts, has_cache, per_mount, name
        self.ctl = Ctl(bench)
        self.operator = Mount(bench, hosts, f"{name}-operator").start()
        self.mounts, self.followers, self.version = [], 0, 0
        self.operator.write("conf", b"0")
        bench.folder.parent.chmod(0o755)
        self.folder = bench.path(name)
        self.folder.mkdir()
        self.folder.chmod(0o777)
        self.program = shutil.copy(ZKFSCTL, self.folder)

    def _mount(self, followers):
        """All hosts share one mount table, so each new mount would wake every follower that is already running."""
        while len(self.mounts) * self.per_mount < followers:
            name, uid = f"{self.name}-{len(self.mounts) * self.per_mount}", FIRST_UID + len(self.mounts)
            options = ["recheck_time=0", "allow_other", f"uid={uid}", *[f"cache_dir={self.bench.path(name + '.cache')}"] * self.has_cache]
            self.mounts.append(Mount(self.bench, self.hosts, name, [*options, "session_timeout=40"]).start())

    def grow(self, followers, command=("true",), options=()):
        """Adds followers up to that number, and waits until all run the present version. Each mount has a user of its own, since
        a user gets only 128 inotify instances by default."""
        self._mount(followers)
        while self.followers < followers:
            name, number = f"{self.name}-{self.followers}", self.followers // self.per_mount
            source, group, uid = self.mounts[number] / "conf", self.mounts[number] / "rollout", FIRST_UID + number
            words = ["follow", source, "--to", self.folder / name, "--group", group, "--name", name, *options, "--", *command]
            self.ctl.started.append(self.bench.spawn(["setpriv", f"--reuid={uid}", self.program, *words], "zkfsctl", ours=True))
            self.followers += 1
        self._await_version()

    def _await_version(self, status=0):
        source, group = self.operator / "conf", self.operator / "rollout"
        waiter = self.ctl.start("wait", source, "--group", group, "--hosts", self.followers, "--timeout", "1h")
        assert waiter.popen.wait() == status, waiter.log()

    def requests(self):
        """Waits until the mounts make no more requests. A listing can be a second late, and so can a pass of the disk cache."""
        counts = []

        def is_steady():
            counts.append(sum(mount.requests() for mount in self.mounts))
            return counts[-2:-1] == counts[-1:]

        wait_for("the mounts are idle", is_steady, pause=1.2)
        return counts[-1]

    def roll_out(self):
        """Returns the requests per follower."""
        before = self.requests()
        self.version += 1
        self.operator.write("conf", b"%d" % self.version)
        self._await_version()
        return (self.requests() - before) / self.followers

    def take_back(self, value):
        """Rolls out a value that the followers reject, and then the previous value. Returns the requests per follower."""
        before = self.requests()
        self.operator.write("conf", value)
        self._await_version(status=1)
        self.operator.write("conf", b"%d" % self.version)
        self._await_version()
        return (self.requests() - before) / self.followers

    def publish(self, history):
        """Returns the requests of the operator's mount."""
        before = self.operator.requests()
        self.version += 1
        group = ["--group", self.operator / "rollout"] * (self.followers > 0)
        self.bench.run([ZKFSCTL, "publish", "-", self.operator / "conf", "--history", self.operator / history, *group], stdin=str(self.version))
        return self.operator.requests() - before

    def close(self):
        for process in self.ctl.started:  # one at a time, each departure would wake all the others
            process.popen.terminate()
        self.ctl.close()
        for mount in self.operator, *self.mounts:
            mount.close()
