/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/line_history.h"

#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/line_read.h"
#include "common/xalloc.h"
#include "cli/data_file.h"

enum { LINES_KEPT = 1000, LINES_MAX = 2 * LINES_KEPT };

static char *file_name(void)
{
    const char *named = getenv("ZKCLI_HISTORY");
    const char *home = getenv("HOME");
    if (named) {
        return *named ? xstrdup(named) : NULL;
    }
    return home && *home ? xasprintf("%s/.zkcli_history", home) : NULL;
}

/* Leaves the newest lines in the file, once it has twice as many as are kept. */
static void shorten(struct line_history *h)
{
    char *name = xasprintf("%s.%d", h->file, (int)getpid());
    int fd = open(name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    FILE *file = fd >= 0 ? fdopen(fd, "w") : NULL;
    HistEvent event;
    for (int more = file ? history(h->lines, &event, H_LAST) : -1; more >= 0;
         more = history(h->lines, &event, H_PREV)) {
        fprintf(file, "%s\n", event.str);
    }
    if (file && (fclose(file) != 0 || rename(name, h->file) != 0)) {
        unlink(name);
    }
    free(name);
}

static void load(struct line_history *h)
{
    FILE *file = fopen(h->file, "re");
    if (!file) {
        return;
    }
    char *line = NULL;
    size_t size = 0;
    size_t count = 0;
    ssize_t len;
    HistEvent event;
    while ((len = line_read(&line, &size, DATA_BYTES_MAX, file)) > 0) {
        line[len - (line[len - 1] == '\n')] = '\0';
        history(h->lines, &event, H_ENTER, line);
        count++;
    }
    free(line);
    fclose(file);
    if (count > LINES_MAX) {
        shorten(h);
    }
}

void line_history_init(struct line_history *h)
{
    HistEvent event;
    h->lines = history_init();
    xalloc_check(h->lines != NULL);
    history(h->lines, &event, H_SETSIZE, LINES_KEPT);
    history(h->lines, &event, H_SETUNIQUE, 1);
    h->file = file_name();
    if (h->file) {
        load(h);
    }
}

void line_history_fini(struct line_history *h)
{
    history_end(h->lines);
    free(h->file);
}

static bool is_secret(const char *line)
{
    return strchr(" \t", line[0]) || strstr(line, "addauth");
}

void line_history_add(struct line_history *h, const char *line)
{
    HistEvent event;
    if (is_secret(line)) {
        return;
    }
    history(h->lines, &event, H_ENTER, line);
    int fd = h->file ? open(h->file, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600) : -1;
    if (fd >= 0) {
        dprintf(fd, "%s\n", line);
        close(fd);
    }
}
