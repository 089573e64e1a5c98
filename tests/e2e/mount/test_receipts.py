# SPDX-License-Identifier: Apache-2.0
"""An append whose reply is lost is stored exactly once, although other hosts append the same line."""
import fcntl
import os
import signal
import subprocess
import sys

import pytest
from kazoo.security import make_acl, make_digest_acl

from harness import rawzk
from harness.mounts import Mount
from harness.takeover import PATIENT
from harness.waiting import TIMEOUT, wait_for

APPEND = os.O_WRONLY | os.O_CREAT | os.O_APPEND
RECEIPTS = "/zookeeper/zkfs"
WRITES = rawzk.SET_DATA, rawzk.CREATE2, rawzk.MULTI
REFUSED = "cannot keep receipts"

pytestmark = pytest.mark.own_server  # the tests count, close and delete the receipts of all mounts

either_loss = pytest.mark.parametrize("is_applied", [True, False], ids=["reply-lost", "request-lost"])


def lose_beside(tap, zk, path, is_applied, lines):
    """The mount's next write loses its reply or its request, and another client appends the lines meanwhile."""

    def compete():
        for line in lines:
            zk.set(path, zk.get(path)[0] + line) if zk.exists(path) else zk.create(path, line)

    return tap.lose_answer(*WRITES, before=not is_applied, then=compete)


def append(path, line):
    with open(path, "ab", buffering=0) as log:
        log.write(line)


def receipts(zk):
    return [name for name in zk.get_children(RECEIPTS) if "receipt" in name]


@pytest.mark.apache_ci
@either_loss
@pytest.mark.parametrize("chroot", ["", "/app"])
def test_identical_lines_are_all_stored(new_mount, tap, zk, is_applied, chroot):
    zk.ensure_path(chroot or "/")
    mount = new_mount(hosts=tap.hosts + chroot)
    os.listdir(mount.path)
    for count in 2, 4, 6:  # the first append creates the log
        lost = lose_beside(tap, zk, f"{chroot}/log", is_applied, [b"done\n"])
        append(mount / "log", b"done\n")
        assert lost.wait(TIMEOUT) and zk.get(f"{chroot}/log")[0] == b"done\n" * count
        wait_for("the mount shows the log", lambda: mount.read("log") == b"done\n" * count)
    assert len(receipts(zk)) == 1
    assert not chroot or zk.get_children(chroot) == ["log"]


@either_loss
def test_identical_line_under_a_lock(new_mount, tap, zk, is_applied):
    zk.create("/log")
    mount = new_mount(hosts=tap.hosts, options=PATIENT)
    with open(mount / "log", "ab", buffering=0) as log:
        fcntl.flock(log, fcntl.LOCK_EX)
        log.write(b"done\n")
        lost = lose_beside(tap, zk, "/log", is_applied, [b"done\n"])
    assert lost.wait(TIMEOUT) and zk.get("/log")[0] == b"done\n" * 2


def test_appends_cost_one_receipt_that_ends_with_the_mount(new_mount, tap, zk):
    mount = new_mount(hosts=tap.hosts)
    mount.write("saved", b"value")
    assert tap.receipt_creates == 0
    for name in "a", "b", "a":
        append(mount / name, b"line\n")
    assert tap.receipt_creates == 2  # its parent, and the receipt
    assert os.stat(mount / "b").st_mtime == pytest.approx(zk.exists("/b").mtime / 1000, abs=0.002)
    mount.unmount()
    wait_for("the receipt is gone", lambda: not receipts(zk))


@pytest.mark.apache_ci
@pytest.mark.parametrize("may_create", [True, False])
def test_login_with_few_rights(bench, new_mount, tap, zk, may_create):
    """With the right to create, other clients can only read its receipts. Without it, unique lines are still stored once."""
    zk.create("/log")
    acl = [make_acl("world", "anyone", read=True), make_digest_acl("app", "secret", create=may_create, write=True)]
    zk.create(RECEIPTS, acl=acl)
    bench.path("login").write_text("digest:app:secret\n")
    bench.path("login").chmod(0o600)
    mount = new_mount(hosts=tap.hosts, options=[f"auth_file={bench.path('login')}"])
    append(mount / "log", b"first\n")
    others = [b"mine\n" if may_create else b"a\n", b"b\n"]
    lost = lose_beside(tap, zk, "/log", False, others)
    append(mount / "log", b"mine\n")
    assert lost.wait(TIMEOUT) and zk.get("/log")[0] == b"".join([b"first\n", *others, b"mine\n"])
    assert mount.process.log().count(REFUSED) == (0 if may_create else 1)
    assert "permission denied" not in mount.process.log()
    zk.add_auth("digest", "app:secret")
    schemes = [entry.id.scheme for name in receipts(zk) for entry in zk.get_acls(f"{RECEIPTS}/{name}")[0]]
    assert schemes == ["digest", "world"] * may_create


def test_append_outlasts_the_deletion_of_the_receipts(new_mount, tap, zk):
    mount = new_mount(hosts=tap.hosts)
    append(mount / "log", b"1\n")
    zk.delete(RECEIPTS, recursive=True)
    lost = lose_beside(tap, zk, "/log", False, [b"2\n"])
    append(mount / "log", b"2\n")
    assert lost.wait(TIMEOUT) and zk.get("/log")[0] == b"1\n2\n2\n" and len(receipts(zk)) == 1


def test_receipt_that_denies_the_mount_is_replaced(new_mount, tap, zk):
    """As after a change of password."""
    mount = new_mount(hosts=tap.hosts)
    append(mount / "log", b"1\n")
    (name,) = receipts(zk)
    zk.set_acls(f"{RECEIPTS}/{name}", [make_digest_acl("app", "old", all=True)])
    append(mount / "log", b"2\n")
    lost = lose_beside(tap, zk, "/log", False, [b"3\n"])
    append(mount / "log", b"3\n")
    assert lost.wait(TIMEOUT) and zk.get("/log")[0] == b"1\n2\n3\n3\n"


@pytest.mark.apache
def test_local_session_on_an_apache_follower_appends_without_receipts(bench, new_ensemble):
    ensemble = new_ensemble(["apache", "zkserver", "zkserver"], localSessionsEnabled="true").start()
    assert ensemble.servers[0] in ensemble.followers()
    mount = Mount(bench, ensemble.servers[0].hosts, options=["no_follow_members"]).start()
    for line in b"1\n", b"2\n", b"3\n":
        append(mount / "log", line)
    assert mount.read("log") == b"1\n2\n3\n" and mount.stats()["zkfs_reconnects_total"] == 0
    assert mount.process.log().count("localSessionsUpgradingEnabled") == 1
    assert mount.unmount() == 0


WRITER = """
import ctypes, signal, sys
libc, fd = ctypes.CDLL(None), int(sys.argv[1])
signal.signal(signal.SIGUSR1, lambda *_: None)
print("ready", flush=True)
sys.exit(libc.write(fd, b"line\\n", 5) != 5 if sys.argv[2] == "write" else libc.close(fd))
"""


@pytest.mark.parametrize("server_kind", ["zkserver"])
@pytest.mark.parametrize("sig", [signal.SIGUSR1, signal.SIGKILL], ids=["handled", "fatal"])
@pytest.mark.parametrize("call", ["write", "close"])
def test_signal_in_an_outage_does_not_damage_the_next_line(new_mount, tap, zk, call, sig):
    zk.create("/log")
    mount = new_mount(hosts=tap.hosts, options=PATIENT)
    fd = os.open(mount / "log", APPEND)
    os.write(fd, b"line" * (call == "close"))
    tap.cut()
    wait_for("the mount has noticed", lambda: mount.session()["state"] != "connected")
    with subprocess.Popen([sys.executable, "-c", WRITER, str(fd), call], pass_fds=[fd], stdout=subprocess.PIPE) as child:
        child.stdout.readline()
        wait_for("it waits for the mount", lambda: "request_wait" in open(f"/proc/{child.pid}/wchan").read())
        child.send_signal(sig)
        if sig == signal.SIGUSR1:
            with pytest.raises(subprocess.TimeoutExpired):
                child.wait(1.5)  # a handler interrupts other calls after a second
        tap.mend()
        assert child.wait(TIMEOUT) == (0 if sig == signal.SIGUSR1 else -sig)
    os.write(fd, b"a longer line\n")
    os.close(fd)
    assert zk.get("/log")[0] == (b"line\n" if call == "write" else b"line") + b"a longer line\n"
