/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_PROTO_PIN_PATH_H
#define COMMON_PROTO_PIN_PATH_H

/* Where the pins of ACLs are (client/libzookeeper/acl_pins.h). They are not users' data. */
#include "common/proto/path.h"

#define PIN_ROOT "/zookeeper/zkfs"

/* Whether the server's path is PIN_ROOT or below it. */
static inline bool pin_path_is(struct slice path)
{
    return slice_eq_str(path, PIN_ROOT) || path_is_below(path, PIN_ROOT);
}

#endif
