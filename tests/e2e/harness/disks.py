# SPDX-License-Identifier: Apache-2.0
"""Disks that are full, slow or broken, and logs whose end has not reached them."""
from pathlib import Path

import pytest

FAULTS = Path(__file__).resolve().parents[1] / "faults"

# What a server of ours says when its disk does not work.
LEFT = "leaving the quorum until the disk works"


def preload(bench, name):
    """Builds a library from faults/, and returns the environment that preloads it."""
    library = bench.path(f"{name}.so")
    if not library.exists():
        flags = ["-D_GNU_SOURCE", "-O1", "-shared", "-fPIC"]
        bench.run(["gcc", *flags, "-o", library, FAULTS / f"{name}.c", "-ldl"])
    asan_options = bench.environment()["ASAN_OPTIONS"] + ":verify_asan_link_order=0"
    return {"LD_PRELOAD": str(library), "ASAN_OPTIONS": asan_options}


def in_a_shared_folder(bench):
    """The environment of a program whose files are on another host, by NFS or the like."""
    return preload(bench, "shared_folder")


def give_orders(bench, server):
    """Before its start: its disk does what is written to server.order, while that is there. A number is how
    many ms each sync takes, "hang" and "readonly" say themselves, "fail" is an EIO."""
    server.order = bench.path(f"{server.name}-order")
    server.environment = {**preload(bench, "slow_sync"), "ZKFS_SYNC_FILE": str(server.order)}
    return server


def fill(folder):
    """Leaves no byte free. Returns the file that takes them."""
    ballast = folder / "ballast"
    with open(ballast, "wb", buffering=0) as file:
        with pytest.raises(OSError, match="No space left"):
            while True:
                file.write(bytes(4096))
    return ballast


def newest_log(server):
    logs = (server.data / "version-2").glob("log.*")
    return max(logs, key=lambda log: int(log.suffix[1:], 16))


def tear(log):
    """The last 20 bytes that were written are zeros instead: less than any record."""
    content = log.read_bytes()
    written = len(content.rstrip(b"\0"))
    with open(log, "r+b") as file:
        file.seek(written - 20)
        file.write(bytes(20))
