# SPDX-License-Identifier: Apache-2.0
"""Tries every change that a lock's previous holder can make against every call that the next holder, on another host, can make first.

Each pair is a cell, which has a directory of its own with the files d/f and mine. The oracle is the same sequence in a local
directory. KNOWN_WRONG lists the cells that may differ from it, and the test fails if any other does."""
import ctypes
import errno
import fcntl
import os
import re
import shutil
import stat
from collections import namedtuple
from pathlib import Path

import pytest

from harness.confine import NOBODY
from harness.stops import CREATES, Call, Stop, stop_at
from harness.waiting import wait_for

pytestmark = pytest.mark.parametrize("server_kind", ["zkserver"])
LIBC = ctypes.CDLL(None)
CLONE_FS = 0x200
OLD, NEW, GIVEN_TIME = b"old\n", b"the new, longer value\n", 9

# ---- the cells that stay wrong -------------------------------------------------------------------

# The first three members are regular expressions. `options` is searched for in the mount's options, and the others match whole names.
Wrong = namedtuple("Wrong", "options changes calls reason")
KNOWN_WRONG = [
    Wrong(
        "",
        "deleted while open",
        "stat|mode|access|chmod|touch|given time|getxattr|listxattr",
        "The call looks like one on the open descriptor, which must still reach the deleted file.",
    ),
    Wrong(
        "",
        ".*(deleted|deleted while open|away|removed|empty)",
        "readlink",
        "The kernel trusts its cached file type, and returns EINVAL without asking.",
    ),
    Wrong("posix", "chmod.*", "mode|read as another user", "Only calls on deleted files wait, so the old mode can still apply."),
    Wrong(
        "posix",
        "chmod, rewritten and deleted",
        ".*",
        "The first two changes have used up both of the file's watches, so no event reports the deletion.",
    ),
    Wrong("", "file became directory", "unlink", "The kernel trusts its cached file type, and passes the call on."),
    Wrong(
        "",
        "rewritten|renamed over",
        "given time",
        "The time is given to the old version. To avoid that, calls would have to wait for files that still exist.",
    ),
    Wrong(
        "",
        "directory recreated",
        "mkdir",
        "The lookup of the existing name fails with ESTALE, and the kernel does not repeat a mkdir after that.",
    ),
    Wrong(
        "",
        "directory (recreated.*|became link)",
        "rename (from|onto)",
        "This rarely gives ENOENT, presumably when the kernel removes the old directory while the rename waits for another rename.",
    ),
]


def is_known_wrong(options, change, call):
    return any(
        re.search(wrong.options, options) and re.fullmatch(wrong.changes, change) and re.fullmatch(wrong.calls, call)
        for wrong in KNOWN_WRONG
    )


# ---- the previous holder's changes ---------------------------------------------------------------


def make_file(cell):
    (cell / "d/f").write_bytes(OLD)


def make_link(cell):
    (cell / "old").write_bytes(OLD)
    (cell / "new").write_bytes(NEW)
    (cell / "d/f").symlink_to("../old")


def write(cell, name="d/f"):
    (cell / name).write_bytes(NEW)


def remove(cell):
    (cell / "d/f").unlink()


def remove_dir(cell):
    shutil.rmtree(cell / "d")


def make_dir(cell, name="d"):
    (cell / name).mkdir()


def move_in(cell):
    (cell / "next").rename(cell / "d/f")


def make_private(cell):
    (cell / "d/f").chmod(0o600)


# Each change has a function that prepares the cell, followed by the steps of the change.
CHANGES = {
    "nothing": [make_file],
    "created": [lambda cell: None, write],
    "rewritten": [make_file, write],
    "deleted": [make_file, remove],
    "deleted while open": [make_file, remove],
    "rewritten and deleted": [make_file, write, remove],
    "recreated": [make_file, remove, write],
    "renamed over": [make_file, lambda cell: write(cell, "next"), move_in],
    "renamed away": [make_file, lambda cell: (cell / "d/f").rename(cell / "done")],
    "file became directory": [make_file, remove, lambda cell: make_dir(cell, "d/f")],
    "directory removed": [make_file, remove_dir],
    "directory recreated": [make_file, remove_dir, make_dir, write],
    "directory recreated empty": [make_file, remove_dir, make_dir],
}
POSIX_CHANGES = {
    "chmod": [make_file, make_private],
    "chmod of directory": [make_file, lambda cell: (cell / "d").chmod(0o700)],
    "chmod, rewritten and deleted": [make_file, make_private, write, remove],
    "link deleted": [make_link, remove],
    "link recreated": [make_link, remove, lambda cell: (cell / "d/f").symlink_to("../new")],
    "link renamed over": [make_link, lambda cell: (cell / "next").symlink_to("../new"), move_in],
    "directory became link": [
        make_file,
        remove_dir,
        lambda cell: make_dir(cell, "e"),
        lambda cell: write(cell, "e/f"),
        lambda cell: write(cell, "e/g"),
        lambda cell: (cell / "d").symlink_to("e"),
    ],
}

# ---- the next holder's calls ---------------------------------------------------------------------


def opening(flags, use, name="d/f"):
    def call(cell):
        fd = os.open(cell / name, flags, 0o644)
        try:
            return use(fd)
        finally:
            os.close(fd)

    return call


def read_fd(fd):
    return os.read(fd, 99)


def write_fd(fd):
    return os.write(fd, b"mine\n")


def seek_to_end(fd):
    end = os.lseek(fd, 0, os.SEEK_END)
    return None if stat.S_ISDIR(os.fstat(fd).st_mode) else end


def type_and_size(path):
    found = path.stat()
    return stat.S_IFMT(found.st_mode), found.st_size if stat.S_ISREG(found.st_mode) else None


def get_missing_xattr(cell):
    """Before Linux 6.6, a local directory on tmpfs has no user attributes at all."""
    result = attempt(os.getxattr, cell / "d/f", "user.none")
    return "ENODATA" if result == "ENOTSUP" else result


def enter_dir(cell):
    assert LIBC.unshare(CLONE_FS) == 0  # gives this thread a working directory of its own
    os.chdir(cell / "d")
    os.chdir("/")


def read_as_nobody(cell):
    LIBC.setfsuid(NOBODY)  # affects only this thread
    LIBC.setfsgid(NOBODY)
    return (cell / "d/f").read_bytes()


CALLS = {
    "read": opening(os.O_RDONLY, read_fd),
    "read of another name": opening(os.O_RDONLY, read_fd, "d/g"),
    "lseek": opening(os.O_RDONLY, seek_to_end),
    ">>": opening(os.O_WRONLY | os.O_APPEND | os.O_CREAT, write_fd),
    ">": opening(os.O_WRONLY | os.O_TRUNC | os.O_CREAT, write_fd),
    "O_APPEND": opening(os.O_WRONLY | os.O_APPEND, write_fd),
    "O_RDWR": opening(os.O_RDWR, lambda fd: (read_fd(fd), write_fd(fd))),
    "O_CREAT": opening(os.O_WRONLY | os.O_CREAT, write_fd),
    "O_EXCL": opening(os.O_WRONLY | os.O_CREAT | os.O_EXCL, write_fd),
    "create of another name": opening(os.O_WRONLY | os.O_CREAT | os.O_TRUNC, write_fd, "d/g"),
    "truncate": lambda cell: os.truncate(cell / "d/f", 2),
    "access": lambda cell: os.access(cell / "d/f", os.F_OK),
    "stat": lambda cell: type_and_size(cell / "d/f"),
    "stat of directory": lambda cell: type_and_size(cell / "d"),
    "rename from": lambda cell: os.rename(cell / "d/f", cell / "moved"),
    "rename onto": lambda cell: os.rename(cell / "mine", cell / "d/f"),
    "unlink": remove,
    "mkdir": lambda cell: make_dir(cell, "d/f"),
    "mkdir of another name": lambda cell: make_dir(cell, "d/g"),
    "touch": lambda cell: os.utime(cell / "d/f"),
    "given time": lambda cell: os.utime(cell / "d/f", (GIVEN_TIME, GIVEN_TIME)),
    "getxattr": get_missing_xattr,
    "listxattr": lambda cell: type(os.listxattr(cell / "d/f")),
    "chmod": lambda cell: os.chmod(cell / "d/f", 0o644),
    "readlink": lambda cell: os.readlink(cell / "d/f"),
    "list": lambda cell: sorted(os.listdir(cell / "d")),
    "chdir": enter_dir,
}
POSIX_CALLS = {
    "chmod": lambda cell: os.chmod(cell / "d/f", 0o640),
    "mode": lambda cell: stat.S_IMODE((cell / "d/f").stat().st_mode),
    "read as another user": read_as_nobody,
}


def attempt(function, *arguments):
    try:
        return function(*arguments)
    except OSError as error:
        return errno.errorcode[error.errno]


# ---- passing the lock on -------------------------------------------------------------------------


def take_flock(path):
    with open(path.parent / "file", "rb") as file:
        fcntl.flock(file, fcntl.LOCK_EX)


def create_exclusively(path):
    """Leaves the file open, because its close sends a request, which would wait behind those that the tap holds."""
    return os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL)


LOCKS = {"mkdir": os.mkdir, "O_EXCL": create_exclusively, "flock": take_flock}


def progress_of(call):
    """Returns a value that changes whenever the call's thread runs, or None unless the thread has ended or waits inside a system call."""
    if not call.is_alive():
        return "ended"
    task = Path(f"/proc/self/task/{call.native_id}")
    status = (task / "status").read_text()
    is_blocked = "State:\tR" not in status and "futex" not in (task / "wchan").read_text()
    return re.findall(r"ctxt_switches:.*", status) if is_blocked else None


def wait_until_stuck(mount, calls):
    """Waits until the calls have got as far as they can without the server."""

    def are_stuck():
        before = [progress_of(call) for call in calls]
        mount.stats()  # the daemon takes this request after those of the calls
        return all(before) and before == [progress_of(call) for call in calls]

    wait_for("the calls wait or have ended", are_stuck, ignoring=[errno.ENOENT, errno.ESRCH])


class Hosts:
    """The previous holder's mount, `near`, and the next holder's mount, `far`, whose requests pass through the tap.

    Each method whose name is an order takes the lock on `far`, runs change() just before the lock is granted, and returns the calls
    that begin() has started just after it."""

    def __init__(self, tap, near, far, lock):
        self.tap, self.near, self.far, self.lock = tap, near, far, lock

    def _take(self, root):
        self._taking = Call(LOCKS[self.lock], self.far / root / "locks/lock")
        return self._taking

    def close_lock(self):
        if self.lock == "O_EXCL":
            os.close(self._taking.result())

    def _sending(self, op, start):
        """Returns the result of start() once `far` has sent a request of this kind."""
        name = f'zkfs_zookeeper_requests_total{{op="{op}"}}'
        before = self.far.stats()[name]
        started = start()
        wait_for(f"the mount sends {op}", lambda: self.far.stats()[name] > before)
        return started

    def _run(self, stops, steps):
        stop_at(self.tap, *stops)
        self.tap.piece_bytes = 8
        try:
            return steps()
        finally:
            self.tap.piece_bytes = 65536
            stop_at(self.tap)
            for stop in stops:
                stop.release()

    def unread(self, root, change, begin):
        """The events have arrived, but the server has not received the rereads."""
        create, reread = Stop(None, *CREATES), Stop()

        def steps():
            taking = self._take(root)
            create.wait()
            change()
            create.release()
            if self.lock == "flock":  # it waits for the rereads
                reread.release()
            taking.result()
            calls = begin()
            wait_until_stuck(self.far, calls)
            return calls

        return self._run([create, reread], steps)

    def reread(self, root, change, begin):
        """The rereads have been answered, but the kernel still has the old names. Their invalidations are queued behind one for the
        directory `busy`, which a waiting mkdir keeps locked."""
        lookup, busy_lookup = Stop(f"/{root}/locks/lock"), Stop(f"/{root}/busy/new")
        busy_create = Stop(f"/{root}/busy/new", *CREATES)

        def steps():
            taking = self._take(root)
            lookup.wait()
            busy = self._sending("get", lambda: Call(os.mkdir, self.far / root / "busy/new"))
            (self.near / root / "busy/f").unlink()
            change()
            self._sending("multi" if self.lock == "O_EXCL" else "create", lookup.release)
            busy_lookup.release()
            taking.result()
            calls = begin()
            wait_until_stuck(self.far, calls)
            busy_create.release()
            busy.result()
            return calls

        return self._run([lookup, busy_lookup, busy_create], steps)


# ---- one row of the matrix -----------------------------------------------------------------------


def contents(folder, has_modes):
    def of(path):
        if path.is_symlink():
            return os.readlink(path)
        return contents(path, has_modes) if path.is_dir() else (path.read_bytes(), has_modes and stat.S_IMODE(path.stat().st_mode))

    return {path.name: of(path) for path in folder.iterdir()}


class Row:
    """The cells of one change, in the directory `root`."""

    def __init__(self, change, is_posix):
        self.change, self.is_posix = change, is_posix
        self.root = re.sub(r"\W+", "-", change)
        self.prepare_cell, *self.steps = {**CHANGES, **POSIX_CHANGES}[change]
        self.calls = {**CALLS, **(POSIX_CALLS if is_posix else {})}

    def cells(self, top):
        return [top / self.root / str(number) for number in range(len(self.calls))]

    def prepare(self, top):
        for cell in self.cells(top):
            (cell / "d").mkdir(parents=True)
            (cell / "mine").write_bytes(b"mine\n")
            self.prepare_cell(cell)
        for name in "locks/file", "busy/f", "previous/f":
            (top / self.root / name).parent.mkdir()
            (top / self.root / name).write_bytes(OLD)

    def look(self, top):
        """Lets the kernel cache every name and its attributes."""
        for cell in [*self.cells(top), top / self.root]:
            for folder in cell.iterdir():
                for path in [folder, *(folder.iterdir() if folder.is_dir() and cell.name != self.root else [])]:
                    path.stat()
            attempt((cell / "d/f").read_bytes)
        for name in "locks", "busy":
            contents(top / self.root / name, self.is_posix)

    def open_files(self, top):
        return [os.open(cell / "d/f", os.O_RDONLY) for cell in self.cells(top) if self.change == "deleted while open"]

    def make_change(self, top):
        lock = top / self.root / "previous/lock"
        lock.mkdir()
        for cell in self.cells(top):
            for step in self.steps:
                step(cell)
        lock.rmdir()

    def begin_calls(self, top):
        return [Call(attempt, call, cell) for call, cell in zip(self.calls.values(), self.cells(top))]

    def outcomes(self, results, caller, observer):
        """Returns what each call has returned and left behind. A given time is visible only on the caller's host."""
        has_time = [attempt(lambda cell=cell: (cell / "d/f").stat().st_mtime) == GIVEN_TIME for cell in self.cells(caller)]
        trees = [attempt(contents, cell, self.is_posix) for cell in self.cells(observer)]
        return dict(zip(self.calls, zip(results, trees, has_time)))


def play_locally(row, top):
    row.prepare(top)
    row.make_change(top)
    return row.outcomes([call.result() for call in row.begin_calls(top)], top, top)


def play_on_mounts(row, hosts, order):
    near, far = hosts.near, hosts.far

    def settle():
        for mount in near, far, near:
            mount.sync()

    row.prepare(near)
    for _ in range(2):  # the first look sets the watches, and the kernel keeps the replies to the second
        settle()
        row.look(far)
    far.sync()
    held = row.open_files(far)
    calls = getattr(hosts, order)(row.root, lambda: row.make_change(near), lambda: row.begin_calls(far))
    results = [call.result() for call in calls]
    for fd in held:
        os.close(fd)
    hosts.close_lock()
    settle()
    return row.outcomes(results, far, near)


@pytest.fixture
def find_wrong_cells(bench, tap, new_mount):
    def find(options, lock, order, changes):
        mount_options = [option for option in options.split(",") if option != "default"]
        near, far = new_mount("near", options=mount_options), new_mount("far", hosts=tap.hosts, options=mount_options)
        hosts, wrong = Hosts(tap, near, far, lock), {}
        for change in changes:
            row = Row(change, "posix" in mount_options)
            right, found = play_locally(row, bench.path("local")), play_on_mounts(row, hosts, order)
            for call in row.calls:
                if found[call] != right[call] and (lock == "flock" or not is_known_wrong(options, change, call)):
                    wrong[change, call] = f"{found[call]} instead of {right[call]}"
        return wrong

    bench.folder.parent.chmod(0o755)
    umask = os.umask(0o022)
    yield find
    os.umask(umask)


@pytest.mark.guest
@pytest.mark.parametrize(
    "options, order, change",
    [
        ("default", "unread", "created"),
        ("default", "unread", "recreated"),
        ("default", "unread", "directory recreated"),
        ("allow_other", "unread", "recreated"),
        ("posix,allow_other", "reread", "link recreated"),
        ("posix,allow_other", "reread", "directory became link"),
    ],
)
def test_every_call_after_a_mkdir_lock(find_wrong_cells, options, order, change):
    """The whole matrix below is too slow under emulation, so the old kernel gets these rows of it."""
    assert find_wrong_cells(options, "mkdir", order, [change]) == {}


@pytest.mark.slow
@pytest.mark.parametrize(
    "options, lock, order",
    [
        (options, lock, order)
        for options in ("default", "allow_other,page_cache", "posix,allow_other")
        for lock in LOCKS
        for order in ("unread", "reread")
        if (lock, order) != ("flock", "reread") and not (lock == "O_EXCL" and "allow_other" in options)
    ],
)
def test_every_call_after_every_change(find_wrong_cells, options, lock, order):
    """Two kinds of case cannot be forced: a flock waits for the invalidations, and with allow_other an open with O_EXCL waits behind the
    request that is held."""
    changes = [*CHANGES, *(POSIX_CHANGES if "posix" in options else [])]
    assert find_wrong_cells(options, lock, order, changes) == {}
