/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/simfs/updates.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "fusefs/runtime/runtime.h"
#include "tests/simfs/calls.h"
#include "tests/simfs/ensemble.h"
#include "tests/simfs/fiber.h"
#include "tests/simfs/machine.h"
#include "tests/simfs/process_model.h"
#include "tests/simfs/timeline.h"
#include "tests/simfs/zkc_model.h"

enum { UPDATES_MAX = 12, TEXT_BYTES = 8 };

static const char first_path[] = "/conf/first";
static const char second_path[] = "/conf/second";

enum outcome { OUTCOME_UNKNOWN, OUTCOME_APPLIED, OUTCOME_REFUSED };

struct update {
    char text[TEXT_BYTES + 1]; /* the contents that it gives both files */
    enum outcome outcome;
};

static struct update updates[UPDATES_MAX];
static int update_count;

void updates_begin(void)
{
    ensemble_create("/conf", NULL, -1, 0);
    ensemble_create(first_path, "original", TEXT_BYTES, 0);
    ensemble_create(second_path, "original", TEXT_BYTES, 0);
}

/* Returns how often the file was given this text, and stores the zxid of the last time. */
static int count_stores(const char *path, const char *text, int64_t *zxid)
{
    const struct entry *e = ensemble_entry(path);
    int count = 0;
    for (size_t i = 0; i < e->count; i++) {
        if (e->moments[i].data_hash == ensemble_hash(text, TEXT_BYTES)) {
            *zxid = e->moments[i].zxid;
            count++;
        }
    }
    return count;
}

/* A mount serves its cache during an outage, so the check needs an unbroken connection. */
static void check_shown(const struct update *u)
{
    const struct zkc *z = process_current()->machine->fs->zkc;
    uint64_t connection = zkc_model_connection(z);
    char text[TEXT_BYTES] = { 0 };
    int64_t stored_zxid = 0;
    int64_t shown_zxid = 0;
    int fd = call_open(second_path, O_RDONLY);
    if (fd < 0) {
        return;
    }
    ssize_t len = call_read(fd, text, sizeof(text));
    call_close(fd);
    count_stores(second_path, u->text, &stored_zxid);
    count_stores(second_path, text, &shown_zxid);
    bool is_connected = connection != 0 && zkc_model_connection(z) == connection;
    if (is_connected && len == TEXT_BYTES && shown_zxid < stored_zxid) {
        timeline_fail("%s was applied, and its mount still shows %.8s", u->text, text);
    }
}

void updates_apply(void)
{
    if (update_count == UPDATES_MAX) {
        return;
    }
    struct update *u = &updates[update_count++];
    char list[200];
    snprintf(u->text, sizeof(u->text), "list%04u", (unsigned)update_count % 10000);
    /* Without its create, nothing in the list itself would refuse a second attempt. */
    bool creates = chance_one_in(3);
    int len = snprintf(list, sizeof(list),
                       "zkfs-update 1\nset any 8 first\n%s\nset any 8 second\n%s\n%s%s%send %d\n",
                       u->text, u->text, creates ? "create 0644 0 " : "", creates ? u->text : "",
                       creates ? "\n\n" : "", 2 + creates);
    int fd = call_open("/conf/.zk/update", O_WRONLY);
    if (fd < 0) {
        return;
    }
    int rc = call_write(fd, list, (size_t)len) == len ? call_fsync(fd) : -EINTR;
    if (rc == 0) {
        check_shown(u);
    }
    if (rc != 0 || chance_one_in(2)) {
        rc = call_fsync(fd);
    }
    call_close(fd);
    timeline_note("updated   %s: %d", u->text, rc);
    if (rc == 0) {
        u->outcome = OUTCOME_APPLIED;
    } else if (rc != -EIO && rc != -EINTR && rc != -ENOTCONN && rc != -ECONNABORTED) {
        u->outcome = OUTCOME_REFUSED;
    }
}

void updates_check(void)
{
    for (const struct update *u = updates; u < updates + update_count; u++) {
        int64_t zxid = 0;
        int count = count_stores(first_path, u->text, &zxid);
        if (count > 1 || count != count_stores(second_path, u->text, &zxid)) {
            timeline_fail("%s was applied %d times, or only in part", u->text, count);
        }
        if (u->outcome != OUTCOME_UNKNOWN && count != (u->outcome == OUTCOME_APPLIED)) {
            timeline_fail("%s was applied %d times, against the result of fsync", u->text, count);
        }
    }
}
