# SPDX-License-Identifier: Apache-2.0
"""The settings in which the guarantees of docs/mount/semantics.md are tested."""
import os
import sys

from . import confine
from .mounts import Mount

SETTINGS = ("host", "pid-namespace", "user", "page_cache")
IS_OLD_KERNEL = tuple(map(int, os.uname().release.split(".")[:2])) < (6, 6)  # shared mappings need page_cache there


class ConfinedMount(Mount):
    """Its daemon cannot inspect the test's processes."""

    def __init__(self, setting, bench, hosts, name, options=(), **more):
        super().__init__(bench, hosts, name, [*options, *(["allow_other"] if setting == "user" else [])], **more)
        self._setting, self._shared = setting, self.path
        bench.run(["mount", "-t", "tmpfs", "-o", "mode=755", "--make-shared", "shared", self._shared])
        self.path = self._shared / "mnt"
        self.path.mkdir()
        os.chown(self.path, confine.NOBODY, confine.NOBODY)
        bench.folder.parent.chmod(0o755)

    def command(self):
        return [sys.executable, "-IS", confine.__file__, self._setting, self._shared, *super().command()]

    def daemon_pid(self):
        pid = self.process.pid
        return int(self.bench.run(["pgrep", "-P", str(pid)]).stdout) if self._setting == "pid-namespace" else pid

    def close(self):
        super().close()
        if not self.is_mounted():
            self.bench.run(["umount", "-l", self._shared])


def mount_in(setting, bench, hosts, name, options=(), **more):
    if setting in ("pid-namespace", "user"):
        return ConfinedMount(setting, bench, hosts, name, options, **more)
    return Mount(bench, hosts, name, [*options, *([setting] if setting == "page_cache" else [])], **more)
