/* SPDX-License-Identifier: Apache-2.0 */
#include "common/findings.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "common/assert.h"
#include "common/spelling.h"
#include "common/words_escape.h"
#include "common/xalloc.h"

enum entry_kind { ENTRY_FINDING, ENTRY_IGNORED, ENTRY_SKIPPED };

struct entry {
    enum entry_kind kind;
    unsigned check;
    char *text;   /* the finding, or the reason why the check was skipped */
    char *remedy; /* NULL for ENTRY_SKIPPED */
};

/* ---- --ignore -------------------------------------------------------------------------------- */

/* The programs now prevent what these findings reported, but scripts may still name them. */
static const char *const retired_names[] = { "ignored-modes", "serves-alone", "loose-membership",
                                             "empty-start" };

static char *ignore_one(struct findings_checks *checks, const char *name)
{
    for (size_t i = 0; i < sizeof(retired_names) / sizeof(retired_names[0]); i++) {
        if (strcmp(name, retired_names[i]) == 0) {
            return NULL;
        }
    }
    struct spelling s = { .typed = name };
    for (unsigned i = 0; i < checks->count; i++) {
        if (strcmp(name, checks->names[i]) == 0) {
            checks->ignored |= UINT32_C(1) << i;
            return NULL;
        }
        spelling_offer(&s, checks->names[i]);
    }
    struct buf error = BUF_EMPTY;
    buf_printf(&error, "--ignore: there is no finding named '%s'; ", name);
    if (s.best) {
        buf_printf(&error, "did you mean %s?", s.best);
    } else {
        for (unsigned i = 0; i < checks->count; i++) {
            buf_printf(&error, "%s%s", i == 0 ? "the names are " : ", ", checks->names[i]);
        }
    }
    return buf_take_str(&error);
}

char *findings_ignore(struct findings_checks *checks, const char *list)
{
    zk_assert(checks->count <= 32);
    char *names = xstrdup(list);
    char *error = NULL;
    for (char *rest = names; rest && !error;) {
        error = ignore_one(checks, strsep(&rest, ","));
    }
    free(names);
    return error;
}

/* ---- collecting ------------------------------------------------------------------------------ */

static size_t count_entries(const struct findings *f)
{
    return f->entries.len / sizeof(struct entry);
}

static struct entry *entry_at(const struct findings *f, size_t index)
{
    return (struct entry *)f->entries.data + index;
}

static bool is_ignored(const struct findings *f, unsigned check)
{
    zk_assert(check < f->checks.count);
    return (f->checks.ignored >> check & 1) != 0;
}

/* Inserts the entry after all entries of the same or an earlier check. */
static void insert(struct findings *f, struct entry entry)
{
    size_t at = count_entries(f);
    buf_append(&f->entries, &entry, sizeof(entry));
    for (; at > 0 && entry_at(f, at - 1)->check > entry.check; at--) {
        *entry_at(f, at) = *entry_at(f, at - 1);
    }
    *entry_at(f, at) = entry;
}

void findings_init(struct findings *f, const struct findings_checks *checks, const char *path)
{
    zk_assert(checks->count <= 32);
    *f = (struct findings){ .checks = *checks, .path = xstrdup(path) };
}

void findings_fini(struct findings *f)
{
    for (size_t i = 0; i < count_entries(f); i++) {
        free(entry_at(f, i)->text);
        free(entry_at(f, i)->remedy);
    }
    buf_fini(&f->entries);
    free(f->path);
    free(f->error);
    free(f->cause);
    free(f->scope);
    free(f->release);
    free(f->sample);
    buf_fini(&f->warnings);
}

enum findings_level findings_level_for(bool has_strict_option, bool is_terminal)
{
    if (has_strict_option) {
        return FINDINGS_STRICT;
    }
    return is_terminal ? FINDINGS_HINT : FINDINGS_PLAIN;
}

void findings_set_level(struct findings *f, enum findings_level level)
{
    zk_assert(count_entries(f) == 0);
    zk_assert(f->withheld == 0);
    f->level = level;
}

/* Inserts a finding, which becomes the owner of the text. */
static void take_finding(struct findings *f, unsigned check, const char *remedy, char *text)
{
    enum entry_kind kind = is_ignored(f, check) ? ENTRY_IGNORED : ENTRY_FINDING;
    insert(f, (struct entry){ kind, check, text, xstrdup(remedy) });
}

void findings_add(struct findings *f, unsigned check, const char *remedy, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    take_finding(f, check, remedy, xvasprintf(format, ap));
    va_end(ap);
}

void findings_add_strict(struct findings *f, unsigned check, const char *remedy, const char *format,
                         ...)
{
    if (f->level == FINDINGS_STRICT) {
        va_list ap;
        va_start(ap, format);
        take_finding(f, check, remedy, xvasprintf(format, ap));
        va_end(ap);
    } else if (f->level == FINDINGS_HINT && !is_ignored(f, check)) {
        f->withheld++;
    }
}

void findings_skip(struct findings *f, unsigned check, const char *format, ...)
{
    if (is_ignored(f, check)) {
        return;
    }
    va_list ap;
    va_start(ap, format);
    insert(f, (struct entry){ ENTRY_SKIPPED, check, xvasprintf(format, ap), NULL });
    va_end(ap);
}

void findings_skip_strict(struct findings *f, unsigned check, const char *format, ...)
{
    if (f->level != FINDINGS_STRICT || is_ignored(f, check)) {
        return;
    }
    va_list ap;
    va_start(ap, format);
    insert(f, (struct entry){ ENTRY_SKIPPED, check, xvasprintf(format, ap), NULL });
    va_end(ap);
}

void findings_set_scope(struct findings *f, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    free(f->scope);
    f->scope = xvasprintf(format, ap);
    va_end(ap);
}

void findings_set_error(struct findings *f, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    free(f->error);
    f->error = xvasprintf(format, ap);
    va_end(ap);
}

void findings_set_release(struct findings *f, const char *release)
{
    free(f->release);
    f->release = xstrdup(release);
}

void findings_set_cause(struct findings *f, const char *cause)
{
    free(f->cause);
    f->cause = xstrdup(cause);
}

void findings_set_sample(struct findings *f, uint64_t znodes, uint64_t skipped_directories)
{
    free(f->sample);
    f->sample = xasprintf(",\"sampled_znodes\":%" PRIu64 ",\"skipped_directories\":%" PRIu64,
                          znodes, skipped_directories);
}

void findings_add_warning(struct findings *f, const char *text)
{
    buf_append_str(&f->warnings, f->warnings.len > 0 ? ",\"" : "\"");
    words_escape(&f->warnings, text, strlen(text), WORDS_JSON);
    buf_append_str(&f->warnings, "\"");
}

size_t findings_count(const struct findings *f)
{
    size_t count = 0;
    for (size_t i = 0; i < count_entries(f); i++) {
        count += entry_at(f, i)->kind == ENTRY_FINDING;
    }
    return count;
}

/* ---- text ------------------------------------------------------------------------------------ */

static void print_plain(struct buf *out, const char *before, const char *text)
{
    buf_append_str(out, before);
    words_escape(out, text, strlen(text), WORDS_TERMINAL);
}

/* Names each check that has an ignored finding, once. */
static void print_ignored(const struct findings *f, struct buf *out)
{
    const struct entry *last = NULL;
    for (size_t i = 0; i < count_entries(f); i++) {
        const struct entry *e = entry_at(f, i);
        if (e->kind == ENTRY_IGNORED && (!last || last->check != e->check)) {
            print_plain(out, last ? ", " : "; ignored: ", f->checks.names[e->check]);
            last = e;
        }
    }
}

static bool is_skipped_for(const struct entry *e, const char *reason)
{
    return e->kind == ENTRY_SKIPPED && strcmp(e->text, reason) == 0;
}

/* Names the skipped checks. Checks that were skipped for the same reason are named together. */
static void print_skipped(const struct findings *f, struct buf *out)
{
    const char *separator = "; not checked: ";
    for (size_t i = 0; i < count_entries(f); i++) {
        const char *reason = entry_at(f, i)->text;
        size_t first = 0;
        while (first < i && !is_skipped_for(entry_at(f, first), reason)) {
            first++;
        }
        if (entry_at(f, i)->kind != ENTRY_SKIPPED || first < i) {
            continue;
        }
        for (size_t j = i; j < count_entries(f); j++) {
            if (is_skipped_for(entry_at(f, j), reason)) {
                print_plain(out, j == i ? separator : " and ",
                            f->checks.names[entry_at(f, j)->check]);
            }
        }
        print_plain(out, " (", reason);
        buf_append_str(out, ")");
        separator = ", ";
    }
}

static void print_summary(const struct findings *f, struct buf *out)
{
    size_t count = findings_count(f);
    print_plain(out, "", f->path);
    if (count == 0) {
        buf_append_str(out, f->error ? ": no further finding" : ": no findings");
    } else {
        buf_printf(out, ": %zu finding%s", count, count == 1 ? "" : "s");
    }
    print_ignored(f, out);
    if (f->scope) {
        print_plain(out, "; ", f->scope);
    }
    print_skipped(f, out);
    if (f->withheld > 0) {
        buf_printf(out, "; --strict would report %zu more", f->withheld);
    }
    buf_append_str(out, "\n");
}

void findings_print_text(const struct findings *f, struct buf *out)
{
    if (f->error) {
        print_plain(out, "", f->path);
        print_plain(out, ": ", f->error);
        buf_append_str(out, "\n");
    }
    for (size_t i = 0; i < count_entries(f); i++) {
        const struct entry *e = entry_at(f, i);
        if (e->kind == ENTRY_FINDING) {
            print_plain(out, "", f->path);
            print_plain(out, ": ", f->checks.names[e->check]);
            print_plain(out, ": ", e->text);
            print_plain(out, "\n    remedy: ", e->remedy);
            buf_append_str(out, "\n");
        }
    }
    /* After an error, a summary is useful only if some checks have still been run. */
    if (!f->error || f->scope || count_entries(f) > 0 || f->withheld > 0) {
        print_summary(f, out);
    }
}

/* ---- JSON ------------------------------------------------------------------------------------ */

/* Appends a member of an object, unless its text is NULL. */
static void print_member(struct buf *out, char before, const char *key, const char *text)
{
    if (text) {
        buf_printf(out, "%c\"%s\":\"", before, key);
        words_escape(out, text, strlen(text), WORDS_JSON);
        buf_append_str(out, "\"");
    }
}

static void print_array(const struct findings *f, struct buf *out, const char *key,
                        enum entry_kind kind)
{
    const char *separator = "";
    buf_printf(out, ",\"%s\":[", key);
    for (size_t i = 0; i < count_entries(f); i++) {
        const struct entry *e = entry_at(f, i);
        if (e->kind == kind) {
            buf_append_str(out, separator);
            print_member(out, '{', "name", f->checks.names[e->check]);
            print_member(out, ',', kind == ENTRY_SKIPPED ? "reason" : "text", e->text);
            print_member(out, ',', "remedy", e->remedy);
            buf_append_str(out, "}");
            separator = ",";
        }
    }
    buf_append_str(out, "]");
}

void findings_print_json(const struct findings *f, struct buf *out)
{
    print_member(out, '{', "path", f->path);
    print_member(out, ',', "error", f->error);
    print_member(out, ',', "scope", f->scope);
    print_array(f, out, "findings", ENTRY_FINDING);
    print_array(f, out, "ignored", ENTRY_IGNORED);
    print_array(f, out, "not_checked", ENTRY_SKIPPED);
    buf_append_str(out, ",\"warnings\":[");
    if (f->warnings.len > 0) {
        buf_append(out, f->warnings.data, f->warnings.len);
    }
    buf_printf(out, "],\"strict\":%s", f->level == FINDINGS_STRICT ? "true" : "false");
    if (f->level == FINDINGS_HINT) {
        buf_printf(out, ",\"more_with_strict\":%zu", f->withheld);
    }
    print_member(out, ',', "release", f->release);
    print_member(out, ',', "cause", f->cause);
    buf_printf(out, "%s}", f->sample ? f->sample : "");
}
