# SPDX-License-Identifier: Apache-2.0
"""Decrypts and encrypts files with the Ansible Vault passwords of the run."""
from __future__ import annotations

from pathlib import Path
from typing import Any

from ansible.errors import AnsibleError
from ansible.parsing.vault import parse_vaulttext_envelope
from ansible.plugins.loader import lookup_loader

from .errors import Refusal


class RunVault:
    def __init__(self, loader: Any, templar: Any) -> None:
        self.loader, self.templar = loader, templar

    def decrypt(self, path: str) -> bytes:
        lookup = lookup_loader.get("ansible.builtin.file", loader=self.loader, templar=self.templar)
        try:
            return str(lookup.run([path], {}, rstrip=False)[0]).encode(errors="surrogateescape")
        except AnsibleError:
            raise Refusal(f"Ansible Vault cannot decrypt {path}. Give the run its password, with --ask-vault-pass or --vault-id.") from None

    def encrypt(self, content: bytes, sample: str) -> bytes:
        """Ansible has no public way to the passwords of the run, so a version without this attribute gets a refusal."""
        encrypted = Path(sample).read_bytes()
        try:
            vault = self.loader._vault
            secret = vault.decrypt_and_get_vault_id(encrypted)[2]
            return bytes(vault.encrypt(content, secret, parse_vaulttext_envelope(encrypted)[3]))
        except (AnsibleError, AttributeError):
            raise Refusal(f"The run cannot encrypt new secrets with the Ansible Vault password of {sample}, so it stores none.") from None
