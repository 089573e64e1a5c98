# SPDX-License-Identifier: Apache-2.0
"""What TLS and logins by SASL cost a mount and the shell, on one server that takes all of them."""
import subprocess
import time
from typing import Any

from harness.bench import ZKCLI, Bench
from harness.certificates import Authority
from harness.mounts import Mount
from harness.ports import free_port
from harness.sasl import DIGEST, PROVIDER, section
from harness.servers import Server
from markdown_table import table
from programs import create_children, run, say
from rounds import alternate, paired_ratio, spread

ROUNDS = 16
# title, operation of fsload, what it is done to, times
CASES = [
    ("cat, cold, us", "each", "cold", 1000),
    ("save: open, write, close, us", "write", "hot", 200),
    ("list of 10,000, cold, us", "list", "list", 1),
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


def bench_secured(bench: Bench) -> dict[str, Any]:
    """{title: {column: figure of each round}}. Each round has new mounts, one at a time."""
    authority = Authority(bench.path("authority"))
    server = start_server(bench, authority)
    server.client().create("/hot", b"v" * 100)
    create_children(server, "/cold", 1000)
    create_children(server, "/list", 10_000)
    ways = ways_in(bench, server, authority)
    rows: dict[str, Any] = {}
    say("mounts and shells with TLS and SASL")
    for _, column in alternate(ways, ROUNDS):
        hosts, options = ways[column]
        mount = Mount(bench, hosts, options=options).start()
        figures = {"zkcli get, from start to end, us": time_shell(hosts, options)}
        figures |= {title: run("fsload", op, mount / name, count)["p50_us"] for title, op, name, count in CASES}
        mount.unmount()
        for title, us in figures.items():
            rows.setdefault(title, {}).setdefault(column, []).append(us)
    server.close_clients()
    server.stop()
    return rows


def describe_secured(rows: dict[str, Any]) -> str:
    _, *columns = next(iter(rows.values()))
    lines = [
        [title, spread(row["plain"]), *(paired_ratio(row[column], row["plain"]) for column in columns)]
        for title, row in rows.items()
    ]
    text: str = table([f"{ROUNDS} rounds", "plain", *(f"{column} : plain" for column in columns)], lines)
    return text
