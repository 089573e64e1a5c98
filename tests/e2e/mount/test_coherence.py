# SPDX-License-Identifier: Apache-2.0
"""What a reader sees while others write: one version, the current one, by whatever way he reads; and
nothing is kept that no watch covers."""
import contextlib
import errno
import itertools
import mmap
import os
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness import rawzk as z
from harness.settings import IS_OLD_KERNEL
from harness.timeouts import expire
from harness.waiting import TIMEOUT, wait_for

pytestmark = [pytest.mark.threads, pytest.mark.watches]


def watched_paths(server):
    """{path: sessions that have a data or child watch on it}, as the server sees it."""
    found, path = {}, None
    for line in server.four_letter("wchp").splitlines():
        if line.startswith("/"):
            path = line.strip()
        elif line.strip():
            found.setdefault(path, set()).add(int(line.strip(), 16))
    return found


# ---- watches -------------------------------------------------------------------------------------


@pytest.mark.apache_ci
def test_all_that_is_cached_is_watched(server, new_mount, zk):
    """The server has a watch for everything that the mount answers without a request."""
    for path in ("/d", "/d/e"):
        zk.create(path, None)
    for path in ("/f", "/d/f", "/d/e/f", "/d/n1", "/d/n2"):
        zk.create(path, b"v")
    mount = new_mount(options=["tree_watch=0"])
    mount.shows("d/n2")
    session = mount.session_id()
    for folder, _, files in os.walk(mount / "d"):
        for name in files:
            os.stat(os.path.join(folder, name))
    mount.read("f")
    paths = watched_paths(server)
    expected = {"/", "/f", "/d", "/d/e", "/d/f", "/d/e/f", "/d/n1", "/d/n2"}
    assert expected <= {path for path, sessions in paths.items() if session in sessions}


@pytest.mark.apache_ci
def test_nothing_is_served_from_before_the_watch_was_lost(server, tap, new_mount, zk):
    """The session ends elsewhere, and its watches with it: what was cached is compared before it is used
    again, by stat, cat and ls alike."""
    zk.create("/d", None)
    for number in range(20):
        zk.create(f"/d/n{number}", b"old")
    mount = new_mount(hosts=tap.hosts)
    for number in range(20):
        assert mount.read(f"d/n{number}") == b"old"
    expire(server, tap, mount)
    for number in range(10):
        zk.set(f"/d/n{number}", b"changed")
    zk.create("/d/new", b"")
    zk.delete("/d/n19")
    tap.mend()
    mount.sync()
    assert "new" in os.listdir(mount / "d")
    for number in range(10):
        assert mount.read(f"d/n{number}") == b"changed"
        assert os.stat(mount / f"d/n{number}").st_size == 7
    assert not (mount / "d" / "n19").exists()


@pytest.mark.apache_ci
def test_watch_that_nobody_needs_is_not_set_again(server, new_mount, zk):
    """What the kernel has forgotten is not read again when it changes."""
    zk.create("/d", None)
    zk.create("/d/f", b"1")
    mount = new_mount(options=["tree_watch=0"])
    assert mount.read("d/f") == b"1"
    session = mount.session_id()
    assert session in watched_paths(server)["/d/f"]
    zk.delete("/d/f")
    zk.delete("/d")
    mount.sync()
    assert not (mount / "d").exists()
    wait_for("no watch is left", lambda: "/d/f" not in watched_paths(server))


@pytest.mark.apache_ci
def test_absent_names_are_cached_under_the_directory_s_watch(tap, new_mount, zk):
    zk.create("/d", None)
    zk.create("/d/f", b"")
    mount = new_mount(hosts=tap.hosts, options=["tree_watch=0"])
    assert os.listdir(mount / "d") == ["f"]
    assert not (mount / "d" / "nothing").exists()
    mount.sync()
    tap.forget()
    for _ in range(100):
        assert not (mount / "d" / "nothing").exists()
    assert tap.asked == []
    zk.create("/d/nothing", b"now it is")
    mount.sync()
    assert mount.read("d/nothing") == b"now it is"


def save(path, value, flags=os.O_TRUNC):
    file = os.open(path, os.O_WRONLY | flags)
    os.write(file, value)
    os.close(file)


def reads_allowed(begin):
    """Of a file whose changes are all our own: one after a pause of 20 ms, and one when it is over."""
    return 4 + 2 * (time.monotonic() - begin) / 0.02


@pytest.mark.apache_ci
def test_changes_of_our_own_are_not_read_back(tap, new_mount, zk):
    """Their answers say what they have made; all that is left is to watch the file again."""
    zk.create("/d", None)
    zk.create("/d/f", b"old")
    mount = new_mount(hosts=tap.hosts)
    assert mount.read("d/f") == b"old"
    watcher = mount.watch("d", events=["modify", "close_write"])  # the kernel merges equal ones
    tap.forget()
    begin = time.monotonic()
    for number in range(500):
        save(mount / "d/f", b"%d" % number)
    kinds = [asked.op for asked in tap.asked]
    assert kinds.count(z.SET_DATA) == 500 and z.EXISTS not in kinds
    assert kinds.count(z.GET_DATA) <= reads_allowed(begin)
    zk.set("/d/f", b"theirs")  # the event of the last change that was not ours
    mount.sync()
    assert watcher.kinds("d/f").count("CLOSE,CLOSE_WRITE") == 501
    assert mount.read("d/f") == b"theirs"

    mount.write("d/f", b"ours")
    mount.sync()
    tap.forget()
    os.stat(mount / "d/f")
    assert tap.asked == [], "it is watched again"


def test_new_files_are_watched_when_they_are_written(tap, new_mount, zk):
    zk.create("/d", None)
    mount = new_mount(hosts=tap.hosts)
    os.listdir(mount / "d")
    watcher = mount.watch("d", events=["close_write"])
    tap.forget()
    begin = time.monotonic()
    for number in range(200):
        save(mount / f"d/n{number}", b"ours", os.O_CREAT | os.O_EXCL)
    asked, most = list(tap.asked), reads_allowed(begin)
    for number in range(200):
        zk.set(f"/d/n{number}", b"theirs")
    # One look for each name before it was made, and one to watch it, but of those in the middle of it two.
    assert [a.op for a in asked].count(z.GET_DATA) <= 400 + most
    # The directory has their names already.
    assert [(a.op, a.path) for a in asked].count((z.GET_CHILDREN2, "/d")) <= most
    mount.sync()
    for number in range(200):
        path = f"d/n{number}"
        assert len(watcher.kinds(path)) == 2
        assert mount.read(path) == b"theirs"


# ---- one version, by every way -------------------------------------------------------------------


def read_by_sendfile(path):
    source, (end, sink) = os.open(path, os.O_RDONLY), os.pipe()
    try:
        os.sendfile(sink, source, 0, 65536)
        return os.read(end, 65536)
    finally:
        for descriptor in (source, end, sink):
            os.close(descriptor)


def read_by_splice(path):
    source, (end, sink) = os.open(path, os.O_RDONLY), os.pipe()
    try:
        os.splice(source, sink, 65536)
        return os.read(end, 65536)
    finally:
        for descriptor in (source, end, sink):
            os.close(descriptor)


def read_by_mmap(path, flags=mmap.MAP_PRIVATE):
    with open(path, "rb") as file:
        with mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ, flags=flags) as mapped:
            return bytes(mapped)


def read_directly(path):
    descriptor = os.open(path, os.O_RDONLY | os.O_DIRECT)
    try:
        with mmap.mmap(-1, 65536) as aligned:
            length = os.readv(descriptor, [aligned])
            return aligned[:length]
    finally:
        os.close(descriptor)


def read_by_copy_file_range(path):
    source = os.open(path, os.O_RDONLY)
    sink = os.memfd_create("copy")
    try:
        left = 65536
        while left and (count := os.sendfile(sink, source, None, left)):
            left -= count
        return os.pread(sink, 65536, 0)
    finally:
        os.close(source)
        os.close(sink)


READERS = [
    read_by_sendfile,
    read_by_splice,
    read_by_mmap,
    read_directly,
    read_by_copy_file_range,
]


@pytest.mark.parametrize("read", READERS, ids=lambda r: r.__name__)
@pytest.mark.settings
@pytest.mark.old_kernel
def test_every_way_of_reading_sees_the_current_version(new_mount, zk, read):
    zk.create("/f", b"a" * 10_000)
    mount = new_mount()
    assert read(mount / "f") == b"a" * 10_000
    for number in range(1, 11):
        value = bytes([ord("a") + number]) * (10_000 - 500 * number)
        zk.set("/f", value)
        wait_for("the new value", lambda v=value: mount.read("f") == v)
        assert read(mount / "f") == value
        value += b"local"
        mount.sync()  # an event that is raised during the write can reset the kernel's size: docs/mount/corner-cases.md
        mount.write("f", value)
        assert read(mount / "f") == value


@pytest.mark.settings
def test_truncation_is_seen_at_once_by_all(new_mount, zk):
    zk.create("/f", b"0123456789")
    here, there = new_mount("here"), new_mount("there")
    assert here.read("f") == there.read("f") == b"0123456789"
    for size in (7, 3, 5, 0):
        os.truncate(here / "f", size)
        assert os.stat(here / "f").st_size == size and len(here.read("f")) == size
        wait_for("there too", lambda s=size: len(there.read("f")) == s)
        assert os.stat(there / "f").st_size == size


def value_of(number):
    """All of one length: for others docs/mount/corner-cases.md names a window beside local writers."""
    return bytes([ord("a") + number % 20]) * 20_000


WHOLE = {value_of(number) for number in range(20)}


@pytest.mark.settings
def test_readers_beside_a_local_and_a_remote_writer_never_see_a_mixture(new_mount, zk):
    """Two mounts and a client write; each read gives one of their values, whole."""
    zk.create("/f", value_of(0))
    here, there = new_mount("here"), new_mount("there")
    stop, torn, reads = threading.Event(), [], [0]

    def read_all_the_time(mount):
        while not stop.is_set():
            value = mount.read("f")
            reads[0] += 1
            if value not in WHOLE:
                torn.append(value)

    threads = [
        threading.Thread(target=read_all_the_time, args=[m]) for m in (here, here, there, there)
    ]
    for thread in threads:
        thread.start()
    try:
        for number in range(1, 121):
            wait_for("the readers keep up", lambda: reads[0] >= number)
            writer = (here, there, None)[number % 3]
            if writer:
                writer.write("f", value_of(number))
            else:
                zk.set("/f", value_of(number))
    finally:
        stop.set()
        for thread in threads:
            thread.join(TIMEOUT)
    assert not torn
    wait_for("both agree", lambda: here.read("f") == there.read("f") == zk.get("/f")[0])


@pytest.mark.settings
def test_size_is_that_of_the_bytes_while_others_look_at_the_file(bench, mount, zk):
    """The kernel has one size for all: who reads through the page cache must be given neither zeros behind the end
    nor less of it, whoever else asks for the size, and sees the new version when he starts over."""
    zk.create("/f", b"a" * 1000)
    mount.shows("f")
    looks = "import os\nwhile True: os.stat('f'), os.listdir('.')\n"
    before = b"a" * 1000
    with open(mount / "f", "rb", buffering=0) as file:
        assert len(file.read()) == 1000
        lookers = [bench.spawn(["python3", "-c", looks], "looker", cwd=mount.path) for _ in "12"]
        for letter, size in ((b"b", 3000), (b"c", 10)):
            after = letter * size
            zk.set("/f", after)
            seen = [os.pread(file.fileno(), 4096, 0) for _ in range(3_000)]
            assert not set(seen) - {before, after}, [(v[:1], v[-1:], len(v)) for v in set(seen)]
            wait_for("the new one", lambda v=after: os.pread(file.fileno(), 4096, 0) == v)
            seen = [os.pread(file.fileno(), 4096, 0) for _ in range(3_000)]
            assert {(value[:1], len(value)) for value in seen} == {(letter, size)}
            assert mount.read("f") == after
            before = after
        for looker in lookers:
            looker.kill9()


# ---- descriptors that stay open ------------------------------------------------------------------

VERSIONS = [b"port=8080\nhost=here\n", b"off\n", b"x" * 9000 + b"y" * 9000, b"", b"z" * 5000]


def read_by_size(file):
    """As node and nginx do: so many bytes as there are said to be."""
    return os.pread(file, os.fstat(file).st_size, 0)


def read_from_start(file):
    os.lseek(file, 0, os.SEEK_SET)
    return b"".join(iter(lambda: os.read(file, 4096), b""))


def send_by_size(file):
    end, sink = os.pipe()
    try:
        size = os.fstat(file).st_size
        sent = os.sendfile(sink, file, 0, size) if size else 0
        assert sent == size
        return os.read(end, 65536) if size else b""
    finally:
        os.close(end)
        os.close(sink)


def map_by_size(file):
    size = os.fstat(file).st_size
    if size == 0:
        return b""
    with mmap.mmap(file, size, prot=mmap.PROT_READ, flags=mmap.MAP_PRIVATE) as mapped:
        return mapped[:]


def seek_to_the_end(file):
    return os.pread(file, os.lseek(file, 0, os.SEEK_END), 0)


def ask_in_another_thread(file):
    """The kernel names threads, and runtimes have any of theirs ask."""
    with ThreadPoolExecutor(1) as one, ThreadPoolExecutor(1) as two:
        size = one.submit(lambda: os.fstat(file).st_size).result()
        return two.submit(lambda: os.pread(file, size, 0)).result()


POLLERS = [
    read_by_size,
    read_from_start,
    send_by_size,
    map_by_size,
    seek_to_the_end,
    ask_in_another_thread,
]


def wait_for_invalidations(mount, setting):
    """With page_cache, a read that overlaps an invalidation can repeat the old version: docs/dev/mount.md."""
    if setting == "page_cache":
        mount.sync()


@pytest.mark.parametrize("read", POLLERS, ids=lambda r: r.__name__)
@pytest.mark.settings
def test_open_descriptor_sees_each_new_version(mount, zk, read, setting):
    """Whether it reads through the page cache or not: after two quick changes new readers do not."""
    zk.create("/f", b"first")
    mount.shows("f")
    with contextlib.ExitStack() as files:
        cached = os.open(mount / "f", os.O_RDONLY)
        files.callback(os.close, cached)
        assert read(cached) == b"first"
        zk.set("/f", b"second")
        zk.set("/f", b"third")
        wait_for("the third", lambda: mount.read("f") == b"third")
        direct = os.open(mount / "f", os.O_RDONLY)
        files.callback(os.close, direct)
        editor = os.open(mount / "f", os.O_RDWR)
        files.callback(os.close, editor)
        assert read(direct) == read(editor) == b"third"
        for version in VERSIONS:
            zk.set("/f", version)
            wait_for("the new size", lambda v=version: os.stat(mount / "f").st_size == len(v))
            wait_for_invalidations(mount, setting)
            for file in (cached, direct, editor):
                assert read(file) == version


@pytest.mark.settings
@pytest.mark.old_kernel
def test_pass_sees_one_version_and_the_next_one_the_present(mount, zk, setting):
    """In parts of any size, by descriptors that were opened before and after the file began to change."""
    old = b"".join(b"line %d\n" % number for number in range(2000))
    zk.create("/f", old)
    mount.shows("f")
    files = [open(mount / "f", "rb", buffering=0) for _ in range(3)]
    parts = [file.read(size) for file, size in zip(files, (1, 5000, 100))]
    for number in range(2):
        zk.set("/f", b"another, and shorter %d" % number)
    wait_for("it is here", lambda: mount.read("f") == b"another, and shorter 1")
    for file, part in zip(files, parts):
        wait_for_invalidations(mount, setting)
        while more := file.read(3000):
            part += more
        assert part == old
        file.seek(0)
        assert os.fstat(file.fileno()).st_size == len(b"another, and shorter 1")
        wait_for_invalidations(mount, setting)
        assert file.read(3000) == b"another, and shorter 1"
        file.close()


@pytest.mark.settings
def test_readers_at_two_versions_read_in_turn(mount, zk, setting):
    """Both through the kernel's page cache, of which a file has one."""
    old, new = b"o" * 100_000, b"n" * 100_000
    zk.create("/f", old)
    mount.shows("f")
    files = [os.open(mount / "f", os.O_RDONLY) for _ in range(2)]
    parts = [os.pread(file, 10_000, 0) for file in files]
    zk.set("/f", new)
    wait_for("it is here", lambda: mount.read("f") == new)
    wait_for_invalidations(mount, setting)
    parts[1] = b""  # starts over, and the other one goes on
    for _ in range(11):
        parts = [part + os.pread(file, 10_000, len(part)) for file, part in zip(files, parts)]
    assert parts == [old, new]
    for file in files:
        os.close(file)


def test_direct_io_leaves_no_moment_in_which_versions_mix(new_mount, zk):
    """Readers who keep the file open and read it in pieces, beside writers here and elsewhere, and values of many sizes."""
    values = [bytes([ord("a") + number]) * (30_000 - 2_900 * number) for number in range(10)]
    zk.create("/f", values[0])
    mount = new_mount(options=["direct_io"])
    with open(mount / "f", "rb") as file, pytest.raises(OSError) as refusal:
        mmap.mmap(file.fileno(), 0, mmap.MAP_SHARED, mmap.PROT_READ)
    assert refusal.value.errno == errno.ENODEV
    stop = threading.Event()

    def read_passes():
        seen = set()
        with open(mount / "f", "rb", buffering=0) as file:
            while not stop.is_set():
                file.seek(0)
                seen.add(b"".join(iter(lambda: file.read(5_000), b"")))
        return seen

    with ThreadPoolExecutor() as pool:
        readers = [pool.submit(read_passes) for _ in range(3)]
        try:
            for number in range(1, 100):
                value = values[number % len(values)]
                if number % 3:
                    zk.set("/f", value)
                else:
                    mount.write("f", value)
                wait_for("it is here", lambda v=value: mount.read("f") == v)
        finally:
            stop.set()
    seen = set().union(*(reader.result() for reader in readers))
    assert len(seen) > 1 and seen <= set(values), [(v[:1], v[-1:], len(v)) for v in seen]


SHELL_LOOP = """
while read -r line; do
    echo "$line"
    [ "$line" = one ] || continue
    printf 'other\\nlines' >"$1"
    until [ "$(cat f)" = "$(cat "$1")" ]; do :; done
done <f
"""


@pytest.mark.parametrize("shell", ["bash", "dash"])
@pytest.mark.settings
def test_shell_loop_reads_the_lines_of_one_version(bench, new_mount, zk, shell):
    """Shells put back what they have read too much, and the file has changed by then."""
    zk.create("/f", b"one\ntwo\nthree\n")
    here, there = new_mount("here"), new_mount("there")
    here.shows("f")
    loop = bench.run([shell, "-c", SHELL_LOOP, shell, there / "f"], cwd=here.path)
    assert loop.stdout == "one\ntwo\nthree\n"


@pytest.mark.settings
def test_log_that_is_emptied_in_place_is_followed(bench, new_mount, zk):
    """As logrotate does with copytruncate: each line comes once."""
    zk.create("/log", b"old 1\nold 2\n")
    mount = new_mount()
    mount.shows("log")
    tail = bench.spawn(["tail", "-n", "+1", "-s", "0.1", "-F", mount / "log"], "tail")
    for change, line in [(b"", "old 2"), (b"new 1\n", ""), (b"new 1\nnew 2\n", "new 1"), (b"3\n", "new 2")]:
        wait_for(f"the line {line}", lambda text=line: text in tail.log())
        if not line:
            wait_for("it has heard of the end", lambda: "truncated" in tail.log())
        zk.set("/log", change)
    wait_for("the last line", lambda: tail.log().endswith("\n3\n"))
    lines = [line for line in tail.log().splitlines() if not line.startswith("tail:")]
    assert lines == ["old 1", "old 2", "new 1", "new 2", "3"]
    tail.kill9()


@pytest.mark.parametrize("writer, old", [("this host", b"old\n"), ("this host", b"old;"), ("another", b"old\n")], ids=["own", "no-newline", "other"])
def test_log_is_emptied_although_a_line_follows_its_copy(mount, zk, writer, old):
    """logrotate ignores an error of close, and would archive the lines again."""
    zk.create("/log", old)
    mount.shows("log")
    with open(mount / "log", "r+b", buffering=0) as log:
        assert log.read() == old
        if writer == "another":
            zk.set("/log", b"old\nnew\n")
        else:
            with open(mount / "log", "ab") as appender:
                appender.write(b"new\n")
        log.truncate(0)
    assert zk.get("/log")[0] == b"new\n"


@pytest.mark.settings
def test_size_and_bytes_are_of_one_version_while_the_file_changes(new_mount, zk, setting):
    """Open, ask for the size, read as much: what nginx, node and tar do must never be cut or filled up."""
    versions = {bytes([letter]) * (7 * letter) for letter in range(1, 200)}
    ordered = sorted(versions, key=len)
    zk.create("/f", ordered[0])
    mount = new_mount()
    mount.shows("f")
    stop = threading.Event()

    def change_all_the_time():
        number = 0
        while not stop.wait(0.002):
            number += 1
            zk.set("/f", ordered[number * 37 % len(ordered)])

    writer = threading.Thread(target=change_all_the_time)
    writer.start()
    try:
        # docs/dev/mount.md promises it of a file that has changed twice in 0.3 s, to who reads within 0.1 s of his
        # open. A busy machine may hold up the writer or the reader for longer; such a round does not count.
        rounds, last, last_begin, changed_after = 0, ordered[0], 0, [0, 0]
        while rounds < 2000:
            begin = time.monotonic()
            file = os.open(mount / "f", os.O_RDONLY)
            size = os.fstat(file).st_size
            data = os.read(file, size)
            end = time.monotonic()
            os.close(file)
            if end - begin < 0.09 and end - changed_after[0] < 0.29:
                assert data in versions
                assert len(data) == size or setting == "pid-namespace"  # may be too large there
                rounds += 1
            if data != last:
                changed_after = [changed_after[1], last_begin]
            last, last_begin = data, begin
    finally:
        stop.set()
        writer.join()


@pytest.mark.settings
def test_open_file_that_is_deleted_is_read_to_its_end(mount, zk):
    zk.create("/f", b"x" * 200_000)
    mount.shows("f")
    with open(mount / "f", "rb", buffering=0) as file:
        assert file.read(1000) == b"x" * 1000
        zk.delete("/f")
        wait_for("it has gone", lambda: not (mount / "f").exists())
        assert len(file.readall()) == 199_000


def has_value(path, value):
    with contextlib.suppress(FileNotFoundError):
        return path.read_bytes() == value
    return False


ENDS = {
    "deleted": lambda path: path.unlink(),
    "renamed": lambda path: path.rename(path.with_suffix(".1")),
    "replaced": lambda path: path.with_suffix(".other").rename(path),
}


@pytest.mark.settings
@pytest.mark.parametrize("end", ENDS)
def test_open_file_that_loses_its_name_has_its_last_version(new_mount, zk, end):
    """As tail has it when a log is written and rotated between two of its looks, on this host or another."""
    first = b"old 1\n"
    here, there = new_mount("here"), new_mount("there")
    cases = itertools.product([b"new\n", first + b"old 2\n", b"a longer one\n"], (here, there), (here, there))
    for number, (last, writer, rotator) in enumerate(cases):
        name = f"log{number}"
        zk.create(f"/{name}.other", b"other")
        zk.create(f"/{name}", first)
        here.shows(name)
        there.shows(name)
        with open(here / name, "rb", buffering=0) as file:
            assert file.read(len(first)) == first
            writer.write(name, last)
            wait_for("both have it", lambda n=name, v=last: here.read(n) == there.read(n) == v)
            ENDS[end](rotator / name)
            wait_for("the name is lost", lambda n=name, v=last: not has_value(here / n, v))
            if end == "replaced" and rotator is there:  # the znode stays, and is set
                last = b"other"
            if last.startswith(first):
                assert (os.fstat(file.fileno()).st_size, first + file.read(100)) == (len(last), last), name
            file.seek(0)
            assert (os.fstat(file.fileno()).st_size, file.read(100)) == (len(last), last), name


@pytest.mark.settings
@pytest.mark.old_kernel
def test_file_can_be_mapped_as_soon_as_it_has_changed(new_mount, zk):
    """Shared, for reading: by who is told of the change of another host, and by who has made one."""
    zk.create("/f", b"a" * 5000)
    mount = new_mount(options=["page_cache"] * IS_OLD_KERNEL)

    def read_shared(name):
        with open(mount / name, "rb") as file:
            with mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ, flags=mmap.MAP_SHARED) as mapped:
                return mapped[:]

    seen = []
    watcher = mount.watch("f", events=["close_write"], on_event=lambda _: seen.append(read_shared("f")))
    zk.set("/f", b"b" * 6000)
    watcher.wait("f", "CLOSE_WRITE")
    assert seen == [b"b" * 6000]
    mount.stop_watching()
    mount.write("new", b"made here")
    assert read_shared("new") == b"made here"
    os.rename(mount / "new", mount / "renamed")
    assert read_shared("renamed") == b"made here"
    zk.create("/old", b"old")
    assert read_shared("old") == b"old"
    mount.write("old", b"set here")
    assert read_shared("old") == b"set here"


@pytest.mark.settings("page_cache")
def test_file_can_be_mapped_while_somebody_has_it_open_for_write(mount, zk):
    """As a shell does for a lock or a log, and writes nothing for a while."""
    zk.create("/f", b"a" * 5000)
    mount.shows("f")

    def is_mapped():
        try:
            return read_by_mmap(mount / "f", mmap.MAP_SHARED) == zk.get("/f")[0]
        except OSError as error:
            assert error.errno == errno.ENODEV
            return False

    with open(mount / "f", "ab", buffering=0) as file:
        wait_for("it can be mapped", is_mapped)
        file.write(b"more")
        assert not is_mapped(), "what is written is not there yet"
        os.fsync(file.fileno())
        wait_for("it can be mapped again", is_mapped)


@pytest.mark.settings
def test_shared_mapping_of_a_reader_stays_a_version(new_mount, zk):
    """A mapping is of what was there when it was read: it does not tear, it is mapped again."""
    zk.create("/f", b"a" * 8192)
    mount = new_mount()
    with open(mount / "f", "rb") as file:
        mapped = mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ, flags=mmap.MAP_SHARED)
        assert mapped[:4096] == b"a" * 4096
        zk.set("/f", b"b" * 8192)
        wait_for("the new value", lambda: read_by_mmap(mount / "f") == b"b" * 8192)
        assert len(set(mapped[:4096])) == 1
        mapped.close()
