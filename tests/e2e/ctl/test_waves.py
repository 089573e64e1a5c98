# SPDX-License-Identifier: Apache-2.0
"""zkfs-publish-waves, with one follower in each of three waves."""
import os
import re
import signal

import pytest

from harness.bench import BIN, REPO
from harness.ctl import ZKFSCTL, await_log
from harness.publishing import make
from harness.waiting import TIMEOUT, wait_for

SCRIPT = BIN / "zkfs-publish-waves"
NAMES = ["canary", "east", "west"]
# Each host waits while its file hold-NAME exists. It rejects the values "bad" and "not-NAME", and every value while sick-NAME exists.
VERIFY = "while [ -e hold-{0} ]; do touch busy; sleep 0.05; done; [ ! -e sick-{0} ] && ! grep -Rq -e bad -e not-{0} {0}"
KILL_AFTER_EAST = "[ $WAVE != east ] || kill -9 $PPID"

pytestmark = pytest.mark.slow


@pytest.fixture
def server_kind():
    """The script uses the server only through zkfsctl."""
    return "zkserver"


class Waves:
    def __init__(self, bench, ctl, mount):
        self.bench, self.ctl, self.root = bench, ctl, mount / "web"
        bench.path("tmp").mkdir()
        self.environment = {"TMPDIR": str(bench.path("tmp")), "PATH": f"{BIN}:{os.environ['PATH']}"}
        self.said = ""

    def start(self, source="-"):
        for name in NAMES:
            assert self.ctl.run("publish", source, self.root / name / "value", stdin="v1").returncode == 0
            self.follow(name)
        for name in NAMES:
            self.await_host(name)
        return self

    def follow(self, name):
        self.ctl.start(
            "follow", self.root / name / "value", "--to", name, "--group", self.root / name / "rollout", "--name", name,
            "--settle", 0, "--debounce", 0, "--timeout", TIMEOUT, "--verify", VERIFY.format(name), "--", "true",
        )

    def await_host(self, name):
        assert self.ctl.run("wait", self.root / name / "value", "--group", self.root / name / "rollout", "--hosts", 1).returncode == 0

    def words(self, source, between="true", options=()):
        return [SCRIPT, "--between", between, source, self.root, *NAMES, "--", *options]

    def run_source(self, source, between="true", options=(), stdin=""):
        done = self.bench.run(self.words(source, between, options), stdin=stdin, env=self.environment, check=False)
        self.said = done.stderr
        return done.returncode

    def run(self, value, between="true", options=()):
        """Returns the exit status and the value of each wave."""
        self.bench.path("new").write_text(value)
        return self.run_source("new", between, options), *self.values()

    def values(self):
        return [(self.root / name / "value").read_text() for name in NAMES]

    def installed(self):
        return [self.bench.path(name).read_text() for name in NAMES]

    def command_to_store(self, name, value):
        return f"printf '{value}' | {ZKFSCTL} publish - {self.root / name / 'value'}"

    def store(self, name, value):
        self.bench.sh(self.command_to_store(name, value))

    def stop_in_last_wave(self, value):
        """Ends a run by SIGTERM while the last host verifies the value, and checks on the way that the run holds its lock."""
        self.bench.path("new").write_text(value)
        self.bench.path("hold-west").touch()
        run = self.bench.spawn(self.words("new"), "waves", env=self.environment)
        wait_for("the last host verifies", self.bench.path("busy").exists)
        assert self.run(value) == (75, value, value, value)
        assert run.terminate() == 143 and "give the earlier value as SOURCE to go back" in run.log()
        self.bench.path("hold-west").unlink()


@pytest.fixture
def waves(bench, ctl, mount):
    return Waves(bench, ctl, mount)


def test_waves_follow_each_other_with_the_script_between_them(bench, waves):
    waves.start()
    assert waves.run("v2", "echo $WAVE $(cat canary east west) >>seen; echo v9 >new", ["--message", "why"]) == (0, "v2", "v2", "v2")
    assert bench.path("seen").read_text() == "canary v2v1v1\neast v2v2v1\n" and waves.installed() == ["v2"] * 3
    assert (waves.root / "west/history/log").read_text().endswith(" applied why\n")
    assert waves.run("v2", "false") == (0, "v2", "v2", "v2")
    assert os.listdir(bench.path("tmp")) == [] and not (waves.root / "unfinished").exists()


def test_absent_host_stops_no_wave_but_changes_the_status(waves):
    (waves.start().root / "canary/rollout/members/gone").write_text("zkfsctl 1\nstate pending\nhost gone\n")
    assert waves.run("v2") == (3, "v2", "v2", "v2") and waves.installed() == ["v2"] * 3
    assert not (waves.root / "unfinished").exists()
    assert waves.run("not-west") == (1, "v2", "v2", "v2")
    assert waves.run("v2") == (3, "v2", "v2", "v2")


def test_rejected_value_is_taken_back_in_reverse_order(waves):
    waves.start()
    assert waves.run("bad") == (1, "v1", "v1", "v1") and not (waves.root / "east/history").exists()
    assert waves.run("v2", "[ $WAVE = canary ]") == (1, "v1", "v1", "v1") and not (waves.root / "west/history").exists()
    assert waves.run("not-west") == (1, "v1", "v1", "v1") and waves.installed() == ["v1"] * 3
    assert waves.said.index("taking wave east back") < waves.said.index("taking wave canary back")


def test_repeated_run_returns_to_the_value_from_before_the_first_run(waves):
    """Also if the newest entry of the last wave's history is a dropped one."""
    waves.start().stop_in_last_wave("v2")
    with (waves.root / "west/history/log").open("a") as log:
        log.write("3 2027-01-01T00:00:00Z ann@web1 dropped\n")
    assert waves.run("v3") == (76, "v2", "v2", "v2")
    assert waves.run("v2", "false") == (1, "v1", "v1", "v1") and waves.installed() == ["v1"] * 3


def test_going_back_does_not_run_the_script(waves):
    waves.start().stop_in_last_wave("v2")
    assert waves.run("v1", "false") == (0, "v1", "v1", "v1") and waves.installed() == ["v1"] * 3


def test_sick_host_does_not_bring_the_abandoned_value_back(bench, waves):
    waves.start().stop_in_last_wave("v2")
    waves.await_host("west")
    bench.path("sick-west").touch()
    assert waves.run("v1") == (1, "v1", "v1", "v1") and "not every host of wave west" in waves.said
    assert waves.installed() == ["v1", "v1", "v2"]
    assert "a larger --tolerate" in waves.said and "--retry" in waves.said.splitlines()[-1]


def test_script_of_the_manual_page_notices_a_dead_canary(ctl, mount, waves):
    page = (REPO / "docs/man/zkfs-publish-waves.1").read_text()
    script = re.search(r"^dir=.*?(?=^\.Ed)", page, re.M | re.S)[0].replace("/mnt/zk", str(mount.path))
    assert waves.start().run("v2", script.replace("sleep 600", "")) == (0, "v2", "v2", "v2")
    dies = f"kill {ctl.started[0].pid}; while [ -e $dir/rollout/hosts/canary ]; do sleep 0.05; done"
    assert waves.run("v3", script.replace("sleep 600", dies).replace("--timeout 60", "--timeout 1")) == (1, "v2", "v2", "v2")
    assert "publishing to wave east" not in waves.said


def test_hangup_while_the_waves_go_back_says_how_to_finish(bench, waves):
    waves.start().bench.path("new").write_text("v2")
    run = bench.spawn(waves.words("new", "[ $WAVE = canary ] || { echo $PPID >pid; touch hold-east; false; }"), "waves", env=waves.environment)
    wait_for("the second host verifies the earlier value", bench.path("busy").exists)
    os.kill(int(bench.path("pid").read_text()), signal.SIGHUP)
    bench.path("hold-east").unlink()
    assert run.wait() == 129 and "give the earlier value as SOURCE to finish that" in run.log()
    assert waves.run("v1") == (0, "v1", "v1", "v1")


def test_interrupt_of_a_pipeline_leaves_no_copy_of_the_values(bench, waves):
    waves.start().bench.path("new").write_text("v2")
    between = "until [ -e reader-gone ]; do sleep 0.05; done; kill -TERM $PPID"
    pipeline = '"$@" 2>&1 | { grep -q "canary applied"; exec <&-; touch reader-gone; }'
    bench.run(["sh", "-c", pipeline, "sh", *waves.words("new", between)], env=waves.environment)
    assert os.listdir(bench.path("tmp")) == []


def test_value_published_during_a_run_stays(waves):
    waves.start()
    assert waves.run("v2", waves.command_to_store("west", "fix")) == (76, "v2", "v2", "fix")
    assert "if another writer has changed that wave" in waves.said
    assert waves.run("v2") == (76, "v2", "v2", "fix")
    assert waves.run("v1") == (76, "v1", "v1", "fix")
    waves.store("west", "v1")
    assert waves.run("v3", f"[ $WAVE = canary ] || ! {waves.command_to_store('east', 'fix')}") == (76, "v1", "fix", "v1")


@pytest.mark.parametrize("name", ["east", "west"])
def test_value_published_after_a_run_stays(waves, name):
    assert waves.start().run("v2")[0] == 0
    waves.store(name, "fix")
    before = waves.values()
    assert [waves.run(value) for value in ("v2", "v3", "fix")] == [(76, *before)] * 3


def test_first_run_can_give_the_last_waves_value_to_all(waves):
    waves.start().store("east", "own")
    assert waves.run("v2") == (76, "v1", "own", "v1")
    assert waves.run("v1") == (0, "v1", "v1", "v1")


@pytest.mark.parametrize("value", ["v", "v1"], ids=["on", "back"])
def test_padding_of_a_killed_publish_is_not_another_writers_value(waves, value):
    assert waves.start().run("v", KILL_AFTER_EAST) == (137, "v", "v", "v1")
    waves.store("west", r"v\n")
    assert waves.run(value) == (0, value, value, value)


def test_unreadable_wave_is_reported_and_the_others_go_back(waves):
    waves.start().bench.path("new").write_text("v2")
    assert waves.run_source("new", f"[ $WAVE = canary ] || ! rm {waves.root}/east/value") == 69
    assert "cannot read wave east" in waves.said and waves.bench.path("canary").read_text() == "v1"


def test_source_can_be_a_pipe(waves):
    waves.start()
    for source, value in ("/dev/stdin", "v2"), ("-", "v3"):
        assert waves.run_source(source, stdin=value) == 0 and waves.installed() == [value] * 3
    assert waves.run_source("-") == 1 and waves.run_source("missing") == 69 and waves.values() == ["v3"] * 3


def test_waves_can_return_to_an_empty_value(waves):
    assert waves.start("/dev/null").run("v2", "false") == (1, "", "", "")


def test_directory_is_taken_back_with_its_private_modes(bench, ctl, new_mount):
    waves = Waves(bench, ctl, new_mount(options=["posix", "acl=ip:127.0.0.1:cdrwa"]))
    for name in "old", "new":
        (make(bench, name, {"conf": name.encode(), f"{name}.key": b"secret"}) / f"{name}.key").chmod(0o600)
    assert waves.start("old").run_source("new", KILL_AFTER_EAST, ["--delete"]) == 137
    assert waves.run_source("new", "false", ["--delete"]) == 1
    assert [sorted(os.listdir(bench.path(name))) for name in NAMES] == [["conf", "old.key"]] * 3
    assert set(bench.sh(f"find {waves.root} canary/ -name '*.key' -printf '%m\n'").split()) == {"600"}


def test_entries_are_deleted_only_with_the_option_and_return_with_their_wave(bench, ctl, mount):
    waves = Waves(bench, ctl, mount)
    make(bench, "old", {"conf": b"old", "extra": b"old"})
    make(bench, "new", {"conf": b"new"})

    def listings():
        return [sorted(os.listdir(waves.root / name / "value")) for name in NAMES]

    assert waves.start("old").run_source("new") == 1 and waves.run_source("new/", options=["--delete"]) == 2
    assert "publishing to wave" not in waves.said and listings() == [["conf", "extra"]] * 3
    assert waves.run_source("new", "false", ["--delete"]) == 1
    assert "taking wave canary back" in waves.said and listings() == [["conf", "extra"]] * 3
    assert waves.run_source("new", options=["--delete"]) == 0
    assert listings() == [["conf"]] * 3


def test_secret_that_one_wave_would_expose_reaches_no_wave(bench, ctl, new_mount):
    waves = Waves(bench, ctl, new_mount(options=["posix"])).start()
    bench.sh(f"umask 077; printf secret >key; chmod 600 {waves.root}/canary/value {waves.root}/east/value")
    assert waves.run_source("key", options=["--expose"]) == 1 and "west/value" in waves.said and "publishing to wave" not in waves.said
    done = bench.run(["sh", "-c", '"$@" <key', "sh", *waves.words("-", options=["--expose"])], env=waves.environment, check=False)
    assert done.returncode == 1 and f"chmod a+r {bench.path('key')}`" in done.stderr and waves.values() == ["v1"] * 3
    (waves.root / "west/value").chmod(0o600)
    assert waves.run_source("key", "false", ["--expose"]) == 1 and "taking wave canary back" in waves.said and waves.values() == ["v1"] * 3


def test_wrong_command_changes_nothing(bench, waves):
    assert bench.run([SCRIPT, "--help"]).stdout.startswith("usage: zkfs-publish-waves ")
    wrong = [[], ["--"], ["a", "a"], ["a/b"], [".."], ["lock"], ["a", "--tolerate", "1"], ["a", "--", "--dry-run"], ["a", "--", "--base=b"]]
    for words, status in [*((words, 2) for words in wrong), (["a"], 69)]:
        done = bench.run([SCRIPT, "new", waves.root, *words], check=False)
        assert done.returncode == status and done.stderr.startswith("zkfs-publish-waves: "), words
    assert bench.run([SCRIPT, "new", f"{waves.root}/", "a"], check=False).returncode == 2 and not waves.root.exists()


def test_wave_without_a_follower_stops_the_run_before_it_begins_unless_hosts_waits_for_one(bench, ctl, waves):
    waves.start()
    ctl.started[-1].terminate()
    assert waves.run("v2") == (1, "v1", "v1", "v1") and "has no follower" in waves.said
    assert ctl.lines("canary") == ["v1"]
    run = bench.spawn(waves.words("new", options=["--hosts", 1]), "waves", env=waves.environment)
    await_log(run, "publishing to wave west")
    waves.follow("west")
    assert run.wait() == 0 and waves.installed() == ["v2"] * 3
