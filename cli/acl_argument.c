/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/acl_argument.h"

#include <stdlib.h>
#include <string.h>

#include "common/proto/acl_reader.h"
#include "common/redact.h"
#include "common/xalloc.h"

/* In zkCli's words where it has any. */
static char *describe_fault(const struct acl_reader *r)
{
    if (r->fault == ACL_FAULT_EMPTY) {
        return xstrdup(acl_fault_text(r->fault));
    }
    if (r->fault == ACL_FAULT_PERMS && r->letter > ' ' && r->letter <= '~') {
        return xasprintf("Unknown perm type: %c", r->letter);
    }
    char *entry = xstrndup(r->entry, r->entry_len); /* it may be or contain a password */
    bool is_harmless = r->fault == ACL_FAULT_FORM && strncmp(entry, "world:", 6) == 0;
    char *shown = is_harmless ? xstrdup(entry) : redact_unknown(entry, false);
    char *fault = r->fault == ACL_FAULT_FORM
                      ? xasprintf("%s does not have the form scheme:id:perm", shown)
                      : xasprintf("%s: %s", shown, acl_fault_text(r->fault));
    free(shown);
    free(entry);
    return fault;
}

char *acl_argument_parse(const char *text, struct ACL_vector *acl)
{
    struct ACL_vector list = { 0, NULL };
    struct acl_reader r;
    int status;
    acl_reader_init(&r, text, strlen(text));
    while ((status = acl_reader_next_given(&r)) > 0) {
        list.data = xrealloc(list.data, ((size_t)list.count + 1) * sizeof(*list.data));
        list.data[list.count++] = (struct ACL){
            .perms = r.perms,
            .id = { xstrndup(r.entry, r.scheme_len), xstrndup(r.id, r.id_len) },
        };
    }
    if (status < 0) {
        deallocate_ACL_vector(&list);
        return describe_fault(&r);
    }
    *acl = list;
    return NULL;
}
