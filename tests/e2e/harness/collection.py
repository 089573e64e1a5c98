# SPDX-License-Identifier: Apache-2.0
"""Imports the parts of the Ansible collection that need no Ansible, and builds their input."""
import datetime
import hashlib
import importlib
import sys
import types

import yaml

from .bench import REPO

sys.modules.setdefault("collection", types.ModuleType("collection")).__path__ = [str(REPO / "ansible/plugins")]


def load(package, names):
    return [importlib.import_module(f"collection.{package}.{name}") for name in names.split()]


certificates, changes, ensemble, errors, issuer, layout, logins, ownership, packages, plan, render, secret_files, settings, store = load(
    "plugin_utils", "certificates changes ensemble errors issuer layout logins ownership packages plan render secret_files settings store"
)
disks, paths, pem, server_utils, tree = load("module_utils", "disks paths pem server tree")
Refusal = errors.Refusal

OPTIONS = yaml.safe_load((REPO / "ansible/roles/plan/meta/argument_specs.yml").read_text())["argument_specs"]["main"]["options"]
NATIVE = ["zkfs_1.0_amd64.deb", "zkcli_1.0_amd64.deb", "zkserver_1.0_amd64.deb"]
RELEASE = [*NATIVE, "zkfs-bundled_1.0_amd64.deb", "zkfs-bundled_1.0_arm64.deb", "zkfs-1.0-1.x86_64.rpm"]
SERVERS = ["zk1", "zk2", "zk3"]
GROUP_IDS = {"root": 0, "zkfs": 900, "zkserver": 901}


def list_defaults(options):
    return {key: option.get("default") for key, option in options.items()}


def make_state(**others):
    """Returns what the module host_state finds on a bare Debian 12 host."""
    directory = {"path": paths.DATA_DIRECTORY, "has_files": False, "is_foreign": False, "missing_disk": ""}
    server = {
        "epoch": 0, "has_data": False, "has_standalone_data": False, "myid": "", "members": {}, "role": "", "absent": [], "is_running": False,
        "other_server": "", "directories": {"others": [], "wanted": [directory]}, "has_only_other_subtrees": False,
    }
    return {
        "manager": "apt", "system": "debian 12", "architecture": "amd64", "packages": [], "versions": {}, "files": {}, "units": {},
        "group_ids": GROUP_IDS, "logins": [], "retiring": [], "server": server, "unresolved": [],
        "server_tls": {"trusted": [], "authority": ""}, "client_tls": {"trusted": [], "authority": ""}, **others,
    }


class Site:
    """An inventory with a real directory of secrets. Its hosts are states, to which `deploy` does what the roles would do."""

    def __init__(self, directory, **variables):
        self.directory = directory
        self.variables = {"zkfs_secrets": "secrets", **variables}
        self.groups = {**dict.fromkeys(SERVERS, ["zkservers"]), "ci": ["zkfs_publishers"], "web": ["zkfs_followers"]}
        self.states = {name: make_state() for name in self.groups}
        self.inventory_directories = []
        self.contents = {}  # of the hosts' files, by host and path

    @property
    def secrets(self):
        return self.directory / self.variables["zkfs_secrets"]

    @property
    def store(self):
        return store.Store(str(self.secrets), vault=None)

    def list_hosts(self):
        values = {**list_defaults(OPTIONS), **self.variables}
        values["zkfs_follow"] = [{**list_defaults(OPTIONS["zkfs_follow"]["options"]), **entry} for entry in values["zkfs_follow"]]
        return [settings.make_host(name, groups, str(self.directory), {**values, "zkserver_id": name[2:]}) for name, groups in self.groups.items()]

    def plan(self, outside=()):
        hosts = self.list_hosts()
        settings.check_inventory(hosts)
        states = {name: self.states.setdefault(name, make_state()) for name in self.groups}
        directory = self.store.describe(self.inventory_directories)
        survey = plan.Survey(hosts, list(states), set(states) - set(outside), states, {hosts[0].packages: RELEASE}, directory)
        return plan.make_plan(survey, self.store.read_secrets(hosts), datetime.datetime.now(datetime.timezone.utc))

    def find_changes(self, name, made):
        host = next(host for host in self.list_hosts() if host.name == name)
        state, secrets = self.states[name], self.store.read_secrets([host])
        chosen = packages.choose_packages(host, state, RELEASE, "server" if host.is_server else "client")
        if host.is_server:
            found = changes.find_server_changes(host, state, secrets, made, chosen)
        else:
            found = changes.find_client_changes(host, state, secrets, made, chosen, GROUP_IDS["zkfs"])
        return {**found, **changes.find_record_changes(host, state, secrets, made), "chosen": chosen}

    def create_secrets(self, made):
        texts = {f"{login}.password": issuer.make_password() for login in made["new_passwords"]}
        if made["creates_ca"]:
            texts["ca.key"], texts["ca.pem"] = issuer.make_authority()
        self.store.add_secrets(texts, "")
        authority = self.store.read_authority(self.list_hosts()[0].shared)
        self.store.add_secrets({f"{name}.pem": issuer.make_host_pem(name, request, authority, 365) for name, request in made["requests"].items()}, "")
        if made["record"]:
            self.store.write(secret_files.RECORD, made["record"].encode())

    def put(self, name, path, content, mode="0600", group="root", **others):
        self.contents[name, path] = content
        digest, is_managed = hashlib.sha256(content.encode()).hexdigest(), content.startswith(paths.HEADER)
        self.states[name]["files"][path] = {"digest": digest, "mode": mode, "uid": 0, "gid": GROUP_IDS[group], "is_managed": is_managed, **others}

    def apply(self, name, made, found):
        state = self.states[name]
        state["versions"].update((package.name, package.version) for package in found["chosen"])
        state["packages"] = list(state["versions"])
        for file in found["secret_files"] + found.get("unit_files", []):
            target = next((word for word in file["content"].split() if word.startswith('"--to=')), "")
            self.put(name, **file, target=target, member=paths.member_of(file["content"]))
        for path, content in found.get("mount_files", {}).items():
            self.put(name, path, content, chroot=made["subtree"])
        for unit in found.get("mounts", []) + found.get("followers", []):
            self.put(name, unit["stamp_path"], unit["stamp"])
            state["units"][unit["name"]] = {"is_active": True, "is_enabled": True}
        if name in made["steps"]:
            self.put(name, paths.CONFIG, found["config"])
            self.put(name, paths.stamp_of(changes.SERVER_UNIT), found["stamp"])
            state["server"].update(epoch=1, has_data=True, myid=name[2:], members=made["members"], role="follower", is_running=True)
            state["server"]["directories"]["wanted"][0]["has_files"] = True
            self.store.record_formation()
        if found["lacks_formed"]:
            self.put(name, paths.FORMED, "")
        records = {paths.LOGINS: found["first_logins"], **{record["path"]: record["content"] for record in found["last_records"]}}
        state["logins"] = records[paths.LOGINS].split() or state["logins"]
        state["retiring"] = records[paths.RETIRING].split() if paths.RETIRING in records else state["retiring"]
        part, directory = ("server_tls", paths.SERVER_DIRECTORY) if name in made["steps"] else ("client_tls", paths.CLIENT_DIRECTORY)
        state[part] = {
            "trusted": [pem.fingerprint(each) for each in pem.split_certificates(self.contents.get((name, f"{directory}/ca.pem"), ""))],
            "authority": "".join(self.contents.get((name, f"{directory}/host.pem"), "").split()[2:3]),
        }

    def deploy(self):
        made = self.plan()
        self.create_secrets(made)
        for name in self.groups:
            self.apply(name, made, self.find_changes(name, made))
        return made
