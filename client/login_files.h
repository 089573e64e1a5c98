/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_LOGIN_FILES_H
#define CLIENT_LOGIN_FILES_H

/*
 * Reloads the credentials (auth_file=, jaas=) when their files change, so that a session survives a password
 * rotation. Not thread-safe.
 */
#include <stdbool.h>
#include <sys/stat.h>

struct security;

struct login_files {
    const char *paths[2]; /* borrowed: of auth_file= and jaas=; NULL: not used */
    struct stat read[2];  /* as they were when they were read; zeros: they were not there */
};

/* Call right after the files were read into s. */
void login_files_begin(struct login_files *f, const char *auth_file, const struct security *s);
/* Reloads s if a file has changed. False, with s unchanged: none has, or *error is a message that the caller frees. */
bool login_files_reload(struct login_files *f, struct security *s, char **error);

#endif
