# SPDX-License-Identifier: Apache-2.0
"""Creates znodes and sets their ACLs through zkcli, for the module znodes."""
from __future__ import annotations

import json
import re
import subprocess
from typing import Any

MISSING = "Node does not exist"
DENIED = "Insufficient permission"
BAD_VERSION = "version No is not valid"
# These lines of zkcli's standard error are advice and log messages.
REMARK = re.compile(r"zkcli: |(<\d>|[-\d:.,TZ+ ]+)(INFO|WARN)|$")
# One session gets this many znodes, so that a single time limit fits trees of any size.
BATCH_SIZE = 1000
SESSION_SECONDS_MAX = 600
# A client can change an ACL between its reading and its writing.
ATTEMPTS_MAX = 5


class TreeError(Exception):
    pass


def quote(word: str) -> str:
    return f"'{word}'" if '"' in word else f'"{word}"'


def can_quote(command: list[str]) -> bool:
    """zkcli has two kinds of quotes, and no escapes."""
    return not any("\n" in word or ('"' in word and "'" in word) for word in command)


def list_entries(result: dict[str, Any]) -> set[str]:
    """Leaves out the entry in which a mount stores a file's mode, because zkcli setAcl keeps that entry by itself."""
    return {"{scheme}:{id}:{perms}".format(**entry) for entry in result["acl"] if "metadata" not in entry}


class Tree:
    def __init__(self, zkcli: list[str], identities: dict[str, list[str]], is_dry_run: bool) -> None:
        self.zkcli = [*zkcli, "-waitforconnection"]
        self.identities = identities
        self.is_dry_run = is_dry_run
        self.changed: list[str] = []
        self.denied: set[str] = set()

    def call(self, arguments: list[str], script: str) -> subprocess.CompletedProcess[str]:
        """Ansible's run_command would write all input before it reads, and so would hang on a full pipe."""
        try:
            return subprocess.run(
                [*self.zkcli, *arguments], input=script, capture_output=True, encoding="utf-8", errors="surrogateescape",
                timeout=SESSION_SECONDS_MAX, check=False,
            )
        except subprocess.TimeoutExpired:
            raise TreeError(f"zkcli has not finished within {SESSION_SECONDS_MAX} seconds. Check that the servers serve.") from None

    def run(self, commands: list[list[str]], tolerated: tuple[str, ...] = ()) -> tuple[dict[str, Any], dict[str, str]]:
        """Returns the results and the tolerated errors, both by path."""
        script = "".join(f"{' '.join(map(quote, command))}\n" for command in commands if can_quote(command))
        sessions = [self.call(["--json"], script)] if script else []
        sessions += [self.call(["--json", *command], "") for command in commands if not can_quote(command)]
        results: dict[str, Any] = {}
        errors: dict[str, str] = {}
        for session in sessions:
            lines = [line for line in session.stderr.split("\n") if not REMARK.match(line)]
            if session.returncode not in (0, 1) or not all(line.startswith(tolerated) for line in lines):
                causes = [line for line in session.stderr.splitlines() if not line.startswith(tolerated)]
                raise TreeError(f"zkcli {commands[0][0]} has failed: {' '.join(causes[:10])}")
            results.update((result["path"], result) for result in map(json.loads, session.stdout.split("\n")[:-1]))
            errors.update((path, cause.strip()) for cause, _, path in (line.partition(": ") for line in lines))
        return results, errors

    def expand(self, acl: dict[str, str]) -> set[str]:
        ids = {**self.identities, "anyone": ["world:anyone"]}
        return {f"{id_}:{permissions}" for login, permissions in acl.items() for id_ in ids[login]}

    def create(self, znode: dict[str, Any]) -> None:
        path, acl = znode["path"], sorted(self.expand(znode["acl"]))
        if not znode["is_directory"]:
            self.run([["create", path, "", ",".join(acl)]])
            return
        # Only an import can create a znode that has an ACL and null data, which a mount shows as a directory.
        lines = [{"format": "zkfs-export", "version": 1}, {"path": "/", "data": None, "acl": acl}, {"end": True}]
        session = self.call(["import", "-missing", path], "".join(f"{json.dumps(line)}\n" for line in lines))
        if session.returncode != 0:
            raise TreeError(f"zkcli cannot create {path}: {session.stderr.strip()}")

    def lay_out(self, znodes: list[dict[str, Any]]) -> None:
        found, errors = self.run([["getAcl", znode["path"]] for znode in znodes], (MISSING, DENIED))
        for znode in znodes:
            path, acl = znode["path"], self.expand(znode["acl"])
            if errors.get(path) == MISSING:
                self.changed.append(path)
                if not self.is_dry_run:
                    self.create(znode)
                continue
            entries = list_entries(found[path]) if path in found else set()
            if znode["existing"] == "own" and not entries & self.expand({"publisher": "cdrwa"}):
                raise TreeError(f"{path} exists, and does not belong to this publisher. Choose another zkfs_subtree.")
            if znode["existing"] == "keep":
                # Only the passwords change, and only in a znode that belongs to this login.
                acl = self.replace_ids(entries) if any(entry.endswith(":cdrwa") for entry in entries & acl) else entries
            if entries != acl:
                self.changed.append(path)
                if not self.is_dry_run:
                    self.run([["setAcl", path, ",".join(sorted(acl))]])

    def delete(self, paths: list[str]) -> None:
        missing = self.run([["stat" if self.is_dry_run else "delete", path] for path in paths], (MISSING,))[1]
        self.changed += [path for path in paths if path not in missing]

    def replace_ids(self, entries: set[str]) -> set[str]:
        replaced = set()
        for entry in entries:
            scheme, user, *_, permissions = entry.split(":")
            replaced |= self.expand({user: permissions}) if scheme == "digest" and user in self.identities else {entry}
        return replaced

    def update_logins(self, subtree: str) -> None:
        """Walks down the tree, which clients keep changing. An export would leave out the ephemeral znodes.

        A znode that this login may not change does not end the walk, or any follower could keep its old password alive.
        """
        pending = [subtree]
        while pending:
            batch = pending[-BATCH_SIZE:]
            del pending[-BATCH_SIZE:]
            lists, errors = self.run([["ls", path] for path in self.update_acls(batch)], (MISSING, DENIED))
            self.denied.update(path for path, cause in errors.items() if cause == DENIED)
            pending += [f"{path}/{child}" for path, result in lists.items() for child in result["children"]]
        if subtree in self.denied:
            raise TreeError(f"The publisher may not change {subtree}, so no password has changed below it.")

    def update_acls(self, paths: list[str]) -> set[str]:
        """Returns the paths that have children."""
        parents = set()
        for _ in range(ATTEMPTS_MAX):
            results, errors = self.run([["getAcl", "-s", path] for path in paths], (MISSING, DENIED))
            parents |= {path for path, result in results.items() if result["stat"]["numChildren"]}
            commands = {}
            for path, result in results.items():
                entries = list_entries(result)
                if (acl := self.replace_ids(entries)) != entries:
                    commands[path] = ["setAcl", "-v", str(result["stat"]["aversion"]), path, ",".join(sorted(acl))]
            if not self.is_dry_run:
                errors.update(self.run(list(commands.values()), (MISSING, DENIED, BAD_VERSION))[1])
            self.changed += [path for path in commands if path not in errors]
            self.denied.update(path for path, cause in errors.items() if cause == DENIED)
            paths = [path for path, cause in errors.items() if cause == BAD_VERSION]
        self.denied.update(paths)
        return parents
