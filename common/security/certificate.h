/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SECURITY_CERTIFICATE_H
#define COMMON_SECURITY_CERTIFICATE_H

/*
 * Who a certificate says somebody is: its subject as text, which is the id of the ACL scheme x509, and the
 * hosts that it names. Whether to believe it is OpenSSL's to say, during the handshake. Any thread.
 */
#include <openssl/x509.h>
#include <stdbool.h>

#include "common/buf.h"

/* Appends the subject as Java's X500Principal.getName writes it, since that text stands in ACLs: RFC 2253,
 * the last part first, no blanks; types other than CN, C, L, ST, O, OU, STREET, DC and UID as numbers with
 * their value in hex. */
void certificate_put_subject(const X509 *certificate, struct buf *out);

/* Does one of its subject alternative names stand for host, a name or an address? A wildcard stands for one
 * whole label. The subject's CN does not count. */
bool certificate_names_host(X509 *certificate, const char *host);

#endif
