# SPDX-License-Identifier: Apache-2.0
"""The notifiers' own descriptor tables, and their couriers. tests/e2e/guest has the hangs that they prevent."""
import contextlib
import os
import re
import signal
from pathlib import Path

import pytest

from harness.mounts import helper_of
from harness.settings import ConfinedMount
from harness.waiting import NO_FILE, wait_for

pytestmark = [pytest.mark.threads, pytest.mark.parametrize("server_kind", ["zkserver"])]


def notify(mount, zk):
    """Makes the daemon invalidate a name that the kernel has cached."""
    zk.create("/f", b"1")
    mount.announces("f")
    zk.delete("/f")
    mount.sync()
    assert not (mount / "f").exists()


def couriers(mount):
    return [thread for thread in mount.process.threads() if (thread / "comm").read_text() == "zkfs-courier\n"]


def descriptors(thread):
    return sorted(re.sub(r"^socket:.*", "socket", os.readlink(fd)) for fd in (thread / "fd").iterdir())


def separate_tables(mount):
    """The daemon's own table has an eventfd."""
    tables = [descriptors(thread) for thread in mount.process.threads()]
    return [table for table in tables if "anon_inode:[eventfd]" not in table]


def switches_of_couriers(mount):
    """Counts the voluntary and the involuntary switches."""
    texts = [(thread / "status").read_text() for thread in couriers(mount)]
    return sum(int(count) for text in texts for count in re.findall(r"voluntary_ctxt_switches:\s*(\d+)", text))


def test_a_notifier_holds_only_the_device_the_journal_and_a_socket(mount, zk):
    notify(mount, zk)
    tables = wait_for("a separate table", lambda: separate_tables(mount), ignoring=NO_FILE)
    assert all(table == ["/dev/fuse", "/memfd:zkfs-state (deleted)", "socket"] for table in tables), tables


def access_modes_of_devices(thread):
    numbers = [fd.name for fd in (thread / "fd").iterdir() if os.readlink(fd) == "/dev/fuse"]
    texts = [(thread / "fdinfo" / number).read_text() for number in numbers]
    return [int(re.search(r"flags:\s*(\d+)", text)[1], 8) & os.O_ACCMODE for text in texts]


def test_a_notifier_holds_a_clone_instead_of_the_device(mount, zk):
    """The daemon opens the original for reading and writing, and a clone only for writing."""

    def isolated():
        return [thread for thread in mount.process.threads() if len(descriptors(thread)) == 3]

    notify(mount, zk)
    for notifier in wait_for("a separate table", isolated, ignoring=NO_FILE):
        assert access_modes_of_devices(notifier) == [os.O_WRONLY]


def test_the_daemon_keeps_no_clone_of_the_device(mount, zk):
    main_thread = Path(f"/proc/{mount.daemon_pid()}")

    def devices():
        return descriptors(main_thread).count("/dev/fuse")

    notify(mount, zk)
    wait_for("a courier", lambda: couriers(mount), ignoring=NO_FILE)
    wait_for("only the original is open", lambda: devices() == 1, ignoring=NO_FILE)


def free_stack_bytes(thread):
    """Returns None while the thread is running, because the kernel then does not show its stack pointer."""
    words = (thread / "syscall").read_text().split()
    if words == ["running"]:
        return None
    pointer = int(words[-2], 16)
    starts = [int(line.partition("-")[0], 16) for line in (thread / "maps").read_text().splitlines()]
    return pointer - max(start for start in starts if start <= pointer)


def test_a_courier_takes_little_address_space(mount, zk):
    notify(mount, zk)
    courier = wait_for("a courier", lambda: couriers(mount), ignoring=NO_FILE)[0]
    assert wait_for("it sleeps", lambda: free_stack_bytes(courier)) < 1 << 20


@pytest.mark.parametrize("change", ["delete", "grow"])
def test_invalidations_and_events_need_no_thread_switch(new_mount, zk, change):
    """Until the invalidations have been sent, a deleted name is still visible, and sendfile can stop at the old size."""
    names = [f"f{number}" for number in range(100)]
    for name in names:
        zk.create(f"/{name}", b"x")
    mount = new_mount()
    watcher = mount.watch("", events=["delete", "modify"])
    with contextlib.ExitStack() as stack:
        for name in names:
            stack.enter_context(open(mount / name, "rb"))
        mount.sync()
        before = switches_of_couriers(mount)
        with zk.transaction() as burst:
            for name in names:
                if change == "delete":
                    burst.delete(f"/{name}")
                else:
                    burst.set_data(f"/{name}", b"longer")
        for name in names:
            watcher.wait(name, "DELETE" if change == "delete" else "MODIFY")
        after = wait_for("a courier has started", lambda: switches_of_couriers(mount), ignoring=NO_FILE)
    assert after - before < len(names) / 4


def test_events_continue_when_the_notifiers_have_the_socket_of_a_dead_helper(bench, new_mount, zk):
    bench.expect_log(r" WARN +notify the event helper exited")
    zk.create("/d", None)
    mount = new_mount()
    notify(mount, zk)
    watcher = mount.watch("d", events=["create"])
    os.kill(helper_of(mount), signal.SIGKILL)
    for number in range(20):
        zk.create(f"/d/f{number}", b"x")
        watcher.wait(f"d/f{number}", "CREATE")
    assert mount.process.log().count("exited; restarting it") == 1


def test_the_trace_shows_notifications(new_mount, zk):
    mount = new_mount(arguments=["-d"])
    notify(mount, zk)
    assert "NOTIFY: code=3" in mount.process.log()  # FUSE_NOTIFY_INVAL_ENTRY


def test_a_daemon_that_cannot_clone_the_device_still_notifies(bench, new_mount, zk):
    """Only the test's own mount namespace has the replaced device, and only until the notification has been sent."""
    mount = new_mount()
    bench.run(["mount", "--bind", "/dev/null", "/dev/fuse"])
    try:
        notify(mount, zk)
    finally:
        bench.run(["umount", "/dev/fuse"])
    assert "its own clone of /dev/fuse" in mount.process.log()


def count_tasks(uid):
    count = 0
    for status in Path("/proc").glob("[0-9]*/status"):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            text = status.read_text()
            if f"\nUid:\t{uid}\t" in text:
                count += int(re.search(r"Threads:\s*(\d+)", text)[1])
    return count


@contextlib.contextmanager
def task_limit(bench, mount, uid, limit):
    """The limit ends before the daemon does, because LeakSanitizer needs a task."""
    prlimit = ["setpriv", f"--reuid={uid}", f"--regid={uid}", "--clear-groups", "prlimit", f"--pid={mount.daemon_pid()}"]
    bench.run([*prlimit, f"--nproc={limit}:"], cwd="/")
    yield
    bench.run([*prlimit, f"--nproc={limit + 100}:"], cwd="/")


@pytest.fixture
def uid():
    """A user whom no other test has, because RLIMIT_NPROC counts all tasks of a user."""
    return 1_000_000 + os.getpid()


@pytest.fixture
def mount_as_user(bench, server, new_mount, mounts, uid):
    """Returns a function that mounts the server under these names. new_mount closes the mount."""

    def start(*names):
        hosts = ",".join(f"{name}:{server.port}" for name in names)
        mount = ConfinedMount("user", bench, hosts, "mnt", ["no_follow_members"], env={"ZKFS_TEST_UID": str(uid)})
        os.chown(mount.path, uid, uid)
        mounts.append(mount)
        mount.start().sync()
        # The mount answers as soon as one worker runs. The main thread polls only after it has started the last one.
        wait_for("all workers have started", lambda: "poll" in Path(f"/proc/{mount.daemon_pid()}/wchan").read_text())
        return mount

    return start


@pytest.mark.parametrize(
    "names, needed, extra",
    [(["localhost"], 1, 0), (["localhost"], 1, 1), (["localhost", "127.0.0.1"], 2, 0), (["127.0.0.1"], 0, 1)],
)
def test_couriers_take_only_the_tasks_that_a_reconnect_does_not_need(bench, mount_as_user, uid, zk, names, needed, extra):
    mount = mount_as_user(*names)
    limit = count_tasks(uid) + needed + extra
    with task_limit(bench, mount, uid, limit):
        notify(mount, zk)
        wait_for("a reconnect has its tasks", lambda: limit - count_tasks(uid) >= needed)
        if extra:
            wait_for("a courier", lambda: couriers(mount), ignoring=NO_FILE)


@pytest.mark.slow
def test_a_courier_starts_once_a_shortage_of_tasks_is_over(bench, mount_as_user, uid, zk):
    mount = mount_as_user("localhost")

    def after_a_notification(condition):
        notify(mount, zk)
        return condition()

    def have_both_notifiers_failed():
        return mount.process.log().count("no room for a courier") == 2

    with task_limit(bench, mount, uid, 1):
        wait_for("both notifiers lack a task", lambda: after_a_notification(have_both_notifiers_failed))
    wait_for("a courier", lambda: after_a_notification(lambda: couriers(mount)), ignoring=NO_FILE, pause=0.1)
