#!/usr/bin/python
# SPDX-License-Identifier: Apache-2.0
from __future__ import annotations

DOCUMENTATION = """
module: server_initialize
short_description: Prepare the data directory of an empty server
description: The module is internal to the playbook zkfs.hosts.deploy. It leaves a server alone that has got data meanwhile.
author: The zkfs project
options:
  id:
    description: The server's id.
    type: int
    required: true
  founds:
    description: Whether the server may vote although it is empty. Otherwise it first copies the data of the other members.
    type: bool
    default: false
  timeout:
    description: How many seconds the module waits until the server may stop.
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

import os
import shutil
import tempfile

from ansible.module_utils.basic import AnsibleModule

from ..module_utils.paths import CLIENT_PORT
from ..module_utils.server import DIRECTORY_OPTIONS, await_permission_to_stop, read_disk


def has_data(module: AnsibleModule) -> bool:
    disk = read_disk(module)
    if disk["has_standalone_data"]:
        module.fail_json(msg=f"A client has used the standalone server in {module.params['data_dir']} since this run began.")
    return bool(disk["has_data"])


def initialize(module: AnsibleModule) -> None:
    directories = module.params["data_dir"], module.params["log_dir"]
    # The server must be able to enter the parent directories that are created here.
    os.umask(0o022)
    for directory in directories:
        # A new disk belongs to root.
        os.makedirs(directory, exist_ok=True)
        shutil.chown(directory, "zkserver", "zkserver")
        os.chmod(directory, 0o750)
    # The real zoo.cfg is written afterwards. With it, the empty database of the package's standalone server could vote.
    with tempfile.NamedTemporaryFile("w", encoding="utf-8") as config:
        config.write(f"dataDir={directories[0]}\ndataLogDir={directories[1]}\nclientPort={CLIENT_PORT}\n")
        config.flush()
        options = ["--force", f"--myid={module.params['id']}", *([] if module.params["founds"] else ["--join"])]
        module.run_command(["/usr/bin/zkserver", "initialize", *options, config.name], check_rc=True)


def main() -> None:
    options = {
        **DIRECTORY_OPTIONS,
        "id": {"type": "int", "required": True},
        "founds": {"type": "bool", "default": False},
        "timeout": {"type": "int", "required": True},
    }
    module = AnsibleModule(options, supports_check_mode=True)
    if has_data(module):
        module.exit_json(changed=False)
    if not module.check_mode:
        # A server whose files were deleted can still be serving from its memory.
        await_permission_to_stop(module, has_served=False)
        module.run_command(["systemctl", "stop", "zkserver"], check_rc=True)
        # A running server may have copied the data just before it stopped.
        if not has_data(module):
            initialize(module)
    module.exit_json(changed=True)


if __name__ == "__main__":
    main()
