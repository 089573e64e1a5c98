/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_PROTO_ACL_READER_H
#define COMMON_PROTO_ACL_READER_H

/*
 * Reads ACL text for the mount and zkcli: entries `scheme:id:perms`, separated by commas or line ends (LF, CRLF, CR).
 * Spaces around an entry, empty entries, lines that start with # and a byte-order mark are skipped.
 *
 * The scheme ends at the first colon and the perms start after the last, so an id may contain colons (digest, IPv6). It may
 * also contain commas (x509): a comma separates entries only after two colons, and not before `TYPE=`.
 *
 * acl_perms_format also serves the audit log. Pure; allocates nothing.
 */
#include <stddef.h>
#include <stdint.h>

enum acl_fault {
    ACL_FAULT_EMPTY,
    ACL_FAULT_ENCODING,
    ACL_FAULT_FORM,
    ACL_FAULT_PERMS,
    ACL_FAULT_SEPARATOR,
    ACL_FAULT_SASL_NAME,
};

struct acl_reader {
    const char *pos; /* borrowed */
    const char *end;
    size_t count; /* of entries so far */
    int line;     /* of the current entry, from 1 */
    /* The current entry, which starts with its scheme; not NUL-terminated. */
    const char *entry;
    size_t entry_len;
    size_t scheme_len;
    const char *id;
    size_t id_len;
    int32_t perms;
    /* After a failure: */
    enum acl_fault fault;
    char letter; /* for ACL_FAULT_PERMS */
};

void acl_reader_init(struct acl_reader *r, const char *text, size_t len);
/* 1: the reader is at the next entry; 0: the end; -1: r->fault at r->line. A text without entries is a fault. */
int acl_reader_next(struct acl_reader *r);
/* A constant string. */
const char *acl_fault_text(enum acl_fault fault);
/* NULL if the text is valid; otherwise a constant string with the first fault, which is in *line. */
const char *acl_find_fault(const char *text, size_t len, int *line);

enum { ACL_PERMS_BYTES = 6 };
/* Writes the letters of perms in zkCli's order, with a NUL; returns out. */
char *acl_perms_format(int32_t perms, char out[ACL_PERMS_BYTES]);

#endif
