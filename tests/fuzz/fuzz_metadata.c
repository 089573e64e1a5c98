/* SPDX-License-Identifier: Apache-2.0 */
/* Any bytes as the id of a metadata entry: what parses is in range, and survives formatting. */
#include <stdint.h>
#include <stdlib.h>

#include "common/assert.h"
#include "common/proto/metadata.h"
#include "common/xalloc.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    char *id = xstrndup((const char *)data, len);
    char text[METADATA_TEXT_SIZE];
    const struct metadata m = metadata_parse(id, 0);
    metadata_describe(&m, text);
    if (m.state == METADATA_VALID) {
        zk_assert(metadata_is_entry(METADATA_SCHEME, id));
        zk_assert(m.mode <= 07777 && m.uid != UINT32_MAX && m.gid != UINT32_MAX);
        metadata_format(&m, text);
        const struct metadata again = metadata_parse(text, 0);
        zk_assert(metadata_is_equal(&m, &again));
    } else {
        zk_assert(metadata_is_equal(&m, &(struct metadata){ .state = METADATA_INVALID }));
    }
    free(id);
    return 0;
}
