# SPDX-License-Identifier: Apache-2.0
"""What the writer's own host sees of a save: the events of its watchers, and the trace of a failure."""
import json
import os
import re
from concurrent.futures import ThreadPoolExecutor

import pytest
from kazoo.security import make_acl

from harness import rawzk as z
from harness.bench import DROPPED_SAVE, ZKCLI
from harness.ctl import ZKFSCTL
from harness.mounts import forget_everything
from harness.takeover import HOW, PATIENT, replace
from harness.waiting import TIMEOUT, wait_for

pytestmark = pytest.mark.parametrize("server_kind", ["zkserver"])

LOOKS = {"stat": os.stat, "read": lambda path: path.read_bytes()}


@pytest.fixture(autouse=True)
def old_file(zk):
    zk.create("/d", None)
    zk.create("/d/f", b"old")


def in_another_thread(call, *arguments):
    with ThreadPoolExecutor() as pool:
        return pool.submit(call, *arguments).result(TIMEOUT)


def bare_modifies(mount):
    mount.sync()
    return mount.stats()['zkfs_events_raised_total{kind="file_modified"}']


def modifies_after_the_store(mount, file):
    """inotify merges equal events, so the watch begins after the last write."""
    watcher = mount.watch("d", events=["modify"])
    file.close()
    mount.sync()
    return watcher.of("d/f", "MODIFY")


# ---- watchers ------------------------------------------------------------------------------------


@pytest.mark.settings
@pytest.mark.parametrize("look", LOOKS)
def test_early_reader_gets_another_modify_and_no_job_runs_twice(mount, look):
    """It looks before the write, whose event a watcher may drop. A second MODIFY would restart the loop that has made the save."""
    jobs = mount.watch("d", events=["open", "close_write", "attrib"])
    with open(mount / "d/f", "wb", buffering=0) as file:
        in_another_thread(LOOKS[look], mount / "d/f")
        file.write(b"new")
    assert bare_modifies(mount) == 1
    assert len(jobs.of("d/f", "CLOSE_WRITE")) == len(jobs.of("d/f", "ATTRIB")) == 1


@pytest.mark.parametrize("look", ["ls -l", "cat *"])
def test_loop_that_generates_a_file_in_its_watched_directory_comes_to_rest(bench, mount, look):
    generate = f"{{ date +%N; {look} | wc; }} > f; sleep 0.03"
    loop = f"for _ in $(seq 20); do {generate}; inotifywait -qq -t 1 -e modify . || exit $?; done"
    assert bench.run(["sh", "-c", loop], cwd=mount / "d", check=False).returncode == 2


@pytest.mark.parametrize("how", HOW)
def test_early_reader_outlasts_a_takeover(new_mount, how):
    mount = new_mount(options=PATIENT)
    with open(mount / "d/f", "wb", buffering=0) as file:
        file.write(b"new")
        in_another_thread(os.stat, mount / "d/f")
        replace(mount, how)
        assert modifies_after_the_store(mount, file)


def test_stat_of_its_own_output_earns_a_writer_no_event(bench, mount):
    bench.path("part").write_text("new")
    bench.sh(f"{{ cat part; cat part; }} > {mount.path}/d/f", cwd=bench.folder)
    assert bare_modifies(mount) == 0


@pytest.mark.settings
def test_save_of_the_same_bytes_does_not_wake_its_own_loop(mount):
    assert mount.read("d/f") == b"old"
    with open(mount / "d/f", "wb", buffering=0) as file:
        file.write(b"old")
        in_another_thread(os.stat, mount / "d/f")
        assert not modifies_after_the_store(mount, file)


@pytest.mark.settings
def test_reader_does_not_wait_for_an_open_writer(mount, zk):
    with open(mount / "d/f", "wb", buffering=0) as file:
        file.write(b"n")
        assert in_another_thread(mount.read, "d/f") == b"old"
        file.write(b"ew")
    value, stat = zk.get("/d/f")
    assert (value, stat.version) == (b"new", 1)


@pytest.mark.settings
def test_cached_reads_go_on_beside_a_stuck_save(tap, new_mount):
    mount = new_mount(hosts=tap.hosts, options=[*PATIENT, f"timeout={TIMEOUT}"])
    assert mount.read("d/f") == b"old"
    mount.sync()
    tap.on_request = lambda asked: asked.op == z.SET_DATA and tap.hold()
    with ThreadPoolExecutor() as pool:
        save = pool.submit(mount.write, "d/f", b"new")
        wait_for("the save is sent", lambda: (z.SET_DATA, "/d/f") in tap.asked)
        assert {mount.read("d/f") for _ in range(50)} == {b"old"} and not save.done()
        tap.release()
        save.result(TIMEOUT)
    assert mount.read("d/f") == b"new"


def test_close_write_is_repeated_for_a_store_after_the_last_close(bench, mount):
    """The opener closes first, and its child writes."""
    jobs = mount.watch("d", events=["open", "close_write"])
    os.mkfifo(bench.path("go"))
    script = 'exec 3> "$F"; (read -r _ < go; echo new >&3; cat "$F") & exec 3>&-; echo > go; wait'
    assert bench.sh(script, cwd=bench.folder, env={"F": str(mount / "d/f")}) == "old"
    jobs.wait("d/f", "CLOSE_WRITE", count=2)


def test_lines_of_an_open_log_raise_close_write_after_an_early_read(mount):
    jobs = mount.watch("d", events=["open", "close_write"])
    with open(mount / "d/f", "ab", buffering=0) as log:
        wait_for("a line is read early", lambda: log.write(b"line\n") and in_another_thread(mount.read, "d/f") and jobs.of("d/f", "CLOSE_WRITE"))


@pytest.mark.parametrize("save", ["sed -i s/^/+/ f", "echo new > f.tmp && mv f.tmp f", "install /etc/passwd f", "cp --backup=t /etc/passwd f"])
def test_file_that_this_host_replaces_gets_a_new_inode_number(bench, mount, zk, save):
    """The kernel ends the old file's watches, and chokidar watches the name again only if its number has changed."""
    czxid, numbers = zk.exists("/d/f").czxid, [os.stat(mount / "d/f").st_ino]
    for _ in range(3):
        bench.sh(save, cwd=mount / "d")
        numbers.append(os.stat(mount / "d/f").st_ino)
    assert len(set(numbers)) == 4 and zk.exists("/d/f").czxid == czxid
    mount.take_over()
    zk.set("/d/f", b"remote")
    mount.sync()
    forget_everything(mount)
    assert os.stat(mount / "d/f").st_ino == numbers[-1]


# ---- failed saves --------------------------------------------------------------------------------

LONG = "0123456789abcdef"


def dropped(mount):
    """Returns the file and the cause of each line in the log, once the counter agrees."""
    def lines():
        return re.findall(DROPPED_SAVE + r" path=(\S+): ([^;\n]*)", mount.process.log())

    wait_for(mount.process.log, lambda: len(lines()) == mount.stats()["zkfs_saves_dropped_total"] > 0)
    return lines()


@pytest.mark.settings
@pytest.mark.own_server(enforceQuota="true")
def test_refused_save_is_logged_and_counted(bench, server, mount, zk):
    bench.expect_log(DROPPED_SAVE, "[Qq]uota")
    bench.run([ZKCLI, "-server", server.hosts, "setquota", "-B", "12", "/d"])
    expected = []
    for shell in ("bash", "dash"):
        for name in ("f", "new"):
            for script in (f"echo {LONG} > {name}; :", f"/bin/echo {LONG} > {name}; :", f"! echo {LONG} | tee {name}"):
                bench.run([shell, "-c", script], cwd=mount / "d")
                expected.append((f"/d/{name}", "Disk quota exceeded"))
                wait_for(mount.process.log, lambda: dropped(mount) == expected)
    assert zk.get("/d/f")[0] == b"old" and zk.get_children("/d") == ["f"]
    assert ", dropped saves: 12, " in bench.run([ZKFSCTL, "status", mount.path]).stdout
    assert json.loads(bench.run([ZKFSCTL, "status", "--json", mount.path]).stdout)[0]["saves_dropped"] == 12


@pytest.mark.parametrize("name", ["d/f", "d/new", "d/.zk/data", "d/.zk/acl"])
def test_save_that_meets_a_partition_is_logged_and_counted(bench, tap, new_mount, name):
    bench.expect_log(DROPPED_SAVE)
    mount = new_mount(hosts=tap.hosts, options=[*PATIENT, "timeout=3"])
    with pytest.raises(OSError), open(mount / name, "wb", buffering=0) as file:
        file.write(b"world:anyone:cdrwa")
        tap.cut()
    assert [path for path, _ in dropped(mount)] == ["/" + name.removesuffix("/.zk/data")]
    tap.mend()


@pytest.mark.own_server(enforceQuota="true")
@pytest.mark.parametrize("name, line", [("f.tmp", "cannot store a scratch file"), (".zk/acl", "cannot set the ACL")])
def test_failure_with_its_own_log_line_is_counted(bench, server, mount, name, line):
    bench.expect_log(line, "[Qq]uota")
    bench.run([ZKCLI, "-server", server.hosts, "setquota", "-B", "12", "/d"])
    bench.sh(f"echo {LONG} > {name}", cwd=mount / "d")
    wait_for(mount.process.log, lambda: line in mount.process.log() and mount.stats()["zkfs_saves_dropped_total"] == 1)
    (mount / "d/f.tmp").unlink(missing_ok=True)


def test_save_that_succeeds_at_the_second_attempt_is_not_counted(mount, zk):
    with open(mount / "d/f", "wb", buffering=0) as file:
        file.write(b"new")
        zk.set_acls("/d/f", [make_acl("world", "anyone", read=True, admin=True)])
        with pytest.raises(PermissionError):
            os.fsync(file)
        zk.set_acls("/d/f", [make_acl("world", "anyone", all=True)])
    assert zk.get("/d/f")[0] == b"new"
    assert mount.stats()["zkfs_saves_dropped_total"] == 0
