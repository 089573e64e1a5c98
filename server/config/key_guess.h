/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CONFIG_KEY_GUESS_H
#define SERVER_CONFIG_KEY_GUESS_H

#include <stdbool.h>

/* Returns the zoo.cfg key that the operator probably meant by the misspelled name, which is given
 * without the prefix `zookeeper.`. Returns NULL if no similar key has an effect. The result is a
 * static string. */
const char *key_guess(const char *name);

/* Returns true if name could be a misspelling of other. */
bool key_is_like(const char *name, const char *other);

#endif
