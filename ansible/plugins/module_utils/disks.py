# SPDX-License-Identifier: Apache-2.0
"""Reads where the server on this host keeps its data, whether the disks for those data are mounted, and what a follower would replace."""
from __future__ import annotations

import os
import pwd
import re
from typing import Any

from .paths import CONFIG, DATA_DIRECTORY, HEADER
from .server import list_directory, list_zxids, read_text


def parse_directories(config: str) -> list[str]:
    """Returns the data directory and the log directory of a zoo.cfg, or an empty list if it names none."""
    found = dict(re.findall(r"^[ \t]*(data(?:Log)?Dir)[ \t]*[=: \t][ \t]*(\S.*?)\s*$", config, re.MULTILINE))
    return [found["dataDir"], found.get("dataLogDir", found["dataDir"])] if "dataDir" in found else []


def parse_mount_points(table: str) -> set[str]:
    """The table has the format of fstab."""
    points = re.findall(r"^[ \t]*[^#\s]\S*[ \t]+(/\S*)", table, re.MULTILINE)
    return {os.path.normpath(re.sub(r"\\([0-7]{3})", lambda code: chr(int(code[1], 8)), point)) for point in points}


def find_missing_disk(directory: str, fstab: str, mounts: str) -> str:
    """Returns the mount point of an entry of fstab that would hold the directory's database, but is not mounted."""
    database = os.path.realpath(f"{directory}/version-2")
    wanted, mounted = {os.path.realpath(point) for point in parse_mount_points(fstab)}, parse_mount_points(mounts)
    innermost = max((point for point in wanted | mounted if f"{database}/".startswith(f"{point}/")), key=len, default="")
    return "" if innermost in mounted else innermost


def is_foreign(directory: str, both: set[str]) -> bool:
    """Whether the directory has files, and does not yet belong to the server. One of the two directories may be inside the other."""
    entries = [f"{directory}/{name}/" for name in list_directory(directory) if name != "lost+found"]
    if all(any(f"{each}/".startswith(entry) for each in both) for entry in entries):
        return False
    try:
        return os.stat(directory).st_uid != pwd.getpwnam("zkserver").pw_uid
    except KeyError:
        return True


def describe_directory(directory: str, both: set[str]) -> dict[str, Any]:
    return {
        "path": directory,
        "has_files": bool(list_zxids(directory)),
        "is_foreign": directory != DATA_DIRECTORY and is_foreign(directory, both),
        "missing_disk": find_missing_disk(directory, read_text("/etc/fstab"), read_text("/proc/self/mounts")),
    }


def read_directories(data_dir: str, log_dir: str) -> dict[str, Any]:
    """`others` has the directories that zoo.cfg names instead of these, unless the file is a package's unused default."""
    config = read_text(CONFIG)
    named = parse_directories(config)
    is_same = [os.path.realpath(each) for each in named] == [os.path.realpath(each) for each in (data_dir, log_dir)]
    is_unused = named == [DATA_DIRECTORY] * 2 and not config.startswith(HEADER) and not any(list_zxids(DATA_DIRECTORY))
    both = {data_dir, log_dir}
    return {"others": [] if is_same or is_unused else named, "wanted": [describe_directory(each, both) for each in sorted(both)]}


def is_occupied(target: str) -> bool:
    """Whether the target of a follower is a directory with entries, other than a copy that zkfsctl has installed."""
    real = os.path.realpath(target)
    return os.path.isdir(real) and not os.path.basename(real).startswith(".zkfsctl-") and bool(list_directory(real))
