/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SECURITY_PEM_TEXT_H
#define COMMON_SECURITY_PEM_TEXT_H

/*
 * Splits a text into its PEM blocks. OpenSSL's reader silently skips a block that is indented or follows another on the
 * same line; this one returns it in canonical form, and reports a damaged block with its line. Text between blocks and
 * blocks that are commented out with '#' are ignored. Pure.
 */
#include <stdbool.h>
#include <stddef.h>

#include "common/buf.h"

enum { PEM_LABEL_BYTES = 64 };

struct pem_reader {
    const char *text; /* borrowed */
    size_t len;
    size_t at;                   /* the end of the last block */
    int line;                    /* of the block or of the error, from 1 */
    const char *error;           /* static; NULL: none */
    char label[PEM_LABEL_BYTES]; /* of the block: "CERTIFICATE" */
    struct buf block;            /* the block as OpenSSL reads it */
};

/* Whether the text has a BEGIN or END marker. */
bool pem_text_has_marker(const void *text, size_t len);

void pem_reader_init(struct pem_reader *r, const void *text, size_t len);
/* Wipes the last block, which may be a private key. */
void pem_reader_fini(struct pem_reader *r);
/* Reads the next block. False at the end of the text, or if r->error is set. */
bool pem_reader_next(struct pem_reader *r);

#endif
