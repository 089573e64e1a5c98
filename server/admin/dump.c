/* SPDX-License-Identifier: Apache-2.0 */
#include "server/admin/dump.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/java_date.h"
#include "common/words_escape.h"
#include "common/xalloc.h"
#include "common/proto/path.h"

/* Something that ends at a time. */
struct expiring {
    int64_t expires_ms; /* monotonic, of its group */
    int64_t id;         /* their order in a group */
    const void *what;
};

typedef void print_expiring_fn(const void *what, struct buf *out);

static int by_expiry(const void *a, const void *b)
{
    const struct expiring *x = a;
    const struct expiring *y = b;
    int64_t more = x->expires_ms != y->expires_ms ? x->expires_ms - y->expires_ms : x->id - y->id;
    return (more > 0) - (more < 0);
}

static size_t count_groups(const struct expiring *sorted, size_t count)
{
    size_t groups = 0;
    for (size_t i = 0; i < count; i++) {
        groups += i == 0 || sorted[i].expires_ms != sorted[i - 1].expires_ms;
    }
    return groups;
}

static size_t group_end(const struct expiring *sorted, size_t count, size_t from)
{
    size_t end = from;
    while (end < count && sorted[end].expires_ms == sorted[from].expires_ms) {
        end++;
    }
    return end;
}

/* Those that end together stand together. Sorts the array. */
static void print_sets(struct expiring *all, size_t count, const struct server_lists *lists,
                       print_expiring_fn *print, struct buf *out)
{
    qsort(all, count, sizeof(*all), by_expiry);
    buf_printf(out, "Sets (%zu)/(%zu):\n", count_groups(all, count), count);
    for (size_t i = 0, end; i < count; i = end) {
        end = group_end(all, count, i);
        buf_printf(out, "%zu expire at ", end - i);
        char date[JAVA_DATE_BYTES];
        buf_append_str(out,
                       java_date_format(lists->wall_ms + all[i].expires_ms - lists->now_ms, date));
        buf_append_str(out, ":\n");
        for (size_t k = i; k < end; k++) {
            print(all[k].what, out);
        }
    }
}

static void print_session(const void *what, struct buf *out)
{
    buf_printf(out, "\t0x%" PRIx64 "\n", ((const struct session_view *)what)->id);
}

/* Where their end is known. */
static void print_expiring_sessions(const struct server_lists *lists, bool is_local,
                                    struct buf *out)
{
    size_t total = server_lists_session_count(lists);
    const struct session_view *sessions = (const void *)lists->sessions.data;
    struct expiring *all = xcalloc(total + 1, sizeof(*all));
    size_t count = 0;
    for (size_t i = 0; i < total; i++) {
        if (sessions[i].is_local == is_local) {
            all[count++] =
                (struct expiring){ sessions[i].expires_ms, sessions[i].id, &sessions[i] };
        }
    }
    buf_append_str(out, "Session ");
    print_sets(all, count, lists, print_session, out);
    free(all);
}

static int by_id(const void *a, const void *b)
{
    int64_t x = ((const struct session_view *)a)->id;
    int64_t y = ((const struct session_view *)b)->id;
    return (x > y) - (x < y);
}

/* A learner knows the sessions of the others, but not when they end. */
static void print_known_sessions(const struct server_lists *lists, struct buf *out)
{
    size_t total = server_lists_session_count(lists);
    struct session_view *sessions = xcalloc(total + 1, sizeof(*sessions));
    if (total > 0) {
        memcpy(sessions, lists->sessions.data, total * sizeof(*sessions));
    }
    qsort(sessions, total, sizeof(*sessions), by_id);
    size_t count = 0;
    for (size_t i = 0; i < total; i++) {
        count += !sessions[i].is_local;
    }
    buf_printf(out, "Global Sessions(%zu):\n", count);
    for (size_t i = 0; i < total; i++) {
        if (!sessions[i].is_local) {
            buf_printf(out, "0x%" PRIx64 "\t%" PRId32 "ms\n", sessions[i].id,
                       sessions[i].timeout_ms);
        }
    }
    free(sessions);
}

static void print_sessions(const struct server_view *view, const struct server_lists *lists,
                           struct buf *out)
{
    buf_append_str(out, "SessionTracker dump:\n");
    if (view->has_local_sessions) {
        buf_append_str(out, "Local ");
        print_expiring_sessions(lists, true, out);
    }
    if (!view->expires_sessions) {
        print_known_sessions(lists, out);
        return;
    }
    if (view->has_local_sessions) {
        buf_append_str(out, "Global ");
    }
    print_expiring_sessions(lists, false, out);
}

static bool is_plain_ascii(int32_t c)
{
    return c >= ' ' && c <= '~' && c != '\\';
}

/* A client can watch any bytes, such as a terminal's escape sequence. Valid paths have no control characters. */
static void print_path(struct slice path, struct buf *out)
{
    if (path_is_valid(path)) {
        buf_append(out, path.data, slice_size(path));
    } else {
        words_escape_unless(out, path.data, slice_size(path), is_plain_ascii);
    }
}

static void print_owners(const struct path_list *list, struct buf *out)
{
    struct session_path *sorted = path_list_sort(list, BY_SESSION);
    size_t owners = 0;
    for (size_t i = 0; i < list->count; i++) {
        owners += i == 0 || sorted[i].session_id != sorted[i - 1].session_id;
    }
    buf_printf(out, "ephemeral nodes dump:\nSessions with Ephemerals (%zu):\n", owners);
    for (size_t i = 0; i < list->count; i++) {
        if (i == 0 || sorted[i].session_id != sorted[i - 1].session_id) {
            buf_printf(out, "0x%" PRIx64 ":\n", sorted[i].session_id);
        }
        buf_append_str(out, "\t");
        print_path(sorted[i].path, out);
        buf_append_str(out, "\n");
    }
    free(sorted);
}

static void print_connection(const void *what, struct buf *out)
{
    const struct connection_view *c = what;
    buf_printf(out, "\tip: /%s sessionId: 0x%" PRIx64 "\n", c->address, c->session_id);
}

static void print_connections(const struct server_lists *lists, struct buf *out)
{
    enum { TOGETHER_MS = 10000 }; /* as Apache groups them */
    size_t count = server_lists_connection_count(lists);
    const struct connection_view *conns = (const void *)lists->connections.data;
    struct expiring *all = xcalloc(count + 1, sizeof(*all));
    for (size_t i = 0; i < count; i++) {
        all[i].expires_ms = (conns[i].expires_ms / TOGETHER_MS + 1) * TOGETHER_MS;
        all[i].id = (int64_t)i;
        all[i].what = &conns[i];
    }
    buf_append_str(out, "Connections dump:\nConnections ");
    print_sets(all, count, lists, print_connection, out);
    free(all);
}

void dump_print(const struct server_view *view, const struct server_lists *lists, struct buf *out)
{
    print_sessions(view, lists, out);
    print_owners(&lists->ephemerals, out);
    print_connections(lists, out);
}

static bool begins_group(const struct session_path *sorted, size_t i, enum path_order order)
{
    return i == 0 || (order == BY_SESSION ? sorted[i].session_id != sorted[i - 1].session_id
                                          : !slice_eq(sorted[i].path, sorted[i - 1].path));
}

void dump_print_watches(const struct server_lists *lists, enum path_order order, struct buf *out)
{
    struct session_path *sorted = path_list_sort(&lists->watches, order);
    for (size_t i = 0; i < lists->watches.count; i++) {
        bool is_first = begins_group(sorted, i, order);
        if (order == BY_SESSION) {
            if (is_first) {
                buf_printf(out, "0x%" PRIx64 "\n", sorted[i].session_id);
            }
            buf_append_str(out, "\t");
            print_path(sorted[i].path, out);
            buf_append_str(out, "\n");
            continue;
        }
        if (is_first) {
            print_path(sorted[i].path, out);
            buf_append_str(out, "\n");
        }
        buf_printf(out, "\t0x%" PRIx64 "\n", sorted[i].session_id);
    }
    buf_append_str(out, "\n");
    free(sorted);
}
