/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_COMPAT_PAGE_CACHE_H
#define FUSEFS_CORE_COMPAT_PAGE_CACHE_H

/*
 * Implements -o page_cache, which lets the readers of a file use the kernel's page cache while the
 * file is not being changed. Before Linux 6.6, shared mappings require the page cache. Without the
 * option, no handle uses the page cache and this module has no effect.
 *
 * A "cached reader" is a handle that reads through the page cache. It is "stale" if it reads an
 * older version than the znode has now. A "pass" is one sequential read through the file.
 *
 * The kernel keeps one size and one set of pages per inode, and the daemon does not see reads that
 * are served from those pages. When a file with cached readers changes, the mount invalidates only
 * its attributes, so the kernel sends GETATTR before each of their reads. The mount then finds the
 * reader's offset in /proc, and decides whether the reader continues with its old version or starts
 * over with the new version, which invalidates the pages. New readers use direct I/O until no stale
 * reader is left. docs/dev/mount.md lists the races that remain.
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

/* A special value of inode_page_cache.mzxid, which means that the kernel's cached pages may belong
 * to several versions of the file. */
enum { PAGES_UNSURE = -1 };

/* Tracks what the kernel has cached of a file. It is allocated at the first open for reading. */
struct inode_page_cache {
    int64_t mzxid;   /* version of the cached pages; 0 if none, or PAGES_UNSURE */
    bool size_moved; /* a local write may have changed the size while a reader had the file open */
    unsigned reads;  /* number of READ requests for pages so far */
    /* Counts how often outdated pages were invalidated. It is 0 if all pages are of one version. */
    unsigned invalidations;
};

/* The state of a handle that reads through the page cache. The handle's inode always has a struct
 * inode_page_cache. */
struct handle_page_cache {
    int64_t opened_us;   /* monotonic time of the open */
    unsigned page_reads; /* the value of inode_page_cache.reads at the open */
    bool had_no_pages;   /* at the open, the kernel had no pages of this version */
    int64_t paged_ms;    /* monotonic time of the open, or of the last READ */
    /* The version of the file that this handle read before it switched to its current version. The
     * handle keeps a reference to the old version until the kernel has read new pages. */
    struct value *left;
    /* The value of inode_page_cache.reads when the reader switched away from the version in
     * `left`. */
    unsigned left_reads;
    /* The number of times that poll(2) has reported the file's latest change since the last READ
     * request; see notify/poll.h. */
    unsigned poll_reports;
};

/* ---- predicates ------------------------------------------------------------------------------ */

/* Returns true if h reads through the page cache, and reads an older version than the znode has
 * now. */
bool page_cache_is_stale(const struct handle *h);

/* Returns true if a handle that uses the page cache seems to be about to read the file, or to be
 * partway through it. The daemon cannot be sure, since it does not see reads of cached pages. */
bool page_cache_is_in_pass(const struct handle *h);

/* Returns true if the kernel must keep the file size that it has cached, because a reader is still
 * partway through an older version of the file. */
bool page_cache_keeps_size(const struct inode *inode);

/* Returns true if page_cache_revert can still switch h back to its previous version of the file.
 * That is possible until the kernel reads new pages of the file. */
bool page_cache_may_revert(const struct handle *h);

/* Returns true if every handle that uses the page cache reads the current version of the file, and
 * cannot get outdated pages. Only then may the kernel cache the file's attributes. */
bool page_cache_is_current(const struct inode *inode);

/* ---- operations ------------------------------------------------------------------------------ */

/* Lets a newly opened reader use the page cache, if -o page_cache is set and the file's state
 * allows it. Sets fi->direct_io and fi->keep_cache for the reply to the open. */
void page_cache_open(struct handle *h, struct fuse_file_info *fi);

/* Restores h as a handle that reads through the page cache, after a new daemon has taken over. */
void page_cache_resume(struct handle *h);

/* Frees h->cached, which may be NULL. */
void page_cache_free_part(struct handle *h);

/* Records that the version of the kernel's cached pages is no longer known. inode->pages must not
 * be NULL. */
void page_cache_forget(struct inode *inode);

/* Records a local write, which may change the file size that the kernel has cached. */
void page_cache_note_write(struct inode *inode);

/*
 * Finds the handle that this thread has just opened and is now truncating, and stores it or NULL in
 * *out. With -o page_cache, O_TRUNC arrives as a SETATTR after the OPEN, because an atomic O_TRUNC
 * would cut short the readers that use the page cache.
 *
 * Returns 0, or ESTALE if the calling thread is unknown and several handles match. ESTALE makes the
 * kernel repeat the open.
 */
int page_cache_find_truncated(const struct inode *inode, pid_t thread, struct handle **out);

/* Switches h back to its previous version of the file, if the kernel has discarded the GETATTR
 * reply that announced the newer version. Returns true if h was switched back. The file size that
 * the kernel has cached is then wrong. */
bool page_cache_revert(struct handle *h, off_t offset);

/* Records that the kernel is reading pages of the version of the file that h holds. If h holds no
 * version, the pages are those of an in-memory file. Afterwards, page_cache_revert can no longer
 * switch any handle back to its previous version of the file. */
void page_cache_note_read(struct handle *h, off_t offset);

/* Switches handles that use the page cache from an older version of the file to the current
 * version. A handle is switched only if its program polls the file, or if the new version merely
 * appends to the old version. */
void page_cache_advance_readers(struct inode *inode);

/* Invalidates the inode's attributes if a reader still needs the old file size, so that the kernel
 * does not apply the new size. Call this before a LOOKUP reply whose attribute timeout is 0. */
void page_cache_before_entry(struct core *core, struct inode *inode);

/* Returns true if the reply to a GETATTR depends on the caller's file offset, which
 * PROC_QUERY_OFFSET finds. h may be NULL. */
bool page_cache_needs_offset(const struct inode *inode, const struct handle *h);

/* Fills in the attributes for the reply to a GETATTR, and returns how many seconds the kernel may
 * cache them. `where` is the result of PROC_QUERY_OFFSET. is_discarded is true if the inode was
 * invalidated after the kernel sent the request, so that the kernel will not apply the reply. */
double page_cache_getattr(struct core *core, struct inode *inode, struct handle *h,
                          const struct proc_query *where, bool is_discarded, struct stat *out);

#endif
