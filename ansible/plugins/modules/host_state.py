#!/usr/bin/python
# SPDX-License-Identifier: Apache-2.0
from __future__ import annotations

DOCUMENTATION = """
module: host_state
short_description: Read everything about a host that the plan depends on
description: The module is internal to the playbook zkfs.hosts.deploy. It changes nothing, and returns no secret.
author: The zkfs project
options:
  addresses:
    description: The servers' addresses, which the host must be able to resolve.
    type: list
    elements: str
    required: true
  subtree:
    description: The znode that the hosts mount.
    type: str
    required: true
  data_dir:
    description: The server's data directory.
    type: str
    default: /var/lib/zkserver
  log_dir:
    description: The directory of the server's transaction log.
    type: str
    default: /var/lib/zkserver
"""

import grp
import hashlib
import json
import os
import platform
import re
import stat
import time
from typing import Any

from ansible.module_utils.basic import AnsibleModule

from ..module_utils import paths, pem
from ..module_utils.disks import read_directories
from ..module_utils.server import DIRECTORY_OPTIONS, find_absent_members, list_directory, read_disk, read_members, read_role, read_text, resolve

FOLLOWERS = "zkfsctl-follow-"


def read_packages(module: AnsibleModule) -> dict[str, Any]:
    """A package whose installation was interrupted is among the `packages`, but has no version."""
    if module.get_bin_path("apt-get"):
        form = "${db:Status-Status} ${Package} ${Version}\n"
        output = module.run_command(["dpkg-query", "-Wf", form, "zkfs", "zkcli", "zkserver", "zkfs-bundled"], expand_user_and_vars=False)[1]
        release = dict(re.findall(r'^(\w+)="?([^"\n]*)', read_text("/etc/os-release"), re.MULTILINE))
        return {
            "manager": "apt",
            "system": f"{release.get('ID', '')} {release.get('VERSION_ID', '')}",
            "architecture": module.run_command(["dpkg", "--print-architecture"], check_rc=True)[1].strip(),
            "packages": re.findall(r"^(?!not-installed|config-files)\S+ (\S+)", output, re.MULTILINE),
            "versions": dict(re.findall(r"^installed (\S+) (\S+)$", output, re.MULTILINE)),
        }
    if module.get_bin_path("dnf"):
        status, output, _ = module.run_command(["rpm", "-q", "--qf", "%{VERSION}", "zkfs"])
        return {"manager": "dnf", "architecture": platform.machine(), "versions": {} if status else {"zkfs": output}}
    return {"manager": "", "architecture": "", "versions": {}}


def read_files() -> dict[str, Any]:
    directories = [paths.SERVER_DIRECTORY, paths.CLIENT_DIRECTORY, paths.STATE_DIRECTORY]
    found = [f"{directory}/{name}" for directory in directories for name in list_directory(directory)]
    found += [f"{paths.UNIT_DIRECTORY}/{name}" for name in list_directory(paths.UNIT_DIRECTORY) if name.startswith(FOLLOWERS)]
    files = {}
    for path in found:
        if os.path.isfile(path) and not path.endswith((".deb", ".rpm")):
            text, status = read_text(path), os.stat(path)
            files[path] = {
                "digest": hashlib.sha256(text.encode()).hexdigest(),
                "mode": f"{stat.S_IMODE(status.st_mode):04o}",
                "uid": status.st_uid,
                "gid": status.st_gid,
                "is_managed": text.startswith(paths.HEADER),
                # These two say what a mount shows, and where a follower installs its source.
                "chroot": "".join(re.findall(r"^ZKFS_HOSTS=[^/\n]*(\S*)", text, re.MULTILINE)),
                "target": "".join(re.findall(r'^ExecStart=.* ("--to=.*") \\$', text, re.MULTILINE)),
                "member": paths.member_of(text),
            }
    return files


def read_units(module: AnsibleModule, files: dict[str, Any]) -> dict[str, Any]:
    stamped = [os.path.basename(path)[:-len(".applied")] for path in files if path.endswith(".applied")]
    names = sorted({"zkserver.service", "zkserver-backup.timer", *stamped})
    output = module.run_command(["systemctl", "show", "--property=ActiveState,UnitFileState", *names], check_rc=True)[1]
    states = [set(block.split()) for block in output.split("\n\n")]
    return {
        name: {"is_active": "ActiveState=active" in state, "is_enabled": "UnitFileState=enabled" in state}
        for name, state in zip(names, states)
    }


def read_group_ids() -> dict[str, int]:
    ids = {"root": 0}
    for name in ("zkfs", "zkserver"):
        try:
            ids[name] = grp.getgrnam(name).gr_gid
        except KeyError:
            continue
    return ids


def read_tls(directory: str) -> dict[str, Any]:
    """Returns fingerprints of the CAs that the host trusts, and of the CA that has issued its certificate."""
    authority = re.match(rf"{paths.AUTHORITY_LINE}(\w+)", read_text(f"{directory}/host.pem"))
    trusted = [pem.fingerprint(certificate) for certificate in pem.split_certificates(read_text(f"{directory}/ca.pem"))]
    return {"trusted": trusted, "authority": authority[1] if authority else ""}


def find_other_server(is_running: bool) -> str:
    """Describes any server on this host that the collection must not replace."""
    if any(name.startswith(("log.", "snapshot.")) for name in list_directory("/var/lib/zookeeper/version-2")):
        return "the data of Apache ZooKeeper in /var/lib/zookeeper"
    if os.path.exists("/usr/local/bin/zkserver"):
        return "a zkserver in /usr/local"
    config = read_text(paths.CONFIG)
    directories = set(re.findall(r"^\s*data(?:Log)?Dir\s*=\s*(\S+)", config, re.MULTILINE))
    if not config.startswith(paths.HEADER) and (read_members(paths.CONFIG) or directories - {paths.DATA_DIRECTORY}):
        return f"a {paths.CONFIG} of its own"
    sockets = read_text("/proc/net/tcp") + read_text("/proc/net/tcp6")
    ports = {int(port, 16) for port in re.findall(r":([0-9A-F]{4}) [0-9A-F]+:0000 0A ", sockets)}
    taken = sorted(ports & {2181, paths.CLIENT_PORT, 2888, 3888})
    return f"a program that listens on port {taken[0]}" if taken and not is_running else ""


def has_only_other_subtrees(module: AnsibleModule) -> bool:
    """Whether the ensemble is known to lack the subtree, although something else has been created in it."""
    zkcli = ["timeout", "20", "/usr/bin/zkcli", "-server", f"127.0.0.1:{paths.CLIENT_PORT}", "--json"]
    zkcli += ["-o", f"{paths.tls_options(paths.SERVER_DIRECTORY)},tls_any_name"]
    _, output, error = module.run_command(zkcli, data=f"stat {module.params['subtree']}\nls /")
    return "Node does not exist" in error and any(len(json.loads(line)["children"]) > 1 for line in output.split("\n")[:-1])


def read_server(module: AnsibleModule) -> dict[str, Any]:
    # The unit is "activating" while the server loads its data, and the server can then join its leader at any moment.
    is_running = module.run_command(["systemctl", "is-active", "zkserver.service"])[1].strip() in ("active", "activating")
    role = read_role(module)
    # A server that is merely in the middle of an election must not count as down.
    end = time.monotonic() + 3
    while is_running and not role and time.monotonic() < end:
        time.sleep(0.3)
        role = read_role(module)
    disk, is_managed = read_disk(module), read_text(paths.CONFIG).startswith(paths.HEADER)
    # A server with a foreign zoo.cfg is not asked, so it must not seem to have got an answer from any member.
    absent = sorted(find_absent_members(module) if is_managed else disk["members"].values()) if role else []
    return {
        **disk,
        "role": role,
        "absent": absent,
        "is_running": is_running,
        "other_server": find_other_server(is_running),
        "directories": read_directories(module.params["data_dir"], module.params["log_dir"]),
        "has_only_other_subtrees": bool(role) and is_managed and has_only_other_subtrees(module),
    }


def main() -> None:
    options = {
        **{name: {"type": "str", "default": paths.DATA_DIRECTORY} for name in DIRECTORY_OPTIONS},
        "addresses": {"type": "list", "elements": "str", "required": True},
        "subtree": {"type": "str", "required": True},
    }
    module = AnsibleModule(options, supports_check_mode=True)
    if not os.path.isdir("/run/systemd/system"):
        module.fail_json(msg="This host does not run systemd, which the collection needs.")
    files = read_files()
    state = {
        **read_packages(module),
        "files": files,
        "units": read_units(module, files),
        "group_ids": read_group_ids(),
        "logins": read_text(paths.LOGINS).split(),
        "retiring": read_text(paths.RETIRING).split(),
        "server": read_server(module),
        "server_tls": read_tls(paths.SERVER_DIRECTORY),
        "client_tls": read_tls(paths.CLIENT_DIRECTORY),
        "unresolved": [address for address in module.params["addresses"] if not resolve(address)],
    }
    module.exit_json(changed=False, host=state)


if __name__ == "__main__":
    main()
