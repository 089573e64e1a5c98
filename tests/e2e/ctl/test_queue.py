# SPDX-License-Identifier: Apache-2.0
"""zkfsctl enqueue and consume."""
import os
import stat

import pytest
from kazoo.security import OPEN_ACL_UNSAFE, make_acl

from harness import rawzk as z
from harness.ctl import ZKFSCTL, await_log
from harness.txnlog import set_sequence_counter
from harness.waiting import TIMEOUT, wait_for

ITEM_BYTES_MAX = 255 * 4096


@pytest.mark.apache_old
def test_items_arrive_whole_and_in_order(bench, ctl, mount):
    items = [b"%d\0\n" % number for number in range(10)] + [os.urandom(ITEM_BYTES_MAX)]
    for number, item in enumerate([*items, b"x" * (ITEM_BYTES_MAX + 1), b""]):
        bench.path(str(number)).write_bytes(item)
    assert len(ctl.run("enqueue", mount / "q", *range(11)).stdout.split()) == 11
    assert [ctl.run("enqueue", mount / "q", invalid).returncode for invalid in (11, 12, "missing")] == [1, 1, 1]
    mount.write("q/being-copied", b"")
    assert ctl.run("consume", mount / "q", "--", "no-such-program").returncode == 127
    assert ctl.run("consume", mount / "q", "--until-empty", "--", "sh", "-c", "cat >>got").returncode == 0
    assert bench.path("got").read_bytes() == b"".join(items)
    assert os.listdir(mount / "q") == ["being-copied"]


@pytest.mark.apache_old
def test_item_that_keeps_failing_is_set_aside(ctl, mount):
    name = ctl.run("enqueue", mount / "q", stdin="bad\n").stdout.strip()
    ctl.run("enqueue", mount / "q", stdin="good\n")
    handler = ["--", "sh", "-c", 'read item; echo "$item $ZKFS_ATTEMPT" >>log; [ $item = good ]']
    assert ctl.run("consume", mount / "q", "--until-empty", "--attempts", 2, "--delay", 0, *handler).returncode == 0
    assert ctl.lines("log") == ["bad 1", "bad 2", "good 1"]
    assert mount.read(f"q/.failed/{name}") == b"bad\n"
    record = mount.read(f"q/.failed/.{name}.attempts")
    assert record.startswith(b"zkfsctl 1\n") and b"exited with status 1" in record


@pytest.mark.parametrize("failures, least_s", [(2, 4), pytest.param(4, 40, marks=pytest.mark.slow)])
def test_default_pauses_grow_to_outlast_an_outage(ctl, mount, failures, least_s):
    ctl.run("enqueue", mount / "q", stdin="job\n")
    handler = f"cut -d ' ' -f 1 /proc/uptime >>times; [ $ZKFS_ATTEMPT -gt {failures} ] && cat"
    assert ctl.run("consume", mount / "q", "--until-empty", "--", "sh", "-c", handler, timeout=TIMEOUT + least_s).stdout == "job\n"
    first, *_, last = map(float, ctl.lines("times"))
    assert last - first > least_s - 0.1


def test_given_delay_stays_constant(ctl, mount):
    """Pauses that tripled would take days."""
    name = ctl.run("enqueue", mount / "q", stdin="bad\n").stdout.strip()
    assert ctl.run("consume", mount / "q", "--until-empty", "--attempts", 20, "--delay", "10ms", "--", "false").returncode == 0
    assert mount.read(f"q/.failed/{name}") == b"bad\n"


@pytest.mark.apache_old
def test_item_of_a_dead_consumer_returns(ctl, new_mount):
    here, there = new_mount("here"), new_mount("there")
    first = ctl.start("consume", here / "q", "--", "sh", "-c", "cat >>log; exec sleep 1000")
    ctl.run("enqueue", there / "q", stdin="a\n")
    ctl.await_lines("log", ["a"])
    ctl.start("consume", there / "q", "--", "sh", "-c", 'echo "$(cat) $ZKFS_ATTEMPT" >>log')
    ctl.run("enqueue", there / "q", stdin="b\n")
    ctl.await_lines("log", ["a", "b 1"])
    first.kill9()
    ctl.await_lines("log", ["a", "b 1", "a 2"])
    wait_for("the queue is empty", lambda: not os.listdir(there / "q"))


def test_single_consumer_keeps_the_order_after_its_crash(bench, ctl, mount):
    """The supervisor of the dead consumer holds the item's lock until the command has ended."""
    for item in "abc":
        ctl.run("enqueue", mount / "q", stdin=f"{item}\n")
    handler = "trap '' TERM; echo up >log; until [ -e go ]; do sleep 0.02; done"
    first = ctl.start("consume", mount / "q", "--", "sh", "-c", handler)
    ctl.await_lines("log", ["up"])
    first.popen.kill()
    first.killed_by_test = True
    os.waitid(os.P_PID, first.pid, os.WEXITED | os.WNOWAIT)  # a zombie counts as dead
    second = ctl.start("consume", mount / "q", "--until-empty", "--", "sh", "-c", "cat >>got")
    wait_for("it waits, or has gone on", lambda: "waiting for it" in second.log() or ctl.lines("got"))
    bench.path("go").touch()
    assert second.wait() == 0 and ctl.lines("got") == ["a", "b", "c"]


def test_consumers_in_containers_with_one_host_name_work_side_by_side(bench, ctl, mount):
    for item in "ab":
        ctl.run("enqueue", mount / "q", stdin=f"{item}\n")
    handler = ["--until-empty", "--", "sh", "-c", "cat >>got; until [ -e go ]; do sleep 0.02; done"]
    consumers = []
    for started in ["a"], ["a", "b"]:
        consumers.append(ctl.start("consume", mount / "q", *handler, prefix=["unshare", "--pid", "--fork", "--mount-proc", "--kill-child"]))
        ctl.await_lines("got", started)
    bench.path("go").touch()
    assert [consumer.wait() for consumer in consumers] == [0, 0]


@pytest.mark.parametrize("is_own_host", [True, False], ids=["own", "other"])
def test_consumer_waits_only_for_the_lock_that_its_host_left(ctl, mount, zk, is_own_host):
    """After a reboot, the session of the last boot keeps the lock for a while."""
    zk.create("/q/a", b"a\n", makepath=True)
    zk.create("/q/b", b"b\n")
    host = os.uname().nodename if is_own_host else "other"
    zk.create("/q/.a.attempts", f"zkfsctl 1\nstate running\nhost {host}\nprocess 1 1 another-boot\n".encode())
    with zk.Lock("/q/.zklock.a"):
        consumer = ctl.start("consume", mount / "q", "--until-empty", "--", "sh", "-c", "cat >>got")
        await_log(consumer, "waiting for it") if is_own_host else ctl.await_lines("got", ["b"])
    assert consumer.wait() == 0 and ctl.lines("got") == (["a", "b"] if is_own_host else ["b", "a"])


def test_item_that_a_crash_left_half_deleted_keeps_its_place(ctl, mount):
    (mount / "q").mkdir()
    mount.write("q/.a.done", b"a")
    mount.write("q/b", b"b")
    assert ctl.run("consume", mount / "q", "--until-empty", "--", "cat").stdout == "ab"


def test_stop_lets_the_attempt_finish(bench, ctl, mount):
    ctl.run("enqueue", mount / "q", stdin="a\n")
    second = ctl.run("enqueue", mount / "q", stdin="b\n").stdout.split()
    consumer = ctl.start("consume", mount / "q", "--", "sh", "-c", "cat >>log; until [ -e go ]; do sleep 0.02; done")
    ctl.await_lines("log", ["a"])
    consumer.popen.terminate()
    bench.path("go").touch()
    assert consumer.wait() == 0
    assert os.listdir(mount / "q") == second


def test_new_bytes_under_an_items_name_are_a_new_item(ctl, mount):
    (mount / "q").mkdir()
    mount.write("q/job", b"fails\n")
    mount.write("q/.orphan.done", b"orphan\n")
    handler = f"""read item; echo $item $ZKFS_ATTEMPT >>log
        case $item in fails) echo succeeds >{mount / 'q/job'}; exit 1;; succeeds) echo last >{mount / 'q/job'};; esac"""
    assert ctl.run("consume", mount / "q", "--until-empty", "--attempts", 1, "--", "sh", "-c", handler).returncode == 0
    assert sorted(ctl.lines("log")) == ["fails 1", "last 1", "orphan 1", "succeeds 1"]
    assert os.listdir(mount / "q") == []


def test_item_is_as_private_as_its_file(bench, ctl, new_mount):
    mount = new_mount(options=["posix"])
    bench.sh("umask 027; echo secret >file")
    name = ctl.run("enqueue", mount / "q", "file").stdout.strip()
    assert (mount / "q" / name).stat().st_mode & 0o777 == 0o600


def test_items_that_are_set_aside_stay_as_private_as_the_queue(ctl, new_mount):
    mount = new_mount(options=["posix"])
    (mount / "q").mkdir(0o700)
    mount.write("q/job", b"secret")
    ctl.run("consume", mount / "q", "--until-empty", "--attempts", 1, "--failed", mount / "dead", "--", "false")
    assert (mount / "dead").stat().st_mode & 0o777 == 0o700 and mount.read("dead/job") == b"secret"


def test_data_of_the_queue_itself_is_no_item(ctl, new_mount, zk):
    zk.create("/q", b"own")
    zk.create("/q/job", b"job")
    queue = new_mount(options=["dir_data=_data"]) / "q"
    assert ctl.run("consume", queue, "--failed", f"{queue}/.", "--", "cat").returncode == 2
    assert ctl.run("consume", queue, "--until-empty", "--", "cat").stdout == "job"
    assert zk.get("/q")[0] == b"own"


def test_special_files_are_neither_items_nor_contents(bench, ctl, new_mount):
    queue = new_mount(options=["posix"]) / "q"
    queue.mkdir()
    for name, kind in (("a", stat.S_IFIFO), ("b", stat.S_IFSOCK), ("c", stat.S_IFCHR)):
        os.mknod(queue / name, kind | 0o644, os.makedev(1, 3))
    (queue / "job").write_text("job")
    ctl.start("follow", queue, "--to", "installed")
    wait_for("the copy", bench.path("installed").exists)
    assert os.listdir(bench.path("installed")) == ["job"]
    assert ctl.run("consume", queue, "--until-empty", "--", "cat").stdout == "job"


def test_commands_that_end_at_the_present_state_ask_the_leader(tap, ctl, new_mount):
    """A follower answers reads although it lags, or has lost its leader. A multi goes through the quorum."""
    mount = new_mount(hosts=tap.hosts)
    mount.write("conf", b"one")
    (mount / "q").mkdir()
    for words in ["consume", mount / "q", "--until-empty", "--", "true"], ["follow", mount / "conf", "--once", "--", "true"]:
        tap.forget()
        assert ctl.run(*words).returncode == 0 and z.MULTI in [asked.op for asked in tap.asked]
    tap.forget()
    assert ctl.run("follow", mount / "new/conf", "--once", "--", "true").returncode == 69 and z.MULTI in [asked.op for asked in tap.asked]


def test_until_empty_takes_an_item_whose_event_is_late(ctl, new_mount, tap, zk):
    mount = new_mount(hosts=tap.hosts)
    words = ["consume", mount / "q", "--until-empty", "--", "sh", "-c", "cat >>got"]
    assert ctl.run(*words).returncode == 0
    tap.hold()
    tap.forget()
    zk.create("/q/a", b"a\n")
    consumer = ctl.start(*words)
    wait_for("it asks the server", lambda: any(asked.path == "/q" for asked in tap.asked))
    tap.release()
    assert consumer.wait() == 0 and ctl.lines("got") == ["a"]


def test_consumer_reports_a_lock_directory_that_it_cannot_create(bench, ctl, new_mount, zk):
    bench.expect_log("lock_dir=/closed/locks does not exist")
    for name in "a", "b":
        zk.create(f"/jobs/{name}", b"item", makepath=True)
    zk.create("/closed", acl=[make_acl("world", "anyone", read=True, admin=True)])
    mount = new_mount(options=["lock_dir=/closed/locks"])
    consumer = ctl.start("consume", mount / "jobs", "--until-empty", "--", "sh", "-c", "cat; echo >>done")
    await_log(consumer, "lock_dir=")
    zk.set_acls("/closed", OPEN_ACL_UNSAFE)
    assert consumer.wait() == 0 and len(ctl.lines("done")) == 2
    assert consumer.log().count("No locks available") == 1


@pytest.mark.parametrize("counter", [-1_000_000_002, -3])
def test_order_survives_the_wrap_of_the_counter_to_shorter_numbers_and_to_zero(ctl, mount, zk, counter):
    for number in range(6):
        zk.create(f"/q/job-{counter + number:010}", b"%d" % number, makepath=True)
    mount.sync()
    assert ctl.run("consume", mount / "q", "--until-empty", "--", "cat").stdout == "012345"


def test_order_survives_the_wrap_of_the_counter(ctl, new_server, new_mount):
    server = new_server("zkserver", digest__enabled="false").start()
    conn = server.raw()
    conn.ok(z.CREATE, z.create_body("/q", None))
    conn.ok(z.CREATE, z.create_body("/q/.seed", b""))
    server.stop()
    set_sequence_counter(server, "/q/.seed", 2**31 - 3)
    mount = new_mount(hosts=server.start().hosts)
    for _ in range(2):
        names = [ctl.run("enqueue", mount / "q", stdin=str(number)).stdout for number in range(6)]
        assert ctl.run("consume", mount / "q", "--until-empty", "--", "cat").stdout == "012345", names
        assert names[-1].startswith("item--")


@pytest.mark.parametrize("stream", [1, 2])
@pytest.mark.parametrize("ending", [[], ["--until-empty"]], ids=["waiting", "until-empty"])
def test_consumer_whose_output_has_no_reader_stops_and_leaves_the_items(bench, ctl, mount, stream, ending):
    """Every command that prints would fail, and the whole queue would be set aside. An item that fails once is still retried."""
    names = [ctl.run("enqueue", mount / "q", stdin=item).stdout.strip() for item in ("flaky\n", "first\n", "second\n")]
    work = f"if [ $item = flaky ]; then [ $ZKFS_ATTEMPT = 2 ]; else echo $item >&{stream}; fi"
    handler = f'read item; {work} && echo "$item $ZKFS_ATTEMPT" >>log'
    words = ["consume", mount / "q", "--attempts", 2, "--delay", 0, *ending, "--", "sh", "-c", handler]
    os.mkfifo(bench.path("pipe"))
    done = bench.run(["sh", "-c", f'exec 3<>pipe {stream}>pipe 3<&-; exec "$@"', "sh", ZKFSCTL, *words], check=False)
    assert done.returncode == 69
    assert stream == 2 or "has no reader" in done.stderr
    assert sorted(name for name in os.listdir(mount / "q") if not name.endswith(".attempts")) == names[1:]

    assert ctl.run("consume", "--until-empty", *words[1:]).returncode == 0
    assert ctl.lines("log") == ["flaky 2", "first 2", "second 1"]
