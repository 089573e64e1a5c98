# SPDX-License-Identifier: Apache-2.0
"""Creates passwords, keys and certificates. They stay in memory, so that only their encrypted form need reach a disk."""
from __future__ import annotations

import datetime
import ipaddress
import secrets
import string
from typing import Any, Mapping

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed448, ed25519
from cryptography.x509.oid import NameOID

from ..module_utils.pem import split_certificates
from .certificates import USAGES, Authority, find_extension, load_key, parse

AUTHORITY_DAYS = 3650


def make_password() -> str:
    return "".join(secrets.choice(string.ascii_letters + string.digits) for _ in range(32))


def format_key(key: Any) -> str:
    return str(key.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.TraditionalOpenSSL, serialization.NoEncryption()).decode())


def make_name(text: str) -> x509.Name:
    return x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, text[:64])])


def describe(subject: x509.Name, issuer: x509.Name, key: Any, days: int) -> x509.CertificateBuilder:
    now = datetime.datetime.now(datetime.timezone.utc)
    # The certificate is valid from yesterday, because a host's clock may be behind.
    since, until = now - datetime.timedelta(days=1), now + datetime.timedelta(days=days)
    builder = x509.CertificateBuilder(issuer, subject, key.public_key(), x509.random_serial_number()).not_valid_before(since).not_valid_after(until)
    return builder.add_extension(x509.SubjectKeyIdentifier.from_public_key(key.public_key()), critical=False)


def sign(builder: x509.CertificateBuilder, key: Any) -> str:
    algorithm = None if isinstance(key, (ed25519.Ed25519PrivateKey, ed448.Ed448PrivateKey)) else hashes.SHA256()
    return builder.sign(key, algorithm).public_bytes(serialization.Encoding.PEM).decode()


def make_authority() -> tuple[str, str]:
    """Returns the key and the certificate."""
    key = ec.generate_private_key(ec.SECP256R1())
    # A CA that replaces another must have a different name, because the hosts trust both for a while.
    name = make_name(f"zkfs CA {secrets.randbelow(10**8):08}")
    usage = x509.KeyUsage(
        key_cert_sign=True, crl_sign=True, digital_signature=False, content_commitment=False, key_encipherment=False,
        data_encipherment=False, key_agreement=False, encipher_only=False, decipher_only=False,
    )
    builder = describe(name, name, key, AUTHORITY_DAYS).add_extension(x509.BasicConstraints(True, None), critical=True)
    return format_key(key), sign(builder.add_extension(usage, critical=True), key)


def make_alternative_name(name: str) -> x509.GeneralName:
    kind, _, value = name.partition(":")
    return x509.IPAddress(ipaddress.ip_address(value)) if kind == "IP" else x509.DNSName(value)


def make_host_pem(name: str, request: Mapping[str, Any], authority: Authority, days: int) -> str:
    """Returns a new key, followed by its certificate. `request` is from certificates.make_request."""
    key, issuer = ec.generate_private_key(ec.SECP256R1()), parse(split_certificates(authority.certificates)[0])
    extensions: list[x509.ExtensionType] = [x509.BasicConstraints(False, None), x509.ExtendedKeyUsage([USAGES[each] for each in request["usages"]])]
    if request["names"]:
        extensions.append(x509.SubjectAlternativeName([make_alternative_name(str(each)) for each in request["names"]]))
    if identifier := find_extension(issuer, x509.SubjectKeyIdentifier):
        extensions.append(x509.AuthorityKeyIdentifier(identifier.digest, None, None))
    builder = describe(make_name(name), issuer.subject, key, days)
    for extension in extensions:
        builder = builder.add_extension(extension, critical=False)
    return format_key(key) + sign(builder, load_key(authority.key))
