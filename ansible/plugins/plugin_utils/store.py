# SPDX-License-Identifier: Apache-2.0
"""Reads and writes the directory of the secrets on the control machine."""
from __future__ import annotations

import codecs
import os
import tempfile
import time
from pathlib import Path
from typing import Any, Mapping, Protocol

from .certificates import Authority
from .changes import Secrets
from .errors import Refusal, require
from .logins import Passwords
from .secret_files import FORMED, HIDDEN_NAME, PLAIN_NAME, RECORD, Directory, choose_name, decode, find_inventory
from .settings import LOGINS, Host, Shared

COLLECTION = Path(__file__).parents[2]
VAULT_HEADER = b"$ANSIBLE_VAULT;"


class Vault(Protocol):
    def decrypt(self, path: str) -> bytes:
        """Returns the clear content of an encrypted file."""

    def encrypt(self, content: bytes, sample: str) -> bytes:
        """Uses the password and the label with which the file `sample` is encrypted."""


def list_files(directory: str) -> list[str]:
    try:
        return sorted(os.listdir(directory))
    except (FileNotFoundError, NotADirectoryError):
        return []
    except OSError as error:
        raise Refusal(f"Cannot read {directory}: {error.strerror}.") from None


def list_hidden_files(parent: str) -> list[str]:
    """A directory of that name may be somebody else's."""
    hidden = os.path.join(parent, HIDDEN_NAME)
    return list_files(hidden) if os.access(hidden, os.R_OK) else []


def find_default(directory: str, inventory_directories: list[str]) -> str:
    """Returns the default of zkfs_secrets for an inventory that is in this directory."""
    plain = os.path.join(directory, PLAIN_NAME)
    return choose_name(list_files(plain), list_hidden_files(directory), bool(find_inventory(plain, inventory_directories)))


def is_encrypted(path: Path) -> bool:
    """The directory may have other people's files, which the run need not be able to read."""
    if not path.is_file() or not os.access(path, os.R_OK):
        return False
    with path.open("rb") as file:
        return file.read(64).removeprefix(codecs.BOM_UTF8).startswith(VAULT_HEADER)


class Store:
    def __init__(self, directory: str, vault: Vault) -> None:
        self.directory = Path(directory)
        self.vault = vault

    def read(self, name: str) -> str:
        """Returns an empty string for a missing file."""
        path = self.directory / name
        try:
            content = path.read_bytes()
        except OSError as error:
            require(isinstance(error, FileNotFoundError) and not path.is_symlink(), f"Cannot read {path}: {error.strerror}.")
            return ""
        require(not content.startswith(codecs.BOM_UTF8 + VAULT_HEADER), f"{path} has a byte order mark, with which Ansible Vault cannot read it.")
        if content.startswith(VAULT_HEADER):
            content = self.vault.decrypt(str(path))
        return decode(content, str(path))

    def read_passwords(self, given: Mapping[str, Any], suffix: str) -> dict[str, str]:
        found = {login: str(given[login]).removeprefix("\ufeff") if login in given else self.read(f"{login}.{suffix}") for login in LOGINS}
        return {login: password.rstrip("\r\n") for login, password in found.items() if password or login in given}

    def read_authority(self, shared: Shared) -> Authority:
        return Authority(
            shared.ca_certificate or self.read("ca.pem"),
            shared.ca_key or self.read("ca.key"),
            shared.old_ca_certificate or self.read("old-ca.pem"),
        )

    def read_secrets(self, hosts: list[Host]) -> Secrets:
        shared = hosts[0].shared
        return Secrets(
            Passwords(self.read_passwords(shared.passwords, "password"), self.read_passwords(shared.old_passwords, "old-password")),
            self.read_authority(shared),
            {host.name: host.certificate or self.read(f"{host.name}.pem") for host in hosts},
            (self.directory / FORMED).exists(),
        )

    def describe(self, inventory_directories: list[str]) -> Directory:
        path, names = str(self.directory), list_files(str(self.directory))
        # Ansible follows symbolic links.
        real_inventories = [os.path.realpath(each) for each in inventory_directories]
        return Directory(
            path=path,
            names=names,
            encrypted=[name for name in names if is_encrypted(self.directory / name)],
            record=self.read(RECORD),
            inventory=find_inventory(path, inventory_directories) or find_inventory(os.path.realpath(path), real_inventories),
            is_in_collection=self.directory.resolve().is_relative_to(COLLECTION.resolve()),
            hidden_names=list_hidden_files(str(self.directory.parent)) if self.directory.name == PLAIN_NAME else [],
        )

    def add_secrets(self, texts: dict[str, str], sample: str) -> None:
        """Keeps a copy of each file that it replaces. With the name of an encrypted `sample`, it encrypts all that it writes."""
        self.directory.mkdir(mode=0o700, parents=True, exist_ok=True)
        self.directory.chmod(0o700)
        # Encrypted files are meant to be committed, and git must not overlook a new one.
        if not sample and not (self.directory / ".gitignore").exists():
            self.write(".gitignore", b"*\n")

        def seal(content: bytes) -> bytes:
            is_clear = not content.startswith(VAULT_HEADER)
            return self.vault.encrypt(content, str(self.directory / sample)) if sample and is_clear else content

        now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
        copies = {f"{name}.{now}.bak": (self.directory / name).read_bytes() for name in texts if (self.directory / name).exists()}
        # Nothing is written unless everything can be encrypted.
        contents = {name: seal(content) for name, content in {**copies, **{name: text.encode() for name, text in texts.items()}}.items()}
        for name, content in contents.items():
            self.write(name, content)

    def record_formation(self) -> None:
        self.directory.mkdir(mode=0o700, parents=True, exist_ok=True)
        self.write(FORMED, b"")

    def write(self, name: str, content: bytes) -> None:
        """The file gets the mode 0600, and is on the disk before any host can depend on it."""
        descriptor, temporary = tempfile.mkstemp(prefix=".", dir=self.directory)
        try:
            with open(descriptor, "wb") as file:
                file.write(content)
                file.flush()
                os.fsync(descriptor)
            os.replace(temporary, self.directory / name)
        finally:
            Path(temporary).unlink(missing_ok=True)
        descriptor = os.open(self.directory, os.O_RDONLY)
        try:
            os.fsync(descriptor)
        finally:
            os.close(descriptor)
