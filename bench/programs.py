# SPDX-License-Identifier: Apache-2.0
"""What the parts of `make bench` share: our load generators, a large directory, and a word on what goes on."""
import json
import resource
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, NamedTuple

from harness import rawzk as z
from harness.bench import REPO, Bench
from harness.servers import Server

BIN = REPO / "build" / "rel" / "bin"


@contextmanager
def scratch_bench(complaints: list[str]) -> Iterator[Bench]:
    """A bench in a folder that is removed afterwards. What has gone wrong there is added to the complaints."""
    folder = Path(tempfile.mkdtemp(prefix="zkfs-bench-"))
    bench = Bench("bench", folder / "run")
    try:
        yield bench
    finally:
        complaints += bench.close()
        shutil.rmtree(folder, ignore_errors=True)


def exit_status(complaints: list[str]) -> int:
    """Prints the complaints, and returns 1 if there are any."""
    for complaint in complaints:
        print(complaint, file=sys.stderr)
    return int(bool(complaints))


def run(program: str, *arguments: object) -> dict[str, Any]:
    """What one of our programs prints."""
    argv = [str(a) for a in (BIN / program, *arguments)]
    done = subprocess.run(argv, check=True, capture_output=True, text=True)
    printed: dict[str, Any] = json.loads(done.stdout)
    return printed


class Timed(NamedTuple):
    ms: float
    cpu_ms: float
    output: str


def timed(*argv: object) -> Timed:
    """Runs a command, which must succeed. No other thread may reap a process meanwhile."""
    with tempfile.TemporaryFile("w+") as file:
        before, begin = resource.getrusage(resource.RUSAGE_CHILDREN), time.monotonic()
        status = subprocess.call([str(word) for word in argv], stdin=subprocess.DEVNULL, stdout=file, stderr=file)
        seconds, after = time.monotonic() - begin, resource.getrusage(resource.RUSAGE_CHILDREN)
        file.seek(0)
        output = file.read()
    assert status == 0, f"{argv}: {output[-2000:]}"
    return Timed(seconds * 1000, (after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime) * 1000, output)


def apache_version() -> str:
    argv = ["dpkg-query", "-Wf", "${source:Upstream-Version}", "libzookeeper-java"]
    return subprocess.run(argv, capture_output=True, text=True).stdout


def say(text: str) -> None:
    print(f"    {text} ...", file=sys.stderr, flush=True)


def create_children(server: Server, path: str, count: int) -> None:
    """PATH/n0 ..."""
    conn = server.raw()
    conn.ok(z.CREATE, z.create_body(path, None))
    for begin in range(0, count, 500):
        for number in range(begin, begin + 500):
            conn.request(z.CREATE, z.create_body(f"{path}/n{number}", b"v" * 100))
        for _ in range(500):
            assert conn.answer().err == 0
    conn.close()
