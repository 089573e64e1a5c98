# SPDX-License-Identifier: Apache-2.0
"""The sequential round trips of `zkfsctl publish` for a directory, as the directory grows."""
import shutil
from pathlib import Path

from harness.bench import Bench
from harness.ctl import ZKFSCTL
from harness.lockstep import LockstepRelay
from harness.mounts import Mount
from harness.servers import Server
from markdown_table import table
from programs import say

FILES = [10, 200]


def write_version(source: Path, files: int, prefix: str, value: str) -> None:
    shutil.rmtree(source, ignore_errors=True)
    source.mkdir()
    for number in range(files):
        (source / f"{prefix}{number}.conf").write_text(f"{value}\n")


def count_trips(bench: Bench, server: Server, source: Path, top: str, has_history: bool) -> int:
    """Publishes through a new mount, which has nothing in its cache."""
    with LockstepRelay(server) as relay:
        mount = Mount(bench, relay.hosts, options=["session_timeout=40"]).start()
        try:
            history = ["--history", mount / top / "history"] if has_history else []
            words = [ZKFSCTL, "publish", source, mount / top / "conf", "--delete", *history]
            trips: int = relay.measure(lambda: bench.run(words)).round_trips
            return trips
        finally:
            mount.unmount()


def bench_directories(bench: Bench) -> dict[str, dict[str, int]]:
    """Returns {job: {column: round trips}}. Each job starts from the result of the one before."""
    jobs = {"create the directory": ("a", "1"), "change every file": ("a", "2"), "replace every name": ("b", "3")}
    rows: dict[str, dict[str, int]] = {job: {} for job in jobs}
    source = bench.path("source")
    server = Server(bench, "zkserver", tickTime=2000).start()
    try:
        for has_history in False, True:
            for files in FILES:
                column = f"{files} files" + ", with `--history`" * has_history
                say(f"publishing {column}")
                for job, version in jobs.items():
                    write_version(source, files, *version)
                    rows[job][column] = count_trips(bench, server, source, f"{files}-{has_history}", has_history)
    finally:
        server.stop()
    return rows


def describe_directories(results: dict[str, dict[str, int]]) -> str:
    columns = list(next(iter(results.values())))
    rows = [[job, *(str(trips[column]) for column in columns)] for job, trips in results.items()]
    text: str = table(["sequential round trips", *columns], rows)
    return text
