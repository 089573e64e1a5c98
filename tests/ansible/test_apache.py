# SPDX-License-Identifier: Apache-2.0
"""Mounts and followers use an existing ensemble of Apache's servers, which runs on the control machine."""
import shutil

import pytest
from deployment import wait_for

JARS = ["zookeeper", "slf4j-simple", "servlet-api", *(f"netty-{part}" for part in "buffer codec common handler resolver transport".split())]
INVENTORY = "[zkfs_publishers]\nweb3\n[zkfs_followers]\nweb4\n[all:vars]\nzkfs_packages=../release\n"
FOLLOW = [{"name": "port", "source": "port", "to": "/etc/port", "verify": "! grep -qx 1 /etc/port"}]


def list_servers(port):
    return ",".join(f"control:{port + n}" for n in range(3))


@pytest.fixture(scope="module")
def apache(fleet):
    shutil.rmtree(fleet.home / "apache", ignore_errors=True)
    for n in range(3):
        fleet.write(f"apache/{n}/myid", f"{n + 1}\n")
        fleet.write(f"apache/{n}/zoo.cfg", "\n".join([
            f"dataDir={fleet.home}/apache/{n}", f"clientPort={2181 + n}", f"secureClientPort={2281 + n}", "initLimit=30", "syncLimit=15",
            "admin.enableServer=false", "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory",
            "ssl.keyStore.location=control.pem", "ssl.trustStore.location=ca.pem",
            *(f"server.{m + 1}=127.0.0.1:{2888 + m}:{3888 + m}" for m in range(3)),
        ]))
    fleet.sh(f"""
        cd apache
        key='-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 100'
        openssl req -x509 $key -subj /CN=theirs -keyout ca.key -out ca.pem
        for name in control web3 web4; do
            openssl req -x509 $key -subj /CN=$name -addext subjectAltName=DNS:$name -addext basicConstraints=CA:FALSE \\
                -CA ca.pem -CAkey ca.key -keyout key -out certificate
            cat key certificate >$name.pem
        done
        for n in 0 1 2; do
            java -Xmx128m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -cp {":".join(f"/usr/share/java/{jar}.jar" for jar in JARS)} \\
                org.apache.zookeeper.server.quorum.QuorumPeerMain $n/zoo.cfg >$n/log 2>&1 &
            echo $! >>pids
        done
        dpkg-deb -x ../release/zkcli_*.deb .""")
    try:
        wait_for(lambda: fleet.attempt("run", "apache/usr/bin/zkcli", "-server", list_servers(2181), "members").status == 0, timeout=300)
        yield fleet
    finally:
        fleet.sh("kill $(cat apache/pids)")
        fleet.fleet("halt", "web3", "web4")


@pytest.mark.parametrize("tls", [False, True], ids=["plain", "tls"])
def test_a_rollout_and_a_rollback(apache, tls):
    directory = "with-tls" if tls else "without-tls"
    shutil.rmtree(apache.home / directory, ignore_errors=True)
    apache.fleet("create", "web3", "web4")
    options = {"inventory": INVENTORY, "directory": directory, "zkfs_follow": FOLLOW, "zkfs_tls": tls,
               "zkfs_servers": list_servers(2281 if tls else 2181), "zkfs_subtree": "/teams/secure" if tls else "/plain"}
    if tls:
        apache.sh(f"mkdir -p {directory}/secrets; cp apache/{{ca,web3,web4}}.pem {directory}/secrets")
    apache.deploy(**options)
    publish = "zkfsctl publish - /mnt/zk/port --group /mnt/zk/rollouts/port"
    apache.on("web3", f"echo 8080 | {publish}")
    assert "the previous value is restored" in apache.attempt("on", "web3", f"echo 1 | {publish}").output
    assert apache.on("web4", "cat /etc/port") == "8080"
    assert not apache.succeeds("web4", "echo 2 | zkfsctl publish - /mnt/zk/port")
    assert not apache.deploy(**options).changed
    if not tls:
        apache.sh("apache/usr/bin/zkcli -server control create /theirs")
        apache.refuses("belong to another deployment", "--limit", "web4", **{**options, "zkfs_subtree": "/theirs"})
        apache.write(f"{directory}/secrets/deployment.txt", "/theirs control\n")
        run = apache.play("--limit", "web4", **{**options, "zkfs_subtree": "/theirs"})
        assert run.status != 0 and "does not belong to this publisher" in run.output, run
        assert "'world,'anyone" in apache.sh("apache/usr/bin/zkcli -server control getAcl /theirs")
