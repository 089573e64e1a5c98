# SPDX-License-Identifier: Apache-2.0
"""zkserver history and zkserver export, beside a running server. HISTORY_SEEDS=N runs more random histories."""
import json
import os
import random
import re
import shutil
from datetime import datetime, timezone

import pytest

from harness import rawzk as z
from harness.bench import ZKCLI, ZKSERVER
from harness.ensemble import SESSION_MS
from harness.servers import NEVER_MS
from harness.waiting import wait_for

SEEDS = range(int(os.environ.get("HISTORY_SEEDS", 1)))
TIME = r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z"
LOCAL_ACL = [(31, "ip", "127.0.0.1")]


def tool(bench, config, *args, status=0):
    done = bench.run([ZKSERVER, *args, config], check=False)
    assert done.returncode == status, done.stderr
    return done


def changes(bench, server, *args, status=0):
    lines = tool(bench, server.config, "history", "--json", *args, status=status).stdout
    return [json.loads(line) for line in lines.split("\n")[:-1]]


def write(conn, op, body):
    reply = conn.call(op, body)
    assert reply.err == 0
    return reply.zxid


def files(data, kind):
    """By zxid."""
    return sorted((int(path.suffix[1:], 16), path) for path in (data / "version-2").glob(f"{kind}.*"))


@pytest.fixture
def own(new_server):
    """Starts a server whose sessions outlast the test."""
    return lambda kind="zkserver", **settings: new_server(kind, maxSessionTimeout=NEVER_MS, **settings).start()


@pytest.mark.parametrize("kind", ["zkserver", "apache"])
def test_history_lists_each_change(bench, own, kind):
    server = own(kind)
    conn = server.raw(timeout=NEVER_MS)
    write(conn, z.CREATE, z.create_body("/app", b"a=1\nb=2\nc=3\n"))
    write(conn, z.CREATE, z.create_body("/apple", b"elsewhere"))
    changed = write(conn, z.SET_DATA, z.set_body("/app", b"a=0\nb=2\nc=3\nd=\x1b[2J\n"))
    ops = [(z.CREATE, z.create_body("/app/m", b"1", LOCAL_ACL)), (z.SET_DATA, z.set_body("/app/m", b"\xff\0"))]
    multi = write(conn, z.MULTI, z.multi_body([*ops, (z.DELETE, z.versioned("/app/m"))]))
    conn.call(z.MULTI, z.multi_body([*ops, (z.DELETE, z.versioned("/missing"))]))
    write(conn, z.SET_ACL, z.jstr("/app") + z.jacl(LOCAL_ACL) + z.jint(-1))
    write(conn, z.CREATE, z.create_body('/app/"e"', b"alive", flags=1))
    conn.call(z.CLOSE)
    wait_for("the session's end is applied", lambda: server.zxid() > multi + 3)

    done = tool(bench, server.config, "history", "/app")
    assert re.fullmatch(f"history reaches back to zxid 0x0, {TIME}\n", done.stderr)
    assert re.sub(rf"(?m)^{TIME} 0x\w+ | session=0x\w+", "", done.stdout).splitlines() == [
        *("create /app", "  + a=1", "  + b=2", "  + c=3"),
        *("setData /app", "  - a=1", "  + a=0", "  + d=\\x1b[2J"),
        *("create /app/m", '  acl: ["ip:127.0.0.1:cdrwa"]', "  + 1"),
        *("setData /app/m", "  - 1", "  binary: 2 bytes"),
        *("delete /app/m", "  binary before: 2 bytes"),
        *("setAcl /app", '  acl: ["ip:127.0.0.1:cdrwa"]'),
        *('create /app/"e" detail=ephemeral', "  + alive"),
        *('delete /app/"e" detail=closeSession', "  - alive"),
    ]
    assert changes(bench, server, "/")[-1]["path"] == '/app/"e"'
    assert {change["path"] for change in changes(bench, server, "--no-recursion", "/app")} == {"/app"}
    some = changes(bench, server, f"--since={changed}", f"--until={multi:#x}", "/app")
    assert [int(change["zxid"], 16) for change in some] == [changed, multi, multi, multi]
    assert (some[2]["base64"], some[2]["previous"]) == ("/wA=", {"data": "1"})
    assert "no change of /ap found" in tool(bench, server.config, "history", "/ap").stderr


def test_history_takes_identities_from_the_audit_log(bench, own):
    server = own(audit__enable="true")
    conn = server.raw(timeout=NEVER_MS)
    write(conn, z.CREATE, z.create_body("/a"))
    conn.auth("digest", b"bob\tzxid=0x2:pw")
    write(conn, z.CREATE, z.create_body("/a/e", flags=1))
    zxid = write(conn, z.CLOSE, b"")
    wait_for("the end is audited", lambda: f"znode=/a/e\tresult=success\tzxid={zxid:#x}\n" in server.process.log())
    log = bench.path("copy.txt")
    log.write_text(server.process.log())
    users = [change.get("user") for change in changes(bench, server, f"--audit-log={log}", "/a")]
    assert users == ["127.0.0.1", "bob\\x09zxid=0x2,127.0.0.1", None]
    assert "pass --audit-log" in tool(bench, server.config, "history", "/a").stderr
    assert "cannot read" in tool(bench, server.config, "history", "--audit-log=none", "/a", status=1).stderr
    os.truncate(log, 65 << 20)
    assert "longer than 64 MiB" in tool(bench, server.config, "history", f"--audit-log={log}", "/a", status=1).stderr


def write_versions(bench, server):
    """Five values of /a, each followed by a snapshot. Returns their zxids."""
    conn = server.raw(timeout=NEVER_MS)
    write(conn, z.CREATE, z.create_body("/a"))
    zxids = []
    for number in range(5):
        zxids.append(write(conn, z.SET_DATA, z.set_body("/a", b"v%d" % number)))
        write(conn, z.CREATE, z.create_body(f"/{number}"))
        tool(bench, server.config, "snapshot")
    return zxids


def test_points_outside_the_files_are_refused(bench, own):
    server = own(autopurge__purgeInterval=0)
    zxids = write_versions(bench, server)

    def refusal(*args, status=1):
        done = tool(bench, server.config, "export", *args, status=status)
        assert done.stdout == ""
        return done.stderr

    assert "did not exist at zxid 0x1" in refusal("--at=1", "/a")
    assert "after the end of the log" in refusal("--at=0xffff", "/a")
    assert "in the future" in refusal("--at=2999-01-01", "/a")
    assert "is not a zxid" in refusal("--at=yesterday", "/a", status=2)
    assert "is not a znode path" in refusal("a", status=2)
    assert '"v1"' in tool(bench, server.config, "export", f"--before={zxids[2]}", "/a").stdout
    assert "No space left" in bench.sh(f"! {ZKSERVER} export / {server.config} 2>&1 >/dev/full")

    dict(files(server.data, "log"))[zxids[3]].unlink()
    assert f"has a gap after zxid {zxids[3] - 1:#x}" in refusal(f"--at={zxids[3]}", "/a")
    assert [change["data"] for change in changes(bench, server, "/a", status=1)] == ["", "v0", "v1", "v2", "v4"]
    assert [change["data"] for change in changes(bench, server, f"--since={zxids[4]}", "/a")] == ["v4"]

    tool(bench, server.config, "cleanup", "-n3")
    said = refusal(f"--at={zxids[1]}", "/a")
    assert f"reaches back to zxid {zxids[3] + 1:#x}" in said and "before the start" in said
    for since in ("1d", zxids[3]):
        assert [change["data"] for change in changes(bench, server, f"--since={since}", "/a", status=1)] == ["v4"]
    assert "before the start" in tool(bench, server.config, "history", "--until=1d", "/a", status=1).stderr
    assert len(changes(bench, server, f"--since={zxids[4]}", "/a")) == 1


def test_a_log_file_missing_at_the_end_of_an_epoch(bench, new_ensemble):
    """The zxids do not show that gap."""
    ensemble = new_ensemble(autopurge__purgeInterval=0)
    ensemble.start()
    server = ensemble.leader()
    conn = server.raw(timeout=SESSION_MS)
    created = write(conn, z.CREATE, z.create_body("/a"))
    tool(bench, server.config, "snapshot")
    lost = write(conn, z.SET_DATA, z.set_body("/a", b"lost"))
    write(conn, z.CLOSE, b"")
    ensemble.wait_until_applied()
    server.stop()
    ensemble.leader()
    server.start()
    ensemble.wait_until_serving()
    write(server.raw(timeout=SESSION_MS), z.CREATE, z.create_body("/b"))
    server.stop()
    until = f"--until={changes(bench, server, '/a')[-1]['time']}"
    assert len(changes(bench, server, until, "/a")) == 2

    dict(files(server.data, "log"))[lost].unlink()
    for point in (until, f"--until={lost}"):
        assert f"gap after zxid {created:#x}" in tool(bench, server.config, "history", point, "/a", status=1).stderr
    assert len(changes(bench, server, f"--until={created}", "/a")) == 1


def test_retain_time_keeps_history(bench, own):
    server = own(autopurge__retainTime="1d")
    zxids = write_versions(bench, server)
    assert server.stop() == 0
    tool(bench, server.config, "cleanup", "-n3")
    assert '"v0"' in tool(bench, server.config, "export", f"--at={zxids[0]}", "/a").stdout
    server.settings["autopurge.retainTime"] = "1ms"
    server.write_config()
    tool(bench, server.config, "cleanup", "-n3")
    assert len(files(server.data, "snapshot")) == 3


# ---- random histories ---------------------------------------------------------------------------


def random_op(rng):
    """Many fail, which is logged too. No container or TTL expires, since that would race with the live export."""
    path = "/t" + "".join(rng.choice(["/a", "/a-b"]) for _ in range(rng.randint(1, 3)))
    data = rng.choice([None, b"", rng.randbytes(4), f"é {rng.random()}\n".encode()])
    acl = rng.choice([z.OPEN_ACL, LOCAL_ACL, [*LOCAL_ACL, (rng.randint(1, 31), "world", "anyone")]])
    return rng.choice(
        [
            *[(z.CREATE, z.create_body(path, data, acl))] * 4,
            (z.CREATE, z.create_body("/t/q/n-", data, acl, rng.choice([2, 3]))),
            (z.CREATE, z.create_body(path, data, acl, 1)),
            *[(z.DELETE, z.versioned(path))] * 4,
            *[(z.SET_DATA, z.set_body(path, data))] * 2,
            (z.SET_ACL, z.jstr(path) + z.jacl(acl) + z.jint(-1)),
        ]
    )


def write_randomly(rng, conn, count):
    """Pipelined, so that the tree changes while a snapshot is written. Returns the last zxid."""
    for _ in range(count):
        if rng.random() < 0.3:
            ops = [random_op(rng) for _ in range(rng.randint(1, 3))]
            conn.request(z.MULTI, z.multi_body([op for op in ops if op[0] != z.SET_ACL] or [(z.CHECK, z.versioned("/"))]))
        else:
            conn.request(*random_op(rng))
    return max(conn.answer().zxid for _ in range(count))


def play_history(bench, ensemble, rng):
    """Returns the live export of /t for some zxids, and a member that ran throughout. Each round has another leader."""
    live, stopped = {}, []
    for number in range(3):
        leader = ensemble.leader()
        conn = leader.raw(timeout=SESSION_MS)
        if number == 0:
            # Apache's server writes these before /t, which changes meanwhile.
            ballast = ["/a", *(f"/a/{i}" for i in range(5000 if leader.kind == "apache" else 0))]
            write(conn, z.MULTI, z.multi_body([(z.CREATE, z.create_body(path)) for path in ballast]))
            write(conn, z.CREATE, z.create_body("/t"))
            write(conn, z.CREATE, z.create_body("/t/q"))
        for _ in range(3):
            zxid = write_randomly(rng, conn, 120)
            live[zxid] = bench.run([ZKCLI, "-server", leader.hosts, "export", "/t"]).stdout
        write(conn, z.CLOSE, b"")
        ensemble.wait_until_applied()
        if number < 2:
            leader.stop()
            stopped.append(leader)
            if leader.kind == "apache":  # 3.8 may fail to start from its own fuzzy snapshot: "ACL not available"
                shutil.rmtree(leader.data / "version-2")
            ensemble.leader()
            leader.start()
            ensemble.wait_until_serving()
    return live, next(server for server in ensemble.servers if server not in stopped)


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("kind", ["zkserver", "apache", pytest.param("apache-without-digests", marks=pytest.mark.apache)])
def test_export_at_equals_the_live_export(bench, new_ensemble, kind, seed):
    digests = "false" if "without" in kind else "true"
    ensemble = new_ensemble([kind.split("-")[0]] * 3, snapCount=150, autopurge__purgeInterval=0, digest__enabled=digests)
    ensemble.start()
    rng = random.Random(seed)
    live, server = play_history(bench, ensemble, rng)
    assert len({zxid >> 32 for zxid in live}) >= 3 and len(set(live.values())) == len(live)

    # A member that has received a snapshot lacks the earlier points. No member may be wrong.
    for zxid, expected in live.items():
        runs = [bench.run([ZKSERVER, "export", f"--at={zxid:#x}", "/t", s.config], check=False) for s in ensemble.servers]
        assert {run.stdout for run in runs if run.returncode == 0} == {expected}
        assert all(run.returncode == 0 or (run.returncode == 1 and run.stdout == "") for run in runs)

    # Just after its zxid a snapshot of Apache's has later changes. The log alone gives the reference.
    snapshots = [zxid for zxid, _ in files(server.data, "snapshot")]
    reference = bench.path("reference")
    (reference / "version-2").mkdir(parents=True)
    for _, path in [files(server.data, "snapshot")[0], *files(server.data, "log")]:
        shutil.copy(path, reference / "version-2")
    (reference / "zoo.cfg").write_text(f"dataDir={reference}\nclientPort={server.port}\n")
    first_epoch = [zxid for zxid in snapshots if min(live) - 120 <= zxid < min(live) + 240]
    assert first_epoch
    for zxid in (snapshot + later for snapshot in first_epoch for later in (0, 1, 3)):
        at = f"--at={zxid:#x}"
        assert tool(bench, server.config, "export", at, "/t").stdout == tool(bench, reference / "zoo.cfg", "export", at, "/t").stdout


def test_export_counts_the_znodes_that_lose_their_type(bench, own):
    server = own(extendedTypesEnabled="true")
    conn = server.raw(timeout=NEVER_MS)
    write(conn, z.CREATE_CONTAINER, z.create_body("/a", flags=4))
    write(conn, z.CREATE_TTL, z.create_body("/a/ttl", flags=5) + z.jlong(NEVER_MS))
    write(conn, z.CREATE, z.create_body("/a/plain"))
    assert "2 container or TTL znodes are exported as persistent" in tool(bench, server.config, "export", "/a").stderr


def test_export_of_a_past_point_counts_the_znodes_that_lose_their_version(bench, own):
    server = own()
    zk = server.client()
    zk.create("/a/unchanged", makepath=True)
    zk.create("/a/ephemeral", ephemeral=True)
    zk.set("/a/ephemeral", b"changed")
    zxid = zk.set("/a", b"changed").mzxid
    assert "does not keep the version of 1 changed znode;" in tool(bench, server.config, "export", f"--at={zxid:#x}", "/a").stderr
    assert "version" not in tool(bench, server.config, "export", f"--before={zxid:#x}", "/a").stderr
    assert "version" not in tool(bench, server.config, "export", "/a").stderr


def test_export_at_a_time(bench, own):
    server = own()
    zk = server.client(timeout=NEVER_MS / 1000)
    zk.create("/a", b"old")
    old = zk.exists("/a").mtime
    wait_for("the clock has advanced", lambda: datetime.now().timestamp() * 1000 > old + 1)
    zk.set("/a", b"new")
    at = datetime.fromtimestamp(old / 1000 + 0.0001, timezone.utc).isoformat()
    assert '"old"' in tool(bench, server.config, "export", f"--at={at}", "/a").stdout
    assert '"new"' in tool(bench, server.config, "export", "--at=0s", "/a").stdout
