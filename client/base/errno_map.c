/* SPDX-License-Identifier: Apache-2.0 */
#include "client/base/errno_map.h"

#include <errno.h>
#include <stddef.h>
#include <zookeeper/zookeeper.h>

static const struct {
    int rc;
    int err;
} errno_table[] = {
    { ZOK, 0 },
    { ZNONODE, ENOENT },
    { ZNODEEXISTS, EEXIST },
    { ZNOTEMPTY, ENOTEMPTY },
    { ZNOAUTH, EACCES },
    { ZAUTHFAILED, EACCES },
    { ZSESSIONCLOSEDREQUIRESASLAUTH, EACCES },
    { ZBADVERSION, ESTALE },
    { ZNOCHILDRENFOREPHEMERALS, ENOTDIR },
    { ZINVALIDACL, EINVAL },
    { ZBADARGUMENTS, EINVAL },
    { ZNOTREADONLY, EROFS },
    { ZOPERATIONTIMEOUT, ETIMEDOUT },
    { ZSESSIONEXPIRED, ESTALE },
    { ZUNIMPLEMENTED, EOPNOTSUPP },
    { ZTHROTTLEDOP, ETIMEDOUT }, /* not EAGAIN, which means that a lock is taken */
    { ZKC_OFFLINE, EHOSTDOWN },
    { ZKC_TOO_LARGE, EFBIG },
    { ZKC_EPHEMERAL, EPERM },
    { ZKC_NO_MEMORY, ENOMEM },
    { ZKC_WITHDRAWN, EINTR },
    { -125,
      EDQUOT }, /* QUOTAEXCEEDED: newer servers send it, libzookeeper 3.8 has no name for it */
};

int errno_from_zk(int rc)
{
    for (size_t i = 0; i < sizeof(errno_table) / sizeof(errno_table[0]); i++) {
        if (errno_table[i].rc == rc) {
            return errno_table[i].err;
        }
    }
    return EIO;
}

int errno_of_inode(int rc)
{
    return rc == ZNONODE ? ESTALE : errno_from_zk(rc);
}
