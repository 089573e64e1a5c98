#!/usr/bin/python
# SPDX-License-Identifier: Apache-2.0

DOCUMENTATION = """
module: check_inventory
short_description: Check the inventory before any host is contacted
description:
  - The action is internal to the playbook zkfs.hosts.deploy.
  - It returns the C(subtree), the servers' C(addresses) and C(directories), and in C(outside) the servers and publishers that are
    outside the run.
author: The zkfs project
"""
