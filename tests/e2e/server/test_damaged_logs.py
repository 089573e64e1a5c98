# SPDX-License-Identifier: Apache-2.0
"""Follows the messages about a damaged log literally, and checks that the tools give no wrong answer about one."""
import os
import re
import shutil
import stat
import struct
import subprocess
import zlib

import pytest

from harness import privileges
from harness import rawzk as z
from harness.bench import ZKSERVER
from harness.servers import NEVER_MS

COUNT = 40  # The znode /N is created by the txn with zxid N, from 2 on.
ALL = set(range(2, COUNT + 1))
SKIPPED = r" WARN +store .*log.1 is damaged at offset \d+; no write is lost"
ACL = "system.posix_acl_access"


def create(conn, numbers):
    for number in numbers:
        conn.ok(z.CREATE, z.create_body(f"/{number}", b"value"))


def numbers_in(text):
    return {int(number) for number in re.findall(r'[ "]/(\d+)[,"]', text)}


def tool(bench, *words, status=0):
    done = bench.run([ZKSERVER, *words], check=False)
    assert done.returncode == status, done.stderr
    return done


class Stopped:
    """A killed server with all txns in log.1. If snapshot_zxid is given, there is a snapshot from the middle of that file."""

    def __init__(self, bench, new_server, snapshot_zxid=None, **settings):
        self.bench = bench
        self.server = new_server("zkserver", preAllocSize=64, maxSessionTimeout=NEVER_MS, **settings).start()
        self.files = self.server.data / "version-2"
        self.log = self.files / "log.1"
        conn = self.server.raw()
        create(conn, sorted(ALL))
        self.server.kill9()
        self.mark = (self.files / "ackedZxid").read_bytes()
        (self.files / "ackedZxid").unlink()  # so that the server accepts the loss of txns
        if snapshot_zxid:
            self.take_snapshot(snapshot_zxid)

    def take_snapshot(self, zxid):
        whole = self.log.read_bytes()
        self.log.write_bytes(whole[: self.offset(zxid + 1)])
        tool(self.bench, "snapshot", self.server.config)
        self.log.write_bytes(whole)
        (self.files / "ackedZxid").unlink()

    def offset(self, zxid):
        data, at = self.log.read_bytes(), 16
        for _ in range(zxid - 1):
            at += 13 + int.from_bytes(data[at + 8 : at + 12], "big")
        return at

    def overwrite(self, offset, data):
        with self.log.open("r+b") as file:
            file.seek(offset)
            file.write(data)

    def damage(self, kind, zxid):
        at = self.offset(zxid)
        self.overwrite(*{"value": (at + 50, b"\xff"), "head": (at, bytes(12)), "length": (at + 11, b"\1"),
                         "sign": (at + 8, b"\xff"), "sector": (at, bytes(1024 - at % 512)), "header": (0, b"JUNK"),
                         "mark": (self.offset(zxid + 1) - 1, b"C")}[kind])

    def split(self, zxid):
        """Moves the txns from zxid on into a second log file."""
        whole, at = self.log.read_bytes(), self.offset(zxid)
        (self.files / f"log.{zxid:x}").write_bytes(whole[:16] + whole[at:])
        self.log.write_bytes(whole[:at])

    def refusal(self):
        return tool(self.bench, "start-foreground", self.server.config, status=1).stderr

    def paste(self, pattern, message, shell="sh"):
        """Runs a command of a message in a shell."""
        command = re.search(pattern, message)[1]
        return self.bench.run([shell, "-c", f'PATH="{ZKSERVER.parent}:$PATH"; {command}'])

    def served(self, server=None):
        server = (server or self.server).start()
        return {int(name) for name in server.raw().ok(z.GET_CHILDREN, z.watched("/")) if name.isdigit()}


@pytest.fixture
def stopped(bench, new_server):
    return lambda *args, **settings: Stopped(bench, new_server, *args, **settings)


def chop_as_advised(s):
    said = s.paste("(zkserver txnlog chop .*), and move", s.refusal()).stderr
    s.paste("`(mv .*?)`", said)
    return said


def test_truncated_txns_can_be_read_from_the_copy(bench, stopped):
    bench.expect_log("valid txns follow the damage; truncating the log there")
    s = stopped()
    s.damage("sector", 10)
    assert "is damaged after zxid 0x9" in tool(bench, "last-zxid", s.server.config).stderr
    assert "after zxid 0x9 are left out" in tool(bench, "export", "/", s.server.config).stderr
    assert "valid txns follow" in tool(bench, "txnlog", "dump", s.log).stderr
    assert s.served() == set(range(2, 10))
    assert numbers_in(s.paste("run: (zkserver txnlog dump .*)", s.server.process.log()).stdout) >= set(range(22, COUNT + 1))


def test_advised_repair_of_a_header_loses_nothing(stopped):
    s = stopped()
    s.damage("header", 1)
    s.paste("loses no .*? `(.*?)`", s.refusal())
    assert s.served() == ALL


@pytest.mark.parametrize("is_last_log", [True, False])
@pytest.mark.parametrize("kind", ["value", "head", "length", "sign", "sector", "header", "mark"])
def test_damage_that_a_snapshot_covers_costs_nothing(bench, stopped, kind, is_last_log):
    bench.expect_log(SKIPPED)
    s = stopped(25)
    (s.files / "ackedZxid").write_bytes(s.mark)
    if not is_last_log:
        s.split(30)
    s.damage("value", 25)
    s.damage(kind, 10)
    done = tool(bench, "last-zxid", s.server.config)
    assert (done.stdout, done.stderr) == (f"{COUNT:#x}\n", "")
    done = tool(bench, "export", "/", s.server.config)
    assert numbers_in(done.stdout) == ALL and "left out" not in done.stderr
    assert s.served() == ALL
    assert re.search(SKIPPED, s.server.process.log())


def test_advice_for_later_damage_keeps_the_txns_after_covered_damage(bench, stopped):
    bench.expect_log(SKIPPED)
    s = stopped(20)
    s.damage("value", 30)
    s.damage("value", 10)
    s.paste("(truncate -s .*), and move", s.refusal())
    assert s.served() == set(range(2, 30))


@pytest.mark.parametrize(("kind", "shell"), [("length", "dash"), ("sign", "bash"), ("mark", "dash")])
def test_advised_repair_restores_an_intact_txn(stopped, kind, shell):
    s = stopped()
    intact = s.log.read_bytes()
    s.damage(kind, 10)
    s.paste("loses no .*? `(.*?)`", s.refusal(), shell)
    assert s.log.read_bytes() == intact


@pytest.mark.parametrize("kind", ["length", "sign", "mark", "head"])
def test_copy_of_a_last_record_with_a_damaged_frame_can_be_read(bench, stopped, kind):
    bench.expect_log("truncating the log there")
    s = stopped()
    s.damage(kind, COUNT)
    assert s.served() == ALL - {COUNT}
    assert numbers_in(s.paste("run: (zkserver txnlog dump .*)", s.server.process.log()).stdout) == {COUNT}


def test_dump_prints_adjacent_records_with_damaged_frames(bench, stopped):
    s = stopped()
    for kind, zxid in [("head", COUNT), ("mark", 20), ("length", 20), ("head", 13), ("mark", 12), ("sign", 11), ("length", 10)]:
        s.damage(kind, zxid)
    said = tool(bench, "txnlog", "dump", "--skip-damage", s.log).stdout
    assert numbers_in(said) == ALL
    assert numbers_in("".join(re.findall("CRC ERROR.*", said))) == {13, COUNT}


@pytest.mark.parametrize(("zxid", "zeroed"), [(20, 6), (20, 12), (COUNT, 6)])
def test_dump_prints_a_txn_whose_head_is_at_the_end_of_the_damage(bench, stopped, zxid, zeroed):
    s = stopped()
    start, end = s.offset(zxid - 2), s.offset(zxid) + zeroed
    s.overwrite(start, bytes(end - start))
    assert numbers_in(tool(bench, "txnlog", "dump", "--skip-damage", s.log).stdout) == ALL - {zxid - 2, zxid - 1}


def test_dump_prints_the_last_two_records_with_bad_checksums(bench, stopped):
    s = stopped()
    for zxid in COUNT - 1, COUNT:
        s.overwrite(s.offset(zxid), b"\1")
    assert numbers_in(tool(bench, "txnlog", "dump", "--skip-damage", s.log).stdout) == ALL


@pytest.mark.parametrize("kind", ["value", "length", "mark"])
def test_records_inside_a_value_are_not_taken_for_txns(bench, stopped, kind):
    s = stopped()
    foreign = s.log.read_bytes()[s.offset(15) : s.offset(18)]
    shutil.rmtree(s.files)
    conn = s.server.start().raw()
    for number in sorted(ALL):
        conn.ok(z.CREATE, z.create_body(f"/{number}", foreign if number == 10 else b"value"))
    s.server.kill9()
    s.damage(kind, 10)
    said = tool(bench, "txnlog", "dump", "--skip-damage", s.log).stdout
    zxids = [int(zxid, 16) for zxid in re.findall(r"zxid 0x(\w+) create /", said)]
    assert zxids == sorted(zxids) and set(zxids) == ALL


def test_refusal_counts_the_txns_that_a_chop_gives_up(stopped):
    s = stopped(20)
    s.damage("value", 21)
    assert "would give up 19 valid txns that the snapshot lacks" in s.refusal()
    chop_as_advised(s)
    assert s.served() == set(range(2, 21))


def test_recovery_makes_no_copy_beyond_the_file_size_limit(bench, stopped):
    s = stopped()
    s.damage("sector", 5)
    s.overwrite(s.offset(5), b"\0\0\0\0\1")  # The damage must not look like padding, which may stay in the log.
    done = bench.run(["prlimit", "--fsize=2000", ZKSERVER, "snapshot", s.server.config])
    assert "No copy was kept: File too large" in done.stderr and not list(s.files.glob("damaged*"))


@pytest.mark.parametrize("kind", ["head", "length", "sign"])
def test_chop_works_as_advised_and_gives_up_no_wanted_txn(bench, stopped, kind):
    s = stopped()
    s.damage("value", 10)  # Otherwise the length can be repaired.
    s.damage(kind, 10)
    damaged = s.log.read_bytes()
    assert "pass -z 0x9" in tool(bench, "txnlog", "chop", "-z", "30", s.log, status=1).stderr
    assert s.log.read_bytes() == damaged
    assert numbers_in(s.paste("`(zkserver txnlog dump .*?)`", s.refusal()).stdout) == ALL - {10}
    said = chop_as_advised(s)
    assert numbers_in(s.paste("`(zkserver txnlog dump .*?)`", said).stdout) == ALL - {10}
    assert s.served() == set(range(2, 10))


@pytest.mark.parametrize("kind", ["head", "length", "sign"])
def test_chop_does_not_give_up_a_wanted_txn_inside_the_damage(bench, stopped, kind):
    s = stopped()
    s.damage(kind, 10)
    damaged = s.log.read_bytes()
    assert "pass -z 0x9" in tool(bench, "txnlog", "chop", "-z", "10", s.log, status=1).stderr
    assert s.log.read_bytes() == damaged


def test_chop_beyond_the_end_cuts_at_a_bad_checksum(bench, stopped):
    s = stopped()
    s.damage("value", 10)
    assert "the log ends at the damage" in tool(bench, "txnlog", "chop", "-z", "0x7fffffffffffffff", s.log).stderr
    assert s.served() == set(range(2, 10))


def test_chop_beyond_the_end_cuts_off_trailing_garbage(bench, stopped):
    s = stopped()
    end = s.offset(COUNT + 1)
    s.overwrite(end, b"\xff" * 100)
    assert numbers_in(tool(bench, "txnlog", "dump", "--skip-damage", s.log).stdout) == ALL
    assert "the log ends at the damage" in tool(bench, "txnlog", "chop", "-z", "0x7fffffffffffffff", s.log).stderr
    assert s.log.stat().st_size == end


@pytest.mark.apache
@pytest.mark.apache_ci
def test_apache_starts_on_repaired_files(stopped, new_server):
    s = stopped(20)
    s.damage("value", 30)
    s.damage("mark", 25)
    s.paste("loses no .*? `(.*?)`", s.refusal())
    chop_as_advised(s)
    assert s.served(new_server("apache", "apache", data=s.server.data)) == set(range(2, 30))


def test_last_zxid_needs_the_log_or_a_valid_snapshot(bench, stopped):
    s = stopped()
    snapshot = tool(bench, "snapshot", s.server.config).stdout.strip()
    s.damage("value", 10)
    done = tool(bench, "last-zxid", s.server.config)
    assert (done.stdout, done.stderr) == (f"{COUNT:#x}\n", "")
    os.truncate(snapshot, 100)
    assert tool(bench, "last-zxid", s.server.config, status=1).stdout == ""
    os.truncate(s.log, s.offset(10))
    done = tool(bench, "last-zxid", s.server.config)
    assert done.stdout == "0x9\n" and f"{snapshot} does not count" in done.stderr


def test_last_zxid_warns_of_a_log_that_has_lost_its_end(bench, stopped):
    s = stopped()
    (s.files / "ackedZxid").write_bytes(s.mark)
    os.truncate(s.log, s.offset(10))
    done = tool(bench, "last-zxid", s.server.config)
    assert done.stdout == "0x9\n" and f"has acknowledged zxid {COUNT:#x}" in done.stderr
    (s.files / "ackedZxid").unlink()
    (s.files / "inDoubt").touch()
    assert "may lack acknowledged txns" in tool(bench, "last-zxid", s.server.config).stderr


@pytest.mark.parametrize("kind", ["value", "head", "length"])
def test_last_zxid_warns_of_an_older_log_that_recovery_needs(bench, stopped, kind):
    s = stopped(20)
    s.split(30)
    intact = s.log.read_bytes()

    def warning(*damaged_zxids):
        s.log.write_bytes(intact)
        for zxid in damaged_zxids:
            s.damage(kind, zxid)
        done = tool(bench, "last-zxid", s.server.config)
        assert done.stdout == f"{COUNT:#x}\n"
        return done.stderr

    assert warning() == warning(10) == ""
    assert all("would not reach this zxid" in warning(zxid) for zxid in (21, 29))
    os.truncate(s.files / "snapshot.14", 100)
    assert warning() == ""
    assert "would not reach this zxid" in warning(10)


@pytest.mark.parametrize("kind", ["value", "sector"])
def test_tools_read_the_log_before_a_torn_one_only_if_a_server_would(bench, stopped, kind):
    s = stopped()
    s.split(COUNT)
    os.truncate(s.files / f"log.{COUNT:x}", 50)
    assert tool(bench, "last-zxid", s.server.config).stdout == f"{COUNT - 1:#x}\n"
    torn = (s.files / f"log.{COUNT:x}").read_bytes()
    tool(bench, "snapshot", s.server.config)
    (s.files / f"log.{COUNT:x}").write_bytes(torn)
    s.damage(kind, 10)
    done = tool(bench, "last-zxid", s.server.config)
    assert (done.stdout, done.stderr) == (f"{COUNT - 1:#x}\n", "")
    assert "left out" not in tool(bench, "export", "/", s.server.config).stderr


@pytest.mark.parametrize("digests", ["true", "false"])
def test_export_of_old_data_has_the_writes_before_the_damage(bench, stopped, digests):
    s = stopped(digest__enabled=digests)
    s.damage("value", 30)
    tool(bench, "initialize", "--force", s.server.config)
    done = tool(bench, "export", "/", *s.server.data.glob("version-2.before-*"))
    assert numbers_in(done.stdout) == set(range(2, 30)) and "after zxid 0x1d are left out" in done.stderr


def access(file):
    status = file.stat()
    return status.st_uid, status.st_gid, stat.S_IMODE(status.st_mode), os.getxattr(file, ACL) if ACL in os.listxattr(file) else None


def acl_with_reader(uid):
    """Returns an ACL in the kernel's format, with which only the owner and `uid` can read."""
    entries = [(0x01, 6, 0), (0x02, 4, uid), (0x04, 0, 0), (0x10, 4, 0), (0x20, 0, 0)]
    return struct.pack("<I", 2) + b"".join(struct.pack("<HHI", *entry) for entry in entries)


@pytest.mark.parametrize("restriction", ["mode", "owner", "acl", "default acl"])
def test_copies_are_no_more_readable_than_their_log(bench, stopped, restriction):
    s = stopped()
    if restriction == "mode":
        s.log.chmod(0o600)
    elif restriction == "owner":
        privileges.require(privileges.USERS)
        shutil.chown(s.log, 1, 2)
    elif restriction == "acl":
        os.setxattr(s.log, ACL, acl_with_reader(os.getuid()))
    else:
        os.setxattr(s.files, "system.posix_acl_default", acl_with_reader(os.getuid()))
    expected = access(s.log)
    s.damage("sector", 20)
    tool(bench, "snapshot", s.server.config)
    s.damage("value", 10)
    tool(bench, "txnlog", "chop", "-z", "9", s.log)
    assert [access(file) for file in (s.log, *s.files.glob("damaged-*"))] == [expected] * 2


@pytest.mark.parametrize(("group", "mode"), [(2, 0o644), (1, 0o640)])
def test_chop_gives_a_readable_log_to_the_owner_of_the_directory(bench, stopped, group, mode):
    """The server can read a log that another user has copied into its directory, and must be able to use the result."""
    privileges.require(privileges.USERS)
    s = stopped()
    s.damage("value", 10)
    shutil.chown(s.files, 1, 1)
    shutil.chown(s.log, 2, group)
    s.log.chmod(mode)
    tool(bench, "txnlog", "chop", "-z", "9", s.log)
    assert access(s.log)[:2] == (1, 1)


def test_damaged_epoch_file_is_not_to_be_deleted(bench, new_ensemble):
    member = new_ensemble().servers[0]
    (member.data / "version-2").mkdir()
    (member.data / "version-2/currentEpoch").write_text("junk")
    assert 'Do not delete or edit them, but follow "Damaged files"' in tool(bench, "start-foreground", member.config, status=1).stderr


@pytest.mark.parametrize("offset, garbage", [(60, b"\xaa" * 512), (0, bytes(512)), (9, b"\x30"), (11, b"\x01")],
                         ids=["sector", "zeros", "long length", "short length"])
def test_reading_a_log_with_many_damaged_places_costs_in_proportion(stopped, offset, garbage):
    s = stopped()
    log = bytearray(s.log.read_bytes()[:s.offset(COUNT + 1)])
    places = []
    for zxid in range(COUNT + 1, 8000):
        txn = struct.pack(">qiqqii2si1000si", 1, zxid, zxid, 0, z.SET_DATA, 2, b"/2", 1000, b"v" * 1000, zxid)
        places += [len(log) + offset] * (zxid % 16 == 0)
        log += struct.pack(">qi", zlib.adler32(txn), len(txn)) + txn + b"B"
    for at in places:
        log[at:at + len(garbage)] = garbage
    s.log.write_bytes(log)
    for words in ["start-foreground", s.server.config], ["txnlog", "dump", "--skip-damage", s.log]:
        with subprocess.Popen([ZKSERVER, *words], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
            os.waitid(os.P_PID, process.pid, os.WEXITED | os.WNOWAIT)
            with open(f"/proc/{process.pid}/io") as counters:
                assert len(log) <= int(counters.readline().split()[1]) < 20 * len(log), words[0]
