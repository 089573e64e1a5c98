# SPDX-License-Identifier: Apache-2.0
"""Ways to lose data that a mount shares with NFS or a local disk. Each test asserts the loss of which the manual warns."""
import errno
import os

import pytest

from harness.bench import DISCARDED_APPEND, DROPPED_SAVE, QUOTA_LINE, ZKCLI
from harness.waiting import wait_for

pytestmark = [pytest.mark.long("documented limits"), pytest.mark.own_server(enforceQuota="true")]


@pytest.fixture
def server_kind():
    return "zkserver"


@pytest.fixture
def run_at_quota(bench, server, zk, new_mount):
    """Runs a script in a directory whose quota has no room for the local file $big. Returns the status and the value of f."""
    bench.expect_log(QUOTA_LINE, DROPPED_SAVE, DISCARDED_APPEND)
    zk.create("/q/f", b"old\n", makepath=True)
    bench.run([ZKCLI, "-server", server.hosts, "setquota", "-B", "30", "/q"])
    bench.path("big").write_text("x" * 40 + "\n")
    mount = new_mount()

    def run(script):
        done = bench.run(["dash", "-c", script], cwd=mount / "q", env={"big": str(bench.path("big"))}, check=False)
        mount.sync()
        return done.returncode, zk.get("/q/f")[0]

    return run


@pytest.mark.parametrize(
    "script",
    ["cp $big t; mv t u; mv u f", "t=$(mktemp f.XXXXXX); cat $big >$t; touch $t; mv $t f", 'busybox sed -i.bak "s/old/$(cat $big)/" f'],
    ids=["two-renames", "touch", "busybox-sed"],
)
def test_refused_save_empties_its_target(run_at_quota, script):
    assert run_at_quota(script) == (0, b"")


def test_killed_writer_stores_a_partial_file(bench, mount, zk):
    zk.create("/f", b"old")
    mount.sync()
    for name, expected in ("f.new", b"old"), ("f", b"half"):
        bench.run(["dash", "-c", f"exec >{name}; printf half; kill -KILL $$"], cwd=mount.path, check=False)
        mount.sync()
        assert zk.get("/f")[0] == expected


def test_mv_between_two_mounts_deletes_the_only_copy(bench, new_mount, zk):
    zk.create("/f", b"value")
    bench.run(["mv", new_mount("one") / "f", new_mount("two") / "f"], check=False)
    wait_for("the znode is gone", lambda: not zk.exists("/f"))


def sends_pages(mount):
    """Whether this kernel's sendfile uses the page cache despite direct I/O, by the manual's test."""
    with open(mount / ".zk/stat", "rb") as file, open(os.memfd_create("out"), "wb") as out:
        try:
            os.sendfile(out.fileno(), file.fileno(), 0, 100)
        except OSError as error:
            assert error.errno == errno.EINVAL
            return True
    return False


@pytest.mark.parametrize("options", [[], ["replace=*"]], ids=["limit", "remedy"])
def test_sendfile_of_an_affected_kernel_continues_in_a_new_version(bench, new_mount, zk, options):
    zk.create("/f", b"a" * 40000)
    here, there = new_mount("here", options=options), new_mount("there")
    with open(here / "f", "rb") as file, open(bench.path("sent"), "wb") as out:
        offset = os.sendfile(out.fileno(), file.fileno(), 0, 8192)
        bench.sh("head -c 20000 /dev/zero | tr '\\0' b >f.new; mv f.new f", cwd=there.path)
        here.sync()
        while count := os.sendfile(out.fileno(), file.fileno(), offset, 40000):
            offset += count
    rest = b"b" * 11808 if sends_pages(here) and not options else b"a" * 31808
    assert bench.path("sent").read_bytes() == b"a" * 8192 + rest


def test_flock_of_a_directory_excludes_no_other_host(bench, new_mount, zk):
    zk.create("/d", None)
    here, there = new_mount("here"), new_mount("there")
    for path, status in ("d", 0), ("d/.zk/lock", 1):
        assert bench.run(["flock", here / path, "flock", "-n", there / path, "true"], check=False).returncode == status
