/* SPDX-License-Identifier: Apache-2.0 */
#undef _FORTIFY_SOURCE /* it takes a jump to another stack for a mistake */
#include "tests/simfs/fiber.h"

#include <setjmp.h>
#include <stdlib.h>
#include <ucontext.h>
#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/common_interface_defs.h>
#endif

#include "common/xalloc.h"
#include "tests/simfs/timeline.h"

enum { STACK_BYTES = 256 << 10 };

struct fiber {
    jmp_buf at; /* where it waits; once it has begun */
    bool has_begun;
    const char *name;
    void *of; /* fiber_context */
    void (*fn)(void *arg);
    void *arg;
    char *stack;      /* owned */
    struct list link; /* in what it waits on */
    uint64_t waits;   /* counts, so that a timer knows which of them it was for */
    int locks;
    bool is_waiting;
    bool is_told;
    bool is_over;
    bool is_killed;
    bool is_in_system_call;
    const void *owner;   /* its first context */
    struct fiber *older; /* of all fibers */
    struct waiters joiners;
};

static void (*hook)(void *context);
static jmp_buf outside;
static struct fiber *running;
static struct fiber *newest;

struct fiber *fiber_current(void)
{
    return running;
}

const char *fiber_name(const struct fiber *f)
{
    return f->name;
}

void *fiber_context(void)
{
    return running->of;
}

void fiber_set_context(void *context)
{
    running->of = context;
}

void fiber_set_hook(void (*fn)(void *context))
{
    hook = fn;
}

void fiber_count_locks(int by)
{
    if (running) {
        running->locks += by;
    }
}

int fiber_locks(void)
{
    return running ? running->locks : 0;
}

/* ---- from one stack to another -------------------------------------------------------------------------------------------- */

#ifdef __SANITIZE_ADDRESS__
static const void *outside_stack;
static size_t outside_bytes;

/* Tells the address sanitizer which stack comes next: that of the fiber, or with NULL the one outside of all. */
static void leave_for(const struct fiber *f)
{
    __sanitizer_start_switch_fiber(NULL, f ? f->stack : outside_stack,
                                   f ? STACK_BYTES : outside_bytes);
}

/* Tells it that the jump is done. A fiber is always entered from the outside. */
static void arrive(bool is_in_fiber)
{
    __sanitizer_finish_switch_fiber(NULL, is_in_fiber ? &outside_stack : NULL,
                                    is_in_fiber ? &outside_bytes : NULL);
}
#else
#define leave_for(f)        ((void)0)
#define arrive(is_in_fiber) ((void)0)
#endif

static void begin(void);

/* Begins the fiber, on a stack of its own. Later it is jumped to, since setcontext(3) makes a system call each time. */
static void enter(struct fiber *f)
{
    static ucontext_t there; /* not on this stack, which is left without a return */
    f->has_begun = true;
    getcontext(&there);
    there.uc_stack.ss_sp = f->stack;
    there.uc_stack.ss_size = STACK_BYTES;
    makecontext(&there, begin, 0);
    setcontext(&there);
}

static void go_on(void *arg)
{
    const struct fiber *next = arg;
    if (next->is_killed && !next->is_in_system_call) {
        return;
    }
    running = arg;
    if (_setjmp(outside) == 0) {
        leave_for(running);
        if (running->has_begun) {
            _longjmp(running->at, 1);
        }
        enter(running);
    }
    arrive(false);
    struct fiber *f = running;
    running = NULL;
    if (f->is_over) {
        free(f->stack);
        f->stack = NULL;
    }
    if (hook) {
        hook(f->of);
    }
}

static void yield(void)
{
    if (running->locks > 0) {
        timeline_fail("%s waits while it holds a lock", running->name);
    }
    if (_setjmp(running->at) == 0) {
        leave_for(NULL);
        _longjmp(outside, 1);
    }
    arrive(true);
}

static void begin(void)
{
    struct fiber *f = running;
    arrive(true);
    f->fn(f->arg);
    f->is_over = true;
    fiber_wake_all(&f->joiners);
    leave_for(NULL);
    _longjmp(outside, 1);
}

struct fiber *fiber_start(const char *name, void *context, void (*fn)(void *arg), void *arg)
{
    struct fiber *f = xcalloc(1, sizeof(*f));
    f->name = name;
    f->owner = context;
    f->of = context;
    f->older = newest;
    newest = f;
    f->fn = fn;
    f->arg = arg;
    f->stack = xmalloc(STACK_BYTES);
    list_init(&f->link);
    waiters_init(&f->joiners);
    timeline_after(0, go_on, f);
    return f;
}

void fiber_pause(int64_t us)
{
    timeline_after(us, go_on, running);
    yield();
}

void fiber_kill_all(const void *context)
{
    for (struct fiber *f = newest; f; f = f->older) {
        f->is_killed = f->is_killed || f->owner == context;
        if (f->owner == context && !f->is_in_system_call) {
            list_remove(&f->link);
            f->is_waiting = false;
        }
    }
}

void fiber_begin_system_call(void)
{
    running->is_in_system_call = true;
}

void fiber_end_if_killed(void)
{
    running->is_in_system_call = false;
    if (running->is_killed) {
        yield();
    }
}

/* ---- waiting for others ------------------------------------------------------------------------------------------------ */

struct timer {
    struct fiber *fiber;
    uint64_t wait;
};

static void on_time(void *arg)
{
    struct timer *t = arg;
    struct fiber *f = t->fiber;
    bool is_due = f->is_waiting && f->waits == t->wait;
    free(t);
    if (is_due) {
        list_remove(&f->link);
        f->is_waiting = false;
        go_on(f);
    }
}

bool fiber_wait(struct waiters *on, int64_t us_max)
{
    struct fiber *f = running;
    f->is_waiting = true;
    f->is_told = false;
    f->waits++;
    list_push_back(&on->fibers, &f->link);
    if (us_max >= 0) {
        struct timer *t = xmalloc(sizeof(*t));
        *t = (struct timer){ f, f->waits };
        timeline_after(us_max, on_time, t);
    }
    yield();
    return f->is_told;
}

void waiters_init(struct waiters *w)
{
    list_init(&w->fibers);
}

void fiber_wake_one(struct waiters *w)
{
    struct list *l = list_pop_front(&w->fibers);
    if (l) {
        struct fiber *f = list_entry(l, struct fiber, link);
        f->is_waiting = false;
        f->is_told = true;
        timeline_after(0, go_on, f);
    }
}

void fiber_wake_all(struct waiters *w)
{
    while (!list_is_empty(&w->fibers)) {
        fiber_wake_one(w);
    }
}

void fiber_join(struct fiber *f)
{
    while (!f->is_over) {
        fiber_wait(&f->joiners, -1);
    }
}
