# SPDX-License-Identifier: Apache-2.0
"""Publishers of this build and of the last release that share a history."""
import os

import pytest

from harness.bench import BIN
from harness.publishing import entries_of, files_of, make, states_of, words_of
from harness.releases import released_program
from harness.waiting import NO_FILE, TIMEOUT, wait_for


@pytest.fixture
def server_kind():
    return "zkserver"


@pytest.fixture
def hosts(new_mount):
    """The zkfsctl and the mount of each host, by name."""
    programs = {"old": released_program("zkfs").parent, "new": BIN}
    return {name: (folder / "zkfsctl", new_mount(name, program=folder / "zkfs", options=["posix"])) for name, folder in programs.items()}


@pytest.mark.parametrize("kind", ["file", "directory"])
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
