/* SPDX-License-Identifier: Apache-2.0 */
/* Reads an export file as a stream of znode records (struct subtree). */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "cli/data_file.h"
#include "cli/export_parser.h"
#include "cli/subtree.h"
#include "common/line_read.h"
#include "common/xalloc.h"

struct file_subtree {
    struct subtree base;
    const char *name;
    FILE *file;
    char *line;
    size_t cap;
    struct export_parser parser;
};

static enum cli_status refuse(struct file_subtree *f, size_t line, const char *cause)
{
    progress_end(&f->base.job->progress);
    fprintf(stderr, "zkcli: %s:%zu: %s\n", f->name, line, cause);
    return CLI_MISUSED;
}

static enum cli_status read_record(struct subtree *s)
{
    struct file_subtree *f = (struct file_subtree *)s;
    struct export_parser *p = &f->parser;
    enum export_line result = EXPORT_LINE_OTHER;
    s->record = NULL;
    while (result == EXPORT_LINE_OTHER) {
        ssize_t len = line_read(&f->line, &f->cap, DATA_BYTES_MAX, f->file);
        if (len > 0 && !data_fits_memory((size_t)len, export_count_tokens(f->line, (size_t)len))) {
            len = -ENOMEM;
        }
        if (len < 0) {
            return refuse(f, p->line + 1, data_line_error((int)len));
        }
        if (len == 0) {
            return export_parser_finish(p) ? CLI_OK : refuse(f, p->line, p->error);
        }
        result = export_parser_feed(p, f->line, (size_t)len);
    }
    s->record = &p->record;
    return result == EXPORT_LINE_RECORD ? CLI_OK : refuse(f, p->line, p->error);
}

static void close_file(struct subtree *s)
{
    struct file_subtree *f = (struct file_subtree *)s;
    if (f->file != stdin) {
        fclose(f->file);
    }
    export_parser_fini(&f->parser);
    free(f->line);
    free(f);
}

struct subtree *subtree_open_file(struct subtree_job *job, const char *name, const char *root)
{
    bool is_stdin = strcmp(name, "-") == 0;
    FILE *file = is_stdin ? stdin : fopen(name, "re");
    if (!file) {
        fprintf(stderr, "zkcli: %s: %s\n", name, strerror(errno));
        return NULL;
    }
    struct file_subtree *f = xcalloc(1, sizeof(*f));
    f->base = (struct subtree){ job, root, .read = read_record, .close = close_file };
    f->name = is_stdin ? "standard input" : name;
    f->file = file;
    return &f->base;
}
