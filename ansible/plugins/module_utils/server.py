# SPDX-License-Identifier: Apache-2.0
"""Reads the state of the server on this host."""
from __future__ import annotations

import json
import os
import re
import socket
import time
from typing import Any, Callable

from .paths import CLIENT_PORT, CONFIG, SERVER_DIRECTORY, tls_options

# Every module that reads the server has these options.
DIRECTORY_OPTIONS = {"data_dir": {"type": "str", "required": True}, "log_dir": {"type": "str", "required": True}}
# A member that keeps losing its leader passes some probes, so the other members must pass this many probes in a row. The wait
# gives up after a few broken series, because a long wait would otherwise see a lucky one.
STEADY_PROBES = 20
BROKEN_SERIES_MAX = 3


def read_text(path: str) -> str:
    """Returns an empty string for a missing file. Any other error is raised, so that an unreadable disk never looks empty."""
    try:
        with open(path, encoding="utf-8", errors="replace") as file:
            return file.read()
    except FileNotFoundError:
        return ""


def list_directory(path: str) -> list[str]:
    try:
        return sorted(os.listdir(path))
    except FileNotFoundError:
        return []


def read_members(path: str) -> dict[str, str]:
    """Returns the addresses of the server.N lines, by id."""
    return dict(re.findall(r"^server\.(\d+)=([^:\n]+)", read_text(path), re.MULTILINE))


def list_zxids(directory: str) -> list[int]:
    """Returns the zxids in the names of the logs and snapshots in a data directory or a log directory."""
    names = [re.match(r"(?:log|snapshot)\.([0-9a-f]+)", name) for name in list_directory(f"{directory}/version-2")]
    return [int(name[1], 16) for name in names if name]


def read_disk(module: Any) -> dict[str, Any]:
    """The file names tell a member's data from a standalone server's, whose zxids stay in epoch 0."""
    directory = module.params["data_dir"]
    zxids = list_zxids(directory) + list_zxids(module.params["log_dir"])
    epoch = max([int(read_text(f"{directory}/version-2/currentEpoch") or 0), *(zxid >> 32 for zxid in zxids)])
    return {
        "epoch": epoch,
        "has_data": bool(zxids) and epoch > 0,
        # The standalone server that the package starts has only snapshot.0 until a client connects.
        "has_standalone_data": any(zxids) and epoch == 0,
        "myid": read_text(f"{directory}/myid").strip(),
        "members": read_members(f"{directory}/version-2/members"),
    }


def read_role(module: Any) -> str:
    """Returns "leader" or "follower" if the server serves in an ensemble, and otherwise an empty string."""
    if not os.path.exists("/usr/bin/zkserver"):
        return ""
    found = re.search(r"^Mode: (leader|follower)$", module.run_command(["/usr/bin/zkserver", "status", CONFIG])[1], re.MULTILINE)
    return found[1] if found else ""


def resolve(name: str) -> set[str]:
    """Returns the IP addresses of a name, or an empty set if the name does not resolve."""
    try:
        return {str(found[4][0]) for found in socket.getaddrinfo(name, None)}
    except OSError:
        return set()


def find_member(host: str, addresses: list[str]) -> str:
    """Returns the member for a host that `zkcli members` has printed, which is an IP address if the member has several."""
    return host if host in addresses else next((address for address in addresses if host in resolve(address)), host)


def find_absent_members(module: Any) -> dict[str, str]:
    """Asks the active members, and those of a change in progress. Returns the cause for each address that does not serve."""
    database = f"{module.params['data_dir']}/version-2"
    lists = [read_members(f"{database}/members") or read_members(CONFIG), read_members(f"{database}/members.next")]
    addresses = sorted({address for members in lists for address in members.values()})
    servers = ",".join(f"{address}:{CLIENT_PORT}" for address in addresses)
    command = ["/usr/bin/zkcli", "-server", servers, "-timeout", "18000", "-o", tls_options(SERVER_DIRECTORY), "members", "--json"]
    status, output, error = module.run_command(command)
    if status == 0:
        return {}
    rows = [(row["server"].rpartition(":")[0].strip("[]"), row) for row in map(json.loads, output.splitlines())]
    serving = {find_member(host, addresses) for host, row in rows if row["role"] in ("leader", "follower")}
    absent = {}
    for host, row in rows:
        if row["role"] not in ("leader", "follower"):
            # A member that serves at another of its addresses is not absent, so that the run starts no second server with its id.
            member = find_member(host, addresses)
            absent[host if member in serving else member] = row["error"] or f"its role is {row['role']}"
    # zkcli takes a leader that answers at two addresses, such as Debian's 127.0.1.1 and its own, for two leaders.
    if not absent and len({find_member(host, addresses) for host, row in rows if row["role"] == "leader"}) == 1:
        return {}
    return absent or dict.fromkeys(addresses or ["the ensemble"], error.strip() or "the servers have no common leader")


def read_log(module: Any, unit: str = "zkserver") -> list[str]:
    output: str = module.run_command(["journalctl", f"--unit={unit}", "--lines=10", "--output=cat", "--no-pager"])[1]
    return output.splitlines()


def await_solution(module: Any, find_problem: Callable[[], str]) -> None:
    """Waits until the function returns no problem. The module fails if that takes longer than its parameter `timeout`."""
    end = time.monotonic() + module.params["timeout"]
    while problem := find_problem():
        if time.monotonic() > end:
            module.fail_json(msg=f"After {module.params['timeout']} seconds, {problem}", server_log=read_log(module))
        time.sleep(0.3)


def await_role(module: Any) -> None:
    await_solution(module, lambda: "" if read_role(module) else "this server has not joined a leader. Its log has the cause.")


def await_permission_to_stop(module: Any, has_served: bool) -> None:
    """A server that serves, or did so when the run began, may stop only while all other members serve.

    The server's own state does not count, because the restart may be what repairs it.
    """
    disk = read_disk(module)
    own_address = disk["members"].get(disk["myid"])
    broken_series = 0

    def find_problem() -> str:
        nonlocal broken_series
        for passed in range(STEADY_PROBES):
            absent = find_absent_members(module)
            if causes := "; ".join(f"{address}: {cause}" for address, cause in absent.items() if address != own_address):
                broken_series += passed > 0
                if broken_series == BROKEN_SERIES_MAX:
                    module.fail_json(msg=f"Members keep losing their leader, so this server is not restarted ({causes}).")
                return f"not all members serve, so this server is not restarted ({causes})."
            time.sleep(0.1)
        return ""

    if has_served or read_role(module):
        await_solution(module, find_problem)
