/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Holds threads up where they take or have given back a mutex, and where they have answered the kernel, as a busy host does
 * at any place: two threads then meet in an order that an idle machine shows once in a million times. ZKFS_PAUSES=N: at N of
 * 1,000 places, for up to 32 ms. ZKFS_LATE_INTERRUPTS=1 delays each FUSE_INTERRUPT by a second, and says so.
 * A program takes part that is linked with --wrap of each function here.
 */
#include <errno.h>
#include <fuse_lowlevel.h>
#include <linux/fuse.h>
#include <pthread.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/uio.h>
#include <unistd.h>

#include "common/clock.h"
#include "common/prng.h"

/* Most are short, a few are long enough for others to do a lot meanwhile. */
enum { PAUSE_US = 250, PAUSE_DOUBLINGS = 8 };

int __real_pthread_mutex_lock(pthread_mutex_t *mutex);
int __real_pthread_mutex_unlock(pthread_mutex_t *mutex);
int __wrap_pthread_mutex_lock(pthread_mutex_t *mutex);
int __wrap_pthread_mutex_unlock(pthread_mutex_t *mutex);
ssize_t __real_writev(int fd, const struct iovec *iov, int count);
ssize_t __wrap_writev(int fd, const struct iovec *iov, int count);
void __real_fuse_session_process_buf(struct fuse_session *se, const struct fuse_buf *buf);
void __wrap_fuse_session_process_buf(struct fuse_session *se, const struct fuse_buf *buf);

static uint64_t per_mille;

__attribute__((constructor)) static void read_wish(void)
{
    const char *text = getenv("ZKFS_PAUSES");
    per_mille = text ? strtoull(text, NULL, 10) : 0;
}

static void pause_perhaps(void)
{
    static __thread struct prng rng;
    static __thread int is_seeded;
    if (per_mille == 0) {
        return;
    }
    if (!is_seeded) {
        prng_init(&rng, (uint64_t)clock_now_us() ^ (uint64_t)gettid() << 32);
        is_seeded = 1;
    }
    if (prng_below(&rng, 1000) < per_mille) {
        usleep((useconds_t)prng_below(&rng, PAUSE_US << prng_below(&rng, PAUSE_DOUBLINGS)));
    }
}

int __wrap_pthread_mutex_lock(pthread_mutex_t *mutex)
{
    pause_perhaps();
    return __real_pthread_mutex_lock(mutex);
}

int __wrap_pthread_mutex_unlock(pthread_mutex_t *mutex)
{
    int rc = __real_pthread_mutex_unlock(mutex);
    pause_perhaps();
    return rc;
}

/* The program that was answered goes on, while the thread may have more to do. */
ssize_t __wrap_writev(int fd, const struct iovec *iov, int count)
{
    ssize_t written = __real_writev(fd, iov, count);
    int err = errno;
    pause_perhaps();
    errno = err;
    return written;
}

void __wrap_fuse_session_process_buf(struct fuse_session *se, const struct fuse_buf *buf)
{
    const struct fuse_in_header *header = buf->mem;
    if (header->opcode == FUSE_INTERRUPT && getenv("ZKFS_LATE_INTERRUPTS")) {
        fputs("delaying an interrupt\n", stderr);
        sleep(1);
    }
    __real_fuse_session_process_buf(se, buf);
}
