# SPDX-License-Identifier: Apache-2.0
"""The data that each release has stored: what tests/data/make-samples and the tests in stored/ must agree on."""
import json
import re

import pytest

from .bench import REPO
from .members import THREE, Filed
from .servers import NEVER_MS
from .tree import read_tree

FOLDER = REPO / "tests/data/releases"
RELEASES = sorted(archive.name.removesuffix(".tar.gz") for archive in FOLDER.glob("*.tar.gz"))

# Each sample is a directory in a release's archive. The table has the first release that could write it.
FIRST_RELEASES = {
    "standalone": "0.1.0-1",
    "ensemble": "0.1.0-1",
    "no-lines": "0.1.0-2",
    "export": "0.1.0-3",
    "posix": "0.1.0-3",
    "special": "0.2.0",
    "queue": "0.2.0",
    "group": "0.2.0",
    "installed": "0.2.0",
    "interrupted": "0.3.0",
    "new-disk": "0.3.0",
    "one-line": "0.4.0",
    "file-history": "0.5.0",
    "directory-history": "0.6.0",
    "skipped-number": "0.7.0",
    "waves": "0.8.0",
    "secrets": "0.8.0",
    "damaged": "0.9.0",
}

# A disk cache and a member record contain addresses, so their servers need the same ports in a private network.
CLIENT_PORT = 2181
LINES = {sid: f"127.0.0.1:{2880 + sid}:{3880 + sid}" for sid in (1, 2, 3, 4, 5)}
# Sessions outlast the test, so that their ephemeral znodes stay.
SETTINGS = {"maxSessionTimeout": NEVER_MS}
LOGIN = "ann:first"


def is_since(release, first):
    def numbers(name):
        return [int(number) for number in re.findall(r"\d+", name)]

    return numbers(release) >= numbers(first)


def each_release(*names, since="0"):
    """Runs a test with these samples of each release that has them, through the fixture `sample`."""
    pairs = [(release, name) for name in names for release in RELEASES if is_since(release, FIRST_RELEASES[name]) and is_since(release, since)]
    return pytest.mark.parametrize("sample", pairs, ids=map("-".join, pairs), indirect=True)


class Sample:
    """An unpacked sample."""

    def __init__(self, bench, release, name):
        self.release, self.name, self.path = release, name, bench.path(name)
        bench.run(["tar", "--xattrs", "--no-same-owner", "-xpf", FOLDER / f"{release}.tar.gz", name])

    def __truediv__(self, name):
        return self.path / name

    def read_note(self, name):
        return json.loads((self / f"{name}.json").read_text())


def describe_tree(server):
    """Returns {path: [data in hex, Stat, ACL]}, as JSON would. Each member sets the Stat of /zookeeper/config by itself."""
    return {
        path: [None if data is None else data.hex(), [] if path == "/zookeeper/config" else list(stat), [list(entry) for entry in acl]]
        for path, (data, stat, acl) in read_tree(server).items()
    }


def make_ensemble(bench):
    ensemble = Filed(bench, ["zkserver"] * len(LINES))
    ensemble.lines = LINES
    for server in ensemble.servers:
        ensemble.write_file(server, THREE)
    return ensemble


def identify_directory(bench, path):
    """Returns the inode number, and the seconds and nanoseconds of its birth."""
    return [int(number) for number in re.findall(r"\d+", bench.run(["stat", "-c", "%i %.9W", path]).stdout)]
