# SPDX-License-Identifier: Apache-2.0
"""What the container image runs, without a container engine."""
import os
import re
import signal
from pathlib import Path

import pytest

from harness import privileges, sasl
from harness.bench import BIN, REPO, ZKCLI
from harness.machines import Machines
from harness.ports import free_port
from harness.waiting import wait_for

ENTRYPOINT = REPO / "containers/zkserver-entrypoint"
# With all that has a meaning in a JAAS file.
PASSWORD = 'b"o\\b/$'
MEMBERS = "server.1=a:2888:3888;2181 server.2=b:2888:3888;2181"


@pytest.fixture
def container(bench):
    """container(*argv, NAME=value ...) runs the image's entrypoint with /conf, /data and /secret of its own."""
    folders = {name: bench.path(name) for name in ("conf", "data")}
    bench.path("secret").write_text("s3cret\n")
    for folder in folders.values():
        folder.mkdir()

    def run(*argv, **variables):
        env = {"ZOO_CONF_DIR": folders["conf"], "ZOO_DATA_DIR": folders["data"], **variables}
        words = [f"{name}={value}" for name, value in {**env, **bench.reports.environment()}.items()]
        path = f"PATH={BIN}:/usr/bin:/bin"
        return bench.run(["env", "-i", path, *words, ENTRYPOINT, *argv], check=False)

    return run


def settings(text):
    return dict(line.split("=", 1) for line in text.splitlines())


# Variables, some of the lines that they make, and the server's id.
CONFIGURATIONS = {
    "none": (
        {},
        {"clientPort": "2181", "tickTime": "2000", "initLimit": "5", "admin.serverAddress": "0.0.0.0"},
        "1",
    ),
    "not standalone, without servers": ({"ZOO_STANDALONE_ENABLED": "false"}, {"standaloneEnabled": "true"}, "1"),
    "not standalone, with a Java class but no servers": (
        {"ZOO_STANDALONE_ENABLED": "false", "ZOO_CFG_EXTRA": "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory"},
        {"standaloneEnabled": "true"},
        "1",
    ),
    "not standalone, with a server among the extra lines": (
        {"ZOO_STANDALONE_ENABLED": "false", "ZOO_CFG_EXTRA": "snapCount=9 server.1=a:1:2"},
        {"standaloneEnabled": "false"},
        "1",
    ),
    "official image": (
        {"ZOO_MY_ID": "2", "ZOO_SERVERS": MEMBERS, "ZOO_TICK_TIME": "500", "ZOO_CFG_EXTRA": "maxCnxns=3 snapCount=9"},
        {"server.2": "b:2888:3888;2181", "tickTime": "500", "maxCnxns": "3", "snapCount": "9"},
        "2",
    ),
    "Bitnami, with ids": (
        {"ZOO_SERVER_ID": "7", "ZOO_SERVERS": "a:1:2::7,b:1:2::8,c:1:2:observer::9", "ZOO_PORT_NUMBER": "99"},
        {"server.7": "a:1:2;99", "server.9": "c:1:2:observer;99"},
        "7",
    ),
    "Bitnami": (
        {"ZOO_SERVERS": "a:1:2 b:1:2", "ZOO_ENABLE_ADMIN_SERVER": "no"},
        {"server.2": "b:1:2;2181", "admin.enableServer": "false"},
        "1",
    ),
    "Bitnami, behind a service called zkserver": (
        {"ZOO_SERVERS": "a.zkserver.svc:1:2::1,[fd00::2]:1:2::2;[fd00::3]:1:2"},
        {"server.1": "a.zkserver.svc:1:2;2181", "server.2": "[fd00::2]:1:2;2181", "server.3": "[fd00::3]:1:2;2181"},
        "1",
    ),
    "CRLF and commas": (
        {"ZOO_MY_ID": "2\r", "ZOO_SERVERS": MEMBERS.replace(" ", ",") + "\r", "ZOO_RECONFIG_ENABLED": "no \r"},
        {"server.1": "a:2888:3888;2181", "server.2": "b:2888:3888;2181", "reconfigEnabled": "false"},
        "2",
    ),
    "Confluent": (
        {
            "ZOOKEEPER_SERVER_ID": "2",
            "ZOOKEEPER_SERVERS": "a:1:2;b:1:2",
            "ZOOKEEPER_CLIENT_PORT": "22181",
            "ZOOKEEPER_JUTE_MAX_BUFFER": "4096",
            "ZOOKEEPER_SSL_OCPS": "true",
            "KAFKA_OPTS": "-Dzookeeper.4lw.commands.whitelist=ruok",
            "ZOOKEEPER_PORT": "tcp://10.0.0.1:2181",
        },
        {"server.2": "b:1:2", "clientPort": "22181", "jute.maxbuffer": "4096", "ssl.ocsp": "true", "4lw.commands.whitelist": "ruok"},
        "2",
    ),
    "Java's options": (
        {"JVMFLAGS": "-Xmx1g \\\n-Dzookeeper.admin.enableServer=false", "SERVER_JVMFLAGS": "-cp a -Djute.maxbuffer=4096"},
        {"admin.enableServer": "false", "jute.maxbuffer": "4096"},
        "1",
    ),
}


def test_flags_of_jmx_and_debugging_have_no_effect(container):
    flags = ["-Dcom.sun.management.jmxremote.authenticate", "-Dcom.sun.management.jmxremote.ssl", "-Dsun.security.krb5.debug"]
    done = container("zkserver", "check-config", KAFKA_OPTS=" ".join(f"{flag}=true" for flag in flags))
    assert done.returncode == 0 and all(f"{flag} has no effect" in done.stderr for flag in flags), done.stderr


@pytest.mark.parametrize("variables, expected, myid", CONFIGURATIONS.values(), ids=CONFIGURATIONS)
def test_configuration_from_the_environment(bench, container, variables, expected, myid):
    done = container("zkserver", "check-config", **variables)
    assert (done.returncode, done.stderr) == (0, "")
    assert expected.items() <= settings(bench.path("conf/zoo.cfg").read_text()).items()
    assert bench.path("data/myid").read_text() == f"{myid}\n"


def test_certificates_and_a_password_in_a_file(bench, container):
    container(
        "zkServer.sh",
        ZOO_TLS_CLIENT_ENABLE="yes",
        ZOO_TLS_CLIENT_KEYSTORE_FILE="/certs/zk.p12",
        ZOO_TLS_CLIENT_KEYSTORE_PASSWORD_FILE=bench.path("secret"),
    )
    file = bench.path("conf/zoo.cfg")
    written = settings(file.read_text())
    assert (written["secureClientPort"], written["ssl.keyStore.location"]) == ("3181", "/certs/zk.p12")
    assert written["ssl.keyStore.password"] == "s3cret" and file.stat().st_mode & 0o007 == 0


def test_confluents_secure_port_alone_and_a_backslash_in_a_password(bench, container, authority):
    store = bench.path("own.p12")
    bench.run(["openssl", "pkcs12", "-export", "-in", authority.folder / "server.pem", "-out", store, "-passout", "pass:se\\cret"])
    variables = {
        "ZOOKEEPER_SECURE_CLIENT_PORT": "2182",
        "ZOOKEEPER_SSL_KEYSTORE_LOCATION": store,
        "ZOOKEEPER_SSL_KEYSTORE_PASSWORD": "se\\cret",
        "ZOOKEEPER_SSL_TRUSTSTORE_LOCATION": authority.pem,
    }
    assert container("zkserver", "check-config", **variables).returncode == 0
    written = settings(bench.path("conf/zoo.cfg").read_text())
    assert written["secureClientPort"] == "2182" and "clientPort" not in written


@pytest.mark.parametrize("name", ["JVMFLAGS", "SERVER_JVMFLAGS", "KAFKA_OPTS"])
def test_a_required_login_is_obeyed_or_refused(bench, container, name):
    jaas, config = bench.path("jaas"), bench.path("conf/zoo.cfg")
    jaas.write_text(sasl.section("Server", sasl.DIGEST, user_bob="pw"))
    jaas.chmod(0o600)
    flags = {name: f"-Djava.security.auth.login.config={jaas} -Dzookeeper.sessionRequireClientSASLAuth=true"}
    for _ in ("first start", "restart"):
        done = container("zkserver", "check-config", **flags)
        assert (done.returncode, done.stderr) == (0, "")
    assert settings(config.read_text())["sessionRequireClientSASLAuth"] == "true"
    config.write_text(config.read_text().replace("SASLAuth=true", "SASLAuth = false"))
    for variables in (flags, {"ZOO_ENABLE_AUTH": "yes"}):
        done = container("zkserver", "check-config", **variables)
        assert done.returncode == 1 and f"set sessionRequireClientSASLAuth, but {config} exists and does not" in done.stderr
    bench.path("conf/java.env").write_text(f'# flags\nexport {name}="{flags[name]}"\n')
    done = container("zkserver", "check-config")
    assert done.returncode == 1 and "java.env:2: this file is not read" in done.stderr


def test_what_is_there_stays(bench, container):
    bench.path("conf/zoo.cfg").write_text(f"dataDir={bench.path('data')}\nclientPort=1\n")
    bench.path("data/myid").write_text("9\n")
    assert container("zkserver", "check-config", ZOO_MY_ID="2", ZOO_PORT_NUMBER="3").returncode == 0
    assert settings(bench.path("conf/zoo.cfg").read_text())["clientPort"] == "1"
    assert bench.path("data/myid").read_text() == "9\n"


def test_variables_that_cannot_be_heeded(bench, container):
    done = container("zkserver", "check-config", ZOO_TICKTIME="1", ZOO_HEAP_SIZE="1024")
    assert done.stderr == "entrypoint: ZOO_TICKTIME is not known, and has no effect\n"
    bench.path("conf/zoo.cfg").unlink()
    users = {"ZOO_SERVER_USERS": "bob,eve", "ZOO_SERVER_PASSWORDS": "b"}
    done = container("zkserver", "check-config", ZOO_ENABLE_AUTH="yes", **users)
    assert done.returncode == 1 and "as many passwords" in done.stderr
    done = container("zkserver", "check-config", ZOO_SERVERS_FILE="/none")
    assert done.returncode == 1 and "ZOO_SERVERS_FILE=/none cannot be read" in done.stderr
    assert container("echo", "hello", ZOO_ENABLE_AUTH="yes").stdout == "hello\n", "another command is not its business"


@pytest.mark.parametrize(
    "name, value, says",
    [
        ("ZOO_SERVERS", f'"{MEMBERS}"', ": the quotes are a part of its value; leave them out"),
        ("ZOO_MY_ID", "'2'", ": the quotes are a part of its value; leave them out"),
        ("ZOO_ENABLE_AUTH", "on", "=on: must be yes or no"),
        ("ALLOW_ANONYMOUS_LOGIN", '"no"', '="no": must be yes or no'),
        ("ALLOW_ANONYMOUS_LOGIN", "no", "=no needs ZOO_ENABLE_AUTH=yes"),
        ("ZOO_MY_ID", "zk-1", "=zk-1: must be a number"),
        ("ZOO_TICK_TIME", "1\nskipACL=yes", ": the value has more than one line"),
        ("JVMFLAGS", '"-Dzookeeper.sslQuorum=true"', ": word 1 is not an option; leave out quotes, and spaces in values"),
        ("JVMFLAGS", "-DsslQuorum=true", ": -DsslQuorum is not known; did you mean -Dzookeeper.sslQuorum?"),
        (
            "SERVER_JVMFLAGS",
            "-Djavax.net.ssl.trustStore=/a",
            ": -Djavax.net.ssl.trustStore is a security setting of Java, which this server cannot obey; use the keys of zoo.cfg",
        ),
        (
            "ZOOKEEPER_REQUIRE_SASL",
            "true",
            " is not known, and seems to be a security setting; correct or remove it, or set its key in ZOO_CFG_EXTRA",
        ),
        (
            "ZOO_CFG_EXTRA",
            "sslQuorum = true",
            ": expected KEY=VALUE, separated by spaces; write a space in a value as \\u0020",
        ),
    ],
)
def test_values_that_cannot_be_meant(bench, container, name, value, says):
    """Nothing is written, so that the next start has what was corrected."""
    done = container("zkserver", "check-config", **{name: value})
    assert (done.returncode, done.stderr) == (1, f"entrypoint: {name}{says}\n")
    assert not [*bench.path("conf").iterdir(), *bench.path("data").iterdir()]


def test_secrets_as_windows_saves_them(bench, container):
    users, passwords, number = bench.path("users"), bench.path("passwords"), bench.path("number")
    users.write_text("bob,eve\n", "utf-8-sig", newline="\r\n")
    passwords.write_text('"a",b\n', "utf-8-sig", newline="\r\n")
    number.write_text("2\n", "utf-8-sig", newline="\r\n")
    files = {"ZOO_SERVER_USERS_FILE": users, "ZOO_SERVER_PASSWORDS_FILE": passwords, "ZOO_MY_ID_FILE": number}
    assert container("zkserver", "check-config", ZOO_ENABLE_AUTH="yes", **files).returncode == 0
    jaas = bench.path("conf/zoo_jaas.conf").read_bytes().decode()
    assert '"user_bob"="\\"a\\""\n' in jaas and '"user_eve"="b"\n' in jaas
    assert bench.path("data/myid").read_text() == "2\n"
    bench.path("conf/zoo.cfg").unlink()
    passwords.write_text("a,b\n", "utf-16")
    done = container("zkserver", "check-config", ZOO_ENABLE_AUTH="yes", **files)
    assert done.returncode == 1 and f"{passwords} has a NUL byte or is saved as UTF-16; save it as UTF-8" in done.stderr


LOGINS = {
    "ZOO_ENABLE_AUTH": "yes",
    "ZOO_SERVER_USERS": "bob,eve",
    "ZOO_CLIENT_USER": "bob",
    "ZOO_CLIENT_PASSWORD": PASSWORD,
    "ZOO_ENABLE_QUORUM_AUTH": "yes",
    "ZOO_QUORUM_SERVER_USERS": "member",
    "ZOO_QUORUM_SERVER_PASSWORDS": "among-us",
    "ZOO_QUORUM_LEARNER_USER": "member",
    "ZOO_QUORUM_LEARNER_PASSWORD": "among-us",
}


def test_logins_with_passwords(bench, container):
    """Whoever has none is not served, and nobody else can read the passwords."""
    bench.expect_log("refusing")
    port = free_port()
    bench.path("passwords").write_text(f"{PASSWORD};evesecret\n")
    settings = {**LOGINS, "ZOO_SERVER_PASSWORDS_FILE": bench.path("passwords"), "ZOO_PORT_NUMBER": port}
    done = container("zkserver", "check-config", **settings, ZOO_ENABLE_ADMIN_SERVER="no")
    assert (done.returncode, done.stderr) == (0, "")
    jaas = bench.path("conf/zoo_jaas.conf")
    assert jaas.stat().st_mode & 0o777 == 0o600
    folders = {"ZOO_CONF_DIR": bench.path("conf"), "ZOO_DATA_DIR": bench.path("data")}
    env = {name: str(value) for name, value in {**settings, **folders, "PATH": f"{BIN}:/usr/bin:/bin"}.items()}
    server = bench.spawn([ENTRYPOINT, "zkserver", "start-foreground"], "zkserver", env=env)
    shell = [ZKCLI, "-server", f"127.0.0.1:{port}"]
    wait_for("it serves", lambda: bench.run([*shell, "-o", f"jaas={jaas}", "ls", "/"], check=False).returncode == 0)
    assert "sasl: bob" in bench.run([*shell, "-o", f"jaas={jaas}", "whoami"]).stdout
    assert bench.run([*shell, "ls", "/"], check=False).returncode != 0
    environment = Path(f"/proc/{server.pid}/environ").read_text()
    assert "ZOO_SERVER_USERS" in environment and "among-us" not in environment and PASSWORD not in environment
    server.terminate()
    assert server.wait() == 0


POD = """
mkdir conf data
export ZOO_CONF_DIR=$PWD/conf ZOO_DATA_DIR=$PWD/data ZOO_SERVERS='{}' ZOO_CFG_EXTRA='{}'
exec {} zkserver start-foreground
"""


def test_pods_of_the_example_are_an_ensemble(bench, new_network):
    """Each finds its number by its name, and is the first process of its container."""
    names = ["zk-0", "zk-1", "zk-2"]
    network = new_network(names)
    machines = Machines(bench, network, names, [])
    manifest = (REPO / "examples/kubernetes/zkserver.yaml").read_text()
    members = " ".join(re.findall(r"server\.\d=\S+", manifest)).replace(".zk-members", "")
    assert len(members.split()) == 3
    (keys,) = re.findall(r'ZOO_CFG_EXTRA, value: "(.*)"', manifest)
    pods = []
    for name in names:
        begin = bench.path(f"{name}.sh")
        begin.write_text(POD.format(members, keys, ENTRYPOINT))
        shell = ["sh", "-c", 'exec "$@" <"$0"', begin, *machines.shell(name)]
        pods.append(bench.spawn(shell, name, env=Machines.ENVIRONMENT))
    client = network["zk-0"].prefix
    address = network["zk-2"].address
    for name in names:  # two are a quorum, and a pod that is still starting would miss its SIGTERM
        wait_for(
            f"{name} is ready",
            lambda: " 200 " in bench.sh(f"{' '.join(client)} curl -si {network[name].address}:8080/ready"),
            ignoring=[AssertionError],
        )
    shown = bench.run([*client, ZKCLI, "-server", f"{address}:2181", "config"]).stdout
    assert "server.1=zk-0:2888:3888:participant" in shown.split()
    for pid in bench.pids_of("zkserver"):
        os.kill(pid, signal.SIGTERM)
    assert [pod.wait() for pod in pods] == [0, 0, 0]


@pytest.mark.parametrize(
    "host, first, myid",
    [("zk-1", "zk-0.zk", "2"), ("zk-3", "zk-0.zk", None), ("zk-3", "zk-3.zk", "1"), ("zk-3", "0.0.0.0", "1"), ("zk-3", "zk-a", "1")],
)
def test_a_pod_does_not_take_the_id_of_another(bench, container, host, first, myid):
    privileges.require(privileges.NAMESPACES)
    named = ["unshare", "--uts", "sh", "-c", 'hostname "$0" && exec "$@"', host]
    done = container(*named, ENTRYPOINT, "zkserver", "version", ZOO_SERVERS=f"{first}:1:2 zk-1.zk:1:2")
    if myid:
        assert done.returncode == 0 and bench.path("data/myid").read_text() == f"{myid}\n"
    else:
        assert done.returncode == 1 and "zk-3 has no id, and server.1 is zk-0" in done.stderr
        assert os.listdir(bench.path("data")) == os.listdir(bench.path("conf")) == []


@pytest.mark.parametrize("image", ["zkfs", "zkserver"])
def test_image_has_the_plugin_for_a_password_login(image):
    """The packages only recommend it."""
    assert re.search(r"apt-get install .* libsasl2-modules ", (REPO / f"containers/{image}.Containerfile").read_text())


@pytest.mark.parametrize("verb", ["check-config", "start-foreground"])
@pytest.mark.parametrize("command", [["sh", "-c", 'exec zkserver "$@"', "sh"], ["env", "zkserver"], [BIN / "zkserver"]], ids=["sh", "env", "path"])
def test_an_indirect_command_gets_no_configuration(bench, container, command, verb):
    """The container may be restarted until its own zoo.cfg arrives. A default server would be open to every client meanwhile."""
    done = container(*command, verb, bench.path("conf/zoo.cfg"), ZOO_ADMINSERVER_ENABLED="no", ZOO_PORT_NUMBER=free_port())
    assert done.returncode != 0 and os.listdir(bench.path("data")) == os.listdir(bench.path("conf")) == []


def test_a_script_finds_the_server_itself(container):
    """start-stop-daemon needs the executable, and so does a script that copies it."""
    assert container("sh", "-c", "command -v zkserver").stdout == f"{BIN}/zkserver\n"


def test_a_script_can_call_the_entrypoint_with_its_own_variables(bench, container):
    assert container("sh", "-c", f"export ZOO_MY_ID=2; exec {ENTRYPOINT} zkserver check-config").returncode == 0
    assert bench.path("data/myid").read_text() == "2\n"
