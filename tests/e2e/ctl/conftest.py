# SPDX-License-Identifier: Apache-2.0
import tempfile
from pathlib import Path

import pytest

from harness.ctl import Ctl


@pytest.fixture
def ctl(bench, new_mount):
    """Asks for new_mount, so that it ends before the mounts."""
    made = Ctl(bench)
    yield made
    made.close()


@pytest.fixture
def near_state_dir(ctl):
    """A directory on the mount of /var/lib/zkfsctl, wherever the test's own directory is."""
    with tempfile.TemporaryDirectory(prefix="zkfs-test.", dir="/var/lib") as path:
        yield Path(path)
        ctl.close()
