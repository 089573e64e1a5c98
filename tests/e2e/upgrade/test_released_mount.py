# SPDX-License-Identifier: Apache-2.0
"""A released mount without -o posix uses a tree that has metadata."""
import os

import pytest

from harness.releases import RELEASES, program_of
from harness.waiting import wait_for


@pytest.mark.parametrize("release", RELEASES)
def test_released_mount_uses_a_tree_with_metadata(bench, new_mount, release):
    new = new_mount("new", options=["posix"])
    bench.sh(
        """umask 027; mkdir d; cd d; for name in written edited moved removed; do echo old >$name; done
           chown 5:6 *; ln -s written link""",
        cwd=new.path,
    )
    old = new_mount("old", program=program_of(release, "zkfs"))
    assert sorted(os.listdir(old / "d")) == ["edited", "link", "moved", "removed", "written"]
    assert (old.read("d/written"), old.read("d/link")) == (b"old\n", b"written")

    # The notification of a chmod does not turn the file into a directory.
    os.chmod(new / "d/written", 0o600)
    bench.sh(
        "echo new >written; sed -i s/old/new/ edited; mv moved renamed; rm removed; echo new >added; cd ..; mv d e",
        cwd=old / "d",
    )
    expected = """added -rw-r--r-- 0:0 new
                  edited -rw-r----- 5:6 new
                  link lrwxrwxrwx 0:0 new
                  renamed -rw-r----- 5:6 old
                  written -rw------- 5:6 new""".split()
    script = """cd e && for name in *; do echo $(stat -c '%n %A %u:%g' $name) $(cat $name); done"""

    def shown():
        return bench.run(["sh", "-c", script], cwd=new.path, check=False).stdout.split()

    wait_for(lambda: f"the changes, not {shown()}", lambda: shown() == expected)


def test_released_mount_grants_nothing_on_special_files(bench, new_mount, zk):
    bench.expect_log(r" WARN +posix .*metadata")
    new = new_mount("new", options=["posix"])
    zk.create("/foreign")
    bench.sh("mkfifo -m 666 fifo; mknod -m 666 null c 1 3; chown 5:6 fifo null foreign", cwd=new.path)
    old = new_mount("old", program=program_of("57638739", "zkfs"), options=["posix"])
    shown = bench.sh("stat -c '%A %u:%g' fifo null foreign", cwd=old.path)
    assert shown.splitlines() == ["---------- 0:0", "---------- 0:0", "-rw-r--r-- 5:6"]
