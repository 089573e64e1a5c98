# SPDX-License-Identifier: Apache-2.0
from __future__ import annotations

from typing import Any

from ..plugin_utils.controller import ControllerAction, Variables
from ..plugin_utils.settings import check_inventory, list_addresses


class ActionModule(ControllerAction):
    def compute(self, variables: Variables) -> dict[str, Any]:
        hosts = self.read_hosts(variables)
        check_inventory(hosts)
        outside = [host.name for host in hosts if host.name not in variables["ansible_play_hosts_all"]]
        directories = {host.name: {"data_dir": host.data_dir, "log_dir": host.log_dir} for host in hosts if host.is_server}
        return {"addresses": list_addresses(hosts), "subtree": hosts[0].shared.subtree, "directories": directories, "outside": outside}
