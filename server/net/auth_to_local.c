/* SPDX-License-Identifier: Apache-2.0 */
#include "server/net/auth_to_local.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "common/buf.h"
#include "common/xalloc.h"

/* NAME_BYTES limits the result of a substitution; a longer name is rejected. TRIES_MAX is PCRE2's
 * match limit, which takes a few milliseconds to reach. */
enum { NAME_BYTES = 4096, TRIES_MAX = 1000000 };

struct rule {
    bool is_default;   /* this is the rule DEFAULT, and the other fields are unused */
    int parts;         /* the rule applies to principals with this many components */
    char *format;      /* owned; the fields `match`, `from` and `to` are owned too */
    pcre2_code *match; /* the pattern that must match; NULL accepts any string */
    pcre2_code *from;  /* the pattern to replace; NULL if the rule has no substitution */
    char *to;          /* the replacement, in PCRE2's syntax */
    bool is_repeated;
    bool is_lower;
};

struct auth_to_local {
    struct rule *rules;
    size_t count;
};

/* ---- parsing --------------------------------------------------------------------------------- */

struct parser {
    const char *at;
    size_t number; /* the number of the current rule, for error messages */
    char **error;
};

/* Sets the parser's error message. Always returns false. */
static bool fail(struct parser *p, const char *what, const char *detail)
{
    *p->error = xasprintf("rule %zu: %s%s%s", p->number, what, *detail ? ": " : "", detail);
    return false;
}

static void skip_blanks(struct parser *p)
{
    p->at += strspn(p->at, " \t\n\v\f\r");
}

static bool take(struct parser *p, const char *text)
{
    size_t len = strlen(text);
    bool is_there = strncmp(p->at, text, len) == 0;
    p->at += is_there ? len : 0;
    return is_there;
}

/* Consumes the input up to and including the character `end`, and returns a copy of the text before
 * that character. Returns NULL if the character does not occur. */
static char *take_until(struct parser *p, char end)
{
    const char *found = strchr(p->at, end);
    char *text = found ? xstrndup(p->at, (size_t)(found - p->at)) : NULL;
    p->at = found ? found + 1 : p->at;
    return text;
}

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

/* Consumes a decimal number and returns it. To prevent overflow, further digits are ignored once
 * the value has reached 100. No valid number in a rule is that large. */
static int take_number(const char **at)
{
    int value = 0;
    for (; is_digit(**at); (*at)++) {
        value = value < 100 ? value * 10 + (**at - '0') : value;
    }
    return value;
}

static bool check_format(struct parser *p, const struct rule *r)
{
    const char *at = r->format;
    while ((at = strchr(at, '$')) != NULL) {
        at++;
        if (!is_digit(*at) || take_number(&at) > r->parts) {
            return fail(p, "each $ in the brackets needs the number of a part behind it",
                        r->format);
        }
    }
    return true;
}

static bool compile(struct parser *p, const char *pattern, pcre2_code **out)
{
    int code;
    size_t offset;
    *out = pcre2_compile((PCRE2_SPTR)pattern, PCRE2_ZERO_TERMINATED, 0, &code, &offset, NULL);
    if (*out) {
        return true;
    }
    char why[128];
    pcre2_get_error_message(code, (PCRE2_UCHAR *)why, sizeof(why));
    char *detail = xasprintf("%s: %s", pattern, why);
    fail(p, "not a regular expression", detail);
    free(detail);
    return false;
}

/* Consumes the number of a capture group and returns it. It always takes one digit, and takes more
 * digits as long as the number does not exceed group_max. */
static int take_group(const char **at, int group_max)
{
    int group = *(*at)++ - '0';
    while (is_digit(**at) && group * 10 + (**at - '0') <= group_max) {
        group = group * 10 + (*(*at)++ - '0');
    }
    return group;
}

/* Translates the next element of a replacement string to PCRE2's syntax, and appends it to out. An
 * element is a group reference such as $1, an escaped character such as \$, or a plain character.
 * Returns false if the element is incomplete or refers to a group that does not exist. */
static bool translate_next(const char **at, int group_max, struct buf *out)
{
    if (**at == '$') {
        (*at)++;
        int group = is_digit(**at) ? take_group(at, group_max) : -1;
        buf_printf(out, "${%d}", group);
        return group >= 0 && group <= group_max;
    }
    *at += **at == '\\';
    if (**at == '\0') {
        return false;
    }
    buf_append_str(out, **at == '$' ? "$" : "");
    buf_append(out, (*at)++, 1);
    return true;
}

static bool translate_replacement(struct parser *p, const char *text, struct rule *r)
{
    uint32_t group_max = 0;
    struct buf out = BUF_EMPTY;
    bool ok = true;
    pcre2_pattern_info(r->from, PCRE2_INFO_CAPTURECOUNT, &group_max);
    for (const char *at = text; *at && ok;) {
        ok = translate_next(&at, (int)group_max, &out);
    }
    r->to = buf_take_str(&out);
    return ok ||
           fail(p, "the replacement has a $ without the number of a group, or ends in \\", text);
}

/* Parses a substitution of the form s/FROM/TO/ with an optional g. The caller has already consumed
 * the "s". */
static bool take_substitution(struct parser *p, struct rule *r)
{
    char *from = take(p, "/") ? take_until(p, '/') : NULL;
    char *to = from ? take_until(p, '/') : NULL;
    bool ok = to || fail(p, "expected s/PATTERN/REPLACEMENT/", "");
    r->is_repeated = ok && take(p, "g");
    ok = ok && compile(p, from, &r->from) && translate_replacement(p, to, r);
    free(from);
    free(to);
    return ok;
}

static bool take_rule(struct parser *p, struct rule *r)
{
    if (take(p, "DEFAULT")) {
        r->is_default = true;
        return true;
    }
    if (!take(p, "RULE:[") || !is_digit(*p->at)) {
        return fail(p, "expected DEFAULT or RULE:[NUMBER:TEXT]", "");
    }
    r->parts = take_number(&p->at);
    r->format = take(p, ":") ? take_until(p, ']') : NULL;
    if (!r->format) {
        return fail(p, "expected DEFAULT or RULE:[NUMBER:TEXT]", "");
    }
    if (!check_format(p, r)) {
        return false;
    }
    if (take(p, "(")) {
        char *match = take_until(p, ')');
        bool ok = match ? compile(p, match, &r->match) : fail(p, "expected )", "");
        free(match);
        if (!ok) {
            return false;
        }
    }
    if (take(p, "s") && !take_substitution(p, r)) {
        return false;
    }
    take(p, "/");
    r->is_lower = take(p, "L");
    return true;
}

struct auth_to_local *auth_to_local_parse(const char *text, char **error)
{
    struct auth_to_local *l = xcalloc(1, sizeof(*l));
    struct parser p = { .at = text, .error = error };
    bool ok = true;
    skip_blanks(&p);
    while (ok && *p.at) {
        p.number++;
        l->rules = xrealloc(l->rules, (l->count + 1) * sizeof(*l->rules));
        l->rules[l->count] = (struct rule){ .is_default = false };
        ok = take_rule(&p, &l->rules[l->count++]);
        skip_blanks(&p);
    }
    if (!ok) {
        auth_to_local_free(l);
        return NULL;
    }
    return l;
}

void auth_to_local_free(struct auth_to_local *l)
{
    for (size_t i = 0; l && i < l->count; i++) {
        struct rule *r = &l->rules[i];
        free(r->format);
        free(r->to);
        pcre2_code_free(r->match);
        pcre2_code_free(r->from);
    }
    free(l ? l->rules : NULL);
    free(l);
}

/* ---- applying -------------------------------------------------------------------------------- */

/* Returns the rule's format string with $0, $1 and $2 replaced by the principal's realm and
 * components. The caller frees the result. */
static char *fill_in(const struct rule *r, const struct principal_parts *p)
{
    const char *const parts[] = { p->realm, p->primary, p->host };
    struct buf out = BUF_EMPTY;
    const char *at = r->format;
    for (size_t len = strcspn(at, "$"); at[len]; len = strcspn(at, "$")) {
        buf_append(&out, at, len);
        at += len + 1;
        buf_append_str(&out, parts[take_number(&at)]);
    }
    buf_append_str(&out, at);
    return buf_take_str(&out);
}

/* Returns a match context that limits backtracking, because a principal could be crafted to make a
 * regular expression very slow. */
static pcre2_match_context *new_limits(void)
{
    pcre2_match_context *limits = pcre2_match_context_create(NULL);
    if (limits) {
        pcre2_set_match_limit(limits, TRIES_MAX);
    }
    return limits;
}

/* Matches the pattern against the whole text. A negative result is a PCRE2 error code, which means
 * that the text does not match or that matching failed. */
static int match_all(const pcre2_code *code, const char *text)
{
    pcre2_match_context *limits = new_limits();
    pcre2_match_data *data = pcre2_match_data_create(1, NULL);
    int rc = PCRE2_ERROR_NOMEMORY;
    if (limits && data) {
        rc = pcre2_match(code, (PCRE2_SPTR)text, PCRE2_ZERO_TERMINATED, 0,
                         PCRE2_ANCHORED | PCRE2_ENDANCHORED, data, limits);
    }
    pcre2_match_data_free(data);
    pcre2_match_context_free(limits);
    return rc;
}

/* Applies the rule's substitution to text. Returns the result, which the caller frees, or NULL on
 * failure. */
static char *substitute(const struct rule *r, const char *text)
{
    char name[NAME_BYTES];
    size_t len = sizeof(name);
    uint32_t options = PCRE2_SUBSTITUTE_UNSET_EMPTY;
    options |= r->is_repeated ? PCRE2_SUBSTITUTE_GLOBAL : 0;
    pcre2_match_context *limits = new_limits();
    int rc = PCRE2_ERROR_NOMEMORY;
    if (limits) {
        rc = pcre2_substitute(r->from, (PCRE2_SPTR)text, PCRE2_ZERO_TERMINATED, 0, options, NULL,
                              limits, (PCRE2_SPTR)r->to, PCRE2_ZERO_TERMINATED, (PCRE2_UCHAR *)name,
                              &len);
    }
    pcre2_match_context_free(limits);
    return rc < 0 ? NULL : xstrndup(name, len);
}

static void make_lower(char *name)
{
    for (char *c = name; *c; c++) {
        *c = (char)(*c >= 'A' && *c <= 'Z' ? *c + ('a' - 'A') : *c);
    }
}

/* Applies one rule to the principal, and returns false if the rule does not match. Otherwise *name
 * is the short name, or NULL if the rule could not be evaluated. */
static bool apply_rule(const struct rule *r, const struct principal_parts *p,
                       const char *default_realm, char **name)
{
    if (r->is_default) {
        bool is_ours = strcmp(p->realm, default_realm) == 0;
        *name = is_ours ? xstrdup(p->primary) : NULL;
        return is_ours;
    }
    if (r->parts != (p->host ? 2 : 1)) {
        return false;
    }
    char *text = fill_in(r, p);
    int rc = r->match ? match_all(r->match, text) : 0;
    if (rc >= 0) {
        *name = r->from ? substitute(r, text) : xstrdup(text);
    }
    free(text);
    if (*name && r->is_lower) {
        make_lower(*name);
    }
    return rc != PCRE2_ERROR_NOMATCH;
}

char *auth_to_local_apply(const struct auth_to_local *l, const struct principal_parts *p,
                          const char *default_realm)
{
    char *name = NULL;
    for (size_t i = 0; i < l->count; i++) {
        if (apply_rule(&l->rules[i], p, default_realm, &name)) {
            break;
        }
    }
    if (name && (!*name || strpbrk(name, "/@"))) {
        free(name);
        name = NULL;
    }
    return name;
}
