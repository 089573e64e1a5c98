/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLI_ACL_ARGUMENT_H
#define CLI_ACL_ARGUMENT_H

/* An ACL as one argument of a command, in the syntax of common/proto/acl_reader.h. Pure. */
#include <zookeeper/zookeeper.h>

/* NULL on success, and the caller owns *acl: deallocate_ACL_vector. Else what is wrong with the first
 * entry that is none, which the caller frees. */
char *acl_argument_parse(const char *text, struct ACL_vector *acl);

#endif
