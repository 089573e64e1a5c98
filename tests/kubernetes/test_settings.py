# SPDX-License-Identifier: Apache-2.0
"""Releases without the mount: an installer with few rights, `helm template`, and the security that the production values leave out."""
import re

import pytest
from node import CHART, OBJECTS, PREVIOUS_CHART, RELEASE, SHORT_DELAY, UPGRADE, read_functions, read_guide
from scaling import grow_beside_a_frozen_server

pytestmark = pytest.mark.xdist_group("short")

SERVERS = f"--set mount.enabled=false,server.resources.requests.cpu=100m,server.image=zkserver:{RELEASE},{SHORT_DELAY}"
SECURITY = """
auth:
  quorum: {enabled: true, existingSecret: members, serverUsers: member, learnerUser: member}
tls:
  client: {enabled: true, existingSecret: zk-tls, auth: need}
  quorum: {enabled: true, existingSecret: zk-tls}
server:
  configuration: {admin.forceHttps: true, admin.serverPort: 8443}
"""
ZKCLI = "zkcli -server zk -o tls,tls_ca=/tls/client/ca.pem"


def test_an_installer_needs_no_more_rights_than_for_the_last_release(node):
    node.sh(
        f"""kubectl label namespace {node.namespace} pod-security.kubernetes.io/enforce=restricted
        kubectl create role installer --verb=get,list,create,update,patch --resource=secrets,configmaps,services,pdb,statefulsets,pvc
        kubectl create rolebinding installer --role=installer --user=installer
        helm --kube-as-user=installer install zkfs {PREVIOUS_CHART} {SERVERS},server.replicas=1
        kubectl rollout status statefulset/zk"""
    )
    node.zkcli("create /port 8000")
    objects = node.sh(OBJECTS)
    for values in ("--reset-then-reuse-values", f"{SERVERS},server.replicas=1"):
        node.sh(f"helm --kube-as-user=installer upgrade zkfs {CHART} {values}; kubectl rollout status statefulset/zk")
    assert (node.sh(OBJECTS), node.zkcli("get /port")) == (objects, "8000")


def test_more_servers_on_the_claim_of_an_earlier_release(node):
    # With --wait, Helm sometimes fails at once because the StatefulSet "still exists".
    node.sh("helm uninstall zkfs; kubectl wait --for=delete pod/zk-0 --timeout=5m")
    node.sh(read_guide()["Install"][0].replace("default", node.namespace))
    node.sh("kubectl create secret generic members --from-literal=quorum-{server,learner}-password=secret")
    node.sh(f"helm install zkfs {CHART} --wait {SERVERS} -f -", SECURITY)
    for pod in ("zk-1", "zk-2"):
        assert {"db.autocreate=false", "quorum.auth.serverRequireSasl=true"} <= set(node.sh(f"kubectl exec {pod} -- cat /conf/zoo.cfg").split())
        assert node.sh(f"kubectl exec {pod} -- {ZKCLI},tls_cert=/tls/client/keystore.pem -server {pod}.zk-members get /port") == "8000"


def test_clients_need_a_certificate(node):
    assert "Succeeded" in node.sh("helm test zkfs")
    assert "certificate" in node.refusal(f"kubectl exec zk-0 -- {ZKCLI} get /port")


def test_a_renewed_certificate_needs_no_restart(node):
    node.sh(
        """openssl x509 -req -in tls.csr -copy_extensions copy -set_serial 0x2181 -CA ca.crt -CAkey ca.key | cat tls.key - >tls-combined.pem
        kubectl create secret generic zk-tls --from-file=ca.crt --from-file=tls-combined.pem --dry-run=client -o yaml | kubectl replace -f -"""
    )
    for port in (2181, 3888):
        node.wait_to_see("serial=2181", f"openssl s_client {node.get('pod/zk-0')['status']['podIP']}:{port} | openssl x509 -noout -serial")


def test_a_release_with_one_user_gets_the_second(node):
    node.sh("helm uninstall zkfs; kubectl delete pods,pvc -l app=zkserver; kubectl delete secret zk-logins")
    node.sh("kubectl create secret generic zk-logins --from-literal={server,client}-password=secret")
    node.sh(f"helm install zkfs {PREVIOUS_CHART} -f {PREVIOUS_CHART}/values-production.yaml --wait {SERVERS},server.replicas=1")
    functions = read_functions("Install") + read_functions("Change a password")
    node.sh(functions + "zk setAcl / auth::cdrwa; zk create /apps '' auth::cdrwa; zk create /apps/port 8000 auth::cdrwa")
    assert "Add the second user" in node.refusal(f"{UPGRADE} -f {CHART}/values-production.yaml")
    node.sh(f"{UPGRADE}; kubectl rollout status statefulset/zk")
    assert node.sh(functions + "zk get /apps/port") == "8000"
    # This release has no mount. The servers' restart makes their zkcli log in as the second user.
    script = "".join(read_guide()["Add the second user"] + read_guide()["Change a password"])
    node.sh(functions + re.sub(r"kubectl rollout \w+ daemonset/zkfs", "true", script))
    assert "zkfs2" in node.sh(functions + "zk whoami")
    assert node.sh(functions + "zk get /apps/port") == "8000"


def test_growth_by_template_makes_no_second_ensemble(node):
    def apply(chart, values):
        node.sh(f"helm template zkfs {chart} {SERVERS},{values} | kubectl apply -f -")

    node.sh("helm uninstall zkfs; kubectl delete pvc --all")
    apply(PREVIOUS_CHART, "server.replicas=1")
    node.sh("kubectl rollout status statefulset/zk")
    node.zkcli("create /port 8001")
    grow_beside_a_frozen_server(node, lambda: apply(CHART, "server.replicas=3,server.previousReplicas=1"))
    node.wait_to_see("8001", "kubectl exec zk-2 -- zkcli get /port")
