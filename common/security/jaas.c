/* SPDX-License-Identifier: Apache-2.0 */
#include "common/security/jaas.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "common/xalloc.h"

/* TOKEN_MARK is a single character, such as '{' or ';', that begins no other kind of token. */
enum token { TOKEN_END, TOKEN_WORD, TOKEN_QUOTED, TOKEN_MARK, TOKEN_UNCLOSED };

struct parser {
    char *at;
    char *end;
    int line; /* the line number of the position `at` */
    /* The next four fields describe the current token. */
    enum token token;
    int token_line;
    char *start;
    size_t len;
    const char *file;
    char **error;
};

/* The position and length of a token in the text. The token is not NUL-terminated yet. */
struct piece {
    char *start;
    size_t len;
};

/* ---- tokens ---------------------------------------------------------------------------------- */

static bool begins_word(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '$' || c == '_' || c == '*' ||
           (unsigned char)c >= 0x80;
}

static bool continues_word(char c)
{
    return begins_word(c) || (c >= '0' && c <= '9') || c == '.' || c == '-';
}

/* Skips a comment. As in Java, any slash begins a comment, which runs to the end of the line unless
 * an asterisk follows the slash. */
static void skip_comment(struct parser *p)
{
    if (p->end - p->at < 2 || p->at[1] != '*') {
        while (p->at < p->end && *p->at != '\n') {
            p->at++;
        }
        return;
    }
    p->at += 2;
    while (p->at < p->end && !(p->at[0] == '*' && p->at + 1 < p->end && p->at[1] == '/')) {
        p->line += *p->at == '\n';
        p->at++;
    }
    p->at = p->end - p->at > 2 ? p->at + 2 : p->end;
}

static void skip_blanks(struct parser *p)
{
    while (p->at < p->end) {
        if (*p->at == '/') {
            skip_comment(p);
        } else if ((unsigned char)*p->at <= ' ') {
            p->line += *p->at == '\n';
            p->at++;
        } else {
            return;
        }
    }
}

/* Consumes an octal escape of up to three digits, and returns the byte that it stands for. */
static char take_octal(struct parser *p)
{
    int value = 0;
    int digits = *p->at <= '3' ? 3 : 2;
    while (digits-- > 0 && p->at < p->end && *p->at >= '0' && *p->at <= '7') {
        value = value * 8 + (*p->at++ - '0');
    }
    return (char)value;
}

/* Consumes the escape sequence after a backslash, and returns the character that it stands for. */
static char take_escaped(struct parser *p)
{
    static const char letters[] = "abfnrtv";
    static const char meant[] = "\a\b\f\n\r\t\v";
    if (*p->at >= '0' && *p->at <= '7') {
        return take_octal(p);
    }
    char c = *p->at++;
    const char *letter = c ? strchr(letters, c) : NULL;
    if (letter) {
        c = meant[letter - letters];
    }
    return c;
}

/* Reads a quoted string as the current token. Its escapes are decoded in place, which is safe
 * because decoding only shortens the text. */
static void take_quoted(struct parser *p)
{
    char *out = ++p->at;
    p->start = out;
    while (p->at < p->end && *p->at != '"' && *p->at != '\n' && *p->at != '\r') {
        char c = *p->at++;
        if (c == '\\' && p->at < p->end && *p->at != '\n' && *p->at != '\r') {
            c = take_escaped(p);
        }
        *out++ = c;
    }
    p->len = (size_t)(out - p->start);
    p->token = p->at < p->end && *p->at == '"' ? TOKEN_QUOTED : TOKEN_UNCLOSED;
    p->at += p->token == TOKEN_QUOTED;
}

static void next_token(struct parser *p)
{
    skip_blanks(p);
    p->token_line = p->line;
    p->start = p->at;
    p->len = 1;
    if (p->at == p->end) {
        p->token = TOKEN_END;
    } else if (*p->at == '"') {
        take_quoted(p);
    } else if (begins_word(*p->at)) {
        while (p->at < p->end && continues_word(*p->at)) {
            p->at++;
        }
        p->token = TOKEN_WORD;
        p->len = (size_t)(p->at - p->start);
    } else {
        p->token = TOKEN_MARK;
        p->at++;
    }
}

/* ---- grammar --------------------------------------------------------------------------------- */

/* Sets the error message to say what was expected, and returns false. The message does not quote
 * the token that was found instead, because that token may be a password. */
static bool fail(struct parser *p, const char *expected)
{
    bool is_unclosed = p->token == TOKEN_UNCLOSED;
    *p->error = xasprintf("%s:%d: %s%s", p->file, p->token_line, is_unclosed ? "" : "expected ",
                          is_unclosed ? "unterminated quotes in this line" : expected);
    return false;
}

static bool is_mark(const struct parser *p, char mark)
{
    return p->token == TOKEN_MARK && *p->start == mark;
}

/* Returns true if the current token begins with a typographic quote, as word processors and web
 * pages produce them. Java would treat such a quote as part of the word, and therefore as part of a
 * password. */
static bool begins_with_typographic_quote(const struct parser *p)
{
    return p->token == TOKEN_WORD && p->len >= 3 && memcmp(p->start, "\xe2\x80", 2) == 0 &&
           (unsigned char)p->start[2] >= 0x98 && (unsigned char)p->start[2] <= 0x9f;
}

static bool take_mark(struct parser *p, char mark, const char *expected)
{
    if (!is_mark(p, mark)) {
        return fail(p, expected);
    }
    next_token(p);
    return true;
}

static bool take_text(struct parser *p, struct piece *out, const char *expected)
{
    if (begins_with_typographic_quote(p)) {
        return fail(p, "\", not a typographic quote");
    }
    if (p->token != TOKEN_WORD && p->token != TOKEN_QUOTED) {
        return fail(p, expected);
    }
    *out = (struct piece){ p->start, p->len };
    next_token(p);
    return true;
}

static bool is_text(const struct piece *piece, const char *text)
{
    return piece->len == strlen(text) && memcmp(piece->start, text, piece->len) == 0;
}

static bool take_flag(struct parser *p)
{
    static const char expected[] = "required, requisite, sufficient or optional after the module";
    static const char *const flags[] = { "required", "requisite", "sufficient", "optional" };
    for (size_t i = 0; i < sizeof(flags) / sizeof(flags[0]); i++) {
        if (p->token == TOKEN_WORD && p->len == strlen(flags[i]) &&
            strncasecmp(p->start, flags[i], p->len) == 0) {
            next_token(p);
            return true;
        }
    }
    return fail(p, expected);
}

/* Replaces each ${/} in the value with a slash. Returns false if the value refers to any other Java
 * system property. */
static bool expand(struct piece *value)
{
    char *end = value->start + value->len;
    char *out = value->start;
    for (char *at = value->start; at < end; at++) {
        size_t left = (size_t)(end - at);
        bool is_property = left > 2 && at[0] == '$' && at[1] == '{' && memchr(at, '}', left);
        if (is_property && at[2] == '/' && left > 3 && at[3] == '}') {
            *out++ = '/';
            at += 3;
        } else if (is_property) {
            return false;
        } else {
            *out++ = *at;
        }
    }
    value->len = (size_t)(out - value->start);
    return true;
}

/* Collects the tokens of the requested section until the whole text has been parsed. */
struct found {
    struct piece module;
    struct piece *texts; /* the names and values of the options, alternating */
    size_t count;        /* the number of options */
};

/* Parses one name=value option, and adds it to found. found is NULL in every section other than the
 * one that the caller requested. */
static bool take_option(struct parser *p, struct found *found)
{
    struct piece name;
    struct piece value;
    int line = p->token_line;
    if (!take_text(p, &name, "an option, or ; after the last one") ||
        !take_mark(p, '=',
                   "= after the name of an option; a name with other characters needs quotes") ||
        !take_text(p, &value, "the value of an option: a word, or any text in double quotes")) {
        return false;
    }
    if (!found) {
        return true;
    }
    if (!expand(&value)) {
        *p->error = xasprintf("%s:%d: %.*s: write the value itself in place of ${...}, which "
                              "refers to a Java system property",
                              p->file, line, (int)name.len, name.start);
        return false;
    }
    /* Double the array's capacity whenever the count reaches a power of two. */
    if ((found->count & (found->count - 1)) == 0) {
        size_t room = found->count ? 2 * found->count : 1;
        found->texts = xrealloc(found->texts, room * 2 * sizeof(*found->texts));
    }
    found->texts[2 * found->count] = name;
    found->texts[2 * found->count + 1] = value;
    found->count++;
    return true;
}

static bool take_module(struct parser *p, struct found *found)
{
    struct piece module;
    if (!take_text(p, &module, "the class of a login module, or } after the last one") ||
        !take_flag(p)) {
        return false;
    }
    if (found && !found->module.start) {
        found->module = module;
    }
    while (!is_mark(p, ';')) {
        if (!take_option(p, found)) {
            return false;
        }
    }
    next_token(p);
    return true;
}

static bool take_section(struct parser *p, const char *wanted, struct found *found, bool *is_found)
{
    struct piece name;
    int line = p->token_line;
    if (!take_text(p, &name, "the name of a section") ||
        !take_mark(p, '{', "{ after the name of a section")) {
        return false;
    }
    bool is_wanted = is_text(&name, wanted);
    if (is_wanted && *is_found) {
        *p->error = xasprintf("%s:%d: there is a section %s already", p->file, line, wanted);
        return false;
    }
    *is_found = *is_found || is_wanted;
    while (!is_mark(p, '}')) {
        if (!take_module(p, is_wanted ? found : NULL)) {
            return false;
        }
    }
    next_token(p);
    return take_mark(p, ';', "; after the } of a section");
}

/* NUL-terminates a token in place, and returns it. Overwriting the byte after the token is safe,
 * because the parser has already read that byte. */
static char *terminate(struct piece piece)
{
    piece.start[piece.len] = '\0';
    return piece.start;
}

static void finish_section(const struct found *found, struct jaas_section *out)
{
    *out = (struct jaas_section){ NULL, xcalloc(found->count + 1, sizeof(*out->options)),
                                  found->count };
    out->module = found->module.start ? terminate(found->module) : "";
    for (size_t i = 0; i < found->count; i++) {
        out->options[i].name = terminate(found->texts[2 * i]);
        out->options[i].value = terminate(found->texts[2 * i + 1]);
    }
}

/* NOLINTNEXTLINE(readability-non-const-parameter): the section's strings end in it */
int jaas_parse(char *text, size_t len, const char *file, const char *name, struct jaas_section *out,
               char **error)
{
    struct parser p = { .at = text, .end = text + len, .line = 1, .file = file, .error = error };
    struct found found = { 0 };
    bool is_found = false;
    bool ok = true;
    next_token(&p);
    while (ok && p.token != TOKEN_END) {
        ok = take_section(&p, name, &found, &is_found);
    }
    if (ok && is_found) {
        finish_section(&found, out);
    }
    free(found.texts);
    return ok ? is_found : -1;
}

void jaas_section_fini(struct jaas_section *s)
{
    free(s->options);
    *s = (struct jaas_section){ 0 };
}

const char *jaas_get(const struct jaas_section *s, const char *name)
{
    /* As in Java, the last occurrence of an option wins. */
    for (size_t i = s->option_count; i > 0; i--) {
        if (strcmp(s->options[i - 1].name, name) == 0) {
            return s->options[i - 1].value;
        }
    }
    return NULL;
}

/* Looks only for the login module's class name, because the Java package differs between vendors.
 * Any of the password modules is accepted, since ZooKeeper reads only the module's options. Sites
 * that run Kafka commonly name one of Kafka's modules. */
enum jaas_mechanism jaas_get_mechanism(const struct jaas_section *s)
{
    if (strstr(s->module, "Krb5LoginModule")) {
        return JAAS_KERBEROS;
    }
    bool has_passwords = strstr(s->module, "DigestLoginModule") ||
                         strstr(s->module, "PlainLoginModule") ||
                         strstr(s->module, "ScramLoginModule");
    return has_passwords ? JAAS_PASSWORD : JAAS_UNKNOWN_MODULE;
}
