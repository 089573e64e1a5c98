# SPDX-License-Identifier: Apache-2.0
"""The mount refuses a transaction that Apache's server could not read back. zkserver writes the same transactions, so its
log shows their lengths."""
import errno
import os
import re
import socket
import struct

import pytest

from harness import rawzk
from harness.bench import BROKEN_LINE
from harness.mounts import Mount
from harness.old_server import OldServer
from harness.txnlog import longest_transaction

MAXBUFFER = 20000
DEFAULT_MAXBUFFER = 1048575
FILES = 100
REFUSED = r"WARN +zkc a write of path=\S+ is refused"
TOO_LONG = r"WARN +zkc a write of path=\S+ is refused: .* needs jute.maxbuffer=(\d+) "
UPDATE_REFUSED = "WARN +update an update was refused"
LOW_LIMIT = pytest.mark.own_server(jute__maxbuffer=MAXBUFFER)

pytestmark = [pytest.mark.threads, pytest.mark.parametrize("server_kind", ["zkserver"])]


def login(bench, count=4, length=40):
    """Returns the options of a mount with several logins. The server drops the repeated login and the repeated ACL entry."""
    file = bench.path("login")
    file.touch(0o600)
    file.write_text("".join(f"digest:{number:0{length}}:secret\n" for number in [0, *range(count)]))
    return [f"auth_file={file}", "acl=auth::cdrwa", "acl=auth::cdrwa"]


def update(mount, name, size, files=FILES):
    """Creates a directory, and then its files in one transaction. The first file has this size. Returns 0 or the errno."""
    (mount / name).mkdir()
    items = [f"create 0644 {size * (n == 0)} {n:05}\n" + "x" * size * (n == 0) for n in range(files)]
    try:
        with open(mount / name / ".zk/update", "wb", buffering=0) as file:
            file.write("\n".join(["zkfs-update 1", *items, f"end {files}\n"]).encode())
            os.fsync(file.fileno())
    except OSError as error:
        assert not os.listdir(mount / name)
        return error.errno
    return 0


@LOW_LIMIT
@pytest.mark.parametrize("chroot", ["", "/app"])
def test_the_limit_is_exact(bench, server, tap, new_mount, zk, chroot):
    bench.expect_log(TOO_LONG, UPDATE_REFUSED)
    zk.create("/app")
    mount = new_mount(hosts=tap.hosts + chroot, options=[*login(bench), f"max_data={MAXBUFFER}"])
    assert update(mount, "a", 0) == 0
    room = 2 * MAXBUFFER - longest_transaction(server)
    assert update(mount, "b", room) == 0
    assert longest_transaction(server) == 2 * MAXBUFFER
    assert "WARN" not in mount.process.log()
    tap.forget()
    assert update(mount, "c", room + 1) == update(mount, "d", room + 3) == errno.EFBIG
    assert rawzk.MULTI not in [asked.op for asked in tap.asked]
    assert re.findall(TOO_LONG, mount.process.log()) == [str(MAXBUFFER + 1), str(MAXBUFFER + 2)]
    assert "connection lost" not in mount.process.log()


@LOW_LIMIT
def test_3_4_has_the_lower_limit_until_it_is_upgraded(bench, server):
    bench.expect_log(REFUSED, UPDATE_REFUSED, BROKEN_LINE)
    digest_bytes = 12  # zkserver logs a digest, which ZooKeeper 3.4 does not have
    with OldServer(server, "3.4") as relay:
        mount = Mount(bench, relay.hosts, options=[*login(bench, count=2), f"max_data={MAXBUFFER}"]).start()
        assert update(mount, "a", 0) == 0
        room = MAXBUFFER + 1024 - (longest_transaction(server) - digest_bytes)
        assert update(mount, "b", room) == 0
        assert update(mount, "c", room + 1) == errno.EFBIG
        relay.become("3.9")
        mount.sync()
        assert update(mount, "d", room + 1) == 0
        mount.close()


def skip_acls(client, xid):
    bad_version = -103
    client.sendall(struct.pack(">iiqi", 16, xid, 0, bad_version))


def hang_up(client, _):
    client.shutdown(socket.SHUT_RDWR)


def stay_silent(*_):
    pass


@LOW_LIMIT
@pytest.mark.parametrize("reaction", [None, hang_up, pytest.param(stay_silent, marks=pytest.mark.slow)])
def test_3_4_gets_a_long_write_only_while_it_says_that_it_skips_acls(bench, server, zk, reaction):
    """Without a reaction of the relay, the server answers as one that checks ACLs."""
    bench.expect_log(REFUSED, UPDATE_REFUSED, BROKEN_LINE)
    with OldServer(server, "3.4") as relay:
        mount = Mount(bench, relay.hosts, options=[*login(bench, count=2), f"max_data={MAXBUFFER}"]).start()
        relay.on_empty_acl = reaction
        assert update(mount, "a", MAXBUFFER // 4) == errno.EFBIG
        relay.on_empty_acl = skip_acls
        assert update(mount, "b", MAXBUFFER // 4) == 0
        assert zk.exists("/").aversion == 0
        mount.close()


def test_a_low_max_data_does_not_lower_the_limit(bench, server, new_mount):
    mount = new_mount(options=[*login(bench, count=12), f"max_data={MAXBUFFER}"])
    assert update(mount, "a", 0) == 0
    assert longest_transaction(server) > 2 * MAXBUFFER


@pytest.mark.own_server(jute__maxbuffer=2 * DEFAULT_MAXBUFFER)
def test_a_raised_maxbuffer_counts_without_max_data(bench, server, new_mount):
    mount = new_mount(options=login(bench, count=12, length=2000))
    assert update(mount, "a", 0) == 0
    assert longest_transaction(server) > 2 * DEFAULT_MAXBUFFER


@pytest.mark.own_server(jute__maxbuffer=2 * DEFAULT_MAXBUFFER)
def test_without_a_second_connection_the_write_is_sent_with_a_warning(bench, server, tap, new_mount):
    bench.expect_log("may need jute.maxbuffer")
    mount = new_mount(hosts=tap.hosts, options=[*login(bench, count=12, length=2000), f"max_data={MAXBUFFER}"])
    tap.reachable = False
    assert update(mount, "a", 0, files=2) == 0
    assert longest_transaction(server) > 2 * MAXBUFFER and "WARN" not in mount.process.log()
    assert update(mount, "b", 0) == 0
    assert longest_transaction(server) > 2 * DEFAULT_MAXBUFFER and "may need jute.maxbuffer" in mount.process.log()


@LOW_LIMIT
def test_a_refusal_by_zkserver_is_efbig_too(bench, new_mount):
    """The mount trusts its max_data=, which is too high here."""
    bench.expect_log(UPDATE_REFUSED)
    assert update(new_mount(options=login(bench, count=12)), "a", 0) == errno.EFBIG
