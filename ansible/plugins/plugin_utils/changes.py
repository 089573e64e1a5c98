# SPDX-License-Identifier: Apache-2.0
"""Compares what a host should have with what the module host_state has found there. The module is pure.

The roles run a task only for a difference, which keeps a run without changes short. The results contain secrets.
"""
from __future__ import annotations

import hashlib
import os.path
from dataclasses import dataclass, field
from typing import Any, Mapping

from ..module_utils import paths
from .certificates import Authority
from .ensemble import KEEP
from .logins import Passwords
from .packages import Package, list_outdated
from .render import instance_of, quote_for_systemd, render_follower, render_mount, render_zoo_cfg, settings_of
from .settings import Host

State = Mapping[str, Any]
SERVER_UNIT = "zkserver.service"
BACKUP_UNIT = "zkserver-backup.timer"
MOUNT_SECONDS_MAX = 300


@dataclass(frozen=True)
class Secrets:
    passwords: Passwords
    authority: Authority
    host_pems: dict[str, str] = field(repr=False)  # the key and the chain of each host, or an empty string
    has_formed: bool  # whether the directory records that the ensemble has existed


def file(path: str, content: str, mode: str = "0600", group: str = "root") -> dict[str, str]:
    return {"path": path, "content": content, "mode": mode, "group": group}


def digest(*texts: str) -> str:
    return hashlib.sha256("".join(texts).encode()).hexdigest()


def has_content(state: State, path: str, content: str) -> bool:
    return bool(state["files"].get(path, {}).get("digest") == digest(content))


def list_differing(state: State, files: list[dict[str, str]]) -> list[dict[str, str]]:
    def is_there(wanted: dict[str, str]) -> bool:
        found = state["files"].get(wanted["path"], {})
        permissions = wanted["mode"], 0, state["group_ids"].get(wanted["group"])
        return has_content(state, wanted["path"], wanted["content"]) and (found["mode"], found["uid"], found["gid"]) == permissions

    return [wanted for wanted in files if not is_there(wanted)]


def list_originals(state: State, files: list[dict[str, str]]) -> list[str]:
    """Returns the keys and logins that a host has from before its first run, and that the run replaces."""
    found = [each for each in files if each["path"] in state["files"] and not state["logins"]]
    return [each["path"] for each in found if not has_content(state, each["path"], each["content"])]


def is_running(state: State, unit: str) -> bool:
    return unit in state["units"] and all(state["units"][unit].values())


def describe_packages(packages: list[Package], state: State) -> list[dict[str, Any]]:
    """Each version replaces the previous version's file on the host."""
    return [
        {
            "source": package.path,
            "remote": f"{paths.STATE_DIRECTORY}/{package.name}{os.path.splitext(package.path)[1]}",
            "is_broken": package.name in state.get("packages", []) and package.name not in state["versions"],
        }
        for package in list_outdated(packages, state)
    ]


def list_tls_files(host: Host, secrets: Secrets, directory: str, mode: str, group: str) -> list[dict[str, str]]:
    """A host of an existing ensemble may use the system's CAs, and may need no certificate."""
    trusted = "".join(f"{certificate}\n" for certificate in secrets.authority.list_trusted())
    host_pem = secrets.host_pems[host.name]
    contents = {"ca.pem": trusted, "host.pem": host_pem and f"{paths.AUTHORITY_LINE}{secrets.authority.find_issuer(host_pem)}\n{host_pem}"}
    return [file(f"{directory}/{name}", text, mode, group) for name, text in contents.items() if text or not host.shared.servers]


def describe_server_unit(host: Host, state: State, members: dict[str, str], packages: list[Package]) -> dict[str, Any]:
    config = render_zoo_cfg(host, members)
    stamp = digest(config, packages[0].version) + "\n"
    is_outdated = bool(list_outdated(packages, state)) or not has_content(state, paths.CONFIG, config)
    return {
        "config": config,
        "stamp": stamp,
        "is_outdated": is_outdated,
        "is_current": not is_outdated and has_content(state, paths.stamp_of(SERVER_UNIT), stamp),
    }


def find_server_changes(host: Host, state: State, secrets: Secrets, plan: Mapping[str, Any], packages: list[Package]) -> dict[str, Any]:
    directory = paths.SERVER_DIRECTORY
    files = list_tls_files(host, secrets, directory, "0640", "zkserver")
    if host.name in plan["kept_certificates"]:
        files = [each for each in files if each["path"] != f"{directory}/host.pem"]
    files.append(file(f"{directory}/admin.auth", secrets.passwords.format_auth_file("admin")))
    ignored = [f"--ignore={name}" for name in host.server_findings]
    # A server that takes a turn is enabled in that turn.
    units = [SERVER_UNIT, BACKUP_UNIT] if plan["steps"][host.name] == KEEP else [BACKUP_UNIT]
    return {
        **describe_server_unit(host, state, plan["members"], packages),
        "id": int(host.id),
        "timeout": host.timeout,
        "data_dir": host.data_dir,
        "log_dir": host.log_dir,
        "packages": describe_packages(packages, state),
        "is_installed": packages[0].name in state["versions"],
        "secret_files": list_differing(state, files),
        "originals": list_originals(state, files),
        "idle_units": [unit for unit in units if not is_running(state, unit)],
        "connection": paths.ADMIN_OPTIONS,
        # Root could read a key or write a directory that the server cannot.
        "checks": [["runuser", "-u", "zkserver", "--", "/usr/bin/zkserver", "check", "--strict", *ignored, paths.CONFIG]],
    }


def format_connection(login: str, uses_tls: bool, has_ca: bool, has_certificate: bool) -> str:
    """Returns the options with which a mount or zkcli connects from a client's host."""
    directory = paths.CLIENT_DIRECTORY
    tls = ["tls", *[f"tls_ca={directory}/ca.pem"] * has_ca, *[f"tls_cert={directory}/host.pem"] * has_certificate]
    return ",".join([f"auth_file={directory}/{login}.auth", *(tls if uses_tls else [])])


def describe_unit(state: State, name: str, files: list[dict[str, str]], others: list[str], is_upgraded: bool) -> dict[str, Any]:
    """The unit must apply its settings again if one of its files or of the other inputs has changed."""
    stamp = digest(*(each["content"] for each in files), *others) + "\n"
    has_new_files = is_upgraded or not all(has_content(state, each["path"], each["content"]) for each in files)
    is_outdated = has_new_files or not has_content(state, paths.stamp_of(name), stamp)
    return {"name": name, "stamp_path": paths.stamp_of(name), "stamp": stamp, "is_outdated": is_outdated}


def list_ignored_findings(host: Host) -> list[str]:
    # Neither one dead server nor a directory that is too large to sample, such as that of a large group, may fail the run.
    names = ["unusable-server", "empty-sample"]
    # The root of an existing ensemble, and whether it has TLS, are up to its owner.
    names += [*["open-root"] * bool(host.shared.servers), *["cleartext-login"] * (not host.shared.tls)]
    return names + host.mount_findings


def find_client_changes(
    host: Host, state: State, secrets: Secrets, plan: Mapping[str, Any], packages: list[Package], gid: int
) -> dict[str, Any]:
    directory, version, is_upgraded = paths.CLIENT_DIRECTORY, packages[0].version, bool(list_outdated(packages, state))
    tls_files = list_tls_files(host, secrets, directory, "0600", "root") if host.shared.tls else []
    has_ca, has_certificate = (any(each["path"].endswith(name) for each in tls_files) for name in ("/ca.pem", "/host.pem"))
    secret_files, unit_files, mount_files, mounts, followers, targets = list(tls_files), [], [], [], [], []
    for login, point in host.mounts.items():
        connection = format_connection(login, host.shared.tls, has_ca, has_certificate)
        auth_file = file(f"{directory}/{login}.auth", secrets.passwords.format_auth_file(login))
        secret_files.append(auth_file)
        settings = file(settings_of(point), render_mount(host, login, plan["servers"], connection, secrets.passwords, gid))
        mount_files.append(settings)
        unit = describe_unit(state, f"zkfs@{instance_of(point)}.service", [*tls_files, auth_file, settings], [version], is_upgraded)
        if unit["is_outdated"] or not is_running(state, unit["name"]) or list_differing(state, [settings]):
            mounts.append({**unit, "path": settings["path"]})
    for follow in host.follows:
        name = f"zkfsctl-follow-{follow.name}.service"
        unit_files.append(file(f"{paths.UNIT_DIRECTORY}/{name}", render_follower(host, follow), "0644"))
        # A mount does not restore a report whose ACL has changed, so a new password restarts the follower.
        others = [version, *follow.packages, *secrets.passwords.list_fingerprints(("publisher", "follower"))]
        report = f"{host.mounts['follower']}/{follow.group}/hosts/{host.name}"
        unit = describe_unit(state, name, unit_files[-1:], others, is_upgraded)
        if unit["is_outdated"] or not is_running(state, name):
            followers.append({**unit, "report": report, "packages": follow.packages, "service": follow.service})
        if state["files"].get(unit_files[-1]["path"], {}).get("target") != quote_for_systemd(f"--to={follow.to}"):
            targets.append(follow.to)

    outdated = [unit for unit in mounts + followers if unit["is_outdated"]]
    old_units = {path for path, found in state["files"].items() if path.startswith(paths.UNIT_DIRECTORY) and found["is_managed"]}
    removed = sorted(old_units - {each["path"] for each in unit_files})
    members = {each["path"]: paths.member_of(each["content"]) for each in unit_files}
    leaving = {path: state["files"][path]["member"] for path in sorted(old_units) if state["files"][path]["member"] != members.get(path)}
    # The state is from before the server's part of the run, which has installed the packages that both parts need.
    own_packages = [package for package in packages if not host.is_server or package.name == "zkfs"]
    return {
        "packages": describe_packages(own_packages, state),
        "other_packages": sorted({package for unit in outdated for package in unit.get("packages", [])}),
        "services": sorted({unit["service"] for unit in outdated if unit.get("service")}),
        "secret_files": list_differing(state, secret_files),
        "originals": list_originals(state, secret_files),
        "new_targets": targets,
        "mount_files": {each["path"]: each["content"] for each in mount_files},
        "unit_files": list_differing(state, unit_files),
        "old_stamps": [unit["stamp_path"] for unit in outdated if unit["stamp_path"] in state["files"]],
        "removed_units": [os.path.basename(path) for path in removed],
        "moved_units": [os.path.basename(path) for path in leaving if path in members],
        "retired_members": [f"{host.shared.subtree}/{member}" for member in leaving.values() if member],
        "removed_files": [each for path in removed for each in (paths.stamp_of(os.path.basename(path)), path)],
        "mounts": mounts,
        "followers": followers,
        "checks": [
            ["timeout", "--verbose", str(MOUNT_SECONDS_MAX), "ls", *host.mounts.values()],
            ["zkfsctl", "check", "--strict", f"--ignore={','.join(list_ignored_findings(host))}", *host.mounts.values()],
        ],
    }


def find_record_changes(host: Host, state: State, secrets: Secrets, plan: Mapping[str, Any]) -> dict[str, Any]:
    """A host is marked before its first change. Its mark gets new passwords only when the ACLs in the tree admit them."""
    current = secrets.passwords.list_fingerprints()
    first = state["logins"] or plan["admitted_logins"] or current
    retiring = secrets.passwords.list_retiring() + secrets.authority.list_retiring()
    records = {paths.LOGINS: current} if first != current else {}
    if host.is_anchor and retiring != state["retiring"]:
        records[paths.RETIRING] = retiring
    return {
        "identities": {login: secrets.passwords.list_ids(login) for login in secrets.passwords.current},
        "first_logins": "" if state["logins"] else "\n".join(first) + "\n",
        "last_records": [{"path": path, "content": "".join(f"{line}\n" for line in lines)} for path, lines in records.items()],
        "lacks_formed": host.is_anchor and paths.FORMED not in state["files"],
    }
