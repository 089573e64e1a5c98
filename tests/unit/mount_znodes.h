/* SPDX-License-Identifier: Apache-2.0 */
#ifndef TESTS_UNIT_MOUNT_ZNODES_H
#define TESTS_UNIT_MOUNT_ZNODES_H

/* A flat tree that answers the requests of mount_world.h, for tests of results and not of requests. It fires no watch. */
#include <errno.h>
#include <fcntl.h>

#include "common/assert.h"
#include "tests/unit/mount_world.h"

enum { ZNODES_MAX = 16, ZNODE_BYTES_MAX = 256, ZNODE_PATH_MAX = 128 };

struct znode {
    char path[ZNODE_PATH_MAX]; /* empty: the slot is free */
    char bytes[ZNODE_BYTES_MAX];
    struct Stat stat;
};

static struct znode znodes[ZNODES_MAX];
static int64_t last_zxid;
static struct zoo_op_result step_results[ZNODES_MAX]; /* of the last multi */
static struct Stat step_stats[ZNODES_MAX];

static inline struct znode *znode_find(const char *path)
{
    for (int i = 0; i < ZNODES_MAX; i++) {
        if (strcmp(znodes[i].path, path) == 0) {
            return &znodes[i];
        }
    }
    return NULL;
}

static inline void znode_set(struct znode *z, const void *bytes, int len)
{
    assert_true(len < ZNODE_BYTES_MAX);
    memset(z->bytes, 0, sizeof(z->bytes));
    if (len > 0) {
        memcpy(z->bytes, bytes, (size_t)len);
    }
    z->stat.dataLength = len > 0 ? len : 0;
    z->stat.mzxid = ++last_zxid;
    z->stat.version++;
}

/* Creates or sets the znode, as another client does. */
static inline void znode_put(const char *path, const char *text)
{
    struct znode *z = znode_find(path);
    if (!z) {
        z = znode_find("");
        zk_assert(z);
        snprintf(z->path, sizeof(z->path), "%s", path);
        z->stat = (struct Stat){ .czxid = last_zxid + 1, .pzxid = last_zxid + 1, .version = -1 };
        znodes[0].stat.numChildren += z != znodes;
        znodes[0].stat.pzxid = last_zxid + 1;
    }
    znode_set(z, text, (int)strlen(text));
}

static inline int znode_change(const struct zkc_step *step, struct znode **out)
{
    struct znode *z = *out = znode_find(step->path);
    if (step->type == ZKC_STEP_CREATE) {
        if (z) {
            return ZNODEEXISTS;
        }
        znode_put(step->path, "");
        z = *out = znode_find(step->path);
        zk_assert(z);
        z->stat.version = -1;
        last_zxid--;
    } else if (!z || (step->version != -1 && step->version != z->stat.version)) {
        return z ? ZBADVERSION : ZNONODE;
    }
    if (step->type == ZKC_STEP_DELETE) {
        z->path[0] = '\0';
        znodes[0].stat.numChildren--;
        znodes[0].stat.pzxid = ++last_zxid;
    } else if (step->type != ZKC_STEP_CHECK) {
        znode_set(z, step->data, step->len);
    }
    return ZOK;
}

/* Applies the request, if it is a write, and returns its rc. *out is its znode. A multi is not rolled back. */
static inline int znodes_apply(const struct zk_request *a, struct znode **out)
{
    struct zkc_step step = {
        .path = a->path, .data = a->data, .len = a->len, .version = a->version
    };
    int rc = ZOK;
    switch (a->kind) {
    case ZK_REQUEST_MULTI:
        if (a->steps[a->count - 1].ignores_chroot && a->count > 1 &&
            !znode_find(a->steps[a->count - 1].path)) {
            memset(step_results, 0, sizeof(step_results));
            return step_results[a->count - 1].err = ZNONODE;
        }
        for (int i = 0; i < a->count && rc == ZOK; i++) {
            bool is_mark = i > 0 && a->steps[0].type == ZKC_STEP_CREATE && a->steps[i].len == 0 &&
                           strcmp(a->steps[i].path, a->steps[0].path) == 0;
            last_zxid -=
                is_mark || (i > 0 && a->steps[i].ignores_chroot); /* the same transaction */
            rc = znode_change(&a->steps[i], out);
            step_stats[i] = *out ? (*out)->stat : (struct Stat){ 0 };
            step_results[i] = (struct zoo_op_result){ .err = rc, .stat = &step_stats[i] };
        }
        *out = NULL;
        return rc;
    case ZK_REQUEST_CREATE:
        step.type = ZKC_STEP_CREATE;
        return znode_change(&step, out);
    case ZK_REQUEST_SET:
        step.type = ZKC_STEP_SET;
        return znode_change(&step, out);
    case ZK_REQUEST_DELETE:
        step.type = ZKC_STEP_DELETE;
        return znode_change(&step, out);
    default:
        *out = znode_find(a->path);
        return *out ? ZOK : ZNONODE;
    }
}

/* Answers the oldest request. */
static inline void serve_one(void)
{
    struct zk_request *a = next_question();
    struct znode *z = NULL;
    char *names[ZNODES_MAX];
    struct String_vector children = { 0, names };
    struct zkc_result result = { .rc = a->refusal ? a->refusal : znodes_apply(a, &z),
                                 .value_len = -1,
                                 .names = &children,
                                 .acl = &ZOO_OPEN_ACL_UNSAFE,
                                 .name = a->path,
                                 .results = step_results };
    const struct znode copy = z ? *z : (struct znode){ .path = "" };
    if (z && result.rc == ZOK) {
        result.stat = &copy.stat;
    }
    if (result.stat && z != znodes) {
        result.value = copy.bytes;
        result.value_len = copy.stat.dataLength;
    }
    for (int i = 1; i < ZNODES_MAX && z == znodes; i++) {
        if (znodes[i].path[0] && !strchr(znodes[i].path + 1, '/')) {
            names[children.count++] = znodes[i].path + 1;
        }
    }
    answer_request(a, &result);
}

static inline void serve_all(void)
{
    while (next_question()) {
        serve_one();
    }
}

/* Lets the timers of scratch files and appended lines run out. */
static inline void serve_timers(void)
{
    for (int round = 0; round < 4; round++) {
        now_ms += 1000;
        pass_time();
        serve_all();
    }
}

/* Runs the operation to its end, and returns its errno. */
static inline int perform(struct op op)
{
    call(op);
    serve_all();
    assert_int_not_equal(reply, NO_REPLY);
    return reply;
}

/* Begins a world whose root is empty and armed. */
static inline int znodes_begin(void **state)
{
    memset(znodes, 0, sizeof(znodes));
    last_zxid = 0;
    znode_put("/", "");
    world_begin(state);
    options.max_data = ZNODE_BYTES_MAX;
    return 0;
}

static inline int znodes_end(void **state)
{
    close_session();
    return world_end(state);
}

/* ---- a process's calls ------------------------------------------------------------------------------------------------- */

struct open_file {
    uint64_t ino;
    struct fuse_file_info fi;
    off_t offset;
};

static inline struct op op_on(const struct open_file *f, enum op_kind kind)
{
    struct op op = { .kind = kind, .ino = f->ino, .has_file = true, .file = f->fi };
    op.file.lock_owner = THREAD;
    return op;
}

static inline struct open_file open_name(const char *name, int flags)
{
    for (int i = 0; i < 2; i++) { /* the second reads the root's ACL */
        perform((struct op){ .kind = OP_GETATTR, .ino = FUSE_ROOT_ID });
    }
    int err = perform((struct op){ .kind = OP_LOOKUP, .ino = FUSE_ROOT_ID, .name = name });
    struct op op = { .kind = OP_OPEN, .ino = replied.entry.ino, .has_file = true };
    if (err || op.ino == 0) {
        op = (struct op){
            .kind = OP_CREATE, .ino = FUSE_ROOT_ID, .name = name, .flags = 0644, .has_file = true
        };
    }
    op.file.flags = flags;
    assert_int_equal(perform(op), 0);
    struct open_file f = { .ino = op.name ? replied.entry.ino : op.ino, .fi = replied.file };
    f.fi.flags = flags;
    return f;
}

static inline int write_bytes(struct open_file *f, const char *bytes, size_t len)
{
    struct op op = op_on(f, OP_WRITE);
    op.bytes = bytes;
    op.size = len;
    op.offset = f->offset;
    int err = perform(op);
    f->offset += err ? 0 : (off_t)len;
    return err;
}

static inline int write_text(struct open_file *f, const char *text)
{
    return write_bytes(f, text, strlen(text));
}

static inline int write_too_much(struct open_file *f)
{
    static const char bytes[ZNODE_BYTES_MAX];
    return write_bytes(f, bytes, sizeof(bytes));
}

static inline int truncate_file(const struct open_file *f, off_t size)
{
    struct op op = op_on(f, OP_SETATTR);
    op.flags = FUSE_SET_ATTR_SIZE;
    op.attr.st_size = size;
    return perform(op);
}

static inline int close_file(const struct open_file *f)
{
    int err = perform(op_on(f, OP_FLUSH));
    perform(op_on(f, OP_RELEASE));
    return err;
}

static inline void assert_stored(const char *path, const char *text)
{
    const struct znode *z = znode_find(path);
    assert_non_null(z);
    assert_string_equal(z ? z->bytes : "", text);
}

#endif
