# SPDX-License-Identifier: Apache-2.0
"""Jobs across a network: a mount, a client that pipelines all it can, and sshfs, each through the same relay."""
import shutil
import socket
import subprocess
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

from harness import rawzk as z
from harness.bench import Bench
from harness.mounts import Mount
from harness.latency import SFTP, Relay
from harness.servers import Server
from programs import say

RTTS_MS = (2, 20)
SFTP_SERVER = "/usr/lib/openssh/sftp-server"
VALUE = b"value\n"
DEEP = ["/a", "/a/b", "/a/b/c", "/a/b/c/d", "/a/b/c/d/e"]
EPHEMERAL_SEQUENTIAL = 3

# Requests that do not need each other's replies.
Burst = list[tuple[int, bytes]]


class Job(NamedTuple):
    command: str  # runs in the mount's root
    bursts: list[Burst]  # the same job for a client
    before: str = "true"
    has_sshfs: bool = True  # its locks are local


def dirs(top: str) -> list[str]:
    return [f"{top}/d{n}" for n in range(100)]


def files(top: str) -> list[str]:
    return [f"{folder}/f{n}" for folder in dirs(top) for n in range(10)]


def creates(folders: list[str], paths: list[str]) -> Burst:
    nodes = [(path, None) for path in folders] + [(path, VALUE) for path in paths]
    return [(z.CREATE, z.create_body(path, data)) for path, data in nodes]


def reads(op: int, paths: list[str]) -> Burst:
    return [(op, z.watched(path)) for path in paths]


def walk(top: str, op: int) -> list[Burst]:
    return [reads(z.GET_CHILDREN, [top]), reads(z.GET_CHILDREN, dirs(top)), reads(op, files(top))]


def jobs(source: Path, new_name: str) -> dict[str, Job]:
    """The jobs run in this order. They leave the tree as it was, except for the copies whose names end in new_name."""
    edited = [f"{folder}/f0" for folder in dirs("/raw")]
    edits = [reads(z.GET_DATA, edited), [(z.SET_DATA, z.set_body(path, b"edited\n")) for path in edited]]
    synced = f"/raw-{new_name}"
    new_files = creates([synced, *dirs(synced)[:10]], files(synced)[:100])
    deletes: Burst = [(z.DELETE, z.versioned(path)) for path in [*files("/raw"), *dirs("/raw"), "/raw"]]
    entry: Burst = [(z.CREATE, z.create_body("/queue/lock-", flags=EPHEMERAL_SEQUENTIAL))]
    return {
        "cold `cat` at depth 6": Job("cat a/b/c/d/e/f", [reads(z.GET_DATA, ["/a/b/c/d/e/f"])]),
        "`find`": Job("find tree", walk("/tree", z.EXISTS)),
        "`grep -r`": Job("grep -r value tree", walk("/tree", z.GET_DATA)),
        "`tar`": Job("tar c tree | cat", walk("/tree", z.GET_DATA)),
        "`cp -r` into the mount": Job(f"cp -r {source} copy", [creates(["/raw", *dirs("/raw")], files("/raw"))]),
        "`rsync -r` of 100 new files": Job(f"rsync -r {source}/d? {new_name}", [new_files]),
        "`sed -i` on 100 files": Job("sed -i s/value/edited/ $(seq -f copy/d%g/f0 0 99)", edits),
        "`rm -r`": Job("rm -r copy", [*walk("/raw", z.EXISTS), deletes]),
        "first `flock`": Job("flock f true", [entry + reads(z.GET_CHILDREN, ["/queue"])], "cat f", False),
    }


def send(conn: Any, bursts: list[Burst]) -> None:
    for burst in bursts:
        conn.send(b"".join(z.jbuf(z.jint(n + 1) + z.jint(op) + body) for n, (op, body) in enumerate(burst)))
        for _ in burst:
            assert conn.answer().err == 0


def shell(command: str, folder: Path) -> None:
    """The shell changes the directory: with cwd=, Python would block the relay's threads until the mount has replied."""
    subprocess.run(["sh", "-c", f'cd "$0" && {command}', folder], check=True, stdout=subprocess.DEVNULL)


def measure(relay: Relay, job: Callable[[], None]) -> dict[str, int]:
    cost = relay.measure(job)
    return {"round_trips": cost.round_trips, "requests": cost.requests, "ms": round(cost.seconds * 1000)}


def on_mount(bench: Bench, server: Server, rtt: float, job: Job) -> dict[str, int]:
    with Relay(server.port, rtt) as relay:
        mount = Mount(bench, relay.hosts).start()
        try:
            shell(job.before, mount.path)
            mount.sync()
            return measure(relay, partial(shell, job.command, mount.path))
        finally:
            mount.unmount()


def on_client(server: Server, rtt: float, job: Job) -> dict[str, int]:
    with Relay(server.port, rtt) as relay, z.RawConn(relay.port) as conn:
        conn.connect()
        return measure(relay, partial(send, conn, job.bursts))


@contextmanager
def sftp_server() -> Iterator[int]:
    """Yields a loopback port that serves one connection. Without ssh, the relay can count the requests."""

    def serve() -> None:
        with suppress(OSError), listener.accept()[0] as conn:
            conn.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            subprocess.run([SFTP_SERVER], stdin=conn.fileno(), stdout=conn.fileno(), check=False)

    with socket.create_server(("127.0.0.1", 0)) as listener:
        thread = threading.Thread(target=serve)
        thread.start()
        try:
            yield listener.getsockname()[1]
        finally:
            listener.shutdown(socket.SHUT_RDWR)
            thread.join()


def on_sshfs(root: Path, point: Path, rtt: float, job: Job) -> dict[str, int]:
    with sftp_server() as port, Relay(port, rtt, SFTP) as relay:
        subprocess.run(["sshfs", "-o", f"directport={relay.port}", f"127.0.0.1:{root}", point], check=True)
        try:
            return measure(relay, partial(shell, job.command, point))
        finally:
            subprocess.run(["fusermount3", "-u", point], check=True)


def bench_trips(bench: Bench) -> dict[str, Any]:
    """{round-trip time in ms: {job: {contender: figures}}}, on a new mount or connection each."""
    folders, paths = [*DEEP, "/queue", "/tree", *dirs("/tree")], ["/f", "/a/b/c/d/e/f", *files("/tree")]
    root, point = bench.path("exported"), bench.path("sshfs")
    point.mkdir()
    for folder in folders:
        (root / folder[1:]).mkdir(parents=True)
    for path in paths:
        (root / path[1:]).write_bytes(VALUE)
    source = shutil.copytree(root / "tree", bench.path("source"))
    server = Server(bench, "zkserver", "zkserver", tickTime=2000).start()
    rows: dict[str, Any] = {}
    try:
        send(server.raw(), [creates(folders, paths)])
        for ms in RTTS_MS:
            for title, job in jobs(source, f"synced-{ms}").items():
                say(f"{title}, {ms} ms")
                row = {"mount": on_mount(bench, server, ms / 1000, job), "client": on_client(server, ms / 1000, job)}
                if job.has_sshfs:
                    row["sshfs"] = on_sshfs(root, point, ms / 1000, job)
                rows.setdefault(str(ms), {})[title] = row
    finally:
        server.close_clients()
        server.stop()
    return rows
