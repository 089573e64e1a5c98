# SPDX-License-Identifier: Apache-2.0
"""The limit on unread replies is backpressure, also for reads that wait for a write or a sync."""
import pytest

from harness import herd
from harness import rawzk as z
from harness.waiting import wait_for

MB = 1 << 20


@pytest.fixture
def server(new_server):
    herd.allow_many_descriptors()
    return new_server("zkserver", **herd.SETTINGS).start()


@pytest.mark.no_sanitizer("sanitizers keep freed memory resident")
def test_a_herd_stays_within_the_limit_and_connected(server):
    other = server.raw()
    with herd.Herd(server, 700) as readers:
        readers.ask()
        wait_for("the limit is reached", lambda: herd.peak_bytes(server) > 450 * MB)
        other.ok(z.CREATE, z.create_body("/small", b"x"))
        assert other.ok(z.GET_DATA, z.watched("/small"))[0] == b"x"
        assert other.ping().err == 0
        assert readers.read() == 0
    assert herd.peak_bytes(server) < 580 * MB


def test_a_pipelining_client_gets_more_than_its_limit(server):
    with herd.Herd(server, 1) as reader:
        reader.ask(reads=150)
        server.raw().ok(z.CREATE, z.create_body("/after"))
        assert reader.read() == 0
