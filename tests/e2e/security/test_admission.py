# SPDX-License-Identifier: Apache-2.0
"""One table of the clients that Apache's server and zkserver admit. All rows use one server of each kind."""
import ssl

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.serialization import BestAvailableEncryption, Encoding, pkcs12
from cryptography.x509.oid import ExtendedKeyUsageOID as Purpose
from harness import rawzk
from harness.bench import ZKCLI
from harness.pki import DAY, HOUR, LOCALHOST, MINUTE, Identity, Web, crl_at, key_usage, ocsp_at
from harness.ports import free_port
from harness.realm import ALIAS
from harness.sasl import keytab_section, server_of
from harness.servers import NEVER_MS, QUICK_JVM
from harness.waiting import NO_SERVER, wait_for


ADMIT, REFUSE = (True, True), (False, False)  # by Apache's server, by zkserver
ONLY_APACHE = (True, False)  # each such row is in docs/server/from-apache.md

CANONICAL = "zookeeper/node7.example.test"
POLICY = x509.CertificatePolicies([x509.PolicyInformation(x509.ObjectIdentifier("1.2.3.4"), None)])
NEEDS_POLICY = x509.PolicyConstraints(require_explicit_policy=0, inhibit_policy_mapping=None)
NETSCAPE_SERVER = x509.UnrecognizedExtension(x509.ObjectIdentifier("2.16.840.1.113730.1.1"), b"\x03\x02\x06\x40")


def purposes(*oids):
    return x509.ExtendedKeyUsage(oids)


def purpose_any():
    return purposes(x509.ObjectIdentifier("2.5.29.37.0"))


TABLE = [
    # The trust store is a PKCS12 file with a private key entry and trusted entries.
    ("issued by a trusted entry", ADMIT, lambda s: s.tls(s.issue())),
    ("issued by the CA of the key entry", REFUSE, lambda s: s.tls(s.issue(by=s.servers_ca))),
    ("the key entry itself", REFUSE, lambda s: s.tls(s.own)),
    ("issued by an unknown CA", REFUSE, lambda s: s.tls(s.issue(by=Identity("CA", is_ca=True)))),
    ("a trusted entry itself, expired", ADMIT, lambda s: s.tls(s.pinned)),
    ("a trusted entry itself, for serverAuth", ONLY_APACHE, lambda s: s.tls(s.pinned_server)),
    ("no certificate", REFUSE, lambda s: s.tls(None)),
    ("expired", REFUSE, lambda s: s.tls(s.issue(until=-MINUTE))),
    ("not yet valid", REFUSE, lambda s: s.tls(s.issue(since=HOUR))),

    ("digitalSignature", ADMIT, lambda s: s.tls(s.issue(key_usage("digital_signature")))),
    ("keyAgreement", REFUSE, lambda s: s.tls(s.issue(key_usage("key_agreement")))),
    ("keyEncipherment", REFUSE, lambda s: s.tls(s.issue(key_usage("key_encipherment")))),
    ("clientAuth", ADMIT, lambda s: s.tls(s.issue(purposes(Purpose.CLIENT_AUTH)))),
    ("serverAuth", REFUSE, lambda s: s.tls(s.issue(purposes(Purpose.SERVER_AUTH)))),
    ("anyExtendedKeyUsage", ADMIT, lambda s: s.tls(s.issue(purpose_any()))),
    ("anyExtendedKeyUsage, Netscape type server", REFUSE, lambda s: s.tls(s.issue(purpose_any(), NETSCAPE_SERVER))),
    ("intermediate CA", ADMIT, lambda s: s.tls(s.issue(by=s.intermediate()))),
    ("intermediate CA for serverAuth", ADMIT, lambda s: s.tls(s.issue(by=s.intermediate(purposes(Purpose.SERVER_AUTH))))),
    ("intermediate CA without keyCertSign", REFUSE, lambda s: s.tls(s.issue(by=s.intermediate(key_usage("crl_sign"))))),
    ("intermediate CA without cRLSign", REFUSE, lambda s: s.tls(s.issue(by=s.intermediate(key_usage("key_cert_sign"))))),
    ("intermediate CA, expired", REFUSE, lambda s: s.tls(s.issue(by=s.intermediate(until=-MINUTE)))),
    ("intermediate that is no CA", REFUSE, lambda s: s.tls(s.issue(by=s.issue(name="no CA")))),
    ("required policy", ADMIT, lambda s: s.tls(s.issue(POLICY, by=s.intermediate(POLICY, NEEDS_POLICY)))),
    ("required policy missing", REFUSE, lambda s: s.tls(s.issue(by=s.intermediate(POLICY, NEEDS_POLICY)))),

    ("CRL lists it", REFUSE, lambda s: s.by_crl(lambda me: s.ca.crl([me]))),
    ("CRL missing", REFUSE, lambda s: s.by_crl(lambda me: (404, ""))),
    ("CRL empty", REFUSE, lambda s: s.by_crl(lambda me: b"")),
    ("CRL of another key", REFUSE, lambda s: s.by_crl(lambda me: Identity("CA", is_ca=True).crl())),
    ("CRL in PEM", ADMIT, lambda s: s.by_crl(lambda me: s.ca.crl(encoding=Encoding.PEM))),
    ("CRL in PEM lists it", REFUSE, lambda s: s.by_crl(lambda me: s.ca.crl([me], encoding=Encoding.PEM))),
    ("CRL after 301", ADMIT, lambda s: s.by_crl(lambda me: (301, s.web.url(s.web.add(s.ca.crl()))))),
    ("CRL after 302 to a path", ADMIT, lambda s: s.by_crl(lambda me: (302, "/" + s.web.add(s.ca.crl())))),
    ("CRL after 302 to a name", ADMIT, lambda s: s.by_crl(lambda me: (302, s.web.add(s.ca.crl())))),
    ("CRL after 307", ONLY_APACHE, lambda s: s.by_crl(lambda me: (307, s.web.url(s.web.add(s.ca.crl()))))),
    ("CRL after 301 lists it", REFUSE, lambda s: s.by_crl(lambda me: (301, s.web.url(s.web.add(s.ca.crl([me])))))),
    ("CRL redirects to itself", REFUSE, lambda s: s.by_crl(lambda me: (302, "/" + s.crl_page))),
    ("CRL from 10 minutes ahead", ADMIT, lambda s: s.by_crl(lambda me: s.ca.crl(since=10 * MINUTE))),
    ("CRL from 25 minutes ahead", REFUSE, lambda s: s.by_crl(lambda me: s.ca.crl(since=25 * MINUTE))),
    ("CRL expired 10 minutes ago", ADMIT, lambda s: s.by_crl(lambda me: s.ca.crl(until=-10 * MINUTE))),
    ("CRL expired 16 minutes ago", REFUSE, lambda s: s.by_crl(lambda me: s.ca.crl(until=-16 * MINUTE))),
    ("CRL without nextUpdate", REFUSE, lambda s: s.by_crl(lambda me: s.ca.crl_without_next_update())),

    ("OCSP good", ADMIT, lambda s: s.by_ocsp()),
    ("OCSP revoked", REFUSE, lambda s: s.by_ocsp(is_revoked=True)),
    ("OCSP 10 minutes old", ADMIT, lambda s: s.by_ocsp(since=-10 * MINUTE)),
    ("OCSP 16 minutes old", REFUSE, lambda s: s.by_ocsp(since=-16 * MINUTE)),
    ("OCSP a month old, before nextUpdate", ADMIT, lambda s: s.by_ocsp(since=-30 * DAY, until=DAY)),
    ("OCSP 10 minutes after nextUpdate", ADMIT, lambda s: s.by_ocsp(since=-DAY, until=-10 * MINUTE)),
    ("OCSP 16 minutes after nextUpdate", REFUSE, lambda s: s.by_ocsp(since=-DAY, until=-16 * MINUTE)),
    ("OCSP from 10 minutes ahead", ADMIT, lambda s: s.by_ocsp(since=10 * MINUTE)),
    ("OCSP from 25 minutes ahead", REFUSE, lambda s: s.by_ocsp(since=25 * MINUTE)),
    ("OCSP by a delegate", ADMIT, lambda s: s.by_ocsp(s.issue(purposes(Purpose.OCSP_SIGNING), name="OCSP"))),
    ("OCSP by an expired delegate", REFUSE,
     lambda s: s.by_ocsp(s.issue(purposes(Purpose.OCSP_SIGNING), name="OCSP", until=-MINUTE))),
    ("OCSP by another client", REFUSE, lambda s: s.by_ocsp(s.issue(name="OCSP"))),

    ("addauth x509 with a certificate", ADMIT, lambda s: s.tls(s.issue(), then=adds_x509)),
    ("addauth x509 on the plain port", REFUSE, lambda s: s.plain(then=adds_x509)),

    # The JAAS file names zookeeper/ALIAS. The keytab also has the key of the canonical host name.
    ("ticket for the principal on an alias", ADMIT, lambda s: s.by_kerberos(f"zookeeper/{ALIAS}")),
    ("ticket for the canonical name", REFUSE, lambda s: s.by_kerberos(CANONICAL)),
]


def adds_x509(conn):
    """The packet's text does not become an identity."""
    reply = conn.auth("x509", b"CN=admin")
    if reply is None or reply.err != 0:
        return False
    assert [name for scheme, name in conn.ok(rawzk.WHO_AM_I) if scheme == "x509"] == ["CN=client"]
    return True


class Site:
    """A server that checks revocation, its CAs, and the ways to connect to it."""

    def __init__(self, bench, new_server, kind, web, realm, aliases):
        self.bench, self.web, self.port = bench, web, free_port()
        self.alice, jaas = realm.log_in("alice"), bench.path("jaas.conf")
        keytab = realm.keytab(f"zookeeper/{ALIAS}", CANONICAL)
        jaas.write_text(keytab_section("Server", keytab, f"zookeeper/{ALIAS}@TEST.ZK"))
        self.ca, self.servers_ca = Identity("CA", is_ca=True), Identity("servers' CA", is_ca=True)
        self.own = self.issue(LOCALHOST, by=self.servers_ca, name="server")
        self.pinned = Identity("pinned", until=-MINUTE)
        self.pinned_server = Identity("pinned server", extensions=[purposes(Purpose.SERVER_AUTH)])
        self.server = server_of(new_server, kind, jaas, jvm=[f"-Djava.security.krb5.conf={realm.config}"], **{
            "secureClientPort": self.port,
            "serverCnxnFactory": "org.apache.zookeeper.server.NettyServerCnxnFactory",
            "ssl.keyStore.location": self.own.write(bench.path("server.pem")),
            "ssl.trustStore.location": self._trust_store(self.ca, self.pinned, self.pinned_server),
            "ssl.trustStore.password": "secret",
            "ssl.crl": "true",
            "ssl.ocsp": "true",
            "ssl.handshakeDetectionTimeoutMillis": NEVER_MS,
        })
        self.server.environment = {**realm.environment}
        self.server.host = self.server.host._replace(prefix=aliases)
        self.server.start()
        wait_for("the TLS port, which Apache's server opens last", lambda: self.tls(self.issue()), ignoring=NO_SERVER)

    def _trust_store(self, *trusted):
        store, entry = self.bench.path("trust.p12"), self.bench.path("entry.crt")
        store.write_bytes(pkcs12.serialize_key_and_certificates(
            b"own", self.own.key, self.own.certificate, [self.servers_ca.certificate], BestAvailableEncryption(b"secret")))
        for number, identity in enumerate(trusted):
            entry.write_bytes(identity.pem())
            self.bench.run(["keytool", *(f"-J{option}" for option in QUICK_JVM), "-importcert", "-noprompt",
                            "-alias", f"entry{number}", "-file", entry, "-keystore", store, "-storepass", "secret"])
        return store

    def issue(self, *extensions, by=None, name="client", **options):
        """A certificate that its issuer's CRL does not list."""
        by = by or self.ca
        return Identity(name, by, [crl_at(self.web.url(self.web.add(by.crl()))), *extensions], **options)

    def intermediate(self, *extensions, **options):
        return self.issue(*extensions, name="intermediate", is_ca=True, **options)

    def by_crl(self, make_page):
        self.crl_page = self.web.add()
        client = Identity("client", self.ca, [crl_at(self.web.url(self.crl_page))])
        self.web.pages[self.crl_page] = make_page(client)
        return self._after_request(self.crl_page, client)

    def by_ocsp(self, signer=None, **options):
        page = self.web.add()
        client = Identity("client", self.ca, [ocsp_at(self.web.url(page))])
        self.web.pages[page] = (signer or self.ca).ocsp(client, **options)
        return self._after_request(page, client)

    def _after_request(self, page, client):
        is_admitted = self.tls(client)
        assert page in self.web.requests, "the verdict has another cause"
        return is_admitted

    def tls(self, identity, then=lambda conn: True):
        context = ssl.create_default_context(cadata=self.servers_ca.pem().decode())
        context.verify_flags = ssl.VERIFY_DEFAULT
        if identity:
            context.load_cert_chain(identity.write(self.bench.path("client.pem")))
        with rawzk.RawConn(self.port) as conn:
            try:
                conn.sock = context.wrap_socket(conn.sock, server_hostname="localhost")
                if not conn.connect():
                    return False
            except (ssl.SSLError, ConnectionError):
                return False
            return then(conn)

    def plain(self, then):
        return then(self.server.raw())

    def by_kerberos(self, principal):
        command = [ZKCLI, "-server", self.server.hosts, "-o", f"kerberos,kerberos_service={principal}@TEST.ZK", "whoami"]
        done = self.bench.run(command, env=self.alice, check=False)
        assert "sasl: alice@" in done.stdout or "is refused" in done.stderr, done.stderr
        return done.returncode == 0


@pytest.fixture
def web():
    made = Web()
    yield made
    made.close()


def test_no_row_admits_a_client_that_apache_refuses():
    assert {verdicts for _, verdicts, _ in TABLE} == {ADMIT, REFUSE, ONLY_APACHE}
    assert len({name for name, _, _ in TABLE}) == len(TABLE)


@pytest.mark.apache_ci
@pytest.mark.parametrize("kind", ["apache", "zkserver"])
def test_table(kind, bench, new_server, web, realm, with_aliases):  # noqa: F811
    bench.expect_log("TLS: ", "refusing the SASL login")
    site = Site(bench, new_server, kind, web, realm, with_aliases)
    wrong = [name for name, verdicts, attempt in TABLE if attempt(site) != verdicts[kind == "zkserver"]]
    assert not wrong, "; ".join(wrong)
