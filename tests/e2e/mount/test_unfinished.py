# SPDX-License-Identifier: Apache-2.0
"""A file whose znode must exist before it is written raises CLOSE_WRITE on other hosts only when its writer has closed it."""
import errno
import fcntl
import os
import signal
import tempfile

import pytest
from kazoo.security import make_acl

from harness import rawzk
from harness.files import fails_with
from harness.servers import NEVER_MS
from harness.takeover import PATIENT, replace
from harness.waiting import wait_for

pytestmark = pytest.mark.own_server(maxSessionTimeout=NEVER_MS)

EVENTS = ["create", "close_write", "move", "delete"]
CREATE, CLOSE_WRITE = "CREATE", "CLOSE,CLOSE_WRITE"


@pytest.fixture
def here(new_mount):
    return new_mount("here", options=PATIENT)


@pytest.fixture
def there(new_mount):
    return new_mount("there", options=PATIENT)


def events_of(name, watcher, *mounts):
    for mount in mounts:
        mount.sync()
    return watcher.kinds(name)


def start_copy(bench, mount, name):
    """Starts a cp that has created its target, and returns it with the pipe from which it reads the contents."""
    source = bench.path(f"source-{name}")
    os.mkfifo(source)
    copy = bench.spawn(["cp", source, mount / name], "cp")
    pipe = open(source, "wb")
    mount.shows(name)
    return copy, pipe


@pytest.mark.settings
@pytest.mark.watches
@pytest.mark.apache_ci
@pytest.mark.apache_old
@pytest.mark.old_kernel
@pytest.mark.parametrize("contents", [b"contents", b""])
def test_copy_raises_one_close_write_when_it_has_ended(bench, here, there, contents):
    watcher = there.watch("", events=EVENTS)
    copy, pipe = start_copy(bench, here, "f")
    with pipe:
        assert events_of("f", watcher, here, there) == [CREATE]
        pipe.write(contents)
    assert copy.wait() == 0
    watcher.wait("f", "CLOSE_WRITE")
    assert (there.read("f"), events_of("f", watcher, here, there)) == (contents, [CREATE, CLOSE_WRITE])


@pytest.mark.parametrize("contents", [b"contents", b""])
@pytest.mark.parametrize("early", ["lock", "second open", "attribute"])
def test_file_that_is_created_early_raises_one_close_write(here, there, zk, early, contents):
    watcher = there.watch("", events=EVENTS)
    with open(here / "f", "wb", buffering=0) as file:
        if early == "lock":
            fcntl.flock(file, fcntl.LOCK_EX)
        elif early == "second open":
            open(here / "f", "r+b").close()
        else:
            os.getxattr(here / "f", "user.zk.czxid")
        assert zk.exists("/f")
        assert events_of("f", watcher, here, there) == [CREATE]
        file.write(contents)
    watcher.wait("f", "CLOSE_WRITE")
    assert (there.read("f"), events_of("f", watcher, here, there)) == (contents, [CREATE, CLOSE_WRITE])


@pytest.mark.parametrize("contents", [b"contents", b""])
@pytest.mark.parametrize("side, how", [("writer", "kill"), ("writer", "reload"), ("watcher", "kill"), ("watcher", "reload")])
def test_copy_raises_one_close_write_across_a_takeover(bench, here, there, side, how, contents):
    watcher = there.watch("", events=EVENTS)
    copy, pipe = start_copy(bench, here, "f")
    with pipe:
        assert events_of("f", watcher, here, there) == [CREATE]
        replace(here if side == "writer" else there, how)
        assert events_of("f", watcher, here, there) == [CREATE]
        pipe.write(contents)
    assert copy.wait() == 0
    watcher.wait("f", "CLOSE_WRITE")
    assert (there.read("f"), events_of("f", watcher, here, there)) == (contents, [CREATE, CLOSE_WRITE])


def test_empty_file_that_is_closed_in_an_outage_is_announced_afterwards(tap, new_mount, there):
    here = new_mount("here", hosts=tap.hosts, options=PATIENT)
    watcher = there.watch("", events=EVENTS)
    with open(here / "flag", "xb"):
        tap.cut()
        wait_for("the mount has noticed", lambda: here.session()["state"] != "connected")
    assert events_of("flag", watcher, there) == [CREATE]
    tap.mend()
    watcher.wait("flag", "CLOSE_WRITE")


@pytest.mark.old_kernel
def test_flag_files_and_empty_znodes_of_other_clients_are_not_delayed(bench, here, there, zk):
    watcher = there.watch("", events=EVENTS)
    bench.sh("touch touched; : >emptied; set -C; : >exclusive", cwd=here.path)
    zk.create("/plain", b"")
    for name, sets in ("once", 1), ("thrice", 3):
        transaction = zk.transaction()
        transaction.create(f"/{name}", b"")
        for _ in range(sets):
            transaction.set_data(f"/{name}", b"")
        transaction.commit()
    transaction = zk.transaction()
    transaction.create("/ephemeral", b"", ephemeral=True)
    transaction.set_data("/ephemeral", b"")
    transaction.set_data("/ephemeral", b"")
    transaction.commit()
    for name in "touched", "emptied", "exclusive", "plain", "once", "thrice", "ephemeral":
        assert events_of(name, watcher, here, there)[:2] == [CREATE, CLOSE_WRITE], name


@pytest.mark.parametrize("remedy", ["touch f", "echo x >f", ": >f"])
def test_file_of_a_dead_host_stays_unfinished_until_it_is_saved_or_touched(bench, new_mount, there, zk, remedy):
    transaction = zk.transaction()
    transaction.create("/f", b"")
    transaction.set_data("/f", b"")
    transaction.set_data("/f", b"")
    watcher = there.watch("", events=EVENTS)
    transaction.commit()
    assert events_of("f", watcher, there) == [CREATE]
    bench.sh(remedy, cwd=new_mount("other").path)
    watcher.wait("f", "CLOSE_WRITE")


def test_killed_copy_is_announced(bench, here, there):
    """Its host closes the file, as on a local disk."""
    watcher = there.watch("", events=EVENTS)
    copy, pipe = start_copy(bench, here, "f")
    with pipe:
        copy.killed_by_test = True
        copy.signal(signal.SIGKILL)
        watcher.wait("f", "CLOSE_WRITE")


@pytest.mark.settings
@pytest.mark.apache_ci
def test_exclusive_create_of_a_tmp_file_excludes_other_hosts(here, there, zk):
    with open(here / "job.tmp", "xb"):
        assert zk.exists("/job.tmp")
        fails_with(errno.EEXIST, open, there / "job.tmp", "xb")


def test_exclusive_tmp_file_gets_the_acl_of_the_file_that_it_may_replace(bench, here, zk):
    private = [make_acl("ip", "127.0.0.1", all=True)]
    zk.create("/key", b"old", acl=private)
    bench.path("new").write_text("secret")
    bench.run(["cp", "new", here / "key.tmp"])
    assert (zk.get("/key.tmp")[0], zk.get_acls("/key.tmp")[0]) == (b"secret", private)
    os.rename(here / "key.tmp", here / "key")
    assert (zk.get("/key")[0], zk.get_acls("/key")[0]) == (b"secret", private)


def create_as_java_does(suffix, dir):
    name = dir / f"key4350718216733290611{suffix}"
    return os.open(name, os.O_RDWR | os.O_CREAT | os.O_EXCL, 0o666), name


@pytest.mark.parametrize("create", [tempfile.mkstemp, create_as_java_does])
def test_private_file_of_mkstemp_is_never_stored_under_its_own_name(here, zk, create):
    """Its name does not tell which file it will replace."""
    zk.create("/key", b"old", acl=[make_acl("ip", "127.0.0.1", all=True)])
    here.shows("key")
    changes = zk.exists("/").cversion
    fd, name = create(suffix=".tmp", dir=here.path)
    os.write(fd, b"secret")
    os.replace(name, here / "key")
    os.close(fd)
    assert (zk.get("/key")[0], zk.exists("/").cversion) == (b"secret", changes)


@pytest.mark.old_kernel
def test_claim_under_a_strict_umask_excludes_other_hosts(bench, here, there):
    claim = "umask 077; set -C; exec 3>{}/nightly-job.tmp"
    script = f"{claim.format(here.path)}; ({claim.format(there.path)})"
    assert "exist" in bench.run(["bash", "-c", script], check=False).stderr


def test_unfinished_copy_of_another_host_replaces_no_value(bench, here, there, zk):
    here.write("f", b"old")
    copy, pipe = start_copy(bench, there, "f.tmp")
    with pipe:
        here.shows("f.tmp")
        fails_with(errno.EBUSY, os.replace, here / "f.tmp", here / "f")
        assert zk.get("/f")[0] == b"old"
        pipe.write(b"new")
    assert copy.wait() == 0
    os.replace(here / "f.tmp", here / "f")
    assert zk.get("/f")[0] == b"new"


def test_rename_asks_the_leader_before_it_refuses_an_unfinished_file(bench, tap, new_mount, there, zk):
    """The copy ends only when the sync is sent, so until then the mount's server seems to lag."""
    here = new_mount("here", hosts=tap.hosts, options=PATIENT)
    here.write("f", b"old")
    with open(there / "f.tmp", "xb", buffering=0) as file:
        file.write(b"new")
        here.shows("f.tmp")
        tap.on_request = lambda asked: asked.op == rawzk.SYNC and file.close()
        os.replace(here / "f.tmp", here / "f")
    assert zk.get("/f")[0] == b"new"
