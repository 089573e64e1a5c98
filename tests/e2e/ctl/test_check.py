# SPDX-License-Identifier: Apache-2.0
"""zkfsctl check. tests/unit/ctl/test_audit.c has the findings that need another kernel, release or sandbox."""
import contextlib
import errno
import json
import os
import re
import signal
import socket
import tempfile
import threading
from pathlib import Path

import pytest
from kazoo.security import make_acl

from harness import sasl
from harness.bench import REPO, ZKCLI, ZKFS
from harness.ctl import ZKFSCTL, Ctl
from harness.files import fails_with
from harness.large_tree import count_requests, create_all
from harness.mounts import Mount, write_login
from harness.ports import free_port
from harness.seccomp import without
from harness.servers import Host
from harness.terminal import Terminal
from harness.waiting import wait_for

OPEN = "acl=world:anyone:cdrwa"
CHECK = ["check", "--timeout", 60]


@pytest.fixture
def server_kind():
    return "zkserver"


@pytest.fixture
def login(bench):
    """The option that logs a mount in."""
    return write_login(bench, "app:secret")


def check(bench, mount, *words, prefix=(), status=None):
    """Returns the mount's JSON object, with `found`, which maps the name of each finding to its texts and remedies."""
    done = bench.run([*prefix, ZKFSCTL, *CHECK, "--json", *words, mount.path], check=False)
    (result,) = json.loads(done.stdout)
    result["found"] = {}
    for finding in result["findings"]:
        result["found"][finding["name"]] = result["found"].get(finding["name"], "") + f"{finding['text']}: {finding['remedy']}\n"
    assert done.returncode == (status or int(bool(result["found"]))), done.stdout
    return result


def found(bench, mount, *words, **options):
    return check(bench, mount, *words, **options)["found"]


def facts(mount):
    return dict(line.split(" ", 1) for line in os.getxattr(mount.path, "user.zk.check").decode().splitlines())


@pytest.fixture
def mount_with(new_mount):
    return lambda *options, **more: new_mount(options=list(options), **more)


def test_open_acl_in_text_and_ignored(bench, ctl, mount_with):
    mount = mount_with()
    (mount / "dir").mkdir()
    done = ctl.run(*CHECK, "mnt/dir")
    assert done.returncode == 1
    assert re.fullmatch(r"mnt/dir: open-acl: .*\n    remedy: .*\nmnt/dir: 1 finding; zkfs \S+; sampled 2 znodes\n", done.stdout)
    accepted = check(bench, mount, "--ignore", "one-server", "--ignore=no-events,ignored-modes,open-acl")
    assert (accepted["found"], [finding["name"] for finding in accepted["ignored"]]) == ({}, ["open-acl"])
    bench.run([ZKFS, mount.hosts, mount.path, "-o", "remount,ro"])
    assert found(bench, mount) == {}


def test_open_acl_that_is_a_decision(bench, mount_with):
    assert found(bench, mount_with(OPEN, name="open")) == found(bench, mount_with("ro", name="ro")) == {}
    embedded = Mount(bench, None, "embedded", ["posix"], [f"--embedded={bench.path('data')}"]).start()
    assert found(bench, embedded) == {}
    embedded.close()


def test_open_znodes_end_with_the_printed_command(bench, server, zk, login, mount_with):
    zkcli = f"{ZKCLI} -server {server.hosts} -o {login}"
    bench.sh(f"{zkcli} create /app '' auth::cdrwa,world:anyone:cr")
    zk.create("/app/it's # old")
    bench.sh(f"{zkcli} setAcl /app auth::cdrwa,world:anyone:r")
    mount = mount_with(login, "acl=auth::cdrwa", "acl=world:anyone:r", hosts=f"{server.hosts}/app")
    ((name, text),) = found(bench, mount).items()
    assert name == "open-znodes" and "every client can change it's # old:" in text
    bench.sh(f"{zkcli} {text.split('`')[1]}")
    assert found(bench, mount) == {}


@pytest.mark.apache_ci
@pytest.mark.parametrize("server_kind", ["apache"])
def test_posix_on_apache(bench, server, mount_with):
    assert found(bench, mount_with(OPEN, "posix"))["posix-on-apache"].startswith(f"{server.hosts} is Apache's server")
    assert found(bench, mount_with("ro", "posix", name="ro")) == found(bench, mount_with(OPEN, name="plain")) == {}


def test_unusable_server(bench, server, mount_with):
    bench.expect_log("zkc .*127.0.0.1")
    wrong = f"127.0.0.1:{free_port()}"
    mount = mount_with("ro", hosts=f"{server.hosts},{wrong}")
    assert re.fullmatch(rf"{wrong} does not answer: Connection refused: .*\n", found(bench, mount)["unusable-server"])
    elsewhere = check(bench, mount, prefix=["unshare", "-n"])
    assert (elsewhere["found"], [skipped["name"] for skipped in elsewhere["not_checked"]]) == ({}, ["unusable-server"])


def test_mount_without_a_server_is_still_checked(bench, mount_with):
    bench.expect_log("no server of .* has answered yet", "zkc .*127.0.0.1")
    mount = mount_with(OPEN, "keep_trying", "mount_timeout=0.1", "session_timeout=0.2", hosts=f"127.0.0.1:{free_port()}")
    wait_for("it is offline", lambda: mount.session()["state"] == "offline")
    result = check(bench, mount, status=4)
    assert result["error"].startswith("offline: ") and list(result["found"]) == ["unusable-server"]
    assert [skipped["name"] for skipped in result["not_checked"]] == ["open-znodes", "one-server"]
    assert result["error"] == f"offline: {result['cause']}"


def test_separate_servers(bench, new_server, mount_with):
    port = free_port()
    first = new_server("zkserver", clientPort=port, clientPortAddress=None)
    first.port = port
    first.start()
    second = new_server("zkserver").start()
    with second.raw() as conn:  # servers with equal zxids and packet counts would look like one
        create_all(conn, [f"/{number}" for number in range(10)])
    twice = f"127.0.0.1:{port},127.0.0.2:{port}"
    mounts = [mount_with("ro", hosts=twice, name="twice"), mount_with("ro", hosts=f"{twice},{second.hosts}")]
    assert found(bench, mounts[0]) == {}
    ((name, text),) = found(bench, mounts[1]).items()
    assert name == "separate-servers" and text.startswith(f"{first.hosts} (standalone) and {second.hosts} (standalone) are not one")
    for mount in mounts:
        mount.close()


def test_comparison_with_a_silent_server_does_not_use_the_whole_timeout(bench, server, mount_with):
    def answer_only_the_first_srvr():
        with contextlib.suppress(OSError):
            while True:
                connection = listener.accept()[0]
                if connection.recv(4) != b"srvr":
                    connection.close()
                    continue
                queries.append(connection)
                if len(queries) == 1:
                    connection.sendall(b"Zookeeper version: 3.9.3\nZxid: 0x5\nMode: standalone\n")
                    connection.close()

    queries = []
    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=answer_only_the_first_srvr, daemon=True).start()
        mount = mount_with("ro", hosts=f"{server.hosts},127.0.0.1:{listener.getsockname()[1]}")
        wait_for("it compares", lambda: queries.clear() or found(bench, mount, "--timeout", 3600) == {} and len(queries) > 1)
        listener.shutdown(socket.SHUT_RDWR)


def test_no_events(bench, zk, mount_with):
    bench.expect_log("openat2 is not available")
    zk.create("/d/f", b"0", makepath=True)
    blocked = mount_with("ro", name="blocked", host=Host("127.0.0.1", without("openat2", errno.EPERM)))
    sound = mount_with("ro")
    for value in b"1", b"2", b"3":
        assert blocked.read("d/f") == sound.read("d/f")
        zk.set("/d/f", value)
        blocked.sync()
        sound.sync()
    assert list(found(bench, blocked)) == ["no-events"] and found(bench, sound) == {}


def test_one_server(bench, new_ensemble):
    ensemble = new_ensemble().start()
    first = ensemble.servers[0].hosts
    for hosts, options, names in (first, [], ["one-server"]), (first, ["no_follow_members"], []), (ensemble.hosts, [], []):
        mount = Mount(bench, hosts, options=["ro", *options]).start()
        assert list(found(bench, mount)) == names
        mount.close()


@pytest.mark.slow
def test_disk_cache(bench, zk, mount_with):
    bench.expect_log("the tree exceeds cache_max")
    mount = mount_with("ro", f"cache_dir={bench.path('cache')}", "cache_max=100000")
    wait_for("there is a copy", lambda: mount.session()["cache"] == "current")
    assert found(bench, mount) == {}
    zk.create("/large", bytes(200000))
    wait_for("it is too large", lambda: "exceeds cache_max" in mount.process.log())
    assert found(bench, mount)["disk-cache"].startswith("the tree exceeds cache_max=100000")
    zk.set("/large", bytes(93000))
    wait_for("it is nearly full", lambda: "the disk cache holds 9" in found(bench, mount).get("disk-cache", ""), pause=0.2)


def test_request_timeout(bench, mount_with):
    script = 'mkdir -p fs/fuse && echo 600 >fs/fuse/max_request_timeout && mount --bind fs /proc/sys/fs && exec "$@"'
    result = found(bench, mount_with("ro"), prefix=["unshare", "-m", "sh", "-c", script, "sh"])
    assert list(result) == ["request-timeout"] and "fs.fuse.max_request_timeout" in result["request-timeout"]


@pytest.mark.old_kernel
def test_read_mode(bench, new_mount):
    assert found(bench, new_mount(options=["ro"])) == {}
    assert found(bench, new_mount("cached", options=["ro", "page_cache"])) == {}


def test_daemon_reports_its_events_and_its_release(bench, ctl, zk, mount):
    release = bench.run([ZKFS, "--version"]).stdout.split()[1]
    watcher = mount.watch("", events=["create"])
    zk.create("/new", b"1")
    watcher.wait("new", "CREATE")
    mount.sync()
    reported, stats = facts(mount), mount.stats()
    assert int(reported["events_raised"]) == sum(count for name, count in stats.items() if "events_raised" in name) > 0
    assert int(reported["events_failed"]) == 0
    assert reported["version"] == release and stats[f'zkfs_build_info{{version="{release}"}}'] == 1
    assert f"this daemon is zkfs {release}\n" in mount.process.log()
    status = ["status", "--timeout", 60, mount.path]
    assert json.loads(ctl.run(*status, "--json").stdout)[0]["version"] == release
    assert ctl.run(*status).stdout.endswith(f" ms, zkfs {release}\n")


def test_mounts_that_cannot_be_checked(bench, ctl, mount_with):
    mount = mount_with(OPEN, "allow_other", "uid=65534")  # the owner of the files has not mounted them
    (mount / "part").mkdir()
    assert "user.zk.check" not in os.listxattr(mount.path)
    fails_with(errno.EINVAL, os.getxattr, mount / "part", "user.zk.check")
    bench.run(["install", ZKFSCTL, "zkfsctl"])
    local = ctl.run(*CHECK, ".")
    assert (local.returncode, local.stdout) == (69, ".: unavailable: not on a zkfs mount\n")
    bench.folder.parent.chmod(0o755)
    stranger = bench.run(["setpriv", "--reuid=65534", "./zkfsctl", *CHECK, "mnt"], check=False)
    assert (stranger.returncode, stranger.stdout) == (69, "mnt: not checked: only root and the user who mounted it may check it\n")
    script = 'mkdir part && mount --bind mnt/part part && exec "$@" part'
    part = bench.run(["unshare", "-m", "sh", "-c", script, "sh", ZKFSCTL, *CHECK], check=False)
    assert part.returncode == 69 and "only a part of the mount is visible" in part.stdout
    mount.process.signal(signal.SIGSTOP)
    wait_for("the daemon has stopped", mount.process.stands_still)
    frozen = ctl.run("check", "--timeout", 0.1, "mnt")
    mount.process.signal(signal.SIGCONT)
    assert (frozen.returncode, frozen.stdout) == (5, "mnt: dead: the daemon does not answer\n")


def test_names_of_findings(bench):
    done = Ctl(bench).run("check", "--ignore", "open-alc")
    assert done.returncode == 2 and "did you mean open-acl?" in done.stderr
    script = f'. {REPO}/completions/zkfsctl; COMP_WORDS=("$0" check --ignore "") COMP_CWORD=3; _zkfsctl "$0" ""; echo "${{COMPREPLY[@]}}"'
    names = bench.run(["bash", "-c", script, ZKFSCTL]).stdout.split()
    assert "open-acl" in names and names == re.findall(r"^#### `(.+)`$", (REPO / "docs/reference/operating.md").read_text(), re.M)


@pytest.mark.parametrize("width, depth", [(1500, 1), (900, 1), (12, 3), (1, 40)])
def test_cost_does_not_depend_on_the_tree(bench, server, zk, mount_with, width, depth):
    """A small directory is sampled even beside a large one."""
    paths, level = ["/app", "/app/wide", "/app/small", "/app/small/f"], ["/app/wide"]
    for _ in range(depth):
        level = [f"{parent}/{number}" for parent in level for number in range(width)]
        paths += level
    with server.raw() as conn:
        create_all(conn, paths)
    for path in "/app", "/app/wide", "/app/small":  # so that with the width 1500, only small/f is open in the sample
        zk.set_acls(path, [make_acl("world", "anyone", read=True), make_acl("ip", "127.0.0.1", all=True)])
    mount = mount_with("acl=ip:127.0.0.1:cdrwa", hosts=f"{server.hosts}/app")
    os.listdir(mount.path)
    mount.sync()
    before, watches = count_requests(mount), mount.stats()["zkfs_data_watches"]
    result = check(bench, mount)
    assert "open-znodes" in result["found"] and "skipped" in result["scope"]
    sampled = int(re.search(r"sampled (\d+)", result["scope"])[1])
    assert sampled == {1500: 4, 900: 500, 12: 500, 1: 18}[width]
    mount.sync()
    assert count_requests(mount) - before <= 2 * sampled + 10 and mount.stats()["zkfs_data_watches"] == watches


def test_options_of_the_guide(bench, server, login, new_mount):
    page = (REPO / "docs/mount/deploy.md").read_text().replace("gid=GID", "gid=990")
    lines = [re.search(pattern, page, re.M)[1] for pattern in (r"^\S+ +/mnt/zk +fuse\.zkfs +(\S+)", r"^ZKFS_OPTIONS=(.*)")]
    bench.sh(f"{ZKCLI} -server {server.hosts} -o {login} create /app '' auth::cdrwa")
    for number, line in enumerate(lines):
        options = re.sub(r"auth_file=[^,]*", login, line).replace("/var/cache/zkfs-app", str(bench.path(f"cache{number}")))
        mount = new_mount(f"mnt{number}", hosts=f"{server.hosts}/app", options=[options])
        script = "echo 1 | $ctl publish - conf --history history; sed -i s/1/2/ conf; flock conf $ctl lock job -- $ctl enqueue q conf"
        bench.sh(f"set -e; ctl={ZKFSCTL}; {script}", cwd=mount.path)
        result = check(bench, mount)
        assert result["found"] == {} and result["not_checked"] == []


def test_options_of_the_chart(bench, new_server, authority):
    """Those of values-production.yaml, with the steps of docs/kubernetes.md."""
    jaas = bench.path("jaas.conf")
    jaas.write_text(sasl.section("Server", sasl.DIGEST, user_zkfs="secret", user_zkfs2="other"))
    port = free_port()
    stores = authority.stores("ssl", authority.folder / "server.pem")
    sasl.server_of(new_server, "zkserver", jaas, secureClientPort=port, ssl__clientAuth="none", **stores).start()
    login = [write_login(bench, "zkfs:secret", "sasl"), "tls", f"tls_ca={authority.pem}"]
    acl = json.loads(re.search(r"^  acl: (.*)", (REPO / "examples/kubernetes/chart/values-production.yaml").read_text(), re.M)[1])
    bench.run([ZKCLI, "-server", f"localhost:{port}", "-o", ",".join(login), "setAcl", "/", ",".join(acl)])
    options = ["allow_other", f"cache_dir={bench.path('cache')}", *login, *(f"acl={entry}" for entry in acl), "session_timeout=30"]
    mount = Mount(bench, f"localhost:{port}", options=options).start()
    (mount / "apps/web/instances").mkdir(parents=True)
    result = check(bench, mount)
    assert result["found"] == {} and result["not_checked"] == [] and "sampled 4 znodes" in result["scope"]
    mount.close()


def strictly(bench, mount, name, **options):
    """Returns the text and the remedy of a finding that only --strict reports, or "" if that check has passed."""
    assert name not in found(bench, mount, **options)
    result = check(bench, mount, "--strict", **options)
    assert name not in [skipped["name"] for skipped in result["not_checked"]]
    return result["found"].get(name, "")


def test_open_to_all_users(bench, mount_with):
    name = "open-to-all-users"
    assert "add umask=027" in strictly(bench, mount_with("ro", "allow_other", name="open"), name)
    assert strictly(bench, mount_with("ro", name="private"), name) == ""
    mount = mount_with(OPEN, "allow_other", "posix", "gid=990", "umask=027")
    assert strictly(bench, mount, name) == ""
    os.chmod(mount.path, 0o755)
    assert "the stored mode 0755" in strictly(bench, mount, name)
    terminal = Terminal(bench, [ZKFSCTL, *CHECK, "--ignore", "open-root", mount.path])
    terminal.wait_to_see("; --strict would report 1 more")
    assert terminal.end() == 0
    bench.sh("chgrp 990 mnt && chmod o= mnt")
    assert strictly(bench, mount, name) == ""


def test_open_root_outside_the_chroot(bench, server, login, mount_with):
    zkcli = f"{ZKCLI} -server {server.hosts} -o {login}"
    bench.sh(f"{zkcli} create /app '' auth::cdrwa")
    mount = mount_with(login, "acl=auth::cdrwa", hosts=f"{server.hosts}/app")
    paths = ["/", "/zookeeper", "/zookeeper/quota"]
    while paths:
        text = strictly(bench, mount, "open-root")
        assert text.startswith(f"every client can change the ensemble's {', '.join(paths)}: ")
        bench.sh(f"{zkcli} {text.split('`')[1].replace('PATH', paths.pop(0))}")
    result = check(bench, mount, "--strict")
    assert (result["found"], result["not_checked"], result["sampled_znodes"]) == ({}, [], 1)
    assert result["scope"].startswith(f"zkfs {result['release']};")


def test_open_root_of_a_mount_without_a_chroot(bench, server, zk, login, mount_with):
    anonymous = mount_with(OPEN, name="anonymous")
    text = strictly(bench, anonymous, "open-root")
    assert "first give this mount a login or a chroot" in text and "mount's login" not in text
    anonymous.close()
    mount = mount_with(login, OPEN, "posix")
    text = strictly(bench, mount, "open-root")
    assert "this mount's login" in text and "without a chroot" in text and "/zookeeper/zkfs" in text
    for path in "/", "/zookeeper", "/zookeeper/quota":
        bench.sh(f"{ZKCLI} -server {server.hosts} -o {login} {text.split('`')[1].replace('PATH', path)}")
    assert strictly(bench, mount, "open-root") == ""
    pins = zk.get_children("/zookeeper/zkfs")
    mount.write("new", b"1")
    (mount / "new").chmod(0o604)
    assert zk.exists("/new") and len(zk.get_children("/zookeeper/zkfs")) > len(pins)


@pytest.fixture
def public_folder():
    """A directory that every user can reach, on a disk that outlasts a boot."""
    with tempfile.TemporaryDirectory(dir="/var/tmp", prefix="zkfs-e2e-") as folder:
        os.chmod(folder, 0o755)
        yield Path(folder)


def test_readable_secret(bench, public_folder, mount_with):
    secret = public_folder / "it's secret"
    secret.touch(0o600)
    secret.write_text("digest:app:secret\n")
    mount = mount_with("ro", f"auth_file={secret}")
    assert strictly(bench, mount, "readable-secret") == ""
    secret.chmod(0o644)
    text = strictly(bench, mount, "readable-secret")
    assert text.startswith(f"every user of this host can read auth_file={secret}:")
    public_folder.chmod(0o750)
    assert strictly(bench, mount, "readable-secret") == ""
    public_folder.chmod(0o755)
    bench.sh(text.split("`")[1])
    assert strictly(bench, mount, "readable-secret") == ""


def test_disk_cache_that_is_readable_or_temporary(bench, server, zk, mount_with):
    zk.create("/app/f", b"1", makepath=True)
    with tempfile.TemporaryDirectory(dir="/tmp", prefix="zkfs-e2e-") as folder:
        mount = mount_with("ro", f"cache_dir={folder}", hosts=f"{server.hosts}/app")
        wait_for("there is a copy", lambda: mount.session()["cache"] == "current")
        facts(mount)
        assert mount.session()["cache"] == "current"  # the cache has not taken the ensemble's root for its own
        assert "is below /tmp" in strictly(bench, mount, "temporary-directory")
        assert strictly(bench, mount, "readable-data") == ""
        bench.run(["chmod", "-R", "a+rX", folder])
        bench.sh(strictly(bench, mount, "readable-data").split("`")[1])
        assert strictly(bench, mount, "readable-data") == ""
        mount.close()


def test_login_that_leaves_the_host(bench, login, new_network, new_server):
    network = new_network(["server", "web"])
    server = new_server("zkserver", host=network["server"]).start()
    for host, options, is_reported in ("web", [login], True), ("web", [], False), ("server", [login], False):
        mount = Mount(bench, server.hosts, options=["ro", *options], host=network[host]).start()
        assert bool(strictly(bench, mount, "cleartext-login", prefix=network[host].prefix)) == is_reported
        mount.close()


def test_mount_with_tls(bench, login, new_server, authority):
    """The authority's certificates are valid for two days."""
    port = free_port()
    stores = authority.stores("ssl", authority.folder / "server.pem")
    new_server("zkserver", secureClientPort=port, **stores).start()
    options = ["ro", login, "tls", f"tls_ca={authority.pem}", f"tls_cert={authority.folder / 'client.pem'}"]
    mount = Mount(bench, f"localhost:{port},127.0.0.1:{port}", options=options).start()
    assert "expires within 2 days" in strictly(bench, mount, "expiring-certificate")
    assert facts(mount)["secret"] == options[-1]
    assert [skipped["name"] for skipped in check(bench, mount)["not_checked"]] == ["separate-servers", "unusable-server"]
    mount.close()


@pytest.mark.apache_ci
@pytest.mark.parametrize("server_kind", ["apache"])
def test_auth_acl_on_apache(bench, login, mount_with):
    mount = mount_with(login, "acl=auth::cdrwa")
    assert "getfattr -n user.zk.acl" in strictly(bench, mount, "auth-acl-on-apache")
    mount.write("new", b"1")
    entries = os.getxattr(mount / "new", "user.zk.acl").decode().split()
    named = mount_with(login, *(f"acl={entry}" for entry in entries), name="named")
    named.write("newer", b"2")
    assert strictly(bench, named, "auth-acl-on-apache") == "" and named.read("newer") == b"2"


def test_strict_check_does_not_pass_unseen_znodes(bench, server, zk, login, mount_with):
    bench.sh(f"{ZKCLI} -server {server.hosts} -o {login} create /app '' auth::cdrwa")
    mount = mount_with(login, "acl=auth::cdrwa", hosts=f"{server.hosts}/app")
    assert strictly(bench, mount, "empty-sample") == ""
    bench.sh(f"{ZKCLI} -server {server.hosts} -o {login} setAcl /app auth::cdrwa,world:anyone:c")
    with server.raw() as conn:
        create_all(conn, [f"/app/{number}" for number in range(1001)])
    bench.sh(f"{ZKCLI} -server {server.hosts} -o {login} setAcl /app auth::cdrwa")
    mount.sync()
    assert strictly(bench, mount, "empty-sample").startswith("the top directory is too large to list")
    result = check(bench, mount)
    assert (result["found"], result["sampled_znodes"], result["skipped_directories"]) == ({}, 1, 1)
