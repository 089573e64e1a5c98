# SPDX-License-Identifier: Apache-2.0
"""Saves that rename a file to its backup, and changes that only resemble them."""
import contextlib
import itertools
import os

import pytest

from harness import rawzk as z
from harness.takeover import PATIENT
from harness.waiting import wait_for

pytestmark = [pytest.mark.watches, pytest.mark.parametrize("server_kind", ["zkserver"])]

EVENTS = ["create", "delete", "move", "close_write"]
CREATED = ["CREATE", "CLOSE,CLOSE_WRITE"]


@pytest.fixture
def options():
    return []


@pytest.fixture
def far(zk, tap, new_mount, options):
    zk.create("/d", None)
    for name in "fg":
        zk.create(f"/d/{name}", f"old {name}".encode())
    return new_mount("far", hosts=tap.hosts, options=[*PATIENT, *options])


@contextlib.contextmanager
def unseen(mount, tap):
    """The mount reads the changes of the block only after the last one."""
    mount.sync()
    tap.hold()
    yield
    tap.release()
    mount.sync()


@pytest.mark.parametrize("was_read", [True, False])
@pytest.mark.parametrize("save", ["sed -i.bak s/^/+/ f", "cp -b -S .orig g f", "mv f f.1 && echo new > f"])
def test_save_with_a_backup_raises_no_delete(bench, far, tap, mount, save, was_read):
    if was_read:
        far.read("d/f")
    directory, file = far.watch("d", events=EVENTS), far.watch("d/f", events=["delete_self"])
    for _ in range(2):
        with unseen(far, tap):
            bench.sh(save, cwd=mount / "d")
    assert directory.kinds("d/f") == ["MOVED_FROM", *CREATED] * 2
    assert file.kinds("d/f") == ["DELETE_SELF"]
    assert far.read("d/f") == mount.read("d/f")


@pytest.mark.settings
def test_bytes_are_the_evidence_on_a_busy_ensemble(far, tap, mount, zk):
    """A remote save with a backup raises MOVED_FROM instead of DELETE if the backup has the old file's bytes."""
    far.read("d/f")
    directory = far.watch("d", events=EVENTS)
    with unseen(far, tap):
        os.rename(mount / "d/f", mount / "d/backup")
        zk.create("/unrelated")
        mount.write("d/f", b"new")
    assert directory.kinds("d/f") == ["MOVED_FROM", *CREATED]


def test_many_saves_do_not_delay_events_by_a_round_trip_each(bench, far, tap, mount):
    bench.sh("for n in $(seq 1000 1299); do echo $n > $n; done", cwd=mount / "d")
    far.sync()
    bench.sh(f"cat {far.path}/d/*")
    directory = far.watch("d", events=EVENTS)
    with unseen(far, tap):
        bench.sh("sed -i.bak s/^/+/ 1*", cwd=mount / "d")
    assert directory.kinds("d/1000")[1:] == directory.kinds("d/1299")[1:] == CREATED  # on a slow machine, after DELETE
    assert sum(op == z.GET_DATA and path.endswith(".bak") for op, path in tap.asked) < 150


def test_delete_waits_for_the_new_file_if_the_old_backup_was_deleted_first(far, tap, mount, zk):
    """As rsync -b saves. The wait is short, so a slow machine needs several attempts."""
    directory = far.watch("d", events=["delete", "move"])
    numbers = itertools.count()

    def save():
        far.read("d/f")
        far.sync()
        tap.hold()
        os.unlink(mount / "d/g")
        os.rename(mount / "d/f", mount / "d/g")
        tap.release()
        wait_for("the rename has arrived", lambda: os.listdir(far / "d") == ["g"] and not far.stats()["zkfs_pending_requests"])
        zk.create("/d/f", b"%05d" % next(numbers))
        far.sync()
        return directory.of("d/f", "MOVED_FROM")

    wait_for(directory.story, save)


@pytest.mark.parametrize("was_read", [True, False])
@pytest.mark.parametrize("steps", ["-f +f", "=g -f +f", "-g +g -f +f", "-f -g +g +f", "+h -f +f"])
def test_delete_and_create_beside_a_file_of_the_same_length_raises_delete(far, tap, zk, steps, was_read):
    if was_read:
        far.read("d/f")
    directory = far.watch("d", events=EVENTS)
    calls = {"-": lambda path, _: zk.delete(path), "+": zk.create, "=": zk.set}
    with unseen(far, tap):
        for call, name in steps.split():
            calls[call](f"/d/{name}", f"new {name}".encode())
    assert directory.kinds("d/f") == ["DELETE", *CREATED]


@pytest.mark.parametrize("options, event", [([], "DELETE"), (["announce=moved_from"], "MOVED_FROM")])
def test_backup_that_is_removed_at_once_is_no_evidence(bench, far, tap, mount, zk, event):
    """A restarted service, and a file that stays away, raise DELETE in any case."""
    zk.create("/d/service", b"old", ephemeral=True)
    far.announces("d/service")
    directory = far.watch("d", events=EVENTS)
    with unseen(far, tap):
        bench.sh("sed -i.bak s/old/new/ f && rm f.bak g service", cwd=mount / "d")
        zk.create("/d/service", b"new", ephemeral=True)
    kinds = [directory.kinds(f"d/{name}") for name in ("f", "service", "g")]
    assert kinds == [[event, *CREATED], ["DELETE", *CREATED], ["DELETE"]]


def test_reader_of_a_copy_that_is_still_empty_gets_a_late_attrib(mount, zk):
    """As cp -b creates the new file. The window is short, so a slow machine needs several attempts."""
    watcher = mount.watch("", events=["close_write"])
    names = map(str, itertools.count())

    def copy(look):
        name = next(names)
        zk.create(f"/{name}", b"")
        watcher.wait(name, "CLOSE_WRITE")
        look(name)
        zk.set(f"/{name}", b"new")
        mount.sync()
        return mount.stats()['zkfs_events_raised_total{kind="attrib"}']

    assert copy(lambda name: None) == 0
    wait_for("a late ATTRIB", lambda: copy(mount.read))


@pytest.mark.settings("host", "pid-namespace")
def test_backup_with_a_scratch_name_keeps_the_znode(bench, new_mount, zk):
    mount = new_mount(options=["scratch=*~:*.bak:*.tmp:sed??????"])
    bench.path("new").write_text("new")
    saves = [f"{program} --backup=numbered {bench.path('new')}" for program in ("cp", "install -m 644")]
    saves += [f"sed -i{suffix} s/old/new/" for suffix in (".orig~", ".bak", ".tmp")]
    for number, save in enumerate(saves):
        mount.write(f"f{number}", b"old")
        czxid = zk.exists(f"/f{number}").czxid
        assert bench.sh(f"{save} f{number} && cat f{number} f{number}.*", cwd=mount.path) == "newold"
        assert zk.exists(f"/f{number}").czxid == czxid, save
