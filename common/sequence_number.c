/* SPDX-License-Identifier: Apache-2.0 */
#include "common/sequence_number.h"

#include <string.h>

#include "common/number.h"

bool sequence_number_parse(const char *text, int32_t *out)
{
    const char *digits = *text == '-' ? text + 1 : text;
    int64_t number;
    if (strlen(text) < SEQUENCE_NUMBER_LEN || strlen(digits) > SEQUENCE_NUMBER_LEN ||
        *digits < '0' || *digits > '9' || !number_parse(text, 10, INT32_MIN, INT32_MAX, &number)) {
        return false;
    }
    *out = (int32_t)number;
    return true;
}
