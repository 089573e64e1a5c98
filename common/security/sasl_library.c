/* SPDX-License-Identifier: Apache-2.0 */
#include "common/security/sasl_library.h"

#include <malloc.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "common/install_path.h"
#include "common/xalloc.h"

static void wipe_and_free(void *p)
{
    if (p) {
        explicit_bzero(p, malloc_usable_size(p));
        free(p);
    }
}

static void *wipe_and_realloc(void *old, size_t size)
{
    size_t old_size = old ? malloc_usable_size(old) : 0;
    void *p = malloc(size);
    if (p && old) {
        memcpy(p, old, old_size < size ? old_size : size);
        wipe_and_free(old);
    }
    return p;
}

/* ---- threads --------------------------------------------------------------------------------- */

static void *new_mutex(void)
{
    pthread_mutex_t *m = xmalloc(sizeof(pthread_mutex_t));
    pthread_mutex_init(m, NULL);
    return m;
}

static int lock_mutex(void *m)
{
    return m ? pthread_mutex_lock(m) : 0;
}

static int unlock_mutex(void *m)
{
    return m ? pthread_mutex_unlock(m) : 0;
}

static void free_mutex(void *m)
{
    if (m) {
        pthread_mutex_destroy(m);
        free(m);
    }
}

int sasl_library_ignore_log(void *context, int level, const char *message)
{
    (void)context;
    (void)level;
    (void)message;
    return SASL_OK;
}

int sasl_library_start(void)
{
    /* This array must be static, because libsasl2 keeps a pointer to it. */
    static const sasl_callback_t callbacks[] = {
        { SASL_CB_LOG, SASL_PROC(sasl_library_ignore_log), NULL },
        { SASL_CB_LIST_END, NULL, NULL },
    };
    sasl_set_mutex(new_mutex, lock_mutex, unlock_mutex, free_mutex);
    sasl_set_alloc(malloc, calloc, wipe_and_realloc, wipe_and_free);
    char *modules = install_path_of_modules((const void *)sasl_client_init);
    int rc = modules != NULL ? sasl_set_path(SASL_PATH_TYPE_PLUGIN, modules) : SASL_OK;
    free(modules);
    return rc == SASL_OK ? sasl_client_init(callbacks) : rc;
}
