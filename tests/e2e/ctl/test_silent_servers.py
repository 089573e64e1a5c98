# SPDX-License-Identifier: Apache-2.0
"""A member falls silent without resetting its connections: it is frozen, or its host drops off the network.

The lease is a fixed timer, and a move to another server takes many round trips, each of which would wait for the CPU on a busy
machine. So the programs and the network of these tests run at a higher priority. The tests still fail if the whole machine
stalls for seconds."""
import contextlib
import itertools
import signal
import threading
import time

import pytest

from harness.bench import BROKEN_LINE
from harness.ctl import Ctl
from harness.disks import give_orders
from harness.ensemble import SILENT_LEADER_SESSION_S, SILENT_LEADER_TICK, freeze
from harness.mounts import Mount
from harness.ports import free_port
from harness.sasl import DIGEST, PROVIDER, section
from harness.scene import EXPECTED_LOG
from harness.switch import Weather
from harness.waiting import TIMEOUT, wait_for

pytestmark = pytest.mark.slow

SERVERS = ["s1", "s2", "s3"]
SESSION_S = 16
LEFT = "leaving a silent server"
JOB = ["sh", "-c", 'echo "$0" >>started; until [ -e finish ]; do sleep 0.1; done']


class Site:
    """Three members, and the host h of the mounts."""

    def __init__(self, bench, network, ensemble):
        bench.expect_log(BROKEN_LINE, " WARN +(zkc|zab|net) ", *EXPECTED_LOG)
        self.bench, self.network, self.ensemble = bench, network, ensemble
        bench.favours_programs = True
        network.favour_switch()
        self.ctl = Ctl(bench)
        self.mounts, self.proxies = [], []

    def mount(self, hosts, *options):
        self.mounts.append(Mount(self.bench, hosts, f"m{len(self.mounts)}", options, host=self.network["h"]))
        return self.mounts[-1].start()

    def mount_on(self, wanted, hosts, *options):
        """A mount picks one of its addresses at random."""
        while (mount := self.mount(hosts, *options)).session()["server"] != wanted:
            mount.unmount()
        return mount

    def proxy(self, *backends):
        """Starts haproxy on the test's own host, without health checks. Its first client goes to the first backend."""
        address = f"{self.network['eye'].address}:{free_port()}"
        config = self.bench.path(f"haproxy{len(self.proxies)}.cfg")
        lines = ["global", "nbthread 1", "maxconn 100", "listen zk", "mode tcp", "balance roundrobin", f"bind {address}"]
        lines += [f"timeout {name} 10m" for name in ("connect", "client", "server")]
        lines += [f"server s{number} {backend}" for number, backend in enumerate(backends)]
        config.write_text("\n".join(lines) + "\n")
        self.proxies.append(self.bench.spawn(["haproxy", "-db", "-f", config], "haproxy"))
        wait_for("haproxy listens", lambda: address in self.bench.run(["ss", "-Htln"]).stdout)
        return address

    def silence(self, server, fault):
        if fault == "frozen":
            freeze(server)
        else:
            self.network.split([server.host.name], [name for name in self.network.hosts if name != server.host.name])

    def cut_off(self, server):
        """Separates the server from the other members, but not from the mounts."""
        self.network.split([server.host.name], [name for name in SERVERS if name != server.host.name])

    def start_jobs(self, *commands):
        """Each command is the words of zkfsctl before the job. Returns the processes once all jobs run."""
        before = len(self.ctl.lines("started"))
        jobs = [self.ctl.start(*words, "--", *JOB, words[0]) for words in commands]
        wait_for("all jobs run", lambda: len(self.ctl.lines("started")) == before + len(jobs))
        return jobs

    def finish(self, jobs):
        started = self.ctl.lines("started")
        assert [job.log() for job in jobs if not job.is_running()] == []
        self.bench.path("finish").touch()
        assert [job.wait() for job in jobs] == [0] * len(jobs)
        assert self.ctl.lines("started") == started
        assert [m.name for m in self.mounts if m.is_mounted() and m.stats()["zkfs_sessions_expired_total"]] == []

    def close(self):
        self.network.heal()
        for server in self.ensemble.running():
            server.process.signal(signal.SIGCONT)
        self.ctl.close()
        for mount in self.mounts:
            mount.close()
        for proxy in self.proxies:
            proxy.terminate()


@pytest.fixture
def new_site(bench, new_network, new_ensemble):
    with contextlib.ExitStack() as stack:

        def make(kind="zkserver", weather=False, prepare=lambda ensemble: None, **settings):
            network = new_network([*SERVERS, "h"], weather)
            ensemble = new_ensemble([kind] * 3, hosts=[network[name] for name in SERVERS], **settings)
            site = Site(bench, network, ensemble)
            stack.callback(site.close)
            prepare(ensemble)
            ensemble.start()
            return site

        yield make


def outlast_lease(session_s):
    """A job whose lock is not confirmed again ends within 45% of the session timeout."""
    time.sleep(session_s * 0.45 + 0.5)


def boot_until_one_leaves_the_silent_server(site, hosts, *options, tries=10):
    """Each boot must connect. Returns True if a probe has ended an attempt at the silent server, which a boot meets by chance.
    The mount logs nothing if the attempt times out before the probe has succeeded, as it can at a black hole."""
    for _ in range(tries):
        mount = site.mount(hosts, *options)
        assert mount.session()["state"] == "connected"
        (mount / f"boot-{mount.name}").mkdir()
        mount.unmount()
        if LEFT in mount.process.log():
            return True
    return False


@pytest.mark.parametrize("kind", ["zkserver", "apache"])
@pytest.mark.parametrize("fault", ["frozen", "black-holed"])
@pytest.mark.parametrize("role", ["follower", "leader"])
def test_silent_member_ends_no_job_and_fails_no_boot(bench, new_site, role, fault, kind):
    session_s = SILENT_LEADER_SESSION_S if (role, kind) == ("leader", "apache") else SESSION_S
    leaders_ticks = SILENT_LEADER_TICK if kind == "apache" else {"tickTime": 2000, "initLimit": 10, "syncLimit": 5}
    site = new_site(kind, **(leaders_ticks if role == "leader" else {}))
    hosts, follower = site.ensemble.hosts, site.ensemble.followers()[0]
    silent = site.ensemble.leader() if role == "leader" else follower
    mount = site.mount_on(silent.hosts, hosts, f"session_timeout={session_s}")
    other = site.mount_on(site.ensemble.followers()[1].hosts, hosts, f"session_timeout={session_s}")
    assert site.ctl.run("enqueue", mount / "queue", stdin="item").returncode == 0
    jobs = site.start_jobs(
        ["lock", mount / "lock"],
        ["lock", other / "other-lock"],
        ["register", mount / "service", "instance"],
    )
    [consumer] = site.start_jobs(["consume", mount / "queue"])
    site.silence(silent, fault)
    outlast_lease(session_s)
    assert mount.session()["server"] not in ("-", silent.hosts)
    assert (other / "service/instance").exists()
    assert (role, kind) == ("leader", "apache") or other.stats()["zkfs_reconnects_total"] == 0
    site.finish(jobs)
    wait_for("the item is done", lambda: not list((other / "queue").glob("[!.]*")))
    assert site.ctl.lines("started").count("consume") == 1 and consumer.is_running()
    # Without a probe, an attempt at a frozen server takes 2.5 s.
    boot_until_one_leaves_the_silent_server(site, hosts, "keep_trying", "mount_timeout=2.4")


def test_registration_outlives_the_only_given_server(new_site):
    """This mount has no lease, so it waits for two thirds of the timeout. It must not try the silent server again first."""
    site = new_site(prepare=publish_client_ports)
    silent = site.ensemble.followers()[0]
    mount = site.mount(silent.hosts, "session_timeout=7")
    jobs = site.start_jobs(["register", mount / "service", "instance"])
    wait_for("it is registered", (mount / "service/instance").exists)
    site.silence(silent, "frozen")
    wait_for("it has moved", lambda: mount.session()["server"] not in ("-", silent.hosts))
    site.finish(jobs)


def publish_client_ports(ensemble):
    for server in ensemble.servers:
        for member in ensemble.servers:
            server.settings[f"server.{member.sid}"] += f";{member.port}"
        server.write_config()


@pytest.mark.parametrize("fault", ["frozen", "black-holed"])
def test_silent_follower_with_tls_proxies_learned_members_and_latency(new_site, authority, fault):
    session_s = 2 * SESSION_S  # Five mounts must move at once within the lease.
    secure_port = free_port()
    tls = ["tls", f"tls_ca={authority.pem}", f"tls_cert={authority.folder}/client.pem", "tls_any_name"]
    stores = authority.stores("ssl", authority.folder / "server.pem")
    stores["ssl.hostnameVerification"] = "false"
    site = new_site(weather=True, prepare=publish_client_ports, secureClientPort=secure_port, **stores)
    slow = Weather(delay_ms=10)
    site.network.set_weather({way: slow for name in [*SERVERS, "eye"] for way in ((name, "h"), ("h", name))})
    silent, healthy = site.ensemble.followers()
    members = [silent, healthy, site.ensemble.leader()]
    secure = [f"{server.host.address}:{secure_port}" for server in members]
    proxies = [site.proxy(server.hosts) for server in members]
    timeout = f"session_timeout={session_s}"
    balancer = site.proxy(*(server.hosts for server in members))
    mounts = [
        site.mount_on(secure[0], ",".join(secure[:2]), timeout, *tls),
        site.mount_on(proxies[0], ",".join(proxies[:2]), timeout, "no_follow_members"),
        site.mount(balancer, timeout, "no_follow_members"),
        site.mount(silent.hosts, timeout),
        site.mount(proxies[0], timeout),
    ]
    jobs = site.start_jobs(*(["lock", mount / f"lock-{mount.name}"] for mount in mounts))
    site.silence(silent, fault)
    outlast_lease(session_s)
    assert [mount.name for mount in mounts if LEFT not in mount.process.log()] == []
    site.finish(jobs)
    # TLS and the delay can take most of an attempt's 2.5 s on a busy machine, so the log is the evidence here, and not the time.
    patient = f"mount_timeout={TIMEOUT}"
    for hosts, *options in (",".join(secure[:2]), *tls), (",".join(proxies[:2]),):
        has_left = boot_until_one_leaves_the_silent_server(site, hosts, patient, *options, tries=30 if fault == "frozen" else 10)
        assert has_left or fault == "black-holed"
    boot_until_one_leaves_the_silent_server(site, balancer, patient)


@pytest.mark.long("waits for a lease")
def test_probe_that_a_load_balancer_gives_to_the_silent_server_is_not_the_last(new_site):
    site = new_site()
    silent, healthy = site.ensemble.followers()
    mount = site.mount(site.proxy(*[silent.hosts] * 3, *[healthy.hosts] * 30), f"session_timeout={SESSION_S}")
    jobs = site.start_jobs(["lock", mount / "lock"])
    site.silence(silent, "frozen")
    outlast_lease(SESSION_S)
    site.finish(jobs)


@pytest.mark.apache
def test_probes_do_not_pile_up_beside_a_frozen_leader(bench, new_site):
    """Apache's follower keeps a connection whose session waits for the leader, even if the client has closed it."""
    site = new_site("apache")
    follower = site.ensemble.followers()[0]
    mount = site.mount(follower.hosts, f"session_timeout={SESSION_S}")
    site.start_jobs(["lock", mount / "lock"])
    freeze(site.ensemble.leader())
    outlast_lease(SESSION_S)
    assert 2 <= follower.four_letter("cons").count(f"/{site.network['h'].address}:") <= 3  # the mount, its probe, and a ruok


def prepare_login(bench):
    """Returns the settings of zkserver, and the option of a mount."""
    bench.path("jaas.conf").write_text(section("Server", DIGEST, user_bob="secret"))
    bench.path("login").write_text("sasl:bob:secret\n")
    bench.path("login").chmod(0o600)
    return {"authProvider.1": PROVIDER, "java.security.auth.login.config": bench.path("jaas.conf")}, f"auth_file={bench.path('login')}"


@pytest.mark.parametrize("kind", ["zkserver", "apache"])
@pytest.mark.parametrize("stall", ["leader", "disks", "follower's disk", "leader's disk"])
def test_stall_moves_a_mount_only_if_a_quorum_answers_elsewhere(bench, new_site, stall, kind):
    """The stall spans a renewal, a probe and the grace period. On zkserver the mounts log in by SASL. Apache's members
    answer without waiting for their own disks."""
    session_s = 24
    settings, *login = prepare_login(bench) if kind == "zkserver" else [{}]
    site = new_site(kind, prepare=lambda ensemble: [give_orders(bench, server) for server in ensemble.servers], **settings)
    leader, follower = site.ensemble.leader(), site.ensemble.followers()[0]
    mounts = [site.mount_on(s.hosts, site.ensemble.hosts, f"session_timeout={session_s}", *login) for s in (leader, follower)]
    jobs = site.start_jobs(*(["lock", mount / f"lock-{mount.name}"] for mount in mounts))
    disks = {"disks": site.ensemble.servers, "follower's disk": [follower], "leader's disk": [leader]}.get(stall, [])
    if not disks:
        freeze(leader)
    for server in disks:
        server.order.write_text("hang")
    time.sleep(session_s * (1 / 10 + 1 / 20 + 1 / 40) + 0.2)
    moves = [kind == "zkserver" and stall == slow for slow in ("leader's disk", "follower's disk")]
    wait_for("it has moved", lambda: all(LEFT in mount.process.log() for mount, must in zip(mounts, moves) if must))
    for server in disks:
        server.order.unlink()
    leader.process.signal(signal.SIGCONT)
    time.sleep(session_s / 20)
    site.finish(jobs)
    assert [mount.stats()["zkfs_reconnects_total"] for mount in mounts] == moves


@pytest.mark.parametrize("kind", ["zkserver", "apache"])
@pytest.mark.parametrize("write", ["none", "append"])
def test_job_outlives_a_follower_that_is_cut_off_from_its_leader(new_site, write, kind):
    """The follower still answers the mount's ruok. An append does not hold the mount there, since it has a receipt."""
    site = new_site(kind, tickTime=2000, syncLimit=10)
    follower = site.ensemble.followers()[0]
    mount = site.mount_on(follower.hosts, site.ensemble.hosts, f"session_timeout={SESSION_S}")
    mount.write("log", b"")
    jobs = site.start_jobs(["lock", mount / "lock"])
    with open(mount / "log", "ab", buffering=0) as log:
        log.write(b"line\n" * (write == "append"))
        site.cut_off(follower)
    wait_for("it has moved", lambda: LEFT in mount.process.log())
    site.finish(jobs)
    assert mount.read("log") == b"line\n" * (write == "append")


def test_mount_with_a_save_in_flight_stays_with_a_slow_follower(bench, new_site):
    session_s = 24
    site = new_site(prepare=lambda ensemble: [give_orders(bench, server) for server in ensemble.servers])
    follower = site.ensemble.followers()[0]
    mount = site.mount_on(follower.hosts, site.ensemble.hosts, f"session_timeout={session_s}")
    mount.write("f", b"old")
    jobs = site.start_jobs(["lock", mount / "lock"])
    with open(mount / "f", "wb", buffering=0) as file:
        file.write(b"new")
        follower.order.write_text("hang")
        threading.Timer(session_s * (1 / 10 + 1 / 20 + 1 / 40) + 0.2, follower.order.unlink).start()
    site.finish(jobs)
    assert mount.stats()["zkfs_reconnects_total"] == 0


@pytest.mark.long("takes a lock and saves files on slow disks")
@pytest.mark.parametrize("kind", ["zkserver", "apache"])
@pytest.mark.parametrize("members", [1, 3])
def test_slow_log_ends_no_job(bench, new_server, new_ensemble, members, kind):
    """The timeout is the default, and each sync takes 1.5 s. Another client keeps the disks busy, so a request waits for up to two
    syncs. One job is running when the disks slow down, the other starts afterwards, and their mount saves a file all the while."""
    bench.expect_log(" WARN +(zkc|zab|net|store) ", *EXPECTED_LOG)
    bench.favours_programs = True
    service = new_server(kind, tickTime=2000) if members == 1 else new_ensemble([kind] * members, tickTime=2000, syncLimit=5)
    servers = [give_orders(bench, server) for server in ([service] if members == 1 else service.servers)]
    service.start()
    zk = servers[0].client()
    for name in ("early", "late", "progress"):
        zk.create(f"/{name}", b"0")
    mount = Mount(bench, service.hosts, "mnt", ["session_timeout=10", f"timeout={TIMEOUT}"]).start()
    with contextlib.closing(mount), contextlib.closing(Ctl(bench)) as ctl:
        jobs = [ctl.start("lock", mount / "early", "--", *JOB, "early")]
        wait_for("the first job runs", lambda: ctl.lines("started"))
        for server in servers:
            server.order.write_text("1500")
        saver = bench.spawn(["sh", "-c", 'until [ -e finish ]; do date | dd of="$0" status=none || exit; done', mount / "progress"], "saver")
        jobs.append(ctl.start("lock", mount / "late", "--", *JOB, "late"))

        def keep_disks_busy(seconds):
            for _ in range(seconds * 10):
                zk.create_async("/noise", sequence=True)
                time.sleep(0.1)

        wait_for("the second job runs", lambda: keep_disks_busy(1) or len(ctl.lines("started")) == 2 or not jobs[1].is_running())
        keep_disks_busy(12)
        for server in servers:
            server.order.unlink()
        bench.path("finish").touch()
        assert [process.wait() for process in (*jobs, saver)] == [0, 0, 0]


@pytest.mark.long("repeats a blip in each phase of the lease")
@pytest.mark.parametrize("victim", ["mount", "leader"])
def test_blips_end_no_job(new_site, victim):
    """The members are 150 ms apart, the mount uses the leader, and one host's link drops everything for almost two seconds."""
    site = new_site(weather=True, tickTime=2000, initLimit=10, syncLimit=5)
    calm = {way: Weather(delay_ms=75) for way in itertools.permutations(SERVERS, 2)}
    site.network.set_weather(calm)
    leader = site.ensemble.leader()
    mount = site.mount_on(leader.hosts, site.ensemble.hosts, "session_timeout=10")
    jobs = site.start_jobs(["lock", mount / "lock"])
    host = "h" if victim == "mount" else leader.host.name
    blip = {way: Weather(loss=1.0) for way in itertools.permutations([*SERVERS, "h"], 2) if host in way}
    for number in range(4):
        time.sleep(4 + number / 8)
        site.network.set_weather({**calm, **blip})
        time.sleep(1.95)
        site.network.set_weather(calm)
    outlast_lease(10)
    site.finish(jobs)
