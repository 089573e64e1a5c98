# SPDX-License-Identifier: Apache-2.0
"""The Compose example and a container that shares its mount, which the guide's commands start and remove."""
import pytest
from host import read_blocks

COMPOSE = "docker compose -f examples/compose/compose.yaml"
SERVERS = ["zk1", "zk2", "zk3"]
# It prints the name of each file that has been stored. Unlike a shell's redirection, dd reports an error from close.
WRITER = """for n in $(seq 5000); do
    [ ! -e /tmp/stop ] || break
    printf $n | dd of=/zk/tree/$0/$n 2>/dev/null && echo $n
    sleep 0.05
done"""


@pytest.fixture(scope="module")
def ensemble(engine):
    (start,) = read_blocks("An ensemble with Compose")
    share, removal = read_blocks("Share a mount with other containers")
    try:
        engine.sh(start)
        assert engine.sh(share).endswith("\nhello")
        yield engine
        engine.sh(removal)
        assert engine.sh("docker ps -aq; ls /srv/zkfs") == ""
    finally:
        engine.remove_containers()


def wait_for_more_writes(host):
    count = "docker logs writer | wc -l"
    host.wait_until(f"[ $({count}) -gt {int(host.sh(count)) + 3} ]")


def test_published_ports_lead_to_one_ensemble(ensemble):
    modes = ensemble.sh("for port in 2181 2182 2183; do echo srvr | nc 127.0.0.1 $port | sed -n 's/^Mode: //p'; done")
    assert sorted(modes.split()) == ["follower", "follower", "leader"]


def test_another_container_receives_events(ensemble):
    # The host's /usr supplies inotifywait.
    ensemble.sh("docker run -d --name watcher --user 2000 -v /usr:/usr:ro -v /srv/zkfs:/zk:rslave debian:12-slim"
                " inotifywait -e close_write /zk/tree")
    ensemble.wait_until("docker logs watcher 2>&1 | grep established")
    ensemble.sh("docker exec zkfs-zk1-1 zkcli create /news 1")
    assert "CLOSE_WRITE,CLOSE news" in ensemble.sh("docker logs -f watcher; docker rm -f watcher")


@pytest.mark.parametrize("action", ["stop", "restart", "kill"])
@pytest.mark.parametrize("service", [*SERVERS, "mount"])
def test_no_acknowledged_write_is_lost(ensemble, service, action):
    directory, container = f"{action}-{service}", f"zkfs-{service}-1"
    ensemble.sh(f"mkdir /srv/zkfs/tree/{directory}; docker rm -f writer")
    ensemble.sh(f"docker run -d --name writer -v /srv/zkfs:/zk:rslave debian:12-slim sh -c '{WRITER}' {directory}")
    wait_for_more_writes(ensemble)
    ensemble.sh(f"docker {action} {container}")
    if action == "stop":
        assert ensemble.sh(f"docker wait {container}") == "0"
    if service in SERVERS:
        wait_for_more_writes(ensemble)
    elif action != "restart":
        assert ensemble.run("docker exec writer touch /zk/tree/local").returncode == 1
    ensemble.sh(f"docker start {container}; {COMPOSE} up --wait")
    wait_for_more_writes(ensemble)
    ensemble.sh("docker exec writer touch /tmp/stop || true; docker wait writer")  # The writer's end can kill touch.
    written = ensemble.sh("docker logs writer; docker rm writer >/dev/null").split()
    for server in SERVERS:
        reads = "".join(f"get /{directory}/{name}\n" for name in written)
        stored = ensemble.sh(f"docker exec -i zkfs-{server}-1 zkcli", stdin=f"sync /\n{reads}")
        assert [line for line in stored.splitlines() if line.isdigit()] == written


def test_data_outlive_the_containers(ensemble):
    ensemble.sh(f"{COMPOSE} down; {COMPOSE} up --wait")
    assert ensemble.sh("docker exec app cat /zk/tree/greeting") == "hello"
