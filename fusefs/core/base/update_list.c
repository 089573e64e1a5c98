/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/base/update_list.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "client/base/acl_text.h"
#include "common/buf.h"
#include "common/byte_order_mark.h"
#include "common/number.h"
#include "common/proto/acl_reader.h"
#include "common/try_alloc.h"
#include "fusefs/core/base/name.h"

/* A range of the text that is being parsed. `at` advances as words and lines are consumed. */
struct span {
    const char *at;
    const char *end;
};

struct parser {
    struct span rest; /* the text after the current line */
    struct span line; /* the unread part of the current line, without its newline */
    int line_number;
    struct update_fault fault; /* the first error that was found; later errors are ignored */
    struct update_list *list;
    size_t capacity;         /* the allocated number of elements in list->items */
    struct update_item next; /* the item that is being parsed, including its `owner` line */
    struct buf acl; /* the ACL entries from the `acl` lines of the item that is being parsed */
};

static size_t span_len(struct span s)
{
    return (size_t)(s.end - s.at);
}

static bool span_is(struct span s, const char *word)
{
    return span_len(s) == strlen(word) && memcmp(s.at, word, span_len(s)) == 0;
}

static void fail_with(struct parser *p, int err, const char *reason)
{
    if (!p->fault.err) {
        p->fault = (struct update_fault){ err, p->line_number, reason };
    }
}

static void fail(struct parser *p, const char *reason)
{
    fail_with(p, EINVAL, reason);
}

static void fail_without_memory(struct parser *p)
{
    fail_with(p, ENOMEM, "the daemon has no memory for the list");
}

/* ---- lines and fields ------------------------------------------------------------------------ */

static bool take_line(struct parser *p)
{
    const char *newline = memchr(p->rest.at, '\n', span_len(p->rest));
    p->line_number++;
    if (!newline) {
        fail(p, "the list is incomplete; its last line must be `end COUNT`, with a newline");
        return false;
    }
    p->line = (struct span){ p->rest.at, newline };
    p->rest.at = newline + 1;
    return true;
}

/* Consumes and returns the next word of the current line, and skips the space after the word. */
static struct span take_word(struct parser *p)
{
    const char *space = memchr(p->line.at, ' ', span_len(p->line));
    const struct span word = { p->line.at, space ? space : p->line.end };
    p->line.at = space ? space + 1 : p->line.end;
    return word;
}

/* Parses the text as a number in the given base. Returns -1 if the text is empty, if it contains an
 * invalid digit, or if the number exceeds max. */
static int64_t parse_number(struct span s, int base, int64_t max)
{
    int64_t value;
    return number_parse_digits(s.at, span_len(s), base, max, &value) ? value : -1;
}

/* Parses the word as a number and returns the number. If the word is not a valid number, records a
 * parse error with the text `reason`, and returns 0. */
static int64_t number_of(struct parser *p, struct span word, int base, int64_t max,
                         const char *reason)
{
    int64_t value = parse_number(word, base, max);
    if (value < 0) {
        fail(p, reason);
        return 0;
    }
    return value;
}

static int64_t take_mzxid(struct parser *p)
{
    struct span word = take_word(p);
    if (span_is(word, "any")) {
        return UPDATE_ANY_MZXID;
    }
    bool has_prefix = span_len(word) >= 2 && memcmp(word.at, "0x", 2) == 0;
    word.at = has_prefix ? word.at + 2 : word.end;
    return number_of(p, word, 16, INT64_MAX, "expected `any`, or an mzxid such as 0x2a");
}

/* Checks that the path is a valid relative path below the directory that is being updated. Returns
 * NULL if it is valid, and otherwise an error message. */
static const char *find_path_fault(char *path)
{
    const char *reason = NULL;
    for (char *name = path; name && !reason;) {
        char *slash = strchr(name, '/');
        if (slash) {
            *slash = '\0';
        }
        if (!*name || strcmp(name, ".") == 0 || strcmp(name, "..") == 0) {
            reason = "expected a path below the directory, without empty names, `.` or `..`";
        } else if (name_check(name) != 0) {
            reason = "ZooKeeper does not allow a character of the path";
        }
        if (slash) {
            *slash = '/';
        }
        name = slash ? slash + 1 : NULL;
    }
    return reason;
}

/* Parses the rest of the current line as a path, and stores it in p->next.path. */
static void take_path(struct parser *p)
{
    bool is_dir_itself = p->next.verb == UPDATE_CHECK && span_is(p->line, ".");
    size_t len = is_dir_itself ? 0 : span_len(p->line);
    p->next.path = try_strndup(p->line.at, len);
    if (!p->next.path) {
        fail_without_memory(p);
    } else if (strlen(p->next.path) != len) {
        fail(p, "the path contains a NUL byte");
    } else if (!is_dir_itself) {
        const char *reason = find_path_fault(p->next.path);
        if (reason) {
            fail(p, reason);
        }
    }
}

/* Consumes a file's contents and the newline after them. Newlines within the contents advance the
 * line number too, so that the line numbers in the log match those that an editor shows. */
static void take_contents(struct parser *p)
{
    size_t len = p->next.len;
    if (len >= span_len(p->rest) || p->rest.at[len] != '\n') {
        fail(p, "the contents do not have the stated length, or no newline follows them");
        return;
    }
    p->next.bytes = p->rest.at;
    for (size_t i = 0; i <= len; i++) {
        p->line_number += *p->rest.at++ == '\n';
    }
}

/* ---- the kinds of lines ---------------------------------------------------------------------- */

static void parse_acl(struct parser *p)
{
    int line = 0;
    const char *reason = acl_find_fault(p->line.at, span_len(p->line), &line);
    if (reason) {
        fail(p, reason);
    } else if (!buf_try_reserve(&p->acl, span_len(p->line) + 1)) {
        fail_without_memory(p);
    } else {
        buf_append(&p->acl, p->line.at, span_len(p->line) + 1);
    }
}

static void parse_owner(struct parser *p)
{
    static const char reason[] = "expected `owner UID GID`, with two decimal numbers";
    if (p->next.has_owner) {
        fail(p, "the new entry has two `owner` lines");
    }
    p->next.has_owner = true;
    p->next.uid = (uint32_t)number_of(p, take_word(p), 10, UINT32_MAX - 1, reason);
    p->next.gid = (uint32_t)number_of(p, p->line, 10, UINT32_MAX - 1, reason);
}

static void refuse_attributes(struct parser *p)
{
    if (p->next.has_owner || p->acl.len > 0) {
        fail(p, "only `create` or `mkdir` may follow an `acl` or `owner` line");
    }
}

/* Moves the item that has just been parsed, p->next, to the end of p->list. */
static void add_item(struct parser *p)
{
    struct update_list *list = p->list;
    if (list->count == p->capacity) {
        size_t capacity = 2 * p->capacity + 16;
        struct update_item *items = try_realloc(list->items, capacity * sizeof(*items));
        if (!items) {
            fail_without_memory(p);
            return;
        }
        list->items = items;
        p->capacity = capacity;
    }
    if (p->acl.len > 0) {
        int err = acl_parse((const char *)buf_head(&p->acl), buf_readable(&p->acl), &p->next.acl);
        if (err) {
            fail_with(p, -err, "the ACL cannot be used");
            return;
        }
        buf_fini(&p->acl);
    }
    list->items[list->count++] = p->next;
    p->next = (struct update_item){ .path = NULL };
}

static void parse_item(struct parser *p, enum update_verb verb)
{
    bool has_contents = verb == UPDATE_SET || verb == UPDATE_CREATE;
    p->next.verb = verb;
    p->next.line = p->line_number;
    if (verb == UPDATE_CREATE || verb == UPDATE_MKDIR) {
        p->next.mzxid = UPDATE_ANY_MZXID;
        p->next.mode = (unsigned)number_of(p, take_word(p), 8, 07777, "expected an octal mode");
    } else {
        refuse_attributes(p);
        p->next.mzxid = take_mzxid(p);
    }
    if (has_contents) {
        p->next.len = (size_t)number_of(p, take_word(p), 10, INT_MAX, "expected a decimal length");
    }
    take_path(p);
    if (has_contents) {
        take_contents(p);
    }
    if (!p->fault.err) {
        add_item(p);
    }
}

/* Parses the final line, `end COUNT`, and checks COUNT against the number of parsed items. This
 * detects a wrong length of a file's contents, which would make the parser read contents as items,
 * or items as contents. */
static void parse_end(struct parser *p)
{
    refuse_attributes(p);
    if (parse_number(p->line, 10, INT_MAX) != (int64_t)p->list->count) {
        fail(p, "expected `end COUNT`, with the number of checks and changes in the list");
    }
    if (span_len(p->rest) > 0) {
        p->line_number++;
        fail(p, "the list continues after its `end` line");
    }
}

static void parse_header(struct parser *p)
{
    size_t len = span_len(p->line);
    if (byte_order_mark_len(p->line.at, len) > 0 || (len > 0 && memchr(p->line.at, '\0', len))) {
        fail(p, "the list is UTF-16 or has a byte order mark; save it as UTF-8 without one");
    } else if (len > 0 && p->line.end[-1] == '\r') {
        fail(p, "the line ends in a carriage return (CRLF); end each line in a newline alone");
    } else if (!span_is(take_word(p), "zkfs-update") || parse_number(p->line, 10, INT_MAX) < 0) {
        fail(p, "the first line must be `zkfs-update 1`");
    } else if (!span_is(p->line, "1")) {
        fail_with(p, EPROTONOSUPPORT, "this daemon knows only version 1 of the format");
    }
}

/* Parses one line of the input. Returns false if it was the final `end` line, and true
 * otherwise. */
static bool parse_line(struct parser *p)
{
    static const char *const verbs[] = { [UPDATE_CHECK] = "check",
                                         [UPDATE_SET] = "set",
                                         [UPDATE_CREATE] = "create",
                                         [UPDATE_MKDIR] = "mkdir",
                                         [UPDATE_DELETE] = "delete" };
    const struct span word = take_word(p);
    for (size_t verb = 0; verb < sizeof(verbs) / sizeof(verbs[0]); verb++) {
        if (span_is(word, verbs[verb])) {
            parse_item(p, (enum update_verb)verb);
            return true;
        }
    }
    if (span_is(word, "end")) {
        parse_end(p);
        return false;
    }
    if (span_is(word, "acl")) {
        parse_acl(p);
    } else if (span_is(word, "owner")) {
        parse_owner(p);
    } else {
        fail(p, "expected check, set, create, mkdir, delete, acl, owner or end");
    }
    return true;
}

struct update_fault update_list_parse(const char *text, size_t len, struct update_list *out)
{
    struct parser p = { .rest = { text, text + len }, .list = out, .acl = BUF_EMPTY };
    *out = (struct update_list){ .items = NULL };
    if (take_line(&p)) {
        parse_header(&p);
    }
    for (bool has_more = true; has_more;) {
        has_more = !p.fault.err && take_line(&p) && parse_line(&p);
    }
    free(p.next.path);
    buf_fini(&p.acl);
    return p.fault;
}

void update_list_fini(struct update_list *list)
{
    for (size_t i = 0; i < list->count; i++) {
        free(list->items[i].path);
        acl_free(&list->items[i].acl);
    }
    free(list->items);
    *list = (struct update_list){ .items = NULL };
}
