# SPDX-License-Identifier: Apache-2.0
"""Key stores and trust stores in the forms in which users save them: read as meant, or refused with file, line and cause."""
import contextlib
import resource
import socket
import ssl
import textwrap

import pytest
from cryptography.hazmat.primitives.serialization import (BestAvailableEncryption, Encoding, NoEncryption,
                                                          PrivateFormat, pkcs7, pkcs12)
from harness.bench import ZKCLI, ZKSERVER
from harness.pki import DAY, LOCALHOST, Identity
from harness.ports import free_port
from harness.waiting import wait_for

CA, OTHER = Identity("CA", is_ca=True), Identity("other", is_ca=True)
SERVER, CLIENT = Identity("server", CA, [LOCALHOST]), Identity("client", CA)
BOM = b"\xef\xbb\xbf"


def indent(text, prefix):
    return textwrap.indent(text.decode(), prefix).encode()


def der(identity):
    return identity.certificate.public_bytes(Encoding.DER)


def key(encoding, form=PrivateFormat.PKCS8, password=None):
    return CLIENT.key.private_bytes(encoding, form, BestAvailableEncryption(password) if password else NoEncryption())


@pytest.fixture
def zkcli(bench, new_server):
    """Connects with files of these contents, whose names say nothing of the format."""
    bench.expect_log("TLS: ")
    port = free_port()
    bench.path("ca.cer").write_bytes(der(CA))
    new_server("zkserver", secureClientPort=port, ssl__keyStore__location=SERVER.write(bench.path("server.crt")),
               ssl__trustStore__location=bench.path("ca.cer")).start()

    def run(**files):
        files = {"tls_ca": CA.pem(), "tls_cert": key(Encoding.PEM) + CLIENT.pem(), **files}
        for name, content in files.items():
            bench.path(name).write_bytes(content)
        options = ",".join(f"{name}={bench.path(name)}" for name in files)
        done = bench.run([ZKCLI, "-server", f"localhost:{port}", "-o", f"tls,{options}", "ls", "/"], check=False)
        return done.stdout or done.stderr

    return run


def test_trust_stores_that_are_read(zkcli):
    both, certificates = OTHER.pem() + CA.pem(), [OTHER.certificate, CA.certificate]
    forms = {
        "indented": OTHER.pem() + indent(CA.pem(), "    "),
        "tabs and CRLF": indent(both, "\t").replace(b"\n", b" \r\n"),
        "no-break spaces": indent(both, "\u00a0"),
        "CR": both.replace(b"\n", b"\r"),
        "byte order marks": BOM + OTHER.pem() + BOM + CA.pem(),
        "no final line break": OTHER.pem().strip() + CA.pem().strip(),
        "one line": both.replace(b"\n", b" "),
        "empty lines": both.replace(b"\n", b"\n\n"),
        "text between": b"0 s:CN=other\n" + OTHER.pem() + b"subject=CN=CA\n" + CA.pem(),
        "TRUSTED CERTIFICATE": OTHER.pem() + CA.pem().replace(b" CERT", b" TRUSTED CERT"),
        "DER": der(CA),
        "concatenated DER": der(OTHER) + der(CA),
        "PKCS7 in PEM": pkcs7.serialize_certificates(certificates, Encoding.PEM),
        "PKCS7 in DER": pkcs7.serialize_certificates(certificates, Encoding.DER),
        "PKCS12 without a key": pkcs12.serialize_key_and_certificates(None, None, None, certificates, NoEncryption()),
    }
    assert {name: zkcli(tls_ca=content) for name, content in forms.items()} == dict.fromkeys(forms, "[zookeeper]\n")


def test_keys_that_are_read(zkcli):
    traditional = PrivateFormat.TraditionalOpenSSL
    forms = {
        "indented": indent(key(Encoding.PEM), "  "),
        "indented, with headers": indent(key(Encoding.PEM, traditional, b"secret"), "  "),
        "DER": key(Encoding.DER),
        "DER, traditional": key(Encoding.DER, traditional),
        "DER, encrypted": key(Encoding.DER, password=b"secret"),
    }
    results = {name: zkcli(tls_cert=der(CLIENT), tls_key=content, tls_password_file=b"secret\n")
               for name, content in forms.items()}
    assert results == dict.fromkeys(forms, "[zookeeper]\n")


def test_a_certificate_that_is_commented_out_is_not_trusted(zkcli):
    for comment in indent(CA.pem(), "# "), b"#" + CA.pem():
        assert "certificate verify failed" in zkcli(tls_ca=comment + OTHER.pem())


def test_files_that_are_refused(bench, new_server):
    path = bench.path("trust.pem")
    server = new_server("zkserver", secureClientPort=free_port(), ssl__trustStore__location=path,
                        ssl__keyStore__location=SERVER.write(bench.path("server.pem")))
    first, lines = OTHER.pem(), CA.pem().splitlines(keepends=True)
    at = first.count(b"\n") + 1  # the second block's first line
    own = pkcs12.serialize_key_and_certificates(b"own", SERVER.key, SERVER.certificate, [CA.certificate], NoEncryption())
    for content, error in [
        (first + b"".join(lines[:-1]), f":{at}: PEM block without a matching END line"),
        (first + b"".join(lines[:-1]) + first, f":{at}: PEM block without a matching END line"),
        (first + b"".join(lines[1:]), f":{at + len(lines) - 2}: END line without a BEGIN line"),
        (first + b"".join(lines[:2] + lines[3:]), f":{at}: cannot decode the CERTIFICATE block"),
        (first + b"".join([*lines[:2], b"...\n", *lines[2:]]), f":{at + 2}: invalid base64 character"),
        (first + indent(CA.pem(), "> "), f":{at}: text before -----BEGIN on the same line"),
        (first + CA.pem().replace(b"\n", b"\\n"), f":{at}: backslash in a PEM block"),
        (first.decode().encode("utf-16"), ": unknown format: not DER or PKCS12, and as PEM it has a NUL byte or is saved as UTF-16"),
        (der(OTHER) + der(CA)[:-1], f": cannot decode the DER or PKCS12 data at byte {len(der(OTHER))}"),
        (b"".join(lines[1:-1]), ": unknown format"),
        (b"", ": the file is empty"),
        (own, ": the trust store has only a private key entry"),
    ]:
        path.write_bytes(content)
        done = bench.run([ZKSERVER, "check-config", server.config], check=False)
        assert done.returncode == 2 and f"error: ssl: {path}{error}" in done.stdout


def start_with_key_store(new_server, store, **settings):
    """Returns a function that fetches the certificate which the server presents, after checking its chain."""
    port = free_port()
    server = new_server("zkserver", secureClientPort=port, ssl__clientAuth="none", ssl__keyStore__location=store, **settings).start()

    def fetch(authority=CA.pem()):
        with socket.create_connection(("127.0.0.1", port)) as plain:
            with ssl.create_default_context(cadata=authority.decode()).wrap_socket(plain, server_hostname="localhost") as secure:
                return secure.getpeercert(binary_form=True)

    return server, fetch


@pytest.mark.parametrize("since, until", [(-400 * DAY, -DAY), (-DAY, DAY), (DAY, 900 * DAY)], ids=["expired", "expiring", "future"])
@pytest.mark.parametrize("is_first", [True, False])
def test_key_store_with_two_entries_presents_the_one_that_lasts(bench, new_server, since, until, is_first):
    entries = [Identity("server", Identity("below", CA, is_ca=True), [LOCALHOST], **dates) for dates in ({}, {"since": since, "until": until})]
    texts = [entry.write(bench.path("store")).read_bytes() for entry in entries]
    bench.path("store").write_bytes(b"".join(texts if is_first else texts[::-1]))
    assert start_with_key_store(new_server, bench.path("store"))[1]() == der(entries[0])


@pytest.mark.slow
@pytest.mark.parametrize("reloads", ["true", "false"])
def test_staged_entry_takes_over_when_the_presented_one_expires(bench, new_server, reloads):
    bench.expect_log("the certificate expire[sd]")
    entries = [Identity("server", CA, [LOCALHOST], **dates) for dates in ({"until": 3}, {"since": 3})]
    bench.path("store").write_bytes(b"".join([entry.write(bench.path("store")).read_bytes() for entry in entries]))
    _, fetch = start_with_key_store(new_server, bench.path("store"), client__certReload=reloads)

    def presents_second():
        with contextlib.suppress(ssl.SSLCertVerificationError):
            return fetch() == der(entries[1])

    wait_for("the second entry is presented", presents_second, pause=0.2)


@pytest.mark.apache
def test_key_store_that_keytool_has_renewed_presents_the_valid_entry(bench, new_server):
    keytool = "keytool -J-XX:TieredStopAtLevel=1 -keystore store -storepass example"
    for alias, start in ("expired", "-400d"), ("valid", "-1d"):
        bench.sh(f"{keytool} -genkeypair -keyalg EC -validity 365 -alias {alias} -dname CN={alias} -ext san=dns:localhost -startdate {start}")
    bench.sh(f"{keytool} -exportcert -rfc -alias valid -file valid.pem")
    valid = bench.path("valid.pem").read_bytes()
    _, fetch = start_with_key_store(new_server, bench.path("store"), ssl__keyStore__password="example")
    assert fetch(valid) == ssl.PEM_cert_to_DER_cert(valid.decode())


def test_renewal_that_could_not_be_read_is_tried_again(bench, new_server):
    """The failure, a lack of descriptors, ends without any change of the file."""
    bench.expect_log("keeping the old certificates")
    server, fetch = start_with_key_store(new_server, SERVER.write(bench.path("store")), client__certReload="true")
    limit = resource.prlimit(server.process.pid, resource.RLIMIT_NOFILE)
    resource.prlimit(server.process.pid, resource.RLIMIT_NOFILE, (3, limit[1]))
    renewed = Identity("server", CA, [LOCALHOST])
    renewed.write(bench.path("store"))
    wait_for("the reload fails", lambda: "keeping the old certificates" in server.process.log())
    resource.prlimit(server.process.pid, resource.RLIMIT_NOFILE, limit)
    wait_for("the renewal is presented", lambda: fetch() == der(renewed), pause=0.2)
