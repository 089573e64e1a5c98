# SPDX-License-Identifier: Apache-2.0
"""zkserver verify: what it calls equal and what it does not, in so many words, also while the trees
change."""
import re
import shutil
import threading

import pytest
from harness import rawzk as z
from harness.bench import ZKSERVER
from harness.servers import SUPER

EQUAL, DIFFERENT, TROUBLE = 0, 1, 2
SECRET_ACL = [(31, "digest", "super:lK75jTNcA+U9vtVEw5vB51mj/w4=")]


def verify(bench, one, other, *options):
    argv = [ZKSERVER, "verify", *options, one.hosts, other.hosts]
    return bench.run(argv, check=False)


def fill(conn):
    """Nodes of all kinds."""
    for path in ("/app", "/app/a", "/app/a/b", "/other"):
        conn.ok(z.CREATE, z.create_body(path, path.encode()))
    conn.ok(z.CREATE, z.create_body("/app/null", None))
    conn.ok(z.CREATE, z.create_body("/app/empty", b""))
    conn.ok(z.CREATE_CONTAINER, z.create_body("/app/container", b"", flags=4))
    conn.ok(z.CREATE_TTL, z.ttl_body("/app/ttl", ttl=3_600_000))
    for number in range(100):
        conn.ok(z.CREATE, z.create_body(f"/other/{number}", b"x" * number))


@pytest.fixture
def twins(new_server):
    """twins(kind): a server of ours with nodes of all kinds, and another one on a copy of its
    files."""

    def make(kind="zkserver", fill_more=lambda conn: None):
        one, other = new_server("zkserver"), new_server(kind)
        one.start()
        conn = one.raw(timeout=10000)
        fill(conn)
        fill_more(conn)
        conn.call(z.CLOSE)
        one.stop()
        shutil.copytree(one.data / "version-2", other.data / "version-2")
        one.start()
        other.start()
        return one, other

    return make


@pytest.mark.parametrize("kind", ["zkserver", "apache"])
@pytest.mark.apache_ci
def test_equal_trees(bench, twins, kind):
    one, other = twins(kind)
    run = verify(bench, one, other)
    assert run.returncode == EQUAL, run.stdout + run.stderr
    rows = re.findall(r"^ +(\d+)  [0-9a-f]{16}  (/\S*)$", run.stdout, re.M)
    assert rows == [("1", "/"), ("7", "/app"), ("101", "/other"), ("3", "/zookeeper")]
    assert run.stdout.endswith("\nequal: 112 znodes\n")
    whole = verify(bench, other, one, "--depth=0").stdout
    assert re.search(r"^ +112  [0-9a-f]{16}  /$", whole, re.M), whole


def test_each_kind_of_difference_is_told(bench, twins):
    one, other = twins()
    conn = other.raw()
    conn.ok(z.SET_DATA, z.set_body("/app/a", b"/app/A"))
    conn.ok(z.SET_ACL, z.jstr("/app/null") + z.jacl([(1, "world", "anyone")]) + z.jint(-1))
    conn.ok(z.SET_DATA, z.set_body("/app/empty", None))
    conn.ok(z.DELETE, z.versioned("/other/7"))
    conn.ok(z.CREATE, z.create_body("/app/mine", b"", flags=1))
    conn.ok(z.CREATE, z.create_body("/new"))
    conn.ok(z.CREATE, z.create_body("/new/below"))
    run = verify(bench, one, other)
    assert run.returncode == DIFFERENT
    told = dict(re.findall(r"^(/\S*): (.*)$", run.stdout, re.M))
    assert re.fullmatch(
        r"data differs, mzxid 0x\w+ \| 0x\w+, mtime_ms \d+ \| \d+, version 0 \| 1", told["/app/a"]
    )
    assert told["/app/null"] == "ACL differs, aversion 0 | 1"
    assert told["/app/empty"].startswith("data differs, mzxid")
    assert told["/other/7"] == f"only on {one.hosts}"
    assert told["/app/mine"] == told["/new"] == f"only on {other.hosts}"
    assert told["/app"].startswith("children differ, pzxid")
    assert told["/"].startswith("children differ, pzxid")
    of_app = {"/app", "/app/a", "/app/null", "/app/empty", "/app/mine"}
    assert set(told) == {"/", "/other", "/other/7", "/new"} | of_app
    assert "different: 10 of 115 znodes" in run.stdout
    digest = "[0-9a-f]{16}"
    assert re.search(rf"^< +101  {digest}  /other\n> +100  {digest}  /other$", run.stdout, re.M)
    assert re.search(r"^< +0  0{16}  /new\n> +2  [0-9a-f]{16}  /new$", run.stdout, re.M)
    assert verify(bench, one, other, "--quiet").stdout == ""


def test_many_differences_are_counted(bench, twins):
    one, other = twins()
    conn = one.raw()
    for number in range(100):
        conn.ok(z.SET_DATA, z.set_body(f"/other/{number}", b"y"))
    run = verify(bench, one, other)
    assert len(re.findall(r"^/other/\d+: ", run.stdout, re.M)) == 20
    assert "and 80 more\n" in run.stdout
    every = verify(bench, one, other, "--all")
    assert len(re.findall(r"^/other/\d+: ", every.stdout, re.M)) == 100


def test_what_may_not_be_read_is_not_called_equal(bench, twins):
    def closed(conn):
        conn.ok(z.CREATE, z.create_body("/closed", b""))
        conn.ok(z.CREATE, z.create_body("/closed/below", b""))
        conn.ok(z.SET_ACL, z.jstr("/closed") + z.jacl(SECRET_ACL) + z.jint(-1))

    one, other = twins(fill_more=closed)
    run = verify(bench, one, other)
    assert run.returncode == TROUBLE
    assert "not compared: 1 znodes that may not be read" in run.stdout
    credentials = bench.path("credentials")
    credentials.write_text(f"# as Windows saves it\ndigest:{SUPER}\n", "utf-8-sig", newline="\r\n")
    run = verify(bench, one, other, f"--auth-file={credentials}")
    assert run.returncode == EQUAL, run.stdout
    assert run.stdout.endswith("equal: 114 znodes\n")


@pytest.mark.slow
def test_while_the_trees_change(bench, new_ensemble):
    """Members of one ensemble are never called different, however busy it is."""
    bench.expect_log(r" WARN +zab ")
    ensemble = new_ensemble().start()
    leader, (follower, third) = ensemble.leader(), ensemble.followers()
    conn = leader.raw()
    fill(conn)
    stop = threading.Event()
    writers = [
        threading.Thread(target=churn, args=(server.raw(timeout=10000), f"/other/{n}", stop))
        for n, server in enumerate((leader, follower))
    ]
    for writer in writers:
        writer.start()
    try:
        for _ in range(3):
            run = verify(bench, follower, third)
            assert run.returncode != DIFFERENT, run.stdout
            assert "only on" not in run.stdout
    finally:
        stop.set()
        for writer in writers:
            writer.join()
    run = verify(bench, leader, third)
    assert run.returncode == EQUAL, run.stdout


def churn(conn, parent, stop):
    """Sets, ephemerals that come and go, new nodes that stay."""
    number = 0
    while not stop.is_set():
        number += 1
        conn.ok(z.SET_DATA, z.set_body(parent, str(number).encode()))
        conn.ok(z.CREATE, z.create_body(f"{parent}/e", b"", flags=1))
        conn.ok(z.CREATE, z.create_body(f"{parent}/{number}", b"", flags=1))
        conn.ok(z.DELETE, z.versioned(f"{parent}/e"))
    conn.call(z.CLOSE)


def test_errors_are_said(bench, new_server):
    server = new_server("zkserver").start()
    for argv, status, text in (
        ([server.hosts, "127.0.0.1:1"], TROUBLE, "127.0.0.1:1: Connection refused"),
        ([server.hosts, "nowhere.invalid:2181"], TROUBLE, "nowhere.invalid:2181: no host of that name"),
        ([server.hosts, "127.0.0.1"], TROUBLE, "127.0.0.1: not of the form HOST:PORT"),
        ([server.hosts], TROUBLE, "two servers are needed"),
        ([server.hosts, server.hosts, "--depth=x"], TROUBLE, "x is not a depth"),
        ([server.hosts, server.hosts], EQUAL, ""),
    ):
        run = bench.run([ZKSERVER, "verify", *argv], check=False)
        assert run.returncode == status, run.stderr
        assert text in run.stderr
