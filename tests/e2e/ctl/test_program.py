# SPDX-License-Identifier: Apache-2.0
"""zkfsctl status, the command line, and where the program runs."""
import json
import re
import shutil
import signal

import pytest

from harness.bench import BIN, REPO
from harness.ctl import ZKFSCTL, Ctl, await_log
from harness.waiting import wait_for

VERBS = ["follow", "wait", "publish", "lock", "register", "enqueue", "consume", "barrier", "status", "check"]


@pytest.mark.own_server(tickTime=500, maxSessionTimeout=3600000)
def test_status_tells_healthy_from_stale_offline_and_dead(ctl, new_mount, tap):
    """A mount is stale only until its session timeout has passed, so only the mount that goes offline has a short one."""
    mount = new_mount('a "b', hosts=tap.hosts, options=["session_timeout=3600"])

    def status(*more):
        done = ctl.run("status", "--json", *more)
        (found,) = [entry for entry in json.loads(done.stdout) if entry["path"] == str(mount.path)]
        return done.returncode, found["health"]

    assert status("--timeout", 60, mount.path) == (0, "healthy")
    assert status("--timeout", 60)[1] == "healthy"
    metrics = ctl.run("status", "--prometheus", "--timeout", 60, mount.path).stdout
    assert 'a \\"b",state="healthy"} 1\n' in metrics
    mount.process.signal(signal.SIGSTOP)
    wait_for("the daemon has stopped", mount.process.stands_still)
    frozen = status("--timeout", 0.1, mount.path)
    mount.process.signal(signal.SIGCONT)
    assert frozen == (5, "dead")
    tap.hold()
    wait_for("a silent server makes it stale", lambda: status("--timeout", 0.1, mount.path) == (3, "stale"))
    tap.release()
    mount.unmount()

    mount = new_mount("short", hosts=tap.hosts, options=["session_timeout=2"])
    tap.cut()
    wait_for("it is offline", lambda: status(mount.path) == (4, "offline"), pause=0.1)


def test_path_that_is_not_on_a_mount_is_refused(bench):
    for words in (
        "follow x -- true", "wait x --group g", "lock x -- true", "register x v", "enqueue x", "consume x -- true",
        "barrier x 1", "status x", "publish - x",
    ):
        done = Ctl(bench).run(*words.split(), stdin="item")
        assert done.returncode == 69 and "not on a zkfs mount" in done.stderr + done.stdout, words
    assert not bench.path("x").exists()


def test_wrong_command_lines(bench):
    for words, message in {
        "": "usage",
        "folow": "unknown command",
        "--auth=digest:bob:hunter2 status": "unknown command '--auth=...'",
        "follow x": "give --to",
        "follow x --to": "needs a value",
        "follow x --to y --group x/g": "inside the source",
        "follow x --to y --timeout soon": "takes a time",
        "lock x true": "a command must follow --",
        "lock x --": "the command is missing",
        "lock x --name a/b -- true": "must be a file name",
        "wait x": "--group is missing",
        "publish x": "an operand is missing",
        "publish x y --hosts 2": "need --group",
        "publish x y --message m": "needs --history",
        f"publish x y --history h --message {'m' * 501}": "longer than 500 bytes",
        "barrier x 0": "must be a number",
        "status --json=1": "takes no value",
        "status -": None,
    }.items():
        done = Ctl(bench).run(*words.split())
        assert (done.returncode == 2 and message in done.stderr) if message else done.returncode == 69, words


def test_manual_and_completion_have_every_option(bench):
    page = (REPO / "docs/man/zkfsctl.1").read_text()

    def complete(*words):
        script = f'. {REPO}/completions/zkfsctl; COMP_WORDS=("$@") COMP_CWORD=$(($# - 1)); _zkfsctl "$1" "${{!#}}"; echo "${{COMPREPLY[@]}}"'
        return bench.run(["bash", "-c", script, "bash", ZKFSCTL, *words]).stdout.split()

    assert complete("") == [*VERBS, "--help", "--version"]
    for verb in VERBS:
        section = re.search(rf"^\.Ss {verb}\n(.*?)^\.S[sh] ", page, re.M | re.S)[1]
        assert complete(verb, "--") == [*("-" + name for name in re.findall(r"^\.It Fl (\S+)", section, re.M)), "--help"]


@pytest.mark.no_sanitizer("the container has no /proc, and no library but libc")
def test_ordinary_user_in_a_container_with_only_a_part_of_the_mount(bench, new_mount):
    mount = new_mount(options=["allow_other", "umask=0"])
    (mount / "part").mkdir()
    mount.write("part/conf", b"value\n")
    root = bench.path("root")
    for program in (ZKFSCTL, "/bin/sh"):
        for file in re.findall(r"/\S+", bench.run(["ldd", program]).stdout):
            (root / file[1:]).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(file, root / file[1:])
    for name in ("bin", "zk", "etc", "dev"):
        (root / name).mkdir()
    (root / "etc").chmod(0o777)
    (root / "dev/null").touch()
    shutil.copy(ZKFSCTL, root / "bin")
    shutil.copy("/bin/sh", root / "bin")
    script = """set -e
        zkfsctl status /zk --timeout 60 >/etc/log
        zkfsctl follow /zk/conf --to /etc/conf --group /zk/g --check true &
        zkfsctl wait /zk/conf --group /zk/g --hosts 1 >/etc/log
        kill $!; wait
        zkfsctl lock /zk/l -- zkfsctl enqueue /zk/q /etc/conf >/etc/log
        zkfsctl consume /zk/q --until-empty -- sh -c 'read item; echo $item'
    """
    enter = f'mount --bind {mount / "part"} {root}/zk && exec chroot --userspec=65534:65534 {root} /bin/sh -c "$0"'
    assert bench.run(["unshare", "-m", "sh", "-c", enter, script]).stdout == "value\n"


def test_register_and_status_while_the_disk_cache_is_served(bench, ctl, new_mount, tap, zk):
    bench.expect_log(r" WARN +cache no server answers; serving the copy")
    zk.create("/web", None)
    cache = f"cache_dir={bench.path('cache')}"
    first = new_mount("first", hosts=tap.hosts, options=[cache])
    wait_for("there is a copy", lambda: first.session()["cache"] == "current")
    assert first.unmount() == 0
    tap.cut()
    mount = new_mount(hosts=tap.hosts, options=[cache, "mount_timeout=0.1"])
    await_log(ctl.start("register", mount / "web", "here:80", "--name", "a"), "when a server answers")

    def status():
        return json.loads(ctl.run("status", "--json", "--timeout", 60, mount.path).stdout)[0]

    found = status()
    assert (found["cache"], found["unregistered_services"], found["locks_lost"]) == ("serving", 1, 0)
    assert " s ago, unregistered services: 1" in ctl.run("status", "--timeout", 60, mount.path).stdout
    tap.mend()
    wait_for("it is registered", lambda: status()["unregistered_services"] == 0)
    assert zk.get("/web/a")[0] == b"here:80\n"


def test_lock_directory_is_shown_with_its_chroot(ctl, server, new_mount, zk):
    """Mounts with different chroots do not share a layout's lock directory, and nothing else shows that."""
    zk.create("/app")
    mount = new_mount(hosts=f"{server.hosts}/app", options=["layout=kafka"])
    status = ["status", "--timeout", 60, mount.path]
    assert list(mount.session().items())[-1] == ("lock_dir", "/app/zkfs/locks")
    await_log(mount.process, "below the znode /app/zkfs/locks")
    assert json.loads(ctl.run(*status, "--json").stdout)[0]["lock_dir"] == "/app/zkfs/locks"
    assert " ms, lock directory /app/zkfs/locks, zkfs " in ctl.run(*status).stdout


def test_no_program_repeats_a_misplaced_password(bench):
    bench.path("zoo.cfg").write_text(f"dataDir={bench.path('data')}\nclientPort=1\nhunter2\n")
    bench.path("mnt").mkdir()
    for program, lines in {
        "zkserver": ["--password=hunter2", "hunter2", "check --password=hunter2", "txnlog hunter2", "check ./zoo.cfg",
                     "verify bob:hunter2@127.0.0.1:1 127.0.0.1:1"],
        "zkcli": ["-phunter2", "hunter2", "-o hunter2 ls /", "-o hunter2== ls /", "ls -phunter2 /", "setAcl / bob:hunter2",
                  "-o jaas=bob:hunter2 ls /", "-client-configuration bob:hunter2 ls /", "-o auth_file=hunter2 ls /",
                  "-o jaas=hunter2 ls /", "setAcl / hunter2", "setAcl / digest:bob:hunter2:r;world:anyone:r"],
        "zkfs": ["-phunter2 127.0.0.1:1 mnt", "127.0.0.1:1 mnt -o hunter2", "127.0.0.1:1 mnt -o tls,tls_cert=bob:hunter2",
                 "127.0.0.1:1 mnt -o acl=hunter2", "127.0.0.1:1 mnt -o auth_file=hunter2",
                 "127.0.0.1:1 mnt -o tls,tls_cert=a.pem,tls_password_file=hunter2"],
        "zkfsctl": ["-phunter2", "status -phunter2 mnt", "wait x hunter2 hunter2 --group g"],
    }.items():
        for line in lines:
            server = ["-server", "127.0.0.1:1"] * (program == "zkcli")
            done = bench.run([BIN / program, *server, *line.split()], check=False)
            assert done.stderr + done.stdout and "hunter2" not in done.stderr + done.stdout, (program, line)
