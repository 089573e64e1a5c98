# SPDX-License-Identifier: Apache-2.0
"""make install and make uninstall: what they put where, and that nothing of it stays."""
import os
import re
import shutil
import stat
import subprocess
import sys

import pytest

from harness import privileges
from harness.bench import BIN, REPO, ZKCLI, ZKFS, ZKSERVER
from harness.namespaces import AS_NOBODY
from harness.ports import free_port
from harness.waiting import wait_for

INSTALLS = pytest.mark.no_sanitizer("make install installs the release build")


def make(*words):
    environment = {k: v for k, v in os.environ.items() if not k.startswith(("MAKE", "MFLAGS"))}
    command = ["make", "--no-print-directory", "-s", *words]
    run = subprocess.run(command, cwd=REPO, env=environment, capture_output=True, text=True)
    assert run.returncode == 0, run.stdout + run.stderr


def content(folder):
    """{path: type and permissions}"""
    return {
        str(path.relative_to(folder)): stat.filemode(path.lstat().st_mode)
        for path in folder.rglob("*")
    }


def leave_out(tree, prefix):
    lines = (tree / "contents").read_text().splitlines(keepends=True)
    (tree / "contents").write_text("".join(line for line in lines if not line.startswith(prefix)))


def stage(bench, tree):
    """Returns an unpacked tarball."""
    tree.mkdir(parents=True)
    bench.run([REPO / "scripts/stage", "build/rel/bin", tree])
    leave_out(tree, "share/doc/zkfs/docs/")  # for speed
    return tree


@INSTALLS
def test_uninstall_leaves_what_was_there_before(bench):
    root = bench.path("root")
    for folder in ("bin", "sbin", "share/man"):  # as /usr/local is
        (root / "usr/local" / folder).mkdir(parents=True)
    (root / "usr/local/bin/other").write_text("")
    before = content(root)
    make("install", f"DESTDIR={root}")
    installed = content(root)
    assert installed["usr/local/bin/zkserver"] == "-rwxr-xr-x"
    for script in REPO.glob("ctl/zkfs-*"):
        assert bench.run([root / "usr/local/bin" / script.name, "--help"]).stdout.startswith(f"usage: {script.name} ")
        assert installed[f"usr/local/share/man/man1/{script.name}.1"] == "-rw-r--r--"
        packaged = (REPO / "debian/zkfs.install").read_text().split()
        assert {f"usr/bin/{script.name}", f"usr/share/man/man1/{script.name}.1"} <= set(packaged)
    assert installed["usr/local/share/man/man8/zkfs.8"] == "-rw-r--r--"
    assert installed["usr/local/share/bash-completion/completions/zkserver"] == "-rw-r--r--"
    assert (root / "usr/local/sbin/mount.zkfs").resolve() == root / "usr/local/bin/zkfs"
    assert bench.run([root / "usr/local/bin/zkserver", "version"]).stdout.startswith("zkserver ")
    assert "ExecStart=/usr/local/bin/zkfs " in (root / "usr/local/lib/systemd/system/zkfs@.service").read_text()
    bench.path("conf").write_text("ZKFS_OPTS=ro\n")
    checked = bench.run([root / "usr/local/libexec/zkfs/zkfs-unit", "check", "mnt", "conf"], check=False)
    assert checked.stderr.startswith("conf:1: expected")
    assert installed["etc/zkfs"] == "drwxr-xr-x"
    assert os.readlink(root / "sbin/mount.zkfs") == "/usr/local/bin/zkfs"
    for program in ("zkserver", "zkfs", "zkcli"):
        assert f"{root}/usr/local/share/doc/zkfs." in bench.run([root / "usr/local/bin" / program, "--help"]).stdout
    make("uninstall", f"DESTDIR={root}")
    assert content(root) == before


@INSTALLS
def test_install_keeps_the_configuration_and_drops_outdated_files(bench):
    root, tree = bench.path("a root"), stage(bench, bench.path("tree"))
    bench.run([tree / "install"], env={"DESTDIR": str(root)})
    assert (root / "usr/local/share/doc/zkfs/README.md").exists()
    (root / "etc/zkserver/zoo.cfg").unlink()
    leave_out(tree, "share/doc/zkfs/README.md")
    bench.run([tree / "install"], env={"DESTDIR": str(root)})
    assert not (root / "usr/local/share/doc/zkfs/README.md").exists()
    assert not (root / "etc/zkserver/zoo.cfg").exists()
    (root / "etc/zkserver/zoo.cfg").write_text("dataDir=/srv\n")
    bench.run([tree / "install"], env={"DESTDIR": str(root)})
    bench.run([tree / "install", "--uninstall"], env={"DESTDIR": str(root)})
    assert sorted(content(root)) == ["etc", "etc/zkserver", "etc/zkserver/zoo.cfg"]
    assert (root / "etc/zkserver/zoo.cfg").read_text() == "dataDir=/srv\n"


@INSTALLS
def test_install_keeps_an_administrators_backup_unit(bench):
    root, tree = bench.path("root"), stage(bench, bench.path("tree"))
    units = root / "usr/local/lib/systemd/system"
    units.mkdir(parents=True)
    (units / "zkserver-backup.timer").write_text("mine")
    for _ in "installation", "upgrade":
        said = bench.run([tree / "install"], env={"DESTDIR": str(root)}).stderr
        assert re.fullmatch(r"install: \S+/zkserver-backup.timer is not from zkfs, .*\n", said)
        assert "ExecStart=/usr/local/libexec/zkfs/zkserver-backup " in (units / "zkserver-backup.service").read_text()
        assert os.access(root / "usr/local/libexec/zkfs/zkserver-backup", os.X_OK)
    bench.run([tree / "install", "--uninstall"], env={"DESTDIR": str(root)})
    assert {file.name: file.read_text() for file in units.iterdir()} == {"zkserver-backup.timer": "mine"}


@INSTALLS
def test_install_does_not_hide_the_configuration_of_a_replaced_apache_server(bench):
    root = bench.path("root")
    for folder in "etc/zkserver", "etc/zookeeper/conf":
        (root / folder).mkdir(parents=True)
    (root / "etc/zookeeper/conf/zoo.cfg").touch()
    bench.run([stage(bench, bench.path("tree")) / "install"], env={"DESTDIR": str(root)})
    assert not (root / "etc/zkserver/zoo.cfg").exists()


@INSTALLS
def test_reinstallation_does_not_hide_apaches_configuration(bench):
    root, tree = bench.path("root"), stage(bench, bench.path("tree"))
    bench.run([tree / "install"], env={"DESTDIR": str(root)})
    (root / "etc/zookeeper/conf").mkdir(parents=True)
    (root / "etc/zkserver/zoo.cfg").rename(root / "etc/zookeeper/conf/zoo.cfg")
    for arguments in ["--uninstall"], []:
        bench.run([tree / "install", *arguments], env={"DESTDIR": str(root)})
    assert not (root / "etc/zkserver/zoo.cfg").exists()


@INSTALLS
@pytest.mark.parametrize("unpacked_in", ["usr/local", "opt"])
def test_install_takes_only_its_own_files(bench, unpacked_in):
    root = bench.path("root")
    tree = stage(bench, root / unpacked_in)
    (tree / "bin/private").touch(0o700)
    for arguments in [], ["--uninstall"]:
        bench.run([tree / "install", *arguments], env={"DESTDIR": str(root)})
        private = {path: mode for path, mode in content(root).items() if path.endswith("/private")}
        assert private == {f"{unpacked_in}/bin/private": "-rwx------"}
        assert (root / "usr/local/bin/zkfs").exists() == (not arguments)


def test_embedded_server_says_where_it_listens(bench):
    point = bench.path("mnt")
    point.mkdir()
    said = bench.run([ZKFS, f"--embedded={bench.path('data')}", point]).stderr
    try:
        address = re.fullmatch(r"zkfs: the embedded server listens on (\S+)\n", said)[1]
        (point / "f").write_text("hello")
        assert bench.run([ZKCLI, "-server", address, "get", "/f"]).stdout == "hello\n"
    finally:
        bench.run(["umount", point])
        wait_for("the daemon and its server have ended", lambda: not bench.tagged_pids())


def test_benchmarks_refuse_a_busy_machine(bench):
    spinner = subprocess.Popen(["sh", "-c", "while :; do :; done"])
    try:
        done = bench.run([sys.executable, "-c", "import idle; idle.require_idle(1)"], env={"PYTHONPATH": str(REPO / "bench")}, check=False)
    finally:
        spinner.kill()
        spinner.wait()
    assert done.returncode == 1 and "the machine is busy" in done.stderr


FROM_A_CLONE = """
    set -e
    export HOME=$PWD PATH=$PWD/opt/bin:$PATH
    make -s -C clone install PREFIX=$HOME/opt
    mkdir conf mnt
    printf '%s\\n' dataDir=$HOME/data clientPort={port} clientPortAddress=127.0.0.1 >conf/zoo.cfg
    echo admin.enableServer=false >>conf/zoo.cfg
    zkserver start
    zkfs 127.0.0.1:{port} mnt
    echo hello >mnt/greeting
    inotifywait -q -e modify mnt/greeting >heard &
    until grep -q inotify /proc/$!/fdinfo/*; do sleep 0.02; done
    zkcli -server 127.0.0.1:{port} set /greeting changed
    wait $!
    cat heard mnt/greeting
    umount mnt
    zkserver stop
    make -s -C clone uninstall PREFIX=$HOME/opt
    test ! -e opt
"""


@INSTALLS
def test_an_ordinary_user_installs_a_clone_in_the_home_directory(bench):
    """What is built here already is not built again: its sources are older, whenever they were checked out."""
    home = bench.path("home")
    home.mkdir()
    for folder in (bench.folder, bench.folder.parent):
        folder.chmod(0o755)
    bench.sh(f"""
        git clone -q file://{REPO} {home}/clone
        find {home}/clone -type f -exec touch -d 2001-01-01 {{}} +
        mkdir -p {home}/clone/build
        tar -C {REPO}/build -c --exclude=rel/obj/tests rel/lib $(cd {REPO}/build; echo rel/obj/*) |
            tar -C {home}/clone/build -x
        chown -R 65534:65534 {home}
    """)
    script = f"cd {home}\n" + FROM_A_CLONE.format(port=free_port())
    done = bench.run([*AS_NOBODY, bench.path("fuse"), script])
    assert "mnt/greeting MODIFY \nchanged" in done.stdout
    assert done.stdout.endswith("STOPPED\n")


def test_a_build_says_which_package_is_missing(bench):
    """As on a host without it: dpkg-query does not know it, and the compiler fails."""
    query = bench.path("bin") / "dpkg-query"
    query.parent.mkdir()
    query.write_text('#!/bin/sh\n[ "$3" = libzookeeper-mt-dev ] || echo installed\n')
    query.chmod(0o755)
    build = f"PATH={query.parent}:$PATH make -C {REPO} VARIANT=none CC=false build/none/obj/common/buf.o"
    done = bench.run(build, shell=True, check=False)
    bench.run(["rm", "-r", REPO / "build/none"])
    assert done.returncode != 0
    assert "missing packages; as root: apt install libzookeeper-mt-dev\n" in done.stderr


def make_with_old_libfuse(bench, *words):
    """Builds one object of the daemon with a compiler that does nothing."""
    bench.path("fuse3.pc").write_text("Name: fuse3\nDescription: as on RHEL 9\nVersion: 3.10.2\n")
    command = ["make", "-s", "-j1", "-C", REPO, "IS_INNER=yes", f"B={bench.folder}", "CC=true", *words, bench.path("obj/mountd/main.o")]
    return bench.run(command, env={"PKG_CONFIG_PATH": str(bench.folder)}, check=False)


def test_a_build_refuses_an_old_libfuse(bench):
    done = make_with_old_libfuse(bench)
    (said,) = done.stderr.splitlines()
    assert done.returncode != 0 and "cannot build with libfuse 3.10.2: zkfs needs libfuse 3.14 or later" in said


def test_an_old_libfuse_that_the_build_does_not_use_is_no_obstacle(bench):
    """A newer libfuse can be named in FUSE_CFLAGS, or in a PKG_CONFIG_PATH that `sudo make install` no longer has."""
    assert make_with_old_libfuse(bench, "FUSE_CFLAGS=-I/opt/fuse/include").returncode == 0
    bench.path("obj/mountd/main.o").touch()
    assert make_with_old_libfuse(bench).returncode == 0


COMPLETE = """
PATH={bin}:$PATH
compopt() {{ :; }}  # works only while bash itself completes
. {repo}/completions/$1
COMP_WORDS=("$@") COMP_CWORD=$(($# - 1))
_$1 "$1" "${{!#}}" "${{@:$#-1:1}}"
printf '%s\\n' "${{COMPREPLY[@]}}"
"""


def test_bash_completes_what_help_lists(bench):
    script = bench.path("complete")
    script.write_text(COMPLETE.format(bin=BIN, repo=REPO))

    def complete(*words):
        return bench.run(["bash", script, *words]).stdout.split()

    assert complete("zkserver", "sta") == ["start", "start-foreground", "status"]
    assert complete("zkserver", "snapshot", "") == ["dump", "summary", "compare"]
    assert "--myid=" in complete("zkserver", "initialize", "--")
    assert complete("zkfs", "host", "mnt", "-o", "ro,off") == ["ro,offline="]
    assert complete("zkfs", "host", "mnt", "-o", "lay") == ["layout="]
    assert complete("zkfs", "host", "mnt", "-o", "ro,layout", "=", "s") == ["solr", "spring"]
    assert complete("zkfs", "-o", "layout", "=", "dubbo", ":", "k") == ["kafka"]
    assert complete("zkfs", "-o", "layout", "=", "dubbo", "") == []


def test_bash_completes_znodes_of_the_server_that_is_named(bench, new_server, authority):
    privileges.require(privileges.NAMESPACES)  # `zkcli help` connects to localhost:2181
    secure = free_port()
    stores = authority.stores("ssl", authority.folder / "server.pem")
    server = new_server("zkserver", secureClientPort=secure, **stores).start()
    for path in ("/app", "/apple", "/app/port"):
        server.client().create(path)
    host, port = server.hosts.split(":")
    script = bench.path("complete")
    script.write_text(COMPLETE.format(bin=BIN, repo=REPO))

    def complete(*words, port=port):  # as bash takes host:port and name=value apart
        words = ["zkcli", "-server", host, ":", port, *words]
        return bench.run(["bash", script, *words]).stdout.split()

    assert complete("getE") == ["getEphemerals"]
    assert complete("get", "/ap") == ["/app", "/apple"]
    assert complete("get", "-s", "/app/") == ["/app/port"]
    assert complete("import", "-d") == ["-delete", "-dryrun"]
    assert complete("import", "-file", script) == [str(script)]
    files = ["tls,tls_ca", "=", f"{authority.pem},tls_cert", "=", authority.folder / "client.pem"]
    assert complete("-o", *files, "get", "/app/", port=secure) == ["/app/port"]


def test_each_version_installs_over_those_before_it(bench):
    """A release has its number in every kind of copy, with no tag. Builds between releases sort by their time."""
    tree = bench.path("tree")
    (tree / "scripts").mkdir(parents=True)
    script = shutil.copy(REPO / "scripts/version", tree / "scripts")
    shutil.copy(REPO / ".gitattributes", tree)
    seen = ["0.1.0", "0.1.0+20261224063800.g2f5bdcf", bench.run([script]).stdout.strip()]
    git = f"git -C {tree} -c user.name=a -c user.email=a@example.org"
    bench.sh(f"{git} init -q && {git} add -A")
    for minute, release in enumerate(("9.0.0", None, None, "9.1.0", None)):
        edit = f"s/^release=[0-9.]*/release={release}/; s/^state=.*/state=release/" if release else "s/^state=.*/state=development/"
        bench.sh(f"sed -i '{edit}' {script}")
        bench.sh(f"{git} commit -q -a --allow-empty -m change", env={"GIT_COMMITTER_DATE": f"2027-01-01T09:{minute:02}"})
        copies = [
            "git clone -q {tree} {to}",
            "git clone -q --depth 1 file://{tree} {to}",
            "git clone -q {tree} {to} && chown -R 65534 {to}",  # as under sudo
            "git -C {tree} archive --prefix={to}/ HEAD | tar -C / -x",
        ]
        if release:
            copies.append("cp -r {tree} {to} && rm -rf {to}/.git")
        versions = set()
        for number, command in enumerate(copies):
            to = bench.path(f"copy{minute}-{number}")
            bench.sh(command.format(tree=tree, to=to))
            versions.add(bench.run([to / "scripts/version"]).stdout.strip())
        assert len(versions) == 1 and (release is None or versions == {release})
        seen += versions
    for older, newer in zip(seen, seen[1:]):
        bench.run(["dpkg", "--compare-versions", older, "lt", newer])


def test_programs_tell_the_version(bench):
    version = bench.run([REPO / "scripts/version"]).stdout.strip()
    for program in (ZKSERVER, ZKCLI, ZKFS):
        assert version in bench.run([program, "--version"]).stdout


def test_programs_need_no_system_call_wrapper_of_glibc_2_36(bench):
    """Ubuntu 22.04 and RHEL 9 lack them: common/syscalls.h."""
    for program in (ZKSERVER, ZKCLI, ZKFS):
        symbols = bench.run(["objdump", "-T", program]).stdout
        assert "GLIBC_2." in symbols
        assert not re.findall(r".*GLIBC_2\.3[56].*", symbols)
