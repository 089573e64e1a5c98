/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_AUTH_FILE_H
#define CLIENT_AUTH_FILE_H

/*
 * The file of -o auth_file=: the identities of the session, a line `scheme:credentials` each. So no password
 * is ever on a command line. What is not needed any more is overwritten.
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
void auth_list_add(struct auth_list *l, const char *scheme, const char *credentials);
void auth_list_copy(struct auth_list *to, const struct auth_list *from);
/* Leaves an empty list. */
void auth_list_fini(struct auth_list *l);
/* The credentials of the first entry of that scheme; NULL: there is none. */
const char *auth_list_find(const struct auth_list *l, const char *scheme);

#endif
