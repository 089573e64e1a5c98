/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_CORE_HISTORY_LOG_H
#define CTL_CORE_HISTORY_LOG_H

/* The log of a file's history, in memory. Pure. docs/dev/history.md defines the stored format. */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/buf.h"

enum {
    HISTORY_ENTRIES_MAX = 1000,
    HISTORY_KEEP_DEFAULT = 20,
    HISTORY_KEEP_MIN = 2, /* a repeated publish needs the value before the newest for its restore */
    HISTORY_KEEP_MAX = HISTORY_ENTRIES_MAX,
    HISTORY_USER_BYTES = 128, /* as escaped; leaves room in the author for "@" and a host's name */
    HISTORY_AUTHOR_BYTES = 200, /* as escaped; with these two limits, a full log fits in a znode */
    HISTORY_MESSAGE_BYTES = 500,
};

enum history_state {
    HISTORY_PENDING,
    HISTORY_DROPPED,
    HISTORY_STORED,
    HISTORY_ROLLING,
    HISTORY_APPLIED,
    HISTORY_FAILED,
    HISTORY_REPLACED,
    HISTORY_RESTORED,
    HISTORY_FOUND,
};

/* The strings are escaped, and belong to the log. */
struct history_entry {
    int64_t number;
    enum history_state state;
    char *time, *author, *message;
};

/* All zero is an empty log. */
struct history_log {
    char *header;                  /* the lines before the first empty one, unknown keys included */
    char *file;                    /* the value of the key "file" */
    struct history_entry *entries; /* oldest first */
    size_t count;
    size_t keep; /* the value of the key "keep"; 0: the header has none */
};

enum history_fault { HISTORY_INTACT, HISTORY_DAMAGED, HISTORY_NEWER };

/* Starts a log. file is a result of history_log_name_file. */
void history_log_init(struct history_log *log, const char *file);
void history_log_fini(struct history_log *log);

/* After a fault, line is the number of the faulty line, and the log is only good for history_log_fini. */
enum history_fault history_log_parse(struct history_log *log, const struct buf *text, int *line);
void history_log_format(const struct history_log *log, struct buf *out);

/* Returns the escaped path from a directory to a file, for the caller to free. Both arguments are znode paths. */
char *history_log_name_file(const char *dir, const char *file);
/* Whether history_log_append keeps the whole message. */
bool history_log_fits_message(const char *message);
/* Returns whether a user's name is short enough for the author of an entry. */
bool history_log_fits_user(const char *name);
/* Parses an entry's number, which is also the name of its copy. Returns 0 for any other text. */
int64_t history_log_parse_number(const char *text);

/* Adds an entry, and returns its number. Escapes author and message, and cuts them to their limits. Invalidates pointers to entries. */
int64_t history_log_append(struct history_log *log, const char *time, const char *author,
                           enum history_state state, const char *message);
struct history_entry *history_log_find(const struct history_log *log, int64_t number);
/* Returns the newest entry for age 0, the one before it for 1, and so on. Skips dropped entries. */
struct history_entry *history_log_find_recent(const struct history_log *log, size_t age);
/* Returns how many values keep their copies. */
size_t history_log_get_keep(const struct history_log *log);
/* Records in the header how many values keep their copies. The number must be within its limits. */
void history_log_set_keep(struct history_log *log, size_t keep);
/* Whether the copy with this number is to be deleted. */
bool history_log_is_expired(const struct history_log *log, int64_t number);

#endif
