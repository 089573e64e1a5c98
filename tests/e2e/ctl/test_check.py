# SPDX-License-Identifier: Apache-2.0
"""zkfsctl check. tests/unit/ctl/test_audit.c has the findings that need another kernel, release or sandbox."""
import errno
import json
import os
import re
import signal

import pytest
from kazoo.security import make_acl

from harness import sasl
from harness.bench import REPO, ZKCLI, ZKFS
from harness.ctl import ZKFSCTL, Ctl
from harness.files import fails_with
from harness.large_tree import count_requests, create_all
from harness.mounts import Mount
from harness.ports import free_port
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
    return write_login(bench, "digest:app:secret")


def write_login(bench, line):
    bench.path("login").write_text(f"{line}\n")
    bench.path("login").chmod(0o600)
    return f"auth_file={bench.path('login')}"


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
    """Mounts with direct I/O, so that the kernel's version causes no finding."""
    return lambda *options, **more: new_mount(options=["direct_io", *options], **more)


def test_open_acl_in_text_and_ignored(bench, ctl, mount_with):
    mount = mount_with()
    (mount / "dir").mkdir()
    done = ctl.run(*CHECK, "mnt/dir")
    assert done.returncode == 1
    assert re.fullmatch(r"mnt/dir: open-acl: .*\n    remedy: .*\nmnt/dir: 1 finding; zkfs \S+; sampled 2 znodes\n", done.stdout)
    accepted = check(bench, mount, "--ignore", "one-server", "--ignore=no-events,open-acl")
    assert (accepted["found"], [finding["name"] for finding in accepted["ignored"]]) == ({}, ["open-acl"])
    bench.run([ZKFS, mount.hosts, mount.path, "-o", "remount,ro"])
    assert found(bench, mount) == {}


def test_open_acl_that_is_a_decision(bench, mount_with):
    assert found(bench, mount_with(OPEN, name="open")) == found(bench, mount_with("ro", name="ro")) == {}
    embedded = Mount(bench, None, "embedded", ["direct_io", "posix"], [f"--embedded={bench.path('data')}"]).start()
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


def test_ignored_modes(bench, zk, mount_with):
    writer = mount_with(OPEN, "posix", "allow_other", name="writer")
    reader = mount_with("ro", "allow_other")
    bench.sh("umask 022; mkdir tls; echo public >tls/cert; ln -s cert tls/link; echo unreadable >tls/other", cwd=writer.path)
    os.chmod(writer / "tls/other", 0o600)
    os.setxattr(writer / "tls/other", "user.zk.acl", b"ip:10.9.9.9:cdrwa")
    assert found(bench, reader) == {}
    assert "permission denied" not in reader.process.log()
    bench.sh("umask 077; echo private >tls/key", cwd=writer.path)
    assert found(bench, reader)["ignored-modes"].startswith("tls/key is stored as private, but other users of this host can read it:")
    assert found(bench, writer) == found(bench, mount_with("ro", "allow_other", "umask=077", name="masked")) == {}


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


def test_one_server(bench, new_ensemble):
    ensemble = new_ensemble().start()
    first = ensemble.servers[0].hosts
    for hosts, options, names in (first, [], ["one-server"]), (first, ["no_follow_members"], []), (ensemble.hosts, [], []):
        mount = Mount(bench, hosts, options=["ro", "direct_io", *options]).start()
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
    is_old = tuple(map(int, os.uname().release.split(".")[:2])) < (6, 6)
    assert list(found(bench, new_mount(options=["ro"]))) == ["mixed-reads"] * is_old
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
    terminal = Terminal(bench, [ZKFSCTL, *status])
    terminal.wait_to_see(f" ms, zkfs {release}")
    assert terminal.end() == 0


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
    zk.set_acls("/app/small/f", [make_acl("world", "anyone", read=True), make_acl("digest", "zkfs1;mode=0600;uid=0;gid=0:-")])
    mount = mount_with("ro", "allow_other", hosts=f"{server.hosts}/app")
    os.listdir(mount.path)
    mount.sync()
    before, watches = count_requests(mount), mount.stats()["zkfs_data_watches"]
    result = check(bench, mount)
    assert result["found"]["ignored-modes"].startswith("small/f ") and "skipped" in result["scope"]
    sampled = int(re.search(r"sampled (\d+)", result["scope"])[1])
    assert sampled == {1500: 4, 900: 500, 12: 500, 1: 18}[width]
    mount.sync()
    assert count_requests(mount) - before <= 2 * sampled + 10 and mount.stats()["zkfs_data_watches"] == watches


def test_options_of_the_guide(bench, server, login, new_mount):
    page = (REPO / "docs/mount/deploy.md").read_text().replace("gid=GID", "gid=990")
    bench.expect_log("ignoring mode 0600 path=/q/item-")  # enqueue keeps an item private unless every user can read its source
    lines = [re.search(pattern, page, re.M)[1] for pattern in (r"^\S+ +/mnt/zk +fuse\.zkfs +(\S+)", r"^ZKFS_OPTIONS=(.*)")]
    bench.sh(f"{ZKCLI} -server {server.hosts} -o {login} create /app '' auth::cdrwa")
    for number, line in enumerate(lines):
        options = re.sub(r"auth_file=[^,]*", login, line).replace("/var/cache/zkfs-app", str(bench.path(f"cache{number}")))
        mount = new_mount(f"mnt{number}", hosts=f"{server.hosts}/app", options=[options])
        script = "echo 1 | $ctl publish - conf --history history; sed -i s/1/2/ conf; flock conf $ctl lock job -- $ctl enqueue q conf"
        bench.sh(f"set -e; ctl={ZKFSCTL}; {script}", cwd=mount.path)
        result = check(bench, mount)
        assert result["found"] == {} and result["not_checked"] == [] and "direct_io" in options


def test_options_of_the_chart(bench, new_server, authority):
    """Those of values-production.yaml and values-recommended.yaml, with the steps of docs/kubernetes.md."""
    jaas = bench.path("jaas.conf")
    jaas.write_text(sasl.section("Server", sasl.DIGEST, user_zkfs="secret", user_zkfs2="other"))
    port = free_port()
    stores = authority.stores("ssl", authority.folder / "server.pem")
    sasl.server_of(new_server, "zkserver", jaas, secureClientPort=port, ssl__clientAuth="none", **stores).start()
    login = [write_login(bench, "sasl:zkfs:secret"), "tls", f"tls_ca={authority.pem}"]
    acl = json.loads(re.search(r"^  acl: (.*)", (REPO / "examples/kubernetes/chart/values-recommended.yaml").read_text(), re.M)[1])
    bench.run([ZKCLI, "-server", f"localhost:{port}", "-o", ",".join(login), "setAcl", "/", ",".join(acl)])
    options = ["allow_other", f"cache_dir={bench.path('cache')}", *login, *(f"acl={entry}" for entry in acl), "session_timeout=30"]
    mount = Mount(bench, f"localhost:{port}", options=[*options, "direct_io"]).start()
    (mount / "apps/web/instances").mkdir(parents=True)
    result = check(bench, mount)
    assert result["found"] == {} and result["not_checked"] == [] and "sampled 4 znodes" in result["scope"]
    mount.close()
