# SPDX-License-Identifier: Apache-2.0
"""zkcli closes sessions while libzookeeper's threads are busy. The sanitizers check that nothing is leaked."""
import pytest
from harness.bench import ZKCLI


@pytest.mark.threads
def test_close_races_with_session_events(bench, new_server):
    """The server disconnects after each refused request, so a session event is on its way at the close."""
    bench.expect_log("refusing")
    server = new_server("zkserver", **{"enforce.auth.enabled": "true", "enforce.auth.schemes": "digest"}).start()
    for _ in range(100):
        done = bench.run([ZKCLI, "-server", server.hosts, "ls", "/"], check=False)
        assert done.returncode == 1 and "failed to authenticate" in done.stderr
