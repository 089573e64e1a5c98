/* SPDX-License-Identifier: Apache-2.0 */
#include "ctl/install/follower_flag.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "ctl/base/files.h"
#include "ctl/base/program.h"
#include "ctl/core/words.h"

static int open_directory(const char *target)
{
    char *parent = files_parent(target);
    int fd = open(parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int result = fd < 0 ? -errno : fd;
    free(parent);
    return result;
}

static struct flock make_lock(const char *target, uint64_t subject, short type)
{
    const char *name = files_base_name(target);
    uint64_t hash = words_hash(WORDS_HASH_START, &subject, sizeof(subject));
    hash = words_hash(hash, name, strlen(name));
    return (struct flock){ .l_type = type, .l_start = (off_t)(hash >> 2), .l_len = 1 };
}

static bool has_other(int fd, const char *target, uint64_t subject)
{
    struct flock lock = make_lock(target, subject, F_WRLCK);
    return fd >= 0 && fcntl(fd, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK &&
           lock.l_len == 1;
}

int follower_flag_set(const char *target, uint64_t subject)
{
    struct flock lock = make_lock(target, subject, F_RDLCK);
    int fd = open_directory(target);
    if (fd >= 0 && fcntl(fd, F_OFD_SETLK, &lock) != 0) {
        int err = -errno;
        close(fd);
        return err;
    }
    return fd;
}

int follower_flag_set_alone(const char *target, uint64_t subject)
{
    int fd = follower_flag_set(target, subject);
    if (has_other(fd, target, subject)) {
        follower_flag_clear(&fd);
        return -CTL_ELOCKED;
    }
    return fd;
}

void follower_flag_clear(int *fd)
{
    if (*fd >= 0) {
        struct flock all = { .l_type = F_UNLCK };
        /* Unlock explicitly, because a child process may still have the descriptor open. */
        fcntl(*fd, F_OFD_SETLK, &all);
        close(*fd);
    }
    *fd = -1;
}

bool follower_flag_is_set(const char *target, uint64_t subject)
{
    int fd = open_directory(target);
    bool exists = has_other(fd, target, subject);
    files_close(fd);
    return exists;
}
