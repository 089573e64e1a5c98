# SPDX-License-Identifier: Apache-2.0
"""Certificates, CRLs and OCSP responses with any dates and extensions, and an HTTP server for them on loopback.
Times are seconds from now."""
import os
import threading
from datetime import datetime, timedelta, timezone
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat
from cryptography.x509 import ocsp

MINUTE, HOUR, DAY = 60, 3600, 86400
LOCALHOST = x509.SubjectAlternativeName([x509.DNSName("localhost")])
_USAGES = ("digital_signature content_commitment key_encipherment data_encipherment key_agreement "
           "key_cert_sign crl_sign encipher_only decipher_only").split()


def _at(seconds):
    return datetime.now(timezone.utc).replace(tzinfo=None, microsecond=0) + timedelta(seconds=seconds)


def key_usage(*names):
    return x509.KeyUsage(**{usage: usage in names for usage in _USAGES})


def crl_at(url):
    return x509.CRLDistributionPoints([x509.DistributionPoint([x509.UniformResourceIdentifier(url)], None, None, None)])


def ocsp_at(url):
    place = x509.AccessDescription(x509.AuthorityInformationAccessOID.OCSP, x509.UniformResourceIdentifier(url))
    return x509.AuthorityInformationAccess([place])


class Identity:
    """A key and its certificate; self-signed without an issuer."""

    def __init__(self, name, issuer=None, extensions=(), is_ca=False, since=-HOUR, until=365 * DAY):
        self.key, self.issuer = ec.generate_private_key(ec.SECP256R1()), issuer
        self.name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, name)])
        end = _at(until)
        self.not_after = int(end.replace(tzinfo=timezone.utc).timestamp())
        signer = issuer or self
        builder = x509.CertificateBuilder(signer.name, self.name, self.key.public_key(),
                                          x509.random_serial_number(), _at(since), end)
        builder = builder.add_extension(x509.BasicConstraints(is_ca, None), critical=True)
        for extension in extensions:
            builder = builder.add_extension(extension, critical=False)
        self.certificate = builder.sign(signer.key, hashes.SHA256())

    def pem(self):
        return self.certificate.public_bytes(Encoding.PEM)

    def chain(self):
        """Without the root CA."""
        return self.pem() + (self.issuer.chain() if self.issuer and self.issuer.issuer else b"")

    def write(self, path):
        """Atomically writes a PEM key store."""
        new = path.with_suffix(".new")
        new.write_bytes(self.key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()) + self.chain())
        os.replace(new, path)
        return path

    def crl(self, revoked=(), since=-HOUR, until=DAY, encoding=Encoding.DER):
        entries = [x509.RevokedCertificateBuilder(one.certificate.serial_number, _at(-HOUR)).build() for one in revoked]
        builder = x509.CertificateRevocationListBuilder(self.name, _at(since), _at(until), [], entries)
        return builder.sign(self.key, hashes.SHA256()).public_bytes(encoding)

    def crl_without_next_update(self):
        """The builder refuses to omit the field, so it is cut out of the signed part."""
        fields = der_children(x509.load_der_x509_crl(self.crl()).tbs_certlist_bytes)
        signed = der(0x30, b"".join(fields[:4]))
        signature = self.key.sign(signed, ec.ECDSA(hashes.SHA256()))
        return der(0x30, signed + fields[1] + der(0x03, b"\0" + signature))

    def ocsp(self, subject, since=0, until=None, is_revoked=False):
        """A response about subject that this identity signs."""
        status = ocsp.OCSPCertStatus.REVOKED if is_revoked else ocsp.OCSPCertStatus.GOOD
        builder = ocsp.OCSPResponseBuilder().add_response(
            subject.certificate, subject.issuer.certificate, hashes.SHA1(), status, _at(since),
            None if until is None else _at(until), _at(-HOUR) if is_revoked else None, None)
        builder = builder.responder_id(ocsp.OCSPResponderEncoding.HASH, self.certificate)
        return builder.certificates([self.certificate]).sign(self.key, hashes.SHA256()).public_bytes(Encoding.DER)


def der(tag, content):
    size = len(content)
    return bytes([tag, size] if size < 128 else [tag, 0x81, size]) + content


def der_children(sequence):
    """Of a sequence of less than 128 bytes."""
    children, rest = [], sequence[2:]
    while rest:
        children.append(rest[:2 + rest[1]])
        rest = rest[2 + rest[1]:]
    return children


class Web:
    """Serves pages by the first component of the path, since Java appends its OCSP request to the URL.
    A page is a body, or (status, location)."""

    def __init__(self):
        self.pages, self.requests = {}, []
        web = self

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self):
                self.rfile.read(int(self.headers.get("Content-Length", 0)))
                name = self.path.split("/")[1]
                web.requests.append(name)
                page = web.pages.get(name, (404, ""))
                body = page if isinstance(page, bytes) else b""
                self.send_response(200 if isinstance(page, bytes) else page[0])
                if not isinstance(page, bytes):
                    self.send_header("Location", page[1])
                self.send_header("Content-Type", "application/ocsp-response")
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

            do_POST = do_GET

            def log_message(self, *args):
                pass

        self.server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        threading.Thread(target=self.server.serve_forever, args=(0.05,), daemon=True).start()

    def url(self, name):
        return f"http://127.0.0.1:{self.server.server_port}/{name}"

    def add(self, page=(404, "")):
        """Returns the name of a new page."""
        name = f"page{len(self.pages)}"
        self.pages[name] = page
        return name

    def close(self):
        self.server.shutdown()
        self.server.server_close()
