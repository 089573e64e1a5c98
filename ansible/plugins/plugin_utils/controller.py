# SPDX-License-Identifier: Apache-2.0
"""Reads the variables and the files on the control machine, for the action plugins."""
from __future__ import annotations

import copy
import functools
import os
from typing import Any, Mapping

from ansible.errors import AnsibleError
from ansible.module_utils.common.arg_spec import ArgumentSpecValidator
from ansible.plugins.action import ActionBase

from .errors import Refusal, require
from .settings import LOGIN_OF_GROUP, Host, make_host
from .store import COLLECTION, Store, find_default
from .vault import RunVault

SPECIFICATION = COLLECTION / "roles/plan/meta/argument_specs.yml"
Variables = Mapping[str, Any]


def make_plain(value: Any) -> Any:
    """Copies a variable. A value from Ansible Vault decrypts itself when it becomes a string."""
    if isinstance(value, Mapping):
        return {str(key): make_plain(item) for key, item in value.items()}
    if isinstance(value, (list, tuple)):
        return [make_plain(item) for item in value]
    return value if value is None or isinstance(value, (int, float)) else "".join(str(value))


def list_members(variables: Variables, *groups: str) -> list[str]:
    return sorted({name for group in groups or LOGIN_OF_GROUP for name in variables["groups"].get(group, [])})


def list_inventory_directories(variables: Variables) -> list[str]:
    """Returns the inventories that were given as directories. Ansible reads every file below them."""
    return [os.path.abspath(source) for source in make_plain(variables["ansible_inventory_sources"]) if os.path.isdir(source)]


def list_release(directory: str) -> list[str]:
    try:
        return os.listdir(directory)
    except OSError as error:
        raise Refusal(f"Cannot read {directory}: {error.strerror}. Set zkfs_packages to the directory of a release.") from None


class ControllerAction(ActionBase):  # type: ignore[misc]
    """An action that does not contact its host, and that fails with the message of a Refusal."""

    _requires_connection = False

    def compute(self, variables: Variables) -> dict[str, Any]:
        raise NotImplementedError

    def run(self, tmp: None = None, task_vars: Variables | None = None) -> dict[str, Any]:
        result = super().run(tmp, task_vars)
        try:
            return {**result, "changed": False, **self.compute(task_vars or {})}
        except Refusal as refusal:
            return {**result, "failed": True, "msg": str(refusal)}
        except OSError as error:
            return {**result, "failed": True, "msg": f"On the control machine: {error}"}

    @functools.cached_property
    def options(self) -> dict[str, Any]:
        """The variables that users set, with their types and defaults."""
        return dict(make_plain(self._loader.load_from_file(str(SPECIFICATION))["argument_specs"]["main"]["options"]))

    def read_given(self, variables: Variables, name: str) -> dict[str, Any]:
        """Returns the variables that the inventory or the command line has set for a host."""
        own, given = variables["hostvars"][name], {}
        for key in self.options.keys() & set(own):
            try:
                given[key] = make_plain(own[key])
            except AnsibleError:
                # Ansible's message could quote a password.
                raise Refusal(f"Ansible cannot expand or decrypt {key} for {name}. All that it uses must be in the inventory.") from None
        return {key: value for key, value in given.items() if value is not None}

    def read_host(self, variables: Variables, name: str) -> Host:
        own = variables["hostvars"][name]
        directory = make_plain(own.get("inventory_dir")) or os.getcwd()
        values = {key: copy.deepcopy(option.get("default")) for key, option in self.options.items()}
        values.update(self.read_given(variables, name))
        if values["zkfs_secrets"] is None:
            values["zkfs_secrets"] = find_default(directory, list_inventory_directories(variables))
        result = ArgumentSpecValidator(self.options).validate(values)
        require(not result.error_messages, f"{name}: {' '.join(result.error_messages)}")
        values = result.validated_parameters
        for key in ("zkfs_packages", "zkfs_secrets"):
            values[key] = os.path.expanduser(values[key])
        return make_host(name, own["group_names"], directory, values)

    def read_hosts(self, variables: Variables) -> list[Host]:
        """Reads the servers, the publishers and the hosts in the run."""
        names = {*list_members(variables, "zkservers", "zkfs_publishers"), *variables["ansible_play_hosts_all"]}
        return [self.read_host(variables, name) for name in sorted(names)]

    def open_store(self, directory: str) -> Store:
        return Store(directory, RunVault(self._loader, self._templar))
