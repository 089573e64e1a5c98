# SPDX-License-Identifier: Apache-2.0
"""Writes the lines with which a run ends. The module is pure."""
from __future__ import annotations

from typing import Any, Mapping

from ..module_utils import paths
from .changes import Secrets
from .secret_files import HIDDEN_NAME, PLAIN_NAME, Directory, list_private
from .settings import Host


def list_next_steps(hosts: list[Host], plan: Mapping[str, Any], directory: Directory, creates_secrets: bool) -> list[str]:
    steps = []
    if creates_secrets or list_private(directory):
        steps.append(f"Back up {directory.path}, because every later run needs it.")
        if not directory.names and directory.path.endswith(f"/{PLAIN_NAME}"):
            steps.append(f"Rename it to {HIDDEN_NAME} before you give Ansible its parent directory as an inventory, or Ansible reads it too.")
    else:
        steps.append("Back up the variables that hold your passwords and certificates, because every later run needs them.")
    if publisher := next((host for host in hosts if host.name == plan["publisher"]), None):
        point = publisher.mounts["publisher"]
        follow = next((follow for host in hosts for follow in host.follows), None)
        target = f"{point}/{follow.source} --group {point}/{follow.group}" if follow else f"{point}/NAME"
        steps += [f"To publish, run this as root on {publisher.name}:", f"    zkfsctl publish SOURCE {target}"]
        host, options, path = publisher, plan["publisher_connection"], plan["subtree"]
    elif hosts[0].shared.servers:
        return steps
    else:
        steps.append("To publish, add a host to the group zkfs_publishers, and run the playbook again.")
        host, options, path = next(host for host in hosts if host.is_server), paths.ADMIN_OPTIONS, "/"
    return [*steps, f"To look at the tree, run this as root on {host.name}:", f"    zkcli -server {plan['servers']} -o {options} ls {path}"]


def list_unfinished_changes(secrets: Secrets, needs_old_ca: bool) -> list[str]:
    """These steps may follow only a run in which every host has succeeded."""
    olds = [f"the old password of {login}" for login in secrets.passwords.old]
    olds += ["the old CA"] if secrets.authority.old_certificates and not needs_old_ca else []
    return [f"The hosts still admit {old}. If no host has failed, remove it from your secrets, and run the playbook again." for old in olds]
