/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_COMMANDS_CHECK_CONFIG_H
#define SERVER_COMMANDS_CHECK_CONFIG_H

/* Loads and validates a zoo.cfg, for both `zkserver check-config` and `zkserver check`. */
#include <stdio.h>

#include "server/config/config.h"

enum check_note_kind {
    CHECK_NOTE_ERROR,
    CHECK_NOTE_WARNING,
    CHECK_NOTE_EXPIRY,  /* a warning about the dates of a certificate */
    CHECK_NOTE_TIMEOUT, /* a warning about the unit of maxSessionTimeout */
};

struct check_note {
    enum check_note_kind kind;
    char *text;
};

/* The warnings and errors of one file. Set `out` and zero the rest before the first use. */
struct check_notes {
    FILE *out; /* where each note is printed, unless the server's own code has logged it */
    struct check_note *list;
    size_t count;
};

void check_notes_fini(struct check_notes *notes);

/* Returns the configuration in the file at path if a server would start with it, and otherwise
 * NULL. The caller frees it. Warnings and errors are added to notes. *self is set to this server's
 * line in the configuration, or to NULL for a standalone server. */
struct config *check_config_load(const char *path, struct check_notes *notes,
                                 const struct quorum_server **self);

#endif
