# SPDX-License-Identifier: Apache-2.0
"""What TLS and logins by SASL cost a mount and the shell, on one server that takes all of them."""
import statistics
import subprocess
import time
from typing import Any

from harness.bench import ZKCLI, Bench
from harness.certificates import Authority
from harness.mounts import Mount
from harness.ports import free_port
from harness.sasl import DIGEST, PROVIDER, section
from harness.servers import Server
from programs import create_children, run, say

ROUNDS = 3
SESSIONS = 30
# title, operation of fsload, what it is done to in each round, times
CASES = [
    ("cat, cold, us", "each", "cold{}", 1000),
    ("save: open, write, close, us", "write", "hot", 500),
    ("list of 10,000, cold, us", "list", "list{}", 1),
]


def start_server(bench: Bench, authority: Authority) -> Server:
    """With a plain and a secure port, which ask for no certificate."""
    jaas = bench.path("jaas.conf")
    jaas.write_text(section("Server", DIGEST, user_bob="secret"))
    settings: dict[str, Any] = {
        "secureClientPort": free_port(),
        "ssl.clientAuth": "none",
        "authProvider.1": PROVIDER,
        "java.security.auth.login.config": jaas,
        "preAllocSize": 65536,
        "tickTime": 2000,
    }
    stores = authority.stores("ssl", authority.make("server"))
    return Server(bench, "zkserver", **settings, **stores).start()


def ways_in(bench: Bench, server: Server, authority: Authority) -> dict[str, tuple[str, list[str]]]:
    """{column: (hosts, options)}"""
    password = bench.path("bob.auth")
    password.write_text("sasl:bob:secret\n")
    password.chmod(0o600)
    secure = f"localhost:{server.settings['secureClientPort']}"
    tls, sasl = ["tls", f"tls_ca={authority.pem}"], [f"auth_file={password}"]
    return {
        "plain": (server.hosts, []),
        "SASL": (server.hosts, sasl),
        "TLS": (secure, tls),
        "TLS and SASL": (secure, tls + sasl),
    }


def time_shell(hosts: str, options: list[str]) -> float:
    """Of one command with a session of its own, from its start to its end, in us."""
    argv = [str(ZKCLI), "-server", hosts, *(["-o", ",".join(options)] if options else []), "get", "/hot"]
    begin = time.monotonic()
    subprocess.run(argv, check=True, stdout=subprocess.DEVNULL)
    return (time.monotonic() - begin) * 1e6


def bench_secured(bench: Bench) -> dict[str, dict[str, float]]:
    """{title: {column: median}}"""
    authority = Authority(bench.path("authority"))
    server = start_server(bench, authority)
    server.client().create("/hot", b"v" * 100)
    for number in range(ROUNDS):
        create_children(server, f"/cold{number}", 1000)
        create_children(server, f"/list{number}", 10_000)
    ways = ways_in(bench, server, authority)
    mounts = {
        column: Mount(bench, hosts, f"mnt-{column.replace(' ', '-')}", options=options).start()
        for column, (hosts, options) in ways.items()
    }
    rows = {}
    for title, op, name, count in CASES:
        say(title)
        got: dict[str, list[float]] = {column: [] for column in ways}
        for number in range(ROUNDS):
            for column, mount in mounts.items():
                path = mount / name.format(number)
                got[column].append(run("fsload", op, path, count)["p50_us"])
        rows[title] = {column: statistics.median(times) for column, times in got.items()}
    for mount in mounts.values():
        mount.unmount()
    say("sessions of the shell")
    sessions: dict[str, list[float]] = {column: [] for column in ways}
    for _ in range(SESSIONS):
        for column, way in ways.items():
            sessions[column].append(time_shell(*way))
    rows["zkcli get, from start to end, us"] = {
        column: statistics.median(times) for column, times in sessions.items()
    }
    server.close_clients()
    server.stop()
    return rows
