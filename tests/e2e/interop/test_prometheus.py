# SPDX-License-Identifier: Apache-2.0
"""examples/prometheus, judged by promtool."""
import os
import re

from harness.bench import BIN, REPO
from harness.waiting import wait_for

FOLDER = REPO / "examples/prometheus"
RULES = (FOLDER / "alerts.yml").read_text()


def test_each_alert_fires_and_is_silent(bench):
    bench.run(["promtool", "check", "rules", FOLDER / "alerts.yml"])
    bench.run(["promtool", "test", "rules", FOLDER / "alerts_test.yml"])
    tested = re.findall(r'alertname="(\w+)"', (FOLDER / "alerts_test.yml").read_text())
    assert set(tested) == set(re.findall(r"alert: (\w+)", RULES))


def test_collected_metrics_are_those_that_the_alerts_use(bench, new_mount):
    cached = new_mount('a "b\\c', options=[f"cache_dir={bench.path('cache')}"])
    plain = new_mount("plain")
    wait_for("there is a copy", lambda: cached.session()["cache"] == "current")
    bench.run([FOLDER / "zkfs-metrics", bench.folder], env={"PATH": f"{BIN}:{os.environ['PATH']}"})
    text = bench.path("zkfs.prom").read_text()
    done = bench.run(["promtool", "check", "metrics"], stdin=text, check=False)
    assert [line for line in done.stderr.splitlines() if not line.endswith("no help text")] == []
    assert f'zkfs_connected{{path="{plain.path}"}} 1\n' in text
    label = str(cached.path).replace("\\", "\\\\").replace('"', '\\"')
    used = re.findall(r'(zkfs_\w+)(?:{(state="\w+")})?', " ".join(re.findall(r"expr: (.*)", RULES)))
    for name, state in used:
        if "certificate" not in name:
            assert f'\n{name}{{path="{label}"{"," * bool(state)}{state}}} ' in text
