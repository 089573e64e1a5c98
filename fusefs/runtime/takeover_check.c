/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/runtime/takeover_check.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "common/buf.h"
#include "common/hosts.h"
#include "common/xalloc.h"
#include "fusefs/fusefs.h"
#include "fusefs/options/options.h"
#include "fusefs/runtime/journal.h"

/* The kernel reports callers by their ids in the namespace that made the mount. */
static uint64_t find_pid_namespace(void)
{
    struct stat st;
    return stat("/proc/self/ns/pid", &st) == 0 ? st.st_ino : 0;
}

/* The options that the kernel got at the mount or in FUSE_INIT, but for the source's name. */
static void print_fixed_options(const struct fusefs_options *o, char *out, size_t size)
{
    struct buf text = BUF_EMPTY;
    buf_printf(&text, "%s%s%s", o->ro ? "ro" : "rw", o->page_cache ? ",page_cache" : "",
               o->direct_io ? ",direct_io" : "");
    for (const char *at = o->mount_options; at && *at;) {
        size_t len = 0;
        while (at[len] && at[len] != ',') {
            len += at[len] == '\\' && at[len + 1] ? 2 : 1;
        }
        if (strncmp(at, "fsname=", 7) != 0 && strncmp(at, "subtype=", 8) != 0) {
            buf_printf(&text, ",%.*s", (int)len, at);
        }
        at += len + (at[len] == ',');
    }
    snprintf(out, size, "%.*s", (int)buf_readable(&text), (const char *)buf_head(&text));
    buf_fini(&text);
}

void takeover_check_describe(struct journal_header *header, const struct fusefs_options *options,
                             const char *ensemble)
{
    header->pid_namespace = find_pid_namespace();
    print_fixed_options(options, header->fixed_options, sizeof(header->fixed_options));
    snprintf(header->ensemble, sizeof(header->ensemble), "%s", ensemble);
}

static bool has_server(const char *hosts, const char *server, size_t server_len)
{
    for (const char *at = hosts; *at && *at != '/'; at += *at == ',') {
        size_t len = strcspn(at, ",/");
        if (len == server_len && strncmp(at, server, len) == 0) {
            return true;
        }
        at += len;
    }
    return false;
}

/* Unstored writes must not reach another tree. */
static bool is_same_tree(const char *a, const char *b)
{
    bool shares_server = false;
    for (const char *at = a; *at && *at != '/'; at += *at == ',') {
        size_t len = strcspn(at, ",/");
        shares_server = shares_server || has_server(b, at, len);
        at += len;
    }
    return shares_server && strcmp(hosts_chroot(a), hosts_chroot(b)) == 0;
}

static char *find_obstacle(const struct journal_header *theirs, const struct journal_header *ours)
{
    if (theirs->init_len == 0 || atomic_load(&theirs->range) == 0) {
        return xstrdup("its state has not been saved");
    }
    if (theirs->pid_namespace != ours->pid_namespace) {
        return xstrdup("it was mounted in another PID namespace");
    }
    if (!is_same_tree(theirs->ensemble, ours->ensemble)) {
        return xasprintf("it shows %s; keep the path and at least one server", theirs->ensemble);
    }
    if (strcmp(theirs->fixed_options, ours->fixed_options) != 0) {
        return xasprintf("its options %s cannot change to %s", theirs->fixed_options,
                         ours->fixed_options);
    }
    return NULL;
}

char *fusefs_check_state(int state_fd, const struct fusefs_options *options, const char *ensemble)
{
    struct journal_header *headers = xcalloc(2, sizeof(*headers));
    int err = journal_read_header(state_fd, &headers[0]);
    takeover_check_describe(&headers[1], options, ensemble);
    char *obstacle = err == -EPROTO
                         ? xasprintf("its state has format %u, and this zkfs reads format %d",
                                     headers[0].version, RECORD_VERSION)
                     : err ? xasprintf("cannot read its state: %s", strerror(-err))
                           : find_obstacle(&headers[0], &headers[1]);
    free(headers);
    return obstacle;
}
