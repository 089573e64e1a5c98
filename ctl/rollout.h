/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_ROLLOUT_H
#define CTL_ROLLOUT_H

/* Waits until the followers of a group have decided on a version, for wait and publish. */
#include <stdbool.h>
#include <stdint.h>

#include "ctl/base/program.h"
#include "ctl/core/file_value.h"
#include "ctl/group.h"

/* Which hosts get a line on standard output. */
enum rollout_output {
    ROLLOUT_PRINT_AT_END,
    ROLLOUT_PRINT_AT_ONCE,   /* each host when it has decided, and the others at the end */
    ROLLOUT_PRINT_UNAPPLIED, /* the same, without the hosts that have applied the version */
};

struct rollout_counts {
    int hosts, applied, pending;
    int rejected; /* refused, failed or held */
};

struct rollout {
    const struct ctl_options *o; /* has the paths of the source and the group */
    const struct group *group;
    struct monitor *monitor;
    const struct file_value *expected; /* NULL: whatever the source has */
    bool expects_directory;            /* expected is encoded as in core/dir_value.h */
    int64_t hosts_min;
    enum rollout_output output;
    struct rollout_counts counts; /* set by rollout_await */
};

enum rollout_end {
    ROLLOUT_COUNTED,    /* the hosts have decided, the time is up, or a stop signal was received */
    ROLLOUT_REPLACED,   /* the source does not have the expected value */
    ROLLOUT_UNREADABLE, /* the cause has been printed */
};

enum rollout_end rollout_await(struct rollout *r, int64_t deadline_ms);
/* Returns the exit status of wait for the counts, and prints the reason unless it is 0. */
int rollout_conclude(const struct rollout *r);
/* Lets all hosts try a refused or failed version again. */
int rollout_retry(const struct group *g);

#endif
