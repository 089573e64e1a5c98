# SPDX-License-Identifier: Apache-2.0
"""A host that boots systemd. Its disk is an overlay of this machine, and outlasts a reboot. It has only the units in its UNITS."""
import shutil

from .bench import REPO
from .ctl import children_of
from .waiting import wait_for

UNITS = "/etc/zkfs-test-units"
TARGETS = ["sysinit", "basic", "network-online", "multi-user", "shutdown"]


class SystemdHost:
    def __init__(self, bench, net_host):
        self.bench, self.net_host, self.name = bench, net_host, net_host.name
        self.disk = bench.path(self.name)
        self.process = None
        self.disk.mkdir()
        bench.run(["mount", "-t", "tmpfs", "disk", self.disk])
        for name in "upper", "work", "root":
            (self.disk / name).mkdir()
        self.write("/etc/hostname", self.name)
        self.write(f"{UNITS}/service.d/log.conf", "[Service]\nStandardOutput=append:/services.log\n")
        for target in TARGETS:
            self.write(f"{UNITS}/{target}.target", "[Unit]\nDefaultDependencies=no\n")

    def path(self, path):
        """Of a file that the host has of its own. Change it only while the host is off."""
        own = self.disk / "upper" / path.lstrip("/")
        own.parent.mkdir(parents=True, exist_ok=True)
        return own

    def write(self, path, text):
        self.path(path).write_text(text)

    def install(self, directory, *files):
        for file in files:
            shutil.copy(file, self.path(f"{directory}/{file.name}"))

    def enable(self, unit):
        self.path(f"{UNITS}/multi-user.target.wants/{unit}").symlink_to(f"../{unit}")

    def boot(self):
        """Returns when systemd answers."""
        script = f"""mount -t overlay -o lowerdir=/,upperdir=upper,workdir=work root root
            exec unshare --mount --pid --fork --kill-child --uts --ipc --cgroup {REPO}/tests/packages/boot "$PWD/root" \
                env SYSTEMD_UNIT_PATH={UNITS} SYSTEMD_GENERATOR_PATH=/none /lib/systemd/systemd --unit=multi-user.target"""
        self.process = self.bench.spawn([*self.net_host.prefix, "unshare", "--mount", "sh", "-ec", script], self.name, cwd=self.disk)
        wait_for(lambda: f"systemd runs:\n{self.process.log()}", self._init, ignoring=(FileNotFoundError, ProcessLookupError))
        wait_for("systemd answers", lambda: self.run("systemctl show -p Version", check=False).returncode == 0)

    def _init(self):
        """The pid of systemd; None before that runs, so that no command reaches this machine's own."""
        for pid in children_of(self.process.pid):
            with open(f"/proc/{pid}/comm") as name:
                if name.read() == "systemd\n":
                    return pid
        return None

    def enter(self):
        """Returns the prefix that runs a command on this host."""
        return ["nsenter", "--target", str(self._init()), "--all", "--root", "--wd", "env", "-i", "PATH=/usr/sbin:/usr/bin"]

    def run(self, script, check=True):
        return self.bench.run([*self.enter(), "sh", "-ec", script], check=check)

    def shut_down(self):
        self.run("systemctl stop '*.service'")
        self.run("systemctl --force exit", check=False)  # systemd kills this command too
        self.process.wait()

    def close(self):
        if self.process and self.process.is_running():
            self.process.kill9()
        log = self.path("/services.log")
        if log.exists():
            shutil.copy(log, self.bench.path(f"{self.name}.services"))
        self.bench.run(["umount", "--lazy", self.disk])
