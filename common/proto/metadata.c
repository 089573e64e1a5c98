/* SPDX-License-Identifier: Apache-2.0 */
#include "common/proto/metadata.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum { MODE_MAX = 07777 };

bool metadata_is_entry(const char *scheme, const char *id)
{
    if (strcmp(scheme, METADATA_SCHEME) != 0 || strncmp(id, "zkfs", 4) != 0) {
        return false;
    }
    size_t digits = strspn(id + 4, "0123456789");
    return digits > 0 && id[4 + digits] == ';';
}

/* Advances *at past the word, if it is there. */
static bool take_word(const char **at, const char *word)
{
    bool is_there = strncmp(*at, word, strlen(word)) == 0;
    *at += is_there ? strlen(word) : 0;
    return is_there;
}

static bool take_number(const char **at, int base, uint32_t max, uint32_t *out)
{
    const char *first = *at;
    uint64_t number = 0;
    for (; **at >= '0' && **at < '0' + base && number <= max; ++*at) {
        number = number * (uint64_t)base + (uint64_t)(**at - '0');
    }
    *out = (uint32_t)number;
    return *at > first && number <= max;
}

struct metadata metadata_parse(const char *id, int32_t perms)
{
    struct metadata m = { .state = METADATA_VALID };
    uint32_t mode = 0;
    bool is_valid = take_word(&id, "zkfs1;mode=") && take_number(&id, 8, MODE_MAX, &mode) &&
                    take_word(&id, ";uid=") && take_number(&id, 10, UINT32_MAX - 1, &m.uid) &&
                    take_word(&id, ";gid=") && take_number(&id, 10, UINT32_MAX - 1, &m.gid);
    m.mode = (uint16_t)mode;
    m.is_link = take_word(&id, ";type=link");
    /* A server masks the part after the colon for readers without the admin permission. */
    is_valid = is_valid && perms == 0 && (strcmp(id, ":-") == 0 || strcmp(id, ":x") == 0);
    return is_valid ? m : (struct metadata){ .state = METADATA_INVALID };
}

void metadata_format(const struct metadata *m, char out[METADATA_TEXT_SIZE])
{
    snprintf(out, METADATA_TEXT_SIZE, "zkfs1;mode=%04o;uid=%" PRIu32 ";gid=%" PRIu32 "%s:-",
             (unsigned)(m->mode & MODE_MAX), m->uid, m->gid, m->is_link ? ";type=link" : "");
}

void metadata_describe(const struct metadata *m, char out[METADATA_TEXT_SIZE])
{
    char bits[] = "rwxrwxrwx";
    for (int i = 0; i < 9; i++) {
        bool is_set = m->mode & (0400 >> i);
        if (i % 3 == 2 && (m->mode & (04000 >> (i / 3)))) {
            bits[i] = (is_set ? "sst" : "SST")[i / 3];
        } else if (!is_set) {
            bits[i] = '-';
        }
    }
    if (m->state != METADATA_VALID) {
        snprintf(out, METADATA_TEXT_SIZE, "malformed, or written by a later release");
    } else if (m->is_link) {
        snprintf(out, METADATA_TEXT_SIZE, "symbolic link, uid %" PRIu32 ", gid %" PRIu32, m->uid,
                 m->gid);
    } else {
        snprintf(out, METADATA_TEXT_SIZE, "%s (%04o), uid %" PRIu32 ", gid %" PRIu32, bits,
                 (unsigned)(m->mode & MODE_MAX), m->uid, m->gid);
    }
}

bool metadata_is_equal(const struct metadata *a, const struct metadata *b)
{
    return a->state == b->state && a->is_link == b->is_link && a->mode == b->mode &&
           a->uid == b->uid && a->gid == b->gid;
}
