# SPDX-License-Identifier: Apache-2.0
"""System calls on a mount or a local directory, and what they return."""
import ctypes
import os
import stat
import struct

import pytest

LIMIT = 1048575 - 20  # less the path's length: what fits a request
LIBC = ctypes.CDLL(None, use_errno=True)


def fails_with(number, call, *args):
    with pytest.raises(OSError) as error:
        call(*args)
    assert error.value.errno == number, os.strerror(error.value.errno)


def rename2(source, target, flags):
    if LIBC.renameat2(-100, os.fsencode(source), -100, os.fsencode(target), flags) != 0:
        raise OSError(ctypes.get_errno(), "renameat2")


def mode(path):
    """As ls shows it."""
    return stat.filemode(os.stat(path).st_mode)


def tree_on_disk(folder):
    """path -> bytes, a link's target, or None of a directory."""

    def content(path):
        return os.readlink(bytes(path)) if path.is_symlink() else None if path.is_dir() else path.read_bytes()

    return {str(path.relative_to(folder)): content(path) for path in folder.rglob("*")}


def metadata_on_disk(folder):
    """path -> mode, owner and group."""
    found = {str(path.relative_to(folder)): path.lstat() for path in folder.rglob("*")}
    return {path: (stat.filemode(s.st_mode), s.st_uid, s.st_gid) for path, s in found.items()}


def pack_named_reader(owning_group):
    """Returns the POSIX ACL of `setfacl -m u:4001:r` on a file that only its owner and perhaps its group can read."""
    entries = (1, 6, -1), (2, 4, 4001), (4, owning_group, -1), (16, 4, -1), (32, 0, -1)
    return struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *entry) for entry in entries)
