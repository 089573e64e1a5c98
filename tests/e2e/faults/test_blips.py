# SPDX-License-Identifier: Apache-2.0
"""A network blip keeps no member out for long, with the manual's settings (ZAB-24)."""
import time

import pytest

from harness.ensemble import Writer
from harness.scene import EXPECTED_LOG
from harness.waiting import wait_for

MANUAL = {"tickTime": 2000, "initLimit": 10, "syncLimit": 5}
BLIPS, PARTS = 200, 4
SHORTEST_S, LONGEST_S = 0.2, 0.8
# A member that waits in vain does so for syncLimit, which is ten seconds.
OUTAGE_S = 3
# TCP resends what a blip has dropped, and an election may begin, until about this long after its end.
AFTERMATH_S = 1


def all_serve(ensemble):
    """A replaced leader, and the members that still follow it, are in an older epoch."""
    reports = [server.srvr() for server in ensemble.servers]
    return all("Mode" in r for r in reports) and len({int(r["Zxid"], 16) >> 32 for r in reports}) == 1


def restart(ensemble):
    for server in ensemble.servers:
        server.kill9()
    ensemble.start()


@pytest.mark.long("50 blips take about two minutes")
@pytest.mark.parametrize("part", range(PARTS))
@pytest.mark.parametrize("members", [3, 5])
def test_E16_a_blip_keeps_no_member_out(new_network, new_ensemble, bench, members, part):
    """Half of the parts have a writer, because TCP backs off only on a busy connection."""
    bench.expect_log(*EXPECTED_LOG)
    names = [f"s{sid}" for sid in range(1, members + 1)]
    network = new_network(names)
    ensemble = new_ensemble(("zkserver",) * members, hosts=[network[name] for name in names], **MANUAL).start()
    writer = Writer(ensemble, "", pause=0.03).start() if part % 2 else None
    outages, elections = {}, 0
    try:
        for number in range(part, BLIPS, PARTS):
            seconds = SHORTEST_S + (LONGEST_S - SHORTEST_S) * number / (BLIPS - 1)
            before = ensemble.elections()
            network.blip(ensemble.leader().host.name, seconds)
            healed = time.monotonic()
            time.sleep(AFTERMATH_S)
            wait_for("all members serve", lambda: all_serve(ensemble), pause=0.05)
            outages[seconds] = time.monotonic() - healed
            if ensemble.elections() != before:
                elections += 1
                restart(ensemble)  # Repeated alarms would make the followers more patient.
    finally:
        if writer:
            writer.stop()
    print(f"{elections} blips caused an election, and all members served after at most {max(outages.values()):.2f} s")
    assert {blip: outage for blip, outage in outages.items() if outage > OUTAGE_S} == {}
