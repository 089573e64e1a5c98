# SPDX-License-Identifier: Apache-2.0
"""Several servers that know one another: ours, Apache's, or both in one ensemble."""
import contextlib
import logging
import re
import signal
import threading
import time

from kazoo.client import KazooClient
from kazoo.exceptions import NodeExistsError
from kazoo.retry import KazooRetry

from . import rawzk as z
from .ports import free_port
from .servers import LOOPBACK, Server
from .tree import OWN, differences, read_tree_with
from .waiting import NO_SERVER, TIMEOUT, NotComing, start_client, wait_for

# A server that loses its leader says so, and again when it finds none for a while.
ROLE_LINE = r" WARN +zab (looking for a|no) leader"
# An elected server whose quorum needs a member that may have lost writes waits for all voters.
WAITING_LINE = r" ERROR +zab waiting for server"
GIVING_UP = r" WARN +store giving up"
IN_DOUBT_LINE = r" WARN +store \S+ may lack acknowledged writes"

# The timeouts of the usual zoo.cfg (20 s, 10 s and 40 s), in short ticks.
SESSION_MS = 40000
TICK = {"tickTime": 200, "initLimit": 100, "syncLimit": 50, "maxSessionTimeout": SESSION_MS}
# For a test that waits for these limits to expire. It must tolerate an election at any moment.
SHORT_LIMITS = {"initLimit": 20, "syncLimit": 5}
# What docs/mount/failures.md recommends for Apache's servers against a silent leader.
SILENT_LEADER_TICK = {"tickTime": 500, "initLimit": 40, "syncLimit": 4, "maxSessionTimeout": 40000}
SILENT_LEADER_SESSION_S = 30
# A limit, in ticks, that expires only after every wait has failed.
NEVER = int(10 * TIMEOUT * 1000 / TICK["tickTime"])

# The causes of an election that mean that initLimit or syncLimit has expired.
LIMIT_EXPIRED = re.compile(r"within initLimit|no packet from the leader|leader cannot be reached|not synced in time")

# What a member gives while it starts or elects: no connection, no session (an assertion of rawzk), no Zxid in srvr.
ELECTING = [*NO_SERVER, AssertionError, KeyError]


class Ensemble:
    """kinds: one entry for each server, its sid is its place in it, from 1. hosts: where each of them
    runs, if not all on this machine's loopback interface. observers: sids. name: of each, before its sid."""

    def __init__(self, bench, kinds, hosts=None, observers=(), name="server", **settings):
        bench.expect_log(ROLE_LINE, WAITING_LINE)
        self.bench = bench
        sids = range(1, len(kinds) + 1)
        hosts = hosts or [LOOPBACK] * len(kinds)
        lines = {
            f"server.{sid}": f"{host.address}:{free_port()}:{free_port()}"
            for sid, host in zip(sids, hosts)
        }
        self.servers = []
        for sid, kind, host in zip(sids, kinds, hosts):
            server = Server(bench, kind, f"{name}{sid}", host=host, **{**TICK, **settings})
            server.sid = sid
            server.settings.update(lines)
            (server.data / "myid").write_text(f"{sid}\n")
            self.servers.append(server)
        self.set_observers(observers)

    def set_observers(self, sids):
        """Who observes, once all are started again; the others vote."""
        for server in self.servers:
            for sid in range(1, len(self.servers) + 1):
                line = server.settings[f"server.{sid}"].removesuffix(":observer")
                server.settings[f"server.{sid}"] = line + (":observer" if sid in sids else "")
            server.settings["peerType"] = "observer" if server.sid in sids else None
            server.write_config()

    def start(self):
        for server in self.servers:
            server.start(wait=False)
        return self.wait_until_serving()

    def start_led_by_the_last(self):
        """It has the largest sid of the first quorum, whichever of that is ready first. For new servers."""
        *others, last = self.servers
        quorum = len(others) // 2
        last.start(wait=False)
        for server in others[:quorum]:
            server.start(wait=False)
        self.wait_until_serving()
        for server in others[quorum:]:
            server.start()
        assert self.leader() is last
        return self

    def wait_until_serving(self):
        for server in self.running():
            wait_for(server._why_not, server.is_serving)
        return self

    def running(self):
        return [s for s in self.servers if s.process and s.process.is_running()]

    def mode(self, server):
        try:
            return server.srvr().get("Mode")
        except OSError:
            return None

    def leader(self):
        """The one that leads, once there is one."""
        found = []

        def look():
            found[:] = [s for s in self.running() if self.mode(s) == "leader"]
            return len(found) == 1

        wait_for("one server leads", look)
        return found[0]

    def followers(self):
        leader = self.leader()
        return [s for s in self.running() if s is not leader and not s.settings["peerType"]]

    @property
    def hosts(self):
        return ",".join(s.hosts for s in self.servers)

    def client(self, servers=None, **options):
        """A connected kazoo client that may go to any of the servers and does not give up."""
        servers = servers or self.servers
        options = {
            "hosts": ",".join(s.hosts for s in servers),
            "timeout": SESSION_MS / 1000,
            "connection_retry": KazooRetry(max_tries=-1, delay=0.02, max_delay=0.1),
            "command_retry": KazooRetry(max_tries=-1, delay=0.02, max_delay=0.1, deadline=TIMEOUT),
            "randomize_hosts": False,
            **options,
        }
        client = KazooClient(**options)
        servers[0].connections.append(client)
        start_client(client)
        return client

    def elections(self):
        """The logged cause of each election that a zkserver has begun, except those at its start."""
        names = {server.name for server in self.servers}
        logs = [p.log() for p in self.bench.processes if p.name in names]
        return [cause for log in logs for cause in re.findall(r"looking for a leader: (.*)", log)]

    def expired_limits(self):
        return list(filter(LIMIT_EXPIRED.search, self.elections()))

    def wait_until_applied(self, zxid=None, servers=None):
        """Barrier: the servers (default: all that run) serve and have applied zxid, which is returned.
        Without a zxid it commits a transaction, and so covers all that the leader has proposed."""
        servers = servers or self.running()
        if zxid is None:

            def commit():
                with _session(servers[0]) as conn:
                    return _commit_no_op(conn)

            zxid = wait_for(f"{servers[0].name} commits a transaction", commit, ignoring=ELECTING)
        for server in servers:
            wait_for(f"{server.name} applies {zxid:#x}", lambda s=server: s.zxid() >= zxid, ignoring=ELECTING)
        return zxid

    def trees(self):
        """Every running server's tree at one and the same zxid, without what each keeps for itself."""
        return wait_for("all trees are read with no transaction in between", self._trees_at_one_zxid, ignoring=ELECTING)

    def _trees_at_one_zxid(self):
        """None if a transaction, such as a session expiry, or an election came in between."""
        servers = self.wait_until_serving().running()
        with contextlib.ExitStack() as stack:
            conns = [stack.enter_context(_session(server)) for server in servers]
            zxid = self.wait_until_applied(_commit_no_op(conns[0]), servers)

            def is_undisturbed():
                return not any(c.is_over for c in conns) and all(s.zxid() == zxid for s in servers)

            try:
                trees = [read_tree_with(conn, idle=conns) for conn in conns]
            except AssertionError as error:
                if is_undisturbed():
                    raise NotComing(f"inconsistent tree at {zxid:#x}") from error
                return None
            if not is_undisturbed():
                return None
        return [{p: n for p, n in tree.items() if not p.startswith(f"{OWN}/")} for tree in trees]

    def assert_equal_trees(self):
        first, *others = self.trees()
        assert [line for tree in others for line in differences(first, tree)] == []
        return first

    def close(self):
        """Stops a leading zkserver last: it would wait up to syncLimit for a quorum without it."""
        for server in self.running():
            server.process.signal(signal.SIGCONT)
        for server in self.servers:
            server.close_clients()
        for server in sorted(self.running(), key=lambda s: s.kind == "zkserver" and self.mode(s) == "leader"):
            server.stop()


@contextlib.contextmanager
def _session(server):
    with server.raw(timeout=SESSION_MS) as conn:
        try:
            yield conn
        finally:
            with contextlib.suppress(OSError):
                conn.call(z.CLOSE)


def _commit_no_op(conn):
    """Returns a zxid that is at least that of a failed write, which is a transaction too. A sync would not
    do: Apache's leader answers it before it has applied all that is committed."""
    reply = conn.call(z.SET_DATA, z.set_body("/no-such-znode", b""))
    assert reply and reply.err == -101, reply
    return reply.zxid


def freeze(*servers):
    """Sends SIGSTOP, and waits until it has taken effect."""
    for server in servers:
        server.process.signal(signal.SIGSTOP)
        wait_for(f"all threads of {server.name} are stopped", server.process.stands_still)


def log_bytes(server):
    """All that its transaction log holds."""
    content = b""
    for file in (server.data / "version-2").glob("log.*"):
        with contextlib.suppress(FileNotFoundError):  # truncated or purged meanwhile
            content += file.read_bytes()
    return content


class Writer:
    """Creates nodes below a parent for as long as it is told to, through whatever fails, and
    remembers what was acknowledged and when."""

    def __init__(self, ensemble, parent, value=b"x", pause=0.005):
        logging.getLogger("kazoo").setLevel(logging.CRITICAL)
        self.ensemble, self.parent, self.value, self.pause = ensemble, parent, value, pause
        self.acknowledged = []
        self.times = []  # (begun, acknowledged)
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)

    def start(self):
        self._thread.start()
        return self

    def _run(self):
        client = self.ensemble.client(timeout=4.0)  # leaves a silent server soon; an expiry does no harm
        number = 0
        while not self._stop.wait(self.pause):
            path = f"{self.parent}/{number:06}"
            begun = time.monotonic()
            try:
                client.create(path, self.value)
            except NodeExistsError:
                pass  # an earlier try whose answer was lost
            except Exception:  # the connection is gone, or the session with it
                time.sleep(0.005)
                continue
            self.acknowledged.append(path)
            self.times.append((begun, time.monotonic()))
            number += 1
        client.stop()
        client.close()

    def stop(self):
        self._stop.set()
        self._thread.join(TIMEOUT)
        assert not self._thread.is_alive()

    def next_after(self, moment):
        """Seconds from the moment to the next acknowledged write that was begun after it; None: none
        was."""
        later = [done for begun, done in self.times if begun > moment]
        return later[0] - moment if later else None
