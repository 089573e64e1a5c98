/* SPDX-License-Identifier: Apache-2.0 */
/* The mount in a simulated world: the daemon's own object files between a model of the kernel and one of the ensemble. Each
 * seed is one run, in a process of its own; the same seed takes the same steps. */
#include <getopt.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/log.h"
#include "fusefs/core/base/mutant.h"
#include "tests/lib/memory_limit.h"
#include "tests/simfs/ensemble.h"
#include "tests/simfs/exemptions.h"
#include "tests/simfs/fiber.h"
#include "tests/simfs/limits.h"
#include "tests/simfs/process_model.h"
#include "tests/simfs/programs.h"
#include "tests/simfs/timeline.h"

enum { RUN_US_MAX = 300000000 };

static bool is_over;
static bool shows_limit;

static void run(void *arg)
{
    (void)arg;
    if (shows_limit) {
        limits_run();
    } else {
        programs_run();
    }
    is_over = true;
}

/* Exits with 1 if something is wrong. */
static _Noreturn void live(uint64_t seed, bool is_verbose)
{
    memory_limit_set(SIMULATOR_MEMORY_MIB);
    log_set_level(is_verbose ? LOG_DEBUG : LOG_ERROR);
    timeline_begin(seed, is_verbose);
    ensemble_begin();
    fiber_start("whoever begins", process_new(NULL), run, NULL);
    timeline_run(&is_over, RUN_US_MAX);
    if (!is_over) {
        timeline_fail("somebody waits for ever");
    }
    timeline_note("the end");
    fflush(stdout);
    _exit(0);
}

static bool passes(uint64_t seed, bool is_verbose)
{
    int status = 1;
    fflush(stdout);
    pid_t pid = fork();
    if (pid == 0) {
        live(seed, is_verbose);
    }
    waitpid(pid, &status, 0);
    if (status != 0) {
        printf("FAILED: seed %" PRIu64 "; again: make sim-mount SEEDS=1 FIRST=%" PRIu64 " V=1%s\n",
               seed, seed, shows_limit ? " LIMITS=1" : "");
    }
    return status == 0;
}

#ifdef MOUNT_MUTANTS
enum mount_mutant mount_mutant;

static bool plant(const char *name)
{
    static const char *const names[MUTANT_COUNT] = {
        "",        "ASK",       "ATTR",    "BARRIER", "BORN",    "CHILD", "CLAIM",   "COUNTED",
        "CREATED", "DOUBT",     "EVENT",   "FAILED",  "FINISH",  "GONE",  "GRANTED", "HALF",
        "HOLDER",  "INTERRUPT", "LATE",    "LOCKED",  "LONGER",  "LOOK",  "LOST",    "MARK",
        "MOVED",   "NAMES",     "NEWS",    "OWN",     "PASS",    "PID",   "QUIET",   "RECEIPT",
        "RELEASE", "RENEW",     "RESEND",  "SESSION", "SIGNAL",  "SIZE",  "TREE",    "TRIMMED",
        "TURN",    "TWICE",     "UNWATCH", "UPDATE",  "VERSION", "WATCH",
    };
    for (int i = 1; i < MUTANT_COUNT; i++) {
        if (strcmp(name, names[i]) == 0) {
            mount_mutant = (enum mount_mutant)i;
        }
    }
    return mount_mutant != MUTANT_NONE;
}
#else
static bool plant(const char *name)
{
    fprintf(stderr, "simfs: this build has no bug %s: make sim-mutants\n", name);
    return false;
}
#endif

/* Until one seed has found the bug. */
static int hunt(const char *bug, uint64_t first, uint64_t count, bool is_verbose)
{
    for (uint64_t seed = first; seed < first + count; seed++) {
        if (!passes(seed, is_verbose)) {
            printf("bug %s: found after %" PRIu64 " seeds\n", bug, seed - first + 1);
            return 0;
        }
    }
    printf("bug %s: NOT found in %" PRIu64 " seeds\n", bug, count);
    return 1;
}

static int usage(void)
{
    fprintf(stderr, "usage: simfs [-v] [-l] [-j jobs] [-m bug] first count\n");
    return 2;
}

int main(int argc, char **argv)
{
    bool is_verbose = false;
    int jobs = 1;
    const char *bug = NULL;
    int option;
    while ((option = getopt(argc, argv, "vlj:m:")) != -1) {
        if (option == 'v') {
            is_verbose = true;
        } else if (option == 'l') {
            shows_limit = true;
        } else if (option == 'j' && atoi(optarg) > 0) {
            jobs = atoi(optarg);
        } else if (option == 'm' && plant(optarg)) {
            bug = optarg;
        } else {
            return usage();
        }
    }
    if (argc - optind != 2) {
        return usage();
    }
    uint64_t first = strtoull(argv[optind], NULL, 10);
    uint64_t count = strtoull(argv[optind + 1], NULL, 10);
    exemptions_begin();
    if (bug) {
        return hunt(bug, first, count, is_verbose);
    }
    int failed[2];
    if (pipe(failed) != 0) {
        return 1;
    }
    for (int job = 0; job < jobs; job++) {
        fflush(stdout);
        if (fork() == 0) {
            for (uint64_t seed = first + (uint64_t)job; seed < first + count;
                 seed += (uint64_t)jobs) {
                if (!passes(seed, is_verbose) && write(failed[1], "", 1) != 1) {
                    _exit(1);
                }
            }
            _exit(0);
        }
    }
    close(failed[1]);
    uint64_t failures = 0;
    char byte;
    while (read(failed[0], &byte, 1) == 1) {
        failures++;
    }
    while (wait(NULL) > 0) {
    }
    if (shows_limit && exemption_count(EXEMPT_NEW_TAIL) == 0 && failures == 0) {
        printf("FAILED: none of these seeds has a mount with page_cache\n");
        failures++;
    }
    exemptions_print();
    printf("mounts: %" PRIu64 " passed, %" PRIu64 " failed\n", count - failures, failures);
    return failures > 0;
}
