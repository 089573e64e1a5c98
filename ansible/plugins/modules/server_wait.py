#!/usr/bin/python
# SPDX-License-Identifier: Apache-2.0
from __future__ import annotations

DOCUMENTATION = """
module: server_wait
short_description: Wait until the server may stop, or until it serves
description: The module is internal to the playbook zkfs.hosts.deploy. It changes nothing.
author: The zkfs project
options:
  members:
    description: >-
      The addresses of the members, by id. The module waits until the server serves with this list. Without the option, it waits
      until the server may stop.
    type: dict
  has_served:
    description: Whether the server served when the run began.
    type: bool
    default: false
  timeout:
    description: How many seconds each wait may take.
    type: int
    required: true
  data_dir:
    description: The server's data directory.
    type: str
    required: true
  log_dir:
    description: The directory of the server's transaction log.
    type: str
    required: true
"""

from ansible.module_utils.basic import AnsibleModule

from ..module_utils.server import DIRECTORY_OPTIONS, await_permission_to_stop, await_role, await_solution, read_disk


def compare_members(module: AnsibleModule) -> str:
    active = read_disk(module)["members"]
    return "" if active == module.params["members"] else f"the active members are still {', '.join(sorted(active.values()))}."


def main() -> None:
    options = {
        **DIRECTORY_OPTIONS,
        "members": {"type": "dict"},
        "has_served": {"type": "bool", "default": False},
        "timeout": {"type": "int", "required": True},
    }
    module = AnsibleModule(options)
    if module.params["members"]:
        await_role(module)
        await_solution(module, lambda: compare_members(module))
    else:
        await_permission_to_stop(module, module.params["has_served"])
    module.exit_json(changed=False)


if __name__ == "__main__":
    main()
