# SPDX-License-Identifier: Apache-2.0
import pytest

from harness.ctl import Ctl


@pytest.fixture
def ctl(bench, new_mount):
    """Asks for new_mount, so that it ends before the mounts."""
    made = Ctl(bench)
    yield made
    made.close()
