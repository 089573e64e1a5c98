# SPDX-License-Identifier: Apache-2.0
"""A standalone ZooKeeper server, Debian's Apache package or our zkserver: same face, same
zoo.cfg."""
import functools
import os
import re
import socket
import subprocess
import time
from collections import namedtuple

from kazoo.client import KazooClient
from kazoo.exceptions import NoNodeError, NotEmptyError
from kazoo.security import OPEN_ACL_UNSAFE

from . import rawzk
from .bench import BROKEN_LINE, REPO, ZKSERVER
from .namespaces import ON_HOST_NETWORK
from .ports import free_port
from .waiting import TIMEOUT, NotComing, start_client, wait_for

KINDS = ("apache", "zkserver")

# Netty is for TLS.
_JARS = ["zookeeper", "slf4j-simple", "servlet-api"]
_JARS += [f"netty-{part}" for part in "buffer codec common handler resolver transport".split()]


@functools.cache
def apache_jars(version):
    """The class path of another version than this machine's. It may be downloaded, so only tests of the release tier call this."""
    return subprocess.check_output([*ON_HOST_NETWORK, REPO / "tests/apache-jars", version], text=True).strip()


# Of another version of Apache's, with all that it needs; empty: this machine's is tested.
OTHER_APACHE = apache_jars(os.environ["APACHE"]) if os.environ.get("APACHE") else os.environ.get("ZKFS_APACHE_CLASSPATH", "")
APACHE_IS_39 = "zookeeper-3.9" in OTHER_APACHE
APACHE_CLASSPATH = OTHER_APACHE or ":".join(f"/usr/share/java/{jar}.jar" for jar in _JARS)
# Quick to start, small, and happy on two cores. 3.9 keeps the last 500 requests.
QUICK_JVM = ["-Xmx1g" if APACHE_IS_39 else "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"]
# Two of them that have missed each other's votes ask again after pauses that grow to a minute, longer than any test waits.
QUICK_JVM.append("-Dzookeeper.fastleader.maxNotificationInterval=5000")

SUPER = "super:secret"
SUPER_DIGEST = "super:lK75jTNcA+U9vtVEw5vB51mj/w4="

# A timeout that no test outlasts. Raw sessions send no pings, so one that idles needs it.
NEVER_MS = 3_600_000

# tickTime 500: session time-outs from 1 to 10 s, so that expiry does not take a test's whole time.
DEFAULTS = {
    "tickTime": 500,
    "admin.enableServer": "false",
    "4lw.commands.whitelist": "*",
    "extendedTypesEnabled": "true",
    "maxClientCnxns": 0,
    "preAllocSize": 1024,
    "fsync.warningthresholdms": NEVER_MS,  # an unexpected warning fails a test
    "DigestAuthenticationProvider.superDigest": SUPER_DIGEST,
}


# Where a server runs: its address, and what to write before a command that shall run there.
Host = namedtuple("Host", "address prefix")
LOOPBACK = Host("127.0.0.1", ())

# Apache's server writes snapshots in their places, so that its end may leave a part of one to whoever opens them next.
CUT_SNAPSHOT = r" WARN +store cannot load snapshot \S+ \(ends too early\), trying an older"


class Server:
    """start, stop, kill9 and start again: always the same data, port and zoo.cfg."""

    def __init__(
        self, bench, kind, name="server", data=None, jvm=QUICK_JVM, host=LOOPBACK, **settings
    ):
        self.bench, self.kind, self.name, self.jvm, self.host = bench, kind, name, jvm, host
        self.folder = bench.path(name)
        self.folder.mkdir(exist_ok=True)
        self.data = data or self.folder / "data"
        self.data.mkdir(exist_ok=True)
        self.port = free_port()
        self.settings = {**DEFAULTS, "dataDir": self.data, "clientPort": self.port}
        self.settings["clientPortAddress"] = host.address
        self.settings.update({k.replace("__", "."): v for k, v in settings.items()})
        self.config = self.folder / "zoo.cfg"
        self.program = ZKSERVER
        self.classpath = APACHE_CLASSPATH
        self.environment = {}
        self.process = None
        self.connections = []
        self.write_config()

    def write_config(self):
        lines = [f"{key}={value}" for key, value in self.settings.items() if value is not None]
        self.config.write_text("\n".join(lines) + "\n")

    @property
    def hosts(self):
        return f"{self.host.address}:{self.port}"

    def command(self):
        if self.kind == "zkserver":
            return [*self.host.prefix, self.program, "start-foreground", self.config]
        main = "org.apache.zookeeper.server.quorum.QuorumPeerMain"
        return [*self.host.prefix, "java", *self.jvm, "-cp", self.classpath, main, self.config]

    def start(self, wait=True):
        ours = self.kind == "zkserver"
        assert ours or self.bench.may_start_apache, "the test needs @pytest.mark.apache"
        self.process = self.bench.spawn(
            self.command(), self.name, ours=ours, cwd=self.folder, env=self.environment
        )
        if wait:
            wait_for(self._why_not, self.is_serving)
        return self

    def is_serving(self):
        if not self.process.is_running():
            raise NotComing(f"{self.name} ended:\n{self._last_words()}")
        return self.serves()

    def serves(self):
        """Whoever has started it. Apache's answers `ruok` before it does, and may never answer a
        connection that it accepted while starting."""
        limit = {"seconds": 2} if self.kind == "apache" else {}
        try:
            return self.four_letter("srvr", **limit).startswith("Zookeeper version")
        except OSError:
            return False

    def _why_not(self):
        return f"{self.kind} does not answer on port {self.port}:\n{self._last_words()}"

    def _last_words(self):
        """The end of its log, without what Apache's server says of each look at whether it serves."""
        lines = self.process.log().splitlines()
        return "\n".join(line for line in lines if "Processing srvr command" not in line)[-4000:]

    def stop(self):
        """An orderly end, as systemd would ask for it. Returns the exit status."""
        self._expect_end()
        return self.process.terminate()

    def kill9(self):
        self._expect_end()
        self.process.kill9()

    def _expect_end(self):
        self.bench.expect_log(BROKEN_LINE)
        if self.kind != "zkserver":
            self.bench.expect_log(CUT_SNAPSHOT)

    def restart(self):
        self.stop()
        self.start()

    def four_letter(self, word, seconds=TIMEOUT / 4):
        """The default timeout leaves an enclosing wait_for time to ask again."""
        with socket.create_connection((self.host.address, self.port), timeout=seconds) as sock:
            sock.sendall(word.encode())
            text = b""
            while piece := sock.recv(65536):
                text += piece
        return text.decode()

    def srvr(self):
        """srvr's lines as a dictionary."""
        pairs = (
            line.split(": ", 1) for line in self.four_letter("srvr").splitlines() if ": " in line
        )
        return dict(pairs)

    def zxid(self):
        return int(self.srvr()["Zxid"], 16)

    # ---- what it takes up -----------------------------------------------------------------------

    def resident_bytes(self):
        with open(f"/proc/{self.process.pid}/status") as status:
            return int(re.search(r"VmRSS:\s+(\d+)", status.read())[1]) * 1024

    def cpu_seconds(self):
        """Used by it so far."""
        return time.clock_gettime(~self.process.pid << 3 | 2)  # what clock_getcpuclockid(3) gives

    def descriptors(self):
        return len(os.listdir(f"/proc/{self.process.pid}/fd"))

    # ---- clients; all are closed with the server ------------------------------------------------

    def raw(self, **fields):
        """A raw connection with a session on it."""
        conn = self.tcp()
        conn.session = conn.connect(**fields)
        assert conn.session, "the server refused the session"
        return conn

    def tcp(self):
        """A raw connection without a session."""
        conn = rawzk.RawConn(self.port, self.host.address)
        self.connections.append(conn)
        return conn

    def client(self, hosts=None, **options):
        """A connected kazoo client."""
        options = {"timeout": 10.0, **options}
        client = KazooClient(hosts or self.hosts, **options)
        self.connections.append(client)
        start_client(client)
        return client

    def close_clients(self):
        for conn in self.connections:
            if isinstance(conn, KazooClient):
                conn.stop()
                conn.close()
            else:
                conn.close()
        self.connections = []

    def wipe(self):
        """Deletes what another test left in the tree."""
        client = self.client(auth_data=[("digest", SUPER)])
        for child in client.get_children("/"):
            if child != "zookeeper":
                _delete_tree(client, f"/{child}")
        _delete_tree(client, "/zookeeper/zkfs")
        if client.get_acls("/")[0] != OPEN_ACL_UNSAFE:  # as after a chmod of a mount's root
            client.set_acls("/", OPEN_ACL_UNSAFE)
        self.close_clients()


def _delete_tree(client, path):
    """All children in one burst: some tests leave tens of thousands."""
    try:
        below = [f"{path}/{child}" for child in client.get_children(path)]
        for child, deleted in [(child, client.delete_async(child)) for child in below]:
            try:
                deleted.get()
            except NotEmptyError:
                _delete_tree(client, child)
            except NoNodeError:
                pass
        client.delete(path)
    except NotEmptyError:
        _delete_tree(client, path)
    except NoNodeError:
        pass


def watches(server):
    """At the server, of all its sessions."""
    found = re.search(r"Total watches:(\d+)", server.four_letter("wchs"))
    return int(found[1])


def mntr(server):
    return dict(line.split("\t", 1) for line in server.four_letter("mntr").splitlines())
