/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_LOGIN_FILES_H
#define CLIENT_LOGIN_FILES_H

/* The files that a login comes from, for a session that goes on while its password changes. One thread. */
#include <stdbool.h>
#include <sys/stat.h>

struct security;

struct login_files {
    const char *paths[2]; /* borrowed: of auth_file= and jaas=; NULL: not used */
    struct stat read[2];  /* as they were when they were read; zeros: they were not there */
};

/* They have been read into s just now. */
void login_files_begin(struct login_files *f, const char *auth_file, const struct security *s);
/* Takes the login from them if one has changed since. False: none has, or *error is one line that the caller frees; then s is
 * as it was. */
bool login_files_read_again(struct login_files *f, struct security *s, char **error);

#endif
