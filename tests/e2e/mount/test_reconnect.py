# SPDX-License-Identifier: Apache-2.0
"""A reconnect keeps the session and restores its watches, however many there are."""
import os

import pytest

from harness import rawzk
from harness.waiting import wait_for

pytestmark = pytest.mark.threads

NAMES = [f"{number:0200}" for number in range(300)]


@pytest.fixture
def mount(tap, new_mount, zk):
    """Has more watches than fit in one request of max_data bytes."""
    transaction = zk.transaction()
    transaction.create("/d")
    for name in NAMES:
        transaction.create(f"/d/{name}", b"old")
    transaction.commit()
    mount = new_mount(hosts=tap.hosts, options=["max_data=50000", "session_timeout=40"])
    assert all(mount.read(f"d/{name}") == b"old" for name in NAMES)
    mount.sync()
    return mount


def test_reconnect_reads_only_what_changed(tap, mount, zk):
    session = mount.session_id()
    tap.cut()
    zk.set(f"/d/{NAMES[0]}", b"missed")
    zk.delete(f"/d/{NAMES[1]}")
    tap.forget()
    tap.mend()
    mount.sync()
    assert sum(asked.op == rawzk.SET_WATCHES for asked in tap.asked) > 1
    assert len({asked.path for asked in tap.asked}) < 10
    assert mount.read(f"d/{NAMES[0]}") == b"missed"
    assert not os.path.exists(mount / "d" / NAMES[1])

    transaction = zk.transaction()
    for name in NAMES[2:]:
        transaction.set_data(f"/d/{name}", b"new")
    transaction.commit()
    mount.sync()
    assert all(mount.read(f"d/{name}") == b"new" for name in NAMES[2:])
    assert mount.session_id() == session


def test_read_back_of_a_lost_write_follows_a_sync(tap, new_mount, zk):
    zk.create("/f", b"old")
    mount = new_mount(hosts=tap.hosts)
    assert mount.read("f") == b"old"
    tap.lose_answer(rawzk.SET_DATA, then=tap.forget)
    mount.write("f", b"new")
    assert [asked.op for asked in tap.asked[:2]] == [rawzk.SET_WATCHES, rawzk.SYNC]


def test_rejected_watches_are_dropped_within_the_session(tap, mount, zk):
    session = mount.session_id()
    tap.refuse(rawzk.SET_WATCHES)
    tap.cut()
    zk.set(f"/d/{NAMES[0]}", b"missed")
    tap.mend()
    wait_for("the mount gives up its watches", lambda: "Rereading all znodes" in mount.process.log())
    tap.refuse()
    wait_for("it shows the change", lambda: mount.read(f"d/{NAMES[0]}") == b"missed")
    assert mount.session_id() == session
