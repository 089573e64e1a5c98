# SPDX-License-Identifier: Apache-2.0
"""Decides what a run does to each server, and in which order. The module is pure.

The decision rests on all servers of the inventory and on their disks, and never only on the servers in the run. Two rules keep
acknowledged writes safe. An empty server votes only in an ensemble that has never existed. A server that serves stops only while
all other members serve, which the module server_start checks again at the last moment.
"""
from __future__ import annotations

import itertools
from dataclasses import dataclass, field

from .errors import join, require

FOUND, JOIN, START, RESTART, KEEP = "found", "join", "start", "restart", "keep"


@dataclass(frozen=True)
class Seen:
    """What a run has read from a server's host."""

    has_data: bool = False
    epoch: int = 0  # above 0 once the server has been in a quorum
    myid: str = ""
    members: dict[str, str] = field(default_factory=dict)  # the addresses that its data directory records, by id
    role: str = ""  # "leader", "follower", or empty if it does not serve
    absent: tuple[str, ...] = ()  # the addresses of the members that do not answer it
    is_current: bool = False  # whether it runs the wanted version and settings
    is_running: bool = False  # whether its unit is active or starting


@dataclass(frozen=True)
class Server:
    name: str
    id: str
    address: str
    is_in_run: bool
    seen: Seen | None  # None if the host has not answered


def decide(servers: list[Server], has_formed: bool) -> list[tuple[str, str]]:
    """Returns the name and the step of each server in the run, in the order of their turns, or raises Refusal.

    `has_formed` says whether a record outside the servers' data directories shows that the ensemble has existed.
    """
    servers = sorted(servers, key=lambda server: int(server.id))
    outside = [server.name for server in servers if not (server.is_in_run and server.seen)]
    if not has_formed and not any(server.seen and server.seen.epoch for server in servers):
        require(not outside, f"A new ensemble needs all its servers in the run. Leave out --limit, and check {join(outside)}.")
        return [(server.name, FOUND) for server in servers]

    holders = {server.name: server.seen for server in servers if server.seen and server.seen.has_data}
    wanted = {server.id: server.address for server in servers}
    active = find_active_members(holders) or wanted
    check_ids(servers, active)
    steps = {server.name: choose_step(server.seen) for server in servers if server.seen and server.is_in_run}
    if JOIN in steps.values() or active != wanted or not holders:
        check_majority([server for server in servers if server.name in holders and server.id in active], active, wanted)
    require(
        active == wanted or not outside,
        f"The members are {join(list(active.values()))}, and a change of that list needs all servers in the run. "
        f"Leave out --limit, and check {join(outside)}.",
    )
    check_no_twin([server for server in servers if server.is_in_run], holders)
    if RESTART in steps.values():
        check_all_can_serve(servers, active)

    # The servers that have data start before the empty ones, and the leader restarts last, which saves elections.
    leaders = {name for name, seen in holders.items() if seen.role == "leader"}
    return sorted(steps.items(), key=lambda turn: ([START, JOIN, KEEP, RESTART].index(turn[1]), turn[0] in leaders))


def choose_step(seen: Seen) -> str:
    if not seen.has_data:
        return JOIN
    if not seen.role:
        return START
    return KEEP if seen.is_current else RESTART


def find_active_members(holders: dict[str, Seen]) -> dict[str, str]:
    """Returns the newest member list that a server has recorded. After a restore on new hosts, there is none."""
    lists = {name: seen for name, seen in holders.items() if seen.members}
    for (first, one), (second, other) in itertools.combinations(lists.items(), 2):
        require(
            one.members.items() & other.members.items(),
            f"{first} and {second} have the data of different ensembles. Remove one of them from the inventory.",
        )
    return max(lists.values(), key=lambda seen: (bool(seen.role), seen.epoch)).members if lists else {}


def check_ids(servers: list[Server], active: dict[str, str]) -> None:
    for server in servers:
        if server.seen and server.seen.has_data:
            require(
                server.seen.myid == server.id,
                f"{server.name} has the id {server.seen.myid or 'of no server'}, but the inventory says {server.id}.",
            )
        for id_, address in active.items():
            require(
                (id_ == server.id) == (address == server.address),
                f"The member {id_} is {address}, but the inventory has {server.address} with the id {server.id}. Replace a "
                "server under its old name and id, or give the new server both a new name and a new id.",
            )


def check_majority(holders: list[Server], active: dict[str, str], wanted: dict[str, str]) -> None:
    known = f"The servers that are known to have the data ({join([server.name for server in holders]) or 'none'})"
    second = "" if holders else "If this is a second environment, give it secrets of its own with zkfs_secrets, and copy none. "
    require(
        2 * len(holders) > len(active),
        f"{known} are no majority of the members {join(list(active.values()))}. {second}Check the inventory, and that the hosts are up "
        'and their disks are mounted. If the data are gone, see "A majority is lost" in docs/ansible.md.',
    )
    require(2 * len(holders) > len(wanted), f"{known} would be no majority of the new list. Add fewer servers at a time.")


def check_no_twin(servers: list[Server], holders: dict[str, Seen]) -> None:
    """Refuses to start a server while another host serves at its address. Two servers with one id can lose writes."""
    for server in servers:
        # A server that runs with its data may have joined its leader just after it was read.
        if not server.seen or server.seen.role or (server.seen.has_data and server.seen.is_running):
            continue
        views = [seen.absent for seen in holders.values() if seen.role and server.address in seen.members.values()]
        require(
            all(server.address in view for view in views),
            f"{server.name} is {'stopped' if server.seen.has_data else 'empty'}, but a member is serving at {server.address}. "
            "Check that ansible_host names the right host.",
        )


def check_all_can_serve(servers: list[Server], active: dict[str, str]) -> None:
    """Refuses a rolling restart that would wait in vain for a member that this run does not start."""
    # If a server cannot even reach itself, its certificate is at fault, which the run replaces first.
    views = [server.seen.absent for server in servers if server.seen and server.seen.role and server.address not in server.seen.absent]
    absent = {address for view in views for address in view} & set(active.values())
    absent -= {server.address for server in servers if server.seen and server.is_in_run}
    require(not absent, f"Servers need a restart, which is safe only while all members serve. First repair {join(list(absent))}.")
