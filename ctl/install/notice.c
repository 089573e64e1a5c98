/* SPDX-License-Identifier: Apache-2.0 */
#include "ctl/install/notice.h"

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

int notice_post(const char *target, uint64_t subject)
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

int notice_post_alone(const char *target, uint64_t subject)
{
    int fd = notice_post(target, subject);
    if (has_other(fd, target, subject)) {
        notice_withdraw(&fd);
        return -CTL_ELOCKED;
    }
    return fd;
}

void notice_withdraw(int *fd)
{
    if (*fd >= 0) {
        struct flock all = { .l_type = F_UNLCK };
        fcntl(*fd, F_OFD_SETLK, &all); /* a child may still have the descriptor */
        close(*fd);
    }
    *fd = -1;
}

bool notice_exists(const char *target, uint64_t subject)
{
    int fd = open_directory(target);
    bool exists = has_other(fd, target, subject);
    files_close(fd);
    return exists;
}
