# SPDX-License-Identifier: Apache-2.0
"""The chart's output, its checks and its notes, without a cluster."""
import json
import os
import shutil
import subprocess

import pytest
import yaml
from node import CHART, HERE, PREVIOUS_CHART, PROGRAMS, RELEASE, REPO, extract_previous_examples, read_guide

pytestmark = pytest.mark.xdist_group("short")

PRODUCTION = f"--values={CHART}/values-production.yaml"
TRANSITION = f"--values={CHART}/values-transition.yaml"
APPLICATION = "--values=examples/kubernetes/application/values.yaml"
EVERY_OBJECT = [PRODUCTION, "--api-versions=apps/v1/DaemonSet", "--set=metrics.serviceMonitor.enabled=true"]
REQUIRED_KEYS = {"server": ["enabled", "image", "replicas", "observers", "storage"], "mount": ["enabled", "image"]}


def run(*argv):
    return subprocess.run(argv, cwd=REPO, env={"PATH": f"{PROGRAMS}/bin:{os.environ['PATH']}"}, text=True, capture_output=True)


def render(*arguments, chart=CHART, **values):
    """The objects, by KIND/NAME."""
    done = run("helm", "template", "zkfs", chart, *arguments, *(f"--set-json={key}={json.dumps(value)}" for key, value in values.items()))
    assert done.returncode == 0, done.stderr
    return {f"{found['kind']}/{found['metadata']['name']}": found for found in yaml.safe_load_all(done.stdout) if found}


def pod_of(workload):
    spec = workload["spec"].get("jobTemplate", workload)["spec"]
    return spec.get("template", workload)


def container_of(workload):
    return pod_of(workload)["spec"]["containers"][0]


def mount_options(*arguments, **values):
    return container_of(render(*arguments, **values)["DaemonSet/zkfs"])["args"][4:]


def warnings(*arguments):
    done = run("helm", "install", "--dry-run=client", "zkfs", CHART, *arguments)
    assert "helm -n default test zkfs" in done.stdout, done.stderr
    return done.stdout.partition("WARNING:")[2]


@pytest.fixture(scope="module")
def previous(tmp_path_factory):
    directory = tmp_path_factory.mktemp("examples")
    extract_previous_examples(directory)
    return directory / PREVIOUS_CHART


def test_manifests_are_the_output_of_the_chart(tmp_path):
    assert run("helm", "lint", "--strict", CHART).returncode == 0
    assert f"version: {RELEASE}\n" in run("helm", "show", "chart", CHART).stdout
    assert run("scripts/render-manifests", tmp_path).returncode == 0
    for name in ("zkserver.yaml", "zkfs.yaml"):
        assert (tmp_path / name).read_text() == (REPO / "examples/kubernetes" / name).read_text(), "run scripts/render-manifests"


def test_template_has_no_hook():
    done = run("helm", "template", CHART, PRODUCTION)
    assert "StatefulSet" in done.stdout and "helm.sh/hook" not in done.stdout


def test_a_test_plays_each_section_of_the_guide():
    sources = "".join(file.read_text() for folder in (HERE, REPO / "tests/docker") for file in folder.glob("*.py"))
    assert [heading for heading, blocks in read_guide().items() if blocks and f'"{heading}"' not in sources] == []


@pytest.mark.parametrize(
    "values, cause",
    [
        ("server.replicas=2", "/server/replicas"),
        ("server.replica=3", "'replica' not allowed"),
        ("server.storage.size=10GB", "/server/storage/size"),
        ("mount.resources.limits.memory=much", "/mount/resources/limits/memory"),
        ("mount.image=", "/mount/image"),
        ("mount.options=ro", "/mount/options"),
        ("mount.options={pid_file=/run/pid}", "leave out pid_file"),
        ("server.enabled=false", "mount.hosts must name"),
        ("volumes[0].path=/,volumes[0].namespace=a,volumes[0].claim=b", "/volumes/0/path"),
        ("volumes[0].path=/a/..,volumes[0].namespace=a,volumes[0].claim=b", "/volumes/0/path"),
        ("server.podAntiAffinityPreset=firm", "/server/podAntiAffinityPreset"),
        ("server.podLabels.app=other", "'app'"),
        ("server.configuration.jute.maxbuffer=1", "/server/configuration/jute"),
        ("server.configuration.dataDir=/tmp", "leave out dataDir"),
        (r"server.configuration.admin\.enableServer=false", "would fail the probes"),
        ("server.extraEnvVars[0].name=ZOO_CFG_EXTRA", "go into server.configuration"),
        ("server.previousReplicas=1,server.replicas=5", "by two at a time"),
        ("server.previousReplicas=3,server.replicas=1", "first set server.replicas=1,server.observers=2"),
        ("mount.umask=22", "/mount/umask"),
        ("mount.acl={auth}", "/mount/acl/0"),
        ("auth.client.enabled=true", "needs auth.client.existingSecret"),
        ("auth.client.enabled=true,auth.client.existingSecret=a,auth.client.clientUser=b", "must include auth.client.clientUser"),
        ("tls.quorum.enabled=true", "needs tls.quorum.existingSecret"),
        ("backup.enabled=true", "needs backup.existingClaim"),
        ("backup.enabled=true,server.enabled=false,mount.hosts=zk", "needs server.enabled"),
        ("server.shutdownDelay=0", "/server/shutdownDelay"),
        ("server.runAsUser=0", "/server/runAsUser"),
        ("server.fsGroup=staff", "/server/fsGroup"),
        ("mount.uid=-1", "/mount/uid"),
        ("backup.ttlSecondsAfterFinished=2h", "/backup/ttlSecondsAfterFinished"),
        ("auth.client.enabled=true,auth.client.existingSecret=a,auth.client.existingSecretClientUserKey=b", "at least two"),
        ("backup.keep=0", "/backup/keep"),
        ("backup.keep=null", "backup.keep is null"),
        ("mount.acl={sasl:zkfs:cdrwa},mount.loginSecret=login", "need auth.client.enabled"),
        ("tls=null", "tls is null"),
        ("setNamespace=false", "remove it or set it to true"),
        ("networkPolicy.enabled=true,networkPolicy.allowExternal=false", "must admit the nodes"),
    ],
)
def test_wrong_value_is_refused(values, cause):
    done = run("helm", "template", CHART, "--set", values)
    assert done.returncode != 0 and cause in done.stderr


@pytest.mark.parametrize(
    "files, values",
    [
        (["values-production.yaml"], "metrics.serviceMonitor.enabled=true,tls.client.auth=need"),
        (["values-production.yaml", "../application/values.yaml"], "diagnosticMode.enabled=true"),
        (["values-*.yaml"], ""),
        ([], "server.replicas=5,server.observers=1,server.previousReplicas=3,server.configuration.reconfigEnabled=true"),
        ([], "mount.exampleReader=true,global.imagePullSecrets={other},mount.options=null"),
        ([], "mount.enabled=false,server.replicas=1,server.observers=2,server.storage.className=fast"),
        ([], "server.enabled=false,mount.hosts=zk/app,mount.loginSecret=login"),
        ([], "mount.options={acl=auth::cdrwa,gid=5},volumes[0].path=/a,volumes[0].namespace=yes,volumes[0].claim=1e3,keepVolumes=true"),
    ],
)
def test_values_of_the_last_release_keep_its_objects_and_their_immutable_fields(previous, files, values):
    arguments = [f"--values={file}" for pattern in files for file in sorted(previous.glob(pattern))]
    assert len(arguments) >= len(files)

    def describe(chart):
        objects = render(*arguments, "--namespace=infra", f"--set={values}", chart=chart)
        found = [item for document in objects.values() for item in document.get("items", [document])]
        fields = ("selector", "volumeClaimTemplates", "serviceName", "podManagementPolicy", "hostPath", "volumeName")
        return {(item["kind"], item["metadata"]["name"]): [item["spec"].get(field) for field in fields] for item in found}

    before, after = describe(previous), describe(CHART)
    assert {name: after.get(name) for name in before} == before


def test_other_defaults_are_refused(previous, tmp_path):
    """--reuse-values replaces the chart's defaults with those of the installed chart. If this fails, raise defaultsRevision."""
    chart = shutil.copytree(REPO / CHART, tmp_path / "chart")
    own, last = (yaml.safe_load((source / "values.yaml").read_text()) for source in (chart, previous))
    oldest = {section: {key: own[section][key] for key in keys} for section, keys in REQUIRED_KEYS.items()}
    for defaults in (last, oldest, own):
        (chart / "values.yaml").write_text(json.dumps(defaults))
        assert ("with --reset-then-reuse-values" in run("helm", "template", chart).stderr) == (defaults != own)


def test_the_objects_do_not_depend_on_the_clusters_version():
    assert render(*EVERY_OBJECT, "--kube-version=1.33.0") == render(*EVERY_OBJECT, "--kube-version=1.34.0")


def read_variables(*arguments):
    return {variable["name"]: variable.get("value") for variable in container_of(render(*arguments)["StatefulSet/zk"])["env"]}


@pytest.mark.parametrize(
    "files, key", [([], "clientPort"), ([PRODUCTION], "secureClientPort"), ([PRODUCTION, TRANSITION], "clientPort")]
)
def test_hidden_members_have_their_client_port_in_a_key(files, key):
    variables = read_variables(*files, "--set=server.observers=1")
    assert ";" not in variables["ZOO_SERVERS"] and variables["ZOO_SERVERS"].endswith(":3888:observer")
    assert [line for line in variables["ZOO_CFG_EXTRA"].split() if line.endswith("=2181")] == [f"{key}=2181"]


@pytest.mark.parametrize(
    "values",
    [
        "server.hideMembers=false",
        "server.configuration.reconfigEnabled=true",
        "server.extraEnvVars[0].name=ZOO_RECONFIG_ENABLED,server.extraEnvVars[0].value=yes",
    ],
)
def test_members_keep_their_client_ports_for_reconfig(values):
    variables = read_variables(f"--set={values}")
    assert variables["ZOO_SERVERS"].count(";2181") == 3 and "clientPort" not in variables.get("ZOO_CFG_EXTRA", "")


def test_the_shutdown_delay_outlasts_a_dns_cache_except_for_a_sole_member():
    def delay_and_grace_period(*arguments):
        pod = pod_of(render(*arguments)["StatefulSet/zk"])
        return container_of(pod)["lifecycle"]["preStop"]["exec"]["command"], pod["spec"].get("terminationGracePeriodSeconds")

    assert delay_and_grace_period() == (["sleep", "40"], 65)
    assert delay_and_grace_period("--set=server.replicas=1") == (["sleep", "5"], None)


def test_the_pods_of_a_test_are_kept_by_default():
    for values, policy in (("", "before-hook-creation"), ("tests.keepPods=false", "before-hook-creation,hook-succeeded")):
        objects = render("--api-versions=apps/v1/DaemonSet", f"--set={values}")
        for name in ("Pod/zk-test", "Pod/zkfs-test"):
            assert objects[name]["metadata"]["annotations"]["helm.sh/hook-delete-policy"] == policy


def test_ids_and_service_accounts_reach_every_pod(tmp_path):
    def describe_pods(*arguments, **values):
        pods = {name: pod_of(found)["spec"] for name, found in render(*EVERY_OBJECT, *arguments, **values).items()}
        return {
            name: (pod.get("serviceAccountName"), *map(pod.get("securityContext", {}).get, ("runAsUser", "runAsGroup", "fsGroup")))
            for name, pod in pods.items()
            if "containers" in pod
        }

    def expect(server, mount):
        with_server_image = ("StatefulSet/zk", "CronJob/zk-backup", "Deployment/zk-backup-reader", "Pod/zk-test")
        return {**dict.fromkeys(with_server_image, server), **dict.fromkeys(("DaemonSet/zkfs", "Pod/zkfs-test"), (mount, None, None, None))}

    server = {"serviceAccountName": "a", "runAsUser": 1000660000, "runAsGroup": 0, "fsGroup": "7"}
    assert describe_pods(server=server) == expect(("a", 1000660000, 0, 7), None)
    (tmp_path / "openshift").write_text(*read_guide("yaml")["User ids and service accounts"])
    assert describe_pods("-f", tmp_path / "openshift") == expect((None, None, None, None), "zkfs")


def test_the_owner_in_the_options_takes_precedence():
    assert mount_options(mount={"uid": 1000660000}) == ["uid=1000660000"]
    assert mount_options(mount={"uid": 5000, "options": ["uid=6000"]}) == ["uid=6000"]


@pytest.mark.parametrize("key", ["enabled", "setNamespace"], ids=["the condition of a dependency", "a name for the default"])
def test_an_inert_value_is_accepted(key):
    assert render(**{key: True}) == render()


@pytest.mark.parametrize("files", [[APPLICATION], [PRODUCTION], [PRODUCTION, TRANSITION]])
def test_no_file_of_the_guide_drops_or_widens_an_acl(tmp_path, files):
    (tmp_path / "first").write_text("mount: {options: ['acl=sasl:bob:cdrwa']}")
    assert [option for option in mount_options("-f", tmp_path / "first", *files) if "acl" in option] == ["acl=sasl:bob:cdrwa"]


def test_group_and_umask_come_from_one_place():
    assert mount_options(APPLICATION) == ["gid=2181", "umask=002"]
    assert mount_options(APPLICATION, "--set=mount.options={gid=3000}") == ["gid=3000"]
    assert mount_options(mount={"gid": 1000000000}) == ["gid=1000000000"]


def test_nodes_get_the_private_key_only_if_they_need_it():
    def has_key(*arguments):
        return "tls-combined.pem" in json.dumps(render(PRODUCTION, *arguments)["DaemonSet/zkfs"])

    assert not has_key()
    assert has_key("--set=tls.client.auth=need")
    assert not has_key("--set=tls.client.auth=need,mount.options={tls_cert=/own.pem}")


def test_configuration_is_literal():
    keys = {"jute.maxbuffer": 4194304, "superUser": r"a\, $(B)", "audit.enable": False, "tickTime": None}
    value = r"audit.enable=false clientPort=2181 jute.maxbuffer=4194304 superUser=a\\,\u0020\u0024(B)"
    assert {"name": "ZOO_CFG_EXTRA", "value": value} in container_of(render(server={"configuration": keys})["StatefulSet/zk"])["env"]


@pytest.mark.parametrize("section, workload", [("server", "StatefulSet/zk"), ("mount", "DaemonSet/zkfs")])
def test_values_reach_the_pods(section, workload):
    fields = {"nodeSelector": {"a": "b"}, "tolerations": [{"key": "c"}], "priorityClassName": "d", "affinity": {"nodeAffinity": {"e": "f"}}}
    variable, volume, mount = {"name": "G", "value": "h"}, {"name": "i", "emptyDir": {}}, {"name": "i", "mountPath": "/i"}
    extras = {"extraEnvVars": [variable], "extraVolumes": [volume], "extraVolumeMounts": [mount]}
    pod = pod_of(render(**{section: {**fields, **extras, "podLabels": {"j": "true"}, "podAnnotations": {"k": "1"}}})[workload])
    assert {key: pod["spec"][key] for key in fields} == fields
    assert (pod["metadata"]["labels"]["j"], pod["metadata"]["annotations"]) == ("true", {"k": "1"})
    assert (container_of(pod)["env"][-1], pod["spec"]["volumes"][-1], container_of(pod)["volumeMounts"][-1]) == (variable, volume, mount)


def test_the_mount_can_do_without_a_priority_class_and_tolerations():
    pod = pod_of(render(mount={"priorityClassName": "", "tolerations": []})["DaemonSet/zkfs"])
    assert not {"priorityClassName", "tolerations"} & set(pod["spec"])


def test_hard_spreading_adds_to_an_affinity():
    required = "requiredDuringSchedulingIgnoredDuringExecution"
    server = {"podAntiAffinityPreset": "hard", "zoneSpreadPreset": "hard", "affinity": {"podAntiAffinity": {required: [{"topologyKey": "rack"}]}}}
    spec = pod_of(render(server=server)["StatefulSet/zk"])["spec"]
    assert [term["topologyKey"] for term in spec["affinity"]["podAntiAffinity"][required]] == ["rack", "kubernetes.io/hostname"]
    zones = spec["topologySpreadConstraints"][-1]
    assert (zones["topologyKey"], zones["whenUnsatisfiable"]) == ("topology.kubernetes.io/zone", "DoNotSchedule")


def test_common_values_reach_every_object_and_no_immutable_field():
    plain = render(*EVERY_OBJECT)
    objects = render(*EVERY_OBJECT, "--namespace=infra", commonLabels={"a": "b"}, commonAnnotations={"c": "d"}, imagePullSecrets=["e", {"name": "f"}])
    for name, found in objects.items():
        assert (found["metadata"]["labels"]["a"], found["metadata"]["annotations"]["c"]) == ("b", "d")
        assert found["metadata"].get("namespace") == (None if "Admission" in name else "infra")
        assert all(found["spec"].get(key) == plain[name]["spec"].get(key) for key in ("selector", "volumeClaimTemplates"))
    pods = [pod["spec"] for pod in map(pod_of, objects.values()) if "containers" in pod["spec"]]
    assert [pod["imagePullSecrets"] for pod in pods] == [[{"name": "e"}, {"name": "f"}]] * 6


def test_network_policy_opens_only_the_ports_of_clients_and_metrics():
    def open_ports(*arguments):
        rules = render(*EVERY_OBJECT, *arguments)["NetworkPolicy/zk"]["spec"]["ingress"]
        return [port["port"] for rule in rules if "from" not in rule for port in rule["ports"]]

    assert open_ports() == [2181, "metrics"]
    assert open_ports("--set=networkPolicy.allowExternal=false,networkPolicy.extraIngress[0].ports[0].port=1") == ["metrics", 1]


def test_service_monitor_leads_to_the_servers():
    objects = render(*EVERY_OBJECT, "--set=metrics.serviceMonitor.interval=15s")
    monitor, service, servers = objects["ServiceMonitor/zk"]["spec"], objects["Service/zk-metrics"], objects["StatefulSet/zk"]
    assert monitor["selector"]["matchLabels"] == service["metadata"]["labels"]
    assert monitor["endpoints"] == [{"port": service["spec"]["ports"][0]["name"], "interval": "15s"}]
    assert {"name": service["spec"]["ports"][0]["targetPort"], "containerPort": 9141} in container_of(servers)["ports"]
    assert "metricsProvider.httpPort=9141" in json.dumps(servers)


def test_notes_warn_until_the_values_are_those_of_production():
    by_default, in_transition = warnings(APPLICATION), warnings(PRODUCTION, TRANSITION)
    for text in ("share a node", "no backups"):
        assert text in by_default and text not in in_transition
    for text in ("no login", "without TLS", "copy the whole tree"):
        assert text in by_default and text in in_transition
    assert "no ACL" in warnings("--set=mount.loginSecret=login")
    assert "Curator" in warnings("--set=server.configuration.reconfigEnabled=true") and "Curator" not in by_default + in_transition
    assert warnings(PRODUCTION, APPLICATION) == ""
