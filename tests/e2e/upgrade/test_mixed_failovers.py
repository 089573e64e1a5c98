# SPDX-License-Identifier: Apache-2.0
"""An ensemble that mixes this build with the last release keeps every acknowledged write through many elections."""
import pytest

from harness.bench import ZKSERVER
from harness.releases import released_program


@pytest.mark.parametrize("released_sids", [(3,), (1, 2)], ids=["one", "two"])
def test_twenty_failovers_beside_the_last_release(new_scene, released_sids):
    three = new_scene()
    released = released_program("zkserver")
    for sid in released_sids:
        three.servers[sid - 1].program = released
    three.start()
    assert {server.program for server in three.kill_leaders(20)} == {ZKSERVER, released}
    three.finish()
