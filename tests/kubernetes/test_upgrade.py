# SPDX-License-Identifier: Apache-2.0
"""A release of the last chart, with its programs, is upgraded by the guide's command under an application and twenty writers."""
import json

import pytest
from application import APPLICATION, WEB, Application
from node import AVAILABLE, CHART, OBJECTS, PREVIOUS_CHART, PREVIOUS_IMAGES, RELEASE, ROLLED_OUT, read_guide
from scaling import check

pytestmark = pytest.mark.xdist_group("mount")

(UPGRADE_CHART,) = read_guide()["Upgrade the chart"]
IMAGES = {"server": f"zkserver:{RELEASE}", "mount": f"zkfs:{RELEASE}"}
OWN_VALUES = "server.configuration.maxClientCnxns=77,server.resources.requests.cpu=100m,backup.enabled=true,backup.existingClaim=zk-backups"


@pytest.fixture(scope="module")
def application(node):
    node.sh(read_guide()["Install"][0])
    node.sh(f"helm install zkfs {PREVIOUS_CHART} {APPLICATION},{PREVIOUS_IMAGES},{OWN_VALUES},backup.suspend=true; {ROLLED_OUT}")
    return Application(node)


def read_values(node):
    return json.loads(node.sh("helm get values zkfs -o json"))


def test_reuse_values_is_refused_and_changes_nothing(node, application):
    state = f"{OBJECTS},controllerrevisions,pods; helm history zkfs"
    before = node.sh(state)
    assert "upgrade with --reset-then-reuse-values" in node.refusal(f"helm upgrade zkfs {CHART} --reuse-values")
    assert node.sh(state) == before


def test_the_upgrade_keeps_values_objects_and_data(node, application):
    node.sh(f"echo before | tee {WEB}/kept; {AVAILABLE}")
    values, objects, writer = read_values(node), node.sh(OBJECTS), node.start("writer")
    node.sh(f"server_image={IMAGES['server']} mount_image={IMAGES['mount']}\n{UPGRADE_CHART}")
    check(node, writer, 3, 0)
    node.sh("kubectl delete pod writer")
    application.noticed_nothing()
    assert "taken over" in node.sh(f"kubectl logs {node.await_mount()}")
    node.await_deletions()
    assert {pod["spec"]["containers"][0]["image"] for pod in node.get("pods -l app")["items"]} == set(IMAGES.values())
    for section, image in IMAGES.items():
        values[section]["image"] = image
    assert (read_values(node), node.sh(OBJECTS)) == (values, objects)
    assert "maxClientCnxns=77" in node.sh("kubectl exec zk-0 -- cat /conf/zoo.cfg").split()
    assert node.sh(f"cat {WEB}/kept; stat -c %g {WEB}/kept") == "before\n2181"
    assert [node.sh(f"kubectl exec zk-{n} -- zkcli get /apps/web/kept") for n in range(3)] == ["before"] * 3


def test_the_release_has_the_new_defaults(node, application):
    for pod in node.get("pods -l app=zkserver")["items"]:
        assert pod["spec"]["containers"][0]["lifecycle"]["preStop"]["exec"]["command"] == ["sleep", "40"]
        node.sh(f"kubectl exec {pod['metadata']['name']} -- test -e /data/version-2/ackedZxid")
    assert "2181" not in node.zkcli("config")
    assert node.get("cronjob/zk-backup")["spec"]["jobTemplate"]["spec"]["ttlSecondsAfterFinished"] == 7200
    assert node.sh("helm test zkfs --logs").count("POD LOGS") == 2
    second = f"helm install zkfs {CHART} -n other --create-namespace --set server.enabled=false,mount.hosts=zk"
    assert "default has the mount of this cluster; set mount.enabled=false" in node.refusal(second)


def test_reuse_values_works_once_the_release_has_this_chart(node, application):
    objects = node.sh(f"{OBJECTS},controllerrevisions,pods")
    node.sh(f"helm upgrade zkfs {CHART} --reuse-values; {ROLLED_OUT}")
    assert node.sh(f"{OBJECTS},controllerrevisions,pods") == objects


def test_an_uninstall_keeps_the_claim_that_the_last_chart_created(node, application):
    node.sh("helm uninstall zkfs")
    assert ["deletionTimestamp" in found["metadata"] for found in node.get("pvc/tree pv/zkfs.default.tree")["items"]] == [False, False]
