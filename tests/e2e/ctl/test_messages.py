# SPDX-License-Identifier: Apache-2.0
"""zkfsctl explains a refusal, and on a terminal a wait."""
import fcntl
import shutil

from kazoo.security import make_acl, make_digest_acl

from harness.ctl import ZKFSCTL, Ctl
from harness.terminal import CTRL_D, Terminal
from harness.waiting import wait_for

COMMANDS = ["lock {} -- true", "barrier {} 1", "register {} v", "consume {} -- true", "enqueue {}"]


def test_mistyped_option_or_command_gets_a_suggestion(bench):
    for words, suggestion in {
        "lock x --timout=3 -- true": "--timeout",
        "lock x -nonblock -- true": "--nonblock",
        "consume x --until_empty -- true": "--until-empty",
        "folow": "follow",
        "lock x --bogus -- true": None,
    }.items():
        done = Ctl(bench).run(*words.split())
        assert done.returncode == 2
        assert f"did you mean {suggestion}?" in done.stderr if suggestion else "did you mean" not in done.stderr


def test_denial_by_an_acl_is_named(ctl, mount, zk):
    zk.create("/hidden", None, acl=[make_digest_acl("web", "secret", all=True)])
    zk.create("/fixed", None, acl=[make_acl("world", "anyone", read=True)])
    zk.create("/file", b"v")
    mount.shows("hidden", "fixed", "file")
    for command in COMMANDS:

        def refusal(name):
            done = ctl.run(*command.format(mount / name / "x").split(), stdin="item")
            assert done.returncode == 69, command
            return done.stderr

        assert f"the ACL of {mount / 'hidden'} does not let the mount read it" in refusal("hidden")
        assert "ACL" in refusal("fixed")
        assert "Not a directory" in refusal("file")


def test_source_beyond_a_limit_is_refused_with_the_limit(ctl, new_mount):
    mount = new_mount(options=["posix"])
    mount.path.joinpath("deep", *["d"] * 33).mkdir(parents=True)
    (mount / "value").write_bytes(bytes(1_000_000))
    (mount / "large").mkdir()
    for number in range(68):
        (mount / f"large/{number}").symlink_to("../value")
    for name, limit in ("deep", "the limit is 32 levels"), ("large", "the limit is 64 MiB and 200,000 entries"):
        done = ctl.run("follow", "--once", mount / name, "--to", "copy")
        assert done.returncode == 69 and limit in done.stderr
        done = ctl.run("wait", mount / name, "--group", mount / "group")
        assert done.returncode == 69 and limit in done.stderr


def test_mount_whose_root_is_denied_is_not_healthy(ctl, server, new_mount, zk):
    zk.create("/app", None)
    running = new_mount("running", f"{server.hosts}/app")
    assert ctl.run("status", "--timeout", 60, running.path).returncode == 0
    zk.set_acls("/app", [make_digest_acl("web", "secret", all=True)])
    zk.create("/admin", None, acl=[make_acl("world", "anyone", admin=True)])
    for mount in running, new_mount("later", f"{server.hosts}/app"), new_mount("admin", f"{server.hosts}/admin"):
        done = ctl.run("status", "--timeout", 60, mount.path)
        assert done.returncode == 69 and "unavailable: its ACL does not let the mount read it" in done.stdout


def test_denial_by_the_mode_is_named(bench, new_mount):
    mount = new_mount(options=["allow_other"])
    bench.folder.parent.chmod(0o755)
    program = shutil.copy(ZKFSCTL, bench.path("zkfsctl"))
    as_nobody = ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups"]
    (mount / "job").mkdir()
    for command in COMMANDS:
        for path, denied in (mount / "new", mount.path), (mount / "job", mount / "job"):
            if command.startswith(("lock", "consume")) and path == denied:
                continue  # reading is enough to lock, and to wait for items
            done = bench.run([*as_nobody, program, *command.format(path).split()], stdin="item", check=False)
            assert done.returncode == 69, command
            assert f"{denied} has mode 0755, owner 0 and group 0; mount with uid=, or gid= and umask=002" in done.stderr


def test_advice_keeps_a_private_mount_private(bench, new_mount):
    mount = new_mount(options=["allow_other", "gid=65534", "umask=027"])
    bench.folder.parent.chmod(0o755)
    member = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", shutil.copy(ZKFSCTL, bench.folder)]
    assert "gid= and umask=007" in bench.run([*member, "lock", mount / "new", "--", "true"], check=False).stderr


def test_wait_is_explained_only_on_a_terminal(bench, ctl, mount, zk):
    def start(*words):
        return Terminal(bench, [ZKFSCTL, *words])

    (mount / "job").mkdir()
    with open(mount / "job/.zk/lock") as held:
        fcntl.flock(held, fcntl.LOCK_EX)
        assert "waiting" not in ctl.run("lock", mount / "job", "--timeout", 0.3, "--", "true").stderr
        lock = start("lock", mount / "job", "--", "true")
        lock.wait_to_see(f"waiting for the lock of {mount / 'job'}")
    assert lock.end() == 0
    free = start("lock", mount / "job", "--", "true")
    assert free.end() == 0 and free.shown == ""

    barrier = start("barrier", mount / "step", 2)
    barrier.wait_to_see("1 of 2 members have arrived")
    assert ctl.run("barrier", mount / "step", 2).stderr == ""
    assert barrier.end() == 0

    zk.create("/web/v", b"", ephemeral=True, makepath=True)
    mount.shows("web/v")
    register = start("register", mount / "web", "v", "--drain", 0)
    register.wait_to_see("waiting for the name v")
    zk.delete("/web/v")
    register.wait_to_see("listed v")
    register.popen.terminate()
    assert register.end() == 0

    consume = start("consume", mount / "queue", "--", "tr", "a-z", "A-Z")
    consume.wait_to_see(f"waiting for items in {mount / 'queue'}")
    enqueue = start("enqueue", mount / "queue")
    enqueue.wait_to_see("waiting for the item on standard input")
    enqueue.press("order\n" + CTRL_D)
    assert enqueue.end() == 0
    consume.wait_to_see("ORDER")
    consume.popen.terminate()
    assert consume.end() == 0


def test_lock_says_on_a_terminal_that_it_waits_for_a_server(bench, new_mount, tap):
    mount = new_mount(hosts=tap.hosts, options=["timeout=600"])
    mount.write("job", b"")
    assert mount.read("job") == b""
    tap.cut()
    wait_for("the mount notices", lambda: mount.session()["state"] != "connected")
    lock = Terminal(bench, [ZKFSCTL, "lock", mount / "job", "--", "true"])
    lock.wait_to_see("waiting for a server")
    tap.mend()
    assert lock.end() == 0
