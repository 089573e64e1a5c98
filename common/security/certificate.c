/* SPDX-License-Identifier: Apache-2.0 */
#include "common/security/certificate.h"

#include <openssl/objects.h>
#include <openssl/x509v3.h>
#include <string.h>

/* ---- the subject ----------------------------------------------------------------------------- */

/* RFC 2253 section 2.3 */
static const char *keyword_of(const ASN1_OBJECT *type)
{
    switch (OBJ_obj2nid(type)) {
    case NID_commonName:
        return "CN";
    case NID_countryName:
        return "C";
    case NID_localityName:
        return "L";
    case NID_stateOrProvinceName:
        return "ST";
    case NID_organizationName:
        return "O";
    case NID_organizationalUnitName:
        return "OU";
    case NID_streetAddress:
        return "STREET";
    case NID_domainComponent:
        return "DC";
    case NID_userId:
        return "UID";
    default:
        return NULL;
    }
}

static void put_hex(const uint8_t *bytes, size_t len, struct buf *out)
{
    buf_append_str(out, "#");
    for (size_t i = 0; i < len; i++) {
        buf_printf(out, "%02x", bytes[i]);
    }
}

static void put_encoding(const ASN1_STRING *value, struct buf *out)
{
    ASN1_TYPE any = { .type = ASN1_STRING_type(value) };
    any.value.asn1_string = (ASN1_STRING *)value;
    uint8_t *der = NULL;
    int len = i2d_ASN1_TYPE(&any, &der);
    put_hex(der, len > 0 ? (size_t)len : 0, out);
    OPENSSL_free(der);
}

static bool is_text(const ASN1_STRING *value)
{
    switch (ASN1_STRING_type(value)) {
    case V_ASN1_UTF8STRING:
    case V_ASN1_PRINTABLESTRING:
    case V_ASN1_T61STRING:
    case V_ASN1_IA5STRING:
    case V_ASN1_GENERALSTRING:
    case V_ASN1_BMPSTRING:
    case V_ASN1_UNIVERSALSTRING:
        return true;
    default:
        return false;
    }
}

/* Java takes the bytes of every kind of string for UTF-8. Those that are not would be replaced by one and the same
 * character there, which makes equal ids of different subjects; they are written in hex here. */
static bool is_utf8(const uint8_t *bytes, size_t len)
{
    unsigned long rune;
    while (len > 0) {
        int taken = UTF8_getc(bytes, (int)len, &rune);
        if (taken <= 0) {
            return false;
        }
        bytes += taken;
        len -= (size_t)taken;
    }
    return true;
}

static bool is_blank(uint8_t c)
{
    return c == ' ' || c == '\r';
}

static void put_text(const uint8_t *text, size_t len, struct buf *out)
{
    size_t first = 0;
    size_t end = len;
    while (first < len && is_blank(text[first])) {
        first++;
    }
    while (end > first && is_blank(text[end - 1])) {
        end--;
    }
    for (size_t i = 0; i < len; i++) {
        if (text[i] == '\0') {
            buf_append_str(out, "\\00");
            continue;
        }
        bool is_outer_blank = i < first || i >= end;
        if (is_outer_blank || strchr(",=+<>#;\"\\", text[i])) {
            buf_append_str(out, "\\");
        }
        buf_append(out, &text[i], 1);
    }
}

static void put_entry(const X509_NAME_ENTRY *entry, struct buf *out)
{
    const ASN1_OBJECT *type = X509_NAME_ENTRY_get_object(entry);
    const ASN1_STRING *value = X509_NAME_ENTRY_get_data(entry);
    const uint8_t *bytes = ASN1_STRING_get0_data(value);
    size_t len = (size_t)ASN1_STRING_length(value);
    const char *keyword = keyword_of(type);
    char number[128];
    if (!keyword) {
        OBJ_obj2txt(number, sizeof(number), type, 1);
    }
    buf_printf(out, "%s=", keyword ? keyword : number);
    if (keyword && is_text(value) && is_utf8(bytes, len)) {
        put_text(bytes, len, out);
    } else {
        put_encoding(value, out);
    }
}

/* Parts come last first; what stands together in one part keeps its order. */
void certificate_put_subject(const X509 *certificate, struct buf *out)
{
    const X509_NAME *name = X509_get_subject_name(certificate);
    int end = X509_NAME_entry_count(name);
    while (end > 0) {
        int part = X509_NAME_ENTRY_set(X509_NAME_get_entry(name, end - 1));
        int first = end - 1;
        while (first > 0 && X509_NAME_ENTRY_set(X509_NAME_get_entry(name, first - 1)) == part) {
            first--;
        }
        for (int i = first; i < end; i++) {
            put_entry(X509_NAME_get_entry(name, i), out);
            buf_append_str(out, i + 1 < end ? "+" : first > 0 ? "," : "");
        }
        end = first;
    }
}

/* ---- hosts ----------------------------------------------------------------------------------- */

bool certificate_names_host(X509 *certificate, const char *host)
{
    enum { FLAGS = X509_CHECK_FLAG_NEVER_CHECK_SUBJECT | X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS };
    int as_address = X509_check_ip_asc(certificate, host, 0);
    bool is_address = as_address != -2;
    return is_address ? as_address == 1
                      : X509_check_host(certificate, host, 0, FLAGS, NULL) == 1;
}
