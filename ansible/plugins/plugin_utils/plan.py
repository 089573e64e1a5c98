# SPDX-License-Identifier: Apache-2.0
"""Makes the plan of a run from the inventory, the hosts' states and the secrets, or raises Refusal. The module is pure.

The plan contains no secret.
"""
from __future__ import annotations

import datetime
from dataclasses import dataclass
from typing import Any

from ..module_utils import paths
from ..module_utils.pem import fingerprint
from . import certificates, ensemble, layout, logins, ownership, secret_files
from .changes import Secrets, State, describe_server_unit, format_connection
from .errors import Refusal, join, require
from .next_steps import list_next_steps, list_unfinished_changes
from .packages import choose_packages, list_outdated, warn_of_misfit
from .render import settings_of
from .settings import Host, Shared, list_addresses


@dataclass(frozen=True)
class Survey:
    hosts: list[Host]  # the servers, the publishers and the hosts in the run
    everyone: list[str]  # the names of all hosts in the inventory's groups
    in_run: set[str]  # the hosts that are within --limit and have answered
    states: dict[str, State]  # of the hosts that have answered
    releases: dict[str, list[str]]  # the file names in each directory of packages
    directory: secret_files.Directory

    @property
    def shared(self) -> Shared:
        return self.hosts[0].shared

    def list_anchor_states(self) -> list[State]:
        """Returns the states of the deployed servers and publishers."""
        return [self.states[host.name] for host in self.hosts if host.is_anchor and self.states.get(host.name, {}).get("logins")]

    def require_in_run(self, names: list[str], what: str) -> None:
        missing = [name for name in names if name not in self.in_run]
        require(not missing, f"{what} in the run. Leave out --limit, and check {join(missing)}.")


def make_plan(survey: Survey, secrets: Secrets, now: datetime.datetime) -> dict[str, Any]:
    servers = sorted((host for host in survey.hosts if host.is_server), key=lambda host: int(host.id))
    members = {host.id: host.address for host in servers}
    record = plan_record(survey)
    login_plan = plan_logins(survey, secrets)
    notes = logins.check_templates(secrets.passwords, set(login_plan["admitted_logins"]))
    for host in survey.hosts:
        if host.name in survey.states:
            notes += check_host(survey, host)
    has_formed = secrets.has_formed or any(paths.FORMED in state["files"] for state in survey.states.values())
    turns = ensemble.decide([describe_server(survey, host, members) for host in servers], has_formed) if servers else []
    if any(step == ensemble.FOUND for _, step in turns):
        # A publisher may be the only host that remembers an earlier ensemble.
        survey.require_in_run([host.name for host in survey.hosts if host.is_anchor], "A new ensemble needs all publishers")
    lists = [survey.states[name]["server"]["members"] for name, _ in turns]
    certificate_plan = plan_certificates(survey, secrets, now)
    if not survey.shared.allow_retired:
        check_not_retired(survey, secrets)
    new_names = [f"{login}.password" for login in login_plan["new_passwords"]] + [f"{name}.pem" for name in certificate_plan["requests"]]
    notes += secret_files.check_place(survey.directory, new_names)
    if len({deployment.subtree for deployment in record}) > 1:
        notes.append(f"Several deployments share {survey.directory.path}, so each can change the others' files: {'; '.join(map(str, record))}.")
    if kept := certificate_plan["kept_certificates"]:
        notes.append(f"Run the playbook again. {join(kept)} get their new certificates once all hosts trust the new CA.")
    plan = {
        **login_plan,
        **certificate_plan,
        **plan_tree(survey, secrets, certificate_plan["requests"]),
        "secrets": survey.shared.secrets,
        "members": members,
        "servers": survey.shared.servers or ",".join(f"{address}:{paths.CLIENT_PORT}" for address in members.values()),
        "order": [name for name, _ in turns],
        "steps": dict(turns),
        "is_settled": all(step == ensemble.KEEP for _, step in turns) and all(found == members for found in lists),
        "has_formed": secrets.has_formed,
        "record": "" if ownership.format_record(record) == survey.directory.record else ownership.format_record(record),
        "vault_sample": secret_files.choose_sample(survey.directory),
        "notes": notes,
    }
    steps = list_next_steps(survey.hosts, plan, survey.directory, bool(new_names)) + list_unfinished_changes(secrets, bool(kept))
    return {**plan, "next_steps": steps}


def plan_record(survey: Survey) -> list[ownership.Deployment]:
    """Returns the deployments that the secrets belong to from now on."""
    subtree, path = survey.shared.subtree, f"{survey.directory.path}/{secret_files.RECORD}"
    deployed = [(host, survey.states[host.name]) for host in survey.hosts if survey.states.get(host.name, {}).get("logins")]
    publishers = [state["files"].get(settings_of(host.mounts["publisher"]), {}) for host, state in deployed if "publisher" in host.mounts]
    servers = [state["server"] for host, state in deployed if host.is_server]
    evidence = ownership.Evidence(
        is_mounted=any(settings.get("chroot") == subtree for settings in publishers),
        has_servers=bool(servers),
        has_only_other_subtrees=any(host.mounts for host in survey.hosts) and any(server["has_only_other_subtrees"] for server in servers),
    )
    own = ownership.Deployment(subtree, frozenset(list_addresses(survey.hosts)))
    return ownership.claim(ownership.parse_record(survey.directory.record, path), own, evidence, path)


def check_not_retired(survey: Survey, secrets: Secrets) -> None:
    """An outdated copy of the secrets must not bring back a password or a CA that has been replaced."""
    states = survey.list_anchor_states()
    retiring = {each for state in states for each in state["retiring"]}
    logins.check_not_retired(secrets.passwords, {each for state in states for each in state["logins"]}, retiring)
    if survey.shared.tls:
        trusted = {each for state in states for part in ("server_tls", "client_tls") for each in state[part]["trusted"]}
        certificates.check_not_retired(secrets.authority, trusted, retiring)


def check_directories(host: Host, server: State) -> list[str]:
    """Refuses to start a server on other data than it last had. Returns warnings."""
    if others := server["directories"]["others"]:
        raise Refusal(
            f"{paths.CONFIG} on {host.name} has the dataDir {others[0]} and the dataLogDir {others[1]}, but the inventory has "
            f"{host.data_dir} and {host.log_dir}. The playbook moves no data. Set zkserver_data_dir and zkserver_data_log_dir to "
            'where the data are, or see "Use other disks" in docs/ansible.md.'
        )
    warnings = []
    for directory in server["directories"]["wanted"]:
        path, is_in_use = directory["path"], server["has_data"] and directory["has_files"]
        require(is_in_use or not directory["is_foreign"], f"{path} on {host.name} has other files. Give the server a directory of its own.")
        if directory["missing_disk"]:
            problem = f"/etc/fstab on {host.name} has a disk for {directory['missing_disk']}, which is not mounted"
            require(is_in_use, f"{problem}. Mount it, or remove that line, so that the server does not put {path} on another disk.")
            warnings.append(f"{problem}, so the server's {path} is on another disk. Once that disk is mounted, it hides these data.")
    return warnings


def check_host(survey: Survey, host: Host) -> list[str]:
    """Returns warnings."""
    state = survey.states[host.name]
    server = state["server"]
    warnings = []
    if host.is_server:
        advice = "To use an existing ensemble, set zkfs_servers instead of the group zkservers."
        if host.name in survey.in_run and (state["logins"] or not server["other_server"]):
            warnings += check_directories(host, server)
        # The collection's own zoo.cfg may have been replaced by hand, and a run then puts it back.
        is_ours = state["logins"] and server["has_data"]
        require(is_ours or not server["other_server"], f"{host.name} has {server['other_server']}. {advice}")
        require(
            is_ours or not (server["has_data"] or server["has_standalone_data"]),
            f"{host.name} has data in {host.data_dir} that this deployment has not created. If you do not need the data, stop that "
            f"server and move the directory's contents away. {advice} If you have rebuilt this member by hand, see "
            '"A majority is lost" in docs/ansible.md.',
        )
    if host.name not in survey.in_run:
        return warnings
    require(not state["unresolved"], f"{host.name} cannot resolve {join(state['unresolved'])}. Correct its DNS, or set zkserver_address.")
    for path in map(settings_of, host.mounts.values()):
        require(state["logins"] or path not in state["files"], f"{host.name} already has {path}. Remove that mount, or use another mount point.")
    if host.mounts:
        outdated = list_outdated(choose_packages(host, state, survey.releases[host.packages], "client"), state)
        require(
            host.is_server or not (outdated and state["manager"] == "dnf" and state["units"]["zkserver.service"]["is_active"]),
            f"The RPM would restart the server on {host.name}, which is not in the group zkservers. Stop that server first.",
        )
        warnings += warn_of_misfit(host, state, survey.releases[host.packages])
    return warnings


def describe_server(survey: Survey, host: Host, members: dict[str, str]) -> ensemble.Server:
    seen = None
    if host.name in survey.states:
        state = survey.states[host.name]
        found = {key: state["server"][key] for key in ("has_data", "epoch", "myid", "members", "role", "is_running")}
        is_current = False
        if host.name in survey.in_run:
            packages = choose_packages(host, state, survey.releases[host.packages], "server")
            is_current = describe_server_unit(host, state, members, packages)["is_current"]
        seen = ensemble.Seen(**found, absent=tuple(state["server"]["absent"]), is_current=is_current)
    return ensemble.Server(host.name, host.id, host.address, host.name in survey.in_run, seen)


def plan_logins(survey: Survey, secrets: Secrets) -> dict[str, Any]:
    passwords, directory = secrets.passwords, survey.shared.secrets
    anchors = [host.name for host in survey.hosts if host.is_anchor]
    records = {name: state["logins"] for name, state in survey.states.items() if state["logins"]}
    logins.check_passwords(passwords, records, anchors, directory)
    admitted = [records[name] for name in anchors if name in records]
    if passwords.list_missing() and not admitted:
        require(not records and not secrets.has_formed, f"{directory} lacks the password of {join(passwords.list_missing())}.")
        survey.require_in_run(anchors, f"{directory} has no passwords, and the first run needs all servers and publishers")
    is_changing = logins.is_changing(passwords, records, anchors)
    if is_changing:
        survey.require_in_run(survey.everyone, "A change of a password needs all hosts")
    return {
        "new_passwords": passwords.list_missing(),
        "is_changing_passwords": is_changing,
        "admitted_logins": admitted[0] if admitted else [],
        "host_count": len(survey.everyone),
    }


def plan_certificates(survey: Survey, secrets: Secrets, now: datetime.datetime) -> dict[str, Any]:
    shared, authority = survey.shared, secrets.authority
    plan = {"creates_ca": False, "requests": {}, "kept_certificates": [], "certificate_days": shared.certificate_days}
    if not shared.tls:
        return plan
    certificates.check_authority(authority)
    hosts = [host for host in survey.hosts if host.name in survey.in_run]
    installed = {host.name: survey.states[host.name]["server_tls"] for host in survey.hosts if host.is_server and host.name in survey.states}
    installed = {name: tls for name, tls in installed.items() if tls["authority"]}
    creates_ca = not shared.servers and not authority.certificates
    if creates_ca:
        require(
            authority.old_certificates or not (installed or secrets.has_formed),
            f"{shared.secrets} lacks ca.pem. Restore it, or copy {paths.SERVER_DIRECTORY}/ca.pem from a server to old-ca.pem and change the CA.",
        )
        require(
            not shared.ca_key and not any(host.certificate for host in survey.hosts),
            "zkfs_ca_key and zkfs_certificate need the CA's certificate, in zkfs_ca_certificate or ca.pem.",
        )
        certificates.check_nothing_supplied(authority, secrets.host_pems, shared.secrets)
    needy = [host for host in hosts if creates_ca or certificates.needs_certificate(host, secrets.host_pems[host.name], authority, now)]
    requests = {host.name: certificates.make_request(host) for host in needy}
    kept = plan_change_of_authority(survey, secrets, installed, set(requests), creates_ca)
    return {**plan, "creates_ca": creates_ca, "requests": requests, "kept_certificates": kept}


def plan_change_of_authority(survey: Survey, secrets: Secrets, installed: dict[str, Any], issued: set[str], creates_ca: bool) -> list[str]:
    """Returns the servers that keep their certificates for now, because some host does not yet trust the CA of the new ones.

    `installed` has the TLS state of the deployed servers, and `issued` the hosts that get a new certificate in this run.
    """
    authority = secrets.authority
    trusted = [fingerprint(certificate) for certificate in authority.list_trusted()]
    distrusted = [name for name, tls in installed.items() if tls["authority"] not in trusted]
    require(
        not distrusted,
        f"The certificates on {join(distrusted)} are from a CA that would no longer be trusted. If someone else has changed the CA, get "
        "the current secrets. To change it yourself, keep that CA in old-ca.pem or zkfs_old_ca_certificate until a run has replaced "
        "those certificates.",
    )
    issuers = {}
    for name in installed.keys() & survey.in_run:
        issuers[name] = "" if creates_ca else trusted[0] if name in issued else authority.find_issuer(secrets.host_pems[name])
    moving = [name for name, issuer in issuers.items() if issuer != installed[name]["authority"]]
    if installed and (creates_ca or moving or any(set(tls["trusted"]) != set(trusted) for tls in installed.values())):
        survey.require_in_run(survey.everyone, "A change of the CA needs all hosts")
    stores = [state[part]["trusted"] for state in survey.states.values() for part in ("server_tls", "client_tls") if state["logins"]]
    return sorted(name for name in moving if any(store and issuers[name] not in store for store in stores))


def plan_tree(survey: Survey, secrets: Secrets, requests: dict[str, Any]) -> dict[str, Any]:
    """Chooses the publisher that creates the groups' directories, which may be outside --limit."""
    shared = survey.shared
    publishers = sorted(host.name for host in survey.hosts if "publisher" in host.mounts and host.name in survey.states)
    auth_file = f"{paths.CLIENT_DIRECTORY}/publisher.auth"
    usable = [name for name in publishers if name in survey.in_run] + [name for name in publishers if auth_file in survey.states[name]["files"]]
    publisher = usable[0] if usable else ""
    has_ca = not shared.servers or bool(secrets.authority.list_trusted())
    has_certificate = not shared.servers or publisher in requests or bool(secrets.host_pems.get(publisher))
    groups = [follow.group for host in survey.hosts for follow in host.follows]
    has_writers = any("writer" in host.mounts for host in survey.hosts)
    return {
        "subtree": shared.subtree,
        "top_znodes": layout.list_top_znodes(shared.subtree, has_writers),
        "subtree_znodes": layout.list_subtree_znodes(shared.subtree, groups, has_writers),
        "publisher": publisher,
        "publisher_connection": format_connection("publisher", shared.tls, has_ca, has_certificate),
    }
