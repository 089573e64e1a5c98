# SPDX-License-Identifier: Apache-2.0
"""Logins by SASL: JAAS files, servers that read one, and clients that log in."""
import puresasl.client
from kazoo.client import KazooClient
from kazoo.protocol.states import KazooState

from . import rawzk as z
from .bench import ZKCLI
from .servers import APACHE_CLASSPATH, QUICK_JVM
from .waiting import wait_for

DIGEST = "org.apache.zookeeper.server.auth.DigestLoginModule"
KERBEROS = "com.sun.security.auth.module.Krb5LoginModule"
# From 3.9 on Apache's programs have no DIGEST-MD5 without it.
PASSWORDS = "-Dzookeeper.fips-mode=false"
PROVIDER = "org.apache.zookeeper.server.auth.SASLAuthenticationProvider"
QUORUM_KEYS = ("quorum.auth.enableSasl", "quorum.auth.learnerRequireSasl", "quorum.auth.serverRequireSasl")


def section(name, module, **options):
    """Of a JAAS file."""
    lines = [f'  {key}="{value}"' for key, value in options.items()]
    return "\n".join([f"{name} {{", f"  {module} required", *lines]) + ";\n};\n"


def keytab_section(name, keytab, principal):
    """Of a program that Kerberos knows."""
    options = {"useKeyTab": "true", "keyTab": keytab, "storeKey": "true", "useTicketCache": "false"}
    return section(name, KERBEROS, **options, principal=principal)


def server_of(new_server, kind, jaas, jvm=(), **settings):
    """A server that reads this JAAS file: Apache's on Java's command line, ours in zoo.cfg."""
    jvm = [*QUICK_JVM, PASSWORDS, f"-Djava.security.auth.login.config={jaas}", *jvm]
    ours = {"java.security.auth.login.config": jaas} if kind == "zkserver" else {}
    return new_server(kind, jvm=jvm, **{"authProvider.1": PROVIDER, **ours, **settings})


def kazoo(user, password):
    """Options of a client."""
    return {"sasl_options": {"mechanism": "DIGEST-MD5", "username": user, "password": password}}


def is_refused(server, user, password):
    """Whether kazoo gives up. To start it and ask for something would be a race with that."""
    client = KazooClient(server.hosts, **kazoo(user, password))
    server.connections.append(client)
    states = []
    client.add_listener(states.append)
    client.start_async()
    return wait_for("kazoo gives up", lambda: KazooState.LOST in states)


def java_shell(bench, server, jaas, *command, jvm=()):
    """What zkCli.sh prints for one command, which logs in by the section Client of the file."""
    login = [PASSWORDS, f"-Djava.security.auth.login.config={jaas}", *jvm]
    jars = f"{APACHE_CLASSPATH}:/usr/share/java/commons-cli.jar"
    main = ["org.apache.zookeeper.ZooKeeperMain", "-server", f"localhost:{server.port}"]
    argv = ["java", *QUICK_JVM, *login, "-cp", jars, *main, *command]
    done = bench.run(argv, check=False)
    return done.stdout + done.stderr


class Login:
    """A login by DIGEST-MD5 on a raw connection, token by token."""

    def __init__(self, conn, user="bob", password="bobsecret", host="zk-sasl-md5"):
        self.conn = conn
        self.client = puresasl.client.SASLClient(
            host, "zookeeper", "DIGEST-MD5", username=user, password=password
        )

    def say(self, token):
        """The error and the token of the answer."""
        reply = self.conn.call(z.SASL, z.jbuf(token))
        cursor = z.Cursor(reply.body)
        token = cursor.buf()
        assert cursor.rest() == b"" and reply.zxid == 0
        return reply.err, token

    def begin(self):
        """The server's challenge."""
        err, challenge = self.say(b"")
        assert err == 0
        return challenge

    def prove(self, challenge):
        return self.say(self.client.process(challenge))

    def all(self):
        return self.prove(self.begin())


def configure(server, file, steps=3):
    """So many of the switches are on."""
    on = {key: str(number < steps).lower() for number, key in enumerate(QUORUM_KEYS)}
    server.settings.update({"java.security.auth.login.config": file, **on})
    server.jvm = [*QUICK_JVM, PASSWORDS, f"-Djava.security.auth.login.config={file}"]
    server.write_config()


def configure_kerberos(bench, realm, ensemble, learner=None):
    """Members are told by the host in their principals."""
    principal = "zkquorum/localhost"
    keytab = realm.keytab(principal)
    file = bench.path("jaas.conf")
    own = (realm.keytab(learner), f"{learner}@TEST.ZK") if learner else (keytab, f"{principal}@TEST.ZK")
    file.write_text(keytab_section("QuorumServer", keytab, f"{principal}@TEST.ZK") + keytab_section("QuorumLearner", *own))
    for server in ensemble.servers:
        configure(server, file)
        server.jvm.append(f"-Djava.security.krb5.conf={realm.config}")
        server.environment = {**realm.environment}
    return keytab


def server_with_keytab(bench, new_server, realm, principal, keytab):
    jaas = bench.path("jaas.conf")
    jaas.write_text(keytab_section("Server", keytab, f"{principal}@TEST.ZK"))
    server = server_of(new_server, "zkserver", jaas)
    server.environment = {**realm.environment}
    return server


def whoami(bench, address, options, env=None, prefix=()):
    done = bench.run([*prefix, ZKCLI, "-server", address, "-o", options, "whoami"], env=env, check=False)
    return done.stdout + done.stderr
