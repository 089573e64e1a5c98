# SPDX-License-Identifier: Apache-2.0
"""zkfs-follower-metrics. interop/test_prometheus.py tests the alerts that use its metrics."""
import os
import re
import shutil

import pytest

from harness.bench import BIN, REPO
from harness.publishing import Group
from harness.waiting import wait_for

SCRIPT = BIN / "zkfs-follower-metrics"


@pytest.fixture
def server_kind():
    """The script uses the server only through zkfsctl."""
    return "zkserver"


def collect(bench, *paths, script=SCRIPT, path="/usr/bin:/bin"):
    """The default path is the one that cron sets."""
    bench.path("out").mkdir(exist_ok=True)
    return bench.run([script, "out", *paths], env={"PATH": path}, check=False)


def read_metrics(bench):
    assert os.listdir(bench.path("out")) == ["zkfs-followers.prom"]
    return bench.path("out/zkfs-followers.prom").read_text().splitlines()


def test_each_host_has_its_state_and_each_group_its_size(bench, ctl, mount):
    mount.write("conf", b"1")
    source, group = mount / "conf", mount / 'a "b\\c'
    for name, check in ("good", "true"), ('s"ick', "echo one; echo ghost applied; false"):
        ctl.start("follow", source, "--to", name, "--group", group, "--name", name, "--check", check)
    expected = [
        rf'zkfs_followers{{group="{mount.path}/a \"b\\c"}} 2',
        rf'zkfs_follower{{group="{mount.path}/a \"b\\c",host="good",state="applied"}} 1',
        rf'zkfs_follower{{group="{mount.path}/a \"b\\c",host="s\"ick",state="refused"}} 1',
    ]
    reports = r"(?s)(?=.*good applied).*\n    ghost applied"
    wait_for("both hosts have reported", lambda: re.match(reports, ctl.run("wait", source, "--group", group).stdout))
    done = collect(bench, source, group)
    assert (done.returncode, done.stderr, read_metrics(bench)) == (0, "", expected)


def test_absent_host_is_no_follower_and_has_the_time_of_its_version(bench, ctl, mount, zk):
    Group(ctl, mount).start(1)
    times = {"january": 1798761599 + 86400, "leap day": 1835481599, "march": 1835481600}
    for name, since in times.items():
        zk.create(f"/rollout/members/{name}", b"zkfsctl 1\nstate applied\nversion 1\nsince %d\n" % since)
    mount.sync()
    group = f'group="{mount.path}/rollout"'
    assert collect(bench, mount / "conf", mount / "rollout").returncode == 0
    assert set(read_metrics(bench)) == {
        f"zkfs_followers{{{group}}} 1",
        f'zkfs_follower{{{group},host="h0",state="applied"}} 1',
        *(f'zkfs_follower{{{group},host="{name}",state="absent"}} 1' for name in times),
        *(f'zkfs_follower_applied_timestamp_seconds{{{group},host="{name}"}} {since}' for name, since in times.items()),
    }


def test_group_without_hosts_counts_zero_and_the_cause_is_printed(bench, mount):
    mount.write("conf", b"1")
    for group, status, cause in (mount / "none", 0, "does not exist"), (bench.path("local"), 69, "zkfsctl: "):
        done = collect(bench, mount / "conf", group)
        assert done.returncode == status and cause in done.stderr
        assert read_metrics(bench) == [f'zkfs_followers{{group="{group}"}} 0']


def test_both_metrics_files_are_readable_under_a_strict_umask(bench, mount):
    mount.write("conf", b"1")
    bench.path("bin").mkdir()
    # The example would otherwise query every mount of this machine.
    bench.path("bin/findmnt").write_text(f'#!/bin/sh\n[ "$1" = --fstab ] || echo {mount.path}\n')
    bench.path("bin/findmnt").chmod(0o755)
    bench.sh(f"mkdir out; umask 077; PATH=$PWD/bin:{BIN}:$PATH; {SCRIPT} out {mount / 'conf'} {mount / 'rollout'} && "
             f"{REPO}/examples/prometheus/zkfs-metrics out")
    assert [file.stat().st_mode & 0o777 for file in bench.path("out").iterdir()] == [0o644, 0o644]


def test_missing_zkfsctl_is_an_error(bench):
    bench.path("bin").mkdir()
    bench.path("bin/dirname").symlink_to(shutil.which("dirname"))
    done = collect(bench, "conf", "group", script=shutil.copy(SCRIPT, bench.path("bin")), path=str(bench.path("bin")))
    assert done.returncode == 69 and "cannot find zkfsctl" in done.stderr and os.listdir(bench.path("out")) == []


def test_usage(bench):
    assert bench.run([SCRIPT, "--help"]).stdout.startswith("usage: zkfs-follower-metrics ")
    assert [collect(bench, *words).returncode for words in ([], ["conf"], ["conf", "group", "conf"])] == [2, 2, 2]
