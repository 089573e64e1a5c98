/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_TREE_X500_NAME_H
#define SERVER_TREE_X500_NAME_H

/* Names of certificates' subjects, the ids of the ACL scheme x509. Pure. */
#include <stdbool.h>

#include "common/proto/wire.h"

/* Whether Java's X500Principal takes the text as a name: TYPE=value with ',' or ';' between parts and '+' within one;
 * TYPE a keyword of Java's or a number with dots; a value plain with backslashes, in quotes, or '#' and hex. "" is a
 * name. */
bool x500_name_is_valid(struct slice text);

#endif
