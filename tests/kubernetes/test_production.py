# SPDX-License-Identifier: Apache-2.0
"""A release with the defaults moves to the production values, changes a password, loses nodes, and is rebuilt from a backup.

Meanwhile an application on node1 saves, watches and holds a lock and a service, and a job runs under `zkfsctl lock`.
"""
import re

import pytest
from application import APPLICATION, WEB, Application
from node import AVAILABLE, CHART, NODES, OBJECTS, ROLLED_OUT, SHORT_DELAY, UPGRADE, read_functions, read_guide, wait_for

pytestmark = pytest.mark.xdist_group("mount")

SECRETS, INSTALL = read_guide()["Install"]
OFFER, REQUIRE = read_guide()["Secure a running release"]
BACK_UP, LIST, FETCH, RESTORE = read_guide()["Back up and restore"]
SWITCH_USER, RETIRE_PASSWORD = read_guide()["Change a password"]
TLS = "-server zk -o tls,tls_ca=/tls/client/ca.pem"
BOTH_USERS = ["'sasl,'zkfs", ":", "cdrwa", "'sasl,'zkfs2", ":", "cdrwa"]
# These ids are like those that OpenShift assigns.
OWN_IDS = "server.runAsUser=1000660000,server.runAsGroup=,server.fsGroup=1000660000"


@pytest.fixture(scope="module")
def application(node):
    node.sh(SECRETS)
    node.sh(f"helm install zkfs {CHART} {APPLICATION},{SHORT_DELAY}; {ROLLED_OUT}")
    return Application(node)


@pytest.fixture
def leaders_node(cluster, node, application):
    """Another than the application's. No other module runs meanwhile, and a job under a lock must outlast the test."""

    def find():
        for pod, host in locate_servers(node).items():
            if "Mode: leader" in node.run(f"kubectl exec {pod} -- zkserver status").stdout:
                if host != node.name:
                    return host
                node.sh(f"kubectl exec {pod} -- zkserver yield")

    with cluster.lock("nodes"):
        # Until then, DNS caches can have a member's old address.
        node.sh(AVAILABLE)
        name = wait_for("a leader on another node", find)
        job = f"kubectl exec {node.await_mount()} -- zkfsctl lock /run/zkfs/tree/cron -- sh -c 'echo $$; exec sleep infinity'"
        node.sh(f": >job; {job} >job 2>job.log &")
        pid = wait_for("the job", lambda: node.sh("cat job"))
        yield name
        node.sh(f"cat job.log; kill {pid}")


def locate_servers(node):
    return {pod["metadata"]["name"]: pod["spec"].get("nodeName") for pod in node.get("pods -l app=zkserver")["items"]}


def test_unchanged_values_restart_nothing(node, application):
    objects = node.sh(f"{OBJECTS},controllerrevisions,pods")
    node.sh("helm get values zkfs -o yaml >values")
    for values in ("--reset-then-reuse-values", "--reuse-values", "-f values"):
        node.sh(f"helm upgrade zkfs {CHART} {values}; {ROLLED_OUT}")
        assert node.sh(f"{OBJECTS},controllerrevisions,pods") == objects
    node.sh("helm rollback zkfs 1")
    application.noticed_nothing()


def test_production_values_without_an_outage(node, application):
    objects, writer = node.sh(OBJECTS), node.start("writer")
    node.sh(OFFER)
    report = writer()
    assert (report["missing"], report["lost_sessions"]) == ([], 0)
    node.sh("kubectl delete pod writer")
    application.holder("secure")
    application.holder("close_draft")  # unstored bytes would delay the new ACL
    application.noticed_nothing()
    assert "WARNING" not in node.sh(OFFER.partition("step -f")[0] + REQUIRE)
    application.noticed_nothing()
    assert node.sh(OBJECTS) == objects


def test_a_client_without_a_login_reads_nothing(node, application):
    assert node.zkcli(f"{TLS},jaas=/conf/zoo_jaas.conf get /apps/web/port") == "8000"
    assert "auth" in node.refusal(f"kubectl exec zk-0 -- zkcli {TLS} get /apps/web/port").lower()
    node.refusal("kubectl exec zk-0 -- zkcli -o jaas=/conf/zoo_jaas.conf -timeout 4000 get /apps/web/port")
    page = node.sh(f"curl -si {node.get('pod/zk-0')['status']['podIP']}:8080/znode/export?path=/apps/web/port")
    assert page.split()[1] in ("401", "403")
    node.sh(f"echo hunter2 >{WEB}/password")
    assert node.zkcli(f"{TLS},jaas=/conf/zoo_jaas.conf getAcl /apps/web/password").split() == BOTH_USERS


def test_a_new_password_fails_no_write_and_ends_no_lock(node, application):
    def read_as(user, password):
        zkcli = f"umask 077; cat >/tmp/auth; zkcli {TLS},auth_file=/tmp/auth get /apps/web/password"
        return node.run(f"kubectl exec -i zk-0 -- sh -c '{zkcli}'", f"sasl:{user}:{password}\n")

    functions = read_functions("Change a password")
    old, kept = node.sh(functions + "get server-password").split(",")
    assert read_as("zkfs", old).stdout.strip() == "hunter2"
    node.sh(SWITCH_USER + RETIRE_PASSWORD)
    application.noticed_nothing()
    new, second = node.sh(functions + "get server-password").split(",")
    assert second == kept and "auth" in read_as("zkfs", old).stderr.lower()
    assert read_as("zkfs", new).stdout.strip() == "hunter2"
    # The next change begins with the switch back to the first user.
    assert "still use zkfs2" in node.refusal(functions + "change_password_of zkfs2")
    node.sh(functions + "switch_mounts_to zkfs")
    assert node.sh(functions + "get client-user; get client-password") == f"zkfs{new}"
    application.noticed_nothing()


def test_a_second_mount_is_refused(node, application):
    values = "-n staging --set server.enabled=false,mount.hosts=zk"
    node.sh("kubectl create namespace staging")
    for command in (f"helm install zkfs {CHART} {values}", f"helm template {CHART} {values},mount.exclusive=false | kubectl -n staging apply -f -"):
        assert "default has the mount" in node.refusal(command)


def test_drain(node, application, leaders_node):
    node.sh(f"kubectl drain {leaders_node} --ignore-daemonsets --timeout=5m")
    node.wait_to_see("didn't match pod anti-affinity", "kubectl get pods -l app=zkserver -o jsonpath='{..message}'")
    application.noticed_nothing()
    node.sh(f"kubectl uncordon {leaders_node}; {ROLLED_OUT}")
    assert set(locate_servers(node).values()) == set(NODES)


def test_power_cut(cluster, node, application, leaders_node):
    cluster.control("off", leaders_node[-1])
    # That takes longer than a session lasts.
    node.sh(f"kubectl wait node/{leaders_node} --for=condition=Ready=Unknown --timeout=5m")
    application.noticed_nothing()
    node.sh(f"echo missed >{WEB}/news")
    cluster.control("boot", leaders_node[-1])
    cluster.log_in(leaders_node).wait_to_see("missed", f"cat {WEB}/news")
    node.sh(ROLLED_OUT)
    application.noticed_nothing()


def test_backups_beyond_the_limit_are_removed(cluster, node, application):
    directory = cluster.root / "volumes" / node.get("pvc/zk-backups")["spec"]["volumeName"][1:]
    for name in ("notes", "zk-20200101T000000Z.snapshot", "zk-20210101T000000Z.snapshot"):
        (directory / name).touch()
    node.upgrade("backup.keep=2")
    node.sh(BACK_UP)
    notes, older, newest = sorted(directory.glob("[!.]*"))
    assert notes.name == "notes" and older.name > "zk-2021"
    assert b"hunter2" in newest.read_bytes()


def test_finished_backups_do_not_keep_a_volume_from_being_replaced(node, application):
    node.sh(AVAILABLE)
    node.sh(BACK_UP.replace(" && kubectl delete job/backup-now", ""))
    assert node.get("job/backup-now")["spec"]["ttlSecondsAfterFinished"] == 7200
    volume = node.get("pvc/data-zk-0")["spec"]["volumeName"]
    node.play("Replace a server's volume")
    assert node.get("pvc/data-zk-0")["spec"]["volumeName"] != volume
    assert node.zkcli(f"{TLS},jaas=/conf/zoo_jaas.conf -server zk-0.zk-members get /apps/web/password") == "hunter2"
    application.noticed_nothing()
    node.sh("kubectl delete job/backup-now")


def test_a_new_release_is_restored_from_the_backup(node, application):
    node.sh("helm uninstall zkfs; kubectl delete pods --all --now; kubectl delete pvc -l app=zkserver")
    node.sh("kubectl create serviceaccount servers; kubectl create serviceaccount mounts")
    accounts = "server.serviceAccountName=servers,mount.serviceAccountName=mounts"
    # The old mounts may have looked up the Service after its deletion, and the DNS cache keeps that answer for 30 s.
    await_name = "until getent ahostsv4 zk.default.svc.cluster.local; do sleep 1; done"
    output = node.sh(INSTALL.replace("--wait", f"--wait --set backup.suspend=true,{OWN_IDS},{accounts},{SHORT_DELAY}; {await_name}"))
    assert output.count("POD LOGS") == 2
    assert node.sh("kubectl exec zk-0 -- stat -c %u /data/version-2/ackedZxid") == "1000660000"
    assert (output.count(":participant"), output.count("Succeeded"), output.count("WARNING")) == (3, 2, 1)
    assert "takes no backups" in output and node.get("cronjob/zk-backup")["spec"]["suspend"]
    assert node.zkcli(f"{TLS},jaas=/conf/zoo_jaas.conf ls /") == "[zookeeper]"
    assert node.zkcli(f"{TLS},jaas=/conf/zoo_jaas.conf getAcl /").split() == BOTH_USERS
    node.sh("echo 1 >/run/zkfs/tree/later")
    name = max(re.findall(r"zk-\w+\.snapshot", node.sh(LIST)))
    node.sh(f"name={name}\n{FETCH}")
    assert "epoch 2000000 begins" in node.sh(RESTORE.replace("&& restore", "&& restore --epoch=2000000"))
    node.await_mount()
    assert node.sh(f"test ! -e /run/zkfs/tree/later; echo 1 | tee {WEB}/new; cat {WEB}/password") == "1\nhunter2"


def test_the_mount_keeps_an_identity_of_its_own(node, application):
    node.sh("kubectl create secret generic zkfs-login --from-literal=auth=digest:app:secret")
    node.upgrade("mount.loginSecret=zkfs-login,mount.acl={auth::cdrwa},mount.serviceAccountName=")
    assert "serviceAccountName" not in node.get("daemonset/zkfs")["spec"]["template"]["spec"]
    node.await_mount()
    node.sh(f"echo 1 >{WEB}/both")
    acl = node.zkcli(f"{TLS},jaas=/conf/zoo_jaas.conf getAcl /apps/web/both")
    assert "'sasl,'zkfs" in acl and "'digest,'app:" in acl


def test_a_growth_without_nodes_is_undone(node, application):
    node.sh(AVAILABLE)
    servers = node.sh("kubectl get pods zk-{0,1,2} -o jsonpath='{..uid}'")
    assert "by two at a time" in node.refusal(f"{UPGRADE} --set server.replicas=7")
    node.upgrade("server.replicas=5")
    assert "helm rollback --no-hooks zkfs" in node.refusal(f"{UPGRADE} --set server.replicas=3")
    node.sh(f"helm rollback --no-hooks zkfs; {ROLLED_OUT}")
    assert node.sh("kubectl get pods zk-{0,1,2} -o jsonpath='{..uid}'") == servers
