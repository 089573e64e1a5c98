#!/usr/bin/python
# SPDX-License-Identifier: Apache-2.0
from __future__ import annotations

DOCUMENTATION = """
module: znodes
short_description: Create znodes and set their ACLs
description: The module is internal to the playbook zkfs.hosts.deploy. It gives zkcli all ACLs on its standard input.
author: The zkfs project
options:
  servers:
    description: The argument of zkcli -server.
    type: str
    required: true
  options:
    description: The argument of zkcli -o.
    type: str
    required: true
  identities:
    description: The ids that each login has, as lists of digest:USER:HASH.
    type: dict
    required: true
  znodes:
    description:
      - The znodes to create if they are missing, with parents before their children.
      - Each has a C(path), an C(acl) with the permissions of each login or of C(anyone), and C(is_directory).
      - An existing znode gets the ACL if C(existing) is C(set), and keeps its permissions if it is C(keep).
        With C(own), the znode gets the ACL only if its present ACL names the publisher, and the module fails otherwise.
    type: list
    elements: dict
    default: []
  deleted:
    description: The paths of childless znodes to delete if they exist.
    type: list
    elements: str
    default: []
  subtree:
    description: >-
      A subtree in which every ACL entry of a login is replaced by entries for all ids of that login. The module passes over the
      znodes that it may not change, and returns their number in C(denied_count) and the first of them in C(first_denied).
    type: str
"""

from ansible.module_utils.basic import AnsibleModule

from ..module_utils.tree import Tree, TreeError


def main() -> None:
    options = {
        "servers": {"type": "str", "required": True},
        "options": {"type": "str", "required": True},
        "identities": {"type": "dict", "required": True, "no_log": True},
        "znodes": {"type": "list", "elements": "dict", "default": []},
        "deleted": {"type": "list", "elements": "str", "default": []},
        "subtree": {"type": "str"},
    }
    module = AnsibleModule(options, supports_check_mode=True)
    zkcli = ["/usr/bin/zkcli", "-server", module.params["servers"], "-o", module.params["options"]]
    tree = Tree(zkcli, module.params["identities"], module.check_mode)
    try:
        tree.lay_out(module.params["znodes"])
        tree.delete(module.params["deleted"])
        if module.params["subtree"]:
            tree.update_logins(module.params["subtree"])
    except TreeError as error:
        module.fail_json(msg=str(error))
    module.exit_json(
        changed=bool(tree.changed),
        count=len(tree.changed),
        first_znodes=tree.changed[:20],
        denied_count=len(tree.denied),
        first_denied=sorted(tree.denied)[:20],
    )


if __name__ == "__main__":
    main()
