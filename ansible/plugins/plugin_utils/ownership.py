# SPDX-License-Identifier: Apache-2.0
"""Decides whether the secrets belong to the deployment of the inventory. The module is pure.

A record beside the secrets names their deployment by its subtree and its servers. The hosts outrank the record, which can be
missing or outdated: a deployment that already uses the secrets keeps them.
"""
from __future__ import annotations

from dataclasses import dataclass

from .errors import require

HEADER = "# These secrets belong to the deployment with this subtree and these servers. The playbook zkfs.hosts.deploy refuses any other.\n"


@dataclass(frozen=True)
class Deployment:
    subtree: str
    servers: frozenset[str]

    def __str__(self) -> str:
        return f"{self.subtree} {','.join(sorted(self.servers))}"


@dataclass(frozen=True)
class Evidence:
    """What the deployed hosts of the inventory show."""

    is_mounted: bool = False  # a publisher already mounts the subtree
    has_servers: bool = False  # a server has been deployed
    has_only_other_subtrees: bool = False  # hosts are to mount the subtree, but a server has said that it has only other znodes


def parse_record(text: str, path: str) -> list[Deployment]:
    deployments = []
    for number, words in enumerate(map(str.split, text.split("\n")), 1):
        if words and not words[0].startswith("#"):
            require(len(words) == 2 and words[0].startswith("/"), f"{path}:{number}: expected a line like /app zk1,zk2,zk3.")
            deployments.append(Deployment(words[0], frozenset(words[1].split(","))))
    return deployments


def claim(record: list[Deployment], own: Deployment, evidence: Evidence, path: str) -> list[Deployment]:
    """Returns the new record, or raises Refusal. `path` is the record's file."""
    namesakes = [each for each in record if each.subtree == own.subtree]
    # A change of the members always keeps some of them.
    earlier = [each for each in namesakes if each.servers & own.servers]
    is_unclaimed = not record and not evidence.has_only_other_subtrees
    owners = "; ".join(map(str, record)) or "it has another subtree"
    require(
        earlier or is_unclaimed or evidence.is_mounted or (namesakes and evidence.has_servers),
        f"These secrets belong to another deployment ({owners}), whose files their logins can change. Give each environment its own "
        "servers, and its own secrets: set zkfs_secrets to a new directory, or delete these secrets if they are only a copy. Only if "
        f'this is the same deployment, and you have changed its subtree or all its servers, make "{own}" the only line of {path}.',
    )
    return sorted([own, *(each for each in record if each not in earlier)], key=str)


def format_record(record: list[Deployment]) -> str:
    return HEADER + "".join(f"{deployment}\n" for deployment in record)
