/* SPDX-License-Identifier: Apache-2.0 */
#include "server/admin/shed.h"

#include <stdlib.h>

#include "common/xalloc.h"

struct shed *shed_parse(const struct buf *body)
{
    json_t *root = json_loadb((const char *)buf_head(body), buf_readable(body), 0, NULL);
    const json_t *percentage = json_object_get(root, "percentage");
    struct shed *s = NULL;
    if (json_is_integer(percentage) && json_integer_value(percentage) >= 0 &&
        json_integer_value(percentage) <= 100) {
        s = xcalloc(1, sizeof(*s));
        s->percentage = (int)json_integer_value(percentage);
    }
    json_decref(root);
    return s;
}

void shed_print(const struct shed *s, json_t *out)
{
    json_object_set_new(out, "connections_shed", json_integer(s->count));
    json_object_set_new(out, "percentage_requested", json_integer(s->percentage));
}

void shed_free(struct shed *s)
{
    if (s) {
        admin_credentials_fini(&s->asker);
        free(s);
    }
}
