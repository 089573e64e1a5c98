# SPDX-License-Identifier: Apache-2.0
"""zkfsctl follow beside real services, as root and as the service's user. Each test asks the service what it runs."""
import contextlib
import json
import os
import re
import shutil
import signal
import socket
import urllib.request

import pytest

from harness.bench import BIN, REPO
from harness.ctl import ZKFSCTL
from harness.ports import free_port
from harness.waiting import TIMEOUT, wait_for

NOBODY = 65534


class Host:
    """One follower of /conf, and its service. Both run as the given user, in the directory etc."""

    def __init__(self, bench, ctl, mount, user):
        self.bench, self.ctl, self.mount, self.user = bench, ctl, mount, user
        self.prefix = ["setpriv", "--reuid", user, "--regid", user, "--clear-groups"]
        self.etc = self.directory(".")
        bench.folder.parent.chmod(0o755)
        for program in (ZKFSCTL, BIN / "zkfs-reload-nginx", REPO / "examples/service-discovery/reload-haproxy"):
            shutil.copy(program, bench.folder)

    def directory(self, name):
        path = self.bench.path("etc", name)
        path.mkdir()
        os.chown(path, self.user, self.user)
        return path

    def spawn(self, name, *words):
        self.ctl.started.append(self.bench.spawn([*self.prefix, *words], name, cwd=self.etc, env={"DIR": str(self.etc)}))

    def follow(self, text, *words):
        self.mount.write("conf", text.encode())
        self.spawn("zkfsctl", "../zkfsctl", "follow", self.mount / "conf", "--group", self.mount / "group", "--debounce", 0, *words)
        assert self.wait()[0] == 0

    def wait(self):
        done = self.ctl.run("wait", self.mount / "conf", "--group", self.mount / "group", "--hosts", 1)
        return done.returncode, done.stdout

    def roll_out(self, text):
        self.mount.write("conf", text.encode())
        return self.wait()


@pytest.fixture
def server_kind():
    return "zkserver"


@pytest.fixture(params=[0, NOBODY], ids=["root", "service-user"])
def host(request, bench, ctl, new_mount):
    mount = new_mount(options=["allow_other", "acl=ip:127.0.0.0/8:cdrwa", f"gid={NOBODY}", "umask=002"])
    made = Host(bench, ctl, mount, request.param)
    yield made
    ctl.close()
    for pid_file in made.etc.glob("*.pid"):
        with contextlib.suppress(ProcessLookupError, FileNotFoundError):
            os.kill(int(pid_file.read_text()), signal.SIGTERM)


def get(port, path=""):
    with urllib.request.urlopen(f"http://127.0.0.1:{port}/{path}", timeout=TIMEOUT) as response:
        return response.read().decode().strip()


@pytest.mark.slow
def test_nginx_that_rejects_a_checked_file_gets_the_previous_one(bench, host):
    port = free_port()
    template = (REPO / "examples/configuration/nginx.conf").read_text()

    def conf(text, listen=""):
        return template.replace("include listen.conf;", f"listen 127.0.0.1:{port}; {listen}").replace("first", text)

    nginx = f"nginx -e stderr -p {host.etc} -c"
    host.follow(
        conf("one"), "--to", "nginx.conf", "--check", f'{nginx} "$ZKFS_FILE" -t -q',
        "--", "../zkfs-reload-nginx", "nginx.pid", *nginx.split(), "nginx.conf",
    )
    assert get(port) == "one"
    assert host.roll_out(conf("two"))[0] == 0 and get(port) == "two"
    with socket.create_server(("127.0.0.1", 0)) as taken:
        status, text = host.roll_out(conf("three", f"listen 127.0.0.1:{taken.getsockname()[1]};"))
    assert status == 1 and "Address already in use" in text and "nginx has rejected" in text and "restored and reloaded" in text
    assert get(port) == "two" and (host.etc / "nginx.conf").read_text() == conf("two")
    no_worker = re.sub(r"events\s*{[^}]*}", "events { worker_connections 99999999999999; }", conf("four"))
    status, text = host.roll_out(no_worker.replace("http {", f"http {{ proxy_cache_path {host.etc}/cache keys_zone=c:1m;"))
    assert status == 1 and "no new worker" in text and get(port) == "two"
    done = bench.run([BIN / "zkfs-reload-nginx", "missing.pid"], check=False)
    assert done.returncode == 1 and "nginx is not running" in done.stderr


@pytest.mark.slow
def test_haproxy_loads_only_the_installed_file_of_its_directory(host):
    port = free_port()
    host.directory("conf.d")

    def conf(text):
        return f"""global\n stats socket {host.etc}/haproxy.sock level admin expose-fd listeners
            frontend web\n mode http\n timeout client 1m\n bind 127.0.0.1:{port}
             http-request return status 200 content-type text/plain string {text}\n"""

    def serves(text):
        wait_for(f"haproxy answers {text}", lambda: get(port) == text, ignoring=[OSError])

    reload = "ZKFS_FILE=conf.d exec ../reload-haproxy"
    host.follow(conf("one"), "--to", "conf.d/web.cfg", "--check", 'haproxy -c -f "$ZKFS_FILE"', "--", "sh", "-c", reload)
    serves("one")
    assert host.roll_out(conf("two"))[0] == 0
    serves("two")
    assert "refused" in host.roll_out(conf("three typo"))[1]
    serves("two")


@pytest.mark.programs
def test_logrotate_reads_no_working_file(host):
    host.directory("logrotate.d")
    host.directory("checks")
    (host.etc / "main").write_text(f"include {host.etc}/logrotate.d\n")
    ask = "/usr/sbin/logrotate -d -s state main 2>&1 | grep -E '^(rotating pattern|error)' | cut -d' ' -f3 | xargs echo >>seen"
    host.follow("/old.log {\nmissingok\n}\n", "--to", "logrotate.d/web", "--check-dir", "checks", "--check", ask, "--", "sh", "-c", ask)
    assert host.roll_out("/new.log {\nmissingok\n}\n")[0] == 0
    assert host.ctl.lines("etc/seen") == ["", "/old.log", "/old.log", "/new.log"]


def start_prometheus(host, conf):
    port = free_port()
    (host.etc / "prometheus.yml").write_text(conf)
    host.spawn("prometheus", "prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=tsdb",
               f"--web.listen-address=127.0.0.1:{port}", "--web.enable-lifecycle")
    wait_for("Prometheus is ready", lambda: get(port, "-/ready"), ignoring=[OSError], pause=0.1)
    return port


@pytest.mark.interop
@pytest.mark.parametrize("pattern", ["*.yml", "*"])
def test_prometheus_drops_a_withdrawn_rule(host, near_state_dir, pattern):
    def rule(name):
        return f"groups: [{{name: web, rules: [{{alert: {name}, expr: vector(1)}}]}}]"

    def loaded():
        return [group["rules"][0]["name"] for group in json.loads(get(port, "api/v1/rules"))["data"]["groups"]]

    os.chown(near_state_dir, host.user, host.user)
    (host.etc / "rules").symlink_to(near_state_dir)
    port = start_prometheus(host, f"rule_files: [rules/{pattern}]")
    reload = ["curl", "-fsS", "-X", "POST", f"127.0.0.1:{port}/-/reload"]
    host.follow(rule("Old"), "--to", "rules/web.yml", "--check", 'promtool check rules "$ZKFS_FILE"', "--verify", "! grep Harm", "--", *reload)
    assert host.roll_out(rule("New"))[0] == 0 and loaded() == ["New"]
    assert host.roll_out(rule("Harm"))[0] == 1 and loaded() == ["New"]


@pytest.mark.interop
def test_prometheus_discovers_no_candidate(host):
    def targets(port):
        return json.dumps([{"targets": [f"127.0.0.1:{port}"]}])

    def discovered():
        active = json.loads(get(port, "api/v1/targets"))["data"]["activeTargets"]
        return sorted(int(target["labels"]["instance"].split(":")[1]) for target in active)

    good, bad, other = sorted(free_port() for _ in range(3))
    host.directory("targets")
    host.directory("checks")
    port = start_prometheus(host, "scrape_configs: [{job_name: web, file_sd_configs: [{files: [targets/*.json]}]}]")
    check = f"! grep -q :{bad} || {{ touch checking; until [ -e seen ]; do sleep 0.1; done; false; }}"
    host.follow(targets(good), "--to", "targets/web.json", "--check-dir", "checks", "--check", check, "--timeout", TIMEOUT)
    host.mount.write("conf", targets(bad).encode())
    wait_for("the check runs", (host.etc / "checking").exists)
    (host.etc / "targets/other.json").write_text(targets(other))
    wait_for("Prometheus has read the directory again", lambda: other in discovered(), pause=0.2)
    assert discovered() == [good, other]
    (host.etc / "seen").touch()
    assert "refused" in host.wait()[1]
