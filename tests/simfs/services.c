/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/simfs/services.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>

#include "tests/simfs/calls.h"
#include "tests/simfs/ensemble.h"
#include "tests/simfs/fiber.h"
#include "tests/simfs/machine.h"
#include "tests/simfs/process_model.h"
#include "tests/simfs/timeline.h"

/* Longer than an outage, a session timeout and the longest pause between retries together. */
enum { RECOVERY_US = 10000000, LOOK_US = 100000 };

static const char dir_path[] = "/services";

void services_begin(void)
{
    ensemble_create(dir_path, NULL, -1, 0);
}

static bool write_number(int fd, int number)
{
    char text[16];
    int len = snprintf(text, sizeof(text), "%d", number);
    ssize_t written = call_write(fd, text, (size_t)len);
    timeline_note("service   %d: %zd", number, written);
    return written == len;
}

static void await_znode(const char *path, int acknowledged)
{
    for (int waited_us = 0; waited_us < RECOVERY_US; waited_us += LOOK_US) {
        const struct entry *e = ensemble_entry(path);
        if (e->is_there && (!e->data || strtol(e->data, NULL, 10) < acknowledged)) {
            timeline_fail("%s has older bytes than the acknowledged %d", path, acknowledged);
        }
        if (e->is_there || process_current()->is_killed) {
            return;
        }
        fiber_pause(LOOK_US);
    }
    timeline_fail("%s is held, and was not recreated", path);
}

void services_run(bool (*goes_on)(void))
{
    char file[ENSEMBLE_PATH_BYTES];
    char path[ENSEMBLE_PATH_BYTES];
    int index = process_current()->machine->index;
    snprintf(file, sizeof(file), "%s/.zk/service/host%d", dir_path, index);
    snprintf(path, sizeof(path), "%s/host%d", dir_path, index);
    int fd = call_open(file, O_WRONLY | O_CREAT | O_TRUNC);
    if (fd < 0) {
        return;
    }
    int acknowledged = write_number(fd, 1);
    for (int number = 2; acknowledged > 0 && goes_on(); number++) {
        fiber_pause(chance_below(1000000));
        if (chance_one_in(2) && write_number(fd, number)) {
            acknowledged = number;
        }
    }
    if (acknowledged > 0) {
        await_znode(path, acknowledged);
    }
    call_close(fd);
}

static void fail_left(void *arg, const char *name)
{
    (void)arg;
    timeline_fail("%s/%s exists, though its file is closed", dir_path, name);
}

void services_check(void)
{
    ensemble_each_child(dir_path, fail_left, NULL);
}
