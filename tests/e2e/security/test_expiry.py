# SPDX-License-Identifier: Apache-2.0
"""Certificates that have expired or are about to: metric, warning, check-config, and reloads."""
import re
import socket
import ssl

import pytest
from harness.admin import AdminPort
from harness.bench import BROKEN_LINE, REPO, ZKSERVER
from harness.mounts import Mount
from harness.pki import DAY, HOUR, LOCALHOST, MINUTE, Identity
from harness.ports import free_port
from harness.waiting import NO_SERVER, wait_for

METRIC = "certificate_expiry_timestamp_seconds"
EXPIRED, SOON = {"since": -DAY, "until": -MINUTE}, {"since": -300 * DAY, "until": 10 * DAY}
DATE = r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d UTC"


class Files:
    """A CA, and key stores of its certificates."""

    def __init__(self, bench):
        self.bench, self.ca, self.trust = bench, Identity("CA", is_ca=True), bench.path("ca.pem")
        self.trust.write_bytes(self.ca.pem())

    def issue(self, name, by=None, **dates):
        identity = Identity(name, by or self.ca, [LOCALHOST], **dates)
        identity.write(self.path(name))
        return identity

    def path(self, name):
        return self.bench.path(f"{name}.pem")

    def stores(self, prefix, name):
        return {f"{prefix}.keyStore.location": self.path(name), f"{prefix}.trustStore.location": self.trust}

    def presented_expiry(self, port):
        """The handshake fails if the port presents an invalid certificate."""
        context = ssl.create_default_context(cafile=self.trust)
        context.verify_flags = ssl.VERIFY_DEFAULT
        with socket.create_connection(("127.0.0.1", port)) as plain:
            with context.wrap_socket(plain, server_hostname="localhost") as tls:
                return ssl.cert_time_to_seconds(tls.getpeercert()["notAfter"])


@pytest.fixture
def files(bench):
    return Files(bench)


def test_check_config(bench, files, new_server):
    server = new_server("zkserver", secureClientPort=free_port(), **files.stores("ssl", "server"))

    def findings(**options):
        files.issue("server", **options)
        lines = bench.run([ZKSERVER, "check-config", server.config]).stdout.splitlines()
        prefix = f"warning: ssl: {files.path('server')}: "
        return [re.sub(DATE, "DATE", line.removeprefix(prefix)) for line in lines if line.startswith(prefix)]

    assert findings(since=-300 * DAY, until=31 * DAY) == []
    assert findings(since=-300 * DAY, until=29 * DAY) == ["the certificate expires on DATE; renew it"]
    assert findings(since=-16 * HOUR, until=8 * HOUR) == []
    assert findings(since=-20 * HOUR, until=4 * HOUR) == ["the certificate expires on DATE; renew it"]
    assert findings(**EXPIRED) == ["the certificate expired on DATE; renew it"]
    assert findings(since=HOUR) == ["the certificate is not valid before DATE; check the clock"]
    intermediate = Identity("intermediate", files.ca, is_ca=True, **EXPIRED)
    assert findings(by=intermediate) == ["the intermediate CA's certificate expired on DATE; renew it"]
    files.trust.write_bytes(intermediate.pem())
    assert findings(by=intermediate) == [], "the dates of a trusted CA are not verified"


@pytest.mark.threads
@pytest.mark.parametrize("name", ["ssl", "AdminServer", "metrics"])
def test_a_port_keeps_its_valid_certificate(name, bench, files, new_server):
    bench.expect_log("keeping the old certificates", "the certificate expires on", BROKEN_LINE)
    port, first = free_port(), files.issue("server")
    settings = {
        "ssl": {"secureClientPort": port, "client.certReload": "true", "ssl.clientAuth": "none",
                **files.stores("ssl", "server")},
        "AdminServer": {"admin.portUnification": "true", "sslQuorumReloadCertFiles": "true",
                        **files.stores("ssl.quorum", "server")},
        "metrics": {"metricsProvider.className": "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider",
                    "metricsProvider.httpHost": "127.0.0.1", "metricsProvider.httpsPort": port,
                    "metricsProvider.ssl.need.client.auth": "false", "metricsProvider.ssl.want.client.auth": "false",
                    **files.stores("metricsProvider.ssl", "server")},
    }[name]
    server = new_server("zkserver", **settings)
    admin = AdminPort(server)
    port = admin.port if name == "AdminServer" else port
    server.start()
    assert wait_for("the metric", lambda: admin.metrics().get(METRIC), ignoring=NO_SERVER) == first.not_after

    for dates, cause in (EXPIRED, "expired on"), ({"since": HOUR}, "is not valid before"):
        files.issue("server", **dates)
        line = f"{name}: keeping the old certificates, the new ones cannot be used: {files.path('server')}: the certificate {cause}"
        wait_for(line, lambda: line in server.process.log())
        assert files.presented_expiry(port) == admin.metrics()[METRIC] == first.not_after

    last = files.issue("server", **SOON)
    wait_for("the warning", lambda: re.search(f"WARN +net {name}: .*expires on {DATE}; renew it", server.process.log()))
    assert files.presented_expiry(port) == admin.metrics()[METRIC] == last.not_after
    assert f"zk_{METRIC}\t{last.not_after}\n" in server.four_letter("mntr")


def test_a_certificate_is_used_once_it_is_valid(bench, files, new_server):
    """The clock of the CA is ahead."""
    bench.expect_log("keeping the old certificates")
    files.issue("server")
    server = new_server("zkserver", secureClientPort=free_port(), client__certReload="true", **files.stores("ssl", "server"))
    server.start()
    renewed = files.issue("server", since=3, until=400 * DAY)
    wait_for("the new certificate", lambda: f"zk_{METRIC}\t{renewed.not_after}\n" in server.four_letter("mntr"))


def test_members_keep_their_valid_certificate(bench, files, new_ensemble):
    bench.expect_log("keeping the old certificates", BROKEN_LINE, "net dropping quorum link", "net election connection")
    first = files.issue("member")
    ensemble = new_ensemble(sslQuorum="true", sslQuorumReloadCertFiles="true", ssl__quorum__hostnameVerification="false",
                            **files.stores("ssl.quorum", "member")).start()
    files.issue("member", **EXPIRED)
    for server in ensemble.running():
        wait_for("the error", lambda: "ssl.quorum: keeping the old certificates" in server.process.log())
    ensemble.leader().kill9()
    leader = ensemble.leader()
    leader.client().create("/after-election")
    assert f"zk_{METRIC}\t{first.not_after}\n" in leader.four_letter("mntr")


def test_the_alerts_name_the_metrics():
    rules = (REPO / "examples/prometheus/alerts.yml").read_text()
    assert set(re.findall(r"expr: (\w+) - time\(\)", rules)) == {METRIC, f"zkfs_{METRIC}"}


def test_a_mount_keeps_its_valid_certificate(bench, files, new_server):
    bench.expect_log("the certificate expire", BROKEN_LINE)
    files.issue("server")
    first, port = files.issue("client", **SOON), free_port()
    server = new_server("zkserver", secureClientPort=port, **files.stores("ssl", "server")).start()
    options = ["tls", f"tls_ca={files.trust}", f"tls_cert={files.path('client')}"]
    mount = Mount(bench, f"localhost:{port}", options=options).start()

    def expiry_after_reconnect():
        server.kill9()
        wait_for("the disconnect", lambda: mount.session()["state"] != "connected")
        server.start()
        wait_for("the connection", lambda: mount.session()["state"] == "connected")
        return mount.stats()[f"zkfs_{METRIC}"]

    files.issue("client", **EXPIRED)
    assert expiry_after_reconnect() == first.not_after
    assert re.search(f"client.pem: the certificate expired on {DATE}; renew it; keeping the", mount.process.log())
    renewed = files.issue("client")
    assert expiry_after_reconnect() == renewed.not_after
    assert mount.process.log().count("the certificate expires on") == 1
    mount.close()
