/* SPDX-License-Identifier: Apache-2.0 */
#include "common/value_check.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "common/invisible.h"

static bool is_quoted(const char *value)
{
    size_t len = strlen(value);
    return len > 1 && (value[0] == '"' || value[0] == '\'') && value[len - 1] == value[0];
}

static bool has_comment(const char *value)
{
    const char *hash = strchr(value, '#');
    return hash && hash > value && isblank((unsigned char)hash[-1]);
}

const char *value_warning(const char *value)
{
    const char *invisible = invisible_find(value);
    if (invisible) {
        return invisible;
    }
    if (is_quoted(value)) {
        return "the quotes are a part of the value";
    }
    return has_comment(value) ? "the comment is a part of the value; it needs a line of its own"
                              : NULL;
}

bool value_is_off(const char *value)
{
    return strcasecmp(value, "false") == 0 || strcasecmp(value, "no") == 0 ||
           strcasecmp(value, "off") == 0 || strcmp(value, "0") == 0;
}
