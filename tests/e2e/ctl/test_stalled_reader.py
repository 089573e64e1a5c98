# SPDX-License-Identifier: Apache-2.0
"""A follower whose standard error is a pipe that the test reads, or does not read."""
import contextlib
import fcntl
import os
import sys
import time
from pathlib import Path

import pytest

from harness.waiting import wait_for

NOTICE = b"some output is missing"
# The reload's pipe can hold all of its output, so that the reload ends at once. The test makes the follower's pipe much smaller.
LINES = 12000
EXPECTED = "".join(f"{number}\n" for number in range(1, LINES + 1)).encode()
PAGE = 4096


@pytest.fixture
def server_kind():
    return "zkserver"


class Log:
    def __init__(self, ctl, mount):
        self.ctl, self.mount, self.path, self.seen = ctl, mount, ctl.bench.path("log"), b""
        os.mkfifo(self.path)
        self.reader = os.open(self.path, os.O_RDONLY | os.O_NONBLOCK)
        fcntl.fcntl(self.reader, fcntl.F_SETPIPE_SZ, PAGE)
        mount.write("conf", b"v1\n")
        (mount / "rollout/hosts").mkdir(parents=True)  # so that the reload prints first, and fills the pipe

    def follow(self, *options, timeout=3, lines=LINES):
        reload = f"touch began; seq {lines} >numbers; dd if=numbers bs=1M status=none >&2"
        return self.ctl.start("follow", self.mount / "conf", "--timeout", timeout, *options, "--", "sh", "-c", reload,
                              prefix=["sh", "-c", 'exec "$@" 2>log', "sh"])

    def add_writer(self, script):
        """The script ends with an error when the test closes the pipe."""
        return self.ctl.bench.spawn(["sh", "-c", f"trap '' PIPE; {script} >log"], "service")

    def read(self, size=PAGE):
        with contextlib.suppress(BlockingIOError):
            self.seen += os.read(self.reader, size)
        return self.seen

    def await_text(self, text):
        wait_for(lambda: f"{text} after {self.seen[-200:]}", lambda: text in self.read())


def await_blocked(writer):
    wait_for("the writer waits for its reader", lambda: "pipe_w" in Path(f"/proc/{writer.pid}/wchan").read_text())


def await_applied_turn(zk):
    wait_for("a follower has finished its turn", lambda: zk.exists("/rollout/turns/1") and b"applied" in zk.get("/rollout/turns/1")[0])


@pytest.fixture
def log(ctl, mount):
    made = Log(ctl, mount)
    yield made
    os.close(made.reader)


def test_stalled_reader_does_not_stop_the_group_and_learns_of_the_gap(ctl, mount, log):
    group = ["--group", mount / "rollout"]
    log.follow(*group)
    for value in "v2", "v3":
        assert ctl.run("publish", "-", mount / "conf", *group, "--hosts", 1, stdin=value).returncode == 0
    log.await_text(NOTICE)
    mount.write("conf", b"v4")
    log.await_text(EXPECTED)
    assert log.seen.count(NOTICE) == 1


@pytest.mark.slow
def test_once_drops_output_only_in_its_turn(mount, zk, log):
    follower = log.follow("--group", mount / "rollout", "--once")
    await_applied_turn(zk)
    await_blocked(follower)
    log.await_text(NOTICE)
    log.await_text(b"conf: applied\n")
    assert follower.wait() == 0


@pytest.mark.slow
def test_reload_can_print_more_than_a_default_pipe_holds_while_the_reader_is_stalled(mount, zk, log):
    log.path.write_bytes(b"." * PAGE)
    log.follow("--group", mount / "rollout", lines=40000)
    await_applied_turn(zk)


@pytest.mark.slow
def test_sigterm_ends_the_wait_for_a_stalled_reader(mount, log):
    follower = log.follow("--group", mount / "rollout", timeout="1h")
    await_blocked(follower)
    assert follower.terminate() == 0


@pytest.mark.slow
def test_sigterm_ends_the_wait_of_once_after_its_turn(mount, zk, log):
    follower = log.follow("--group", mount / "rollout", "--once")
    await_applied_turn(zk)
    await_blocked(follower)
    assert follower.terminate() == 0


@pytest.mark.slow
def test_reader_that_needs_longer_than_the_timeout_for_one_page_loses_nothing(mount, log):
    log.path.write_bytes(b"." * PAGE)
    log.follow("--group", mount / "rollout")
    wait_for("the reader has taken a page", lambda: len(log.read(PAGE // 32)) >= PAGE, pause=0.2)
    log.await_text(b"conf: applied\n")
    assert EXPECTED in log.seen and NOTICE not in log.seen


@pytest.mark.slow
def test_reader_that_needs_longer_than_the_timeout_for_the_whole_output_loses_nothing(mount, log):
    follower = log.follow("--group", mount / "rollout", "--once")
    wait_for("the reader has everything", lambda: b": applied" in log.read() or NOTICE in log.seen, pause=0.3)
    assert follower.wait() == 0 and EXPECTED in log.seen


@pytest.mark.slow
def test_another_writer_does_not_hide_that_the_reader_is_stalled(mount, zk, log):
    log.path.write_bytes(b".")
    log.add_writer("while printf .; do sleep 0.3; done")
    log.follow("--group", mount / "rollout")
    await_applied_turn(zk)


@pytest.mark.slow
def test_follower_gets_its_share_of_a_slow_pipe_that_another_writer_keeps_full(mount, log):
    """The reader's pauses are longer than LOOK_MS of error_stream.c."""
    await_blocked(log.add_writer("exec yes"))
    log.follow("--group", mount / "rollout", timeout="1h", lines=0)
    wait_for("the follower's line has arrived", lambda: b"conf: applied\n" in log.read(), pause=2.5)


@pytest.mark.slow
def test_follower_without_a_group_waits_for_its_reader(bench, mount, zk, log):
    """A follower in a group shares the pipe, and gives up on it. That shows that the timeout has passed."""
    lone = log.follow("--once")
    wait_for("the reload has begun", bench.path("began").exists)
    log.follow("--group", mount / "rollout")
    await_applied_turn(zk)
    assert lone.popen.poll() is None
    log.await_text(f"\n{LINES}\n".encode())


@pytest.mark.slow
def test_log_file_that_pauses_for_longer_than_the_timeout_stays_exact(bench, ctl, mount, new_mount, tap, zk):
    """A file has no reader, and an interrupted write to it may be stored anyway."""
    mount.write("conf", b"v1\n")
    logs = new_mount("logs", hosts=tap.hosts)
    log = logs / "log"
    redirect = f"import os, sys; os.dup2(os.open('{log}', os.O_CREAT | os.O_WRONLY | os.O_APPEND | os.O_SYNC), 2); os.execv(sys.argv[1], sys.argv[1:])"
    ctl.start("follow", mount / "conf", "--group", mount / "rollout", "--timeout", 2, "--", "sh", "-c", 'cat "$ZKFS_FILE" | tee began >&2',
              prefix=[sys.executable, "-c", redirect])

    def await_applied(count):
        wait_for("the log reports the reload", lambda: zk.exists("/log") and zk.get("/log")[0].count(b"conf: applied\n") == count)

    await_applied(1)
    logs.sync()  # The follower must get the reply to its last write.
    tap.hold()
    mount.write("conf", b"v2\n")
    wait_for("the reload has run", lambda: bench.path("began").read_text() == "v2\n")
    time.sleep(3.5)  # The pause must outlast the timeout, and the second for which a mount ignores a signal.
    tap.release()
    await_applied(2)
    text = zk.get("/log")[0]
    assert text.count(b"v2\n") == 1 and NOTICE not in text


@pytest.mark.parametrize("redirection", [">log 2>&1", ">log"])
def test_reload_that_prints_succeeds_after_the_reader_has_ended(ctl, mount, log, redirection):
    ctl.start("follow", mount / "conf", "--", "sh", "-c", "echo reloading && cat >live", prefix=["sh", "-c", f'exec "$@" {redirection}', "sh"])
    ctl.await_lines("live", ["v1"])
    log.await_text(b"reloading")
    with open(os.devnull) as null:
        os.dup2(null.fileno(), log.reader)
    mount.write("conf", b"v2\n")
    ctl.await_lines("live", ["v2"])
    if "2>&1" in redirection:
        with open(os.open(log.path, os.O_RDONLY | os.O_NONBLOCK)) as reader:
            os.dup2(reader.fileno(), log.reader)
        log.await_text(NOTICE + b", because standard error failed: Broken pipe")


def test_reload_that_prints_succeeds_if_the_log_has_no_room(ctl, mount, log):
    ctl.start("follow", mount / "conf", "--", "sh", "-c", "echo reloading && cat >live", prefix=["sh", "-c", 'exec "$@" >/dev/full 2>&1', "sh"])
    ctl.await_lines("live", ["v1"])


@pytest.mark.parametrize("has_group", [False, True])
def test_non_blocking_pipe_loses_nothing(ctl, mount, log, has_group):
    unblock = "import os, sys; os.dup2(os.open('log', os.O_WRONLY | os.O_NONBLOCK), 2); os.execv(sys.argv[1], sys.argv[1:])"
    ctl.start("follow", mount / "conf", *["--group", mount / "rollout"] * has_group, "--", "sh", "-c", f"seq {LINES} >numbers; cat numbers >&2",
              prefix=[sys.executable, "-c", unblock])
    log.await_text(EXPECTED)
