# SPDX-License-Identifier: Apache-2.0
"""The rules for later runs: restarts, lost disks, other members, and what a run refuses."""
import contextlib
import os
import signal

from deployment import ADMIN, FOLLOWERS, HOSTS, SERVERS, wait_for, with_servers

CONFIG = "/etc/zkserver/zoo.cfg"
SERVERS_ONLY = ("--limit", "zkservers")


def restarted_since(fleet, before):
    """Returns the servers that have restarted, in that order."""
    after = fleet.start_times(list(before))
    return sorted((server for server in before if after[server] != before[server]), key=after.get)


def list_members(fleet):
    return fleet.on("zk1", f"zkcli -server zk1:2281 {ADMIN} config | sed -n 's/^server[^=]*=\\([^:]*\\).*/\\1/p'").split()


def change_setting(fleet):
    """Sets a value that no earlier test has set, and returns its line of zoo.cfg."""
    value = int(fleet.on("zk1", f"sed -n 's/^maxClientCnxns=//p' {CONFIG}") or 100) + 1
    fleet.set_variables("setting", zkserver_settings={"maxClientCnxns": value})
    return f"maxClientCnxns={value}"


@contextlib.contextmanager
def holding_start(fleet, server):
    """Holds up the next start of the server. Yields a function that waits until the start is being held."""
    drop_in = "/run/systemd/system/zkserver.service.d"
    fleet.on(server, f"""
        mkdir -p {drop_in}; touch /run/hold
        printf '%s\\n' [Service] 'ExecStartPre=sh -c "while [ -e /run/hold ]; do sleep 0.2; done"' >{drop_in}/hold.conf
        systemctl daemon-reload""")
    try:
        yield lambda: wait_for(lambda: fleet.on(server, "systemctl show -P SubState zkserver") == "start-pre", timeout=600)
    finally:
        fleet.on(server, f"rm -r /run/hold {drop_in}; systemctl daemon-reload")


def test_a_new_version_is_installed_under_writes_with_the_leader_last(deployed):
    version = deployed.make_newer("newer")
    deployed.set_variables("setting")
    (deployed.home / "release").rename(deployed.home / "older")
    (deployed.home / "newer").rename(deployed.home / "release")
    deployed.sh("mv older/*.tar.gz release; rm -r older")
    order, before = deployed.await_roles(), deployed.start_times()
    followers = deployed.start_times(FOLLOWERS, "zkfsctl-follow-nginx")
    with deployed.under_writes():
        deployed.deploy()
    assert restarted_since(deployed, before) == order
    for host in HOSTS:
        program, unit = ("zkserver", "zkserver") if host in SERVERS else ("zkfs", "zkfs@mnt-zk")
        found = deployed.on(host, f"readlink /proc/$(systemctl show -P MainPID {unit})/exe; dpkg-query -Wf '${{Version}}' {program}")
        assert found.split() == [f"/usr/bin/{program}", version]
    assert not followers.items() & deployed.start_times(FOLLOWERS, "zkfsctl-follow-nginx").items()
    deployed.check_rollout("upgraded")


def test_an_interrupted_restart_is_continued(deployed):
    first, second, leader = deployed.await_roles()
    line, before = change_setting(deployed), deployed.start_times()
    with holding_start(deployed, first) as await_hold:
        playbook = deployed.start_play(*SERVERS_ONLY)
        await_hold()
        os.killpg(playbook.pid, signal.SIGKILL)
        deployed.finish(playbook)
    deployed.await_roles()
    assert restarted_since(deployed, before) == [first]
    # On this server, a run was interrupted between writing the file and the restart, which a handler would forget.
    deployed.on(second, f"sed -i '/^maxClientCnxns=/d; /^server.1=/i {line}' {CONFIG}")
    assert deployed.on(second, f"cat {CONFIG}") == deployed.on(first, f"cat {CONFIG}")
    deployed.deploy(*SERVERS_ONLY)
    assert restarted_since(deployed, before) == [first, second, leader]


def test_a_member_that_dies_during_the_run_stops_the_restarts(deployed):
    first, second, leader = deployed.await_roles()
    change_setting(deployed)
    before = deployed.start_times([first, second])
    with holding_start(deployed, first) as await_hold:
        playbook = deployed.start_play(*SERVERS_ONLY, zkserver_timeout=20)
        await_hold()
        deployed.on(leader, "systemctl stop zkserver")
    run = deployed.finish(playbook)
    assert run.status != 0 and "not all members serve" in run.output, run
    assert restarted_since(deployed, before) == [first]

    deployed.refuses(f"First repair {leader}", "--limit", second)
    deployed.deploy(*SERVERS_ONLY)
    assert deployed.start_times()[leader] < deployed.start_times()[second]


def test_an_unreachable_server_keeps_only_restarts_from_happening(deployed):
    deployed.fleet("halt", "zk3")
    try:
        deployed.await_roles(["zk1", "zk2"])
        deployed.refuses("First repair zk3", *SERVERS_ONLY, zkserver_settings={"maxClientCnxns": 7})
        deployed.on("web1", "systemctl disable --now zkfsctl-follow-nginx")
        run = deployed.play("--limit", "zk3,web1")
        assert run.status == 4 and run.changed == {"web1"}, run
        deployed.on("web1", "systemctl is-active zkfsctl-follow-nginx")
    finally:
        deployed.fleet("boot", "zk3")


def test_a_bad_setting_restarts_no_server(deployed):
    before = deployed.start_times()
    run = deployed.play(*SERVERS_ONLY, zkserver_settings={"tickTime": "soon"})
    assert run.status != 0 and "failed to validate" in run.output, run
    assert restarted_since(deployed, before) == []
    deployed.deploy(*SERVERS_ONLY)


def test_a_member_that_keeps_losing_its_leader_stops_the_restarts(deployed):
    first, _, _ = deployed.await_roles()
    before = deployed.start_times()
    try:
        run = deployed.play(*SERVERS_ONLY, zkserver_settings={"tickTime": 2}, zkserver_timeout=30)
        assert run.status != 0, run
        assert restarted_since(deployed, before) == [first]
    finally:
        deployed.on(first, "systemctl stop zkserver")
        deployed.deploy(*SERVERS_ONLY)


def test_a_second_server_with_the_same_id_is_refused(deployed):
    inventory = with_servers("zk1:1", "zk2:2", "zk3:3").replace("zkserver_id=3", "zkserver_id=3 ansible_host=zk4")
    deployed.fleet("create", "zk4")
    try:
        deployed.refuses("a member is serving at zk3", "--limit", "zk3", inventory=inventory)
    finally:
        deployed.fleet("halt", "zk4")


def test_skipped_tasks_restart_no_server(deployed):
    before, settings = deployed.start_times(), {"maxClientCnxns": 7}
    assert not deployed.play("--tags", "zkservers", zkserver_settings=settings).changed
    for task in ("Make the plan, or refuse the run", "Compare the server with the plan", "Prepare an empty server"):
        run = deployed.play("--start-at-task", task, zkserver_settings=settings)
        assert not run.changed, run
    assert restarted_since(deployed, before) == []


def test_a_reinstalled_server_does_not_lose_a_write(deployed):
    """Only zk2 and zk3 have the write when zk2 is reinstalled. If zk2 voted, it would elect zk1."""
    deployed.on("zk1", "systemctl stop zkserver")
    deployed.await_roles(["zk2", "zk3"])
    path = deployed.on("zk2", f"zkcli -server zk2:2281 {ADMIN} create -s /precious kept 2>&1").split()[-1]
    deployed.fleet("halt", "zk3")
    deployed.fleet("create", "zk2")
    try:
        deployed.on("zk1", "systemctl start zkserver")
        deployed.sh("scp release/zkserver_*.deb zk2:")
        deployed.on("zk2", "apt-get update; apt-get install -y /home/deploy/zkserver_*.deb")
        assert wait_for(lambda: deployed.role_of("zk2")) == "standalone"
        deployed.refuses("are no majority", "--limit", "zk1,zk2")

        # The host of zk3 answers again, but its server stays down while the others start.
        (deployed.directory / "hosts/zk3/etc/systemd/system/multi-user.target.wants/zkserver.service").unlink()
        deployed.fleet("boot", "zk3")
        run = deployed.play("--limit", "zk1,zk2", zkserver_timeout=20)
        assert run.status != 0 and "has not joined a leader" in run.output, run
        deployed.on("zk2", f"systemctl is-active zkserver; grep -q ^server.3 {CONFIG}")
    finally:
        deployed.fleet("boot", "zk3")
        deployed.deploy(*SERVERS_ONLY)
    for server in SERVERS:
        assert deployed.on(server, f"zkcli -server {server}:2281 {ADMIN} get {path}") == "kept"
    deployed.check_strictly()


def test_a_server_with_a_new_disk_joins(deployed):
    deployed.on("zk1", "systemctl stop zkserver; rm -r /var/lib/zkserver; mkdir /var/lib/zkserver")
    assert deployed.deploy("--limit", "zk1").changed == {"zk1"}
    deployed.on("zk1", f"zkcli -server zk1:2281 {ADMIN} ls / | grep -w app")


def test_empty_servers_found_no_second_ensemble(deployed):
    formed = deployed.secrets / "formed"
    for server in SERVERS:
        deployed.on(server, "systemctl stop zkserver; mv /var/lib/zkserver /var/lib/unmounted")
    try:
        deployed.refuses("are no majority", *SERVERS_ONLY)
    finally:
        for server in SERVERS:
            deployed.on(server, "mv /var/lib/unmounted /var/lib/zkserver; systemctl start zkserver")

    # Only the publisher remembers the ensemble here.
    deployed.fleet("create", "zk4", "zk5", "zk6")
    formed.unlink()
    try:
        deployed.refuses("are no majority", *SERVERS_ONLY, inventory=with_servers("zk4:1", "zk5:2", "zk6:3"))
    finally:
        formed.touch(0o600)
        deployed.fleet("halt", "zk4", "zk5", "zk6")


def test_other_ids_are_refused(deployed):
    deployed.refuses("has the id 2, but the inventory says 1", "--limit", "zk3", inventory=with_servers("zk1:2", "zk2:1", "zk3:3"))


def test_foreign_data_are_refused(deployed):
    inventory = with_servers("zk1:1", "zk2:2", "zk3:3", "zk4:4")
    deployed.fleet("create", "zk4")
    try:
        deployed.on("zk4", "mkdir -p /var/lib/zookeeper/version-2; touch /var/lib/zookeeper/version-2/snapshot.0")
        deployed.refuses("the data of Apache ZooKeeper", *SERVERS_ONLY, inventory=inventory)
        deployed.sh("scp release/zk{server,cli}_*.deb zk4:")
        deployed.on("zk4", """
            rm -r /var/lib/zookeeper
            apt-get update; apt-get install -y /home/deploy/*.deb
            zkcli -waitforconnection create /theirs""")
        deployed.refuses("that this deployment has not created", *SERVERS_ONLY, inventory=inventory)
    finally:
        deployed.fleet("halt", "zk4")


def test_the_members_change_under_writes(deployed):
    deployed.fleet("create", "zk4", "zk5")
    changed = with_servers("zk1:1", "zk2:2", "zk3:3", "zk4:4", "zk5:5")
    deployed.refuses("needs all servers in the run", "--limit", "zk1,zk4", inventory=changed)
    with deployed.under_writes():
        deployed.deploy(inventory=changed)
        assert list_members(deployed) == [*SERVERS, "zk4", "zk5"]
        deployed.on("web1", "grep zk5:2281 /etc/zkfs/mnt-zk.conf")
        deployed.deploy()
        assert list_members(deployed) == SERVERS
        deployed.fleet("halt", "zk4", "zk5")
    deployed.check_strictly()


def test_a_server_is_exchanged_for_one_with_another_name(deployed):
    deployed.fleet("create", "zk4")
    deployed.refuses("The member 3 is zk3", *SERVERS_ONLY, inventory=with_servers("zk1:1", "zk2:2", "zk4:3"))
    with deployed.under_writes():
        deployed.deploy(*SERVERS_ONLY, inventory=with_servers("zk1:1", "zk2:2", "zk4:4"))
        assert list_members(deployed) == ["zk1", "zk2", "zk4"]
        deployed.on("zk3", "systemctl stop zkserver")
        # zk3 returns with its old data.
        deployed.deploy(*SERVERS_ONLY)
        assert list_members(deployed) == SERVERS
        deployed.fleet("halt", "zk4")


def test_a_backup_is_restored_after_all_disks_are_lost(deployed):
    deployed.check_rollout("backed up")
    deployed.sh("""
        ssh zk1 'sudo systemctl start zkserver-backup && sudo sh -c "cat \\$(ls /var/lib/zkserver-backups/*.snapshot | tail -n 1)"' >backup
        rm secrets/formed""")
    for server in SERVERS:
        deployed.on(server, "systemctl stop zkserver; rm -r /var/lib/zkserver/* /var/lib/zkfs-hosts/formed")
    deployed.on("ci", "rm /var/lib/zkfs-hosts/formed; systemctl stop zkfs@mnt-zk")
    deployed.deploy("--limit", "zkservers,zkfs_publishers")
    for server in SERVERS:
        deployed.on(server, "systemctl stop zkserver")
        deployed.sh(f"scp backup {server}:/tmp; ssh {server} sudo zkserver restore /tmp/backup")
    for server in SERVERS:
        deployed.on(server, "systemctl start zkserver")
    deployed.await_roles()
    for host in ("ci", *FOLLOWERS):
        deployed.on(host, "systemctl reload 'zkfs@*'")
    assert "backed up" in deployed.on("ci", "cat /mnt/zk/web/nginx.conf")
    wait_for(lambda: deployed.on("ci", "ls /mnt/zk/web/rollout/hosts").split() == FOLLOWERS)
    deployed.check_rollout("restored")
