/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/simfs/inotify_model.h"

#include <stdio.h>
#include <stdlib.h>

#include "common/xalloc.h"
#include "tests/simfs/process_model.h"

struct watch {
    struct list link;     /* in vnode->watches */
    struct list of_queue; /* in inotify->watches */
    struct inotify *inotify;
    struct vnode *vnode; /* referenced */
};

struct event {
    struct list link;
    struct inotify_news news;
};

void inotify_begin(struct inotify *i)
{
    list_init(&i->watches);
    list_init(&i->events);
    waiters_init(&i->readers);
}

void inotify_end(struct inotify *i)
{
    for (struct list *l = list_pop_front(&i->watches); l; l = list_pop_front(&i->watches)) {
        struct watch *w = list_entry(l, struct watch, of_queue);
        list_remove(&w->link);
        vnode_unref(w->vnode);
        free(w);
    }
    for (struct list *l = list_pop_front(&i->events); l; l = list_pop_front(&i->events)) {
        free(list_entry(l, struct event, link));
    }
}

void inotify_watch(struct inotify *i, struct vnode *v)
{
    struct watch *w = xcalloc(1, sizeof(*w));
    w->inotify = i;
    w->vnode = vnode_ref(v);
    list_push_back(&v->watches, &w->link);
    list_push_back(&i->watches, &w->of_queue);
}

bool inotify_read(struct inotify *i, int64_t us_max, struct inotify_news *out)
{
    struct list *l = list_pop_front(&i->events);
    if (!l && fiber_wait(&i->readers, us_max)) {
        l = list_pop_front(&i->events);
    }
    if (!l) {
        return false;
    }
    struct event *e = list_entry(l, struct event, link);
    *out = e->news;
    free(e);
    return true;
}

void inotify_tell(struct vnode *v, uint32_t mask, const char *name)
{
    list_for_each (l, &v->watches) {
        struct inotify *i = list_entry(l, struct watch, link)->inotify;
        struct event *e = xcalloc(1, sizeof(*e));
        e->news.mask = mask;
        e->news.is_of_helper = process_current()->is_helper;
        snprintf(e->news.name, sizeof(e->news.name), "%s", name ? name : "");
        list_push_back(&i->events, &e->link);
        fiber_wake_all(&i->readers);
    }
}
