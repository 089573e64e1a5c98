# SPDX-License-Identifier: Apache-2.0
"""The plan takes every host's variables from hostvars, which lack those of a play. This action refuses what it would ignore."""
from __future__ import annotations

import os
from typing import Any, Mapping

from ansible import context
from ansible.errors import AnsibleError

from ..plugin_utils.controller import ControllerAction, Variables, make_plain
from ..plugin_utils.errors import Refusal, require
from ..plugin_utils.settings import is_used

ADVICE = "Set the variable, and any that it uses, in the inventory or in the group_vars beside the inventory."


class ActionModule(ControllerAction):
    def compute(self, variables: Variables) -> dict[str, Any]:
        name, groups = variables["inventory_hostname"], make_plain(variables["group_names"])
        given = self.read_given(variables, name)
        used = {key: given.get(key, option.get("default")) for key, option in self.options.items() if is_used(key, groups)}
        for key in sorted(used.keys() & set(variables)):
            require(self.expand(variables, key) in (None, used[key]), f"The playbook cannot obey {key} from the vars of an import. {ADVICE}")
        for path in self.list_playbook_files(name, groups):
            for key, value in self.load(path).items():
                require(
                    key in given or key not in used or value in (None, used[key]),
                    f"{path} sets {key}, but Ansible does not show the files beside your playbook to a playbook from a collection. {ADVICE}",
                )
        return {}

    def expand(self, variables: Variables, key: str) -> Any:
        try:
            return make_plain(self._templar.template(variables[key]))
        except AnsibleError:
            # Ansible's message could quote a password.
            raise Refusal(f"Ansible cannot expand or decrypt {key}. {ADVICE}") from None

    def list_playbook_files(self, name: str, groups: list[str]) -> list[str]:
        """Returns the host's files in the group_vars and host_vars beside the playbooks of the command line."""
        directories = {os.path.dirname(os.path.abspath(path)) for path in context.CLIARGS.get("args", ()) if os.path.isfile(path)}
        owners = [("host_vars", name), *(("group_vars", group) for group in ["all", *groups])]
        found = [self._loader.find_vars_files(f"{directory}/{kind}", owner) for directory in sorted(directories) for kind, owner in owners]
        return [os.fsdecode(path) for paths in found for path in paths]

    def load(self, path: str) -> dict[str, Any]:
        """The file may belong to other plays, for which this run has no Vault password."""
        try:
            content = self._loader.load_from_file(path)
            return {key: make_plain(content[key]) for key in self.options if key in content} if isinstance(content, Mapping) else {}
        except AnsibleError:
            return {}
