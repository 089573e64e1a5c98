/* SPDX-License-Identifier: Apache-2.0 */
#include "client/libzookeeper/private_calls.h"

/* These declarations must match libzookeeper's source. mk/libzookeeper.mk lists the library
 * versions that they are known to match. */

/* A copy of libzookeeper's private type watcher_registration_t. */
struct watcher_registration {
    watcher_fn watcher;
    void *context;
    void *(*checker)(zhandle_t *zh, int rc); /* selects the watch table by the reply's error code */
    const char *path;
};

int flush_send_queue(zhandle_t *zh, int timeout_ms);
void activateWatcher(zhandle_t *zh, struct watcher_registration *registration, int rc);
void removeWatchers(zhandle_t *zh, const char *path, ZooWatcherType type, watcher_fn watcher,
                    void *context);
void *data_result_checker(zhandle_t *zh, int rc);
void *child_result_checker(zhandle_t *zh, int rc);
void api_prolog(zhandle_t *zh);        /* takes a reference to the handle */
int api_epilog(zhandle_t *zh, int rc); /* drops a reference to the handle */
void process_completions(zhandle_t *zh);

int libzookeeper_flush(zhandle_t *zh, int timeout_ms)
{
    return flush_send_queue(zh, timeout_ms);
}

void libzookeeper_register_watch(zhandle_t *zh, enum libzookeeper_watch kind, const char *path,
                                 watcher_fn watcher, void *context)
{
    struct watcher_registration registration = {
        .watcher = watcher,
        .context = context,
        .checker = kind == LIBZOOKEEPER_DATA_WATCH ? data_result_checker : child_result_checker,
        .path = path,
    };
    activateWatcher(zh, &registration, ZOK);
}

void libzookeeper_remove_watches(zhandle_t *zh, const char *path)
{
    removeWatchers(zh, path, ZWATCHTYPE_ANY, NULL, NULL);
}

/* libzookeeper's completion thread can exit before its I/O thread, whose last callbacks would then
 * be leaked. An extra reference keeps the handle alive until both threads have exited and those
 * callbacks have run. */
void libzookeeper_close_threaded(zhandle_t *zh)
{
    api_prolog(zh);
    zookeeper_close(zh);
    process_completions(zh);
    api_epilog(zh, ZOK);
}
