/* SPDX-License-Identifier: Apache-2.0 */

/*
 * Preloaded into a server by harness/disks.py: a disk that is slow or broken. While the file named by
 * ZKFS_SYNC_FILE exists, its first word is obeyed: after a number each fdatasync and fsync takes so many
 * milliseconds; after `hang` they end when the word is gone; after `readonly` nothing can be written; after anything
 * else they fail with EIO. A sync that hangs creates the file ZKFS_SYNC_FILE.held.
 */
#include <ctype.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { ORDER_BYTES = 16 };

/* Empty if there is none. */
static void read_order(char order[ORDER_BYTES])
{
    const char *path = getenv("ZKFS_SYNC_FILE");
    int file = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    memset(order, 0, ORDER_BYTES);
    if (file >= 0) {
        ssize_t len = read(file, order, ORDER_BYTES - 1);
        (void)len;
        close(file);
    }
}

static void report_held(void)
{
    const char *order_path = getenv("ZKFS_SYNC_FILE");
    char path[PATH_MAX];
    if (!order_path || snprintf(path, sizeof(path), "%s.held", order_path) >= PATH_MAX) {
        return;
    }
    int file = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (file >= 0) {
        close(file);
    }
}

static int sync_as_told(const char *name, int fd)
{
    char order[ORDER_BYTES];
    read_order(order);
    while (strcmp(order, "hang") == 0) {
        const struct timespec pause = { 0, 20 * 1000000 };
        report_held();
        nanosleep(&pause, NULL);
        read_order(order);
    }
    if (order[0] != '\0' && !isdigit((unsigned char)order[0])) {
        errno = strcmp(order, "readonly") == 0 ? EROFS : EIO;
        return -1;
    }
    long ms = atol(order);
    struct timespec delay = { ms / 1000, ms % 1000 * 1000000 };
    nanosleep(&delay, NULL);
    int (*real)(int) = (int (*)(int))dlsym(RTLD_NEXT, name);
    return real(fd);
}

int fdatasync(int fd)
{
    return sync_as_told("fdatasync", fd);
}

int fsync(int fd)
{
    return sync_as_told("fsync", fd);
}

ssize_t pwrite64(int fd, const void *bytes, size_t len, off64_t offset)
{
    char order[ORDER_BYTES];
    read_order(order);
    if (strcmp(order, "readonly") == 0) {
        errno = EROFS;
        return -1;
    }
    ssize_t (*real)(int, const void *, size_t, off64_t) =
        (ssize_t(*)(int, const void *, size_t, off64_t))dlsym(RTLD_NEXT, "pwrite64");
    return real(fd, bytes, len, offset);
}
