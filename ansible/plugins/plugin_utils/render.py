# SPDX-License-Identifier: Apache-2.0
"""Writes the text of zoo.cfg, of a mount's settings and of a follower's unit. The module is pure.

These are no templates, because the plan compares the text with every host's files before it changes anything.
"""
from __future__ import annotations

import json

from ..module_utils import paths
from .layout import ACL_OF_MOUNT
from .logins import Passwords
from .settings import SHARED, Follow, Host


def render_zoo_cfg(host: Host, members: dict[str, str]) -> str:
    settings = {
        "dataDir": host.data_dir,
        **({"dataLogDir": host.log_dir} if host.log_dir != host.data_dir else {}),
        "tickTime": "2000",
        "initLimit": "10",
        "syncLimit": "5",
        "db.autocreate": "false",
        "autopurge.retainTime": "7d",
        "checkRestoredWatches": "true",
        "secureClientPort": str(paths.CLIENT_PORT),
        "client.certReload": "true",
        "sslQuorum": "true",
        "sslQuorumReloadCertFiles": "true",
        # Debian maps a host's own name to a loopback address.
        "quorumListenOnAllIPs": "true",
    }
    for prefix in ("ssl", "ssl.quorum"):
        settings[f"{prefix}.keyStore.location"] = f"{paths.SERVER_DIRECTORY}/host.pem"
        settings[f"{prefix}.trustStore.location"] = f"{paths.SERVER_DIRECTORY}/ca.pem"
    settings.update(sorted(host.zoo_cfg.items()))
    settings.update((f"server.{id_}", f"{members[id_]}:2888:3888") for id_ in sorted(members, key=int))
    return paths.HEADER + "".join(f"{key}={value}\n" for key, value in settings.items())


def instance_of(mount_point: str) -> str:
    return mount_point[1:].replace("/", "-")


def settings_of(mount_point: str) -> str:
    return f"{paths.CLIENT_DIRECTORY}/{instance_of(mount_point)}.conf"


def render_mount(host: Host, login: str, servers: str, connection: str, passwords: Passwords, gid: int) -> str:
    """`connection` has the options for the login and TLS, and `gid` is the id of the group zkfs."""
    options = [connection]
    # With auth::cdrwa, a large change could keep Apache's server from restarting, so the ACL names each id.
    options += [f"acl={id_}:{permissions}" for name, permissions in ACL_OF_MOUNT[login].items() for id_ in passwords.list_ids(name)]
    # zkfs_packages may hold the last release, which needs direct_io, and refuses a takeover that drops it.
    options += ["allow_other", f"gid={gid}", "umask=007" if login == "writer" else "umask=027", "direct_io"]
    if login == "follower" and host.follows:
        # A cache of the whole subtree would make every host read the reports and histories of every rollout.
        sources = ":".join(sorted({f"/{follow.source}" for follow in host.follows}))
        options += [f"cache_dir=/var/cache/zkfs-{instance_of(host.mounts[login])}", f"cache_paths={sources}"]
    chroot = f"{host.shared.subtree}/{SHARED}" if login == "writer" else host.shared.subtree
    return f"{paths.HEADER}ZKFS_HOSTS={servers}{chroot}\nZKFS_OPTIONS={','.join(options + host.mount_options)}\n"


def quote_for_systemd(word: str) -> str:
    return json.dumps(word, ensure_ascii=False).replace("$", "$$").replace("%", "%%")


def render_follower(host: Host, follow: Follow) -> str:
    point = host.mounts["follower"]
    lines = [[f"{point}/{follow.source}", f"--to={follow.to}"], [f"--group={point}/{follow.group}", f"--name={host.name}"]]
    lines += [[f"--{name}={script}"] for name, script in (("check", follow.check), ("verify", follow.verify)) if script]
    lines += [follow.options] if follow.options else []
    lines += [["--", "/bin/sh", "-c", follow.reload]] if follow.reload else []
    arguments = " \\\n    ".join(" ".join(map(quote_for_systemd, line)) for line in lines)
    mount = f"zkfs@{instance_of(point)}.service"
    service = follow.service and f" {follow.service.removesuffix('.service')}.service"
    return f"""{paths.HEADER}[Unit]
Description=Configuration of {follow.name} from {point}
Documentation=man:zkfsctl(1)
Wants={mount}
After={mount}{service}
StartLimitIntervalSec=0

[Service]
ExecStart=/usr/bin/zkfsctl follow {arguments}
ExecReload=kill -HUP $MAINPID
# Only zkfsctl gets SIGTERM, so that it can finish a reload, a verification and their rollback.
KillMode=mixed
TimeoutStopSec=130
Restart=always
RestartSec=2
RestartPreventExitStatus=2

[Install]
WantedBy=multi-user.target
"""
