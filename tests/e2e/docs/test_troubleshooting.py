# SPDX-License-Identifier: Apache-2.0
"""The mistakes that people make, and what they are told. docs/troubleshooting.md has the messages that need more."""
import errno
import os
import re

import pytest

from harness.bench import REPO, ZKCLI, ZKFS, ZKSERVER
from harness.ports import free_port
from harness.waiting import wait_for

PAGE = "docs/troubleshooting.md"
IN_A_MOUNT = "A program fails in a mount"
OF_OTHERS = ["target is busy", "zkfs: not found"]  # of umount, and of the shell that mount.fuse3 runs
# What printf puts between the parts of a message: the text of an error number, too, and zkCli's names of errors.
PUT_IN = "|".join(re.escape(os.strerror(number)) for number in errno.errorcode)
SEPARATE = re.compile(rf"(?:[ :]*(?:\.\.\.|{PUT_IN})[ :]*)+|(?<=KeeperErrorCode =) | for (?=\.\.\.)")
STRINGS = re.compile(r'(?:"(?:[^"\\\n]|\\.)*"\s*)+')


def read_topics():
    """{heading: [(message, name of the error number or "")]} of the sections that have messages as subheadings."""
    topics = [topic for topic in (REPO / PAGE).read_text().split("\n## ") if "\n### `" in topic]
    entries = r"^### `(.+?)`(?: \((E[A-Z]+)\))?$"
    return {topic.split("\n")[0]: re.findall(entries, topic, re.M) for topic in topics}


def as_pattern(message):
    """`...` stands for what differs."""
    return re.compile(".*?".join(map(re.escape, message.split("..."))), re.S)


def read_strings():
    """Those of the sources, each joined as the compiler joins it."""
    for folder in ("common", "fusefs", "mountd", "server", "client", "cli", "ctl"):
        for file in sorted((REPO / folder).rglob("*.c")):
            for string in STRINGS.findall(re.sub(r"\bPRI\w+", '""', file.read_text())):
                yield re.sub(r'(?<!\\)"\s*"|^"|"\s*$', "", string).replace('\\"', '"')


def test_messages_are_in_their_order():
    for topic, rows in read_topics().items():
        words = [message.lower() for message, _ in rows]
        assert words and words == sorted(words), topic


def test_error_numbers_have_their_texts():
    for message, name in read_topics()[IN_A_MOUNT]:
        assert os.strerror(getattr(errno, name)) == message


def test_every_message_is_in_the_sources():
    text = "\n".join([*read_strings(), (REPO / "debian/zkfs-unit").read_text()])
    for topic, rows in read_topics().items():
        for message, _ in rows:
            if topic == IN_A_MOUNT or message in OF_OTHERS:
                continue
            parts = SEPARATE.split(message)
            assert all(part in text for part in parts), f"{topic}: {message}"


# ---- made, and told ------------------------------------------------------------------------------


@pytest.fixture
def expect(bench):
    """expect(status, message, words..., then=): the program ends with the status, and says the message and what to
    do. The page must explain a message that gives no remedy."""
    quoted = [message for rows in read_topics().values() for message, _ in rows]

    def run(status, message, *words, then, **how):
        assert then or message in quoted, f"{PAGE} lacks {message}"
        done = bench.run(list(words), check=False, **how)
        told = done.stdout + done.stderr
        assert done.returncode == status, told
        assert as_pattern(message).search(told) and then in told, told

    return run


def test_mounts(bench, server, expect):
    point, full, nobody = bench.path("mnt"), bench.path("full"), f"127.0.0.1:{free_port()}"
    point.mkdir()
    (full / "below").mkdir(parents=True)
    quick = ["-o", "mount_timeout=3"]
    expect(32, "no such directory; make it with", ZKFS, server.hosts, "none", then="`mkdir -p none`")
    expect(1, "expected HOSTS and MOUNTPOINT", ZKFS, server.hosts, then="--help")
    expect(1, "unknown option: ...", ZKFS, server.hosts, point, "-o", "readonly", then="--help")
    unanswered = "no server of ... answered within ... ms"
    expect(32, unanswered, ZKFS, nobody, point, *quick, then="Connection refused); is the address right")
    expect(32, unanswered, ZKFS, "no.invalid", point, *quick, then="no.invalid:2181: ")
    missing = "the path does not exist in the ensemble"
    create = f"`zkcli -server {server.hosts} create /none`"
    expect(32, missing, ZKFS, f"{server.hosts}/none", point, then=create)
    hides = "is not empty; its files are hidden until it is unmounted"
    expect(0, hides, ZKFS, server.hosts, full, then=str(full))
    expect(32, "already mounted; unmount it with", ZKFS, server.hosts, full, then="fusermount3 -u")
    expect(32, "target is busy", "sh", "-c", f"cd {full} && umount {full}", then=str(full))
    bench.run(["umount", full])


def test_tilde_in_an_option(bench, expect):
    bench.path("mnt").mkdir()
    warning = "embedded=~/zk: ~ is not expanded...log_file=~log: ~ is not expanded"
    expect(0, warning, ZKFS, "--embedded=~/zk", "mnt", "-o", "log_file=~log", then=f"the path is {bench.path('~/zk')};")
    bench.run(["umount", "mnt"])
    wait_for("the daemon ends", lambda: not bench.pids_of("zkfs"))
    assert bench.path("~/zk/zoo.cfg").exists()


def test_mistyped_chroots(bench, server, zk, expect):
    bench.path("mnt").mkdir()
    hosts = f"{server.hosts}/app,{server.hosts}/app"
    warning, remedy = "warning: ...: the chroot begins at the first slash", "HOST,HOST/CHROOT"
    expect(32, f"{warning}...if the comma is part of it, create it", ZKFS, hosts, "mnt", then=remedy)
    expect(1, warning, ZKCLI, "-server", hosts, "ls", "/", then=remedy)
    zk.create(f"/app,{server.hosts}/app", makepath=True)
    expect(0, warning, ZKCLI, "-server", hosts, "ls", "/", then=remedy)
    expect(0, warning, ZKFS, hosts, "mnt", then=remedy)
    bench.run(["umount", "mnt"])
    zk.create("/app")
    assert bench.run([ZKCLI, "-server", f"{server.hosts},{server.hosts}/app", "ls", "/"]).stderr == ""
    expect(3, "invalid chroot", ZKCLI, "-server", f"{server.hosts}/app/", "ls", "/", then="must not end with /")


@pytest.mark.parametrize("variable", ["JVMFLAGS", "CLIENT_JVMFLAGS"])
def test_jaas_file_in_the_flags_of_java(bench, server, variable):
    def warnings(flags, *options):
        return bench.run([ZKCLI, "-server", server.hosts, *options, "ls", "/"], env={variable: flags}).stderr

    flags = "-Xmx1g -Djava.security.auth.login.config=client.jaas"
    assert warnings(flags) == f"zkcli: warning: ignoring the JAAS file in {variable}; to log in, pass -o jaas=FILE\n"
    bench.sh("umask 077; echo digest:bob:secret > login")
    assert warnings("-Xmx1g") == warnings(flags, "-o", "auth_file=login") == ""


def test_files_and_directories(bench, mount, zk):
    """Both errors, and the remedies of the section."""
    zk.create("/app", b"")
    zk.create("/port", None)
    mount.sync()
    for command, text, remedy in [("mkdir app/x", "Not a directory", "directory app"), ("echo 1 > port", "Is a directory", "file port")]:
        assert text in bench.run(["sh", "-c", command], cwd=mount.path, check=False).stderr
        bench.sh(f"setfattr -n user.zk.kind -v {remedy}", cwd=mount.path)
        mount.sync()
        bench.sh(command, cwd=mount.path)
    assert zk.get_children("/app") == ["x"] and zk.get("/port")[0] == b"1\n"


def write_config(bench, name, **settings):
    path = bench.path(f"{name}.cfg")
    settings = {"dataDir": bench.path(name), "clientPort": free_port(), "admin.enableServer": "false"} | settings
    path.write_text("".join(f"{key}={value}\n" for key, value in settings.items() if value is not None))
    return path


def test_servers(bench, expect):
    running = write_config(bench, "running", clientPort=free_port())
    port = running.read_text().split("clientPort=")[1].split("\n")[0]
    silent = "Error contacting service. It is probably not running."
    expect(1, silent, ZKSERVER, "status", running, then=f"`zkserver start {running}`")
    bench.run([ZKSERVER, "start", running])
    try:
        expect(1, "already running as process ...", ZKSERVER, "start", running, then="")
        other = write_config(bench, "other", clientPort=port)
        taken = "cannot listen on ..., port ...: Address already in use"
        expect(1, taken, ZKSERVER, "start", other, then="`ss -ltnp`")
        unknown = "no zookeeper to stop (could not find file ...)"
        expect(0, unknown, ZKSERVER, "stop", other, then=f"at port {port}. Stop it as it was started: with its own zoo.cfg, or,")
        same = write_config(bench, "same", dataDir=bench.path("running"))
        env = {"ZOOPIDFILE": str(bench.path("pid"))}
        expect(1, "is in use by another server", ZKSERVER, "start", same, then="stop that server, or use another dataDir", env=env)
        same_log = write_config(bench, "same-log", dataLogDir=bench.path("running"))
        expect(1, "is in use by another server", ZKSERVER, "start", same_log, then="use another dataLogDir")
        expect(0, unknown, ZKSERVER, "stop", same, then="`kill ", env=env)
    finally:
        bench.run([ZKSERVER, "stop", running])


def test_configurations(bench, expect):
    missing = "No such file or directory"
    expect(2, missing, ZKSERVER, "start", "./none.cfg", then="`man zoo.cfg` has one to begin with")
    typo = write_config(bench, "typo", clientPort=None, clientPrt=2181)
    expect(2, "unknown key ... is ignored", ZKSERVER, "start", typo, then="did you mean clientPort?")
    expect(2, "clientPort is not set", ZKSERVER, "start", typo, then="typo.cfg")
    comment = write_config(bench, "comment", tickTime="2000 # ms")
    expect(2, "not a number", ZKSERVER, "start", comment, then="comment.cfg:4: tickTime=")
    https = write_config(bench, "https", **{"admin.enableServer": "true", "admin.forceHttps": "true"})
    expect(2, "needs ssl.quorum.keyStore.location", ZKSERVER, "start", https, then="https.cfg:")
    members = {f"server.{n}": f"127.0.0.1:{free_port()}:{free_port()}" for n in (1, 2, 3)}
    ticks = "an ensemble needs initLimit and syncLimit, in ticks; 10 and 5 are usual"
    expect(1, ticks, ZKSERVER, "start", write_config(bench, "ticks", **members), then="Its log is")
    member = write_config(bench, "member", initLimit=10, syncLimit=5, **members)
    expect(1, "myid is missing", ZKSERVER, "start", member, then="echo 1 > ")
    (bench.path("member") / "myid").write_text("7")
    wrong = "myid says ..., but there is no server"
    expect(1, wrong, ZKSERVER, "start", member, then="server.7")


def test_the_shell(bench, new_server, expect):
    server = new_server("zkserver", enforceQuota="true", extendedTypesEnabled="false").start()
    nobody = f"127.0.0.1:{free_port()}"

    def refused(message, *words, then, status=1, hosts=server.hosts, **how):
        expect(status, message, ZKCLI, "-server", hosts, *words, then=then, **how)

    lost = "KeeperErrorCode = ConnectionLoss for ..."
    refused(lost, "ls", "/", status=3, hosts=nobody, then=f"no server answers at {nobody}")
    refused("there is no host of that name", "ls", "/", status=3, hosts="no.invalid", then="HOST:PORT")
    timed = "KeeperErrorCode = Unimplemented for ..."
    refused(timed, "create", "-t", "1000", "/t", "x", then="extendedTypesEnabled=true")
    refused("Node does not exist: ...", "create", "/a/b", "x", then="create the parent znode first")
    bench.run([ZKCLI, "-server", server.hosts, "create", "/a", "x"])
    refused("Node already exists: ...", "create", "/a", "x", then="/a")
    refused("version No is not valid : ...", "set", "-v", "7", "/a", "x", then="`stat`")
    large = bench.path("large")
    large.write_bytes(bytes(2_000_000))
    marshalled = "KeeperErrorCode = MarshallingError for ..."
    refused(marshalled, "set", "-file", large, "/a", then="jute.maxbuffer")
    bench.run([ZKCLI, "-server", server.hosts, "setquota", "-N", "2", "/a"])
    bench.run([ZKCLI, "-server", server.hosts, "create", "/a/b", "x"])
    refused("Quota has exceeded : ...", "create", "/a/c", "x", then="`listquota`")
    refused("Node not empty: ...", "delete", "/a", then="`deleteall`")
    refused("Acl is not valid : ...", "create", "/b", "x", "auth::r", then="SCHEME:ID:PERMISSIONS")
    bench.run([ZKCLI, "-server", server.hosts, "create", "/p", "x", "digest:bob:x:cdrwa"])
    refused("Insufficient permission : ...", "get", "/p", then="`getAcl`")
    refused("KeeperErrorCode = Reconfig is disabled", "reconfig", "-remove", "1", then="reconfigEnabled")
    refused("KeeperErrorCode = AuthFailed for ...", "addauth", "sasl", "x", then="addauth digest")
    refused("Path must start with / character", "get", "a", then="", status=2)
    refused("Command not found: ...", "lss", then="help", status=2)
