/* SPDX-License-Identifier: Apache-2.0 */
#include "common/proto/metadata.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum { MODE_MAX = 07777, MODE_DIGITS = 4 };
enum { MAJOR_MAX = 4095, MINOR_MAX = (1 << METADATA_MINOR_BITS) - 1, DEVICE_TEXT_SIZE = 24 };

static const struct {
    const char *field;
    const char *description;
} types[METADATA_TYPE_COUNT] = {
    [METADATA_PLAIN] = { "", "" },
    [METADATA_LINK] = { ";type=link", "symbolic link" },
    [METADATA_FIFO] = { ";type=fifo", "fifo, " },
    [METADATA_SOCKET] = { ";type=socket", "socket, " },
    [METADATA_CHAR] = { ";type=char", "character device" },
    [METADATA_BLOCK] = { ";type=block", "block device" },
};

bool metadata_is_entry(const char *scheme, const char *id)
{
    if (strcmp(scheme, METADATA_SCHEME) != 0 || strncmp(id, "zkfs", 4) != 0) {
        return false;
    }
    size_t digits = strspn(id + 4, "0123456789");
    return digits > 0 && id[4 + digits] == ';';
}

/* If the text at *at starts with word, advances *at past the word and returns true. */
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

/* Parses the optional type and device fields that follow the gid. Returns false if they are
 * malformed. */
static bool take_type(const char **at, struct metadata *m)
{
    for (int type = METADATA_LINK; type < METADATA_TYPE_COUNT && !m->type; type++) {
        if (take_word(at, types[type].field)) {
            m->type = (uint8_t)type;
        }
    }
    if (!metadata_is_device(m)) {
        return true;
    }
    uint32_t major = 0;
    uint32_t minor = 0;
    bool is_valid = take_word(at, ";rdev=") && take_number(at, 10, MAJOR_MAX, &major) &&
                    take_word(at, ".") && take_number(at, 10, MINOR_MAX, &minor);
    m->device = major << METADATA_MINOR_BITS | minor;
    return is_valid;
}

struct metadata metadata_parse(const char *id, int32_t perms)
{
    struct metadata m = { .state = METADATA_VALID };
    uint32_t mode = 0;
    bool is_valid = take_word(&id, "zkfs1;mode=");
    m.implies_search = strspn(id, "01234567") == MODE_DIGITS + 1;
    is_valid = is_valid && take_number(&id, 8, MODE_MAX, &mode) && take_word(&id, ";uid=") &&
               take_number(&id, 10, UINT32_MAX - 1, &m.uid) && take_word(&id, ";gid=") &&
               take_number(&id, 10, UINT32_MAX - 1, &m.gid) && take_type(&id, &m);
    m.mode = (uint16_t)mode;
    /* The id ends in ":-", but a server masks that as ":x" for clients without the admin
     * permission. */
    is_valid = is_valid && perms == 0 && (strcmp(id, ":-") == 0 || strcmp(id, ":x") == 0);
    return is_valid ? m : (struct metadata){ .state = METADATA_INVALID };
}

void metadata_format(const struct metadata *m, char out[METADATA_TEXT_SIZE])
{
    char device[DEVICE_TEXT_SIZE] = "";
    if (metadata_is_device(m)) {
        snprintf(device, sizeof(device), ";rdev=%" PRIu32 ".%" PRIu32, metadata_major(m),
                 metadata_minor(m));
    }
    snprintf(out, METADATA_TEXT_SIZE, "zkfs1;mode=%s%04o;uid=%" PRIu32 ";gid=%" PRIu32 "%s%s:-",
             m->implies_search ? "0" : "", (unsigned)(m->mode & MODE_MAX), m->uid, m->gid,
             types[m->type].field, device);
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
    char device[DEVICE_TEXT_SIZE] = "";
    if (metadata_is_device(m)) {
        snprintf(device, sizeof(device), " %" PRIu32 ":%" PRIu32 ", ", metadata_major(m),
                 metadata_minor(m));
    }
    const char *type = types[m->type].description;
    if (m->state != METADATA_VALID) {
        snprintf(out, METADATA_TEXT_SIZE, "malformed, or written by a later release");
    } else if (m->type == METADATA_LINK) {
        snprintf(out, METADATA_TEXT_SIZE, "%s, uid %" PRIu32 ", gid %" PRIu32, type, m->uid,
                 m->gid);
    } else {
        snprintf(out, METADATA_TEXT_SIZE, "%s%s%s (%04o), uid %" PRIu32 ", gid %" PRIu32, type,
                 device, bits, (unsigned)(m->mode & MODE_MAX), m->uid, m->gid);
    }
}

bool metadata_is_equal(const struct metadata *a, const struct metadata *b)
{
    return a->state == b->state && metadata_has_same_type(a, b) && a->mode == b->mode &&
           a->implies_search == b->implies_search && a->uid == b->uid && a->gid == b->gid;
}
