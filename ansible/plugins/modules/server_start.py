#!/usr/bin/python
# SPDX-License-Identifier: Apache-2.0
from __future__ import annotations

DOCUMENTATION = """
module: server_start
short_description: Start or restart the server without endangering the quorum
description:
  - The module is internal to the playbook zkfs.hosts.deploy.
  - It asks the members and restarts the server in one step, so that no skipped or delayed task can come between the two.
author: The zkfs project
options:
  stamp:
    description: The content of the server's stamp. The module restarts the server unless the stamp already has this content.
    type: str
    required: true
  has_served:
    description: Whether the server served when the run began. The module then also waits until the server serves again.
    type: bool
    required: true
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

from ..module_utils.paths import stamp_of
from ..module_utils.server import DIRECTORY_OPTIONS, await_permission_to_stop, await_role, read_log, read_text

UNIT = "zkserver.service"


def systemctl(module: AnsibleModule, command: str) -> None:
    status, _, error = module.run_command(["systemctl", command, UNIT])
    if status != 0:
        module.fail_json(msg=f"systemctl {command} has failed: {error.strip()}", server_log=read_log(module))


def main() -> None:
    options = {
        **DIRECTORY_OPTIONS,
        "stamp": {"type": "str", "required": True},
        "has_served": {"type": "bool", "required": True},
        "timeout": {"type": "int", "required": True},
    }
    module = AnsibleModule(options, supports_check_mode=True)
    if module.check_mode:
        module.exit_json(changed=True)
    systemctl(module, "enable")
    if read_text(stamp_of(UNIT)) == module.params["stamp"]:
        systemctl(module, "start")
    else:
        await_permission_to_stop(module, module.params["has_served"])
        systemctl(module, "restart")
        with open(stamp_of(UNIT), "w", encoding="utf-8") as file:
            file.write(module.params["stamp"])
    # Any other server may need the next servers for a quorum, or may be refused by the members until their zoo.cfg lists it.
    if module.params["has_served"]:
        await_role(module)
    module.exit_json(changed=True)


if __name__ == "__main__":
    main()
