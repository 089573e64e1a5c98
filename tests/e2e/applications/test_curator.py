# SPDX-License-Identifier: Apache-2.0
"""The tests of curator-framework and curator-recipes, with zkserver in place of their embedded server."""
import re
import zipfile

import pytest

from harness.bench import ZKSERVER
from harness.maven import java_command, maven_jars

CLASS_TIMEOUT = 1800
pytestmark = [pytest.mark.curator, pytest.mark.timeout(CLASS_TIMEOUT + 300)]

PACKAGE = "org.apache.curator.framework."
# Curator's own build repeats a failed test twice. Nothing is retried here, so tests with a race are left out.
LEFT_OUT = {
    "imps.TestReconfiguration#testApiPermutations": "disabled by Curator",
    "imps.TestReconfiguration#testNewMembers": "disabled by Curator",
    "recipes.cache.TestPathChildrenCacheInCluster#testMissedDelete": "disabled by Curator",
    "recipes.locks.TestInterProcessSemaphoreMutex#testReentrant": "disabled by Curator",
    "recipes.locks.TestInterProcessSemaphoreMutex#testReentrant2Threads": "disabled by Curator",
    "recipes.locks.TestInterProcessSemaphoreMutex#testReentrantSingleLock": "disabled by Curator",
    "recipes.cache.TestCuratorCache#testGreaterThan64kZNodes": "exceeds its fixed timeout on a busy machine",
    "recipes.cache.TestCuratorCacheConsistency#testConsistencyAfterSimulation": "CuratorCache misses a recreation with the same version",
    "recipes.cache.TestPathChildrenCache#testParentContainerMissing": "starts its client before it listens for the connection",
    "recipes.cache.TestTreeCache#testKilledSession": "the client can close the session itself, on either server",
    "recipes.leader.TestLeaderLatch#testCallbackNotifyLeader": "counts callbacks before its executor has run the last one",
    "recipes.leader.TestLeaderLatch#testNoServerAtStart": "its listener wakes the test before it counts the election",
    "recipes.leader.TestLeaderLatch#testResettingOfLeadershipAfterConcurrentLeadershipChange": "does not wait for its own thread to start",
    "recipes.locks.TestInterProcessSemaphoreCluster#testKilledServerWithEnsembleProvider": "wakes the test before it counts the lease",
    "recipes.queue.TestBoundedDistributedQueue#testMulti": "the queue's bound is approximate, and the test's is exact",
    "recipes.queue.TestDistributedDelayQueue#testSimple": "consumes before all puts have ended; also fails on Apache's server",
    "recipes.shared.TestSharedCount#testMultiClients": "a late CONNECTED event reports an extra count; also fails on Apache's server",
}
LEFT_OUT |= {
    f"imps.TestEnabledSessionExpiredState#test{name}": "its set-up starts the client before it listens for the connection"
    for name in (
        "InjectedWatchedEvent",
        "KillSession",
        "ReconnectWithoutExpiration",
        "ResetCausesLost",
        "SessionExpirationFromTimeout",
        "SessionExpirationFromTimeoutWithRestart",
    )
}
# These classes test only the client.
NO_SERVER = {
    "imps.TestGzipCompressionProvider",
    "imps.TestNeverConnected",
    "state.TestCircuitBreaker",
    "state.TestCircuitBreakingConnectionStateListener",
}
# These are helpers, or abstract.
NO_TESTS = {"imps.TestCleanState", "recipes.cache.TestEventOrdering", "recipes.locks.TestInterProcessMutexBase", "recipes.queue.TestQueueItem"}


def find_classes():
    for jar in maven_jars("curator").split(":"):
        if jar.endswith("-tests.jar"):
            with zipfile.ZipFile(jar) as archive:
                files = "\n".join(archive.namelist()).replace("/", ".")
            yield from re.findall(rf"^{PACKAGE}([\w.]*\bTest\w+)\.class$", files, re.M)


CLASSES = sorted(set(find_classes()) - NO_TESTS)


@pytest.mark.parametrize("name", CLASSES)
def test_class(bench, name):
    left_out = {test.partition("#")[2] for test in LEFT_OUT if test.startswith(f"{name}#")}
    options = ["-ea", f"-Dzkserver={ZKSERVER}", "-Dorg.slf4j.simpleLogger.defaultLogLevel=off"]
    done = bench.run([*java_command(bench, "curator"), *options, "Suite", PACKAGE + name, *left_out], timeout=CLASS_TIMEOUT)
    results = re.findall(r"^RESULT (\w+) (.*)", done.stdout, re.M)
    print(*map(" ".join, results), sep="\n")
    assert results
    assert {result for result in results if result[0] != "SUCCESSFUL"} == {("LEFT_OUT", test) for test in left_out}, done.stderr
    log = bench.path("servers.log")
    assert log.exists() == (name not in NO_SERVER and len(results) > len(left_out))
    # Curator releases each port that it has drawn, so it can draw the same port for two members. The second member then exits with 1.
    refused_ports = log.read_text().count("Address already in use") if log.exists() else 0
    failures = [status for status in re.findall(r"^SERVER EXIT (\d+)", done.stdout, re.M) if status not in ("0", "137")]
    assert set(failures) <= {"1"} and len(failures) <= refused_ports, "a server has crashed"


def test_lists_name_only_classes_that_exist():
    assert {test.partition("#")[0] for test in [*LEFT_OUT, *NO_SERVER]} <= set(CLASSES)
