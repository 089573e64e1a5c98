# SPDX-License-Identifier: Apache-2.0
"""Whoever tries again what cannot work pauses between two tries, and its log says why, but not all the time."""
import contextlib
import os
import re
import signal
import time
from pathlib import Path

import pytest

from harness.certificates import Authority
from harness.mounts import Mount
from harness.waiting import NO_FILE, OFFLINE, TIMEOUT, holds_for, wait_for

pytestmark = pytest.mark.slow


def test_a_member_without_room_for_the_tree(small_disk, new_ensemble, bench):
    """Its disk takes what it tries, so it joins, and the leader sends the whole tree, which does not fit."""
    bench.expect_log(r" ERROR .*No space left", r" WARN +server cannot write snapshot")
    ensemble = new_ensemble(forceSnapshotSync="true")
    late = ensemble.servers[2]
    small_disk(late)
    for server in ensemble.servers[:2]:
        server.start(wait=False)
    ensemble.wait_until_serving()
    client = ensemble.client(ensemble.servers[:2])
    for number in range(8):
        client.create(f"/large{number}", bytes(900_000))
    begin = time.monotonic()
    late.start(wait=False)
    why = "cannot save the leader's snapshot, leaving the quorum until the disk works: No space left on device"
    wait_for("the third attempt fails", lambda: late.process.log().count(why) >= 3)
    assert time.monotonic() - begin >= 1 + 2
    log = late.process.log()
    assert re.findall(rf"{why}; retrying in (\d+) s", log)[:3] == ["1", "2", "4"]
    assert all(between.count("\n") < 12 for between in log.split(why)[1:3])
    for number in range(8):
        client.delete(f"/large{number}")
    wait_for("it is back when there is room", late.is_serving)


def test_a_member_whose_certificate_nobody_trusts(new_ensemble, bench):
    """Each handshake fails, with those that it dials and with those that dial it."""
    bench.expect_log(r" WARN +net (election connection|dropping quorum link)")
    ours, other = Authority(bench.path("ours")), Authority(bench.path("other"))
    ensemble = new_ensemble(sslQuorum="true", **ours.stores("ssl.quorum", ours.make("server")))
    stranger = ensemble.servers[2]
    stranger.settings.update(other.stores("ssl.quorum", other.make("server")))
    stranger.write_config()
    for server in ensemble.servers:
        server.start(wait=False)
    for server in ensemble.servers[:2]:
        wait_for(server._why_not, server.is_serving)
    begin = time.monotonic()
    told = [len(server.process.log().splitlines()) for server in ensemble.servers]
    time.sleep(15)
    told = [len(s.process.log().splitlines()) - before for s, before in zip(ensemble.servers, told)]
    assert max(told) <= 8 * (time.monotonic() - begin) / 15, told
    # Both sides dial, and of what comes again and again the log has the first.
    ours_fails = r"election connection with server.\d at \S+ failed: TLS: certificate verify failed"
    theirs_fails = r"election connection from unidentified peer 127\S+ failed: TLS: tlsv1 alert unknown ca"
    for server in ensemble.servers:
        assert re.search(f"{ours_fails}|{theirs_fails}", server.process.log())


@pytest.mark.threads
def test_an_event_helper_that_is_killed_again_and_again(bench, new_server):
    bench.expect_log(r" (WARN|ERROR) +notify the event helper exited")
    server = new_server("zkserver").start()
    client = server.client()
    client.create("/watched", b"0")
    mount = Mount(bench, server.hosts, "mnt").start()
    watch = mount.watch("watched")

    def change_and_kill():
        client.set("/watched", b"x")
        for pid in bench.tagged_pids():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                if Path(f"/proc/{pid}/comm").read_text() == "zkfs-events\n":
                    os.kill(int(pid), signal.SIGKILL)
        return "the event helper exited 4 times within 10 s" in mount.process.log()

    begin = time.monotonic()
    wait_for("the mount stops restarting the helper", change_and_kill)
    for _ in range(20):
        change_and_kill()
    restarts = mount.process.log().count("exited; restarting it")
    assert restarts <= 3 * (1 + (time.monotonic() - begin) // 10)
    time.sleep(10)
    seen = len(watch.events)
    client.set("/watched", b"last")
    wait_for("events are back", lambda: len(watch.events) > seen)
    mount.close()


@pytest.mark.apache
def test_a_server_that_takes_less_than_the_mount_sends(bench, new_server):
    """Apache's server closes the connection for a request above its jute.maxbuffer, which max_data overstates here."""
    bench.expect_log(r" WARN +zkc ")
    server = new_server("apache")
    server.jvm = [*server.jvm, "-Djute.maxbuffer=60000"]
    server.start()
    client = server.client()
    for made in [client.create_async(f"/{'x' * 150}{number}") for number in range(1000)]:
        made.get(timeout=TIMEOUT)
    mount = Mount(bench, server.hosts, "mnt").start()
    try:
        bench.run(["ls", "-l", mount.path])
        server.close_clients()
        server.restart()
        server.client().create("/new", b"new")
        wait_for("it shows what is new", lambda: mount.read("new") == b"new", ignoring=OFFLINE + NO_FILE)
        log = mount.process.log()
        assert holds_for(5, lambda: mount.process.log() == log), "it keeps reconnecting"
        assert "Rereading all znodes" not in log
    finally:
        mount.close()
