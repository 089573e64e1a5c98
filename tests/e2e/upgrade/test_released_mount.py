# SPDX-License-Identifier: Apache-2.0
"""A released mount without -o posix uses a tree that has metadata."""
import os

from harness.releases import released_program
from harness.waiting import wait_for


def test_released_mount_uses_a_tree_with_metadata(bench, new_mount):
    new = new_mount("new", options=["posix"])
    bench.sh(
        """umask 027; mkdir d; cd d; for name in written edited moved removed; do echo old >$name; done
           chown 5:6 *; ln -s written link""",
        cwd=new.path,
    )
    old = new_mount("old", program=released_program("zkfs"))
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
