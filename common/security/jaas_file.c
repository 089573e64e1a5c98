/* SPDX-License-Identifier: Apache-2.0 */
#include "common/security/jaas_file.h"

#include <errno.h>
#include <stdlib.h>

#include "common/redact.h"
#include "common/security/secure_memory.h"
#include "common/text_file.h"
#include "common/xalloc.h"

/* This limit is generous: real JAAS files are a few hundred bytes long. */
enum { FILE_BYTES_MAX = 1024 * 1024 };

int jaas_file_read(const char *path, const char *section, struct jaas_file *out, char **error)
{
    /* Allocating the maximum size is cheap, because a page uses no memory until it is written. */
    struct jaas_file f = { .text = secure_memory_new(FILE_BYTES_MAX), .size = FILE_BYTES_MAX };
    ssize_t len = f.text ? text_file_read(path, f.text, f.size) : -errno;
    int status = -1;
    if (len < 0) {
        char *shown = redact_secret_path(path);
        *error = xasprintf("%s: %s", shown, text_file_error(len));
        free(shown);
    } else {
        status = jaas_parse(f.text, (size_t)len, path, section, &f.section, error);
    }
    if (status == 1) {
        *out = f;
    } else {
        jaas_file_fini(&f);
    }
    return status;
}

void jaas_file_fini(struct jaas_file *f)
{
    jaas_section_fini(&f->section);
    secure_memory_free(f->text, f->size);
    *f = (struct jaas_file){ 0 };
}
