/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <fuse3/fuse_lowlevel.h>
#include <linux/fuse.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <time.h>
#include <unistd.h>

#include "fusefs/shell/closes.h"

/* A worker beside the test, which is one itself. */
static struct {
    struct closes closes;
    int requests[2]; /* a pipe */
    sem_t has_request;
    sem_t may_end;
    atomic_bool is_done; /* with its request */
    int polls_left;      /* until the worker may finish; 0: no countdown */
} world;

/* Replaces the pause between two polls of closes_wait. When the countdown ends, the worker finishes
 * its request within one pause, so closes_wait cannot run out of polls on a slow machine. */
int nanosleep(const struct timespec *duration, struct timespec *left)
{
    if (world.polls_left > 0 && --world.polls_left == 0) {
        sem_post(&world.may_end);
        while (!atomic_load(&world.is_done)) {
            sched_yield();
        }
    }
    return clock_nanosleep(CLOCK_MONOTONIC, 0, duration, left) == 0 ? 0 : -1;
}

static void *work(void *arg)
{
    (void)arg;
    struct fuse_in_header request = { 0 };
    const struct fuse_buf buf = { .mem = &request };
    ssize_t got;
    closes_enter(&world.closes, 1, &buf);
    do {
        closes_next();
        got = read(world.requests[0], &request, sizeof(request));
        if (got > 0) {
            sem_post(&world.has_request);
            while (sem_wait(&world.may_end) != 0) {
            }
            atomic_store(&world.is_done, true);
        }
    } while (got != 0);
    closes_leave(&world.closes);
    return NULL;
}

static void send_request(uint32_t opcode)
{
    const struct fuse_in_header request = { .len = sizeof(request), .opcode = opcode };
    atomic_store(&world.is_done, false);
    assert_int_equal(write(world.requests[1], &request, sizeof(request)), sizeof(request));
    sem_wait(&world.has_request);
}

static void test_only_closes_are_waited_for(void **state)
{
    (void)state;
    pthread_t worker;
    struct fuse_in_header own = { .len = sizeof(own), .opcode = FUSE_RELEASE };
    const struct fuse_buf buf = { .mem = &own };
    closes_init(&world.closes);
    sem_init(&world.has_request, 0, 0);
    sem_init(&world.may_end, 0, 0);
    assert_int_equal(pipe(world.requests), 0);
    closes_enter(&world.closes, 0, &buf);
    assert_int_equal(pthread_create(&worker, NULL, work, NULL), 0);

    for (int i = 0; i < 20; i++) {
        closes_wait(&world.closes); /* it has none, wherever it is */
    }
    send_request(FUSE_RELEASE);
    world.polls_left = 600;
    closes_wait(&world.closes);
    assert_true(atomic_load(&world.is_done));

    send_request(FUSE_READ);
    closes_wait(&world.closes);
    assert_false(atomic_load(&world.is_done));
    sem_post(&world.may_end);

    close(world.requests[1]);
    pthread_join(worker, NULL);
    closes_wait(&world.closes); /* nobody else is there */
    closes_leave(&world.closes);
    close(world.requests[0]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_closes_are_waited_for),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
