# SPDX-License-Identifier: Apache-2.0
"""The servers' faults in docs/known-faults.md that no other test shows. Each test asserts the faulty result."""
import shutil

import pytest

from harness.bench import ZKSERVER
from harness.tree import put

pytestmark = pytest.mark.long("known faults")


def test_second_restore_into_a_disk_image_repeats_zxids(bench, new_server):
    """The image has been restored before, so the next epoch does not depend on the clock."""
    server = new_server("zkserver")
    (server.data / "myid").write_text("1\n")
    put(server.start(), "/kept")
    backup = shutil.copy(bench.run([ZKSERVER, "snapshot", server.config]).stdout.strip(), bench.folder)
    server.close_clients()
    server.stop()
    bench.run([ZKSERVER, "restore", backup, server.config])
    image = shutil.copytree(server.data, bench.path("image"))

    def first_zxid_after_a_restore(*options):
        shutil.rmtree(server.data)
        shutil.copytree(image, server.data)
        bench.run([ZKSERVER, "restore", *options, backup, server.config])
        zxid = server.start().client().create("/new", include_data=True)[1].czxid
        server.close_clients()
        server.stop()
        return zxid

    first = first_zxid_after_a_restore()
    assert first_zxid_after_a_restore() == first
    assert first_zxid_after_a_restore(f"--epoch={(first >> 32) + 1}") > first
