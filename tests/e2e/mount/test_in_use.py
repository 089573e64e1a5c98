# SPDX-License-Identifier: Apache-2.0
"""What is in use survives its replacement, and keeps its identity: see docs/mount/corner-cases.md."""
import contextlib
import ctypes
import mmap
import os

import pytest

pytestmark = [pytest.mark.old_kernel, pytest.mark.parametrize("server_kind", ["zkserver"])]

AT_FDCWD, RENAME_EXCHANGE = -100, 2


@contextlib.contextmanager
def bound(bench, source):
    target = bench.path("bound")
    target.touch()
    bench.run(["mount", "--bind", source, target])
    try:
        yield target
    finally:
        bench.run(["umount", target])


@pytest.mark.settings
@pytest.mark.parametrize("change", ["in place", "rename"])
def test_mapped_program_is_never_changed_by_another_host(mount, zk, change):
    old, new = b"\x7fELF" + b"o" * 20000, b"\x7fELF" + b"n" * 100
    zk.create("/program", old)
    zk.create("/new", new)
    mount.sync()
    watcher = mount.watch(".")
    with open(mount / "program", "rb") as file, mmap.mmap(file.fileno(), 0, mmap.MAP_PRIVATE, mmap.PROT_READ) as mapped:
        os.utime(mount / "program")  # a version that the descriptor does not hold
        mount.sync()
        multi = zk.transaction()
        multi.set_data("/program", new)
        if change == "rename":
            multi.delete("/new")
        multi.commit()
        watcher.wait("program", "MOVED_TO")
        mount.sync()
        assert mount.read("program") == new
        assert file.read() == old and mapped[:] == old
        assert os.fstat(file.fileno()).st_ino != os.stat(mount / "program").st_ino


@pytest.mark.settings
@pytest.mark.parametrize("is_open", [False, True])
@pytest.mark.parametrize("script", ["sed -i s/old/new/ f", "echo new > g; mv g f", "rm f", "mv f f~; echo new > f; rm f~", None])
def test_bound_file_stays_readable(bench, mount, zk, script, is_open):
    zk.create("/f", b"old")
    mount.sync()
    with bound(bench, mount / "f") as path:
        assert path.read_bytes() == b"old"
        with open(path, "rb") if is_open else contextlib.nullcontext():
            if script:
                bench.sh(script, cwd=mount.path)
            else:
                zk.delete("/f")
            mount.sync()
        assert path.stat().st_size == 3
        assert path.read_bytes() == b"old"


def test_bound_file_stays_readable_when_it_gets_a_new_inode(bench, new_mount):
    """With posix the kernel asks for the attributes first, and their ESTALE uses up its one retry."""
    reader, writer = new_mount(options=["posix"]), new_mount("other", options=["posix"])
    bench.sh("umask 027; echo old > f", cwd=writer.path)
    reader.sync()
    with bound(bench, reader / "f") as path:
        assert path.read_bytes() == b"old\n"
        bench.sh("sed -i s/old/new/ f", cwd=writer.path)
        reader.sync()
        assert [bench.sh(f"cat {path}") for _ in range(3)] == ["old\n"] * 3
        assert reader.read("f") == b"new\n"


@pytest.mark.settings
@pytest.mark.parametrize("save", ["sed -i s/green/amber/ live", "mv live live~; echo amber > live; rm live~"])
def test_exchanged_files_keep_distinct_numbers(bench, mount, save):
    live, spare = mount / "live", mount / "spare"
    live.write_text("blue")
    spare.write_text("green")
    number = live.stat().st_ino
    assert ctypes.CDLL(None).renameat2(AT_FDCWD, bytes(live), AT_FDCWD, bytes(spare), RENAME_EXCHANGE) == 0
    bench.sh(save, cwd=mount.path)
    assert spare.stat().st_ino == number != live.stat().st_ino


@pytest.mark.settings
def test_replaced_open_file_and_its_successor_have_distinct_numbers(bench, mount):
    mount.write("f", b"old")
    with open(mount / "f", "rb") as file:
        bench.sh("sed -i s/old/new/ f", cwd=mount.path)
        assert os.fstat(file.fileno()).st_ino != os.stat(mount / "f").st_ino


@pytest.mark.settings
@pytest.mark.parametrize("removal", ["rm -r ../d", "mkdir ../e; rm f; mv -T ../e ../d"])
def test_removed_directory_lists_as_empty(bench, mount, removal):
    assert bench.sh(f"mkdir d; cd d; : > f; {removal}; ls; stat -c %h .", cwd=mount.path) == "0\n"
