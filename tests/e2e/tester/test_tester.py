# SPDX-License-Identifier: Apache-2.0
"""The random tester of the whole system (docs/dev/testing.md), and the tests of the tester itself."""
import contextlib
import json
import os
from pathlib import Path

import pytest

from harness.bench import REPO, Bench

from .hosts import Cluster, LocalHosts, ramfs
from .run import Run
from .steps import CHANGES, READS, WAYS, Setup, Step, draw_setup, draw_steps
from .verdicts import EXCUSES, KNOWN_FAILURES, SCRATCH


def seeds(default):
    """TESTER_SEEDS=7 or 100-199 replaces the default. The server is a parameter, so that Apache's is marked."""
    first, _, last = os.environ.get("TESTER_SEEDS", default).partition("-")
    return [(seed, draw_setup(seed).server) for seed in range(int(first), int(last or first) + 1)]


def play(bench, setup, steps):
    """steps: a list, or a seed."""
    print(f"TESTER_REPLAY={bench.kept}/steps.jsonl make e2e F=tester T=replay")
    if isinstance(steps, int):
        bench.repro_environment = {"TESTER_SEEDS": steps}
    with contextlib.ExitStack() as stack:
        run = Run(bench, setup, Cluster(bench, setup, stack), stack)
        run.play(draw_steps(steps, setup, run.exists) if isinstance(steps, int) else steps)
    return run


def check(run, record_property):
    record_property("tester", dict(run.counts))
    if run.failures:
        pytest.fail("\n".join([str(run.setup), *run.failures]), pytrace=False)


@pytest.mark.apache_ci
@pytest.mark.parametrize("seed, kind", seeds("1-30"))
def test_seed(bench, record_property, seed, kind):
    check(play(bench, draw_setup(seed), seed), record_property)


@pytest.mark.long("400 more seeds")
@pytest.mark.parametrize("seed, kind", seeds("1001-1400"))
def test_long_run(bench, record_property, seed, kind):
    check(play(bench, draw_setup(seed), seed), record_property)


@pytest.mark.upgrade
@pytest.mark.parametrize("seed", [seed for seed, _ in seeds("2001-2060")])
def test_beside_the_last_release(bench, record_property, seed):
    """Both hosts have the default options."""
    check(play(bench, Setup(released="B"), seed), record_property)


if "TESTER_REPLAY" in os.environ:
    # Read now: the bench removes what an earlier run of its test has kept.
    SETUP, *STEPS = map(json.loads, Path(os.environ["TESTER_REPLAY"]).read_text().splitlines())

    @pytest.mark.parametrize("kind", [SETUP["server"]])
    def test_replay(bench, record_property, kind):
        check(play(bench, Setup(**SETUP), [Step(**step) for step in STEPS]), record_property)


def test_each_known_failure_still_occurs(bench):
    for known in KNOWN_FAILURES:
        own = Bench(f"{bench.name}-{known.name}", bench.path(known.name))
        run = play(own, known.setup, known.steps)
        assert (own.close(), run.failures) == ([], [])
        assert run.counts[known.label], f"{known.name} no longer occurs: remove it from KNOWN_FAILURES"


@pytest.mark.parametrize("excuse", [SCRATCH, *EXCUSES], ids=lambda excuse: excuse.name)
def test_excuse_quotes_the_manual(excuse):
    assert excuse.sentence in " ".join((REPO / "docs" / excuse.page).read_text().split())


def play_locally(bench, seed, shared=True):
    setup = draw_setup(seed)
    with contextlib.ExitStack() as stack:
        a = stack.enter_context(ramfs(bench, "a"))
        b = a if shared else stack.enter_context(ramfs(bench, "b"))
        run = Run(bench, setup, LocalHosts(setup, a, b), stack)
        run.play(draw_steps(seed, setup, run.exists))
    return run


@pytest.mark.no_sanitizer("runs no program of ours")
@pytest.mark.parametrize("seed", [seed for seed, _ in seeds("1-12")])
def test_local_directories_are_clean(bench, seed):
    run = play_locally(bench, seed)
    assert run.failures == []
    assert run.counts["steps that worked"] >= 10


@pytest.mark.no_sanitizer("runs no program of ours")
def test_hosts_that_share_nothing_are_noticed(bench):
    assert play_locally(bench, 1, shared=False).failures


@pytest.mark.no_sanitizer("runs no program of ours")
def test_host_that_ignores_a_mode_is_noticed(bench):
    setup = Setup(options=("posix",))
    with contextlib.ExitStack() as stack:
        a, b = (stack.enter_context(ramfs(bench, name)) for name in "ab")
        (b / "a").touch(0o644)
        run = Run(bench, setup, LocalHosts(setup, a, b), stack)
        run.play([Step("install", mode="600")])
    assert len(run.failures) == 2 and "readable by nobody" in run.failures[1]


@pytest.mark.parametrize("options", [(), ("page_cache",)], ids=["default", "page_cache"])
def test_programs_that_take_locks_outlast_a_replacement(bench, record_property, options):
    changes = [Step("publish", "B"), Step("commit", "B")]
    steps = [*changes, Step("script", size=700), Step("list"), Step("sqlite"), *[Step("look"), *changes] * 3]
    run = play(bench, Setup(options=options), steps)
    check(run, record_property)
    assert len(run.held) == 3 and run.counts["steps that the oracle refused"] == 0


def test_each_kind_of_step_works(bench):
    """A script that always fails does so in the oracle too, and would go unnoticed."""
    steps = []
    for kind in *CHANGES, *READS:
        steps += [Step("rm-r", f="k"), Step("mkdir", f="d"), Step("rm"), Step("redirect"), Step("redirect", f="b.conf")]
        steps += [Step(kind, f="k" if kind == "mv-directory" else "d", g="d") if {**CHANGES, **READS}[kind].has("directory") else Step(kind)]
    steps += [Step("read", way=way) for way in WAYS]
    setup = Setup(options=("posix",))
    with contextlib.ExitStack() as stack:
        root = stack.enter_context(ramfs(bench, "a"))
        run = Run(bench, setup, LocalHosts(setup, root, root), stack)
        run.play(steps)
    assert (run.failures, [label for label, count in run.counts.items() if not count]) == ([], [])
    assert run.counts["steps that the oracle refused"] == 0
