# SPDX-License-Identifier: Apache-2.0
"""The scripts of docs/mount/recipes.md, run as the page shows them."""
import json
import os

import pytest

from harness.bench import BIN, REPO
from harness.ctl import Ctl
from harness.pages import read_blocks

PAGE = "docs/mount/recipes.md"


@pytest.fixture
def server_kind():
    """The scripts use the server only through zkfsctl."""
    return "zkserver"


class Recipes:
    def __init__(self, bench, mount):
        self.bench, self.mount, self.ctl = bench, mount, Ctl(bench)
        self.source, self.group = mount / "web/nginx.conf", mount / "web/rollout"
        self.environment = {"PATH": f"{bench.folder}:{BIN}:{os.environ['PATH']}"}

    def install(self, name, text):
        self.bench.path(name).write_text(text.replace("/mnt/zk", str(self.mount.path)))
        self.bench.path(name).chmod(0o755)

    def copy(self, name, old="", new=""):
        text = dict(read_blocks(PAGE))[f"sh {name}"]
        assert old in text
        self.install(name, text.replace(old, new))

    def run(self, name, *words):
        return self.bench.run([self.bench.path(name), *words], env=self.environment, check=False)

    def follow(self, *options):
        """Starts two followers on hosts that already have the published file, which lacks a final newline."""
        self.ctl.run("publish", "-", self.source, stdin="port=80")
        for name in "web1", "web2":
            self.bench.path(name).write_text("port=80")
            self.ctl.start("follow", self.source, "--to", name, "--group", self.group, "--name", name, "--settle", 0, *options, "--", "true")
        assert self.ctl.run("wait", self.source, "--group", self.group, "--hosts", 2).returncode == 0


@pytest.fixture
def recipes(bench, mount):
    made = Recipes(bench, mount)
    yield made
    made.ctl.close()


def test_first_publication_tests_the_verification(bench, recipes):
    recipes.follow("--verify", "test -e corrected")
    recipes.copy("publish-first")
    assert recipes.run("publish-first").returncode != 0 and recipes.source.read_text() == "port=80", "nginx.conf is missing"
    bench.path("nginx.conf").write_text("port=80")
    done = recipes.run("publish-first")
    assert done.returncode == 1 and "failed: verify exited" in done.stdout
    assert recipes.ctl.lines("web1") == recipes.ctl.lines("web2") == ["port=80"]
    bench.path("corrected").touch()
    assert recipes.run("publish-first").returncode == 0
    first, comment = recipes.ctl.lines("web1")
    assert recipes.ctl.lines("web2") == [first, comment] and first == "port=80" and comment.startswith("# Published with zkfsctl on ")
    bench.path("corrected").unlink()
    assert recipes.run("publish-first").returncode == 1, "each run tests the followers again"


def test_result_of_wait_as_json_keeps_the_status(recipes):
    recipes.follow("--check", "! grep bad")
    recipes.copy("wait-as-json")
    for value, status, state, reason in ("good", 0, "applied", None), ("bad", 1, "refused", "check exited with status 1: bad"):
        recipes.ctl.run("publish", "-", recipes.source, stdin=value)
        done = recipes.run("wait-as-json")
        hosts = [json.loads(line) for line in sorted(done.stdout.splitlines())]
        assert (done.returncode, hosts) == (status, [{"host": name, "state": state, "reason": reason} for name in ("web1", "web2")])


@pytest.fixture
def billing(recipes):
    """The script with its file, and with a `date` that prints the file named today."""
    create = "echo 0 | zkfsctl publish - /mnt/zk/billing-day --base /dev/null"
    assert create in (REPO / PAGE).read_text()
    recipes.install("create", f"#!/bin/sh\n{create}\n")
    assert recipes.run("create").returncode == 0
    recipes.install("date", "#!/bin/sh\ncat today\n")
    recipes.install("today", "20270101\n")
    recipes.install("run-billing", "#!/bin/sh\n! rm fail 2>/dev/null && date >>runs\n")
    recipes.copy("billing-once")
    return recipes


def test_scheduled_job_succeeds_once_a_day(bench, billing):
    assert [billing.run("billing-once").returncode for _ in range(3)] == [0, 0, 0]
    billing.install("today", "20270102\n")
    bench.path("fail").touch()
    hosts = [bench.spawn([bench.path("billing-once")], "cron", env=billing.environment) for _ in range(4)]
    assert sorted(host.wait() for host in hosts) == [0, 0, 0, 1]
    assert billing.ctl.lines("runs") == ["20270101", "20270102"]


def test_scheduled_job_records_no_day_after_an_error(billing):
    for day in b"20990101\n", b"junk\n", b"":
        billing.mount.write("billing-day", day)
        assert billing.run("billing-once").returncode == 1
    billing.mount.write("billing-day", b"0\n")
    billing.copy("billing-once", "run-billing", "cd missing && run-billing")
    assert billing.run("billing-once").returncode != 0
    assert billing.mount.read("billing-day") == b"0\n" and billing.ctl.lines("runs") == []
