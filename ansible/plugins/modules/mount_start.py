#!/usr/bin/python
# SPDX-License-Identifier: Apache-2.0
from __future__ import annotations

DOCUMENTATION = """
module: mount_start
short_description: Write a mount's settings, and start or reload the mount
description:
  - The module is internal to the playbook zkfs.hosts.deploy.
  - A reload that is refused because a program is in the middle of a save is repeated a few times.
  - If the mount rejects the settings, the module restores the previous ones, so that the host still mounts after its next boot.
author: The zkfs project
options:
  unit:
    description: The mount's service.
    type: str
    required: true
  path:
    description: The file of the mount's settings.
    type: str
    required: true
  content:
    description: The new content of that file.
    type: str
    required: true
  reloads:
    description: Whether a running mount is handed to a new daemon.
    type: bool
    required: true
"""

import os

from ansible.module_utils.basic import AnsibleModule

from ..module_utils.server import read_log, read_text

# A refused reload takes about eight seconds, so the attempts need no pause.
ATTEMPTS = 5


def write(path: str, content: str) -> None:
    with open(f"{path}.new", "w", encoding="utf-8") as file:
        file.write(content)
        file.flush()
        os.fsync(file.fileno())
    os.replace(file.name, path)


def apply(module: AnsibleModule, command: str, unit: str) -> bool:
    for _ in range(ATTEMPTS):
        if module.run_command(["systemctl", command, unit])[0] == 0:
            return True
        refusals = [line for line in read_log(module, unit) if "cannot take over" in line]
        if not refusals or "has unstored bytes" not in refusals[-1]:
            break
    return False


def main() -> None:
    options = {
        "unit": {"type": "str", "required": True},
        "path": {"type": "str", "required": True},
        "content": {"type": "str", "required": True, "no_log": True},
        "reloads": {"type": "bool", "required": True},
    }
    module = AnsibleModule(options, supports_check_mode=True)
    if module.check_mode:
        module.exit_json(changed=True)
    unit, path = module.params["unit"], module.params["path"]
    module.run_command(["systemctl", "enable", unit], check_rc=True)
    is_active = module.run_command(["systemctl", "is-active", unit])[0] == 0
    previous = read_text(path)
    os.umask(0o077)
    write(path, module.params["content"])
    command = "reload" if is_active and module.params["reloads"] else "start"
    if not apply(module, command, unit):
        outcome = ""
        if previous and previous != module.params["content"]:
            write(path, previous)
            outcome = f", so {path} has its previous settings again"
        module.fail_json(msg=f"systemctl {command} {unit} has failed{outcome}. Its log has the cause.", mount_log=read_log(module, unit))
    module.exit_json(changed=True)


if __name__ == "__main__":
    main()
