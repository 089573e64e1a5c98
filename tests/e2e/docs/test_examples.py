# SPDX-License-Identifier: Apache-2.0
"""Every example prints what its file `expected` has, on a server of its own and on Apache's."""
import contextlib
import json
import os
import socket
from urllib.parse import quote
from urllib.request import urlopen

import pytest

from harness.bench import BIN, REPO
from harness.ctl import Ctl
from harness.ports import free_port, free_ports
from harness.waiting import wait_for

ON_ANY_SERVER = [
    "barrier",
    "configuration",
    "distributed-lock",
    "dubbo",
    "leader-election",
    "queue",
    "service-discovery",
]
ON_SEVERAL_SERVERS = ["three-servers", "rolling-replacement"]


def run_example(bench, example, **env):
    folder = REPO / "examples" / example
    ports = str(free_ports(9))
    run = bench.run([folder / "run.sh"], env={"BIN": str(BIN), "PORT": ports, **env})
    assert run.stdout == (folder / "expected").read_text()


@pytest.mark.parametrize("example", ON_ANY_SERVER)
def test_on_a_server_that_is_there(bench, server, zk, example):
    before = zk.get_children("/")
    run_example(bench, example, ZK=server.hosts)
    assert zk.get_children("/") == before


@pytest.mark.parametrize("broken", [["fusermount3"], ["fusermount3", "umount"]], ids="+".join)
def test_cleanup_removes_nothing_through_a_mount(bench, server, zk, broken):
    zk.create("/app", b"precious")
    for name in "bin", "tmp":
        bench.path(name).mkdir()
    for name in broken:
        bench.path(f"bin/{name}").symlink_to("/bin/false")
    script = f". {REPO}/examples/setup.sh; mount_as one"
    env = {"BIN": str(BIN), "ZK": server.hosts, "PATH": f"{bench.path('bin')}:/usr/bin", "TMPDIR": str(bench.path("tmp"))}
    bench.run(["sh", "-c", script], env=env, check=False)
    left = list(bench.path("tmp").glob("*/one"))
    for point in left:
        bench.run(["umount", point])
    wait_for("the daemon ends", lambda: not bench.pids_of("zkfs"))
    assert zk.exists("/app") and len(left) == len(broken) - 1


@pytest.fixture
def ctl(bench, mount):
    with contextlib.closing(Ctl(bench)) as made:
        yield made


def test_haproxy_outlasts_expired_sessions_and_a_boot_without_the_list(bench, ctl, mount, zk):
    front, ports = free_port(), {name: free_port() for name in "ab"}

    def balance():
        words = [mount / "web", f"127.0.0.1:{front}", bench.folder]
        return ctl.start(*words, program=REPO / "examples/service-discovery/balance.sh", env={"PATH": f"{BIN}:{os.environ['PATH']}"})

    def register(name):
        zk.create(f"/web/{name}", b"127.0.0.1:%d" % ports[name], ephemeral=True, makepath=True)

    def served_by(names):
        def answers():
            return {urlopen(f"http://127.0.0.1:{front}/").read().decode() for _ in range(6)}

        wait_for(f"the answers come from {names}", lambda: answers() == set(names), ignoring=[OSError], pause=0.1)

    for name, port in ports.items():
        bench.path(name).mkdir()
        bench.path(name, "index.html").write_text(name)
        ctl.start("-m", "http.server", "-b", "127.0.0.1", "-d", name, port, program="/usr/bin/python3", name="http")
        register(name)
    balancer = balance()
    served_by("ab")
    zk.delete("/web/a")
    served_by("b")
    zk.delete("/web/b")
    served_by("ab")

    balancer.terminate()
    wait_for("haproxy ends", lambda: not bench.pids_of("haproxy"))
    zk.delete("/web")
    bench.path("haproxy.pid").write_text(f"{os.getpid()}\n")
    with socket.create_server(("127.0.0.1", front)):
        assert balance().wait() == 1
    balance()
    served_by("ab")
    register("a")
    served_by("a")


def test_haproxy_forgets_an_instance_a_minute_after_it_has_left_unless_none_is_listed(bench):
    def render(previous, *instances):
        bench.path("haproxy.cfg").write_text("".join(f"    server {line}\n" for line in previous))
        for name, address in instances:
            bench.path("list", name).write_text(address)
        env = {"ADDRESS": ":80", "DIR": str(bench.folder), "ZKFS_SOURCE": "list"}
        lines = bench.run([REPO / "examples/service-discovery/haproxy-config"], env=env).stdout.splitlines()
        return [" ".join(line.split()[1:4]) for line in lines if line.startswith("    server ")]

    bench.path("list").mkdir()
    old = "a a:1 backup check # left at 1000"
    assert render([old]) == ["a a:1 backup"]
    assert render(["b b:1", old]) == ["b b:1 backup"]
    assert render(["b b:1"], ("b", "b:2")) == ["b b:2", "b_ b:1 backup"]


@pytest.mark.slow
@pytest.mark.parametrize("example", [*ON_ANY_SERVER, "three-servers"])
def test_on_servers_of_its_own(bench, example):
    run_example(bench, example)


@pytest.mark.apache
def test_rolling_replacement(bench):
    run_example(bench, "rolling-replacement")


def make_providers(bench, *urls):
    """As in a follower's copy, which has no attributes."""
    bench.path("copy").mkdir()
    for url in urls:
        bench.path("copy", quote(url, safe="")).touch()


def test_providers_sh_reads_a_copy(bench):
    make_providers(bench, "dubbo://[::1]:20880/S?a=b")
    assert bench.run([REPO / "examples/service-discovery/providers.sh", "copy"]).stdout == "[::1]:20880\n"


def test_upstreams_have_only_usable_providers(bench):
    unused = ["tri://b:1/S?weight=0", "tri://c:1/S?enabled=false", "dubbo://d:1/S"]
    malformed = ["tri://e;f:1/S", "tri://g:1/S?weight=1;", "tri://h:99999/S", "junk"]
    make_providers(bench, "tri://a:1/S?group=x", "tri://a:1/S?group=y", "z:2", *unused, *malformed)
    command = [REPO / "examples/dubbo/providers", "--nginx", "--protocol=tri"]
    done = bench.run([*command, "copy"])
    assert done.stdout == "server a:1 weight=100;\nserver z:2 weight=100;\n"
    assert done.stderr.count("left out") == len(malformed)
    assert bench.run([*command, "missing"], check=False).returncode == 1


def test_providers_reads_other_forms_of_urls(bench):
    make_providers(bench, "tri://2001:db8:0:0:0:0:0:1:80/S", "tri://a:1/S?default.weight=7", "tri://b:2?owner=x@c:3")
    done = bench.run([REPO / "examples/dubbo/providers", "copy"])
    assert done.stdout == "[2001:db8:0:0:0:0:0:1] 80 100\na 1 7\nb 2 100\n"


@pytest.mark.parametrize("node, status", [("live", 1), ("dead", 0)])
def test_reload_solr_fails_for_a_replica_that_solr_skips(bench, node, status):
    """A file stands in for both replies of Solr."""
    replicas = {"r": {"core": "shop_r", "state": "recovering", "node_name": node}}
    cluster = {"live_nodes": ["live"], "collections": {"shop": {"shards": {"s": {"replicas": replicas}}}}}
    bench.path("admin").mkdir()
    bench.path("admin/collections").write_text(json.dumps({"responseHeader": {"status": 0}, "cluster": cluster}))
    done = bench.run([REPO / "examples/solr/reload-solr", bench.folder.as_uri(), "shop"], check=False)
    assert (done.returncode, done.stderr.count("recovering: shop_r")) == (status, status), done.stderr


def test_all_are_run():
    """Each folder with a run.sh is one of the above, or has a test of its own."""
    found = {path.parent.name for path in (REPO / "examples").glob("*/run.sh")}
    assert found == {*ON_ANY_SERVER, *ON_SEVERAL_SERVERS}


def test_the_index_has_every_directory():
    index = (REPO / "examples/README.md").read_text()
    folders = [path.name for path in (REPO / "examples").iterdir() if path.is_dir()]
    assert [name for name in folders if f"| [{name}](" not in index] == []
