# SPDX-License-Identifier: Apache-2.0
"""The reference has every metric and every option.

The keys of zoo.cfg are checked by tests/unit/admin/test_config.c, and the options of zkfsctl by ctl/test_program.py."""
import re

import pytest

from harness.admin import AdminPort
from harness.bench import REPO, ZKCLI, ZKFS, ZKSERVER


def read_sources(*patterns):
    return "".join(file.read_text() for pattern in patterns for file in sorted(REPO.glob(pattern)))


def read_manual(*pages):
    """With each `Fl name` of mdoc as -name."""
    text = read_sources(*(f"docs/man/{page}" for page in pages)).replace("\\-", "-").replace("\\&", "")
    return re.sub(r"\bFl ", "-", text)


def documented_metrics(section):
    """The names in the first column of the section's tables."""
    text = (REPO / "docs/reference/metrics.md").read_text().split(f"\n## {section}\n")[1].split("\n## ")[0]
    return {name for cell in re.findall(r"^\| (`[^|]*) \|", text, re.M) for name in re.findall(r"`(\w+)`", cell)}


def prometheus_names(text):
    return set(re.findall(r"^# TYPE (\w+) ", text, re.M))


def test_every_metric_of_a_mount(new_mount, bench):
    """The sources also have the metrics that need TLS or a disk cache. A live mount checks the way that they are found."""
    sources = read_sources("fusefs/runtime/report.c", "ctl/status.c")
    in_sources = set(re.findall(r'"(?:# TYPE )?(zkfs_\w+)', sources))
    mount = new_mount(options=[f"cache_dir={bench.path('cache')}"])
    assert set() < prometheus_names(mount.read(".zk/stats").decode()) <= in_sources
    assert in_sources == documented_metrics("Metrics of a mount")


def test_every_metric_of_a_server(new_server):
    """The sources also have the metrics of leaders and observers. A live server checks the way that they are found."""
    in_sources = set(re.findall(r'"([a-z_]{5,})"', read_sources("server/admin/monitor.c")))
    in_sources |= set(re.findall(r'"(process_\w+)', read_sources("server/admin/metrics.c")))
    server = new_server("zkserver")
    admin = AdminPort(server)
    server.start()
    assert set() < prometheus_names(admin.get("/metrics").text) <= in_sources
    assert in_sources == documented_metrics("Metrics of a server")


def test_every_mount_option(bench):
    """From the option tables. --help omits those that mount(8) defines."""
    sources = read_sources("mountd/options.c", "fusefs/options/*.c", "client/**/*options.c")
    options = set(re.findall(r'(?:\b[A-Z]+\(|\{ )"([a-z_]+)(?:=[^"]*)?",', sources))
    assert {"acl", "auto_unmount", "cache_dir", "posix", "tls_ca"} <= options
    manual = read_manual("zkfs.8")
    assert [option for option in sorted(options) if not re.search(rf"^\.(?:It Cm|Cm|Ql) .*\b{option}\b", manual, re.M)] == []
    assert options - set(re.findall(r"\w+", bench.run([ZKFS, "--help"]).stdout)) == {"remount", "rw"}


def test_every_layout(bench):
    """The manual and --help name each value that a layout changes."""

    def words(text):
        return set(re.split(r"[\s:=]+", text))

    def config(options):
        return words(bench.run([ZKFS, "--print-config", "localhost", bench.folder, "-o", options]).stdout)

    manual = read_manual("zkfs.8").split(".Ss Layouts")[1].split(".Ss ")[0]
    in_manual = dict(re.findall(r"^\.It Sy (\w+)\n(.*?)(?=^\.It|^\.El)", manual, re.M | re.S))
    usage = bench.run([ZKFS, "--help"]).stdout.split("\nlayouts")[1]
    in_help = dict(re.findall(r"^  (\w+) (.*(?:\n   .*)*)", usage, re.M))
    assert "solr" in in_help and in_help.keys() == in_manual.keys()
    for name, text in in_help.items():
        changed = config(f"layout={name}") - config("lock_dir=/zkfs/locks") - {name}
        assert set() < changed <= words(text) & words(in_manual[name])


def options_in(usage):
    return set(re.findall(r"(?<![\w-])(--?[a-zA-Z][\w-]*)", usage))


def assert_in_manual(options, manual):
    assert [option for option in sorted(options) if not re.search(rf"(?<![\w-]){option}(?![\w-])", manual)] == []


def test_every_option_and_command_of_zkserver(bench):
    def long_options(*command):
        usage = bench.run([ZKSERVER, *command, "--help"]).stdout
        return set(re.findall(r"^ +(?:-\S, )?(--[\w-]+)", usage, re.M))

    usage = bench.run([ZKSERVER, "--help"]).stdout
    commands = re.findall(r"^  ([a-z][\w-]+)  ", usage.split("Commands:")[1], re.M)
    tools = [[command] for command in commands[commands.index("version") :]]
    tools += [["snapshot", name] for name in ("dump", "summary", "compare")]
    tools += [["txnlog", name] for name in ("dump", "recover", "chop")]
    options = long_options().union(*(long_options(*tool) for tool in tools))
    assert {"--ready-fd", "--before-delete"} <= options
    assert_in_manual({*options, *commands}, read_manual("zkserver.8", "zkserver-tools.8"))


@pytest.mark.parametrize("arguments", [["--help"], ["help"]], ids=["options", "commands"])
def test_every_option_of_zkcli(bench, arguments):
    done = bench.run([ZKCLI, *arguments], check=False)
    options = options_in(done.stdout + done.stderr)
    assert len(options) > 5
    assert_in_manual(options, read_manual("zkcli.1"))
