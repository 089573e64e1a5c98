# SPDX-License-Identifier: Apache-2.0
"""Chooses a host's packages from the files of a release. The module is pure."""
from __future__ import annotations

import re
from dataclasses import dataclass
from typing import Any, Mapping

from .errors import join, require
from .settings import Host

BUNDLE = "zkfs-bundled"
NATIVE_NAMES = {"zkfs", "zkcli", "zkserver"}
# A release's other Debian packages are built for this system.
NATIVE_SYSTEM = "debian 12"


@dataclass(frozen=True)
class Package:
    name: str
    version: str
    path: str


def uses_bundle(state: Mapping[str, Any], files: list[str]) -> bool:
    """A host with apt keeps the kind of packages that it has. A new host gets the bundle unless the other packages fit it."""
    if state["packages"]:
        return BUNDLE in state["packages"]
    offered = {file.partition("_")[0] for file in files if file.endswith(f"_{state['architecture']}.deb")}
    return BUNDLE in offered and not (state["system"] == NATIVE_SYSTEM and offered & NATIVE_NAMES)


def warn_of_misfit(host: Host, state: Mapping[str, Any], files: list[str]) -> list[str]:
    """The server's package installs on more systems than the mount's, so such a host may have only the first."""
    is_stuck = state["manager"] == "apt" and state["system"] != NATIVE_SYSTEM and state["packages"] and not {BUNDLE, "zkfs"} & set(state["packages"])
    if not (is_stuck and any(file.startswith(f"{BUNDLE}_") for file in files)):
        return []
    return [
        f"{host.name} has the packages for Debian 12, so it also gets their package zkfs, which may not install there. To switch the "
        f"host to {BUNDLE}, remove those packages with apt remove, and run the playbook again."
    ]


def choose_packages(host: Host, state: Mapping[str, Any], files: list[str], part: str) -> list[Package]:
    """Returns the packages for the host's part "server" or "client". `files` are the names in its zkfs_packages."""
    require(state["manager"], f"{host.name} has neither apt nor dnf.")
    architecture = state["architecture"]
    if state["manager"] == "dnf":
        patterns = {"zkfs": f"zkfs-*-1.{architecture}.rpm"}
    else:
        names = [BUNDLE] if uses_bundle(state, files) else ["zkserver" if part == "server" else "zkfs", "zkcli"]
        patterns = {name: f"{name}_*_{architecture}.deb" for name in names}
    packages = []
    for name, pattern in patterns.items():
        expression = re.escape(pattern).replace(r"\*", r"(\d.*)")
        found = {file: match[1] for file in files if (match := re.fullmatch(expression, file))}
        require(found, f"{host.name} needs {pattern}, which is not in {host.packages}. Set zkfs_packages to the directory of a release.")
        require(len(found) == 1, f"{host.packages} must hold only one version, but has {join(list(found))}.")
        packages += [Package(name, version, f"{host.packages}/{file}") for file, version in found.items()]
    require(len({package.version for package in packages}) == 1, f"The packages in {host.packages} have different versions.")
    return packages


def list_outdated(packages: list[Package], state: Mapping[str, Any]) -> list[Package]:
    return [package for package in packages if state["versions"].get(package.name) != package.version]
