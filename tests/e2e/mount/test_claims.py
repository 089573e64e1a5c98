# SPDX-License-Identifier: Apache-2.0
"""What a program sees after it has locked with mkdir or O_EXCL, and what such a lock must not change for other programs."""
import contextlib
import ctypes
import errno
import os

import pytest

from harness import rawzk
from harness.bench import BROKEN_LINE
from harness.stops import CREATES, Call, Stop, stop_at, take_lock_after
from harness.waiting import wait_for

pytestmark = [pytest.mark.old_kernel, pytest.mark.parametrize("server_kind", ["zkserver"])]
IN_MODIFY = 2


@pytest.fixture(params=["mkdir", "O_EXCL"])
def take(request, new_mount):
    """A file stays open, because its close sends a request, which would wait behind those that the tap holds."""
    with contextlib.ExitStack() as files:

        def open_exclusively(path):
            files.callback(os.close, os.open(path, os.O_CREAT | os.O_EXCL | os.O_WRONLY))

        yield os.mkdir if request.param == "mkdir" else open_exclusively


def let_the_kernel_cache(mount, *names):
    """The first look sets the watches, and the kernel keeps the reply to a later look."""
    for _ in range(2):
        for name in names:
            (mount / name).exists()
        mount.sync()


@pytest.mark.watches
@pytest.mark.settings("host", "pid-namespace", "page_cache")
def test_holder_of_a_claim_sees_the_last_holders_changes(tap, new_mount, zk, take):
    """The setting "user" is left out, because with allow_other the open itself would wait behind the held request."""
    for path in "/d/log", "/d/job", "/e/other":
        zk.create(path, b"line\n", makepath=True)
    mount = new_mount(hosts=tap.hosts)
    names = "d/job", "d/done", "e/done"
    let_the_kernel_cache(mount, "d/log", *names)

    def change():
        zk.set("/d/log", b"line\nline\n")
        zk.delete("/d/job")
        zk.create("/d/done", b"x")
        zk.create("/e/done", b"x")

    looks = [lambda: (mount / "d/log").stat().st_size, *((mount / name).exists for name in names)]
    assert take_lock_after(tap, mount, take, change, looks) == [10, False, True, True]


def test_watch_on_a_replaced_file_fails_once_after_a_mkdir(tap, new_mount, zk):
    """A documented limit: the kernel checks the permissions of the deleted file, and does not repeat this call after ESTALE."""
    zk.create("/d/f", b"old", makepath=True)
    mount = new_mount(hosts=tap.hosts, options=["allow_other"])
    let_the_kernel_cache(mount, "d/f")
    libc = ctypes.CDLL(None, use_errno=True)

    def replace():
        change = zk.transaction()
        change.delete("/d/f")
        change.create("/d/f", b"new")
        change.commit()

    def add_watch():
        with open(libc.inotify_init1(0)) as inotify:
            return ctypes.get_errno() if libc.inotify_add_watch(inotify.fileno(), bytes(mount / "d/f"), IN_MODIFY) < 0 else 0

    assert take_lock_after(tap, mount, os.mkdir, replace, [add_watch]) == [errno.ESTALE]
    mount.sync()
    assert add_watch() == 0


def test_a_first_look_finds_a_new_file_before_its_event_has_arrived(tap, new_mount, zk):
    zk.create("/d/other", b"x", makepath=True)
    mount = new_mount(hosts=tap.hosts)
    os.listdir(mount / "d")
    let_the_kernel_cache(mount, "d/other")
    tap.hold()
    zk.create("/d/new", b"x")
    look = Call((mount / "d/new").exists)
    look.waits()
    tap.release()
    assert look.result()


@pytest.mark.parametrize("options", [[], ["negative_timeout=0"]])
def test_a_repeated_look_for_a_missing_name_sends_no_request(tap, new_mount, zk, options):
    zk.create("/d/other", b"x", makepath=True)
    mount = new_mount(hosts=tap.hosts, options=options)
    os.listdir(mount / "d")
    let_the_kernel_cache(mount, "d/flag")
    tap.forget()
    assert not (mount / "d/flag").exists()
    assert "/d/flag" not in [asked.path for asked in tap.asked]


@pytest.mark.parametrize("options, error", [([], errno.ENOENT), (["offline=error"], errno.ETIMEDOUT)])
def test_a_look_that_loses_its_connection_believes_the_listing(bench, tap, new_mount, zk, options, error):
    bench.expect_log(BROKEN_LINE)
    zk.create("/d/other", b"x", makepath=True)
    mount = new_mount(hosts=tap.hosts, options=["timeout=2", *options])
    os.listdir(mount / "d")
    let_the_kernel_cache(mount, "d/other")
    tap.hold()
    look = Call(os.stat, mount / "d/flag")
    assert look.waits()
    tap.cut()
    with pytest.raises(OSError) as failure:
        look.result()
    tap.release()
    tap.mend()
    assert failure.value.errno == error


def test_a_look_for_a_missing_name_hides_no_rename(new_mount, zk):
    zk.create("/d/next", b"x", makepath=True)
    here, there = new_mount("here"), new_mount("there")
    watcher = there.watch("d", events=["moved_from", "moved_to", "create", "delete"])
    let_the_kernel_cache(there, "d/stop", "d/ready")
    os.rename(here / "d/next", here / "d/ready")
    watcher.wait("d/ready", "MOVED_TO")


def await_request(mount, op, call):
    """Starts the call, and returns it once the mount has sent a request of this kind."""
    name = f'zkfs_zookeeper_requests_total{{op="{op}"}}'
    before = mount.stats()[name]
    started = call()
    wait_for(f"the mount sends {op}", lambda: mount.stats()[name] > before)
    return started


@pytest.mark.parametrize("mode", ["page_cache", "direct_io"])
def test_own_save_is_read_beside_an_unrelated_mkdir(tap, new_mount, zk, mode):
    """The mkdir returns while the read waits for the saved file's attributes. An invalidation would make the kernel discard them."""
    zk.create("/d/f", b"old", makepath=True)
    zk.create("/other/f", b"x", makepath=True)
    tap.piece_bytes = 8
    mount = new_mount(hosts=tap.hosts, options=[mode])
    let_the_kernel_cache(mount, "d/f", "other/f")
    lookup, save, create = Stop("/other/new"), Stop("/d/f", rawzk.SET_DATA), Stop("/other/new", *CREATES)
    stops = [lookup, save, create, Stop("/d/f")]
    with open(mount / "d/f", "rb", buffering=0) as reader:
        assert reader.read() == b"old"
        writer = os.open(mount / "d/f", os.O_WRONLY | os.O_TRUNC)
        os.write(writer, b"new and longer")
        stop_at(tap, *stops)
        try:
            mkdir = Call(os.mkdir, mount / "other/new")
            lookup.wait()
            close = await_request(mount, "set", lambda: Call(os.close, writer))
            await_request(mount, "create", lookup.release)
            save.release()
            close.result()
            read = Call(os.pread, reader.fileno(), 99, 0)
            read.waits()
            create.release()
            mkdir.result()
        finally:
            for stop in stops:
                stop.release()
        assert read.result() == b"new and longer"


def test_a_file_that_was_replaced_earlier_keeps_its_attributes(tap, new_mount, zk):
    """The mount learns of the deletion and the creation at once. A GETATTR of the old file would fail with ESTALE."""
    zk.create("/d/f", b"old", makepath=True)
    mount = new_mount(hosts=tap.hosts, options=["posix"])
    assert mount.read("d/f") == b"old"
    os.listdir(mount / "d")
    let_the_kernel_cache(mount, "d/f")
    held = os.open(mount / "d/f", os.O_PATH)
    try:
        os.fstat(held)
        with zk.transaction() as replacement:
            replacement.delete("/d/f")
            replacement.create("/d/f", b"newer")
        mount.sync()
        assert os.fstat(held).st_size == 3
        (mount / "elsewhere").mkdir()
        assert os.fstat(held).st_size == 3
    finally:
        os.close(held)


@pytest.mark.parametrize("new", [b"n" * 100, b"n" * 30000], ids=["shorter", "longer"])
def test_a_cached_reader_gets_a_size_and_bytes_of_one_version(tap, new_mount, zk, new):
    old = b"o" * 10000
    zk.create("/d/f", old, makepath=True)
    mount = new_mount(hosts=tap.hosts, options=["page_cache"])
    let_the_kernel_cache(mount, "d/f")
    with open(mount / "d/f", "rb", buffering=0) as file, open(os.memfd_create("copy"), "rb") as copy:
        assert file.read() == old
        os.fstat(file.fileno())

        def send():
            size = os.fstat(file.fileno()).st_size
            os.sendfile(copy.fileno(), file.fileno(), 0, size)
            return size, os.pread(copy.fileno(), len(new) + len(old), 0)

        (sent,) = take_lock_after(tap, mount, os.mkdir, lambda: zk.set("/d/f", new), [send])
        assert sent in [(len(old), old), (len(new), new)]


def test_a_path_through_a_changed_directory_does_not_wait_for_the_server(tap, new_mount, zk):
    zk.create("/d/other", b"x", makepath=True)
    zk.create("/changed/f", b"x", makepath=True)
    mount = new_mount(hosts=tap.hosts, options=["posix"])
    let_the_kernel_cache(mount, "d/other", "changed/f")

    def finds_file_before_the_reread():
        found = (mount / "changed/f").exists()
        return found and "/changed" not in [asked.path for asked in tap.asked]

    tap.forget()
    assert take_lock_after(tap, mount, os.mkdir, lambda: zk.set("/changed", b"value"), [finds_file_before_the_reread]) == [True]
