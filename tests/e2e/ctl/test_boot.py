# SPDX-License-Identifier: Apache-2.0
"""Two hosts boot nginx under systemd, with the units that zkfsctl(1) prints under "Booting a host"."""
import contextlib
import re

import pytest

from harness.bench import REPO
from harness.hosts import Network
from harness.systemd_host import UNITS, SystemdHost
from harness.waiting import wait_for

pytestmark = pytest.mark.long("it boots systemd")

# Never a sanitizer's build: the system call filter of zkfs@.service forbids the ptrace of its leak check.
BIN = REPO / "build/rel/bin"

# systemd takes it for started before it listens, and a reload before then kills it. /gate delays its start.
WEB = """[Service]
ExecStart=sh -c 'touch /run/starting; cat /etc/web.conf >>/loaded; \\
    while [ -e /gate ]; do sleep 0.1; done; exec nginx -c /etc/web.conf -g "daemon off;"'
ExecReload=sh -c 'cat /etc/web.conf >>/loaded; kill -HUP $MAINPID'
ExecReload=zkfs-reload-nginx
Restart=on-failure
"""


def read_printed_units():
    page = (REPO / "docs/man/zkfsctl.1").read_text().replace(r"\(aq", "'").replace(r"\e", "\\")
    return dict(re.findall(r"^# /etc/systemd/system/(\S+)\n(.*?)^\.Ed$", page, re.M | re.S))


def configuration(text):
    status = 500 if text.startswith("bad") else 200
    return f"pid /run/nginx.pid; events {{}} http {{ access_log off; server {{ listen 80; return {status} {text}; }} }}\n"


class Fleet:
    def __init__(self, bench, server, hosts):
        self.bench, self.server, self.hosts = bench, server, hosts

    def install(self, units, *enabled):
        staged = self.bench.path("staged")
        self.bench.run(["rm", "-rf", staged])
        self.bench.run([REPO / "scripts/stage", BIN, staged])
        for host in self.hosts:
            host.install("/usr/bin", *(BIN / name for name in ("zkfs", "zkfsctl", "zkfs-reload-nginx", "zkfs-reload-unit")))
            host.install("/usr/libexec/zkfs", staged / "libexec/zkfs/zkfs-unit")
            host.install(UNITS, *REPO.glob("debian/zkfs*@.service"))
            host.write("/etc/zkfs/mnt-zk.conf", f"ZKFS_HOSTS={self.server.hosts}\n")
            for name, text in units.items():
                host.write(f"{UNITS}/{name}", text)
            for name in enabled:
                host.enable(name)

    def publish(self, text, path="/web/conf"):
        zk = self.server.client()
        zk.ensure_path(path)
        zk.set(path, configuration(text).encode())
        self.server.close_clients()

    def shut_down(self):
        for host in self.hosts:
            host.shut_down()
            host.write("/loaded", "")

    def boot(self):
        for host in self.hosts:
            host.boot()

    def outcome(self, path="/web/conf"):
        """The sorted states of both hosts, once they have booted and joined."""
        first = self.hosts[0]
        for host in self.hosts:
            await_success(host, '[ -z "$(systemctl list-jobs --no-legend)" ]')
            await_success(first, f"test -e /mnt/zk/web/rollout/hosts/{host.name}")
        said = first.run(f"zkfsctl wait /mnt/zk{path} --group /mnt/zk/web/rollout --hosts 2", check=False).stdout
        return sorted(re.findall(r"^h\d (\w+)", said, re.M))

    def served(self):
        return [host.run("curl -s localhost", check=False).stdout for host in self.hosts]

    def count_hosts_that_loaded(self, text):
        return sum(f" {text};" in host.path("/loaded").read_text() for host in self.hosts)

    def assert_applied(self, text, path="/web/conf"):
        assert (self.outcome(path), self.served()) == (["applied"] * 2, [text] * 2)


def await_success(host, script):
    wait_for(f"on {host.name}: {script}", lambda: host.run(script, check=False).returncode == 0, pause=0.2)


@pytest.fixture
def network():
    with contextlib.closing(Network(["server", "h1", "h2"])) as made:
        yield made


@pytest.fixture
def fleet(bench, network, new_server):
    server = new_server("zkserver", host=network["server"])
    server.start()
    with contextlib.ExitStack() as stack:
        yield Fleet(bench, server, [stack.enter_context(contextlib.closing(SystemdHost(bench, network[name]))) for name in ("h1", "h2")])


def first_boot_and_good_version(fleet):
    fleet.publish("one")
    fleet.boot()
    fleet.assert_applied("one")
    fleet.publish("two")
    fleet.assert_applied("two")


def boot_with_a_bad_version(fleet):
    fleet.shut_down()
    fleet.publish("bad")
    fleet.boot()
    assert (fleet.outcome(), fleet.served()) == (["failed", "held"], ["two"] * 2)
    assert fleet.count_hosts_that_loaded("bad") == 1


def restart_beside_a_rejected_version(fleet):
    for host in fleet.hosts:
        host.run(": >/loaded; systemctl restart web")
    assert (fleet.served(), fleet.count_hosts_that_loaded("bad")) == (["two"] * 2, 0)


def new_host_in_a_held_group_and_revert(fleet):
    new = next(host for host in fleet.hosts if "state held" in host.run(f"cat /mnt/zk/web/rollout/hosts/{host.name}").stdout)
    new.shut_down()
    new.path("/etc/web.conf").unlink()
    new.boot()
    await_success(new, f"grep -q 'state held' /mnt/zk/web/rollout/hosts/{new.name}")
    assert sorted(fleet.served()) == ["", "two"]
    fleet.publish("two")
    fleet.assert_applied("two")


def fix_for_a_service_that_cannot_start(fleet):
    for host in fleet.hosts:
        host.run("touch /etc/extra.conf")
    fleet.publish("three; include /etc/extra.conf")
    fleet.assert_applied("three")
    for host in fleet.hosts:
        host.run("rm /etc/extra.conf; systemctl stop web; systemctl --no-block start web")
    assert fleet.served() == ["", ""]
    fleet.publish("four")
    fleet.assert_applied("four")


def boot_behind_gates(fleet, seconds):
    """Each service stays in its start for so long."""
    for host in fleet.hosts:
        host.write("/gate", "")
    fleet.boot()
    for host in fleet.hosts:
        host.run(f"systemd-run sh -c 'until [ -e /run/starting ]; do sleep 0.1; done; sleep {seconds}; rm /gate'")


def slow_start_with_a_new_version(fleet):
    fleet.shut_down()
    fleet.publish("five")
    boot_behind_gates(fleet, 14)
    fleet.assert_applied("five")


def version_arrives_during_a_start(fleet):
    for host in fleet.hosts:
        host.run("rm /run/starting; touch /gate; systemctl --no-block restart web")
        await_success(host, "test -e /run/starting")
    fleet.publish("six")
    wait_for("a host loads the version", lambda: fleet.count_hosts_that_loaded("six"))
    for host in fleet.hosts:
        host.run("rm /gate")
    fleet.assert_applied("six")


def boot_while_the_ensemble_is_down(fleet):
    fleet.shut_down()
    fleet.publish("seven")
    fleet.server.stop()
    fleet.boot()
    wait_for("both serve their last file", lambda: fleet.served() == ["six"] * 2, pause=0.5)
    fleet.server.start()
    fleet.assert_applied("seven")


@pytest.mark.parametrize("order", ["service-first", "follower-first"])
def test_eight_events(fleet, order):
    units = read_printed_units()
    if order == "service-first":
        del units["follow-web.service.d/first.conf"]
    else:
        units["follow-web.service"] = units["follow-web.service"].replace(" web.service\n", "\n")
    fleet.install({**units, "web.service": WEB}, "web.service", "follow-web.service")
    first_boot_and_good_version(fleet)
    boot_with_a_bad_version(fleet)
    restart_beside_a_rejected_version(fleet)
    new_host_in_a_held_group_and_revert(fleet)
    fix_for_a_service_that_cannot_start(fleet)
    slow_start_with_a_new_version(fleet)
    assert fleet.count_hosts_that_loaded("four") == (2 if order == "service-first" else 0)
    version_arrives_during_a_start(fleet)
    boot_while_the_ensemble_is_down(fleet)
    fleet.shut_down()


def test_shipped_unit_starts_an_nginx_at_its_start_limit(fleet):
    follower = REPO / "debian/examples/zkfsctl-follow-nginx.service"
    with open("/lib/systemd/system/nginx.service") as debians:
        nginx = debians.read() + "[Unit]\nStartLimitIntervalSec=1h\nStartLimitBurst=1\n"
    fleet.install({follower.name: follower.read_text(), "nginx.service": nginx}, follower.name, "nginx.service")
    for host in fleet.hosts:
        host.write("/etc/nginx/nginx.conf", "broken")
    fleet.publish("one", "/web/nginx.conf")
    fleet.boot()
    fleet.assert_applied("one", "/web/nginx.conf")
    fleet.shut_down()


def test_reload_unit_reloads_restarts_or_starts(fleet):
    plain = "[Unit]\nStartLimitIntervalSec=1h\nStartLimitBurst=1\n[Service]\nType=oneshot\nRemainAfterExit=yes\n"
    plain += "ExecStart=sh -c 'echo start >>/%N; test ! -e /broken'\n"
    fleet.install({"all.service": plain + "[Unit]\nPropagatesReloadTo=able.service\n", "all.target": "[Unit]\nWants=able.service\n"})
    fleet.install({"plain.service": plain, "able.service": plain + "ExecReload=sh -c 'echo reload >>/%N; test ! -e /broken'\n"})
    host = fleet.hosts[0]
    host.boot()
    for unit, verb in ("plain", "start"), ("able", "reload"):
        reload = f"zkfs-reload-unit {unit}"
        host.run(f"{reload}; {reload}; touch /broken")
        assert host.run(reload, check=False).returncode == 1
        assert host.run(f"rm /broken; {reload}; cat /{unit}").stdout.split() == ["start", verb, verb, verb]
    for unit in "all", "all.target":
        done = host.run(f"zkfs-reload-unit {unit}", check=False)
        assert done.returncode == 1 and "name one of them" in done.stderr
    for words, status, text in ("typo", 1, "has no unit typo"), ("'x*'", 1, "pattern"), ("", 2, "usage"), ("a b", 2, "usage"), ("-x", 2, "usage"):
        done = host.run(f"zkfs-reload-unit {words}", check=False)
        assert done.returncode == status and text in done.stderr
    host.shut_down()


def test_reload_unit_obeys_requirements_and_a_queued_stop(fleet):
    oneshot = "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=test ! -e /broken-%j\n"
    needs = "[Unit]\nRequires=a\\x2db-disk.service\nAfter=a\\x2db-disk.service\nRequisite=key.service\n"
    follower = "ExecStop=sh -c 'until systemctl list-jobs | grep web; do sleep 0.1; done; zkfs-reload-unit web 2>/said'\n[Unit]\nAfter=web.service\n"
    fleet.install({r"a\x2db-disk.service": oneshot, "key.service": oneshot, "web.service": oneshot + needs, "follower.service": oneshot + follower})
    host = fleet.hosts[0]
    host.boot()
    for change, cause in ("true", "requires key.service"), ("systemctl start key; touch /broken-disk", r"cannot start a\x2db-disk.service"):
        done = host.run(f"{change}; zkfs-reload-unit web || systemctl is-active web", check=False)
        assert done.stdout == "inactive\n" and cause in done.stderr
    assert host.run(r"rm /broken-disk; zkfs-reload-unit web; systemctl is-active web 'a\x2db-disk'").stdout.split() == ["active"] * 2
    host.run("systemctl start follower; systemctl --no-block stop follower; systemctl stop web; grep 'is being stopped' /said; ! systemctl is-active web")
    host.shut_down()


def test_reload_unit_waits_for_a_requirement_that_is_starting(fleet):
    oneshot = "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=sh -c '%s'\n"
    fleet.install({"disk.service": oneshot % "sleep 2; touch /ready", "web.service": oneshot % "test -e /ready" + "[Unit]\nRequires=disk.service\n"})
    host = fleet.hosts[0]
    host.boot()
    host.run("systemctl --no-block start disk; zkfs-reload-unit web")
    host.shut_down()


def test_reload_unit_keeps_a_requirement_that_stops_when_unneeded(fleet):
    oneshot = "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=%s\n[Unit]\n"
    web = oneshot % "systemctl is-active disk" + "Requires=disk.service\nAfter=disk.service\n"
    fleet.install({"disk.service": oneshot % "true" + "StopWhenUnneeded=yes\n", "web.service": web})
    fleet.install({"early.service": oneshot % "zkfs-reload-unit web" + "Before=web.service\nWants=web.service\n"})
    host = fleet.hosts[0]
    host.boot()
    for command in "zkfs-reload-unit web", "zkfs-reload-unit web", "systemctl stop web; systemctl start early":
        assert host.run(f"{command}; systemctl is-active web disk").stdout.split() == ["active"] * 2
    host.shut_down()


def test_reload_unit_starts_a_service_that_exits_at_its_reload(fleet):
    reload = "ExecReload=sh -c 'kill -HUP $MAINPID; while [ -e /proc/$MAINPID ]; do sleep 0.1; done'\n"
    fleet.install({"web.service": "[Service]\nType=exec\nExecStart=sleep infinity\n" + reload})
    host = fleet.hosts[0]
    host.boot()
    host.run("systemctl start web; zkfs-reload-unit web; systemctl is-active web")
    host.shut_down()


DAEMON = "[Service]\nExecStartPre=test ! -e /broken-%N\nExecStart=sleep infinity\n[Unit]\n"
ONESHOT = "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=%s\n[Unit]\n"


def boot_one(fleet, units):
    fleet.install(units)
    fleet.hosts[0].boot()
    return fleet.hosts[0]


def pid_of(host, unit):
    return int(host.run(f"systemctl show --value -p MainPID {unit}").stdout)


def test_reload_unit_leaves_parts_alone_and_warns_if_the_unit_has_no_process(fleet):
    units = {"web": DAEMON, "forks": ONESHOT % "sh -c 'sleep infinity &'", "firewall": ONESHOT % "touch /rules"}
    units["reloads"] = units["firewall"] + "[Service]\nExecReload=touch /rules\n"
    parts = {f"{name}-part": DAEMON + f"PartOf={name}.service\n" for name in units}
    host = boot_one(fleet, {f"{name}.service": text for name, text in {**units, **parts}.items()})
    for name, warns in ("web", False), ("forks", False), ("firewall", True), ("reloads", True):
        assert host.run(f"systemctl start {name}; zkfs-reload-unit {name}").stderr == ""
        host.run(f"systemctl start {name}-part")
        before = pid_of(host, f"{name}-part")
        said = host.run(f"zkfs-reload-unit {name}").stderr
        assert pid_of(host, f"{name}-part") == before != 0
        assert said.endswith(f"name it instead: {name}-part.service\n") if warns else said == ""
    host.run("zkfs-reload-unit firewall 2>/dev/full")
    host.run(f"mkdir {UNITS}/firewall.service.wants; ln -s ../firewall-part.service {UNITS}/firewall.service.wants; systemctl daemon-reload")
    assert "firewall-part.service" in host.run("systemctl stop firewall; zkfs-reload-unit firewall").stderr
    host.shut_down()


def test_reload_unit_warns_when_it_starts_a_unit_beside_a_conflicting_one(fleet):
    """A refusal would leave a service down after a rollback, if a stand-in has taken its place."""
    host = boot_one(fleet, {"a.service": DAEMON, "b.service": DAEMON + "Conflicts=a.service\n"})
    for running, asked in "ab", "ba":
        said = host.run(f"systemctl stop {asked}; systemctl start {running}; zkfs-reload-unit {asked}").stderr
        assert f"now runs beside {running}.service" in said and pid_of(host, running) and pid_of(host, asked)
    assert host.run("systemctl stop b; zkfs-reload-unit a").stderr == ""
    host.shut_down()


def test_reload_unit_succeeds_on_a_standby_host(fleet):
    conflict = "Conflicts=a.service\n"
    units = {"a.service": DAEMON, "standby.service": DAEMON + conflict + "ConditionPathExists=/primary\n"}
    units["asks.service"] = DAEMON + conflict + "[Service]\nExecCondition=test -e /primary\n"
    units["job.service"] = "[Unit]\nConditionPathExists=/%N.conf\n[Service]\nType=oneshot\nExecStart=true\n"
    host = boot_one(fleet, units)
    assert "conditions is not met" in host.run("systemctl start a; zkfs-reload-unit standby").stderr
    assert "beside" not in host.run("zkfs-reload-unit asks").stderr and pid_of(host, "a")
    assert host.run("touch /job.conf; zkfs-reload-unit job").stderr == ""
    host.shut_down()


def test_reload_unit_takes_a_refreshing_unit_for_running(fleet):
    """Debian 12's systemd lacks that state, so a wrapper of systemctl shows it in place of "active"."""
    web = DAEMON + "Requisite=key.service\n[Service]\nExecReload=touch /reloaded\n"
    for host in fleet.hosts:
        host.write("/newer/systemctl", '#!/bin/bash\nset -o pipefail\n/usr/bin/systemctl "$@" | sed "s/^active$/refreshing/"\n')
        host.path("/newer/systemctl").chmod(0o755)
    host = boot_one(fleet, {"key.service": DAEMON, "web.service": web})
    host.run("systemctl start key; PATH=/newer:$PATH zkfs-reload-unit web")
    before = pid_of(host, "web")
    host.run("PATH=/newer:$PATH zkfs-reload-unit web; test -e /reloaded")
    assert pid_of(host, "web") == before
    host.shut_down()
