/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_OPTIONS_OPTION_ROWS_H
#define FUSEFS_OPTIONS_OPTION_ROWS_H

/* Short forms for the rows of a table of options (option_table.h). The file with the table must
 * define AT(field) as the field's offset in the struct that the rows fill. */
#include "fusefs/options/option_table.h"

enum { TIME_MS_MAX = 24 * 3600 * 1000 };

/* clang-format off */
#define FLAG(templ, field, help) \
    { templ, OPTION_FLAG, AT(field), 1, 0, NULL, NULL, help, OPTION_NO_PATH }
#define UNFLAG(templ, field, help) \
    { templ, OPTION_FLAG, AT(field), 0, 0, NULL, NULL, help, OPTION_NO_PATH }
#define VALUE(templ, type, field, min, max, arg, help) \
    { templ, type, AT(field), min, max, NULL, arg, help, OPTION_NO_PATH }
#define CHOICE(templ, field, choices, help) \
    { templ, OPTION_CHOICE, AT(field), 0, 0, choices, choices, help, OPTION_NO_PATH }
#define PATH(templ, field, outside, arg, help) \
    { templ, OPTION_STRING, AT(field), 0, 0, NULL, arg, help, OPTION_PATH_OUTSIDE_##outside }
#define IGNORED(templ) { templ, OPTION_IGNORE, 0, 0, 0, NULL, NULL, NULL, OPTION_NO_PATH }
#define MOUNT(templ) { templ, OPTION_MOUNT, 0, 0, 0, NULL, NULL, NULL, OPTION_NO_PATH }
/* clang-format on */

#endif
