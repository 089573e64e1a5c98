/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_WORDS_ESCAPE_H
#define COMMON_WORDS_ESCAPE_H

/* Escapes untrusted text so that it is safe to print. This module does no I/O. */
#include <stddef.h>

#include "common/buf.h"

enum words_syntax {
    /* Escapes text for a terminal. Newlines and tabs are kept, while other control characters and
     * invalid UTF-8 are written as \xNN. */
    WORDS_TERMINAL,
    WORDS_JSON,       /* escapes text for use inside a JSON string */
    WORDS_PROMETHEUS, /* escapes text for use inside a Prometheus label value */
};

void words_escape(struct buf *out, const void *text, size_t len, enum words_syntax syntax);

/* Appends text to out, and writes as \xNN every byte of each character for which is_kept returns
 * false. is_kept receives a code point, or -1 for bytes that are not valid UTF-8. */
void words_escape_unless(struct buf *out, const void *text, size_t len, bool (*is_kept)(int32_t c));

#endif
