# SPDX-License-Identifier: Apache-2.0
"""Disks are replaced in an ensemble with members of 0.3.0, which takes its epochs from the clock's seconds."""
import shutil

from harness.bench import ZKSERVER
from harness.members import THREE
from harness.releases import zkserver_of
from harness.site import DATA, Site


def test_zxids_ascend_whichever_release_leads(bench):
    old = zkserver_of("7b2e13f2")
    zxids = []
    with Site(bench) as site:
        site[3].program = old
        site.start_with_data()
        for site[1].program, site[2].program in (ZKSERVER, old), (ZKSERVER, old), (old, ZKSERVER), (ZKSERVER, old):
            site.close()
            shutil.rmtree(site[2].data / "version-2")
            zxids.append(site.start_some((1, 2), THREE).create(f"/n{len(zxids)}"))
            assert site.paths(site.launch(3, THREE)) == DATA | {f"/n{n}" for n in range(len(zxids))}
    assert zxids[0] < zxids[1] < 2**53 < zxids[2] < zxids[3]
