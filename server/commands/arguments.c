/* SPDX-License-Identifier: Apache-2.0 */
#include "server/commands/arguments.h"

#include <stdbool.h>
#include <string.h>

/* Returns true if an option's name begins with these bytes, since argp accepts abbreviations. */
static bool is_known(const struct argp *argp, const char *name, size_t len)
{
    for (const struct argp_option *o = argp->options; o && (o->name || o->key || o->doc); o++) {
        if (o->name && strncmp(o->name, name, len) == 0) {
            return true;
        }
    }
    for (const struct argp_child *c = argp->children; c && c->argp; c++) {
        if (is_known(c->argp, name, len)) {
            return true;
        }
    }
    return false;
}

error_t arguments_parse(const struct argp *argp, int argc, char **argv, unsigned flags, void *input)
{
    for (int i = 1; i < argc && strcmp(argv[i], "--") != 0; i++) {
        char *name = argv[i] + 2;
        char *value = strncmp(argv[i], "--", 2) == 0 ? strchr(name, '=') : NULL;
        if (value && !is_known(argp, name, (size_t)(value - name))) {
            *value = '\0';
        }
    }
    return argp_parse(argp, argc, argv, flags, NULL, input);
}
