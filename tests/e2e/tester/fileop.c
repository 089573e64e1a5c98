// SPDX-License-Identifier: Apache-2.0
/* File operations of the random tester for which no common program exists.
 *
 *   fileop WAY FILE       copies FILE to standard output, reading it in that way; - is standard input
 *   fileop poll FILE      prints the CRC-32 or the errno of each read of FILE that differs from the last
 *   fileop exchange A B   renames with RENAME_EXCHANGE
 *
 * Only the mappings call fstat, because a stat renews the size that the kernel has. */
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <linux/io_uring.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>
#include <zlib.h>

enum { CHUNK = 16384 };

static _Alignas(4096) char chunk[CHUNK];

static long must(long result, const char *what)
{
    if (result < 0) {
        err(1, "%s", what);
    }
    return result;
}

static void *map(size_t bytes, int protection, int flags, int fd, off_t offset)
{
    void *address = mmap(NULL, bytes, protection, flags, fd, offset);
    if (address == MAP_FAILED) {
        err(1, "mmap");
    }
    return address;
}

/* Each way reads the next bytes into `chunk`, and returns their count. */
static long by_read(int fd, off_t offset)
{
    if (offset == 0) {
        must(lseek(fd, 0, SEEK_SET), "lseek");
    }
    return read(fd, chunk, CHUNK);
}

static long by_preadv(int fd, off_t offset)
{
    struct iovec parts[] = { { chunk, 5 }, { chunk + 5, CHUNK - 5 } };
    return preadv(fd, parts, 2, offset);
}

static long by_sendfile(int fd, off_t offset)
{
    int ends[2];
    must(pipe(ends), "pipe");
    long count = must(sendfile(ends[1], fd, &offset, CHUNK), "sendfile");
    return count ? read(ends[0], chunk, CHUNK) : 0;
}

static long by_splice(int fd, off_t offset)
{
    int ends[2];
    must(pipe(ends), "pipe");
    long count = must(splice(fd, &offset, ends[1], NULL, CHUNK, 0), "splice");
    return count ? read(ends[0], chunk, CHUNK) : 0;
}

static long by_aio(int fd, off_t offset)
{
    static aio_context_t context;
    if (!context) {
        must(syscall(SYS_io_setup, 1, &context), "io_setup");
    }
    struct iocb request = { .aio_lio_opcode = IOCB_CMD_PREAD,
                            .aio_fildes = fd,
                            .aio_buf = (uintptr_t)chunk,
                            .aio_nbytes = CHUNK,
                            .aio_offset = offset };
    struct iocb *requests[] = { &request };
    struct io_event event = { 0 };
    must(syscall(SYS_io_submit, context, 1, requests), "io_submit");
    must(syscall(SYS_io_getevents, context, 1, 1, &event, NULL), "io_getevents");
    errno = (int)-event.res;
    return event.res;
}

/* Each read has its own ring with one entry. */
static long by_io_uring(int fd, off_t offset)
{
    struct io_uring_params p = { 0 };
    int ring = (int)must(syscall(SYS_io_uring_setup, 1, &p), "io_uring_setup");
    int both = PROT_READ | PROT_WRITE;
    char *queues = map(4096, both, MAP_SHARED, ring, IORING_OFF_SQ_RING);
    struct io_uring_sqe *request = map(sizeof *request, both, MAP_SHARED, ring, IORING_OFF_SQES);
    *request = (struct io_uring_sqe){
        .opcode = IORING_OP_READ, .fd = fd, .addr = (uintptr_t)chunk, .len = CHUNK, .off = offset
    };
    uint32_t tail = 1;
    memcpy(queues + p.sq_off.tail, &tail, sizeof tail);
    must(syscall(SYS_io_uring_enter, ring, 1, 1, IORING_ENTER_GETEVENTS, NULL, 0), "io_uring");
    struct io_uring_cqe completion;
    memcpy(&completion, queues + p.cq_off.cqes, sizeof completion);
    errno = -completion.res;
    return completion.res;
}

static long by_mapping(int fd, off_t offset, int flags)
{
    struct stat status;
    must(fstat(fd, &status), "fstat");
    off_t count = status.st_size - offset;
    if (count <= 0) {
        return 0;
    }
    if (count > CHUNK) {
        count = CHUNK;
    }
    off_t skipped = offset % sysconf(_SC_PAGESIZE); /* not 0 if the file has grown */
    const char *pages = map(skipped + count, PROT_READ, flags, fd, offset - skipped);
    memcpy(chunk, pages + skipped, count);
    return count;
}

static long by_private_mapping(int fd, off_t offset)
{
    return by_mapping(fd, offset, MAP_PRIVATE);
}

static long by_shared_mapping(int fd, off_t offset)
{
    return by_mapping(fd, offset, MAP_SHARED);
}

static const struct way {
    const char *name;
    long (*next)(int fd, off_t offset);
} ways[] = {
    { "read", by_read },
    { "preadv", by_preadv },
    { "sendfile", by_sendfile },
    { "splice", by_splice },
    { "aio", by_aio },
    { "io_uring", by_io_uring },
    { "mmap", by_private_mapping },
    { "mmap-shared", by_shared_mapping },
};

static int print_file(const struct way *way, const char *path)
{
    int fd = STDIN_FILENO;
    if (strcmp(path, "-") != 0) {
        fd = (int)must(open(path, O_RDONLY), path);
    }
    long count = 0;
    for (off_t offset = 0; (count = must(way->next(fd, offset), way->name)) > 0; offset += count) {
        fwrite(chunk, 1, count, stdout);
    }
    return 0;
}

/* The kernel copies only within one file system, so the target is a file beside the source. A mount
 * refuses the call, and the copy then continues as that of cp does. */
static int copy_range(const char *from, const char *to)
{
    int source = (int)must(open(from, O_RDONLY), from);
    int target = (int)must(open(to, O_WRONLY | O_CREAT | O_TRUNC, 0644), to);
    long count = 0;
    while ((count = copy_file_range(source, NULL, target, NULL, CHUNK, 0)) > 0) {
    }
    if (count < 0 && errno != EINVAL) {
        err(1, "copy_file_range");
    }
    while (count != 0 && (count = must(read(source, chunk, CHUNK), "read")) > 0) {
        if (must(write(target, chunk, count), "write") != count) {
            errx(1, "short write");
        }
    }
    return (int)must(close(target), "close");
}

/* Returns the file's CRC-32, or -errno. */
static long checksum(const char *path)
{
    int fd = open(path, O_RDONLY);
    if (fd < 0) {
        return -errno;
    }
    long sum = 0;
    long count = 0;
    while ((count = read(fd, chunk, CHUNK)) > 0) {
        sum = (long)crc32(sum, (const Bytef *)chunk, count);
    }
    if (count < 0) {
        sum = -errno;
    }
    close(fd);
    return sum;
}

static _Noreturn void poll_file(const char *path)
{
    for (long last = INT64_MAX;; usleep(3000)) {
        long sum = checksum(path);
        if (sum != last) {
            dprintf(STDOUT_FILENO, "%ld\n", sum);
        }
        last = sum;
    }
}

int main(int argc, char **argv)
{
    if (argc == 4 && strcmp(argv[1], "exchange") == 0) {
        return (int)must(renameat2(AT_FDCWD, argv[2], AT_FDCWD, argv[3], RENAME_EXCHANGE),
                         "rename");
    }
    if (argc == 4 && strcmp(argv[1], "copy_file_range") == 0) {
        return copy_range(argv[2], argv[3]);
    }
    if (argc == 3 && strcmp(argv[1], "poll") == 0) {
        poll_file(argv[2]);
    }
    for (size_t i = 0; argc == 3 && i < sizeof ways / sizeof *ways; i++) {
        if (strcmp(argv[1], ways[i].name) == 0) {
            return print_file(&ways[i], argv[2]);
        }
    }
    errx(2, "unknown operation");
}
