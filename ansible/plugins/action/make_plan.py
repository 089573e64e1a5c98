# SPDX-License-Identifier: Apache-2.0
from __future__ import annotations

import datetime
from typing import Any

from ansible.utils.display import Display

from ..plugin_utils.controller import ControllerAction, Variables, list_inventory_directories, list_members, list_release
from ..plugin_utils.errors import require
from ..plugin_utils.plan import Survey, make_plan
from ..plugin_utils.settings import check_inventory, warn_of_unknown_variables


class ActionModule(ControllerAction):
    def compute(self, variables: Variables) -> dict[str, Any]:
        require("zkfs_found_outside" in variables, "The hosts have not been read. Run the playbook from its beginning.")
        hosts = self.read_hosts(variables)
        check_inventory(hosts)
        # Ansible drops a host that has failed or is unreachable from ansible_play_hosts. Such a host has no state.
        states = {name: variables["hostvars"][name]["zkfs_found"]["host"] for name in variables["ansible_play_hosts"]}
        in_run = set(states)
        states.update((result["item"], result["host"]) for result in variables["zkfs_found_outside"].get("results", []) if "host" in result)
        releases = {directory: list_release(directory) for directory in {host.packages for host in hosts if host.name in in_run}}
        store = self.open_store(hosts[0].shared.secrets)
        survey = Survey(hosts, list_members(variables), in_run, states, releases, store.describe(list_inventory_directories(variables)))
        plan = make_plan(survey, store.read_secrets(hosts), datetime.datetime.now(datetime.timezone.utc))
        names = {*variables, *(key for host in hosts for key in variables["hostvars"][host.name])}
        plan["notes"] += warn_of_unknown_variables(names - self.options.keys())
        for note in plan["notes"]:
            Display().warning(note)
        return plan
