/* SPDX-License-Identifier: Apache-2.0 */

/* Preloaded into a program: exit() pauses after the libraries' destructors, as on a busy host, while the other threads run.
 * A handler that is registered before main runs after them, unless it belongs to a library, as one of atexit does. */
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { PAUSE_S = 3 };

static void pause_exit(int status, void *arg)
{
    (void)status;
    (void)arg;
    fputs("exit is paused\n", stderr);
    sleep(PAUSE_S);
}

__attribute__((constructor)) static void register_handler(void)
{
    if (on_exit(pause_exit, NULL) != 0) {
        abort();
    }
}
