# SPDX-License-Identifier: Apache-2.0
"""Checks the inventory's variables, and turns them into records. The module is pure."""
from __future__ import annotations

import os.path
import re
from dataclasses import dataclass, field, fields, replace
from typing import Any, Mapping

from .errors import join, require

LOGINS = ("admin", "publisher", "follower", "writer")
# The directory of the subtree that belongs to the writers.
SHARED = "shared"
LOGIN_OF_GROUP = {"zkservers": "admin", "zkfs_publishers": "publisher", "zkfs_followers": "follower", "zkfs_writers": "writer"}
# These variables concern only some of the hosts that mount.
GROUPS_OF_VARIABLE = {
    "zkfs_follow": {"zkfs_followers"},
    "zkfs_mount_point": {"zkfs_publishers", "zkfs_followers"},
    "zkfs_writer_mount_point": {"zkfs_writers"},
    **dict.fromkeys(["zkfs_mount_options", "zkfs_ignored_findings"], {"zkfs_publishers", "zkfs_followers", "zkfs_writers"}),
}

NAME = r"[A-Za-z0-9_][A-Za-z0-9_.-]*"
PATH = rf"{NAME}(/{NAME})*"
# The safety of the ensemble depends on these keys of zoo.cfg, or the playbook does.
RESERVED_KEYS = re.compile(
    r"(zookeeper\.)?(data(Log)?Dir|db\.autocreate|strictMembership|(server|group|weight)\.\d+|peerType|reconfigEnabled|"
    r"dynamicConfigFile|standaloneEnabled|leaderServes|skipACL|secureClientPort\w*|sslQuorum\w*|portUnification|"
    r"client\.certReload|quorumListenOnAllIPs|ssl\.(quorum\.|server\.)?(key|trust)Store\..*|"
    r"DigestAuthenticationProvider\.(enabled|digestAlg)|sessionRequireClientSASLAuth|enforce\.auth\..*|ssl\.clientHostnameVerification)",
    re.IGNORECASE,
)
# The server's unit cannot write to these directories, or their files do not survive a boot.
UNFIT_DIRECTORIES = re.compile(r"/(bin|boot|dev|efi|etc|home|lib|proc|root|run|sbin|sys|tmp|usr|var/run|var/tmp|var/lib/zkfs-hosts)(/.*)?")
# The playbook sets these variables itself.
INTERNAL_VARIABLES = re.compile(r"zkfs_(changes|checks|found|found_outside|group|inventory|originals|plan|walk)|zkserver_checks")


@dataclass(frozen=True)
class Shared:
    """The variables that are the same for all hosts. Each field is the variable zkfs_FIELD."""

    secrets: str
    subtree: str
    servers: str
    tls: bool
    passwords: dict[str, Any] = field(repr=False)
    old_passwords: dict[str, Any] = field(repr=False)
    ca_certificate: str = field(repr=False)
    ca_key: str = field(repr=False)
    old_ca_certificate: str = field(repr=False)
    certificate_days: int
    renewal_days: int
    allow_retired: bool


@dataclass(frozen=True)
class Follow:
    name: str
    source: str
    group: str
    to: str
    check: str
    reload: str
    verify: str
    options: list[str]
    packages: list[str]
    service: str


@dataclass(frozen=True)
class Host:
    name: str
    shared: Shared
    packages: str
    certificate: str = field(repr=False)
    is_server: bool
    id: str
    address: str
    data_dir: str
    log_dir: str
    zoo_cfg: dict[str, str]
    timeout: int
    server_findings: list[str]
    mounts: dict[str, str]  # the mount point of each login
    mount_options: list[str]
    mount_findings: list[str]
    follows: list[Follow]

    @property
    def is_anchor(self) -> bool:
        """Every run reads the servers and the publishers, even outside --limit, because they remember the deployment."""
        return self.is_server or "publisher" in self.mounts


def make_host(name: str, groups: list[str], directory: str, variables: Mapping[str, Any]) -> Host:
    """`variables` have the types and defaults of the argument specs, and `directory` is where the inventory is."""
    logins = [login for group, login in LOGIN_OF_GROUP.items() if group in groups]
    shared = {each.name: variables[f"zkfs_{each.name}"] for each in fields(Shared)}
    shared["secrets"] = os.path.normpath(os.path.join(directory, shared["secrets"]))
    points = {login: variables["zkfs_writer_mount_point" if login == "writer" else "zkfs_mount_point"] for login in logins}
    entries = variables["zkfs_follow"] if "follower" in logins else []
    follows = [Follow(**entry) for entry in entries]
    host = Host(
        name=name,
        shared=Shared(**shared),
        packages=os.path.normpath(os.path.join(directory, variables["zkfs_packages"])),
        certificate=variables["zkfs_certificate"],
        is_server="admin" in logins,
        id=str(variables["zkserver_id"]),
        address=variables["zkserver_address"] or name,
        data_dir=variables["zkserver_data_dir"].rstrip("/"),
        log_dir=(variables["zkserver_data_log_dir"] or variables["zkserver_data_dir"]).rstrip("/"),
        zoo_cfg={str(key): format_value(value) for key, value in variables["zkserver_settings"].items()},
        timeout=variables["zkserver_timeout"],
        server_findings=variables["zkserver_ignored_findings"],
        mounts={login: point for login, point in points.items() if login != "admin"},
        mount_options=variables["zkfs_mount_options"],
        mount_findings=variables["zkfs_ignored_findings"],
        follows=[replace(follow, group=follow.group or f"rollouts/{follow.name}") for follow in follows],
    )
    require(re.fullmatch(NAME, name) and name not in ("ca", "old-ca"), f"{name} cannot be the name of a host's certificate file.")
    if host.is_server:
        check_server(host)
        check_directories(host)
    check_mounts(host)
    check_follows(host)
    return host


def is_used(variable: str, groups: list[str]) -> bool:
    """Whether the variable has any effect on a host in these groups."""
    users = {"zkservers"} if variable.startswith("zkserver_") else GROUPS_OF_VARIABLE.get(variable, set(LOGIN_OF_GROUP))
    return bool(users & set(groups))


def format_value(value: Any) -> str:
    return str(value).lower() if isinstance(value, bool) else str(value)


def check_server(host: Host) -> None:
    require(host.id.isdigit() and 1 <= int(host.id) <= 254, f"{host.name} needs a zkserver_id from 1 to 254.")
    require(re.fullmatch(NAME, host.address), f"The zkserver_address of {host.name} must be a host name or an IPv4 address.")
    for key, value in host.zoo_cfg.items():
        require(re.fullmatch(NAME, key) and value.isprintable(), f"zkserver_settings: {key!r} is not one line of zoo.cfg.")
        advice = " Use zkserver_data_dir and zkserver_data_log_dir." if key in ("dataDir", "dataLogDir") else ""
        require(not RESERVED_KEYS.fullmatch(key), f"zkserver_settings cannot set {key}, on which the playbook relies.{advice}")


def check_directories(host: Host) -> None:
    for variable, path in (("zkserver_data_dir", host.data_dir), ("zkserver_data_log_dir", host.log_dir)):
        require(re.fullmatch(f"/{PATH}", path), f"The {variable} of {host.name} must be a simple absolute path, such as /srv/zkserver.")
        require(not UNFIT_DIRECTORIES.fullmatch(path), f"The server cannot keep its data in {path}. Put {variable} below /srv or /var/lib.")


def check_mounts(host: Host) -> None:
    require(not {"publisher", "follower"} <= set(host.mounts), f"{host.name} cannot be both a publisher and a follower.")
    points = list(host.mounts.values())
    for point in points:
        require(re.fullmatch(r"(/\w+)+", point, re.ASCII), f"The mount point {point} may have only letters, digits and underscores.")
    require(len(points) < 2 or not overlap(*points), f"The two mount points of {host.name} overlap.")
    for option in host.mount_options:
        require(re.fullmatch(r"""[^\s"'\\]+""", option), f"zkfs_mount_options: {option!r} has white space, a quote or a backslash.")


def check_follows(host: Host) -> None:
    for key in ("name", "group", "to"):
        values = [getattr(follow, key) for follow in host.follows]
        require(len(set(values)) == len(values), f"Two entries of zkfs_follow on {host.name} have the same {key}.")
    for follow in host.follows:
        where = f"zkfs_follow on {host.name}"
        require(re.fullmatch(NAME, follow.name), f"{where}: {follow.name!r} cannot be a part of a unit's name.")
        require(re.fullmatch(r"[\w@.:-]*", follow.service), f"{where}: {follow.service!r} is not the name of a unit.")
        require(follow.to.startswith("/"), f"{where}: {follow.to!r} is not an absolute path.")
        for path in (follow.source, follow.group):
            require(re.fullmatch(PATH, path), f"{where}: {path!r} is not a simple path relative to the mount point.")


def overlap(first: str, second: str) -> bool:
    return f"{first}/".startswith(f"{second}/") or f"{second}/".startswith(f"{first}/")


def check_inventory(hosts: list[Host]) -> None:
    """Checks what concerns several hosts. The list has at least the servers, the publishers and the hosts in the run."""
    shared = hosts[0].shared
    for each in fields(Shared):
        others = [host.name for host in hosts if getattr(host.shared, each.name) != getattr(shared, each.name)]
        require(not others, f"zkfs_{each.name} must be the same for all hosts, but differs between {hosts[0].name} and {join(others)}.")
    require(re.fullmatch(f"/{PATH}", shared.subtree) and not overlap(shared.subtree, "/zookeeper"), "zkfs_subtree must be like /app.")
    require(0 < shared.renewal_days < shared.certificate_days, "zkfs_renewal_days must be from 1 to less than zkfs_certificate_days.")
    unknown = [str(login) for login in {*shared.passwords, *shared.old_passwords} if login not in LOGINS]
    require(not unknown, f"The keys of zkfs_passwords and zkfs_old_passwords must be among {', '.join(LOGINS)}.")

    servers = [host for host in hosts if host.is_server]
    require(bool(servers) != bool(shared.servers), "The inventory needs either the group zkservers or the variable zkfs_servers.")
    if servers:
        require(len(servers) >= 3, "The group zkservers needs at least three servers.")
        require(shared.tls, "The group zkservers always uses TLS, so zkfs_tls is only for zkfs_servers.")
        require(len({host.id for host in servers}) == len(servers), "Two servers have the same zkserver_id.")
        require(len({host.address for host in servers}) == len(servers), "Two servers have the same zkserver_address.")
    else:
        server = rf"({NAME}|\[[0-9A-Fa-f:]+\])(:\d+)?"
        require(re.fullmatch(f"{server}(,{server})*", shared.servers), "zkfs_servers must be like zk1:2181,zk2:2181, without a path.")
    require(
        any("publisher" in host.mounts for host in hosts) or not any(host.mounts for host in hosts),
        "Followers and writers need a host in the group zkfs_publishers, which creates their directories.",
    )
    check_groups([follow for host in hosts for follow in host.follows])


def check_groups(follows: list[Follow]) -> None:
    """A source is in its followers' disk caches, which a group inside it would keep busy."""
    pairs = {(follow.group, follow.source) for follow in follows}
    for group, source in sorted(pairs):
        require(not overlap(group, SHARED), f"The group {group} must be outside {SHARED}, which the writers can change.")
        for other_group, other_source in sorted(pairs):
            require(not overlap(group, other_source), f"The group {group} must be outside the source {other_source}.")
            require(
                not overlap(group, other_group) or (group, source) == (other_group, other_source),
                f"The sources {source} and {other_source} need separate groups.",
            )


def list_addresses(hosts: list[Host]) -> list[str]:
    """Returns the names of the servers that every host must be able to resolve."""
    given = [re.sub(r":\d+$", "", server).strip("[]") for server in hosts[0].shared.servers.split(",") if server]
    return given or sorted(host.address for host in hosts if host.is_server)


def warn_of_unknown_variables(names: set[str]) -> list[str]:
    """`names` lacks the collection's variables. The rest is no error, because users may have named their own variables so."""
    unknown = [name for name in names if name.startswith(("zkfs_", "zkserver_")) and not INTERNAL_VARIABLES.fullmatch(name)]
    advice = "ansible-doc -t role zkfs.hosts.plan lists the variables that it has."
    return [f"The playbook does not know {join(unknown)}. {advice}"] if unknown else []
