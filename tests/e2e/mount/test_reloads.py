# SPDX-License-Identifier: Apache-2.0
"""Real watchers against the usual ways of saving a file: each must end on the stored value, as in a local directory."""
import contextlib
import itertools
import os
import re
import signal
import time

import pytest

from harness import java, npm
from harness.bench import REPO, ZKCLI
from harness.latency import Relay
from harness.waiting import wait_for

SOURCES = REPO / "tests/e2e/clients/watchers"

# $NEW is a local file with the line $LINE.
SAVES = {
    "echo": 'echo "$LINE" > app.yml',
    "tee": 'echo "$LINE" | tee app.yml',
    "cp": 'cp "$NEW" app.yml',
    "sed -i": 'sed -i "s/.*/$LINE/" app.yml',
    "sed -i.bak": 'sed -i.bak "s/.*/$LINE/" app.yml',
    "vim": 'vim -N -u NONE -i NONE -es -c "s/.*/$LINE/" -c wq app.yml',
    "rsync": 'rsync -I "$NEW" app.yml',
    "zkcli set": f'{ZKCLI} -server "$HOSTS" set /etc/app.yml "$LINE\n"',
}
ROUNDS = 2  # the first save creates a backup, and the second replaces it


def chokidar(bench):
    return ["env", f"NODE_PATH={npm.modules(bench, 'chokidar', 'chokidar@6.0.1')}", "node", SOURCES / "by_chokidar.js"]


def viper(bench):
    env = {"GO111MODULE": "off", "GOPATH": "/usr/share/gocode", "GOCACHE": str(REPO / "build/interop/viper")}
    bench.run(["go", "build", "-o", bench.path("viper"), SOURCES / "viper.go"], env=env, timeout=500)
    return [bench.path("viper")]


WATCHERS = {
    "inotifywait": lambda bench: ["sh", SOURCES / "inotifywait.sh"],
    "watchdog": lambda bench: ["/usr/bin/python3", SOURCES / "by_watchdog.py"],
    "chokidar": chokidar,
    "viper": viper,
    "java": lambda bench: java.java(java.compile_java(bench.path("classes"), [SOURCES / "Watch.java"]), "Watch"),
}
# Where the file is saved, and the round-trip time from the watcher's host to the server.
PLACES = [("local-directory", 0), *itertools.product(["same-host", "other-host"], [0, 2, 20])]
QUICK = {("inotifywait", "other-host", 2), ("watchdog", "same-host", 2)}


def cases():
    for watcher, place in itertools.product(WATCHERS, PLACES):
        marks = [] if (watcher, *place) in QUICK else [pytest.mark.interop, pytest.mark.xdist_group(watcher)]
        yield pytest.param(watcher, *place, marks=marks)


@pytest.fixture
def relay(server, rtt_ms):
    with Relay(server.port, rtt_ms / 1000) if rtt_ms else contextlib.nullcontext(server) as relay:
        yield relay


@contextlib.contextmanager
def watching(bench, argv):
    process = bench.spawn(argv, "watcher")
    process.killed_by_test = True
    try:
        wait_for(process.log, lambda: "ready" in process.log())
        yield lambda: re.findall(r"value: .*", process.log())
    finally:
        os.killpg(process.pid, signal.SIGKILL)
        process.wait()


@pytest.mark.parametrize("server_kind", ["zkserver"])
@pytest.mark.parametrize("watcher, place, rtt_ms", cases())
def test_watcher_ends_on_the_stored_value(bench, server, zk, relay, new_mount, mounts, watcher, place):
    is_local = place == "local-directory"
    zk.create("/etc", None)
    zk.create("/etc/app.yml", b"value: 10\n")
    bench.sh("mkdir etc && echo 'value: 10' > etc/app.yml", cwd=bench.folder)
    watched = bench.path("etc") if is_local else new_mount("watcher", hosts=relay.hosts) / "etc"
    written = new_mount("writer") / "etc" if place == "other-host" else watched
    saves = [save for save in SAVES for _ in range(ROUNDS) if not (is_local and save == "zkcli set")]

    with watching(bench, [*WATCHERS[watcher](bench), watched / "app.yml"]) as values:
        for number, save in enumerate(saves, 11):
            line = f"value: {number}"
            bench.path("new").write_text(line + "\n")
            bench.sh(SAVES[save], cwd=written, env={"LINE": line, "NEW": str(bench.path("new")), "HOSTS": server.hosts})
            assert is_local or zk.get("/etc/app.yml")[0].decode() == line + "\n"
            for mount in mounts:
                mount.sync()
            wait_for(lambda: f"{line} after {save}: {values()}", lambda: values()[-1:] == [line])
            if watcher == "chokidar":
                time.sleep(0.3)  # on any file system it drops a save that closely follows its last event
