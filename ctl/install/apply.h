/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_INSTALL_APPLY_H
#define CTL_INSTALL_APPLY_H

/*
 * The operations of follow that concern only this host: render, check, install, reload, verify and roll back. Each returns the
 * event for its state in core/follow_sm.h, and appends that event's cause to the buffer.
 */
#include <stdbool.h>
#include <stdint.h>

#include "common/buf.h"
#include "ctl/base/monitor.h"
#include "ctl/base/program.h"
#include "ctl/core/follow_sm.h"
#include "ctl/install/content.h"
#include "ctl/install/target.h"

struct apply {
    const struct ctl_options *o;
    struct target target;        /* with --to */
    struct content rendered;     /* with --render */
    const struct content *value; /* rendered, or the source; from apply_prepare to apply_discard */
    struct content installed;    /* what apply_inspect expects to find */
    uint64_t loaded;             /* hash of the value that the service runs; 0: unknown */
    char *temporary;             /* without --to: the directory that has the copy of a directory */
    bool is_overlapped;          /* a reload of this install could not be ended, and still runs */
    bool is_first_version;       /* the source is as the follower found it at its start */
    bool may_be_unverified;      /* an earlier follower did not finish its turn for this version */
    bool awaits_service;         /* since apply_prepare has yielded FOLLOW_ON_UNVERIFIED */
    int64_t started_ms;          /* of the follower, and presumably of its service */
    int64_t settled_ms;          /* for apply_settle */
    bool has_yielded;            /* --once has left the target to a follower */
    int reloading, rejection;    /* descriptors of follower_flag.h; negative: none */
};

void apply_init(struct apply *a, const struct ctl_options *o);
void apply_fini(struct apply *a);

/* FOLLOW_RECOVER. This and apply_prepare wait while another follower changes the target. They yield FOLLOW_ON_ERROR at a stop
 * signal, and with --once instead of waiting. */
enum follow_event apply_recover(struct apply *a);
/* FOLLOW_PREPARE. Narrows the permissions in source, which must stay unchanged until apply_install has returned. A change
 * that m reports ends the wait for a starting service with FOLLOW_ON_ERROR. */
enum follow_event apply_prepare(struct apply *a, struct content *source, struct monitor *m,
                                struct buf *cause);
/* FOLLOW_INSTALL. A stop signal does not interrupt the install: an unfinished turn would halt the group. */
enum follow_event apply_install(struct apply *a, struct buf *cause);
/* Verifies the awaited service, without a reload; a change that m reports interrupts that. Returns whether the service has
 * come up with a file that the host has not changed. */
bool apply_probe_service(struct apply *a, struct monitor *m);
/* Without --verify, waits until --settle after the reload, which may have returned before the service rewrites its file. */
void apply_settle(struct apply *a);
/* FOLLOW_INSPECT. Watches the compared files. A file that was added to a directory is no change. */
enum follow_event apply_inspect(struct apply *a, struct monitor *m, struct buf *cause);
/* Tells --once which version (NULL: none) this follower has rejected. */
void apply_note_rejection(struct apply *a, const struct content *source);
/* Removes the candidate and the working files. */
void apply_discard(struct apply *a);

/* Whether this is --once without a reload and a verification, as before a service's start. */
bool apply_is_prestart(const struct ctl_options *o);
/* --once before a service's start leaves the target to a follower that is in a reload. In a group it also leaves the target to
 * one that has rejected the source, and otherwise only warns of that. Both functions set has_yielded. */
bool apply_yields_to_reload(struct apply *a);
bool apply_yields_to_rejection(struct apply *a, const struct content *source);

/* Whether there is a --to, and nothing at that path. */
bool apply_has_nothing(const struct apply *a);

#endif
