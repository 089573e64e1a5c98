# SPDX-License-Identifier: Apache-2.0
"""zkfsctl's guarantees on three members, with real programs, while things fail."""
import contextlib
import http.client
import os
import random
import re
import signal
import threading
import time

import pytest

from harness.bench import BROKEN_LINE, REPO
from harness.ctl import Ctl, await_log, children_of, is_alive
from harness.mounts import Mount
from harness.scene import EXPECTED_LOG
from harness.waiting import TIMEOUT, wait_for

pytestmark = pytest.mark.long("many hosts and faults, for a minute or more")

EXAMPLES = REPO / "examples"
SERVERS = ["s1", "s2", "s3"]
SEEDS = range(int(os.environ.get("FAULT_SEEDS", 1)))


class Site:
    """Three members, and hosts with a mount each. The mount `admin` is the test's own, which no partition reaches."""

    def __init__(self, bench, network, ensemble, options):
        bench.expect_log(BROKEN_LINE, " WARN +(lock|control|zkc|takeover|guard) ", *EXPECTED_LOG)
        self.bench, self.network, self.ensemble = bench, network, ensemble
        self.ctl = Ctl(bench)
        self.admin = Mount(bench, ensemble.hosts, "admin", ["session_timeout=30"]).start()
        self.mounts = {
            name: Mount(bench, ensemble.hosts, name, options, host=host).start()
            for name, host in network.hosts.items()
            if name.startswith("h")
        }

    def start(self, host, *words, **options):
        return self.ctl.start(*words, prefix=self.network[host].prefix, name=f"zkfsctl-{host}", **options)

    def take_over(self, host, is_crash=False):
        mount = self.mounts[host]
        old = mount.process
        if is_crash:
            mount.kill9()
        mount.options = [*(option for option in mount.options if option != "takeover"), *["takeover"] * (not is_crash)]
        mount.process = self.bench.spawn(mount.command(), f"zkfs-{host}", ours=True)
        old.wait()
        wait_for(mount.process.log, mount.answers)
        assert "taken over" in mount.process.log()

    def close(self):
        self.network.heal()
        for mount in self.mounts.values():
            mount.process.signal(signal.SIGCONT)
        self.ctl.close()
        for pid_file in self.bench.folder.glob("*.etc/*.pid"):
            with contextlib.suppress(ProcessLookupError, FileNotFoundError, ValueError):
                os.kill(int(pid_file.read_text()), signal.SIGTERM)
        for mount in [*self.mounts.values(), self.admin]:
            mount.close()


@pytest.fixture
def new_site(bench, new_network, new_ensemble):
    made = []

    def make(hosts, kind="zkserver", options=()):
        network = new_network([*SERVERS, *(f"h{number}" for number in range(hosts))])
        ensemble = new_ensemble([kind] * 3, hosts=[network[name] for name in SERVERS], tickTime=500).start()
        made.append(Site(bench, network, ensemble, list(options)))
        return made[-1]

    yield make
    for site in made:
        site.close()


def get(address, port):
    connection = http.client.HTTPConnection(address, port, timeout=TIMEOUT)
    with contextlib.closing(connection):
        connection.request("GET", "/")
        response = connection.getresponse()
        return response.status, response.read().decode().strip()


def test_rollout_to_ten_hosts_with_nginx(bench, new_site):
    site = new_site(10, options=["session_timeout=8"])
    template = (EXAMPLES / "configuration/nginx.conf").read_text()
    site.admin.write("nginx.conf", template.encode())
    followers = {}
    for host, mount in site.mounts.items():
        etc = bench.path(f"{host}.etc")
        etc.mkdir()
        (etc / "listen.conf").write_text("listen 8080;\n")
        followers[host] = site.start(
            host, "follow", mount / "nginx.conf", "--to", etc / "nginx.conf", "--group", mount / "rollout", "--name", host,
            "--check", f'echo "$(grep -o "ret.*" "$ZKFS_FILE")" >>checked; nginx -t -q -e stderr -p {etc} -c "$ZKFS_FILE"',
            "--verify", "curl -fsS http://127.0.0.1:8080/", "--settle", 0,
            "--", "sh", "-c", f'grep -o "ret.*" >>reloads; exec {EXAMPLES}/configuration/reload-nginx {etc}/nginx.pid',
        )

    def roll_out(directive, fault):
        """The fault strikes when the first host has begun. Returns what wait reports."""
        site.admin.write("nginx.conf", template.replace('return 200 "first\\n"', directive).encode())
        wait_for("a host checks it", lambda: f"{directive};" in site.ctl.lines("checked"))
        fault()
        words = ["wait", site.admin / "nginx.conf", "--group", site.admin / "rollout", "--hosts", 10]

        def report():
            done = site.ctl.run(*words)
            states = dict(re.findall(r"^(h\d) (?!absent)(\w+)", done.stdout, re.M))
            # A host that a partition has caught in its turn holds the others until it is back.
            return len(states) == 10 and "did not finish" not in done.stdout and (done.returncode, sorted(states.values()), done.stdout)

        return wait_for("all hosts report", report, pause=0.2)

    def served():
        return {get(site.network[host].address, 8080) for host in site.mounts}

    def kill_leader():
        leader = site.ensemble.leader()
        leader.kill9()
        site.ensemble.leader()
        leader.start()

    def partition():
        cut_off = ["h1", "h2", "h3"]
        site.network.split(cut_off, SERVERS)
        wait_for("their sessions expire", lambda: not set(cut_off) & set(os.listdir(site.admin / "rollout/hosts")), pause=0.1)
        site.network.heal()

    def take_over():
        site.take_over("h4")
        site.take_over("h5", is_crash=True)

    assert roll_out("return 200 first", lambda: None)[:2] == (0, ["applied"] * 10)
    for fault in (kill_leader, partition, take_over):
        name = fault.__name__
        assert roll_out(f"return 200 {name}", fault)[:2] == (0, ["applied"] * 10)
        assert served() == {(200, name)}
        status, states, text = roll_out(f"retrun 200 {name}", fault)
        assert (status, states) == (1, ["refused"] * 10) and text.count('unknown directive "retrun"') == 10
        status, states, text = roll_out(f"return 500 {name}", fault)
        assert (status, states) == (1, ["failed", *["held"] * 9]) and "error: 500" in text
        assert served() == {(200, name)}, "the host has recovered"
        reloads = site.ctl.lines("reloads")
        assert [reloads.count(f"{directive} {name};") for directive in ("return 200", "retrun 200", "return 500")] == [11, 0, 1]
    assert all(follower.is_running() for follower in followers.values())


# Both ignore SIGTERM, and outlast a session unless they are killed; the handler does so for one item in twenty. Appends to a local
# file keep their order.
WORKER = 'trap "" TERM; for i in $(seq 160); do echo $ZKFS_FENCE >>tokens; sleep 0.05; done'
HANDLER = """trap "" TERM; read item
    for i in $(seq $((item % 20 ? 1 : 50))); do echo $item $ZKFS_FENCE >>handling; sleep 0.1; done
    echo $item >>handled"""


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("kind", ["zkserver", "apache"])
def test_locks_never_overlap_and_no_item_is_lost(bench, new_site, kind, seed):
    site = new_site(4, kind, ["session_timeout=3"])
    rng = random.Random(seed)
    hosts = list(site.mounts)
    jobs = {
        "lock": lambda mount: ["lock", mount / "lock", "--campaign", "--", "sh", "-c", WORKER],
        "consume": lambda mount: ["consume", mount / "queue", "--attempts", 1000, "--", "sh", "-c", HANDLER],
    }
    running, accepted, is_over = {}, [], threading.Event()

    def keep_busy():
        while not is_over.wait(0.2):
            for host in hosts:
                for job, words in jobs.items():
                    if (host, job) not in running or not running[host, job].is_running():
                        running[host, job] = site.start(host, *words(site.mounts[host]))
                        running[host, job].killed_by_test = True

    def produce():
        number = 0
        while not is_over.wait(0.2):
            number += 1
            if site.ctl.run("enqueue", site.admin / "queue", stdin=f"{number}\n").returncode == 0:
                accepted.append(str(number))

    def holder():
        """The faults aim at the host that holds the lock."""
        pids = {host: running[host, "lock"].pid for host in hosts}
        for host, pid in pids.items():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                if children_of(pid):
                    return host
        return None

    def cut_host(host):
        site.network.split([host], SERVERS)
        time.sleep(rng.uniform(0.5, 5))

    def cut_with_its_server(host):
        """That server goes on answering reads."""
        address = site.mounts[host].session()["server"].partition(":")[0]
        near = [name for name in SERVERS if site.network[name].address == address]
        site.network.split([host, *near], [name for name in [*SERVERS, *hosts, "eye"] if name not in (host, *near)])
        time.sleep(rng.uniform(3, 6))

    def freeze_daemon(host):
        site.mounts[host].process.signal(signal.SIGSTOP)
        time.sleep(rng.uniform(0.5, 5))
        site.mounts[host].process.signal(signal.SIGCONT)

    def kill_daemon(host):
        site.mounts[host].kill9()
        time.sleep(rng.uniform(0, 5))
        site.take_over(host, is_crash=True)

    def kill_zkfsctl(host):
        for job in jobs:
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                pid = running[host, job].pid
                os.kill(rng.choice([pid, *children_of(pid)]), signal.SIGKILL)

    def kill_leader(_):
        leader = site.ensemble.leader()
        leader.kill9()
        leader.start()

    threads = [threading.Thread(target=target) for target in (keep_busy, produce)]
    for thread in threads:
        thread.start()
    try:
        wait_for("all run", lambda: len(running) == 8)
        faults = [cut_host, cut_with_its_server, freeze_daemon, kill_daemon, kill_zkfsctl, kill_leader] * 3
        rng.shuffle(faults)
        for fault in faults:
            before = len(site.ctl.lines("tokens"))
            wait_for("a command runs", lambda: len(site.ctl.lines("tokens")) > before)
            fault(wait_for("a host holds the lock", holder))
            site.network.heal()
    finally:
        is_over.set()
        for thread in threads:
            thread.join()
    site.start("h0", *jobs["consume"](site.mounts["h0"]))
    wait_for("every accepted item is handled", lambda: set(accepted) <= set(site.ctl.lines("handled")), pause=0.2)
    tokens = [int(token) for token in site.ctl.lines("tokens")]
    assert tokens == sorted(tokens), "a command has run after its successor began"
    newest = {}
    for item, token in (line.split() for line in site.ctl.lines("handling")):
        assert int(token) >= newest.get(item, 0), f"two consumers had item {item}"
        newest[item] = int(token)
    losses = sum(process.log().count("lost the lock") for process in site.ctl.started)
    print(f"{len(set(tokens))} holders, {losses} locks lost, {len(accepted)} items, {len(site.ctl.lines('handled'))} deliveries")
    assert losses > 0 and len(accepted) > 10


def test_haproxy_fails_no_request_while_instances_come_and_go(bench, new_site):
    site = new_site(4)
    balancer, *backends = site.mounts
    etc = bench.path("balancer.etc")
    etc.mkdir()
    (site.admin / "web").mkdir()

    def start(host):
        address, www = site.network[host].address, bench.path(f"{host}.www")
        www.mkdir(exist_ok=True)
        (www / "index.html").write_text(host)
        server = ["/usr/bin/python3", "-m", "http.server", "--directory", www, 8000]
        health = ["--health", "curl -fs http://127.0.0.1:8000/", "--interval", 0.2, "--drain", 3]
        return site.start(host, "register", site.mounts[host] / "web", f"{address}:8000", *health, "--", *server)

    instances = {host: start(host) for host in backends}
    # Without retries, so that haproxy hides no request that went to a stopped instance.
    render = f"{EXAMPLES}/service-discovery/haproxy-config | sed 's/retries 3/retries 0/'"
    follower = site.start(
        balancer, "follow", site.mounts[balancer] / "web", "--to", etc / "haproxy.cfg", "--render", render,
        "--check", 'haproxy -c -f "$ZKFS_FILE"', "--", EXAMPLES / "service-discovery/reload-haproxy",
        env={"ADDRESS": ":8080", "DIR": str(etc)},
    )
    await_log(follower, "applied")
    front = site.network[balancer].address
    wait_for("all answer", lambda: {get(front, 8080)[1] for _ in range(6)} == set(backends), ignoring=[OSError])
    answers, is_over = [], threading.Event()

    def ask():
        while not is_over.wait(0.005):
            try:
                answers.append(get(front, 8080))
            except (OSError, http.client.HTTPException) as error:
                answers.append((0, repr(error)))

    clients = [threading.Thread(target=ask) for _ in range(3)]
    for client in clients:
        client.start()
    try:
        for host in backends * 3:
            (server, *_) = children_of(instances[host].pid)
            instances[host].terminate()
            assert not is_alive(server)
            stopped = len(answers)
            instances[host] = start(host)
            wait_for(f"{host} answers again", lambda: (200, host) in answers[stopped:])
    finally:
        is_over.set()
        for client in clients:
            client.join()
    print(f"{len(answers)} requests")
    assert [answer for answer in answers if answer[0] != 200] == []
