/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_PUBLISH_STORE_H
#define CTL_PUBLISH_STORE_H

/* Reads and conditional writes of whole files on a mount. No function follows a final symbolic link. */
#include <stdbool.h>

#include "ctl/core/file_value.h"
#include "ctl/core/protection.h"

enum { STORE_BYTES_MAX = 64 << 20 };

/* How a new file is protected. Without either member, the umask decides its mode. */
struct store_access {
    const struct protection
        *before; /* of the deleted file, for file_access_set_as_before; NULL: none */
    int mode;                        /* takes precedence over the mode in before; -1: none */
};

/* Reads the stored bytes. A missing file is no error. */
int store_read(const char *path, struct file_value *out);
/* Creates a file with its bytes and its protection in one step, after its parents. Returns -ESTALE
 * if the name exists, and -CTL_ENOMODES if a mode is given and the mount does not store modes.
 * SIGKILL can leave a file .NAME.XXXXXX beside the new file. */
int store_create(const char *path, const struct buf *bytes, const struct store_access *access);
/* Returns whether the mount of an existing file is known to ignore or refuse modes. The test needs
 * a temporary file beside that file, so the result is false if the caller may not create one. */
bool store_ignores_modes(const char *path);
/* Whether a write is known to be denied. */
bool store_is_denied(const char *path);
/* Compare-and-set: -ESTALE if the file does not have the expected bytes. SIGKILL can leave the new bytes padded (file_value_is_padded). */
int store_replace(const char *path, const struct file_value *expected, const struct buf *bytes);
/* Whether a change that failed with this error may have been applied, or may succeed when the mount has a server again. */
bool store_is_outage(int err);

/* Prints "cannot VERB PATH" with the cause, unless err is 0 or -ESTALE. That errno means a conflict
 * with another writer, after which the caller tries again. Returns err as files_name_outage has
 * translated it. */
int store_report(const char *verb, const char *path, int err);

#endif
