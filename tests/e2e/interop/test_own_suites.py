# SPDX-License-Identifier: Apache-2.0
"""The test-suites that clients bring along, on servers of ours: they start ZooKeeper by calling
java, and get bin/java."""
import os
import re
import shutil
from pathlib import Path

import pytest

from harness.bench import REPO, ZKSERVER
from harness.ports import free_ports

SUITE_TIMEOUT = 550  # seconds for a whole suite

KAZOO = {
    "caches": "cache barrier counter election",
    "locks": "lock lease party queue",
    "watchers": "watchers partitioner",
    "client": "client connection security",
}
# What is different on purpose (docs/server/from-apache.md): the answer to a request that is too large, and
# a server.999 that joins.
KAZOO_LEFT_OUT = "not test_create_large_value and not test_no_super_auth"

# What asks the server for something, less what takes long or leaves a server behind. TestAuth
# expects that everybody may read an ACL, as in ZooKeeper 3.4.
GO_TESTS = """ClientClusterFailover WaitForClose BadSession DNSHostProvider.* Lock MultiLevelLock
    StateChanges Create Multi MultiFailures GetSetACL ChildWatch SetWatchers ExpiringWatch
    MaxBufferSize""".split()


@pytest.fixture
def on_ours(bench):
    """The environment in which java is a server of ours."""
    bench.path("tmp").mkdir()
    return {
        "PATH": f"{Path(__file__).parent}/bin:{os.environ['PATH']}",
        "ZKSERVER": str(ZKSERVER),
        "TMPDIR": str(bench.path("tmp")),
    }


@pytest.mark.parametrize("part", KAZOO)
def test_kazoo(bench, on_ours, part):
    bench.path("pytest.ini").write_text("[pytest]\n")
    pytest_quietly = ["/usr/bin/python3", "-m", "pytest", "-p", "no:cacheprovider", "-q"]
    modules = [f"kazoo.tests.test_{name}" for name in KAZOO[part].split()]
    on_ours.update(
        ZOOKEEPER_VERSION="3.8.0",
        ZOOKEEPER_PATH="/usr/share/java",
        ZOOKEEPER_PORT_OFFSET=str(free_ports(30)),
        # The recipes' tests read with one client what another has just written. Only one server
        # promises that.
        ZOOKEEPER_CLUSTER_SIZE="3" if part == "client" else "1",
    )
    argv = [*pytest_quietly, "-k", KAZOO_LEFT_OUT, "--pyargs", *modules]
    done = bench.run(argv, env=on_ours, timeout=SUITE_TIMEOUT, check=False)
    assert done.returncode == 0, done.stdout
    summary = done.stdout.splitlines()[-1]
    assert re.match(r"\d+ passed", summary) and "skipped" not in summary, done.stdout


# What the test-suite has to learn: srvr's words of today; ports that nobody else here was given, for
# its clusters, one at a time; and that a request must not overtake the end of the server that it is
# for, which it would share.
GO_CHANGES = {
    "flw.go": {
        r"built on (\d\d/\d\d/\d\d\d\d ": r"built on (\d+-\d+-\d+ ",
        "01/02/2006 15:04 MST": "2006-01-02 15:04 MST",
        r"(\d+)/(\d+)/(\d+)`": r"(\d+)/(\d+)[.\d]*/(\d+)`",
    },
    "server_help.go": {"int(rand.Int31n(6000) + 10000)": "PORTS"},
    "dnshostprovider_test.go": {
        "ts.Servers[serverIndex].Srv.Stop()": """ts.Servers[serverIndex].Srv.Stop()
	for zk.Server() == currentServer {
		time.Sleep(time.Millisecond)
	}"""
    },
}


@pytest.fixture
def go_zookeeper(bench):
    """A GOPATH with Debian's package, changed."""
    package = "src/github.com/samuel/go-zookeeper"
    shutil.copytree(f"/usr/share/gocode/{package}", bench.path("go", package))
    ports = str(free_ports(9))
    for name, changes in GO_CHANGES.items():
        source = bench.path("go", package, "zk", name)
        text = source.read_text()
        for old, new in changes.items():
            assert old in text
            text = text.replace(old, new.replace("PORTS", ports))
        source.write_text(text)
    return str(bench.path("go"))


def test_go_zookeeper(bench, on_ours, go_zookeeper):
    cache = REPO / "build" / "interop" / "go"
    on_ours.update(GO111MODULE="off", GOPATH=go_zookeeper, GOCACHE=str(cache))
    argv = ["go", "test", "-vet=off", "-v", "-run", f"^Test({'|'.join(GO_TESTS)})$"]
    done = bench.run([*argv, "github.com/samuel/go-zookeeper/zk"], env=on_ours, timeout=SUITE_TIMEOUT, check=False)
    assert done.returncode == 0, done.stdout
    assert done.stdout.count("--- PASS") > len(GO_TESTS) and "--- SKIP" not in done.stdout
