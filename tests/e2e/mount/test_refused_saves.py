# SPDX-License-Identifier: Apache-2.0
"""A save that the ensemble would refuse fails at open or write, because shells and some tools ignore the result of close."""
import errno
import os
import signal

import pytest
from kazoo.security import OPEN_ACL_UNSAFE, make_acl

from harness import rawzk
from harness.bench import DROPPED_SAVE, QUOTA_LINE, ZKCLI
from harness.ensemble import freeze
from harness.files import fails_with
from harness.servers import NEVER_MS
from harness.takeover import PATIENT, replace
from harness.timeouts import LONG_SESSION, SHORT_TIMEOUT
from harness.waiting import wait_for

pytestmark = pytest.mark.own_server(enforceQuota="true", maxSessionTimeout=NEVER_MS)

LARGE = "x" * 40
SAVES = [f"echo {LARGE} >q/f", f"echo {LARGE} >>q/f", f"echo {LARGE} >q/new", f"/bin/echo {LARGE} >q/f", f"echo {LARGE} | cat >q/f"]
WITHOUT_WRITE = [make_acl("world", "anyone", read=True, admin=True)]


@pytest.fixture(autouse=True)
def tree(bench, zk):
    bench.expect_log(QUOTA_LINE, DROPPED_SAVE)
    zk.create("/q/f", b"old\n", makepath=True)


@pytest.fixture
def set_quota(bench, server):
    return lambda *limit: bench.run([ZKCLI, "-server", server.hosts, "setquota", *limit, "/q"])


def assert_unchanged(mount, zk):
    mount.sync()
    assert (zk.get("/q/f")[0], zk.get_children("/q")) == (b"old\n", ["f"])


def assert_fails(bench, mount, command):
    for shell in "bash", "dash":
        assert bench.run([shell, "-c", command], cwd=mount.path, check=False).returncode != 0, f"{shell}: {command}"


@pytest.mark.settings
@pytest.mark.apache_ci
def test_hard_quota_fails_the_command(bench, mount, zk, set_quota):
    """The mount has already learned that no quota applies."""
    mount.write("q/f", b"old\n")
    set_quota("-B", "30")
    mount.sync()
    for command in SAVES:
        assert_fails(bench, mount, command)
        assert_unchanged(mount, zk)
    bench.sh("echo fits >q/f", cwd=mount.path)
    assert zk.get("/q/f")[0] == b"fits\n"


@pytest.mark.old_kernel
def test_full_count_fails_a_new_file_and_no_rewrite(bench, mount, zk, set_quota):
    set_quota("-N", "2")
    for command in "echo x >q/new", ": >q/new", "touch q/new":
        assert_fails(bench, mount, command)
    bench.sh("echo old >q/f", cwd=mount.path)
    assert_unchanged(mount, zk)


@pytest.mark.parametrize("chroot", ["/q", "/q/d"])
def test_quota_above_the_mounted_subtree_fails_the_command(bench, server, new_mount, zk, set_quota, chroot):
    zk.create("/q/d/f", b"old\n", makepath=True)
    mount = new_mount(hosts=server.hosts + chroot)
    mount.write("f", b"old\n")
    set_quota("-B", "30")
    mount.sync()
    assert_fails(bench, mount, f"echo {LARGE} >f")
    assert zk.get(f"{chroot}/f")[0] == b"old\n"


@pytest.mark.old_kernel
def test_write_that_outgrows_the_quota_fails_and_stores_nothing(mount, zk, set_quota):
    set_quota("-B", "30")
    fd = os.open(mount / "q/f", os.O_WRONLY | os.O_TRUNC)
    os.write(fd, b"fits")
    fails_with(errno.EDQUOT, os.write, fd, LARGE.encode())
    fails_with(errno.EDQUOT, os.close, fd)
    assert_unchanged(mount, zk)


def test_refused_append_loses_only_its_own_bytes(mount, zk, set_quota):
    set_quota("-B", "30")
    with open(mount / "q/f", "ab", buffering=0) as log:
        log.write(b"a\n")
        fails_with(errno.EDQUOT, log.write, LARGE.encode())
        log.write(b"b\n")
    assert zk.get("/q/f")[0] == b"old\na\nb\n"


def test_refused_line_ends_a_script_before_its_rename(bench, mount, zk, set_quota):
    set_quota("-B", "30")
    mount.sync()
    assert_fails(bench, mount, f"set -e; echo first >q/u; echo {LARGE} >>q/u; echo last >>q/u; mv q/u q/f")
    assert zk.get("/q/f")[0] == b"old\n"


@pytest.mark.long("it needs uutils")
def test_mv_of_uutils_keeps_the_source_of_a_refused_save(bench, mount, zk, set_quota):
    set_quota("-B", "30")
    mount.sync()
    source = bench.path("source")
    source.write_text(LARGE)
    assert_fails(bench, mount, f"/usr/lib/cargo/bin/coreutils/mv {source} q/f; test $? != 1")
    assert (source.read_text(), zk.get("/q/f")[0]) == (LARGE, b"old\n")


@pytest.mark.own_server(enforceQuota="false")
def test_quota_that_the_server_does_not_enforce_refuses_nothing(bench, mount, zk, set_quota):
    bench.expect_log("quota")
    set_quota("-B", "30")
    for command in SAVES:
        bench.sh(command, cwd=mount.path)
    assert zk.get("/q/f")[0] == zk.get("/q/new")[0] == f"{LARGE}\n".encode()


@pytest.mark.settings
@pytest.mark.apache_ci
@pytest.mark.parametrize("command", SAVES)
def test_changed_acl_fails_the_command(bench, mount, zk, command):
    """No watch reports an ACL, so the mount has the old one in its cache."""
    bench.sh("ls -l q; cat q/f", cwd=mount.path)
    for path in "/q", "/q/f":
        zk.set_acls(path, WITHOUT_WRITE)
    assert_fails(bench, mount, command)
    assert_unchanged(mount, zk)
    for path in "/q", "/q/f":
        zk.set_acls(path, OPEN_ACL_UNSAFE)
    bench.sh(command, cwd=mount.path)


def test_acl_for_another_address_fails_the_command(bench, mount, zk):
    """The mount does not know the address under which the server sees it."""
    zk.set_acls("/q/f", [*WITHOUT_WRITE, make_acl("ip", "192.0.2.1", all=True)])
    assert_fails(bench, mount, "echo new >q/f")
    assert_unchanged(mount, zk)


@pytest.mark.parametrize("command", SAVES[:3])
def test_silent_server_fails_the_command(bench, tap, new_mount, zk, command):
    mount = new_mount(hosts=tap.hosts, options=[LONG_SESSION, SHORT_TIMEOUT])
    bench.sh("ls q; cat q/f; ! test -e q/new", cwd=mount.path)
    mount.sync()
    tap.hold()
    assert bench.run(["dash", "-c", command], cwd=mount.path, check=False).returncode != 0
    tap.release()
    assert_unchanged(mount, zk)


def test_follower_that_has_lost_its_leader_fails_the_command(bench, new_ensemble, new_mount, server_kind):
    """The follower does not notice within the test, and goes on serving reads."""
    ensemble = new_ensemble([server_kind] * 3, syncLimit=10_000, maxSessionTimeout=NEVER_MS).start()
    follower, other = ensemble.followers()
    silent = [ensemble.leader(), other]
    mount = new_mount(hosts=follower.hosts, options=[LONG_SESSION, SHORT_TIMEOUT, "no_follow_members"])
    mount.write("f", b"old\n")
    freeze(*silent)
    try:
        assert bench.run(["dash", "-c", "echo new >>f"], cwd=mount.path, check=False).returncode != 0
    finally:
        for server in silent:
            server.process.signal(signal.SIGCONT)


def test_open_log_does_not_wait_for_a_silent_server(tap, new_mount, zk):
    mount = new_mount(hosts=tap.hosts, options=PATIENT)
    with open(mount / "q/f", "ab", buffering=0) as log:
        log.write(b"a\n")
        tap.hold()
        log.write(b"b\n")
        tap.release()
    assert zk.get("/q/f")[0] == b"old\na\nb\n"


@pytest.mark.old_kernel
def test_signal_does_not_interrupt_the_check_of_a_write(bench, tap, new_mount, zk):
    """A shell leaves out the bytes of a write that fails with EINTR."""
    mount = new_mount(hosts=tap.hosts, options=PATIENT)
    writer = bench.spawn(["bash", "-c", "trap : USR1; exec 3>>q/f; kill -STOP $$; echo new >&3"], "writer", cwd=mount.path)
    wait_for("the file is open", writer.stands_still)
    mount.sync()
    tap.forget()
    tap.hold()
    writer.signal(signal.SIGCONT)
    wait_for("the mount asks", lambda: any(asked.op == rawzk.GET_ACL for asked in tap.asked))
    writer.signal(signal.SIGUSR1)
    tap.release()
    assert writer.wait() == 0
    assert zk.get("/q/f")[0] == b"old\nnew\n"


@pytest.mark.parametrize("interruption", ["reload", "cut"])
def test_quota_is_noticed_after_an_interruption(bench, tap, new_mount, zk, set_quota, interruption):
    mount = new_mount(hosts=tap.hosts, options=PATIENT)
    mount.write("q/f", b"old\n")
    if interruption == "reload":
        replace(mount, "reload")
        set_quota("-B", "30")
    else:
        tap.cut()
        set_quota("-B", "30")
        tap.mend()
        mount.sync()
    assert_fails(bench, mount, SAVES[0])
    assert_unchanged(mount, zk)
