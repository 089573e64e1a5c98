# SPDX-License-Identifier: Apache-2.0
"""Decides where the directory of the secrets is, and whether that place is safe. The module is pure."""
from __future__ import annotations

import os.path
import re
from dataclasses import dataclass, field

from .errors import Refusal, join, require
from .settings import LOGINS

PLAIN_NAME, HIDDEN_NAME = "secrets", ".secrets"
FORMED = "formed"
# Ansible does not take a file with this extension for an inventory.
RECORD = "deployment.txt"
AUTHORITY_NAMES = {"ca.pem", "ca.key", "old-ca.pem"}
OWN_NAMES = {FORMED, RECORD, *AUTHORITY_NAMES, *(f"{login}.{kind}" for login in LOGINS for kind in ("password", "old-password"))}
SKIPPED_BY_ANSIBLE = re.compile(r"\..*|(host|group)_vars|vars_plugins")


@dataclass(frozen=True)
class Directory:
    """What a run has found out about the directory of the secrets, apart from the secrets themselves."""

    path: str
    names: list[str] = field(default_factory=list)
    encrypted: list[str] = field(default_factory=list)  # the files that Ansible Vault has encrypted
    record: str = ""  # the content of the file RECORD
    inventory: str = ""  # the inventory directory through which Ansible reads the files, if any
    is_in_collection: bool = False
    hidden_names: list[str] = field(default_factory=list)  # the files of HIDDEN_NAME, if this is PLAIN_NAME beside it


def decode(content: bytes, path: str) -> str:
    """Reads a file that an editor has saved with a UTF-8 byte order mark or with CRLF as the clean file."""
    require(b"\0" not in content, f"{path} has a NUL byte or is saved as UTF-16. Save it as UTF-8.")
    try:
        return content.decode("utf-8-sig").replace("\r\n", "\n")
    except UnicodeDecodeError:
        raise Refusal(f"{path} is not UTF-8. Save it as UTF-8.") from None


def find_inventory(path: str, inventory_directories: list[str]) -> str:
    """Returns the inventory directory that makes Ansible read the files in `path`, or an empty string."""
    for directory in inventory_directories:
        # The parent directory .. counts as a hidden name.
        parts = [part for part in os.path.relpath(path, directory).split("/") if part != "."]
        if not any(SKIPPED_BY_ANSIBLE.fullmatch(part) for part in parts):
            return directory
    return ""


def choose_name(plain_files: list[str], hidden_files: list[str], is_plain_read: bool) -> str:
    """Returns the default of zkfs_secrets. The lists have the files in the two directories beside the inventory."""
    plain, hidden = OWN_NAMES & set(plain_files), OWN_NAMES & set(hidden_files)
    # When git moves the secrets, it leaves behind the records that it does not track.
    if plain - {FORMED, RECORD} or plain and not hidden - AUTHORITY_NAMES:
        return PLAIN_NAME
    has_certificates = any(name.endswith(".pem") for name in plain_files)
    return HIDDEN_NAME if hidden or is_plain_read and not has_certificates else PLAIN_NAME


def list_private(directory: Directory) -> list[str]:
    """Returns the files that have a password or a key."""
    return [name for name in directory.names if name.endswith(("password", ".key", ".pem", ".bak")) and name not in ("ca.pem", "old-ca.pem")]


def choose_sample(directory: Directory) -> str:
    """Returns the encrypted secret whose Vault password the new secrets get, or an empty string if they stay in clear text."""
    candidates = [name for name in directory.encrypted if name in OWN_NAMES or name in list_private(directory)]
    return min(candidates, key=lambda name: (name not in OWN_NAMES, name.endswith(".bak"), name), default="")


def check_place(directory: Directory, new_names: list[str]) -> list[str]:
    """Refuses secrets in an unsafe place, and returns warnings. `new_names` are the files that the run is about to write."""
    path, private = directory.path, list_private(directory)
    problem = remedy = ""
    if directory.inventory:
        hidden = os.path.join(os.path.dirname(path), HIDDEN_NAME)
        problem = f"Ansible reads the files in {path} as a part of the inventory {directory.inventory}, and shows passwords as host names."
        remedy = f"Move the directory to {hidden}, and remove or correct zkfs_secrets if you have set it. Then change the passwords."
    elif directory.is_in_collection:
        problem = f"{path} is inside the installed collection, so the next installation of the collection deletes it."
        remedy = "Move the directory, and give zkfs_secrets a path that is relative to the inventory."
    require(not problem or not private, f"{problem} {remedy}")
    require(not problem or not new_names, f"{problem} Remove the variable zkfs_secrets, or give it another place.")
    warnings = []
    if OWN_NAMES & set(directory.hidden_names):
        warnings.append(f"The run uses {path}, and ignores the secrets in {HIDDEN_NAME} beside it. Keep only the current directory.")
    if choose_sample(directory) and (clear := [name for name in private if name not in directory.encrypted + new_names]):
        warnings.append(f"Other files in {path} are encrypted, but these are not: {join(clear)}. Use ansible-vault encrypt before you commit them.")
    return warnings
