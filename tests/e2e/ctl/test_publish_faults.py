# SPDX-License-Identifier: Apache-2.0
"""zkfsctl publish beside other writers, and through kills and outages."""
import contextlib
import itertools
import os
import random
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from kazoo.exceptions import BadVersionError
from kazoo.security import make_acl

from harness import rawzk
from harness.ctl import await_log
from harness.publishing import entries_of, start_followers, states_of, words_of
from harness.waiting import wait_for

DROPPED_SAVE = r" WARN .* path=/(conf|history)"
LOST_LOCK = r" WARN +lock lost "
STORE = (rawzk.SET_DATA, "/conf")


@pytest.fixture
def tapped(bench, new_mount, tap):
    bench.expect_log(DROPPED_SAVE)
    return new_mount("tapped", hosts=tap.hosts)


def before_request(tap, index, action, only=None):
    """Calls action before the server gets the request with this index."""
    counter = itertools.count()
    tap.on_request = lambda asked: only in (None, asked) and next(counter) == index and action()


@pytest.mark.parametrize("old, source", [(b"old value", "-"), (b"", "-"), (b"old", "/dev/null")])
def test_save_just_before_the_store_is_not_lost(tap, bench, ctl, tapped, zk, old, source):
    zk.create("/conf")
    zk.set("/conf", old)
    bench.path("base").write_bytes(old)
    before_request(tap, 0, lambda: zk.set("/conf", b"plain"), STORE)
    assert ctl.run(*words_of(tapped, source), "--base", "base", stdin="new").returncode == 76 and zk.get("/conf")[0] == b"plain"
    before_request(tap, 0, lambda: zk.set("/conf", b"again"), STORE)
    assert ctl.run(*words_of(tapped, source), stdin="new").returncode == 0
    assert states_of(zk) == ["found", "dropped", "found", "dropped", "found", "stored"] and zk.get("/history/5")[0] == b"again"


def test_new_file_is_not_deleted_after_a_refusal(ctl, new_mount, zk):
    """The delete could remove another writer's save."""
    mount = new_mount(options=["acl=world:anyone:cdrwa"])
    zk.create("/private", None, acl=[make_acl("ip", "127.0.0.1", all=True)])
    done = ctl.run("publish", "-", mount / "private/conf", "--history", mount / "history", stdin="new")
    assert done.returncode == 69 and "the new value is stored" in done.stderr and zk.get("/private/conf")[0] == b"new"


@pytest.mark.parametrize("options", [[], ["posix"], ["strict"], ["scratch=off"]], ids=str)
def test_new_file_is_created_with_its_value(ctl, new_mount, zk, options):
    mount, names = new_mount(options=options), ["conf", "conf.tmp", "n" * 255]
    for name in names:
        assert ctl.run("publish", "-", mount / "app" / name, stdin="new").returncode == 0
        value, stat = zk.get(f"/app/{name}")
        assert (value, stat.mzxid, (mount / "app" / name).stat().st_mode & 0o777) == (b"new", stat.czxid, 0o644)
    assert sorted(zk.get_children("/app")) == names


def test_new_file_raises_close_write_on_the_publishers_host(ctl, mount):
    watcher = mount.watch("", events=["close_write"])
    assert ctl.run("publish", "-", mount / "conf", stdin="new").returncode == 0
    watcher.wait("conf", "CLOSE_WRITE")


@contextlib.contextmanager
def publish_stopped_after(bench, ctl, call, path):
    """Stops the publisher after its first such system call on the file, until the block ends."""
    bench.path("source").write_bytes(b"new")
    strace = ["strace", "-D", "-o", "trace", "-P", path, "-e", f"inject={call}:signal=SIGSTOP:when=1", "-E", "LSAN_OPTIONS=detect_leaks=0"]
    publisher = ctl.start("publish", "source", path, prefix=strace)
    wait_for("the publisher has stopped", lambda: "--- stopped by SIGSTOP ---" in ctl.lines("trace"))
    try:
        yield publisher
    finally:
        os.kill(publisher.pid, signal.SIGCONT)


def test_value_is_stored_after_a_local_rename_over_the_file(bench, ctl, mount, zk):
    mount.write("conf", b"old")
    with publish_stopped_after(bench, ctl, "lseek", mount / "conf") as publisher:
        bench.run(["sed", "-i", "", mount / "conf"])
    assert publisher.wait() == 0 and zk.get("/conf")[0] == b"new"


def test_refused_creation_keeps_the_file_of_another_program(bench, ctl, mount):
    swap = mount / ".conf.swp"
    with publish_stopped_after(bench, ctl, "fsync", swap) as publisher:
        swap.unlink()
        swap.write_bytes(b"the editor's")
    await_log(publisher, "cannot create")
    assert swap.read_bytes() == b"the editor's"
    swap.unlink()
    assert publisher.wait() == 69


def test_directory_gets_its_first_data(ctl, new_mount, zk):
    zk.create("/app", None)
    mount = new_mount(options=["dir_data=_data"])
    assert ctl.run("publish", "-", mount / "app/_data", stdin="new").returncode == 0
    assert zk.get("/app")[0] == b"new" and zk.get_children("/app") == []


def test_data_of_a_directory_have_one_history_whether_they_exist_or_not(ctl, new_mount, zk):
    zk.create("/app/child", makepath=True)
    mount = new_mount(options=["dir_data=_data"])
    for value in "first", "second":
        assert ctl.run("publish", "-", mount / "app/_data", "--history", mount / "history", stdin=value).returncode == 0
    assert zk.get("/app")[0] == b"second"


def test_file_that_appears_just_before_the_creation_is_kept(tap, ctl, tapped, zk):
    zk.create("/app", None)
    tap.on_request = lambda asked: asked[0] == rawzk.MULTI and not zk.exists("/app/conf") and zk.create("/app/conf", b"plain")
    assert ctl.run("publish", "-", tapped / "app/conf", "--base", "/dev/null", stdin="new").returncode == 76
    assert zk.get("/app/conf")[0] == b"plain" and os.listdir(tapped / "app") == ["conf"]


def test_empty_file_is_a_value_to_restore(ctl, mount, zk):
    zk.create("/conf", b"")
    start_followers(ctl, mount, "a")
    assert ctl.run(*words_of(mount, group=True), stdin="bad").returncode == 1
    assert (zk.get("/conf")[0], states_of(zk)) == (b"", ["found", "failed", "restored"])


def test_save_just_before_the_restore_stays(tap, ctl, mount, tapped, zk):
    mount.write("conf", b"old")
    start_followers(ctl, mount, "a")
    before_request(tap, 1, lambda: zk.set("/conf", b"plain"), STORE)
    assert ctl.run(*words_of(tapped, group=True), stdin="bad").returncode == 76 and zk.get("/conf")[0] == b"plain"


@pytest.mark.slow
@pytest.mark.parametrize("index", [0, 1], ids=["store", "restore"])
def test_publisher_without_a_history_restores_after_an_outage(bench, ctl, mount, new_mount, tap, zk, index):
    bench.expect_log(DROPPED_SAVE, LOST_LOCK)
    mount.write("conf", b"old")
    start_followers(ctl, mount, "a")
    tapped = new_mount("tapped", hosts=tap.hosts, options=["timeout=3"])
    bench.path("new").write_text("bad")
    before_request(tap, index, tap.cut, STORE)
    publisher = ctl.start("publish", "new", tapped / "conf", "--group", tapped / "rollout")
    await_log(publisher, "cannot write")
    tap.mend()
    assert publisher.wait() == 1 and zk.get("/conf")[0] == b"old"


@pytest.mark.long("three rollouts for each request")
@pytest.mark.parametrize("value, status, left, state", [("good", 0, "good", "applied"), ("bad and longer", 1, "the old", "restored")])
def test_same_command_finishes_after_a_kill_at_any_request(tap, bench, ctl, mount, tapped, zk, value, status, left, state):
    mount.write("conf", b"the old")
    start_followers(ctl, mount, "a")
    bench.path("base").write_text("the old")
    bench.path("new").write_text(value)
    for index in itertools.count():
        assert ctl.run("publish", "base", mount / "conf", "--group", mount / "rollout").returncode == 0
        zk.delete("/history", recursive=True)
        tapped.sync()
        count = len(ctl.started)
        before_request(tap, index, lambda count=count: wait_for("it has started", lambda: ctl.started[count:])[0].popen.kill())
        victim = ctl.start(*words_of(tapped, "new", group=True), "--base", "base")
        victim.killed_by_test = True
        if victim.wait() == status:
            break
        done = ctl.run(*words_of(mount, "new", group=True), "--base", "base")
        assert (done.returncode, zk.get("/conf")[0].decode(), ctl.lines("a"), states_of(zk)[-1]) == (status, left, [left], state), (index, done.stderr)
    print(f"{index} kills")
    assert index > 20


class Editors:
    """Each editor puts a line of its own before the lines that it has read. So a missing line shows a blind overwrite."""

    def __init__(self, ctl, zk, seed):
        self.ctl, self.zk, self.seed = ctl, zk, seed
        self.acknowledged, self.statuses = [], []
        self.is_over = threading.Event()

    def edit(self, line):
        """Returns the old value, its version, and the new value, which has no bad line but this one."""
        old, stat = self.zk.get("/conf")
        return old, stat.version, "".join(f"{word}\n" for word in [line, *(w for w in old.decode().split() if "bad" not in w)]).encode()

    def save_plainly(self):
        dice = random.Random(self.seed)
        for number in range(20):
            if self.is_over.wait(dice.uniform(0, 0.8)):
                break
            _, version, new = self.edit(f"plain-{number}")
            with contextlib.suppress(BadVersionError):
                self.zk.set("/conf", new, version)
                self.acknowledged.append(f"plain-{number}")

    def finish(self, words, dice):
        """Repeats one command after each kill or outage."""
        process = self.ctl.start(*words, name=words[1].name)
        if dice.random() < 0.4:
            time.sleep(dice.expovariate(30))
            process.kill9()
        status = process.wait()
        self.statuses.append(status)
        return status not in (-9, 69) and process

    def publish(self, mount):
        dice = random.Random(f"{self.seed} {mount.name}")
        base, source = (self.ctl.bench.path(f"{mount.name}.{suffix}") for suffix in ("base", "new"))
        for number in range(6):
            line, status = f"{mount.name}-{number}-{'bad' if number % 3 == 1 else 'good'}", 76
            while status == 76:
                old, _, new = self.edit(line)
                base.write_bytes(old)
                source.write_bytes(new)
                words = [*words_of(mount, source, group=True), "--base", base, "--message", line]
                process = wait_for("the command finishes", lambda words=words: self.finish(words, dice))
                status = process.wait()
            assert status == ("bad" in line), process.log()
            if status == 0:
                assert line in self.ctl.lines("a")
                self.acknowledged.append(line)
            else:
                assert "the previous value is restored" in process.log() or self.was_restored_by_another(line), process.log()

    def was_restored_by_another(self, line):
        """A known fault: between a kill and the repetition, another failed publish can restore the bad value, which then stays."""
        restored = [number for number, _, _, state, *_ in entries_of(self.zk)[-10:] if state == "restored"]
        return any(self.zk.get(f"/history/{number}")[0].decode().split()[0] == line for number in restored)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(int(os.environ.get("PUBLISH_SEEDS", 1))))
def test_three_publishers_and_a_plain_writer_lose_no_line_to_kills_or_an_outage(bench, ctl, mount, new_mount, tap, zk, seed):
    bench.expect_log(DROPPED_SAVE, LOST_LOCK)
    mount.write("conf", b"first\n")
    start_followers(ctl, mount, "a")
    mounts = [new_mount(f"p{n}", hosts=tap.hosts, options=["timeout=1"]) for n in range(3)]
    editors, dice = Editors(ctl, zk, seed), random.Random(seed)
    before_request(tap, dice.randrange(100, 500), tap.cut)
    with ThreadPoolExecutor(4) as pool:
        writer, publishers = pool.submit(editors.save_plainly), pool.map(editors.publish, mounts)
        wait_for("the outage has begun", lambda: not tap.reachable)
        time.sleep(dice.uniform(1, 3))
        tap.mend()
        list(publishers)
        editors.is_over.set()
        writer.result()
    print({status: editors.statuses.count(status) for status in editors.statuses})
    value = zk.get("/conf")[0].decode()
    assert set(value.split()) == {"first", *editors.acknowledged} and -9 in editors.statuses
    assert not {"pending", "rolling"} & set(states_of(zk))
    for number, _, _, state, *message in entries_of(zk)[-20:]:
        if state in ("applied", "failed", "replaced"):
            assert zk.get(f"/history/{number}")[0].decode().split()[:1] == message


def test_largest_values_of_a_deleted_file_are_never_open(bench, ctl, new_mount, zk):
    """Some of these fit a setData but no create."""
    bench.expect_log("File too large")
    mount, acl = new_mount(options=["max_data=4096"]), [make_acl("ip", "127.0.0.1", all=True)]
    zk.create("/conf", b"old", acl=acl)
    statuses = {ctl.run(*words_of(mount), stdin="new").returncode}
    for size in range(3900, 4110, 15):
        zk.delete("/conf", recursive=True)
        statuses.add(ctl.run(*words_of(mount), stdin="x" * size).returncode)
        assert not zk.exists("/conf") or zk.get_acls("/conf")[0] == acl, size
    assert statuses == {0, 69}
