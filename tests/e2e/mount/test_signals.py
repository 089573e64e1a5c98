# SPDX-License-Identifier: Apache-2.0
"""A signal costs nothing: no call fails for one that was carried out, or that would have ended in a
moment."""
import os
import signal
import sys
import time

import pytest

from harness import rawzk as z
from harness.bench import DROPPED_SAVE
from harness.timeouts import LONG_SESSION, long_sessions
from harness.tree import differences, read_tree
from harness.waiting import NO_ZNODE, holds_for, wait_for

pytestmark = pytest.mark.threads

# System calls as C makes them: python's own repeat what was interrupted.
HAMMER = """
import ctypes, os, signal, sys, time
libc = ctypes.CDLL(None, use_errno=True)
libc.readdir.restype = libc.opendir.restype = ctypes.c_void_p
libc.readdir.argtypes = libc.closedir.argtypes = [ctypes.c_void_p]
for number in {signals}:
    signal.signal(number, lambda *_: None)
    signal.siginterrupt(number, True)

def call(name, *args):
    ctypes.set_errno(0)
    got = getattr(libc, name)(*[a.encode() if isinstance(a, str) else a for a in args])
    if ctypes.get_errno():
        print(name, args, os.strerror(ctypes.get_errno()), flush=True)
    return got

def put(path, flags, text):
    file = call("open", path, os.O_WRONLY | flags, 0o644)
    call("write", file, text, len(text))
    call("fsync", file) if flags & os.O_CREAT else 0
    call("close", file)

def get(path):
    room = ctypes.create_string_buffer(100)
    file = call("open", path, os.O_RDONLY)
    call("flock", file, 2)
    size = call("read", file, room, 100)
    call("close", file)
    return room.raw[:size].decode()

os.chdir(sys.argv[1])
print("go", flush=True)
for rounds in range(1, 51):
    call("mkdir", "d", 0o755)
    put("d/f", os.O_CREAT | os.O_EXCL, "first")
    if get("d/f") != "first": print("lost: first")
    put("d/f", os.O_TRUNC, str(rounds))
    if get("d/f") != str(rounds): print("stale:", rounds)
    call("truncate", "d/f", ctypes.c_long(0))
    call("utimensat", -100, "d/f", None, 0)
    call("access", "d/f", os.R_OK)
    put("d/f", os.O_APPEND, "x")
    call("rename", "d/f", "d/g")
    if get("d/g") != "x": print("lost: x")
    names = call("opendir", "d")
    while call("readdir", names): pass
    call("closedir", names)
    call("unlink", "d/g")
    call("rmdir", "d")
print("done")
"""

QUIET = [signal.SIGURG, signal.SIGCHLD]


def hammer(bench, path, number, every_s=0.001):
    """What a program says that makes all kinds of calls while it gets that signal all the time."""
    code = HAMMER.format(signals=[int(number)])
    process = bench.spawn([sys.executable, "-I", "-c", code, path], "hammer")
    wait_for("it has begun", lambda: "go" in process.log())
    while process.is_running():
        process.signal(number)
        time.sleep(every_s)
    assert process.wait() == 0, process.log()
    return process.log()


@pytest.mark.parametrize("number", QUIET)
def test_no_call_fails_for_a_signal(bench, mount, number):
    """As on a local directory. Go's runtime sends itself SIGURG all the time; shells have a handler for
    SIGCHLD."""
    local = bench.path("local")
    local.mkdir()
    assert hammer(bench, mount.path, number) == hammer(bench, local, number) == "go\ndone\n"


def test_background_jobs_of_a_shell(bench, mount):
    """Bash does not look at what close says, and would go on with the old value."""
    script = """for i in $(seq 60); do
        sleep 0.00$((i % 10)) & echo "$i" >f; read -r v <f; [ "$v" = "$i" ] || echo "$i: $v"
    done; wait"""
    assert bench.run(["bash", "-c", script], cwd=mount.path).stdout == ""


ASKED = """
import ctypes, errno, os, signal, sys
libc = ctypes.CDLL(None, use_errno=True)
signal.signal(signal.SIGINT, lambda *_: None)
signal.siginterrupt(signal.SIGINT, True)
os.chdir(sys.argv[1])
print("go", flush=True)
print(libc.{call}, errno.errorcode.get(ctypes.get_errno()), flush=True)
os._exit(0)  # python's own end gives ^C its default action back, which kills
"""


def begin(bench, mount, tap, call, op):
    """A program with a handler for ^C, which waits in that call."""
    process = bench.spawn([sys.executable, "-I", "-c", ASKED.format(call=call), mount.path], "asks")
    wait_for("its request is on the way", lambda: any(asked.op == op for asked in tap.asked))
    assert process.log() == "go\n"
    return process


@pytest.fixture
def silent(tap, new_mount, zk):
    """The mount of a server that says nothing any more until tap.release()."""
    zk.create("/d/f", b"v", makepath=True)
    zk.create("/known", b"v")
    zk.create("/cold", b"v")
    mount = new_mount(hosts=tap.hosts, options=[LONG_SESSION])
    assert mount.read("known") == b"v"
    tap.forget()
    tap.hold()
    return mount


@pytest.mark.parametrize(
    "call, op", [("access(b'd/f', 4)", z.GET_CHILDREN2), ("open(b'cold', 0)", z.GET_DATA)]
)
@long_sessions
def test_who_asks_to_be_interrupted_need_not_wait_for_long(bench, tap, silent, call, op):
    process = begin(bench, silent, tap, call, op)
    process.signal(signal.SIGINT)
    assert process.wait() == 0
    tap.release()
    assert process.log() == "go\n-1 EINTR\n"


@long_sessions
def test_what_is_carried_out_does_not_fail(bench, tap, silent, zk):
    """A change that is on its way cannot be called back: who is interrupted hears how it ended."""
    process = begin(bench, silent, tap, "unlink(b'known')", z.DELETE)
    process.signal(signal.SIGINT)
    assert holds_for(1.5, process.is_running)
    tap.release()
    assert process.wait() == 0
    assert process.log() == "go\n0 None\n"
    assert not zk.exists("/known")


# Each in a process of its own, with a handler for ^C. What comes before "then" is done while there is a server.
WITHOUT_SERVER = {
    "mkdir": "then libc.mkdir(b'new1', 0o755)",
    "create": "then libc.open(b'new2', os.O_CREAT | os.O_WRONLY, 0o644)",
    "exclusive": "then libc.open(b'new3', os.O_CREAT | os.O_EXCL | os.O_WRONLY, 0o644)",
    "mknod": "then libc.mknod(b'new4', 0o100644, 0)",
    "unlink": "then libc.unlink(b'unlink')",
    "rmdir": "then libc.rmdir(b'dir')",
    "rename": "then libc.rename(b'rename', b'new5')",
    "replace": "then libc.rename(b'replace', b'replaced')",
    "backup": "then libc.rename(b'backup', b'backup~')",
    "truncate": "then libc.truncate(b'truncate', ctypes.c_long(1))",
    "touch": "then libc.utimensat(-100, b'touch', None, 0)",
    "close": "file = put(b'close', 0) then libc.close(file)",
    "fsync": "file = put(b'fsync', 0) then (libc.fsync(file), libc.close(file))[0]",
    "O_SYNC": "file = libc.open(b'O_SYNC', os.O_WRONLY | os.O_SYNC) then libc.write(file, b'x', 1)",
    "acl": "then libc.setxattr(b'acl', b'user.zk.acl', b'world:anyone:r', 14, 0)",
    "kind": "then libc.setxattr(b'kind', b'user.zk.kind', b'directory', 9, 0)",
    ".zk/acl": "file = put(b'full/.zk/acl', 0, b'world:anyone:r') then libc.close(file)",
    ".zk/data": "file = put(b'full/.zk/data', 0) then libc.close(file)",
    ".zk/ephemeral": "then libc.open(b'.zk/ephemeral/new6', os.O_CREAT | os.O_WRONLY, 0o644)",
    ".zk/sequential": "then libc.open(b'.zk/sequential/new7', os.O_CREAT | os.O_WRONLY, 0o644)",
    ".zk/container": "then libc.open(b'.zk/container/new8', os.O_CREAT | os.O_WRONLY, 0o644)",
    ".zk/ttl": "then libc.open(b'.zk/ttl/60/new9', os.O_CREAT | os.O_WRONLY, 0o644)",
}

CALLED_BACK = """
import ctypes, errno, os, signal, sys, time
libc = ctypes.CDLL(None, use_errno=True)

def put(path, flags, text=b"new"):
    file = libc.open(path, os.O_WRONLY | flags)
    assert libc.write(file, text, len(text)) == len(text), path
    return file

def story(name, before, call):
    signal.signal(signal.SIGINT, lambda *_: None)
    signal.siginterrupt(signal.SIGINT, True)
    known = {"libc": libc, "os": os, "ctypes": ctypes, "put": put}
    exec(before, known)
    os.write(1, b"ready\\n")
    while not os.path.exists(sys.argv[2]): time.sleep(0.01)
    ctypes.set_errno(0)
    got = eval(call, known)
    os.write(1, f"{name}: {got} {errno.errorcode.get(ctypes.get_errno())}\\n".encode())
    os._exit(0)

os.chdir(sys.argv[1])
children = set()
for name, text in {stories}.items():
    before, call = text.split("then ")
    child = os.fork()
    if child == 0: story(name, before.strip(), call)
    children.add(child)
while not os.path.exists(sys.argv[2]): time.sleep(0.01)
while children:
    time.sleep(0.1)
    for child in list(children):
        if os.waitpid(child, os.WNOHANG)[0]: children.remove(child)
        else: os.kill(child, signal.{signal})
"""


def call_back(bench, tap, mount, server, number):
    """All those calls while no server can be reached, and then that signal, again and again; what they say."""
    zk = server.client()
    for name in [*WITHOUT_SERVER, "replaced"]:
        if not name.startswith("."):
            zk.create(f"/{name}", b"" if name == "kind" else b"old")
    zk.create("/dir", None)
    zk.create("/full/kid", b"", makepath=True)
    mount.sync()
    for name in os.listdir(mount.path):
        if (mount / name).is_file():
            mount.read(name)
    before, names = read_tree(server), sorted(os.listdir(mount.path))
    code = CALLED_BACK.replace("{stories}", repr(WITHOUT_SERVER)).replace("{signal}", number.name)
    cut = bench.path("cut")
    process = bench.spawn([sys.executable, "-I", "-c", code, mount.path, cut], "calls")
    wait_for("all are ready", lambda: process.log().count("ready") == len(WITHOUT_SERVER))
    tap.cut()
    wait_for("the mount knows", lambda: mount.session()["state"] == "connecting")
    cut.touch()
    process.wait()
    tap.mend()
    mount.write("later", b"")  # behind all that has waited
    os.unlink(mount / "later")
    after = read_tree(server)
    del before["/"], after["/"]
    assert differences(before, after) == []
    assert sorted(os.listdir(mount.path)) == names
    return sorted(line for line in process.log().splitlines() if line != "ready")


@pytest.mark.settings
@long_sessions
def test_what_was_not_sent_is_called_back(bench, tap, new_mount, server):
    """Who is interrupted while there is no server hears so, and nothing happens later."""
    bench.expect_log(DROPPED_SAVE)
    mount = new_mount(hosts=tap.hosts, options=[LONG_SESSION])
    said = call_back(bench, tap, mount, server, signal.SIGINT)
    assert said == sorted(f"{name}: -1 EINTR" for name in WITHOUT_SERVER)


@long_sessions
def test_who_was_killed_changes_nothing_later(bench, tap, new_mount, server):
    bench.expect_log(DROPPED_SAVE)
    mount = new_mount(hosts=tap.hosts, options=[LONG_SESSION])
    assert call_back(bench, tap, mount, server, signal.SIGKILL) == []


@long_sessions
def test_fsync_of_a_copy_ends_too(bench, tap, new_mount, zk):
    """Who writes f.tmp, syncs and renames it need not wait for a server either. The copy is stored all the same."""
    mount = new_mount(hosts=tap.hosts, options=[LONG_SESSION])
    assert "f.tmp" not in os.listdir(mount.path)
    tap.cut()
    wait_for("the mount knows", lambda: mount.session()["state"] == "connecting")
    call = "fsync([f := libc.creat(b'f.tmp', 0o644), libc.write(f, b'v', 1)][0])"
    process = bench.spawn([sys.executable, "-I", "-c", ASKED.format(call=call), mount.path], "asks")
    wait_for("it has begun", lambda: process.log() == "go\n")
    wait_for("it exits", lambda: process.signal(signal.SIGINT) or not process.is_running(), pause=0.1)
    assert process.log() == "go\n-1 EINTR\n"
    tap.mend()
    wait_for("it is stored", lambda: zk.get("/f.tmp")[0] == b"v", ignoring=NO_ZNODE)


# The first signal comes when the call has just begun. Those that follow stay pending, and nobody hears of them.
SYNCS = """
import ctypes, errno, os, random, signal, sys
libc = ctypes.CDLL(None, use_errno=True)
signal.signal(signal.SIGALRM, lambda *_: None)
signal.siginterrupt(signal.SIGALRM, True)
os.chdir(sys.argv[1])
random.seed(1)
for i in range(100):
    file = libc.creat(f"{i}.tmp".encode(), 0o644)
    assert libc.write(file, b"v", 1) == 1
    signal.setitimer(signal.ITIMER_REAL, random.uniform(1e-5, 3e-4), 0.01)
    said = libc.fsync(file), errno.errorcode.get(ctypes.get_errno())
    signal.setitimer(signal.ITIMER_REAL, 0)
    assert said == (-1, "EINTR"), (i, said)
"""


@long_sessions
def test_no_signal_comes_too_early(bench, tap, new_mount):
    """The kernel tells of a signal on another way than of the call that it is for, and may be faster."""
    mount = new_mount(hosts=tap.hosts, options=[LONG_SESSION])
    os.listdir(mount.path)
    tap.cut()
    wait_for("the mount knows", lambda: mount.session()["state"] == "connecting")
    assert bench.spawn([sys.executable, "-I", "-c", SYNCS, mount.path], "syncs").wait() == 0
    tap.mend()
