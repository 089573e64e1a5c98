/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_PROTO_QUOTA_TEXT_H
#define COMMON_PROTO_QUOTA_TEXT_H

/*
 * Parses and prints the data of a quota's two znodes, its limits and its usage, for the server and zkcli:
 *
 *      count=5,bytes=100=;byteHardLimit=-1;countHardLimit=10
 *
 * The = after the bytes makes servers before 3.7 ignore the hard limits; the usage ends before it. Pure.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct buf;

/* The znodes of the quota on PATH are QUOTA_ROOT/PATH/QUOTA_LIMITS_NAME and QUOTA_ROOT/PATH/QUOTA_STATS_NAME. */
#define QUOTA_ROOT        "/zookeeper/quota"
#define QUOTA_LIMITS_NAME "zookeeper_limits"
#define QUOTA_STATS_NAME  "zookeeper_stats"

/* -1: no limit. */
struct quota_limits {
    int64_t count;
    int64_t bytes;
    int64_t count_hard;
    int64_t bytes_hard;
    bool has_hard; /* the text has the hard limits too */
};

#define QUOTA_NO_LIMITS ((struct quota_limits){ -1, -1, -1, -1, true })

/* A field that is missing or has no number is -1. A text of 256 bytes or more counts as empty. */
struct quota_limits quota_text_parse(const char *text, size_t len);
void quota_text_print(const struct quota_limits *limits, struct buf *out);

#endif
