# SPDX-License-Identifier: Apache-2.0
"""A thousand clients sync and read a value of 1 MB at once, and take their replies only once the server's memory has stopped
growing, as on a congested link. Another client keeps reading a small value."""
import ctypes
import multiprocessing
import time
from typing import Any

from harness import herd, keepalive
from harness import rawzk as z
from harness.bench import Bench
from harness.servers import Server
from markdown_table import table
from programs import say

READERS = 1000
PAUSE_SECONDS = 2
PROBE_SECONDS = 0.01


def probe(conn: z.RawConn, worst_ms: ctypes.c_double) -> None:
    while True:
        begin = time.monotonic()
        conn.ok(z.GET_DATA, z.watched("/"))
        worst_ms.value = max(worst_ms.value, (time.monotonic() - begin) * 1000)
        time.sleep(PROBE_SECONDS)


def bench_large_value(bench: Bench) -> dict[str, Any]:
    say(f"{READERS} readers of a large value")
    herd.allow_many_descriptors()
    server = Server(bench, "zkserver", "large-value", **herd.SETTINGS).start()
    context = multiprocessing.get_context("fork")
    worst_ms = context.RawValue(ctypes.c_double, 0.0)
    try:
        with herd.Herd(server, READERS) as readers:
            conn = server.raw()
            keepalive.remove(conn)  # or the child would get the replies to this process's pings
            other = context.Process(target=probe, args=(conn, worst_ms), daemon=True)
            other.start()
            readers.ask()
            peak_mb = 0
            while peak_mb < (peak_mb := herd.peak_bytes(server) >> 20):
                time.sleep(PAUSE_SECONDS)
            disconnected = readers.read()
            assert other.is_alive(), "the other client has failed"
            result = {"peak_mb": herd.peak_bytes(server) >> 20, "disconnected": disconnected, "worst_ms": worst_ms.value}
            other.kill()
            other.join()
    finally:
        server.close_clients()
        server.stop()
    return result


def describe_large_value(result: dict[str, Any]) -> str:
    rows = [
        ["peak memory of the server, MB", result["peak_mb"]],
        ["readers disconnected", result["disconnected"]],
        ["worst latency of another client, ms", f"{result['worst_ms']:.0f}"],
    ]
    text: str = table([f"{READERS:,} readers of 1 MB", "zkserver"], rows)
    return text
