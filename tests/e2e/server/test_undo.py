# SPDX-License-Identifier: Apache-2.0
"""The manual's undo on a busy tree, and what the reading tools take as their source and as a point."""
import gzip
import re
import shutil
import threading

import pytest
from kazoo.exceptions import NoNodeError

from harness import rawzk as z
from harness.bench import REPO, ZKCLI, ZKSERVER
from harness.mounts import Mount
from harness.servers import NEVER_MS, Server


def tool(bench, *args, status=0):
    done = bench.run([ZKSERVER, *args], check=False)
    assert done.returncode == status, done.stderr
    return done


def undo_recipe(server):
    """The page's command, for all of an open /app. The page's transcript plays it on a private subtree."""
    section = (REPO / "docs/server/undo.md").read_text().split("## Undo a mistake")[1].replace("/app/db", "/app")
    export, import_ = re.search(r"(?m)^\$ zkserver (export .*) \| zkcli .* (import .*)", section).groups()
    return f"{ZKSERVER} {export} {server.config} | {ZKCLI} -server {server.hosts} {import_}"


def test_the_recipe_undoes_rm_on_a_busy_tree(bench, new_server):
    server = new_server("zkserver").start()
    mount = Mount(bench, server.hosts, options=["posix"]).start()
    app = mount.path / "app"
    client = server.client()
    bench.sh(f"mkdir -p {app}/conf; cd {app}; echo 1 >old; for n in $(seq 20); do echo v1 >conf/$n; done")
    is_done = threading.Event()

    def take_locks():
        while not is_done.is_set():
            try:
                client.delete(client.create("/app/lock-", ephemeral=True, sequence=True))
            except NoNodeError:
                pass

    locker = threading.Thread(target=take_locks)
    locker.start()
    try:
        bench.sh(f"cd {app}; rm old; echo v2 >conf/7; chmod 640 conf/7; chmod 750 conf")
        before = bench.run([ZKCLI, "-server", server.hosts, "export", "/app/conf"]).stdout
        bench.sh(f"rm -r {app}/conf")
    finally:
        is_done.set()
        locker.join()
        rmdir = bench.run(["rmdir", app], check=False)
        mount.close()
    assert rmdir.returncode == 0
    assert "the removal began at zxid 0x" in bench.sh(f"({undo_recipe(server)}) 2>&1")
    assert client.get_children("/app") == ["conf"]
    assert bench.run([ZKCLI, "-server", server.hosts, "export", "/app/conf"]).stdout == before


def test_the_recipe_undoes_a_partial_delete_and_keeps_newer_values(bench, new_server):
    server = new_server("zkserver").start()
    client = server.client()
    for path in ("/app/a/1", "/app/a/2", "/app/b"):
        client.create(path, b"old", makepath=True)
    assert "no removal" in tool(bench, "export", "--before-delete", "/app", server.config, status=1).stderr
    bench.run([ZKCLI, "-server", server.hosts, "deleteall", "/app/a"])
    client.set("/app/b", b"new")
    assert "no removal" in tool(bench, "export", "--before-delete", "--since=0s", "/app", server.config, status=1).stderr
    bench.sh(undo_recipe(server))
    assert [client.get(path)[0] for path in ("/app/a/1", "/app/a/2", "/app/b")] == [b"old", b"old", b"new"]


def test_export_names_the_point_before_rm_emptied_a_parent(bench, new_server):
    server = new_server("zkserver").start()
    client = server.client()
    client.create("/app", b"replicas")
    client.create("/app/partitions/0", makepath=True)
    mount = Mount(bench, server.hosts, options=["dir_data=_data"]).start()
    bench.run(["rm", "-r", mount / "app"])
    mount.close()
    (point,) = re.findall(r"emptied.* (--before=\w+)", tool(bench, "export", "--before-delete", "/app", server.config).stderr)
    done = tool(bench, "export", point, "/app", server.config)
    assert '"replicas"' in done.stdout and "emptied" not in done.stderr


def test_a_multi_that_mostly_deletes_is_a_removal(bench, new_server):
    server = new_server("zkserver").start()
    client = server.client()
    for name in "abcd":
        client.create(f"/app/{name}", makepath=True)
    for created, deleted in (("new", "abc"), ("renamed", "d")):
        multi = client.transaction()
        multi.create(f"/app/{created}")
        for name in deleted:
            multi.delete(f"/app/{name}")
        multi.commit()
    done = tool(bench, "export", "--before-delete", "/app", server.config)
    assert "deleted=3" in done.stderr and '"/a"' in done.stdout and '"/new"' not in done.stdout


@pytest.mark.parametrize("kind", ["zkserver", "apache"])
def test_every_source_gives_the_same_export(bench, new_server, kind):
    """None of them has extendedTypesEnabled."""
    server = new_server(kind, extendedTypesEnabled="true", maxSessionTimeout=NEVER_MS).start()
    conn = server.raw(timeout=NEVER_MS)
    assert conn.call(z.CREATE_TTL, z.create_body("/lease", flags=5) + z.jlong(NEVER_MS)).err == 0
    assert conn.call(z.CREATE, z.create_body("/lease/child")).err == 0
    server.stop()
    bare = bench.path("bare.cfg")
    bare.write_text(f"dataDir={server.data}\nclientPort=none\ndynamicConfigFile=/missing\n")
    backup = bench.path("backup.today")
    shutil.copy(tool(bench, "snapshot", server.config).stdout.strip(), backup)
    packed = bench.path("backup.gz")
    packed.write_bytes(gzip.compress(backup.read_bytes()))
    expected = tool(bench, "export", "/", server.config).stdout
    last_zxid = tool(bench, "last-zxid", server.config).stdout
    assert '"/lease/child"' in expected
    for source in (bare, server.data, server.data / "version-2", backup, packed):
        assert tool(bench, "export", "/", source).stdout == expected
        assert tool(bench, "last-zxid", source).stdout == last_zxid
    assert " create /lease/child " in tool(bench, "history", "/", server.data).stdout
    assert "has no times" in tool(bench, "export", "--at=1h", "/", backup, status=1).stderr

    other = Server(bench, "zkserver", "other")
    tool(bench, "restore", backup, other.config)
    assert other.start().client().exists("/lease/child")
    other.close_clients()
    other.stop()


def test_a_data_directory_leads_to_its_separate_log(bench, new_server):
    server = new_server("zkserver", dataLogDir=bench.path("logs")).start()
    server.client().create("/a", b"only in the log")
    assert "only in the log" in tool(bench, "export", "/a", server.data).stdout
    server.close_clients()
    server.stop()
    copy = shutil.copytree(server.data / "version-2", bench.path("copy"))
    assert "--log-dir" in tool(bench, "export", "/a", copy, status=2).stderr
    assert "only in the log" in tool(bench, "export", f"--log-dir={bench.path('logs')}", "/a", copy).stdout
    tool(bench, "initialize", "--force", server.config)
    server.start()
    (before,) = server.data.glob("version-2.before-*")
    assert "only in the log" in tool(bench, "export", "/a", before).stdout
    assert "another log" in tool(bench, "export", f"--log-dir={bench.path('logs')}", "/a", before, status=2).stderr


def test_export_names_the_quotas_that_it_leaves_out(bench, new_server):
    server = new_server("zkserver").start()
    for path in ("/tenant/a", "/other"):
        server.client().create(path, makepath=True)
        bench.run([ZKCLI, "-server", server.hosts, "setquota", "-N", "2", path])
    said = tool(bench, "export", "/tenant", server.config).stderr
    assert "setquota -N 2 /tenant/a\n" in said and "/other" not in said


def test_history_refuses_points_outside_it(bench, new_server):
    server = new_server("zkserver").start()
    server.client().create("/a")
    for options, status, reason in [
        (["--since=2999-01-01"], 1, "in the future"),
        (["--until=2999-01-01"], 1, "in the future"),
        (["--since=0xffff"], 1, "after the end"),
        (["--until=0xffff"], 1, "after the end"),
        (["--until=1d"], 1, "before the start"),
        (["--since=0x2", "--until=0x1"], 1, "after --until"),
        (["--since=20260131"], 2, "looks like a date"),
        (["--until=1769860800"], 2, "looks like a Unix time"),
    ]:
        done = tool(bench, "history", *options, "/a", server.config, status=status)
        assert reason in done.stderr and done.stdout == ""
    assert "create /a" in tool(bench, "history", "--since=" + bench.sh("date -d '1 minute ago'").strip(), "/a", server.config).stdout


def test_export_reads_a_directory_that_was_set_aside_and_put_back(bench, new_server):
    server = new_server("zkserver", dataLogDir=bench.path("txns")).start()
    server.client().create("/a")
    (server.data / "version-2/replacedAt").write_text("1")
    assert '"/a"' in tool(bench, "export", "/", server.config).stdout


def test_stop_ignores_a_pid_file_that_was_copied(bench, new_server):
    server = new_server("zkserver").start()
    copy = Server(bench, "zkserver", "copy")
    (copy.data / "zookeeper_server.pid").write_text(str(server.process.pid))
    assert "does not use" in tool(bench, "stop", copy.config).stdout
    assert server.is_serving()
    (server.data / "zookeeper_server.pid").write_text("0")
    said = tool(bench, "stop", server.config)
    assert "STOPPED" not in said.stdout and f"But process {server.process.pid} uses" in said.stderr
