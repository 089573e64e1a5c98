/* SPDX-License-Identifier: Apache-2.0 */
#include "client/auth_file.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/byte_order_mark.h"
#include "common/log.h"
#include "common/redact.h"
#include "common/text_file.h"
#include "common/value_check.h"
#include "common/xalloc.h"

enum { AUTH_FILE_BYTES_MAX = 64 * 1024 };

void auth_list_add(struct auth_list *l, const char *scheme, const char *credentials)
{
    l->entry = xrealloc(l->entry, (l->count + 1) * sizeof(*l->entry));
    l->entry[l->count++] = (struct auth){ xstrdup(scheme), xstrdup(credentials) };
}

void auth_list_copy(struct auth_list *to, const struct auth_list *from)
{
    *to = (struct auth_list){ .count = 0 };
    for (size_t i = 0; i < from->count; i++) {
        auth_list_add(to, from->entry[i].scheme, from->entry[i].credentials);
    }
}

void auth_list_fini(struct auth_list *l)
{
    for (size_t i = 0; i < l->count; i++) {
        free(l->entry[i].scheme);
        /* The only copy of a password that we own should not outlive its use. */
        explicit_bzero(l->entry[i].credentials, strlen(l->entry[i].credentials));
        free(l->entry[i].credentials);
    }
    free(l->entry);
    *l = (struct auth_list){ .count = 0 };
}

const char *auth_list_find(const struct auth_list *l, const char *scheme)
{
    for (size_t i = 0; i < l->count; i++) {
        if (strcmp(l->entry[i].scheme, scheme) == 0) {
            return l->entry[i].credentials;
        }
    }
    return NULL;
}

/* A name: what has quotes or blanks is a line of another form. */
static bool is_scheme(const char *text, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        if (!isalnum((unsigned char)text[i]) && !strchr("._-", text[i])) {
            return false;
        }
    }
    return len > 0;
}

/* Apache's server may have plugins with other schemes. */
static bool is_builtin_scheme(const char *scheme)
{
    return strcmp(scheme, "digest") == 0 || strcmp(scheme, "sasl") == 0 ||
           strcmp(scheme, "ip") == 0 || strcmp(scheme, "x509") == 0;
}

/* A password may contain anything, so these are warnings. NULL: none. */
static const char *credentials_warning(const char *scheme, const char *credentials)
{
    size_t len = strlen(credentials);
    const char *colon = strchr(credentials, ':');
    if (!is_builtin_scheme(scheme)) {
        return "the scheme is missing, or needs a plugin on the servers; expected "
               "digest:USER:PASSWORD or sasl:USER:PASSWORD";
    }
    if (len > 0 && isblank((unsigned char)credentials[len - 1])) {
        return "the blank at its end counts";
    }
    if (isblank((unsigned char)credentials[0]) ||
        (colon && (isblank((unsigned char)colon[-1]) || isblank((unsigned char)colon[1])))) {
        return "the space beside a colon is a part of the credentials";
    }
    if (!colon && strcmp(scheme, "digest") == 0) {
        return "there is no password; expected digest:USER:PASSWORD";
    }
    const char *warning = value_warning(credentials);
    return warning || !colon ? warning : value_warning(colon + 1);
}

/* Any other spelling of sasl would go to the server as an addauth, with the password in plain text. */
static bool has_wrong_case(const char *scheme)
{
    return (strcasecmp(scheme, "sasl") == 0 && strcmp(scheme, "sasl") != 0) ||
           (strcasecmp(scheme, "digest") == 0 && strcmp(scheme, "digest") != 0);
}

/* line: without its end. Returns NULL, or the cause as a constant string. */
static const char *auth_line_add(struct auth_list *l, const char *path, char *line, int number)
{
    line += byte_order_mark_len(line, strlen(line)); /* left by concatenating files */
    line += strspn(line, " \t");
    if (*line == '\0' || *line == '#') {
        return NULL;
    }
    char *colon = strchr(line, ':');
    if (colon == NULL || !is_scheme(line, (size_t)(colon - line))) {
        return "expected scheme:credentials, such as digest:USER:PASSWORD";
    }
    *colon = '\0';
    if (has_wrong_case(line)) {
        return "write the scheme in lower case";
    }
    if (strcmp(line, "sasl") == 0 && (colon[1] == ':' || !strchr(colon + 1, ':'))) {
        return "an identity of the scheme sasl is sasl:USER:PASSWORD";
    }
    const char *warning = credentials_warning(line, colon + 1);
    if (warning) {
        log_warn("auth", "%s: line %d: %s", path, number, warning);
    }
    auth_list_add(l, line, colon + 1);
    return NULL;
}

/* A carriage return ends a line too. */
static int auth_text_add(struct auth_list *l, const char *path, char *text, char **error)
{
    const char *fault = NULL;
    int number = 0;
    for (char *line = text; !fault && *line;) {
        char *end = line + strcspn(line, "\r\n");
        char *next = end + (strncmp(end, "\r\n", 2) == 0 ? 2 : *end != '\0');
        *end = '\0';
        fault = auth_line_add(l, path, line, ++number);
        line = next;
    }
    if (fault) {
        *error = xasprintf("%s: line %d: %s", path, number, fault);
    }
    return fault ? -EINVAL : 0;
}

/* Checked on the open descriptor, so that nothing can be swapped between the check and the
 * reading. */
static int auth_file_check(const char *path, int fd, char **error)
{
    struct stat st;
    if (fstat(fd, &st) != 0) {
        int err = -errno;
        *error = xasprintf("%s: %s", path, strerror(-err));
        return err;
    }
    if (!S_ISREG(st.st_mode)) {
        *error = xasprintf("%s: not a regular file", path);
        return -EINVAL;
    }
    if ((st.st_mode & (S_IRWXO | S_IWGRP)) != 0) {
        *error = xasprintf("%s: others may read it or change it; chmod 600 it first", path);
        return -EACCES;
    }
    return 0;
}

static int auth_lines_read(struct auth_list *l, const char *path, int fd, char **error)
{
    char *text = xmalloc(AUTH_FILE_BYTES_MAX + 1);
    ssize_t len = text_file_read_fd(fd, text, AUTH_FILE_BYTES_MAX + 1);
    int err = len < 0 ? (int)len : auth_text_add(l, path, text, error);
    if (len < 0) {
        *error = len == -EFBIG ? xasprintf("%s: over %d bytes", path, AUTH_FILE_BYTES_MAX)
                               : xasprintf("%s: cannot be read: %s", path, text_file_error(len));
    }
    if (err != 0) {
        auth_list_fini(l);
    } else if (l->count == 0) {
        log_warn("auth", "%s: has no identity; expected a line such as digest:USER:PASSWORD", path);
    }
    explicit_bzero(text, AUTH_FILE_BYTES_MAX + 1);
    free(text);
    return err;
}

bool auth_file_is_meant(const char *option)
{
    static const char *const names[] = { "auth", "digest", "sasl", "login", "pass", "password" };
    option += strspn(option, "-");
    size_t len = strcspn(option, "=:");
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (strlen(names[i]) == len && strncmp(option, names[i], len) == 0) {
            return true;
        }
    }
    return false;
}

/* The path may be the login itself, as in auth_file=digest:USER:PASSWORD. */
static char *describe_open_failure(const char *path, int err)
{
    char *shown = err == -EACCES ? xstrdup(path) : redact_secret_path(path);
    char *error = xasprintf("%s: %s%s", shown, strerror(-err),
                            strcmp(shown, path) != 0 ? "; " AUTH_FILE_ADVICE : "");
    free(shown);
    return error;
}

static int read_file(const char *path, bool is_checked, struct auth_list *out, char **error)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | (is_checked ? O_NONBLOCK : 0));
    if (fd < 0) {
        int err = -errno;
        *error = describe_open_failure(path, err);
        return err;
    }
    int err = is_checked ? auth_file_check(path, fd, error) : 0;
    if (err == 0) {
        err = auth_lines_read(out, path, fd, error);
    }
    close(fd);
    return err;
}

int auth_file_read(const char *path, struct auth_list *out, char **error)
{
    return read_file(path, true, out, error);
}

int auth_file_read_unchecked(const char *path, struct auth_list *out, char **error)
{
    return read_file(path, false, out, error);
}
