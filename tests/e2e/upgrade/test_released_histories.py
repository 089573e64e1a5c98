# SPDX-License-Identifier: Apache-2.0
"""Publishers of this build and of an earlier release that share a history."""
import os

import pytest

from harness.bench import BIN
from harness.ctl import ZKFSCTL
from harness.publishing import entries_of, files_of, make, states_of, words_of
from harness.releases import program_of, releases_since
from harness.waiting import NO_FILE, TIMEOUT, wait_for

FILE_RELEASES, DIRECTORY_RELEASES = releases_since("15d04835"), releases_since("7151c79f")


@pytest.fixture
def server_kind():
    return "zkserver"


@pytest.fixture
def hosts(release, new_mount):
    """The zkfsctl and the mount of each host, by name."""
    programs = {"old": program_of(release, "zkfs").parent, "new": BIN}
    return {name: (folder / "zkfsctl", new_mount(name, program=folder / "zkfs", options=["posix"])) for name, folder in programs.items()}


@pytest.mark.parametrize(
    "release, kind", [*((release, "file") for release in FILE_RELEASES), *((release, "directory") for release in DIRECTORY_RELEASES)]
)
def test_each_release_continues_the_history_of_the_other(bench, hosts, zk, kind):
    def publish(host, value, status):
        program, mount = hosts[host]
        source = make(bench, value, {"main": value.encode()})
        words = words_of(mount, source if kind == "directory" else source / "main", group=True)
        done = bench.run([program, *words, "--hosts", 1, "--timeout", TIMEOUT], check=False)
        assert done.returncode == status and (status or done.stderr == ""), done.stderr

    def value_of(path):
        return files_of(zk, path)["main"] if kind == "directory" else zk.get(path)[0]

    program, mount = hosts["old"]
    words = [mount / "conf", "--to", "installed", "--group", mount / "rollout", "--settle", 0, "--check", '! grep -Rq bad "$ZKFS_FILE"']
    follower = bench.spawn([program, "follow", *words, "--", "true"], "follower", ours=True)
    for _, other in hosts.values():
        wait_for("the follower has joined", lambda: os.listdir(other / "rollout/hosts"), ignoring=NO_FILE)
    for good, bad in ("old", "new"), ("new", "old"):
        publish(good, f"good by {good}", 0)
        publish(bad, f"bad by {bad}", 1)
        assert value_of("/conf") == f"good by {good}".encode()
    follower.terminate()
    assert states_of(zk) == ["applied", "failed", "restored"] * 2
    saved = [value_of(f"/history/{entry[0]}").decode() for entry in entries_of(zk)]
    assert saved == ["good by old", "bad by new", "good by old", "good by new", "bad by old", "good by new"]


@pytest.mark.parametrize("release", FILE_RELEASES)
def test_released_publisher_continues_after_a_skipped_number(bench, hosts, zk):
    for host, value in ("old", "a"), ("new", "b"), ("old", "c"):
        program, mount = hosts[host]
        bench.run([program, *words_of(mount)], stdin=value)
        zk.ensure_path("/history/2/notes")
    assert [(entry[0], zk.get(f"/history/{entry[0]}")[0]) for entry in entries_of(zk)] == [("1", b"a"), ("3", b"b"), ("4", b"c")]


@pytest.mark.parametrize("release", ["7151c79f"])
def test_preview_says_that_a_released_daemon_hides_its_modes(bench, hosts):
    source = make(bench, "source", {"key": b"1"})
    said = {name: bench.run([ZKFSCTL, "publish", source, mount / "conf", "--dry-run"]).stderr for name, (_, mount) in hosts.items()}
    assert "cannot tell" in said["old"] and said["new"] == ""
