/* SPDX-License-Identifier: Apache-2.0 */
/* Parses any bytes as a list for D/.zk/update. An accepted list names only valid paths below D, and
 * is refused if its last byte is cut off. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "common/assert.h"
#include "common/proto/path.h"
#include "fusefs/core/base/name.h"
#include "fusefs/core/base/update_list.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static void check_item(const struct update_item *item, const char *text, size_t len)
{
    bool has_contents = item->verb == UPDATE_SET || item->verb == UPDATE_CREATE;
    bool is_new = item->verb == UPDATE_CREATE || item->verb == UPDATE_MKDIR;
    char *path = name_join("/d", item->path);
    zk_assert(*item->path ? path_is_valid(slice_of_str(path)) : item->verb == UPDATE_CHECK);
    zk_assert(has_contents == (item->bytes != NULL));
    zk_assert(!has_contents || (item->bytes > text && item->bytes + item->len < text + len));
    zk_assert(is_new || (item->acl.count == 0 && !item->has_owner));
    zk_assert(item->mode <= 07777);
    free(path);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    const char *text = len > 0 ? (const char *)data : "";
    struct update_list list;
    const struct update_fault fault = update_list_parse(text, len, &list);
    zk_assert(!fault.err || (fault.line > 0 && fault.reason));
    for (size_t i = 0; i < list.count; i++) {
        check_item(&list.items[i], text, len);
    }
    update_list_fini(&list);
    if (!fault.err) {
        zk_assert(update_list_parse(text, len - 1, &list).err != 0);
        update_list_fini(&list);
    }
    return 0;
}
