/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_LOG_H
#define COMMON_LOG_H

/*
 * One-line logger to stderr, UTC: `time LEVEL module text key=value ...`. Any thread. Levels:
 * ERROR an operator must act; WARN degraded, heals itself; INFO a change of state; DEBUG per
 * request. Never log passwords, auth data or the contents of znodes.
 */
#include <stdbool.h>
#include <stddef.h>

enum log_level { LOG_ERROR, LOG_WARN, LOG_INFO, LOG_DEBUG, LOG_TRACE };

void log_set_level(enum log_level level);
/* From now on lines go to syslog(3): for a daemon that lets go of its stderr. ident is kept,
 * not copied. */
void log_to_syslog(const char *ident);
/* Looks whether stderr leads to systemd's journal, which is then told the priority of each line. For the start, and for
 * whenever stderr has changed. True: it does. */
bool log_find_journal(void);
/* For a thread that has its own descriptor table, and so cannot reach the log. `relay` must call
 * print(arg) on a thread that can, and wait for it. This applies to the calling thread only. */
void log_set_relay(void (*relay)(void (*print)(void *arg), void *arg));
/* Calls print(arg), through the calling thread's relay if it has one. */
void log_relay(void (*print)(void *arg), void *arg);
/* What a line that is not written here begins with: "<3>" for the journal, else "". */
const char *log_priority(enum log_level level);
/* "error", "warn", "info", "debug", "trace"; -1 for any other name. */
int log_level_parse(const char *name);
int log_is_enabled(enum log_level level);
void log_write(enum log_level level, const char *module, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));

/* The same for text of any length, which log_write would cut off at 2 KB. One line, without its
 * end. */
void log_write_long(enum log_level level, const char *module, const char *text, size_t len);

#define log_error(module, ...) log_write(LOG_ERROR, module, __VA_ARGS__)
#define log_warn(module, ...)  log_write(LOG_WARN, module, __VA_ARGS__)
#define log_info(module, ...)  log_write(LOG_INFO, module, __VA_ARGS__)
#define log_debug(module, ...)                                                                     \
    do {                                                                                           \
        if (log_is_enabled(LOG_DEBUG)) {                                                           \
            log_write(LOG_DEBUG, module, __VA_ARGS__);                                             \
        }                                                                                          \
    } while (0)

#endif
