# SPDX-License-Identifier: Apache-2.0
"""zkfsctl follow with a directory whose ACLs or files it cannot read."""
import os
import signal

import pytest
from kazoo.security import OPEN_ACL_UNSAFE, make_acl, make_digest_acl

from harness import rawzk
from harness.ctl import await_log
from harness.files import mode
from harness.waiting import wait_for

FAST = ["--debounce", 0, "--settle", 0]
PRIVATE = [make_acl("ip", "127.0.0.1", all=True)]


def create_source(zk, count=1, acl=None):
    zk.create("/conf", None)
    for n in range(count):
        zk.create(f"/conf/f{n}", b"0", acl=acl)


@pytest.mark.slow
def test_outage_does_not_make_the_installed_copy_private(bench, tap, ctl, new_mount, zk):
    create_source(zk)
    mount = new_mount(hosts=tap.hosts, options=["timeout=1"])
    follower = ctl.start("follow", mount / "conf", "--to", "etc", *FAST, "--", "sh", "-c", "echo >>reloads")
    await_log(follower, "applied")
    tap.cut()
    follower.popen.send_signal(signal.SIGHUP)
    await_log(follower, "cannot confirm")
    tap.forget()
    tap.mend()
    wait_for("it has read the ACLs again", lambda: (rawzk.GET_ACL, "/conf/f0") in tap.asked)
    zk.set("/conf/f0", b"1")
    await_log(follower, "applied", 2)
    ctl.await_lines("etc/f0", ["1"])
    assert [mode(bench.path(name).resolve()) for name in ("etc", "etc/f0")] == ["drwxr-xr-x", "-rw-r--r--"]
    assert len(ctl.lines("reloads")) == 2


def test_acls_are_read_without_threads_and_for_private_files_too(bench, tap, ctl, new_mount, zk):
    """A follower may share a limit on tasks with its service, or run under a seccomp filter that forbids threads."""

    def asked():
        return {path for kind, path in tap.asked if kind == rawzk.GET_ACL and path.startswith("/conf")}

    create_source(zk, 40)
    zk.set_acls("/conf/f7", PRIVATE)
    mount = new_mount(hosts=tap.hosts)
    follower = ctl.start("follow", mount / "conf", "--to", "etc", *FAST, "--", "true")
    await_log(follower, "applied")
    assert [mode(bench.path(f"etc/f{n}")) for n in (6, 7)] == ["-rw-r--r--", "-rw-------"]
    tap.forget()
    tap.hold()
    follower.popen.send_signal(signal.SIGHUP)
    wait_for("a request is in flight", asked)
    assert os.listdir(f"/proc/{follower.pid}/task") == [str(follower.pid)]
    tap.release()
    wait_for("every ACL has been read", lambda: len(asked()) == 41)


@pytest.mark.slow
def requests_of(mount):
    return sum(count for name, count in mount.stats().items() if name.startswith("zkfs_zookeeper_requests_total"))


@pytest.mark.parametrize("server_kind", ["zkserver"])
@pytest.mark.parametrize("refusal", [[], ["-e", "inject=syncfs:error=EIO"]], ids=["", "syncfs fails"])
def test_one_changed_private_file_costs_few_requests_and_syncs(bench, ctl, new_mount, zk, refusal):
    create_source(zk, 120, PRIVATE)
    mount = new_mount(options=["recheck_time=0"])
    strace = ["strace", "-D", "-o", "trace", "-e", "trace=/sync", "-E", "LSAN_OPTIONS=detect_leaks=0", *refusal]
    follower = ctl.start("follow", mount / "conf", "--to", "etc", *FAST, "--", "true", prefix=strace)
    await_log(follower, "applied")
    requests, syncs = requests_of(mount), len(ctl.lines("trace"))
    zk.set("/conf/f1", b"1")
    await_log(follower, "applied", 2)
    assert [ctl.lines(f"etc/f{n}") for n in (1, 119)] == [["1"], ["0"]]
    assert requests_of(mount) - requests < 10
    calls = [line.split("(")[0] for line in ctl.lines("trace")[syncs:] if "sync" in line]
    assert calls == ["syncfs"] + ["fsync"] * (121 if refusal else 1)


def test_acl_that_could_change_a_mode_is_read_for_each_version(bench, ctl, new_mount, zk):
    """No watch reports an ACL. Here one is narrowed, and another is widened together with its installed copy."""
    create_source(zk, 3)
    zk.set_acls("/conf/f2", PRIVATE)
    follower = ctl.start("follow", new_mount(options=["recheck_time=0"]) / "conf", "--to", "etc", *FAST, "--", "true")
    await_log(follower, "applied")
    zk.set_acls("/conf/f1", PRIVATE)
    zk.set_acls("/conf/f2", OPEN_ACL_UNSAFE)
    bench.path("etc/f2").chmod(0o644)
    zk.set("/conf/f0", b"1")
    ctl.await_lines("etc/f0", ["1"])
    assert [mode(bench.path(f"etc/f{n}")) for n in (1, 2)] == ["-rw-------", "-rw-r--r--"]


def test_unreadable_file_is_named_by_the_follower_and_by_wait(bench, ctl, mount, zk):
    bench.expect_log("/conf/key")
    create_source(zk)
    zk.create("/conf/key", b"secret", acl=[make_digest_acl("ann", "secret", all=True)])
    follower = ctl.start("follow", mount / "conf", "--to", "etc", "--group", mount / "rollout", "--name", "h", *FAST)
    await_log(follower, f"cannot read {mount / 'conf/key'}: ")
    zk.create("/readable", b"1")
    words = ["wait", mount / "readable", "--group", mount / "rollout", "--timeout", "1h"]
    script = ctl.start(*words)
    report = f"cannot read the source: Permission denied for {mount / 'conf/key'}"
    await_log(script, f"still waiting for the host h, whose last report is: {report}")
    assert script.terminate() == 128 + signal.SIGTERM
