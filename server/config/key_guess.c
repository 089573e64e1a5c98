/* SPDX-License-Identifier: Apache-2.0 */
#include "server/config/key_guess.h"

#include <stddef.h>

#include "common/spelling.h"
#include "server/config/config_keys.h"

bool key_is_like(const char *name, const char *other)
{
    struct spelling s = { .typed = name };
    spelling_offer(&s, other);
    return s.best != NULL;
}

const char *key_guess(const char *name)
{
    struct spelling s = { .typed = name };
    for (size_t i = 0; i < config_key_count; i++) {
        if (config_keys[i].kind != CONFIG_INERT) {
            spelling_offer(&s, config_keys[i].name);
        }
    }
    return s.best;
}
