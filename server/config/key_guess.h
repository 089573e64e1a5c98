/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CONFIG_KEY_GUESS_H
#define SERVER_CONFIG_KEY_GUESS_H

#include <stdbool.h>

/* Returns the zoo.cfg key that the operator probably meant by the misspelled `name`, or NULL if no
 * key is similar. Keys that the server ignores are never suggested. Pass the name without the
 * prefix `zookeeper.`. The result is a static string. */
const char *key_guess(const char *name);

/* Returns true if name could be a misspelling of other. */
bool key_is_like(const char *name, const char *other);

#endif
