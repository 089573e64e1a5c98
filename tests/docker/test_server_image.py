# SPDX-License-Identifier: Apache-2.0
"""The server's image in set-ups that were written for the official image, or that use its own files."""
import re

import pytest
from host import SERVER_IMAGE, read_blocks

START = "exec zkServer.sh start-foreground"
CONFIGURE_AND_START = "exec zkserver-entrypoint zkServer.sh start-foreground"
WRITE = "zkserver-entrypoint zkserver version"
OWN_FILE = "dataDir=/data\nclientPort=2181\ntickTime=1234\n4lw.commands.whitelist=*\n"
MEMBER = "server.2=localhost:2888:3888;2181"
VARIABLES = "-e ZOO_TICK_TIME=1234 -e ZOO_4LW_COMMANDS_WHITELIST='*'"
AS_MEMBER = f"-e ZOO_SERVERS='{MEMBER}' -e ZOO_STANDALONE_ENABLED=false"

# Each set-up has the options of `docker run` and a command. Its server must report a tickTime of 1234.
OFFICIAL = {
    "shell": (VARIABLES, f"sh -c '{CONFIGURE_AND_START}'"),
    "login shell": (VARIABLES, f"bash -lc '{CONFIGURE_AND_START}'"),
    "background": (f"{VARIABLES} --read-only", "sh -c 'zkserver-entrypoint zkServer.sh start && sleep 600'"),
    "other directory": (f"{VARIABLES} -e ZOO_CONF_DIR=/tmp", f"sh -c '{CONFIGURE_AND_START}'"),
    "computed id": (f"{VARIABLES} {AS_MEMBER}", read_blocks("Your own command", "text", "reference/images.md")[0].split(":", 1)[1]),
    "replaced entrypoint": (f"{VARIABLES} --entrypoint sh", f"-c '{CONFIGURE_AND_START}'"),
    "appended line": ("-e ZOO_4LW_COMMANDS_WHITELIST='*'", f"sh -c '{WRITE}; echo tickTime=1234 >>/conf/zoo.cfg; {START}'"),
    "own file without myid": ("-v /srv/member.cfg:/conf/zoo.cfg:ro -e ZOO_MY_ID=2", f"sh -c '{WRITE}; {START}'"),
    "edited file on a read-only root": (
        "-e ZOO_4LW_COMMANDS_WHITELIST='*' --read-only",
        f"sh -c '{WRITE}; sed -i s/=2000/=1234/ /dev/shm/zkserver/zoo.cfg; {START} /dev/shm/zkserver/zoo.cfg'",
    ),
}
WITH_OWN_FILES = {
    "own file": ("-v /srv/own.cfg:/conf/zoo.cfg -e ZOO_TICK_TIME=9", ""),
    "own file and unused variables": ("-v /srv/own.cfg:/conf/zoo.cfg -e ZOO_ENABLE_AUTH=yes -e ZOO_SSL=1", f"sh -c '{START}'"),
    "own file and ZOO_CONF_DIR": ("-v /srv/own.cfg:/conf/zoo.cfg -e ZOO_CONF_DIR=/tmp", f"sh -c '{START}'"),
    "own ZOOCFGDIR": ("-v /srv/own.cfg:/own/zoo.cfg -e ZOOCFGDIR=/own", "/usr/bin/zkserver start-foreground"),
    "own ZOOCFG": ("-v /srv/own.cfg:/conf/own.cfg -e ZOOCFG=own.cfg --read-only", f"sh -c '{START}'"),
    "the package's path": ("-v /srv/own.cfg:/etc/zkserver/zoo.cfg", "env -u ZOOCFGDIR zkserver start-foreground"),
    "copied if missing": ("-v /srv/own.cfg:/own.cfg", f"sh -c 'cp -n /own.cfg /conf/zoo.cfg; {START}'"),
    "own zkServer.sh": ("-v /srv/own.cfg:/own.cfg -v /srv/script:/opt/zkServer.sh", "/opt/zkServer.sh start-foreground"),
    "own zkserver": ("-v /srv/own.cfg:/own.cfg -v /srv/script:/usr/local/bin/zkserver", "env zkserver start-foreground"),
    "own zkserver, installed late": (
        "-v /srv/own.cfg:/own.cfg -v /srv/script:/script --user 0",
        "sh -c 'cp /script /usr/local/bin/zkserver; exec zkserver start-foreground'",
    ),
    "file that is written after a failed start": (
        "-v /srv/own.cfg:/own.cfg",
        f"sh -c 'zkServer.sh start-foreground || cp /own.cfg /conf/zoo.cfg; {START}'",
    ),
    "program in PATH": (
        "-v /srv/own.cfg:/conf/zoo.cfg",
        f"sh -c 'cmp $(command -v zkserver) /usr/bin/zkserver && {START}'",
    ),
    "file that reaches a volume late": (
        "-v /srv/own.cfg:/own.cfg -v /conf",
        f"sh -c 'zkServer.sh start-foreground || cp /own.cfg /conf/zoo.cfg; {START}'",
    ),
    "file that reaches a volume's subdirectory late": (
        "-v /srv/own.cfg:/own.cfg -e ZOO_CONF_DIR=/data/conf -e ZOOCFGDIR=/data/conf",
        f"sh -c 'mkdir /data/conf; zkServer.sh start-foreground || cp /own.cfg /data/conf/zoo.cfg; {START}'",
    ),
    "file that is a pipe": ("-v /srv/own.cfg:/own.cfg", f"sh -c 'mkfifo /conf/zoo.cfg; cat /own.cfg >/conf/zoo.cfg & {START}'"),
    "sourced entrypoint": ("-v /srv/own.cfg:/conf/zoo.cfg --entrypoint bash", f"-c '. zkserver-entrypoint' bash sh -c '{START}'"),
    "link with the official entrypoint's name": (
        f"{VARIABLES} --user 0",
        "sh -c 'ln -s /usr/bin/zkserver-entrypoint /docker-entrypoint.sh && exec /docker-entrypoint.sh zkServer.sh start-foreground'",
    ),
    "own script in place of zkServer.sh": (
        "-v /srv/own.cfg:/own.cfg -v /srv/script:/script --user 0",
        f"sh -c 'cp --remove-destination /script /usr/bin/zkServer.sh; {START}'",
    ),
    "zkcli beside zkserver": ("-v /srv/own.cfg:/conf/zoo.cfg", f"sh -c '$(dirname $(command -v zkserver))/zkcli --version && {START}'"),
    "second entrypoint": (f"{VARIABLES} {AS_MEMBER}", "sh -c 'ZOO_MY_ID=2 exec zkserver-entrypoint zkServer.sh start-foreground'"),
    "edited file": (
        "-e ZOO_4LW_COMMANDS_WHITELIST='*'",
        f"sh -c '{WRITE}; sed -i s/=2000/=1234/ /conf/zoo.cfg; {START}'",
    ),
}


@pytest.fixture(scope="module", autouse=True)
def own_files(engine):
    engine.sh("cat >/srv/own.cfg; chown 1000 /srv/own.cfg", stdin=OWN_FILE)
    engine.sh("cat >/srv/member.cfg", stdin=f"{OWN_FILE}{MEMBER}\nstandaloneEnabled=false\ninitLimit=5\nsyncLimit=2\n")
    engine.sh("cat >/srv/script; chmod 755 /srv/script", stdin='#!/bin/sh\ncp -n /own.cfg /conf/zoo.cfg\nexec /usr/bin/zkserver "$@"\n')


def assert_configured(host):
    query = "echo conf | nc -w 5 127.0.0.1 2181"
    host.wait_until(f"{query} | grep tickTime || ! docker top zk")
    assert "tickTime=1234" in host.sh(query).split()


@pytest.mark.parametrize("options, command", OFFICIAL.values(), ids=OFFICIAL)
def test_set_up_for_the_official_image(host, options, command):
    host.sh(f"docker run -d --name zk -p 2181:2181 {options} {SERVER_IMAGE} {command}")
    assert_configured(host)
    host.sh("docker exec zk zkcli create /port 8000; docker restart -t 1 zk")
    assert_configured(host)
    assert host.sh("docker exec zk zkserver-entrypoint status; docker exec zk zkcli get /port").endswith("\n8000")


@pytest.mark.parametrize("options, command", WITH_OWN_FILES.values(), ids=WITH_OWN_FILES)
def test_set_up_with_own_files_leaves_them_alone(host, options, command):
    host.sh(f"docker run -d --name zk -p 2181:2181 {options} {SERVER_IMAGE} {command}")
    assert_configured(host)
    assert host.sh("cat /srv/own.cfg") == OWN_FILE.strip()


@pytest.mark.parametrize("check", ["echo ruok | nc -w 2 localhost 2181 | grep imok", "nc -z localhost 2181", "zkServer.sh status"])
def test_health_check(host, check):
    host.sh(f"docker run -d --name zk -e ZOO_4LW_COMMANDS_WHITELIST=ruok,srvr --health-interval 1s --health-cmd '{check}' {SERVER_IMAGE}")
    host.wait_until("docker inspect -f '{{.State.Health.Status}}' zk | grep -x healthy")


def test_a_script_can_install_its_own_nc(host):
    script = "ln -s true /usr/bin/nc && readlink -f $(command -v nc)"
    assert host.sh(f"docker run --rm --user 0 {SERVER_IMAGE} sh -c '{script}'") == "/usr/bin/true"


@pytest.mark.parametrize("volume", ["/data", "/datalog"])
def test_remedy_for_a_directory_that_docker_has_created(host, volume):
    done = host.run(f"docker run --name zk -p 2181:2181 -v /srv/new{volume}:{volume} {VARIABLES} {SERVER_IMAGE}")
    remedy = re.search(f"`(chown .*) DIRECTORY` for the directory that is mounted at {volume},", done.stderr)
    assert done.returncode == 1 and remedy, done.stderr
    host.sh(f"{remedy[1]} /srv/new{volume}; docker start zk")
    assert_configured(host)


@pytest.mark.parametrize(
    "options, command",
    [("-v /srv/own.cfg:/conf/zoo.cfg -v /srv/root:/datalog -d", ""), ("-v /srv/root:/datalog:ro", "zkserver version")],
    ids=["unused directory", "command that does not write"],
)
def test_no_remedy_for_a_directory_that_the_server_does_not_write(host, options, command):
    host.sh(f"docker run --name zk -p 2181:2181 {options} {SERVER_IMAGE} {command}")
    if not command:
        assert_configured(host)
    assert "entrypoint:" not in host.sh("docker logs zk 2>&1")
