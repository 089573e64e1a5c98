# SPDX-License-Identifier: Apache-2.0
from __future__ import annotations

from typing import Any

from ..plugin_utils.changes import find_client_changes, find_record_changes, find_server_changes
from ..plugin_utils.controller import ControllerAction, Variables, list_release
from ..plugin_utils.errors import require
from ..plugin_utils.packages import choose_packages


class ActionModule(ControllerAction):
    _VALID_ARGS = frozenset({"part", "gid"})

    def compute(self, variables: Variables) -> dict[str, Any]:
        part, state, plan = self._task.args["part"], variables["zkfs_found"]["host"], variables["zkfs_plan"]
        host = self.read_host(variables, variables["inventory_hostname"])
        secrets = self.open_store(host.shared.secrets).read_secrets([host])
        # Only with --check are the new passwords still missing.
        missing = secrets.passwords.list_missing()
        require(self._task.check_mode or not missing, "A password has disappeared during the run.")
        secrets.passwords.current.update(dict.fromkeys(missing, "not yet created"))
        packages = choose_packages(host, state, list_release(host.packages), part)
        if part == "server":
            changes = find_server_changes(host, state, secrets, plan, packages)
        else:
            changes = find_client_changes(host, state, secrets, plan, packages, int(self._task.args["gid"]))
        return {**changes, **find_record_changes(host, state, secrets, plan)}
