# SPDX-License-Identifier: Apache-2.0
"""zkcli and servers that can be reached by TLS alone, and ask everybody for a certificate."""
import re

import pytest

from harness.bench import ZKCLI
from harness.certificates import Authority
from harness.ports import free_port
from harness.servers import APACHE_CLASSPATH, NEVER_MS, QUICK_JVM
from harness.terminal import Terminal

OK, MISUSED, NO_SERVER = 0, 2, 3


@pytest.fixture(params=["zkserver", "apache"])
def closed_server(request, new_server, authority):
    port = free_port()
    settings = authority.stores("ssl", authority.folder / "server.pem")
    settings.update(ssl__handshakeDetectionTimeoutMillis=NEVER_MS, nio__sessionlessCnxnTimeout=NEVER_MS)
    if request.param == "apache":
        settings["serverCnxnFactory"] = "org.apache.zookeeper.server.NettyServerCnxnFactory"
    server = new_server(request.param, secureClientPort=port, **settings).start()
    if request.param == "apache":  # it opens its TLS port last; kazoo waits for that, and zkcli does not
        server.client(f"127.0.0.1:{port}", **authority.kazoo("client")).stop()
    server.secure_hosts = f"localhost:{port}"
    return server


@pytest.fixture
def zkcli(bench, closed_server):
    """zkcli(words...): (exit status, standard output, standard error)"""

    def run(*words, stdin="", hosts=closed_server.secure_hosts):
        done = bench.run([ZKCLI, "-server", hosts, *words], stdin=stdin, check=False)
        return done.returncode, done.stdout, done.stderr

    return run


@pytest.fixture
def options(authority):
    return f"tls,tls_ca={authority.pem},tls_cert={authority.folder}/client.pem"


@pytest.mark.threads
@pytest.mark.apache_ci
def test_commands_by_tls(zkcli, options, closed_server):
    """Also those that go through a session of their own, and large values."""
    large = "x" * 900000
    assert zkcli("-o", options, "create", "/f", "1") == (OK, "Created /f\n", "")
    client = closed_server.client()
    client.set("/f", large.encode())
    assert zkcli("-o", options, "get", "/f") == (OK, large + "\n", "")
    assert zkcli("-o", options, "getAllChildrenNumber", "/")[0] == OK
    for number in range(300):
        client.create(f"/many/{number}", b"", makepath=True)
    status, out, _ = zkcli("-o", options, "ls", "-R", "/many")
    assert (status, len(out.splitlines())) == (OK, 301)
    status, out, _ = zkcli("-o", options, stdin="addWatch /f\nset /f 2\ndelete /f\nls /f\n")
    assert re.findall(r"type:(\w+) path:/f", out) == ["NodeDataChanged", "NodeDeleted"]


@pytest.mark.threads
@pytest.mark.apache_versions
def test_members_by_tls(bench, zkcli, options, closed_server):
    status, out, _ = zkcli("-o", options, "members")
    assert status == OK and f"{closed_server.secure_hosts}  standalone  0x" in out
    bench.expect_log(r" WARN +(net|tls) ")
    stranger = Authority(bench.path("stranger"))
    status, out, _ = zkcli("-o", f"{options},tls_ca={stranger.pem}", "members")
    assert status == NO_SERVER and re.search(r"no answer: .*certificate", out)


@pytest.mark.threads
def test_terminal_by_tls(bench, options, closed_server):
    """The session lives on while nobody types, and finds the server again."""
    shell = Terminal(bench, [ZKCLI, "-server", closed_server.secure_hosts, "-o", options])
    shell.wait_to_see("(CONNECTED) 0]")
    shell.press("create -e /here\n")
    shell.wait_to_see("Created /here")
    closed_server.close_clients()
    closed_server.stop()
    closed_server.start()
    shell.wait_to_see("state:SyncConnected type:None")
    assert closed_server.client().exists("/here")
    shell.press("quit\n")
    assert shell.end() == OK


def test_server_that_is_not_believed(bench, zkcli, options, authority, closed_server):
    bench.expect_log(r"net closing the connection from 127.0.0.1: TLS: ", r"(?s).*")
    other = Authority(bench.path("others"))
    known = f"tls,tls_cert={authority.folder}/client.pem"
    status, out, err = zkcli("-o", f"{known},tls_ca={other.pem}", "ls", "/")
    assert (status, out) == (NO_SERVER, "") and "certificate verify failed" in err.splitlines()[-1]
    elsewhere = closed_server.secure_hosts.replace("localhost", "127.0.0.2")
    assert "IP address mismatch" in zkcli("-o", options, "ls", "/", hosts=elsewhere)[2]
    assert zkcli("-o", f"{options},tls_any_name", "ls", "/", hosts=elsewhere)[0] == OK


def test_files_that_do_not_do(zkcli, authority):
    client, key = authority.folder / "client.crt", authority.folder / "client.key"
    ca = f"tls_ca={authority.pem}"

    def refusal(options):
        status, out, err = zkcli("-o", options, "ls", "/")
        assert (status, out) == (MISUSED, "")
        return err

    assert "tls_... options need the option tls" in refusal(ca)
    assert "give tls_cert= too" in refusal(f"tls,{ca},tls_key={key}")
    assert "/nowhere.pem: No such file or directory" in refusal("tls,tls_ca=/nowhere.pem")
    assert f"{client}: there is no private key in it" in refusal(f"tls,{ca},tls_cert={client}")
    assert refusal("tls,nonsense") == "zkcli: -o n...: there is no such option\n"
    assert refusal("tls,tls_ca") == "zkcli: -o tls_ca: expected tls_ca=FILE\n"


@pytest.fixture
def pkcs12(bench, authority):
    """Client's certificate as keytool would keep it, and the authority; the password is in a file, too."""
    folder = authority.folder
    (folder / "password").write_text("changeit\n")
    bench.run(["openssl", "pkcs12", "-export", "-in", folder / "client.pem", "-out", folder / "client.p12",
               "-passout", "pass:changeit"])
    return folder / "client.p12"


def test_pkcs12_and_password_file(zkcli, authority, pkcs12):
    options = f"tls,tls_ca={authority.pem},tls_cert={pkcs12},tls_password_file={authority.folder}/password"
    assert zkcli("-o", options, "ls", "/")[0] == OK


def test_client_configuration_of_zkcli_sh(bench, zkcli, authority, pkcs12, closed_server):
    """One file for both shells."""
    path = bench.path("client.properties")

    def write(**more):
        settings = {"client.secure": "true", "clientCnxnSocket": "org.apache.zookeeper.ClientCnxnSocketNetty",
                    "ssl.keyStore.location": pkcs12, "ssl.keyStore.passwordPath": f"{authority.folder}/password",
                    "ssl.trustStore.location": authority.pem}
        settings.update({name.replace("__", "."): value for name, value in more.items()})
        path.write_text("".join(f"zookeeper.{key}={value}\n" for key, value in settings.items()))

    write()
    assert zkcli("-client-configuration", str(path), "create", "/ours", "1")[0] == OK
    jars = f"{APACHE_CLASSPATH}:/usr/share/java/commons-cli.jar"
    java = bench.run(["java", *QUICK_JVM, "-cp", jars, "org.apache.zookeeper.ZooKeeperMain",
                      "-server", closed_server.secure_hosts, "-client-configuration", path, "get", "/ours"])
    assert "\n1\n" in java.stdout
    elsewhere = closed_server.secure_hosts.replace("localhost", "127.0.0.2")
    assert zkcli("-client-configuration", str(path), "ls", "/", hosts=elsewhere)[0] == NO_SERVER
    write(ssl__hostnameVerification="false", ssl__enabledProtocols="TLSv1.2")
    assert zkcli("-client-configuration", str(path), "ls", "/", hosts=elsewhere)[0] == OK
    write(client__secure="false")
    assert zkcli("-client-configuration", str(path), "ls", "/", hosts=closed_server.hosts)[0] == OK
    write(ssl__ocsp="true")
    assert "it may have been revoked" in zkcli("-client-configuration", str(path), "ls", "/")[2]
    assert zkcli("-client-configuration", "/nowhere", "ls", "/")[::2] == (
        MISUSED, "/nowhere: No such file or directory\n")


@pytest.mark.parametrize("closed_server", ["zkserver"], indirect=True)
@pytest.mark.parametrize(
    "bundle", ["ssl/certs/ca-certificates.crt", "pki/tls/certs/ca-bundle.crt", "pki/ca-trust/extracted/pem/tls-ca-bundle.pem"]
)
def test_authorities_of_the_system(bench, closed_server, authority, bundle):
    story = f"""mount -t tmpfs none /etc; echo 127.0.0.1 localhost >/etc/hosts; install -D {authority.pem} /etc/{bundle}
        {ZKCLI} -server {closed_server.secure_hosts} -o tls,tls_cert={authority.folder}/client.pem ls /"""
    assert bench.run(["unshare", "-m", "sh", "-ec", story]).stdout == "[zookeeper]\n"
