/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SECURITY_PEM_TEXT_H
#define COMMON_SECURITY_PEM_TEXT_H

/*
 * Splits a text into its PEM blocks. OpenSSL's reader silently skips a block that is indented or
 * that follows another block on the same line. This reader returns such a block in canonical form,
 * and reports a damaged block with its line number. It ignores text between blocks, and blocks that
 * are commented out with '#'. This module is pure (it does no I/O).
 */
#include <stdbool.h>
#include <stddef.h>

#include "common/buf.h"

enum { PEM_LABEL_BYTES = 64 };

struct pem_reader {
    const char *text; /* borrowed; the text to split into PEM blocks */
    size_t len;
    size_t at;                   /* the offset just after the last block that was read */
    int line;                    /* the line number of the block or the error, counted from 1 */
    const char *error;           /* a static error message, or NULL */
    char label[PEM_LABEL_BYTES]; /* the block's label, such as "CERTIFICATE" */
    struct buf block;            /* the block in the canonical form that OpenSSL can read */
};

/* Returns true if the text contains a PEM BEGIN or END marker. */
bool pem_text_has_marker(const void *text, size_t len);

void pem_reader_init(struct pem_reader *r, const void *text, size_t len);
/* Wipes and frees the reader's copy of the last block, which may be a private key. */
void pem_reader_fini(struct pem_reader *r);
/* Reads the next block into r->block. Returns false at the end of the text, and also on an error,
 * in which case r->error is set. */
bool pem_reader_next(struct pem_reader *r);

#endif
