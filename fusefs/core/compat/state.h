/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_COMPAT_STATE_H
#define FUSEFS_CORE_COMPAT_STATE_H

/* What compat/ keeps in each inode and handle. Types only, so that lower layers can embed them. */
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

struct value;

/* The kernel's pages may be of several versions. */
enum { PAGES_UNSURE = -1 };

/* page_cache.h: what the kernel has cached of a file. */
struct inode_page_cache {
    /* Monotonic time of the last change but one, after which readers use direct I/O for a moment; 0: none. */
    int64_t recently_changed_ms;
    int64_t mzxid;          /* version of the pages; 0: none, or PAGES_UNSURE */
    int64_t size_mzxid;     /* version of the size */
    bool size_moved;        /* a local write has changed the size under a reader */
    unsigned reads;         /* READ requests for pages so far */
    unsigned invalidations; /* of wrong pages; 0: all are of one version */
};

/* page_cache.h */
struct handle_page_cache {
    bool is_cached;
    int64_t opened_us;   /* monotonic */
    unsigned page_reads; /* the inode's count at the open */
    bool had_no_pages;   /* of this version, at the open */
    int64_t paged_ms;    /* monotonic time of the open, or of the last READ */
    struct value *left;  /* counted; the previous version, until the kernel has read new pages */
    unsigned left_reads; /* the inode's count when the reader left that version */
};

/* replacers.h: the last open for reading. */
struct inode_last_reader {
    pid_t thread;        /* 0: none */
    int64_t opened_ms;   /* monotonic */
    int64_t previous_ms; /* of the last open by another thread; 0: none */
};

#endif
