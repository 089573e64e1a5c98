/* SPDX-License-Identifier: Apache-2.0 */
/* Any bytes as the name of a file and of a znode: the mount refuses just what the server would refuse, and what is too
 * long for a file. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "common/assert.h"
#include "common/xalloc.h"
#include "fusefs/core/base/name.h"
#include "common/proto/path.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static void take_path(struct slice path)
{
    struct slice parent;
    struct slice name;
    if (path_is_valid(path) && path.len > 1) {
        zk_assert(path_split(path, &parent, &name));
        zk_assert(parent.len + 1 + name.len == path.len);
        zk_assert(path_is_valid(path_for_client(parent)));
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    take_path((struct slice){ data, (int32_t)len });
    char *name = xstrndup((const char *)data, len);
    if (!strchr(name, '/')) {
        char *path = name_join("/", name);
        zk_assert(strcmp(name_base(path), name) == 0);
        zk_assert((name_check(name) == 0) == (*name && path_is_valid(slice_of_str(path))));
        free(path);
    }
    free(name);
    return 0;
}
