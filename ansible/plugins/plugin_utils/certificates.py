# SPDX-License-Identifier: Apache-2.0
"""Checks the certificates on the control machine, and decides which ones a run issues. The module is pure.

The checks find mistakes, such as a file from another CA. They compare names and key ids, and leave signatures to TLS.
"""
from __future__ import annotations

import datetime
import ipaddress
import re
from dataclasses import dataclass, field
from typing import Any

from cryptography import x509
from cryptography.hazmat.primitives import serialization
from cryptography.x509.oid import ExtendedKeyUsageOID

from ..module_utils.pem import fingerprint, split_certificates
from .errors import OUTDATED_COPY, Refusal, join, require
from .settings import Host

USAGES = {"serverAuth": ExtendedKeyUsageOID.SERVER_AUTH, "clientAuth": ExtendedKeyUsageOID.CLIENT_AUTH}


@dataclass(frozen=True)
class Authority:
    """Each field is PEM, or empty."""

    certificates: str = field(repr=False)
    key: str = field(repr=False)
    old_certificates: str = field(repr=False)

    def list_trusted(self) -> list[str]:
        return split_certificates(self.certificates + self.old_certificates)

    def list_retiring(self) -> list[str]:
        """Returns the fingerprints of the CAs that are being replaced."""
        old, current = ({fingerprint(each) for each in split_certificates(text)} for text in (self.old_certificates, self.certificates))
        return sorted(old - current)

    def find_issuer(self, host_pem: str) -> str:
        """Returns the fingerprint of the trusted certificate at which the chain in the file ends, or an empty string."""
        for certificate in map(parse, split_certificates(host_pem)):
            for trusted in self.list_trusted():
                if has_issued(parse(trusted), certificate):
                    return fingerprint(trusted)
        return ""


def parse(certificate: str) -> x509.Certificate:
    return x509.load_pem_x509_certificate(certificate.encode())


def find_extension(certificate: x509.Certificate, kind: Any) -> Any:
    try:
        return certificate.extensions.get_extension_for_class(kind).value
    except x509.ExtensionNotFound:
        return None


def has_issued(issuer: x509.Certificate, certificate: x509.Certificate) -> bool:
    own, named = find_extension(issuer, x509.SubjectKeyIdentifier), find_extension(certificate, x509.AuthorityKeyIdentifier)
    return certificate.issuer == issuer.subject and (not own or not named or named.key_identifier in (None, own.digest))


def find_date(certificate: x509.Certificate, attribute: str) -> datetime.datetime:
    # cryptography 42 has added the attributes that end in _utc, and warns of the others.
    date: datetime.datetime = getattr(certificate, f"{attribute}_utc", None) or getattr(certificate, attribute)
    return date.replace(tzinfo=datetime.timezone.utc)


def list_usages(host: Host) -> list[str]:
    """A server is also a TLS client, when it connects to another member."""
    return ["serverAuth", "clientAuth"] if host.is_server else ["clientAuth"]


def list_missing_usages(host: Host, certificate: x509.Certificate) -> list[str]:
    allowed = find_extension(certificate, x509.ExtendedKeyUsage)
    if allowed is None or ExtendedKeyUsageOID.ANY_EXTENDED_KEY_USAGE in allowed:
        return []
    return [usage for usage in list_usages(host) if USAGES[usage] not in allowed]


def list_intermediates(host: Host, chain: list[x509.Certificate], authority: Authority) -> list[x509.Certificate]:
    """Returns the issuers in the chain whose dates count in TLS, which are those below the first trusted CA."""
    trusted = [parse(certificate) for certificate in authority.list_trusted()]
    intermediates = []
    # The CAs that an existing ensemble trusts are unknown, so its servers may never look beyond the first issuer.
    for certificate, issuer in zip(chain, chain[1:2] if host.shared.servers else chain[1:]):
        if any(has_issued(each, certificate) for each in trusted) or not has_issued(issuer, certificate):
            break
        intermediates.append(issuer)
    return intermediates


def load_key(text: str) -> Any:
    found = re.search(r"-----BEGIN [A-Z ]*PRIVATE KEY-----.*?-----END [A-Z ]*PRIVATE KEY-----", text, re.DOTALL)
    return serialization.load_pem_private_key(found[0].encode() if found else b"", None)


def has_key(certificate: x509.Certificate, text: str) -> bool:
    try:
        key = load_key(text)
    except (ValueError, TypeError):
        return False
    form = serialization.Encoding.DER, serialization.PublicFormat.SubjectPublicKeyInfo
    return bool(key.public_key().public_bytes(*form) == certificate.public_key().public_bytes(*form))


def name_of(address: str) -> str:
    """Returns the subject alternative name that a server with this address needs."""
    try:
        return f"IP:{ipaddress.ip_address(address)}"
    except ValueError:
        return f"DNS:{address}"


def list_names(certificate: x509.Certificate) -> list[str]:
    names = find_extension(certificate, x509.SubjectAlternativeName) or []
    return [name_of(str(name.value)).lower() for name in names if isinstance(name, (x509.DNSName, x509.IPAddress))]


def check_authority(authority: Authority) -> None:
    try:
        for text in filter(None, (authority.certificates, authority.old_certificates)):
            require([parse(certificate) for certificate in split_certificates(text)], "The CA's file or variable has no certificate.")
    except ValueError:
        raise Refusal("A certificate of the CA is damaged.") from None
    if authority.key and authority.certificates:
        first = parse(split_certificates(authority.certificates)[0])
        require(has_key(first, authority.key), "The CA's key is encrypted or damaged, or does not belong to its first certificate.")


def check_nothing_supplied(authority: Authority, host_pems: dict[str, str], directory: str) -> None:
    """Refuses to create a CA beside keys that are not from the CA that it replaces."""
    old = [parse(certificate) for certificate in split_certificates(authority.old_certificates)]
    supplied = ["ca.key"] if authority.key and not any(has_key(certificate, authority.key) for certificate in old) else []
    supplied += [f"{name}.pem" for name, text in host_pems.items() if text and not old]
    require(
        not supplied,
        f"{directory} has {join(supplied)}, but lacks the CA's certificate. Name that file ca.pem. If you want the playbook to create "
        "a CA instead, move those files away.",
    )


def check_not_retired(authority: Authority, trusted: set[str], retiring: set[str]) -> None:
    """The sets have the fingerprints of the CAs that the servers and publishers trust, and that they know to be on the way out."""
    require(
        not trusted or set(authority.list_retiring()) <= trusted,
        f"The hosts no longer trust the CA in old-ca.pem or zkfs_old_ca_certificate. {OUTDATED_COPY}",
    )
    require(
        authority.old_certificates or not retiring & {fingerprint(certificate) for certificate in authority.list_trusted()},
        f"The CA in ca.pem or zkfs_ca_certificate is being replaced by another. {OUTDATED_COPY}",
    )


def find_defect(host: Host, host_pem: str, authority: Authority, time: datetime.datetime) -> str:
    """Returns why the host cannot use this key and chain at that time, or an empty string."""
    try:
        chain = [parse(certificate) for certificate in split_certificates(host_pem)]
    except ValueError:
        return "is damaged"
    if not chain:
        return "is missing"
    if not has_key(chain[0], host_pem):
        return "lacks its unencrypted key"
    if find_date(chain[0], "not_valid_after") < time:
        return "has expired"
    if find_date(chain[0], "not_valid_before") > time:
        return "is not valid yet"
    if any(find_date(issuer, "not_valid_after") < time for issuer in list_intermediates(host, chain, authority)):
        return "has an issuer whose certificate has expired"
    if missing := list_missing_usages(host, chain[0]):
        return f"lacks the extended key usage {missing[0]}"
    if (key_usage := find_extension(chain[0], x509.KeyUsage)) and not key_usage.digital_signature:
        return "lacks the key usage digitalSignature"
    if host.is_server and name_of(host.address).lower() not in list_names(chain[0]):
        return f"lacks the subject alternative name {name_of(host.address)}"
    # An existing ensemble may trust another CA for its clients than the one that has issued its own certificates.
    if not host.shared.servers and not authority.find_issuer(host_pem):
        return "is not from the trusted CA"
    return ""


def needs_certificate(host: Host, host_pem: str, authority: Authority, now: datetime.datetime) -> bool:
    """Returns whether the run issues a certificate. Raises Refusal if the host needs one that the run cannot issue."""
    if authority.key and not host.certificate:
        present = Authority(authority.certificates, "", "")
        until = now + datetime.timedelta(days=host.shared.renewal_days)
        return any(find_defect(host, host_pem, present, time) for time in (now, until)) or not present.find_issuer(host_pem)
    if host_pem or not host.shared.servers:
        defect = find_defect(host, host_pem, authority, now)
        require(not defect, f"The certificate of {host.name} {defect}. Put a good one into {host.name}.pem or zkfs_certificate.")
    return False


def make_request(host: Host) -> dict[str, Any]:
    """Only a server's certificate has a host name, without which a certificate cannot join the quorum."""
    return {
        "names": [name_of(host.address)] if host.is_server else [],
        "usages": list_usages(host),
    }
