/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/output_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/xalloc.h"

/* Creates a temporary file next to the target file. `old` is the stat of the target, or NULL if the
 * target does not exist. The temporary file gets the target's owner and mode, but if the owner
 * cannot be set, the mode is not copied either. */
static FILE *open_temporary(struct output_file *out, const struct stat *old)
{
    out->target = old ? realpath(out->name, NULL) : xstrdup(out->name);
    if (!out->target) {
        return NULL;
    }
    out->temporary = xasprintf("%s.XXXXXX", out->target);
    int fd = mkostemp(out->temporary, O_CLOEXEC);
    if (fd < 0) {
        return NULL;
    }
    if (old && fchown(fd, old->st_uid, old->st_gid) == 0) {
        fchmod(fd, old->st_mode & ACCESSPERMS);
    }
    FILE *file = fdopen(fd, "w");
    xalloc_check(file != NULL);
    return file;
}

static bool finish(struct output_file *out, int error)
{
    if (error != 0) {
        fprintf(stderr, "zkcli: cannot write %s: %s\n", out->name, strerror(error));
    }
    free(out->target);
    free(out->temporary);
    return error == 0;
}

bool output_file_open(struct output_file *out, const char *name)
{
    struct stat old;
    *out = (struct output_file){ .name = name };
    if (strcmp(name, "-") == 0) {
        out->file = stdout;
    } else if (stat(name, &old) != 0) {
        out->file = open_temporary(out, NULL);
    } else {
        out->file = S_ISREG(old.st_mode) ? open_temporary(out, &old) : fopen(name, "we");
    }
    if (!out->file) {
        finish(out, errno);
    }
    return out->file != NULL;
}

bool output_file_close(struct output_file *out, bool is_complete)
{
    if (out->file == stdout) {
        return true; /* cli_run_words reports write errors on standard output */
    }
    int error = 0;
    if (ferror(out->file) || fflush(out->file) != 0 ||
        (out->temporary && fsync(fileno(out->file)) != 0)) {
        error = errno != 0 ? errno : EIO;
    }
    if (fclose(out->file) != 0 && error == 0) {
        error = errno;
    }
    if (out->temporary && is_complete && error == 0 && rename(out->temporary, out->target) != 0) {
        error = errno;
    }
    if (out->temporary && (!is_complete || error != 0)) {
        unlink(out->temporary);
    }
    return finish(out, error);
}
