# SPDX-License-Identifier: Apache-2.0
"""Derives the logins from the passwords, and decides whether a run may use them. The module is pure.

A new password is a new identity in ZooKeeper. A login therefore has two passwords while one replaces the other, and a run must
always have a password that the ACLs in the tree admit. The hosts record fingerprints of those passwords.
"""
from __future__ import annotations

import base64
import hashlib
import re
from dataclasses import dataclass, field

from .errors import OUTDATED_COPY, join, require
from .settings import LOGINS

MINIMUM_LENGTH = 16
TEMPLATE = re.compile(r"\{\{\s*[A-Za-z_].*\}\}")


@dataclass(frozen=True)
class Passwords:
    """Both dictionaries lack the logins that have no such password."""

    current: dict[str, str] = field(repr=False)
    old: dict[str, str] = field(repr=False)

    def list_credentials(self, login: str) -> list[str]:
        return sorted({f"{login}:{passwords[login]}" for passwords in (self.current, self.old) if login in passwords})

    def format_auth_file(self, login: str) -> str:
        return "".join(f"digest:{credentials}\n" for credentials in self.list_credentials(login))

    def list_ids(self, login: str) -> list[str]:
        digests = [hashlib.sha1(credentials.encode()).digest() for credentials in self.list_credentials(login)]
        return [f"digest:{login}:{base64.b64encode(digest).decode()}" for digest in digests]

    def list_fingerprints(self, logins: tuple[str, ...] = LOGINS) -> list[str]:
        return sorted(f"{login}:{hashlib.sha256(id_.encode()).hexdigest()[:16]}" for login in logins for id_ in self.list_ids(login))

    def list_retiring(self) -> list[str]:
        """Returns the fingerprints of the passwords that are being replaced."""
        return sorted(set(self.list_fingerprints()) - set(Passwords(self.current, {}).list_fingerprints()))

    def list_missing(self) -> list[str]:
        return [login for login in LOGINS if login not in self.current]


def check_passwords(passwords: Passwords, records: dict[str, list[str]], anchors: list[str], directory: str) -> None:
    """`records` has the fingerprints on each deployed host that has answered, and `directory` is that of the secrets."""
    for login, password in [*passwords.current.items(), *passwords.old.items()]:
        # Local users can see the hashes in a mount's options, and could guess a short password.
        require(
            len(password) >= MINIMUM_LENGTH and password.isprintable() and password == password.strip(),
            f"The password of {login} must be one line of at least {MINIMUM_LENGTH} characters, without spaces at its ends.",
        )
    known = set(passwords.list_fingerprints())
    strangers = [name for name, record in records.items() if not known & set(record)]
    require(
        not strangers,
        f"These hosts were deployed with other secrets: {join(strangers)}. Restore the directory {directory} from your backup, "
        "or set zkfs_secrets or zkfs_passwords.",
    )
    admitted = {fingerprint for name in anchors for fingerprint in records.get(name, [])}
    for login in LOGINS:
        require(
            not admitted or admitted & set(passwords.list_fingerprints((login,))),
            f"The ACLs in the tree do not admit the password of {login}, or that password is missing. If someone else has changed "
            f"it, get the current secrets. To change it yourself, keep the previous password in {login}.old-password or "
            "zkfs_old_passwords until a run has succeeded.",
        )


def check_templates(passwords: Passwords, admitted: set[str]) -> list[str]:
    """Refuses a new password that is the text of a template. Returns a warning for one that is already in use."""
    warnings = []
    for login, password in passwords.current.items():
        if TEMPLATE.search(password):
            problem = f"The password of {login} is a template that Ansible has not expanded, so it is no secret."
            require(admitted & set(Passwords({login: password}, {}).list_fingerprints()), f"{problem} Give it its real value.")
            warnings.append(f"{problem} Change it.")
    return warnings


def check_not_retired(passwords: Passwords, admitted: set[str], retiring: set[str]) -> None:
    """The sets have the fingerprints that the servers and publishers admit, and that they know to be on the way out."""
    for each in passwords.list_retiring():
        require(not admitted or each in admitted, f"The hosts no longer admit the old password of {each.partition(':')[0]}. {OUTDATED_COPY}")
    for login in sorted(passwords.current.keys() - passwords.old.keys()):
        require(not retiring & set(passwords.list_fingerprints((login,))), f"The password of {login} is being replaced by another. {OUTDATED_COPY}")


def is_changing(passwords: Passwords, records: dict[str, list[str]], anchors: list[str]) -> bool:
    """Whether the ACLs in the tree must change."""
    wanted = passwords.list_fingerprints()
    return any(passwords.list_missing() or sorted(records[name]) != wanted for name in anchors if name in records)
