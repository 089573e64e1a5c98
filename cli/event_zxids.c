/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/event_zxids.h"

#include <stdlib.h>
#include <string.h>

#include "common/xalloc.h"
#include "common/proto/opcode.h"

struct noted_event {
    struct queue_item item; /* must be the first member */
    int64_t zxid;
    int type;
    char *path; /* owned; the path of the znode, including any chroot */
};

int event_zxids_init(struct event_zxids *z)
{
    *z = (struct event_zxids){ .oldest = NULL };
    return thread_queue_init(&z->noted);
}

/* Moves the newly received events from the thread queue to the end of the main thread's list. */
static void take_noted(struct event_zxids *z)
{
    struct queue_item **end = &z->oldest;
    while (*end) {
        end = &(*end)->next;
    }
    *end = thread_queue_pop_all(&z->noted);
}

static void forget_oldest(struct event_zxids *z)
{
    struct noted_event *e = (struct noted_event *)z->oldest;
    z->oldest = e->item.next;
    free(e->path);
    free(e);
}

void event_zxids_fini(struct event_zxids *z)
{
    take_noted(z);
    while (z->oldest) {
        forget_oldest(z);
    }
    thread_queue_fini(&z->noted);
    reply_headers_reset(&z->answers);
}

/* ---- called on libzookeeper's thread --------------------------------------------------------- */

void event_zxids_receive(struct event_zxids *z, const void *data, size_t len)
{
    struct reply_header_fields head;
    if (len == 0) {
        /* The connection has closed, so reset the parser for the next connection. */
        reply_headers_reset(&z->answers);
    }
    for (const uint8_t *at = data; reply_headers_take(&z->answers, &at, &len, &head);) {
        if (head.path) {
            struct noted_event *e = xcalloc(1, sizeof(*e));
            e->zxid = head.zxid;
            e->type = head.event_type;
            e->path = xstrndup(head.path, head.path_len);
            thread_queue_push(&z->noted, &e->item);
        }
    }
}

/* ---- called on the main thread --------------------------------------------------------------- */

static bool is_it(const struct noted_event *e, int type, const char *chroot, const char *path)
{
    size_t skip = strlen(chroot);
    const char *rest = strncmp(e->path, chroot, skip) == 0 ? e->path + skip : NULL;
    return e->type == type && rest && strcmp(*rest ? rest : "/", path) == 0;
}

int64_t event_zxids_take(struct event_zxids *z, int type, const char *chroot, const char *path)
{
    take_noted(z);
    const struct queue_item *it = z->oldest;
    while (it && !is_it((const struct noted_event *)it, type, chroot, path)) {
        it = it->next;
    }
    if (!it) {
        return EVENT_ZXID_UNKNOWN;
    }
    int64_t zxid = ((const struct noted_event *)it)->zxid;
    while (z->oldest != it) {
        forget_oldest(z);
    }
    forget_oldest(z);
    return zxid;
}
