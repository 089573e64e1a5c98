# SPDX-License-Identifier: Apache-2.0
"""What a call has done is seen by the next one: the kernel has forgotten what it knew before it gets the answer."""
import fcntl
import os
import signal
import stat
from concurrent.futures import ThreadPoolExecutor

from harness.waiting import holds_for, wait_for

ROUNDS = 60


def test_acl_is_seen_at_once(mount, zk):
    for number in range(ROUNDS):
        zk.create(f"/f{number}", b"x")
    mount.shows(f"f{ROUNDS - 1}")
    for number in range(ROUNDS):
        path = mount / f"f{number}"
        assert path.stat().st_mode & 0o222
        os.setxattr(path, "user.zk.acl", b"world:anyone:ra")
        assert path.stat().st_mode & 0o222 == 0, number


def test_acl_file_is_seen_at_once(mount, zk):
    for number in range(ROUNDS):
        zk.create(f"/d{number}")
        zk.create(f"/d{number}/kid")
    mount.shows(f"d{ROUNDS - 1}/kid")
    for number in range(ROUNDS):
        path = mount / f"d{number}"
        assert path.stat().st_mode & 0o222
        (path / ".zk/acl").write_text("world:anyone:ra")
        assert path.stat().st_mode & 0o222 == 0, number


def test_kind_is_seen_at_once(mount, zk):
    for number in range(ROUNDS):
        zk.create(f"/f{number}", b"")
    mount.shows(f"f{ROUNDS - 1}")
    for number in range(ROUNDS):
        path = mount / f"f{number}"
        assert stat.S_ISREG(path.stat().st_mode)
        os.setxattr(path, "user.zk.kind", b"directory")
        assert stat.S_ISDIR(path.stat().st_mode), number


def test_made_name_is_seen_at_once(mount):
    os.listdir(mount.path)
    for number in range(ROUNDS):
        path = mount / f"n{number}"
        assert not path.exists()
        (mount / f".zk/container/n{number}").touch()
        assert path.exists(), number


def test_lock_is_seen_at_once(mount, zk):
    """Each read of a file that is locked asks the daemon: should that have stood still for too long the lock is lost."""
    with ThreadPoolExecutor(1) as pool:
        for number in range(20):
            zk.create(f"/f{number}", b"value")
            mount.shows(f"f{number}")
            for _ in range(3):  # the kernel keeps bytes and attributes
                assert mount.read(f"f{number}") == b"value"
            file = os.open(mount / f"f{number}", os.O_RDONLY)
            assert os.read(file, 9) == b"value"
            fcntl.flock(file, fcntl.LOCK_EX)
            mount.process.signal(signal.SIGSTOP)
            try:
                wait_for("it stands still", mount.process.stands_still)
                reading = pool.submit(os.pread, file, 9, 0)
                assert holds_for(0.05, lambda r=reading: not r.done()), number
            finally:
                mount.process.signal(signal.SIGCONT)
            assert reading.result() == b"value"
            os.close(file)
