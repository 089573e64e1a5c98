/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_PROTO_PIN_PATH_H
#define COMMON_PROTO_PIN_PATH_H

/* Defines where pins are stored. A pin is an internal znode that only keeps an ACL in use on the
 * servers (client/libzookeeper/acl_pins.h), so it does not count as user data. */
#include "common/proto/path.h"

#define PIN_ROOT "/zookeeper/zkfs"

/* Returns true if path is PIN_ROOT or lies below it. path must be the full path on the server,
 * including any chroot. */
static inline bool pin_path_is(struct slice path)
{
    return slice_eq_str(path, PIN_ROOT) || path_is_below(path, PIN_ROOT);
}

#endif
