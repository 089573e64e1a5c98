# SPDX-License-Identifier: Apache-2.0
"""Single servers of etcd and Consul, on loopback, with their data on disk."""
import json
import re

from harness.bench import Bench, Process
from harness.ports import free_port
from harness.waiting import wait_for


def version(bench: Bench, program: str) -> str:
    return str(re.findall(r"\d+\.\d+\.\d+", bench.run([program, "version"]).stdout)[0])


def start_etcd(bench: Bench) -> tuple[Process, str]:
    """Returns the server and its HOST:PORT."""
    address, peer = f"127.0.0.1:{free_port()}", f"http://127.0.0.1:{free_port()}"
    url = f"http://{address}"
    urls = ["--listen-client-urls", url, "--advertise-client-urls", url, "--listen-peer-urls", peer]
    cluster = ["--initial-advertise-peer-urls", peer, "--initial-cluster", f"default={peer}"]
    server = bench.spawn(["etcd", "--data-dir", bench.path("etcd"), *urls, *cluster], "etcd")
    probe = ["etcdctl", "--endpoints", address, "put", "probe", "0"]
    wait_for("etcd serves", lambda: bench.run(probe, check=False).returncode == 0)
    return server, address


def start_consul(bench: Bench) -> tuple[Process, str]:
    """Returns the server and its HOST:PORT."""
    ports = {name: free_port() for name in ("http", "server", "serf_lan")}
    settings = {
        "server": True,
        "bootstrap": True,
        "bind_addr": "127.0.0.1",
        "data_dir": str(bench.path("consul")),
        "disable_update_check": True,
        "performance": {"raft_multiplier": 1},
        "ports": {**ports, "dns": -1, "serf_wan": -1},
    }
    config, address = bench.path("consul.json"), f"127.0.0.1:{ports['http']}"
    config.write_text(json.dumps(settings))
    server = bench.spawn(["consul", "agent", "-config-file", config], "consul")
    probe = ["consul", "lock", f"-http-addr={address}", "probe", "true"]
    wait_for("Consul serves", lambda: bench.run(probe, check=False).returncode == 0)
    return server, address
