/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_AUTH_FILE_H
#define CLIENT_AUTH_FILE_H

/*
 * Reads an auth file: the identities of a session, one `scheme:credentials` per line, so that no password appears on a
 * command line. Passwords are erased from memory when they are freed.
 */
#include <stddef.h>

struct auth {
    char *scheme;      /* owned: "digest" */
    char *credentials; /* owned: "user:password"; never logged */
};

struct auth_list {
    struct auth *entry; /* owned */
    size_t count;
};

/* Reads the file into an empty list. 0, or -errno with *error one line that the caller frees: the file must be a
 * regular one that others cannot read, nor its group change. After a failure the list is still empty. */
int auth_file_read(const char *path, struct auth_list *out, char **error);
/* The same without the check of type and mode, so a pipe is accepted too: for `zkserver verify --auth-file`. */
int auth_file_read_unchecked(const char *path, struct auth_list *out, char **error);
void auth_list_add(struct auth_list *l, const char *scheme, const char *credentials);
void auth_list_copy(struct auth_list *to, const struct auth_list *from);
/* Leaves an empty list. */
void auth_list_fini(struct auth_list *l);
/* The credentials of the first entry of that scheme; NULL: there is none. */
const char *auth_list_find(const struct auth_list *l, const char *scheme);

#endif
