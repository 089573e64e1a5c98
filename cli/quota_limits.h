/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLI_QUOTA_LIMITS_H
#define CLI_QUOTA_LIMITS_H

/*
 * The text of a quota's two znodes, zookeeper_limits and zookeeper_stats:
 *
 *      count=5,bytes=100=;byteHardLimit=-1;countHardLimit=10
 *
 * The = behind the bytes makes servers before 3.7 overlook the hard limits; statistics end before it. Pure.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct buf;

/* -1: no limit. */
struct quota_limits {
    int64_t count;
    int64_t bytes;
    int64_t count_hard;
    int64_t bytes_hard;
    bool has_hard; /* the text has the hard limits too */
};

#define QUOTA_NO_LIMITS ((struct quota_limits){ -1, -1, -1, -1, true })

/* What is not there is -1. */
struct quota_limits quota_limits_parse(const char *text, size_t len);
void quota_limits_print(const struct quota_limits *limits, struct buf *out);

#endif
