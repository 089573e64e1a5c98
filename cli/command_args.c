/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/command_args.h"

#include <stdlib.h>
#include <string.h>

#include "common/redact.h"
#include "common/xalloc.h"

/* One entry of the specification. */
struct known_option {
    const char *name;
    size_t len;
    bool takes_value;
};

static bool find_known(const char *known, const char *name, size_t len, struct known_option *found)
{
    for (const char *at = known; *at; at += strspn(at, " ")) {
        size_t end = strcspn(at, " ");
        bool takes_value = at[end - 1] == ':';
        size_t name_len = takes_value ? end - 1 : end;
        if (name_len == len && strncmp(at, name, len) == 0) {
            *found = (struct known_option){ at, len, takes_value };
            return true;
        }
        at += end;
    }
    return false;
}

/* The first of several is the one that counts, so that there is always room. */
static void add_option(struct command_args *args, const struct known_option *o, const char *value)
{
    for (size_t i = 0; i < args->option_count; i++) {
        if (args->option[i].name == o->name) {
            return;
        }
    }
    args->option[args->option_count].name = o->name;
    args->option[args->option_count].name_len = o->len;
    args->option[args->option_count].value = value;
    args->option_count++;
}

/* -sw, -v5, -sv5: single letters, of which the last may have its value behind it. */
static bool add_letters(struct command_args *args, const char *known, const char *letters)
{
    struct known_option o;
    for (const char *at = letters; *at; at++) {
        if (!find_known(known, at, 1, &o) || (o.takes_value && !at[1])) {
            return false;
        }
        if (o.takes_value) {
            add_option(args, &o, at + 1);
            return true;
        }
        add_option(args, &o, NULL);
    }
    return true;
}

static bool is_number(const char *word)
{
    char *end;
    strtod(word, &end);
    return end != word && !*end;
}

/* Does the word that follows an option belong to it? Another option does not, a negative number does. */
static bool can_be_value(const char *word, const char *known)
{
    struct known_option o;
    return word && (word[0] != '-' || is_number(word) ||
                    !find_known(known, word + 1, strlen(word + 1), &o));
}

/* Reads words[0], which begins with a dash, and its value. Returns how many words that were, or 0
 * with *error. */
static size_t read_option(struct command_args *args, char *const *words, const char *known,
                          char **error)
{
    const char *name = words[0] + 1;
    size_t len = strcspn(name, "=");
    struct known_option o;
    if (!find_known(known, name, len, &o) || (name[len] == '=' && !o.takes_value)) {
        if (add_letters(args, known, name)) {
            return 1;
        }
        char *shown = redact_unknown(words[0], false);
        *error = xasprintf("Unrecognized option: %s", shown);
        free(shown);
        return 0;
    }
    if (!o.takes_value || name[len] == '=') {
        add_option(args, &o, o.takes_value ? name + len + 1 : NULL);
        return 1;
    }
    if (!can_be_value(words[1], known)) {
        *error = xasprintf("Missing argument for option: %s", name);
        return 0;
    }
    add_option(args, &o, words[1]);
    return 2;
}

char *command_args_parse(char *const *words, size_t count, const char *known,
                         struct command_args *args)
{
    *args = (struct command_args){ .operand = xcalloc(count + 1, sizeof(char *)) };
    bool only_operands = false;
    for (size_t i = 0; i < count;) {
        if (!only_operands && strcmp(words[i], "--") == 0) {
            only_operands = true;
            i++;
        } else if (only_operands || words[i][0] != '-' || !words[i][1]) {
            args->operand[args->operand_count++] = words[i++];
        } else {
            char *error = NULL;
            size_t used = read_option(args, words + i, known, &error);
            if (used == 0) {
                command_args_free(args);
                return error;
            }
            i += used;
        }
    }
    return NULL;
}

void command_args_free(struct command_args *args)
{
    free(args->operand);
    *args = (struct command_args){ .operand = NULL };
}

static const char *find_given(const struct command_args *args, const char *name, bool *is_given)
{
    size_t len = strlen(name);
    for (size_t i = 0; i < args->option_count; i++) {
        if (args->option[i].name_len == len && strncmp(args->option[i].name, name, len) == 0) {
            *is_given = true;
            return args->option[i].value;
        }
    }
    *is_given = false;
    return NULL;
}

bool command_args_has(const struct command_args *args, const char *name)
{
    bool is_given;
    find_given(args, name, &is_given);
    return is_given;
}

const char *command_args_value(const struct command_args *args, const char *name)
{
    bool is_given;
    return find_given(args, name, &is_given);
}
