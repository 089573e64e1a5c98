/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_PROTO_ACL_READER_H
#define COMMON_PROTO_ACL_READER_H

/*
 * Parses ACLs in text form for the mount and zkcli. Each entry has the form `scheme:id:perms`, and
 * entries are separated by commas or line ends (LF, CRLF or CR). The parser skips spaces around an
 * entry, empty entries, lines that start with #, and a byte-order mark.
 *
 * The scheme ends at the first colon and the permissions start after the last colon, so an id may
 * contain colons, as digest and IPv6 ids do. An id may also contain commas, because a comma ends an
 * entry only after the entry's second colon. In an x509 entry, a comma also belongs to the id if it
 * is escaped, or if an attribute such as `OU=` follows it.
 *
 * The audit log also uses acl_perms_format. This module is pure (it does no I/O), and allocates no
 * memory.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum acl_fault {
    ACL_FAULT_EMPTY,
    ACL_FAULT_ENCODING,
    ACL_FAULT_FORM,
    ACL_FAULT_PERMS,
    ACL_FAULT_SEPARATOR,
    ACL_FAULT_SASL_NAME,
    ACL_FAULT_PASSWORD,
};

struct acl_reader {
    const char *pos; /* the current position in the text, which is borrowed */
    const char *end;
    size_t count; /* the number of entries read so far */
    int line;     /* the line number of the current entry, counted from 1 */
    /* The text of the current entry, which starts with its scheme. It is not NUL-terminated. */
    const char *entry;
    size_t entry_len;
    size_t scheme_len;
    const char *id;
    size_t id_len;
    int32_t perms;
    /* These fields are set when acl_reader_next fails. */
    enum acl_fault fault;
    char letter; /* the invalid permission letter, for ACL_FAULT_PERMS */
};

void acl_reader_init(struct acl_reader *r, const char *text, size_t len);
/* Parses the next entry. Returns 1 if there is an entry, 0 at the end of the text, or -1 on an
 * error, which r->fault and r->line describe. A text without any entries is an error. */
int acl_reader_next(struct acl_reader *r);
/* Works like acl_reader_next for a text from a user, in which a password is an error too. A server
 * would store it in clear, in an entry that admits no client. */
int acl_reader_next_given(struct acl_reader *r);
/* Returns true if the current entry seems to have a password in its id. */
bool acl_reader_has_password(const struct acl_reader *r);
/* Returns true if the current entry is a digest whose hash a server has hidden. */
bool acl_reader_is_masked(const struct acl_reader *r);
/* Returns the error message for fault, as a constant string. */
const char *acl_fault_text(enum acl_fault fault);
/* Validates an ACL from a user. Returns NULL if it is valid. Otherwise returns a constant message
 * for the first error, and sets *line to the line of that error. */
const char *acl_find_fault(const char *text, size_t len, int *line);

enum { ACL_PERMS_BYTES = 6 };
/* Writes the permission letters of perms to out as a string, in zkCli's order ("cdrwa"). Returns
 * out. */
char *acl_perms_format(int32_t perms, char out[ACL_PERMS_BYTES]);

#endif
