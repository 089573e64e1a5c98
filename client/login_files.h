/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_LOGIN_FILES_H
#define CLIENT_LOGIN_FILES_H

/*
 * Reloads the credentials when the files named by auth_file= or jaas= change, so that a session
 * survives a password rotation. The functions are not thread-safe.
 */
#include <stdbool.h>
#include <sys/stat.h>

struct security;

struct login_files {
    const char *paths[2]; /* borrowed; the paths from auth_file= and jaas=, each NULL if not set */
    /* Each file's status at the last check; all zero if the file was missing. */
    struct stat read[2];
    bool has_failed; /* the last reload has failed, so the next call tries again */
};

/* Records the current status of the credential files. Call it right after the files were read into
 * s. */
void login_files_begin(struct login_files *f, const char *auth_file, const struct security *s);
/* Reloads the credentials in s if one of their files has changed. Only settings with a SASL login
 * are reloaded. Returns true after a reload, and otherwise leaves s unchanged. If the reload
 * failed, *error is a message that the caller frees. Later calls retry it without a message. */
bool login_files_reload(struct login_files *f, struct security *s, char **error);

#endif
