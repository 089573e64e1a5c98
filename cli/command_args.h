/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLI_COMMAND_ARGS_H
#define CLI_COMMAND_ARGS_H

/*
 * The options and operands of one command. As in zkCli they may come in any order; -sw is -s -w, -v5 and
 * -v=5 are -v 5, and behind -- everything is an operand. Pure.
 */
#include <stdbool.h>
#include <stddef.h>

enum { COMMAND_OPTIONS_MAX = 8 };

struct command_args {
    const char **operand; /* owned array of borrowed words; NULL behind the last */
    size_t operand_count;
    struct {
        const char *name; /* points into the specification */
        size_t name_len;
        const char *value; /* borrowed; NULL if the option takes none */
    } option[COMMAND_OPTIONS_MAX];
    size_t option_count;
};

/* words: what stands behind the command's name, count of them; they are borrowed for as long as args
 * is used. known names the options, those that take a value with a colon: "s v: file:". NULL on
 * success; else what is wrong, which the caller frees, and there is nothing to free in args. */
char *command_args_parse(char *const *words, size_t count, const char *known,
                         struct command_args *args);
void command_args_free(struct command_args *args);

bool command_args_has(const struct command_args *args, const char *name);
/* NULL if the option was not given. */
const char *command_args_value(const struct command_args *args, const char *name);

#endif
