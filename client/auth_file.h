/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_AUTH_FILE_H
#define CLIENT_AUTH_FILE_H

/*
 * Reads an auth file, which lists the credentials of a session as one `scheme:credentials` per
 * line. The file keeps passwords off the command line. Passwords are erased from memory when they
 * are freed.
 */
#include <stdbool.h>
#include <stddef.h>

struct auth {
    char *scheme;      /* owned; for example "digest" */
    char *credentials; /* owned; for example "user:password"; never logged */
};

struct auth_list {
    struct auth *entry; /* owned */
    size_t count;
};

/* Reads the auth file into out, which must be an empty list. The file must be a regular file that
 * its group cannot write and that other users cannot access. Returns 0 or -errno. After a failure
 * the list is still empty, and *error is a one-line message that the caller frees. */
int auth_file_read(const char *path, struct auth_list *out, char **error);
/* Reads the file like auth_file_read, but does not check its type and mode, so that `zkserver
 * verify --auth-file` also accepts a pipe. */
int auth_file_read_unchecked(const char *path, struct auth_list *out, char **error);
/* Whether an unknown option, such as auth=... or digest:..., seems to give a login on the command
 * line. Its refusal then ends with AUTH_FILE_ADVICE. */
bool auth_file_is_meant(const char *option);
#define AUTH_FILE_ADVICE "put the login into a file, and name that with -o auth_file=FILE"
void auth_list_add(struct auth_list *l, const char *scheme, const char *credentials);
void auth_list_copy(struct auth_list *to, const struct auth_list *from);
/* Erases and frees all entries, and leaves the list empty. */
void auth_list_fini(struct auth_list *l);
/* Returns the credentials of the first entry with the given scheme, or NULL if there is no such
 * entry. */
const char *auth_list_find(const struct auth_list *l, const char *scheme);

#endif
