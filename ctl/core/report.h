/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_CORE_REPORT_H
#define CTL_CORE_REPORT_H

/*
 * The one format of the files that zkfsctl keeps in the tree, and the rules of a rollout, which depend on those files alone.
 * Pure. zkfsctl(1) documents the format, under FILES:
 *
 *      zkfsctl 1
 *      state failed
 *      version 8c2f0b6e51d7a934-0x1c
 *      host web3
 *
 *      verify exited with status 22
 *
 * A reader ignores unknown keys. A change that an older reader must not ignore needs a new number in the first line.
 */
#include <stdbool.h>
#include <stddef.h>

#include "common/buf.h"
#include "ctl/core/words.h"

enum {
    REPORT_VERSION_BYTES = 48,
    REPORT_PROCESS_BYTES = 80,
    REPORT_SOURCE_BYTES = 512,
    REPORT_MESSAGE_BYTES = 2048,
};

enum report_state {
    REPORT_NONE,    /* the file is empty */
    REPORT_UNKNOWN, /* the file is malformed, or of a later release */
    REPORT_PENDING,
    REPORT_RUNNING, /* a host reloads, a consumer handles an item, or a barrier is open */
    REPORT_APPLIED,
    REPORT_REFUSED, /* the host has not installed the version */
    REPORT_FAILED,  /* the host has installed it, and the reload or the verification failed */
    REPORT_HELD,    /* the host leaves the version alone, because it failed on another */
};

struct report {
    enum report_state state;
    char version[REPORT_VERSION_BYTES]; /* what the report is about */
    char host[WORDS_NAME_BYTES + 1];
    char source[REPORT_SOURCE_BYTES]; /* what a follower follows (group_name_source); "": unknown */
    int attempts;
    char process[REPORT_PROCESS_BYTES]; /* of a consumer on that host; see queue.c */
    char message[REPORT_MESSAGE_BYTES]; /* safe for a terminal */
};

const char *report_state_name(enum report_state state);

/* Sets the state and the message. The message is escaped, and cut to fit. */
void report_set(struct report *r, enum report_state state, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

void report_format(const struct report *r, struct buf *out);
void report_parse(struct report *r, const void *bytes, size_t len);

/* Whether a turn's file forbids the version; if so, outcome is set to REPORT_HELD with the reason, or to REPORT_FAILED if the
 * turn was its own host's. is_vacant: no host holds the
 * turn's lock. A host keeps that lock until it has replaced REPORT_RUNNING, so such a report in a vacant turn is a failure. */
bool report_holds_version(const struct report *turn, bool is_vacant, const char *version,
                          struct report *outcome);

/* Whether a turn's file is still the reason that a host's report of REPORT_HELD gives. */
bool report_still_holds(const struct report *turn, const struct report *held);

/* Whether a turn's file may hold another version. The source has left that version, so its next appearance is a new attempt. */
bool report_is_outdated(const struct report *turn, const char *version);

/* Whether a host reports REPORT_RUNNING only until --settle is over: no turn shows that it still reloads, or has failed. The next host
 * may have overwritten its turn. Read the turns after the host's report. */
bool report_is_settling(const struct report *host, const struct report *turns, size_t count);

/* Whether the group has other hosts than that of the failure, and all have applied its version. A hold would then protect none. */
bool report_runs_on_all_others(const struct report *hosts, size_t count,
                               const struct report *failure);

/* What a host's report says about the version: REPORT_PENDING if it is about another one. */
enum report_state report_state_for(const struct report *host, const char *version);

/* Returns whether a host has not reported on the version, and is known to follow another source. */
bool report_follows_other_source(const struct report *host, const char *version,
                                 const char *source);

#endif
