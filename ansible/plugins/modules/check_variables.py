#!/usr/bin/python
# SPDX-License-Identifier: Apache-2.0

DOCUMENTATION = """
module: check_variables
short_description: Refuse a host's variables that the plan would not see
description: The action is internal to the playbook zkfs.hosts.deploy.
author: The zkfs project
"""
