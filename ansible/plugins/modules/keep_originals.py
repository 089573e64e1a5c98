#!/usr/bin/python
# SPDX-License-Identifier: Apache-2.0
from __future__ import annotations

DOCUMENTATION = """
module: keep_originals
short_description: Copy the host's own files before they are replaced
description: >-
  The module is internal to the playbook zkfs.hosts.deploy. It returns the path of each copy in C(copies), and fails for a directory
  that no follower could replace.
author: The zkfs project
options:
  paths:
    description: The files and directories. Those that do not exist are passed over.
    type: list
    elements: str
    required: true
"""

import os

from ansible.module_utils.basic import AnsibleModule

from ..module_utils.disks import is_occupied
from ..module_utils.paths import ORIGINALS


def main() -> None:
    module = AnsibleModule({"paths": {"type": "list", "elements": "str", "required": True}}, supports_check_mode=True)
    for path in filter(is_occupied, module.params["paths"]):
        module.fail_json(msg=f"{path} is a directory with entries, which a follower cannot replace. Move it away, or choose another `to`.")
    copies = {path: f"{ORIGINALS}/{path.strip('/').replace('/', '-')}" for path in module.params["paths"] if os.path.exists(path)}
    if not module.check_mode:
        for path, copy in copies.items():
            os.makedirs(ORIGINALS, mode=0o700, exist_ok=True)
            partial = f"{ORIGINALS}/.partial"
            for command in (["rm", "-rf", partial], ["cp", "-aHT", path, partial], ["mv", "-T", "--backup=numbered", partial, copy]):
                module.run_command(command, check_rc=True, expand_user_and_vars=False)
    module.exit_json(changed=bool(copies), copies=copies)


if __name__ == "__main__":
    main()
