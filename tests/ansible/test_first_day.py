# SPDX-License-Identifier: Apache-2.0
"""Six bare hosts get the deployment of docs/ansible.md. The tests run in order."""
import re

from deployment import ADMIN, FOLLOWERS, HOSTS, INVENTORY, SERVERS, read_block, wait_for, with_servers


def test_a_first_run_needs_every_server(fleet):
    fleet.refuses("the first run needs all servers and publishers", "--limit", "zk1,zk2,ci")
    assert not fleet.secrets.exists()


def test_a_bad_inventory_is_refused(fleet):
    fleet.refuses("same zkserver_id", inventory=with_servers("zk1:1", "zk2:2", "zk3:2"))
    fleet.refuses("Set zkfs_packages", "--limit", "zk1", zkfs_packages="missing")


def test_check_mode_leaves_bare_hosts_bare(fleet):
    assert fleet.deploy("--check", "--diff").changed == set(HOSTS)
    assert not fleet.secrets.exists()
    for host in HOSTS:
        fleet.on(host, "! ls -d /var/lib/zk* /etc/zk* 2>/dev/null | grep . && ! getent group zkfs")


def test_one_run_deploys_bare_hosts_and_shows_no_secret(fleet):
    fleet.write("hosts", INVENTORY)
    output = fleet.sh("export ANSIBLE_VERBOSITY=6 ANSIBLE_DIFF_ALWAYS=1\n" + read_block("ansible-playbook"))
    assert "SSH: EXEC" in output and "+db.autocreate=false" in output
    assert f"Back up {fleet.secrets}," in output
    fleet.check_no_leak(output, fleet.list_secrets())
    assert {path.stat().st_mode & 0o077 for path in [fleet.secrets, *fleet.secrets.iterdir()]} == {0}


def test_a_good_version_rolls_out_and_a_bad_one_is_rolled_back(deployed):
    deployed.check_rollout("good")
    run = deployed.publish_page("bad", status=500)
    assert run.status == 1 and "the previous value is restored" in run.output, run
    assert [deployed.on(host, "curl -sS http://localhost/") for host in FOLLOWERS] == ["good", "good"]


def test_the_commands_of_the_guide_and_of_the_run_work(deployed):
    assert "web" in deployed.sh(read_block("ssh ci sudo zkcli"))
    publish, zkcli = re.findall(r'"    (zk.*)"', deployed.deploy("--limit", "web1").output)
    assert "web" in deployed.on("ci", zkcli)
    assert "web2 applied" in deployed.on("ci", f"sed s/good/better/ /mnt/zk/web/nginx.conf >/tmp/new; {publish.replace('SOURCE', '/tmp/new')}")


def test_every_host_passes_the_strict_checks(deployed):
    deployed.check_strictly()


def test_a_second_run_changes_nothing_in_any_order(deployed):
    assert deployed.deploy(inventory=with_servers("zk3:3", "zk1:1", "zk2:2")).changed == set()
    assert deployed.deploy("--check").changed == set()


def test_a_follower_can_only_read_the_configuration(deployed):
    assert deployed.zkcli("web1", "follower", "get /app/web/nginx.conf").status == 0
    for command in ("set /app/web/nginx.conf x", "delete /app/web/nginx.conf", "create /app/web/x", "create /app/web/rollout/x",
                    "set /app/web/history/log x", "create /x", "setquota -N 1 /app"):
        assert "Insufficient permission" in deployed.zkcli("web1", "follower", command).output, command
    assert "Insufficient permission" in deployed.zkcli("web1", None, "get /app/web/nginx.conf").output
    assert deployed.on("web1", "ls /etc/zkfs").split() == ["ca.pem", "follower.auth", "host.pem", "mnt-zk.conf"]
    assert "'digest,'admin:" in deployed.on("zk1", f"zkcli -server zk1:2281 {ADMIN} getAcl /zookeeper/quota")


def test_the_disk_cache_has_no_group_and_no_history(deployed):
    deployed.on("web1", "until grep -qx 'cache current' /mnt/zk/.zk/session; do sleep 0.2; done")
    cache = deployed.on("web1", "cat /var/cache/zkfs-mnt-zk/* | tr -cd '[:print:]'")
    assert "nginx.conf" in cache and "turns" not in cache and "history" not in cache


def test_the_servers_take_backups(deployed):
    for server in SERVERS:
        deployed.on(server, "systemctl is-enabled zkserver-backup.timer; systemctl is-active zkserver-backup.timer")
    export = deployed.on("zk1", "systemctl start zkserver-backup; zkserver export /app/web/nginx.conf $(ls /var/lib/zkserver-backups/*.snapshot | tail -n 1)")
    assert "listen 80" in export


def test_a_server_and_a_follower_come_back_after_a_power_cut(deployed):
    deployed.fleet("halt", "zk1", "web1")
    deployed.fleet("boot", "zk1", "web1")
    deployed.await_roles()
    run = deployed.attempt("on", "ci", "zkfsctl wait /mnt/zk/web/nginx.conf --group /mnt/zk/web/rollout --hosts 2 --timeout 1m")
    assert run.status == 0, run
    # The report may still be that of the lost session, after whose end the host is absent for a moment.
    assert deployed.publish_page("after the cut").status in (0, 3)
    wait_for(lambda: deployed.succeeds("web1", "curl -sS http://localhost/ | grep 'after the cut'"))
    wait_for(lambda: deployed.on("ci", "ls /mnt/zk/web/rollout/hosts").split() == FOLLOWERS)
