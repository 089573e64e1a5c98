# SPDX-License-Identifier: Apache-2.0
"""A network blip keeps no member out for long, with the manual's settings (ZAB-24)."""
import itertools
import subprocess
import time

import pytest

from harness.ensemble import Writer
from harness.scene import EXPECTED_LOG
from harness.switch import Weather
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


def use_cubic(network, names):
    """Most hosts have this congestion control, and how TCP recovers from a blip depends on it."""
    for name in names:
        ip = [*network[name].prefix, "ip", "-4", "route"]
        route = subprocess.check_output(ip, text=True).split()[:3]  # SUBNET dev DEVICE
        subprocess.run([*ip, "change", *route, "congctl", "cubic"], check=True)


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
    use_cubic(network, names)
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


@pytest.mark.long("ten blips take a minute")
def test_a_later_blip_breaks_no_link(new_network, new_ensemble, bench):
    """TCP_USER_TIMEOUT can count from an earlier blip. Members that are 150 ms apart wait a blip out, so only a broken link
    makes one of them look for a leader."""
    bench.expect_log(*EXPECTED_LOG)
    names = ["s1", "s2", "s3"]
    network = new_network(names, weather=True)
    use_cubic(network, names)
    calm = {way: Weather(delay_ms=75) for way in itertools.permutations(names, 2)}
    network.set_weather(calm)
    ensemble = new_ensemble(hosts=[network[name] for name in names], **MANUAL).start()
    leader, before = ensemble.leader().host.name, ensemble.elections()
    for number in range(10):
        time.sleep(4 + number / 8)
        network.set_weather({**calm, **{way: Weather(loss=1.0) for way in calm if leader in way}})
        time.sleep(1.9)
        network.set_weather(calm)
    time.sleep(AFTERMATH_S)
    assert ensemble.elections() == before


@pytest.mark.slow
def test_link_to_a_vanished_host_ends_before_sync_limit(new_network, new_ensemble, bench):
    bench.expect_log(*EXPECTED_LOG)
    names = ["s1", "s2", "s3"]
    network = new_network(names)
    ensemble = new_ensemble(hosts=[network[name] for name in names], syncLimit=100_000).start()
    leader, followers = ensemble.leader(), ensemble.followers()
    network.split([leader.host.name], [server.host.name for server in followers])
    wait_for("another member leads", lambda: any(server.srvr().get("Mode") == "leader" for server in followers))
