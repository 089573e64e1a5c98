# SPDX-License-Identifier: Apache-2.0
from __future__ import annotations

import os
from typing import Any

from ..plugin_utils import issuer
from ..plugin_utils.controller import ControllerAction, Variables, make_plain
from ..plugin_utils.secret_files import RECORD


class ActionModule(ControllerAction):
    _VALID_ARGS = frozenset({"part"})

    def compute(self, variables: Variables) -> dict[str, Any]:
        part, plan, name = self._task.args["part"], variables["zkfs_plan"], make_plain(variables["inventory_hostname"])
        store, texts = self.open_store(make_plain(plan["secrets"])), {}
        if self._task.check_mode:
            return {"changed": part != "shared" or bool(plan["new_passwords"] or plan["creates_ca"])}
        if part == "certificate":
            authority = store.read_authority(self.read_host(variables, name).shared)
            texts[f"{name}.pem"] = issuer.make_host_pem(name, make_plain(plan["requests"][name]), authority, int(plan["certificate_days"]))
        elif part == "shared":
            texts.update((f"{login}.password", f"{issuer.make_password()}\n") for login in plan["new_passwords"])
            if plan["creates_ca"]:
                texts["ca.key"], texts["ca.pem"] = issuer.make_authority()
        else:
            store.record_formation()
        if texts:
            store.add_secrets(texts, make_plain(plan["vault_sample"]))
        # The directory may be read-only, or may not exist if all secrets are variables. The record is no change to the deployment.
        if part != "certificate" and plan["record"] and os.access(store.directory, os.W_OK):
            store.write(RECORD, plan["record"].encode())
        return {"changed": bool(texts) or part == "formed"}
