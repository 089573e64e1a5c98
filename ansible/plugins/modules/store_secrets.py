#!/usr/bin/python
# SPDX-License-Identifier: Apache-2.0

DOCUMENTATION = """
module: store_secrets
short_description: Create what the plan misses in the directory of the secrets
description:
  - The action is internal to the playbook zkfs.hosts.deploy.
  - It reads the variable C(zkfs_plan). Its result contains no secret.
author: The zkfs project
options:
  part:
    description: Whether to create the passwords and the CA, the host's certificate, or the record that the ensemble exists.
    type: str
    choices: [shared, certificate, formed]
    required: true
"""
