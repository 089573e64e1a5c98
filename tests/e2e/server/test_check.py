# SPDX-License-Identifier: Apache-2.0
"""`zkserver check` reports each unsafe setting, and nothing in the set-ups of the guide."""
import ipaddress
import json
import os
import re
import tempfile
from pathlib import Path

import pytest
from cryptography import x509

from harness import privileges
from harness.bench import BIN, REPO, ZKCLI, ZKSERVER
from harness.mounts import Mount
from harness.namespaces import LET_GO_OF_MOUNTS
from harness.pages import read_blocks
from harness.pki import DAY, Identity
from harness.terminal import Terminal

HOSTS = "127.0.0.1 localhost\n10.0.0.1 zk1 zk-0.zk-members\n10.0.0.2 zk2 zk-1.zk-members\n10.0.0.3 zk3 zk-2.zk-members\n"
BLOCKS = read_blocks("docs/server/setup.md")
(GUIDE,) = (text for kind, text in BLOCKS if kind == "ini /etc/zkserver/zoo.cfg")
TWO = GUIDE.replace("server.3=zk3:2888:3888\n", "")
# In a container, the tests' own directories may be on an overlay.
ANY_DISK = "--ignore=temporary-directory"
STRICT = ("--strict", ANY_DISK)
NEVER_REPORTED = ("serves-alone", "loose-membership", "empty-start")
WITHOUT_TLS = "--ignore=cleartext-quorum"


@pytest.fixture
def disk():
    """A data directory of server.1. It is not below /tmp, which may be a tmpfs."""
    with tempfile.TemporaryDirectory(dir="/var/tmp", prefix="zkfs-e2e-") as folder:
        Path(folder, "myid").write_text("1\n")
        yield Path(folder)


@pytest.fixture
def check(bench):
    """check(file, option ...) runs the command with its own /etc/hosts and without DNS, on a host with the address of zk1."""
    privileges.require(privileges.NAMESPACES)

    def run(file, *options, hosts=HOSTS, mount="true", address="10.0.0.1"):
        bench.path("hosts").write_text(hosts)
        bench.path("nsswitch").write_text("hosts: files\n")
        script = f"{LET_GO_OF_MOUNTS} {mount} && mount --bind {bench.path('hosts')} /etc/hosts"
        script += f" && ip link set lo up && ip address add {address}/32 dev lo"
        script += f' && mount --bind {bench.path("nsswitch")} /etc/nsswitch.conf && exec "$@"'
        return bench.run(["unshare", "--mount", "--net", "sh", "-c", script, "sh", ZKSERVER, "check", *options, file], check=False)

    return run


@pytest.fixture
def config(bench, disk):
    def write(text):
        bench.path("zoo.cfg").write_text(text.replace("/var/lib/zkserver", str(disk)))
        return bench.path("zoo.cfg")

    return write


@pytest.fixture
def findings(check):
    """findings(file, option ...) returns the names of the findings."""

    def run(file, *options, **keywords):
        done = check(file, "--json", *options, **keywords)
        found = json.loads(done.stdout)["findings"]
        assert done.returncode == (1 if found else 0), done.stderr
        assert all(finding["text"] and finding["remedy"] for finding in found)
        return [finding["name"] for finding in found]

    return run


def test_set_ups_of_the_guide_have_no_findings(bench, check, config, disk):
    (one_machine,) = (text for _, text in BLOCKS if text.startswith("mkdir ensemble"))
    bench.sh(one_machine, cwd=disk)

    def assert_silent(file):
        done = check(file)
        assert (done.returncode, done.stdout, done.stderr) == (0, f"{file}: no findings\n", "")

    assert_silent(config(GUIDE))
    assert_silent(config((REPO / "debian/zoo.cfg").read_text()))
    assert_silent(disk / "ensemble/zoo2.cfg")


def test_the_charts_defaults_have_no_findings(bench, findings, disk):
    manifest = (REPO / "examples/kubernetes/zkserver.yaml").read_text()
    variables = dict(re.findall(r'\{name: (ZOO_\w+), value: "?([^"}]*)', manifest))
    variables["ZOO_SERVERS"] = " ".join(re.findall(r"server\.\d=\S+", manifest))
    variables.update(ZOO_CONF_DIR=bench.folder, ZOO_DATA_DIR=disk, ZOO_DATA_LOG_DIR=disk, PATH=f"{BIN}:/usr/bin:/bin")
    bench.run([REPO / "containers/zkserver-entrypoint", "zkserver", "version"], env={k: str(v) for k, v in variables.items()})
    assert "server.3=zk-2.zk-members" in bench.path("zoo.cfg").read_text()
    assert findings(bench.path("zoo.cfg")) == []


def test_settings(findings, config, disk):
    as_observer = GUIDE.replace("zk1:2888:3888", "zk1:2888:3888:observer") + "server.4=10.0.0.4:2888:3888\n"
    for text, expected in [
        (GUIDE + "forceSync=no\n", ["volatile"]),
        (as_observer + "forceSync=no\n", []),
        (GUIDE + "skipACL=yes\n", ["acls-off"]),
        (TWO, ["two-voters"]),
        (TWO + "server.3=zk3:2888:3888:observer\n", ["two-voters"]),
        (TWO + "group.1=1:2\nweight.1=2\nweight.2=1\n", []),
        (GUIDE.replace("zk3", "zk33"), ["unresolved-member"]),
        (GUIDE.replace("zk1", "localhost"), ["loopback-name"]),
        (GUIDE.replace("zk1", "0.0.0.0"), []),
    ]:
        assert findings(config(text)) == expected, text


def test_own_name_on_loopback(findings, config):
    debian = "127.0.1.1 zk1\n" + HOSTS.replace(" zk1 ", " ")
    assert findings(config(GUIDE), hosts=debian) == ["loopback-name"]
    assert findings(config(GUIDE + "quorumListenOnAllIPs=true\n"), hosts=debian) == []
    assert findings(config(GUIDE), hosts="127.0.0.1 zk1 zk2 zk3\n") == []
    tunnel_to_zk2 = "127.0.0.1 zk1\n127.0.0.2 zk2\n10.0.0.3 zk3\n"
    assert findings(config(GUIDE), hosts=tunnel_to_zk2) == []


def test_data_in_memory(findings, config, disk):
    (disk / "memory").mkdir()
    mount = f"mount -t tmpfs tmpfs {disk}/memory"
    assert findings(config(f"{GUIDE}dataLogDir={disk}/memory/not/yet\n"), mount=mount) == ["volatile"]
    assert findings(config(f"dataDir={disk}/memory\nclientPort=2181\n"), mount=mount) == ["volatile"]


def test_names_of_former_findings_can_still_be_ignored(findings, config):
    assert findings(config(GUIDE), "--ignore=" + ",".join(NEVER_REPORTED)) == []


@pytest.fixture
def write_certificate(disk):
    """write_certificate(host, ...) writes server.pem and ca.pem, and returns the lines for sslQuorum."""
    authority = Identity("authority", is_ca=True, since=-400 * DAY)
    (disk / "ca.pem").write_bytes(authority.pem())

    def write(host, *more, issuer=authority, until=365 * DAY):
        names = x509.SubjectAlternativeName([x509.DNSName(host), *more])
        store = Identity(host, issuer, [names], since=-300 * DAY, until=until).write(disk / "server.pem")
        return f"sslQuorum=true\nssl.quorum.keyStore.location={store}\nssl.quorum.trustStore.location={disk}/ca.pem\n"

    return write


def test_strict_commands_of_the_guide_pass_its_set_ups(findings, config, disk, write_certificate):
    def read_options(page):
        (line,) = re.findall(r"^zkserver check (.*)", (REPO / page).read_text(), re.M)
        assert "--strict" in line
        return [*line.split(), ANY_DISK]

    assert findings(config(GUIDE), *read_options("docs/server/setup.md")) == []
    write_certificate("zk1")
    blocks = read_blocks("docs/server/security.md")
    (disk / "jaas.conf").write_text("".join(text for kind, text in blocks if kind.endswith("/jaas.conf")))
    added = "".join(text for kind, text in blocks if kind == "ini >>/etc/zkserver/zoo.cfg")
    secured = config(GUIDE + added.replace("/etc/zkserver", str(disk)))
    assert findings(secured, *read_options("docs/server/security.md")) == []
    assert findings(secured, *STRICT) == ["cleartext-login"]


def test_mistyped_member_lines(findings, config):
    assert findings(config(GUIDE.replace("server.", "Server."))) == ["mistyped-member"]
    assert findings(config(GUIDE.replace("server.", "#server."))) == []
    sole = GUIDE.replace("server.2", "#server.2").replace("server.3", "#server.3")
    assert findings(config(sole + "Server.2=zk2:2888:3888\n")) == ["mistyped-member"]
    for no_other_voter in "Server.1=zk2:2888:3888", "Server.2=zk1:2888:3888", "Server.2=zk2:2888:3888:observer":
        assert findings(config(f"{sole}{no_other_voter}\n")) == []


def record_epoch(disk, epoch):
    """A member records the epoch 0 when it first starts, and a higher epoch when it first has a leader."""
    (disk / "version-2").mkdir(exist_ok=True)
    (disk / "version-2/acceptedEpoch").write_text(str(epoch))


def test_address_of_another_host(check, findings, config, disk):
    """The server may run in its own network namespace on this host, even while it waits for its first leader."""
    def strict_findings(text, **place):
        return findings(config(text), *STRICT, WITHOUT_TLS, **place)

    record_epoch(disk, 0)
    plain = check(config(GUIDE), address="10.0.0.2")
    assert plain.returncode == 0 and "not checked: foreign-address" in plain.stdout
    assert check(config(GUIDE), address="10.0.0.9").stdout.endswith(": no findings\n")
    assert strict_findings(GUIDE, address="10.0.0.2") == strict_findings(GUIDE, address="10.0.0.9") == ["foreign-address"]
    assert strict_findings(GUIDE + "quorumListenOnAllIPs=true\n", address="10.0.0.2") == []
    assert strict_findings(GUIDE, address="10.0.0.2", mount="echo 1 >/proc/sys/net/ipv4/ip_nonlocal_bind") == []
    assert strict_findings(GUIDE.replace("=zk1:2888:3888", "=zk1:2888:3888|10.0.0.9:2888:3888"), address="10.0.0.9") == []


def test_certificate_of_a_member(findings, config, disk, write_certificate):
    record_epoch(disk, 0)
    assert findings(config(GUIDE + write_certificate("zk2"))) == ["rejected-certificate"]
    assert findings(config(GUIDE + write_certificate("zk1", until=-DAY))) == ["rejected-certificate"]
    assert findings(config(GUIDE + write_certificate("zk1", issuer=None, until=-DAY))) == []
    expiring = config(GUIDE + write_certificate("zk1", until=29 * DAY))
    assert findings(expiring) == []
    assert findings(expiring, *STRICT) == ["expiring-certificate"]


def test_certificate_that_the_other_members_may_accept(check, findings, config, disk, write_certificate):
    """Their files can list this member under another name than its own file does, even before its first start."""
    def is_only_strict(text):
        return findings(config(text)) == [] and findings(config(text), *STRICT) == ["rejected-certificate"]

    assert is_only_strict(GUIDE + write_certificate("zk2")), "the server has not tried to join yet"
    record_epoch(disk, 0)
    for name in "zk1", "zk2":
        private = GUIDE.replace("=zk1:", "=10.0.0.1:") + write_certificate(name)
        assert is_only_strict(private) and "not checked" not in check(config(private)).stdout
    assert is_only_strict(GUIDE.replace("=zk1:", "=localhost:") + "quorumListenOnAllIPs=true\n" + write_certificate("zk2"))
    assert is_only_strict(GUIDE + write_certificate("zk1.example.org"))
    assert "not checked: rejected-certificate" in check(config(GUIDE + write_certificate("zk1.example.org"))).stdout
    assert is_only_strict(GUIDE + write_certificate("zk2", x509.DNSName("zk1.example.org"))), "a shared certificate"
    assert is_only_strict(GUIDE.replace("zk2:2888:3888", "zk2:2889:3889") + write_certificate("zk2")), "a shared host"
    assert findings(config(GUIDE + write_certificate("zk2"))) == ["rejected-certificate"]
    record_epoch(disk, 1)
    assert is_only_strict(GUIDE + write_certificate("zk2"))


def test_expired_certificate_that_the_other_members_may_trust_directly(check, findings, config, disk, write_certificate):
    """A member ignores the dates of a certificate that is in its own trust store, which this host cannot see."""
    file = config(GUIDE + write_certificate("zk1", until=-DAY))
    assert findings(file) == []
    record_epoch(disk, 1)
    plain = check(file)
    assert plain.returncode == 0 and "not checked: rejected-certificate" in plain.stdout and "expired" in plain.stderr
    assert findings(file, *STRICT) == ["rejected-certificate", "expiring-certificate"]


@pytest.mark.parametrize("has_tls", [True, False], ids=["certificate", "address"])
def test_member_of_a_working_ensemble_gets_no_finding(findings, new_ensemble, write_certificate, has_tls):
    """Only its own file calls the member localhost. Without TLS, the check runs where that name has another host's address."""
    lines = write_certificate("other", x509.IPAddress(ipaddress.ip_address("127.0.0.1"))).split() if has_tls else []
    settings = {key.replace(".", "__"): value for key, value in (line.split("=") for line in lines)}
    ensemble = new_ensemble(**settings)
    member = ensemble.servers[0]
    member.settings["server.1"] = member.settings["server.1"].replace("127.0.0.1", "localhost", 1)
    member.write_config()
    ensemble.start().wait_until_applied()
    place = {} if has_tls else {"hosts": "10.0.0.1 localhost\n", "address": "10.0.0.9"}
    assert findings(member.config, "--ignore=volatile", **place) == []
    ensemble.close()
    assert findings(member.config, "--ignore=volatile", **place) == []
    assert ("rejected-certificate" if has_tls else "foreign-address") in findings(member.config, "--strict", **place)


def test_readable_files_until_their_remedies_are_followed(bench, check, findings, config, disk, write_certificate):
    file = config(GUIDE + write_certificate("zk1"))
    (disk / "version-2").mkdir()
    (disk / "version-2/log.1").touch()
    bench.run(["chmod", "-R", "a+rX", disk / "version-2", disk / "server.pem"])
    assert findings(file, *STRICT) == []
    disk.chmod(0o711)
    assert findings(file) == []
    found = json.loads(check(file, *STRICT, "--json").stdout)["findings"]
    assert [finding["name"] for finding in found] == ["readable-data", "readable-secret"]
    for finding in found:
        bench.sh(finding["remedy"].split("`")[1])
    assert findings(file, *STRICT) == []


def test_temporary_directory(findings, config, disk):
    (disk / "link").symlink_to("/tmp")
    file = config(f"dataDir={disk}/link/not/yet\nclientPort=2181\n")
    assert findings(file, "--ignore=volatile") == []
    assert findings(file, "--ignore=volatile", "--strict") == ["temporary-directory"]


def test_open_root_until_its_remedy_is_followed(bench, check, findings, new_server):
    server = new_server("zkserver").start()
    strict = ("--strict", "--ignore=volatile,temporary-directory,readable-data,readable-secret")
    login = bench.path("login")
    login.touch(0o600)
    login.write_text("digest:admin:secret\n")
    found = json.loads(check(server.config, "--json", *strict).stdout)["findings"]
    assert [finding["name"] for finding in found] == ["open-root"] * 3
    assert "without a chroot" in found[0]["remedy"] and "/zookeeper/zkfs" in found[1]["remedy"]
    mount = Mount(bench, server.hosts, options=["posix", f"auth_file={login}"]).start()
    mount.write("before", b"1")
    mount.close()
    for finding in found:
        command = finding["remedy"].split("`")[1].replace("SERVER", server.hosts).replace("FILE", str(login))
        bench.run([ZKCLI, *command.split()[1:]])
    assert findings(server.config, *strict) == []
    zk = server.client()
    pins = zk.get_children("/zookeeper/zkfs")
    mount = Mount(bench, server.hosts, options=["posix", f"auth_file={login}"]).start()
    mount.write("after", b"1")
    (mount / "after").chmod(0o604)
    mount.close()
    assert zk.exists("/after") and len(zk.get_children("/zookeeper/zkfs")) > len(pins)
    server.settings["clientPortAddress"] = None
    server.write_config()
    assert findings(server.config, *strict) == ["cleartext-login"]


def test_a_session_timeout_in_seconds_is_a_warning_but_no_finding(check, findings, config):
    file = config(GUIDE + "minSessionTimeout=2\nmaxSessionTimeout=20\n")
    (warning,) = json.loads(check(file, "--json").stdout)["warnings"]
    assert "maxSessionTimeout=20 is in milliseconds" in warning
    assert findings(file, *STRICT, WITHOUT_TLS) == []


def test_warnings_and_causes_are_in_the_json(bench, check, findings, config, disk):
    """The server's own code logs the second warning and the error."""
    file = config(GUIDE + "snapCuont=5\npeerType=observer\n")
    result = json.loads(check(file, "--json").stdout)
    misspelt, logged = result["warnings"]
    assert "snapCuont" in misspelt and logged.startswith("ignoring peerType") and result["findings"] == []
    assert result["release"] in bench.run([ZKSERVER, "version"]).stdout
    assert findings(file, *STRICT, WITHOUT_TLS) == ["config-warning"] * 2
    (disk / "myid").write_text("7\n")
    assert "there is no server.7 line" in json.loads(check(file, "--json").stdout)["cause"]
    (disk / "myid").unlink()
    assert "myid" in json.loads(check(file, "--json").stdout)["cause"]


def test_terminal_counts_the_strict_findings(bench, config):
    file = config("dataDir=/var/lib/zkserver\nclientPort=2181\nsnapCuont=5\n")
    terminal = Terminal(bench, [ZKSERVER, "check", ANY_DISK, file])
    terminal.wait_to_see("no findings; --strict would report 1 more")
    assert terminal.end() == 0


def test_terminal_does_not_load_a_tree_whose_log_is_large(bench, new_server):
    """Without --strict, the check must not take as much memory as the server. The three ACLs that it counts show the loading."""
    def count_withheld():
        terminal = Terminal(bench, [ZKSERVER, "check", "--json", "--ignore=volatile", server.config])
        assert terminal.end() == 0
        return int(re.search(r'"more_with_strict":(\d+)', terminal.shown)[1])

    server = new_server("zkserver").start()
    zk = server.client()
    zk.create("/small")
    with_acls = count_withheld()
    for number in range(20):
        zk.create(f"/large{number}", os.urandom(1_000_000))
    assert count_withheld() == with_acls - 3


def test_configuration_in_a_fifo_is_read_once(bench, config):
    file, fifo = config("dataDir=/var/lib/zkserver\nclientPort=2181\n"), bench.path("fifo")
    os.mkfifo(fifo)
    assert "no findings" in bench.sh(f"cat {file} >{fifo} & {ZKSERVER} check {fifo}")


def test_jaas_file_in_a_fifo_is_read_once(bench, check, config, disk):
    bench.path("jaas").write_text('Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_app="secret"; };')
    os.mkfifo(disk / "jaas", 0o600)
    bench.spawn(["sh", "-c", f"cat {bench.path('jaas')} >{disk}/jaas"], "writer")
    file = config(f"dataDir=/var/lib/zkserver\nclientPort=2181\njava.security.auth.login.config={disk}/jaas\n")
    assert check(file, *STRICT).returncode == 0


def test_key_store_in_a_fifo_is_read_once(bench, check, config, disk, write_certificate):
    file = config(GUIDE + write_certificate("zk1"))
    (disk / "server.pem").rename(disk / "copy.pem")
    os.mkfifo(disk / "server.pem", 0o600)
    writer = bench.spawn(["cp", disk / "copy.pem", disk / "server.pem"], "writer")
    assert check(file).returncode == 0
    assert writer.wait() == 0


def test_output_and_exit_status(check, config):
    file = config(GUIDE + "skipACL=yes\nforceSync=no\nsnapCuont=5\n")
    done = check(file, "--ignore", "volatile")
    finding, remedy, summary = done.stdout.splitlines()
    assert done.returncode == 1 and finding.startswith(f"{file}: acls-off: ") and remedy.startswith("    remedy: ")
    assert summary == f"{file}: 1 finding; ignored: volatile" and "snapCuont" in done.stderr
    assert check(file, "--ignore=volatile", "--ignore=acls-off").returncode == 0
    done = check(file, "--ignore=volatil")
    assert done.returncode == 2 and "did you mean volatile?" in done.stderr
    done = check(config(GUIDE + "tickTime=soon\n"), "--json")
    assert (done.returncode, json.loads(done.stdout)["error"]) == (2, "cannot be used") and "tickTime" in done.stderr


def test_manual_and_completion_have_every_name(bench):
    error = bench.run([ZKSERVER, "check", "--ignore=?"], check=False).stderr
    names = re.search(r"the names are (.*)", error)[1].split(", ")
    section = (REPO / "docs/man/zkserver.8").read_text().split(".Sh CHECK")[1].split(".Sh ")[0]
    assert re.findall(r"^\.It Sy (\S+)", section, re.M) == names
    script = f'. {REPO}/completions/zkserver; COMP_WORDS=(zkserver check --ignore ""); COMP_CWORD=3; '
    script += f'_zkserver {ZKSERVER} "" --ignore; echo "${{COMPREPLY[@]}}"'
    assert bench.run(["bash", "-c", script]).stdout.split() == names
