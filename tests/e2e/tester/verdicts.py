# SPDX-License-Identifier: Apache-2.0
"""The findings that do not fail a run. Each is counted.

An excuse quotes the sentence of the manual that allows a difference, and applies to no more than that sentence does. A known
failure is a fault of the product. Its steps reproduce it, so the entry has to go when the fault is fixed."""
import errno
import os
from typing import Callable, NamedTuple

from .steps import KINDS, Setup


class Excuse(NamedTuple):
    name: str
    page: str
    sentence: str
    applies: Callable

    @property
    def label(self):
        return f"excuse {self.name}"


class KnownFailure(NamedTuple):
    name: str
    applies: Callable
    setup: Setup
    steps: list

    @property
    def label(self):
        return f"known failure {self.name}"


# Its argument is a setup and a name. The run then waits for the store, and compares again.
SCRATCH = Excuse(
    "scratch-file-stored-later",
    "mount/programs.md",
    "| in general | 0.5 s after close, 30 s after creation if still open, at fsync, or when it is locked |",
    lambda case: "scratch=off" not in case[0].options and case[1].endswith(".tmp"),
)


def holds(finding, *kinds):
    return finding.check == "look" and finding.held.step.kind in kinds


def failed_with(finding, error):
    return finding.check in ("step", "look") and not finding.got.succeeded and os.strerror(error) in finding.got.error


def is_displaced_remotely(held):
    return held.displaced_by is not None and held.displaced_by.host != held.step.host


def shows_another_version(finding):
    return finding.got.succeeded and finding.got.output in finding.held.fetched_versions()


def is_refused_mapping(finding, option):
    return finding.step.way == "mmap-shared" and option in finding.setup.options and failed_with(finding, errno.ENODEV)


def was_being_changed(finding):
    """At the open, as dev/mount.md defines it: within 0.3 s of a change, or beside a reader of an earlier version."""
    age_s = finding.held.change_age_s if finding.held else finding.run.change_age_s
    host = (finding.held or finding).step.host
    return age_s < 0.3 or any(held.step.host == host and held is not finding.held for held in finding.run.held)


def is_in_an_older_version(held):
    """A descriptor's offset is at the end of a version that it has read. So it is in the middle of a longer one."""
    versions = [version for version in held.versions if version is not None]
    return held.step.kind == "descriptor" and any(
        len(version) > min(map(len, versions[:at])) and version != versions[-1] for at, version in enumerate(versions) if at
    )


def is_cut_or_padded(finding):
    """The read has returned the start of a version of the file and then only zeros, or has touched a mapping past its end."""
    if not finding.got.succeeded:
        return finding.step.way.startswith("mmap") and "Bus error" in finding.got.error
    versions = [finding.expected.output, *(finding.held.versions if finding.held else [])]
    start = finding.got.output.rstrip("\0")
    return any(version is not None and version.startswith(start) for version in versions)


def reads_cached_pages(finding):
    return "page_cache" in finding.setup.options and finding.step.way in ("sendfile", "splice", "mmap", "mmap-shared")


def reads_pages_of_an_emptied_file(finding):
    is_empty = holds(finding, "descriptor") and finding.expected.succeeded and finding.expected.output == ""
    return is_empty and reads_cached_pages(finding) and shows_another_version(finding)


def reads_pages_beside_an_older_version(finding):
    step = finding.step
    if not reads_cached_pages(finding):
        return False
    if finding.check == "look":
        # The reply to a SETATTR gives the kernel the size of a descriptor that has not read since the change.
        return is_in_an_older_version(finding.held) or (holds(finding, "descriptor") and finding.held.attributes_set > finding.held.fetched)
    same_file = [held for held in finding.run.held if (held.step.host, held.name) == (step.host, step.f)]
    return finding.check == "step" and step.kind == "read" and any(map(is_in_an_older_version, same_file))


def polled_empty(finding, is_cause):
    """Each creation excuses one empty read."""
    return finding.check == "poll" and finding.got == 0 and finding.held.empty_reads <= sum(map(is_cause, finding.held.creations))


def creates_exclusively(step):
    return KINDS[step.kind].has("exclusive")


def loses_its_acl(finding, tag):
    return finding.check == "acl" and finding.name == finding.step.f and KINDS[finding.step.kind].has(tag)


EXCUSES = [
    Excuse(
        "no-shared-mapping-with-direct_io",
        "mount/corner-cases.md",
        "| `-o direct_io` | fail with ENODEV |",
        lambda f: is_refused_mapping(f, "direct_io"),
    ),
    Excuse(
        "no-shared-mapping-during-a-change",
        "mount/corner-cases.md",
        "work for reading while the file is not being changed, and otherwise fail with ENODEV",
        lambda f: is_refused_mapping(f, "page_cache") and was_being_changed(f),
    ),
    Excuse(
        "page_cache-reader-in-an-older-version",
        "mount/corner-cases.md",
        "With `-o page_cache`, they can also return short or padded data after a change to the file, for as long as "
        "any program is still reading the older version",
        lambda f: reads_pages_beside_an_older_version(f) and is_cut_or_padded(f),
    ),
    Excuse(
        "page_cache-pages-of-an-emptied-file",
        "mount/corner-cases.md",
        "`sendfile` can keep returning the earlier version until the program next calls `read`",
        reads_pages_of_an_emptied_file,
    ),
    Excuse(
        "remote-rename-is-a-change-in-place",
        "dev/mount.md",
        "If another host deletes or renames the file, open descriptors read the last version that the mount fetched. If that is "
        "no longer cached, each keeps its own version. Writes fail with ESTALE. A remote rename over the file is a setData, "
        "which readers see as a change in place.",
        lambda f: holds(f, "descriptor", "bind") and is_displaced_remotely(f.held) and shows_another_version(f),
    ),
    Excuse(
        "bind-mount-of-uncached-bytes",
        "mount/corner-cases.md",
        "Reading through the bind mount fails with ESTALE if the daemon had not cached the contents before the file "
        "was replaced or deleted.",
        lambda f: holds(f, "bind") and f.held.displaced_by and not f.held.is_cached and failed_with(f, errno.ESTALE),
    ),
    Excuse(
        "directory-removed-remotely",
        "dev/mount.md",
        "A request for a deleted znode gets ESTALE",
        lambda f: holds(f, "cwd") and is_displaced_remotely(f.held) and failed_with(f, errno.ESTALE),
    ),
    Excuse(
        "path-through-a-directory-removed-remotely",
        "mount/corner-cases.md",
        "While another client is removing a directory, a call on a path below it can fail with ESTALE instead of ENOENT.",
        lambda f: f.check == "poll" and f.got == -errno.ESTALE and f.held.stale_reads <= f.held.lost_parents,
    ),
    Excuse(
        "target-renamed-over-its-link",
        "mount/corner-cases.md",
        "If `link` points to `file`, a system call on `link` can fail with ENOENT while `mv file link` is in progress.",
        lambda f: f.check == "poll" and f.got == -errno.ENOENT and f.held.missing_reads <= f.held.lost_targets,
    ),
    Excuse(
        "exclusive-create-is-empty-first",
        "mount/semantics.md",
        "as for `cp` to a new name, it is empty at first",
        lambda f: polled_empty(f, creates_exclusively),
    ),
    Excuse(
        "new-file-is-empty-on-its-host",
        "mount/semantics.md",
        "A new file is an exception: programs on the writer's own host can read it while it is still being written",
        lambda f: polled_empty(f, lambda step: step.host == f.held.step.host or creates_exclusively(step)),
    ),
    Excuse(
        "copy-of-the-acl",
        "mount/control-files.md",
        "`rsync -aX`, `tar --xattrs` and `cp -a` restore ACLs",
        lambda f: loses_its_acl(f, "copies-acl") and not f.run.hosts.is_protected(f.step.g),
    ),
]

KNOWN_FAILURES = []
