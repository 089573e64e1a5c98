# SPDX-License-Identifier: Apache-2.0
"""Drives the hosts of tests/ansible/fleet, and the playbook on its control machine."""
import contextlib
import json
import os
import re
import subprocess
import time
from pathlib import Path

REPO = Path(__file__).resolve().parents[2]
FLEET = REPO / "tests/ansible/fleet"
SERVERS = ["zk1", "zk2", "zk3"]
FOLLOWERS = ["web1", "web2"]
HOSTS = [*SERVERS, "ci", *FOLLOWERS]
ADMIN = "-o tls,tls_ca=/etc/zkserver/ca.pem,tls_cert=/etc/zkserver/host.pem,auth_file=/etc/zkserver/admin.auth"


def read_block(start):
    """Returns the first block of docs/ansible.md that has a line which starts so."""
    blocks = re.findall(r"^```[^\n]*\n(.*?)^```$", (REPO / "docs/ansible.md").read_text(), re.M | re.S)
    return next(block for block in blocks if re.search(f"^{re.escape(start)}", block, re.M))


INVENTORY = read_block("[zkservers]")


def with_servers(*servers):
    """Returns the page's inventory with other servers. Each server is NAME:ID."""
    lines = "".join("{} zkserver_id={}\n".format(*server.split(":")) for server in servers)
    return re.sub(r"(zk\d zkserver_id=\d\n)+", lines, INVENTORY)


# The scenarios that need a deployment of their own put it on these hosts.
SPARES = ["zk5", "zk6", "zk7"]
SPARE_INVENTORY = with_servers("zk5:1", "zk6:2", "zk7:3").replace("\nci\n", "\nzk5\n").replace("web[1:2]", "zk6") + "[zkfs_writers]\nzk5\nzk7\n"
FOLLOW_PORT = [{"name": "port", "source": "port", "to": "/etc/port"}]


def wait_for(condition, timeout=90):
    end = time.monotonic() + timeout
    while not (result := condition()):
        assert time.monotonic() < end, "the condition has not become true"
        time.sleep(0.3)
    return result


class Run:
    """A finished run of the playbook."""

    def __init__(self, status, output):
        self.status, self.output = status, output
        self.changed = {host for host, count in re.findall(r"^(\S+) +: ok=\d+ +changed=(\d+)", output, re.M) if int(count)}

    def __repr__(self):
        return f"status {self.status}:\n{self.output[-5000:]}"


class Deployment:
    def __init__(self, directory):
        self.directory = Path(directory)
        self.home = self.directory / "home"
        self.secrets = self.home / "secrets"
        self.environment = {**os.environ, "FLEET": str(directory)}

    def start(self, *arguments):
        return subprocess.Popen([FLEET, *arguments], env=self.environment, text=True, start_new_session=True,
                                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def finish(self, process):
        output = process.communicate(timeout=1800)[0]
        with open(self.directory.parent / f"{self.directory.name}.log", "a", encoding="utf-8") as log:
            log.write(f"==== {time.strftime('%T')} {process.args[1:]}\n{output}")
        return Run(process.returncode, output)

    def attempt(self, *arguments):
        return self.finish(self.start(*arguments))

    def fleet(self, *arguments):
        run = self.attempt(*arguments)
        assert run.status == 0, run
        return run.output.strip()

    def sh(self, script):
        """Runs a script on the control machine."""
        return self.fleet("run", "bash", "-ec", script)

    def on(self, host, script):
        return self.fleet("on", host, script)

    def succeeds(self, host, script):
        return self.attempt("on", host, script).status == 0

    def write(self, name, text):
        path = self.home / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return path

    def set_variables(self, name, **variables):
        """Gives all hosts these variables in all later runs."""
        return self.write(f"group_vars/all/{name}.json", json.dumps(variables))

    def start_play(self, *arguments, inventory=INVENTORY, directory=".", environment=(), **variables):
        path = self.write(f"{directory}/hosts", inventory)
        return self.start("run", *environment, "ansible-playbook", "-i", path, "zkfs.hosts.deploy", "-e", json.dumps(variables), *arguments)

    def play(self, *arguments, **options):
        return self.finish(self.start_play(*arguments, **options))

    def deploy(self, *arguments, **options):
        run = self.play(*arguments, **options)
        assert run.status == 0, run
        return run

    def refuses(self, cause, *arguments, **options):
        run = self.play(*arguments, **options)
        assert run.status != 0 and cause in run.output and not run.changed, run

    def role_of(self, server):
        return "".join(re.findall(r"^Mode: (\w+)", self.attempt("on", server, "zkserver status").output, re.M))

    def await_roles(self, servers=SERVERS):
        """Returns the servers with the leader last."""
        def find():
            roles = {server: self.role_of(server) for server in servers}
            return sorted(roles.values()) == ["follower"] * (len(servers) - 1) + ["leader"] and sorted(servers, key=roles.get)
        return wait_for(find)

    def start_times(self, hosts=SERVERS, unit="zkserver"):
        return {host: int(self.on(host, f"systemctl show -P ExecMainStartTimestampMonotonic {unit}")) for host in hosts}

    def check_strictly(self, servers=SERVERS, clients=("ci", *FOLLOWERS)):
        for host in servers:
            assert "no findings" in self.on(host, "runuser -u zkserver -- zkserver check --strict")
        for host in clients:
            assert "no findings" in self.on(host, "zkfsctl check --strict")

    def publish_page(self, text, status=200):
        """Publishes an nginx.conf that serves this text, with the command of the page."""
        self.write("nginx.conf", f'pid /run/nginx.pid; events {{}} http {{ server {{ listen 80; return {status} "{text}"; }} }}\n')
        return self.attempt("run", "sh", "-c", read_block("ssh ci sudo zkfsctl publish"))

    def check_rollout(self, text):
        run = self.publish_page(text)
        assert run.status == 0, run
        assert [self.on(host, "curl -sS http://localhost/") for host in FOLLOWERS] == [text, text]

    @contextlib.contextmanager
    def under_writes(self, publisher="ci"):
        """Keeps writing new files during the block. No write may fail, and all must be on the servers afterwards."""
        directory = self.on(publisher, "rm -f /tmp/stop /tmp/acknowledged; mktemp -d /mnt/zk/writes.XXXXXX")
        writer = self.start("on", publisher, f"""
            n=0
            until [ -e /tmp/stop ]; do
                n=$((n + 1))
                echo $n | zkfsctl publish - {directory}/$n
                echo $n >>/tmp/acknowledged
                sleep 0.5
            done""")
        try:
            wait_for(lambda: self.succeeds(publisher, "test -s /tmp/acknowledged"))
            yield
        finally:
            self.on(publisher, "touch /tmp/stop")
            run = self.finish(writer)
        assert run.status == 0, run
        acknowledged = self.on(publisher, "cat /tmp/acknowledged").split()
        listing = self.zkcli(publisher, "publisher", f"--json ls {directory.replace('/mnt/zk', '/app')}")
        assert len(acknowledged) > 10 and listing.status == 0, listing
        assert set(json.loads(listing.output)["children"]) == set(acknowledged)
        self.on(publisher, f"rm -r {directory}")

    @contextlib.contextmanager
    def under_lock(self, holder, rival):
        """One writer holds a lock during the block, and the other must not get it until then."""
        lock = "zkfsctl lock /mnt/zk_shared/jobs/nightly --"
        self.on(holder, f"rm -f /run/held; systemd-run --unit=holder {lock} sh -c 'touch /run/held; exec sleep inf'")
        wait_for(lambda: self.succeeds(holder, "test -e /run/held"))
        self.on(rival, f"rm -f /run/moved; systemd-run --unit=rival {lock} touch /run/moved")
        yield
        self.on(rival, "systemctl is-active rival; test ! -e /run/moved")
        self.on(holder, "systemctl is-active holder; systemctl stop holder")
        wait_for(lambda: self.succeeds(rival, "test -e /run/moved"))

    def check_port(self, port):
        """Publishes the source of FOLLOW_PORT on the spare hosts."""
        self.on("zk5", f"echo {port} | zkfsctl publish - /mnt/zk/port --group /mnt/zk/rollouts/port")
        assert self.on("zk6", "cat /etc/port") == str(port)

    def make_newer(self, directory):
        """Packs the programs of the release as a later version, and returns that version."""
        return self.sh(f"""
            rm -rf {directory}; mkdir -p {directory}
            for package in release/*.deb; do
                name=$(dpkg-deb -f $package Package) version=$(dpkg-deb -f $package Version).1
                dpkg-deb -R $package {directory}/tree
                sed -i "s/^Version: .*/Version: $version/" {directory}/tree/DEBIAN/control
                dpkg-deb -Znone -b {directory}/tree {directory}/${{name}}_${{version}}_${{package##*_}} >/dev/null
                rm -r {directory}/tree
            done
            echo $version""")

    def list_versions(self, host):
        """Returns the installed packages of zkfs, and fails if the server or a mount runs a program that has been replaced."""
        self.on(host, "! for pid in $(systemctl show -P MainPID zkserver 'zkfs@*'); do readlink /proc/$pid/exe; done | grep deleted")
        return dict(re.findall(r"^installed (\S+) (\S+)$", self.on(host, "dpkg-query -Wf '${db:Status-Status} ${Package} ${Version}\\n' 'zk*'"), re.M))

    def zkcli(self, host, login, command):
        """Runs zkcli on a client's host, with a login of that host or with none."""
        options = "tls,tls_ca=/etc/zkfs/ca.pem,tls_cert=/etc/zkfs/host.pem" + (f",auth_file=/etc/zkfs/{login}.auth" if login else "")
        servers = "$(sed -n 's|^ZKFS_HOSTS=\\([^/]*\\).*|\\1|p' /etc/zkfs/mnt-zk.conf)"
        return self.attempt("on", host, f"zkcli -server {servers} -o {options} {command}")

    def list_secrets(self):
        """Returns each password, and each full line of the keys and certificates."""
        lines = {line for path in self.secrets.iterdir() if path.name != "deployment.txt" for line in path.read_text().splitlines()}
        return {line for line in lines if len(line) >= 32 and not line.startswith("-----")}

    def check_no_leak(self, output, secrets, hosts=HOSTS):
        """The journals have the command line of each sudo, and the arguments of each module."""
        journals = "".join(self.on(host, "journalctl --no-pager --all") for host in hosts)
        assert "COMMAND=" in journals and len(secrets) > 4
        assert [secret for secret in secrets if secret in output or secret in journals] == []
