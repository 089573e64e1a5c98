/* SPDX-License-Identifier: Apache-2.0 */
#include "common/spelling.h"

#include <ctype.h>
#include <stdbool.h>
#include <string.h>

enum { NAME_BYTES_MAX = 63, SHORT_NAME_BYTES = 5 };

static bool is_same(char a, char b)
{
    return tolower((unsigned char)a) == tolower((unsigned char)b);
}

static int least(int a, int b)
{
    return a < b ? a : b;
}

/* Returns the edit distance between a and b: the number of letters that are wrong, missing, extra
 * or swapped with a neighbour. Case is ignored. */
static int count_mistakes(const char *a, int a_len, const char *b, int b_len)
{
    int rows[3][NAME_BYTES_MAX + 1]; /* the last three rows of the edit-distance matrix */
    for (int j = 0; j <= b_len; j++) {
        rows[0][j] = j;
    }
    for (int i = 1; i <= a_len; i++) {
        int *now = rows[i % 3];
        const int *last = rows[(i + 2) % 3];
        const int *before = rows[(i + 1) % 3];
        now[0] = i;
        for (int j = 1; j <= b_len; j++) {
            int replaced = last[j - 1] + !is_same(a[i - 1], b[j - 1]);
            now[j] = least(replaced, least(last[j], now[j - 1]) + 1);
            if (i > 1 && j > 1 && is_same(a[i - 1], b[j - 2]) && is_same(a[i - 2], b[j - 1])) {
                now[j] = least(now[j], before[j - 2] + 1);
            }
        }
    }
    return rows[a_len % 3][b_len];
}

void spelling_offer(struct spelling *s, const char *name)
{
    size_t typed_len = strcspn(s->typed, "=");
    size_t name_len = strcspn(name, "=");
    if (typed_len > NAME_BYTES_MAX || name_len > NAME_BYTES_MAX) {
        return;
    }
    /* Allow only one mistake in a short name, because with two mistakes about half of the name
     * would be a guess. */
    int allowed = typed_len > SHORT_NAME_BYTES ? 2 : 1;
    int mistakes = count_mistakes(s->typed, (int)typed_len, name, (int)name_len);
    if (mistakes <= allowed && (!s->best || mistakes < s->mistakes)) {
        s->best = name;
        s->mistakes = mistakes;
    }
}
