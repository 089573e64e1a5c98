/* SPDX-License-Identifier: Apache-2.0 */
#include "common/install_path.h"

#include <dlfcn.h>
#include <stdlib.h>
#include <string.h>

#include "common/xalloc.h"

/* Resolves the path `relative` against the directory that contains `file`. Returns the canonical
 * path, or NULL if it does not exist. */
static char *resolve_beside(const char *file, const char *relative)
{
    const char *slash = file != NULL ? strrchr(file, '/') : NULL;
    if (slash == NULL) {
        return NULL;
    }
    char *path = xasprintf("%.*s/%s", (int)(slash - file), file, relative);
    char *resolved = realpath(path, NULL);
    free(path);
    return resolved;
}

char *install_path_of_modules(const void *symbol)
{
    /* Look for the modules next to the library rather than next to the program, because the dynamic
     * loader already trusts the library's directory. */
    Dl_info library;
    if (dladdr(symbol, &library) == 0) {
        return NULL;
    }
    return resolve_beside(library.dli_fname, "zkfs-modules");
}

char *install_path_of_docs(const char *package)
{
    char *program = realpath("/proc/self/exe", NULL);
    char *relative = xasprintf("../share/doc/%s", package);
    char *path = resolve_beside(program, relative);
    free(relative);
    free(program);
    return path != NULL ? path : xstrdup("docs/ of the sources");
}
