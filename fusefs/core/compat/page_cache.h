/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_COMPAT_PAGE_CACHE_H
#define FUSEFS_CORE_COMPAT_PAGE_CACHE_H

/*
 * -o page_cache: readers of a file that is not being changed use the kernel's page cache. Before Linux 6.6, shared mappings
 * need that. Without the option no handle is cached, and this module has no effect.
 *
 * The kernel keeps one size and one set of pages per inode, and the daemon does not see cached reads. When a file changes under
 * cached readers, only its attributes are invalidated, so the kernel sends GETATTR before each of their reads. The reader's
 * offset, from /proc, then decides whether it continues in its version or starts over, which invalidates the pages. New readers
 * use direct I/O until no stale reader is left. docs/dev/mount.md lists the races that remain.
 */
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

struct core;
struct fuse_file_info;
struct handle;
struct inode;
struct proc_query;
struct stat;
struct value;

/* The kernel's pages may be of several versions. */
enum { PAGES_UNSURE = -1 };

/* What the kernel has cached of a file, from its first open for reading on. */
struct inode_page_cache {
    int64_t mzxid;          /* version of the pages; 0: none, or PAGES_UNSURE */
    bool size_moved;        /* a local write has changed the size under a reader */
    unsigned reads;         /* READ requests for pages so far */
    unsigned invalidations; /* of wrong pages; 0: all are of one version */
};

/* Of a cached reader. Its inode has the part above. */
struct handle_page_cache {
    int64_t opened_us;     /* monotonic */
    unsigned page_reads;   /* the inode's count at the open */
    bool had_no_pages;     /* of this version, at the open */
    int64_t paged_ms;      /* monotonic time of the open, or of the last READ */
    struct value *left;    /* counted; the previous version, until the kernel has read new pages */
    unsigned left_reads;   /* the inode's count when the reader left that version */
    unsigned poll_reports; /* of the last change, since the last READ; see notify/poll.h */
};

/* ---- predicates -------------------------------------------------------------------------------------------------------- */

/* Whether h is a cached reader of an older version. */
bool page_cache_is_stale(const struct handle *h);

/* Whether a cached reader is within a pass, as far as the daemon has seen. */
bool page_cache_is_in_pass(const struct handle *h);

/* Whether a stale reader needs the size that the kernel has for the rest of its pass. */
bool page_cache_keeps_size(const struct inode *inode);

/* Whether page_cache_revert may still apply to h: it has read nothing since it moved on. */
bool page_cache_may_revert(const struct handle *h);

/* Whether the kernel may cache the attributes, as far as cached readers are concerned. */
bool page_cache_is_current(const struct inode *inode);

/* ---- operations -------------------------------------------------------------------------------------------------------- */

/* Lets a new reader use the page cache if the option and the file allow it, and updates the flags of the reply. */
void page_cache_open(struct handle *h, struct fuse_file_info *fi);

/* Makes h a cached reader again after a takeover. */
void page_cache_resume(struct handle *h);

/* Frees h->cached, if there is one. */
void page_cache_free_part(struct handle *h);

/* Records that the kernel's pages are of no known version. The inode has a struct inode_page_cache. */
void page_cache_forget(struct inode *inode);

/* Records a local write, which may change the kernel's size. */
void page_cache_note_write(struct inode *inode);

/* Records that a cached reader gets pages of an in-memory file; see page_cache_revert. */
void page_cache_note_new_pages(struct inode *inode);

/* With this option O_TRUNC arrives as a SETATTR after the OPEN, because an atomic one would cut cached readers short. Sets *out
 * to the handle that this thread is truncating, or NULL. Returns ESTALE, on which the kernel repeats the open, if the caller
 * is unknown and there are several candidates. */
int page_cache_find_truncated(const struct inode *inode, pid_t thread, struct handle **out);

/* Returns a reader to its previous version if the kernel discarded the reply that moved it on. True: it did, and the
 * kernel's size is wrong. */
bool page_cache_revert(struct handle *h, off_t offset);

/* Records that the kernel gets pages of h's version. */
void page_cache_note_read(struct handle *h, off_t offset);

/* Moves stale readers to the present version if they poll, or if the file has only grown. */
void page_cache_advance_readers(struct inode *inode);

/* Call before a LOOKUP reply whose attributes are not to be cached. */
void page_cache_before_entry(struct core *core, struct inode *inode);

/* Whether a GETATTR needs the caller's offset (PROC_QUERY_OFFSET). h may be NULL. */
bool page_cache_needs_offset(const struct inode *inode, const struct handle *h);

/* Fills in the reply to a GETATTR, and returns its timeout. where: the result of PROC_QUERY_OFFSET. is_discarded: the inode was
 * invalidated since the request was sent, so the kernel will not apply the reply. */
double page_cache_getattr(struct core *core, struct inode *inode, struct handle *h,
                          const struct proc_query *where, bool is_discarded, struct stat *out);

#endif
