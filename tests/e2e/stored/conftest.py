# SPDX-License-Identifier: Apache-2.0
import contextlib

import pytest

from harness.ctl import Ctl
from harness.samples import SETTINGS, Sample


@pytest.fixture
def sample(bench, request):
    return Sample(bench, *request.param)


@pytest.fixture
def server(new_server, sample):
    """Serves the sample's data directory."""
    return new_server("zkserver", data=sample / "data", **SETTINGS).start()


@pytest.fixture
def ctl(bench, new_mount):
    """Asks for new_mount, so that it ends before the mounts."""
    with contextlib.closing(Ctl(bench)) as made:
        yield made
