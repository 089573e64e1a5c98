# SPDX-License-Identifier: Apache-2.0
"""Programs that walk through a whole tree: what that costs the ensemble, and that others who use the tree then miss
nothing."""
import os
import re
import subprocess

import pytest

from harness import rawzk as z
from harness.servers import watches
from harness.timeouts import LONG_SESSION, long_sessions
from harness.waiting import wait_for


FOLDERS, FILES = 20, 60


def create_tree(server):
    """/tree, with two levels of directories; how many znodes."""
    conn = server.raw()
    conn.ok(z.CREATE, z.create_body("/tree", None))
    for folder in range(FOLDERS):
        path = f"/tree/d{folder}" if folder % 2 == 0 else f"/tree/d{folder - 1}/e"
        conn.request(z.CREATE, z.create_body(path, None))
        for number in range(FILES):
            conn.request(z.CREATE, z.create_body(f"{path}/f{number}", b"v"))
        for _ in range(FILES + 1):
            assert conn.answer().err == 0
    conn.close()
    return 1 + FOLDERS * (FILES + 1)


def requests(mount):
    found = re.findall(r"zkfs_zookeeper_requests_total\{.*\} (\d+)", (mount / ".zk/stats").read_text())
    return sum(map(int, found))


def settled(mount):
    """The same, once no more follow: what is watched by one watch gets rid of others in the background."""
    mount.sync()
    return requests(mount)


@pytest.mark.own_server()
@pytest.mark.parametrize(
    "command, most",
    [("find tree", 1), ("ls -R tree", 1), ("find tree -ls", 1), ("du tree", 1), ("grep -r nothing tree", 2)],
)
def test_requests_a_znode(bench, server, new_mount, command, most):
    """A walk watches what it reads, so a second one costs nothing."""
    count = create_tree(server)
    mount = new_mount()
    before = requests(mount)
    bench.run(["sh", "-c", f"{command} || true"], cwd=mount.path)
    # A directory that is examined before the walk has begun costs one more for each entry.
    assert (requests(mount) - before) / count < most + 0.6
    before = requests(mount)
    bench.run(["sh", "-c", f"{command} || true"], cwd=mount.path)
    assert requests(mount) - before < count / 100


@pytest.mark.own_server()
def test_long_listing_does_not_watch_the_entries_of_subdirectories(bench, server, new_mount):
    count = create_tree(server)
    mount = new_mount()
    lines = bench.run(["ls", "-l", "tree"], cwd=mount.path).stdout.splitlines()[1:]
    assert [line.split()[1] for line in lines] == ["3"] * (FOLDERS // 2)
    assert settled(mount) < 0.7 * count
    assert watches(server) < 2 * FOLDERS


def walk(mount):
    subprocess.run(["find", mount.path], check=True, capture_output=True)


def test_walk_sees_what_everybody_sees(server, new_mount, zk):
    """What is a directory, which numbers the names have, and the directory's own attributes."""
    zk.create("/d", None)
    for path, data in (("null", None), ("empty", b""), ("file", b"v"), ("both", b"v")):
        zk.create(f"/d/{path}", data)
    zk.create("/d/both/child", b"")
    mount, other = new_mount("walked"), new_mount("used")
    listed = {e.name: (e.is_dir(follow_symlinks=False), e.inode()) for e in os.scandir(mount / "d")}
    by_walk = os.stat(mount / "d")
    other.shows("d/both/child")
    stats = {name: os.stat(other / "d" / name) for name in os.listdir(other / "d")}
    assert listed == {n: (os.path.isdir(other / "d" / n), s.st_ino) for n, s in stats.items()}
    known = os.stat(other / "d")
    assert (by_walk.st_ino, by_walk.st_nlink) == (known.st_ino, known.st_nlink) == (known.st_ino, 4)
    assert by_walk.st_mtime == known.st_mtime


WATCH = "exec inotifywait -m --format %f:%e"
BY_DESCRIPTOR = f"""
import os, sys
number = os.open(sys.argv[1], os.O_PATH)
os.set_inheritable(number, True)
os.execvp("sh", ["sh", "-c", f"{WATCH} /proc/self/fd/{{number}}"])
"""
# The second directory that it opens, before it has an inotify descriptor.
OPENED_IN_A_WALK = """
import ctypes, os, struct, sys
os.listdir(os.path.dirname(sys.argv[1]))
number = os.open(sys.argv[1], os.O_RDONLY)
libc = ctypes.CDLL(None)
inotify = libc.inotify_init()
NAMES = {0x8: "CLOSE_WRITE,CLOSE", 0x40000100: "CREATE,ISDIR", 0x200: "DELETE"}
libc.inotify_add_watch(inotify, b"/proc/self/fd/%d" % number, 0x308)
print("Watches established", flush=True)
with open(inotify, "rb") as events:
    while True:
        _, mask, _, length = struct.unpack("iIII", events.read(16))
        print(events.read(length).rstrip(bytes(1)).decode(), NAMES.get(mask), sep=":", flush=True)
"""
WAYS = {
    "path": ["sh", "-c", f'{WATCH} "$1"', "sh"],
    "working directory": ["sh", "-c", f'cd "$1" && {WATCH} .', "sh"],
    "descriptor": ["/usr/bin/python3", "-c", BY_DESCRIPTOR],
    "descriptor from a walk": ["/usr/bin/python3", "-c", OPENED_IN_A_WALK],
}


def fill_large(server):
    """/d, with more names than are all looked at for one that is used."""
    conn = server.raw()
    conn.request(z.CREATE, z.create_body("/d", None))
    names = [*"abc", *(f"f{n}" for n in range(1000))]
    for name in names:
        conn.request(z.CREATE, z.create_body(f"/d/{name}", b"1"))
    for _ in range(len(names) + 1):
        assert conn.answer().err == 0
    conn.close()


def use_one(mount):
    assert subprocess.run(["cat", mount / "d/b"], check=True, capture_output=True).stdout == b"1"


def test_one_file_of_many_costs_what_it_costs(server, new_mount):
    """Until so many were used that it is cheaper to look at all of them once."""
    fill_large(server)
    mount = new_mount()
    before = requests(mount)
    use_one(mount)
    assert requests(mount) - before < 20
    for _ in range(12):
        use_one(mount)
    assert requests(mount) - before >= 1000
    before = settled(mount)
    use_one(mount)
    assert requests(mount) - before < 3


def test_one_file_of_many_costs_no_more_for_a_program_that_watches_something_else(bench, server, new_mount):
    fill_large(server)
    mount = new_mount()
    before = requests(mount)
    story = "import ctypes, sys; ctypes.CDLL(None).inotify_init(); print(open(sys.argv[1]).read())"
    assert bench.run(["/usr/bin/python3", "-c", story, mount / "d/b"]).stdout == "1\n"
    assert requests(mount) - before < 20


@long_sessions
def test_the_requests_of_one_look_up_leave_in_one_packet(bench, server, new_mount):
    """The session is long so that no ping comes between."""

    def packets():
        told = bench.run(["ss", "-tinH", "state", "established", f"( dport = :{server.port} )"]).stdout
        return sum(map(int, re.findall(r"data_segs_out:(\d+)", told)))

    fill_large(server)
    mount = new_mount(options=[LONG_SESSION])
    use_one(mount)
    costs = []
    for number in range(5):
        before = settled(mount), packets()
        os.close(os.open(mount / f"d/f{number}", os.O_RDONLY))
        costs.append((requests(mount) - before[0], packets() - before[1]))
    assert costs == [(3, 1)] * 5


@pytest.mark.parametrize("way", WAYS)
@pytest.mark.parametrize("look", [walk, use_one])
def test_who_watches_after_a_look_hears_of_everything(server, bench, new_mount, zk, look, way):
    fill_large(server)
    mount = new_mount()
    look(mount)
    watcher = bench.spawn([*WAYS[way], mount / "d"], "watcher")
    wait_for("it watches", lambda: "Watches established" in watcher.log())
    zk.set("/d/a", b"2")
    zk.create("/d/b/child", b"")
    zk.delete("/d/c")
    for event in ("a:CLOSE_WRITE,CLOSE", "b:CREATE,ISDIR", "c:DELETE"):
        wait_for(event, lambda e=event: f"{e}\n" in watcher.log())
    watcher.terminate()


def test_listing_after_a_walk_follows_type_changes(new_mount, zk):
    zk.create("/d", None)
    for name in "abc":
        zk.create(f"/d/{name}", b"1")
    mount = new_mount()
    walk(mount)
    for name, directories in (("a", {"a"}), ("b", {"a", "b"})):
        zk.create(f"/d/{name}/child", b"")
        mount.sync()
        kinds = {entry.name: entry.is_dir() for entry in os.scandir(mount / "d")}
        assert kinds == {each: each in directories for each in "abc"}
        assert os.path.isdir(mount / "d" / name)


@pytest.mark.own_server()
def test_a_new_directory_costs_nothing_until_somebody_looks_into_it(server, mount, zk):
    """The kernel has it from its CREATE event, so that each mount would follow all that ever grows below it."""
    top = mount.watch("", events=["create"])
    zk.create("/new", None)
    top.wait("new", "CREATE")
    before = settled(mount)
    for number in range(200):
        zk.create(f"/new/f{number}", b"v")
        zk.create(f"/new/d{number}/f", b"v", makepath=True)
    assert settled(mount) - before < 10
    assert watches(server) < 10

    inside = mount.watch("new", events=["create"])
    assert len(os.listdir(mount / "new")) == 400
    zk.create("/new/last", b"v")
    inside.wait("new/last", "CREATE")
    assert len(inside.events) == 1
