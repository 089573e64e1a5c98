# SPDX-License-Identifier: Apache-2.0
"""Documented behaviour of zkfsctl that can do harm in a careless set-up. Each test asserts the result of which the manual warns."""
import pytest

from harness.ctl import await_log
from harness.publishing import start_followers, words_of

pytestmark = pytest.mark.long("documented limits")


@pytest.fixture
def server_kind():
    return "zkserver"


def test_repeated_publish_restores_a_deleted_value(ctl, mount, zk):
    assert ctl.run(*words_of(mount), stdin="withdrawn").returncode == 0
    start_followers(ctl, mount, "a")
    (mount / "conf").unlink()
    for left in b"bad", b"withdrawn":
        assert ctl.run(*words_of(mount, group=True), stdin="bad").returncode == 1
        assert zk.get("/conf")[0] == left


def test_follower_ignores_the_value_of_a_file_that_has_had_an_instance(ctl, new_mount, zk):
    zk.create("/web", b"")
    mount = new_mount()
    ctl.start("follow", mount / "web", "--render", 'echo list; find "$ZKFS_SOURCE" -type f -exec cat {} +', "--to", "copy")
    ctl.await_lines("copy", ["list"])
    zk.create("/web/first", b"first\n", ephemeral=True)
    ctl.await_lines("copy", ["list", "first"])
    zk.set("/web", b"value\n")
    zk.delete("/web/first")
    ctl.await_lines("copy", ["list"])


def test_rollback_by_a_signal_leaves_a_service_down(bench, ctl, mount):
    mount.write("conf", b"good")
    bench.path("conf").write_text("good")
    script = "trap 'grep -q good conf || exit 3' HUP; echo up; while :; do sleep 0.05; done"
    service = bench.spawn(["sh", "-c", script], "service")
    await_log(service, "up")
    verify = f"grep -q good || {{ while kill -0 {service.pid}; do sleep 0.05; done; false; }}"
    follower = ctl.start("follow", mount / "conf", "--to", "conf", "--settle", 0, "--verify", verify, "--", "kill", "-HUP", service.pid)
    mount.write("conf", b"bad")
    assert service.wait() == 3
    ctl.await_lines("conf", ["good"])
    await_log(follower, f"({service.pid}): No such process")
