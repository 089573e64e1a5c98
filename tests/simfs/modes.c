/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/simfs/modes.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "tests/simfs/calls.h"
#include "tests/simfs/ensemble.h"
#include "tests/simfs/exemptions.h"
#include "tests/simfs/fiber.h"
#include "tests/simfs/machine.h"
#include "tests/simfs/process_model.h"
#include "tests/simfs/timeline.h"

/* A value is its kind and a serial number. All have one length, so that a cached size cannot cut one short. */
enum { VALUE_BYTES = 16, KIND_BYTES = 7, PUBLIC_MODE = 0644, SECRET_MODE = 0600 };

static const char dir_path[] = "/m";
static const char link_path[] = "/m/link";     /* every machine renames links over it */
static const char shared_path[] = "/m/shared"; /* and files of both modes, or links */
static const char file_path[] = "/m/file";     /* and changes mode and owner of these two */
static const char subdir_path[] = "/m/dir";
/* Only machine 0 writes these, since a write in flight can go into a znode that another host has just replaced. */
static const char edited_path[] = "/m/edited";
static const char renewed_path[] = "/m/renewed";

static int shown_edits[MACHINES_MAX]; /* the last serial that root has read of edited_path */

/* A machine's own rename of a file over shared_path gives it a new inode there, even if the znode stays. */
static struct {
    unsigned begun;
    unsigned ended;
} own_renames[MACHINES_MAX];

static int machine_index(void)
{
    return process_current()->machine->index;
}

static void make_value(char out[VALUE_BYTES + 1], const char *kind)
{
    static unsigned serial;
    snprintf(out, VALUE_BYTES + 1, "%.6s %09u", kind, ++serial % 1000000000);
}

static bool is_secret(const char *value)
{
    return value && strncmp(value, "secret", strlen("secret")) == 0;
}

static void check_znode(const struct entry *e)
{
    bool is_private = e->metadata.state == METADATA_VALID && e->metadata.mode == SECRET_MODE;
    if (is_secret(e->data) && !is_private) {
        timeline_fail("%s has a secret and mode %o", e->path, e->metadata.mode);
    }
}

void modes_begin(void)
{
    const struct metadata link = { .state = METADATA_VALID, .type = METADATA_LINK, .mode = 0777 };
    const char *const files[] = { shared_path, file_path, edited_path };
    char value[VALUE_BYTES + 1];
    ensemble_observe(check_znode);
    ensemble_create(dir_path, NULL, -1, 0);
    ensemble_create(subdir_path, NULL, -1, 0);
    make_value(value, "public");
    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
        ensemble_create(files[i], value, VALUE_BYTES, 0);
    }
    make_value(value, "target");
    ensemble_create_with(link_path, value, VALUE_BYTES, 0, link);
}

/* ---- changes ------------------------------------------------------------------------------------------------------------- */

/* Returns 0 or -errno. */
static int write_file(const char *path, int flags, mode_t mode, const char *kind)
{
    char value[VALUE_BYTES + 1];
    make_value(value, kind);
    int fd = call_open_mode(path, O_WRONLY | flags, mode);
    if (fd < 0) {
        return fd;
    }
    ssize_t written = call_write(fd, value, VALUE_BYTES);
    int rc = call_close(fd);
    return written == VALUE_BYTES ? rc : -EIO;
}

static int create_flags(void)
{
    return O_CREAT | (chance_one_in(2) ? O_EXCL : O_TRUNC);
}

/* Each kind of copy has names of its own, so that one that was left behind has the right mode. Some are scratch files. */
static void name_copy(char out[ENSEMBLE_PATH_BYTES], const char *kind, int machine)
{
    snprintf(out, ENSEMBLE_PATH_BYTES, "%s/%s%d.%s", dir_path, kind, machine,
             chance_one_in(2) ? "tmp" : "new");
}

static void replace_file(void)
{
    bool is_private = chance_one_in(2);
    const char *kind = is_private ? "secret" : "public";
    /* A tool creates its copy as mkstemp does, and widens the mode afterwards. */
    bool widens = !is_private && chance_one_in(2);
    char copy[ENSEMBLE_PATH_BYTES];
    name_copy(copy, kind, machine_index());
    call_unlink(copy);
    int rc =
        write_file(copy, create_flags(), is_private || widens ? SECRET_MODE : PUBLIC_MODE, kind);
    rc = rc == 0 && widens ? call_chmod(copy, PUBLIC_MODE) : rc;
    if (rc == 0) {
        own_renames[machine_index()].begun++;
        call_rename(copy, shared_path);
        own_renames[machine_index()].ended++;
    }
}

static void swap_link(void)
{
    char copy[ENSEMBLE_PATH_BYTES];
    char target[VALUE_BYTES + 1];
    name_copy(copy, "link", machine_index());
    make_value(target, "target");
    call_unlink(copy);
    int rc = call_symlink(target, copy);
    /* With another owner the rename creates a new znode. */
    rc = rc == 0 && chance_one_in(3) ? call_chown(copy, 1) : rc;
    if (rc == 0) {
        call_rename(copy, chance_one_in(4) ? shared_path : link_path);
    }
}

static void change_attributes(void)
{
    const char *path = chance_one_in(2) ? file_path : subdir_path;
    if (chance_one_in(2)) {
        call_chmod(path, (mode_t)chance_below(01000));
    } else {
        call_chown(path, (uid_t)chance_below(3));
    }
}

/* After a failed call the outcome may be unknown, and then the file is left alone. */
static void edit_in_place(void)
{
    static bool is_in_doubt;
    if (is_in_doubt) {
        return;
    }
    is_in_doubt = true;
    if (chance_one_in(2)) {
        if (call_chmod(edited_path, SECRET_MODE) == 0) {
            if (ensemble_entry(edited_path)->metadata.mode != SECRET_MODE) {
                timeline_fail("a chmod of %s has succeeded, and is not stored", edited_path);
            }
            is_in_doubt = write_file(edited_path, O_TRUNC, 0, "secret") != 0;
        }
    } else if (write_file(edited_path, O_TRUNC, 0, "public") == 0) {
        is_in_doubt = call_chmod(edited_path, PUBLIC_MODE) != 0;
    }
}

static void renew(void)
{
    bool is_private = chance_one_in(2);
    int rc = call_unlink(renewed_path);
    write_file(renewed_path, rc == 0 ? create_flags() : O_CREAT | O_EXCL,
               is_private ? SECRET_MODE : PUBLIC_MODE, is_private ? "secret" : "public");
}

void modes_change(void)
{
    static void (*const ways[])(void) = { replace_file, swap_link, change_attributes, edit_in_place,
                                          renew };
    ways[chance_below(machine_index() == 0 ? 5 : 3)]();
}

/* ---- reads --------------------------------------------------------------------------------------------------------------- */

/* The newest moment of link_path or shared_path that a call on this machine has returned. */
static size_t *shown_moment(const char *path)
{
    static size_t moments[MACHINES_MAX][2];
    return &moments[machine_index()][path == link_path];
}

/* Returns the first moment from `since` on at which the path had this value, or its number of moments. */
static size_t find_value(const char *path, size_t since, const char *value)
{
    const struct entry *e = ensemble_entry(path);
    uint64_t hash = ensemble_hash(value, (int)strlen(value));
    size_t at = since;
    while (at < e->count && e->moments[at].data_hash != hash) {
        at++;
    }
    return at;
}

static void note_shown(const char *path, const char *value)
{
    size_t at = find_value(path, *shown_moment(path), value);
    if (at < ensemble_entry(path)->count) {
        *shown_moment(path) = at;
    }
}

/* How often the path has got a new inode since that moment: by a new znode, or by new bytes if the machine has renamed. */
static int count_replacements(const struct entry *e, size_t since, bool has_renamed)
{
    int deletes = 0;
    bool was_set = false;
    for (size_t i = since + 1; i < e->count; i++) {
        const struct moment *now = &e->moments[i];
        deletes += !now->is_there;
        was_set |= now->is_there && now[-1].is_there && now->data_hash != now[-1].data_hash;
    }
    return deletes + (has_renamed && was_set);
}

/* Fails the run if a name that always exists does not, or if an error has no reason. known: the moment that the machine had
 * shown when the call began. has_renamed: the call has overlapped one of own_renames. */
static void check_result(const char *path, size_t known, bool has_renamed, int rc)
{
    bool is_offline = rc == -ETIMEDOUT || rc == -EHOSTDOWN || rc == -EINTR;
    bool is_refused = rc == -EACCES && process_current()->uid != 0 && path != link_path;
    bool is_other_type = path == shared_path && (rc == -ELOOP || rc == -EINVAL);
    if (rc == -ESTALE && count_replacements(ensemble_entry(path), known, has_renamed) >= 2) {
        exemption_use(EXEMPT_REPLACED_TWICE);
    } else if (rc == -ESTALE && path == edited_path && process_current()->uid != 0 &&
               ensemble_entry(path)->metadata.mode == SECRET_MODE) {
        exemption_use(EXEMPT_DENIED_AS_STALE);
    } else if (rc < 0 && !is_offline && !is_refused && !is_other_type) {
        timeline_fail("machine %d cannot read %s: %s", machine_index(), path, strerror(-rc));
    }
}

/* Returns 0 or -errno. */
static int read_file(const char *path)
{
    int *shown = &shown_edits[machine_index()];
    int shown_before = *shown;
    char value[2 * VALUE_BYTES] = "";
    int fd = call_open(path, O_RDONLY);
    if (fd < 0) {
        return fd;
    }
    /* Some keep the descriptor while the file changes. */
    for (int passes = chance_one_in(4) ? 3 : 1; passes > 0; passes--) {
        bool is_whole = call_read(fd, value, sizeof(value) - 1) == VALUE_BYTES;
        int serial = is_whole ? atoi(value + KIND_BYTES) : 0;
        bool is_root = process_current()->uid == 0;
        bool is_early = path == edited_path && serial > shown_before;
        if (is_secret(value) && !is_root && !is_early) {
            timeline_fail("another user on machine %d reads \"%s\" in %s", machine_index(), value,
                          path);
        }
        if (is_whole && path == shared_path) {
            note_shown(path, value);
        }
        if (is_root && is_early && serial > *shown) {
            *shown = serial;
        }
        fiber_pause(passes > 1 ? chance_below(5000) : 0);
        call_rewind(fd);
    }
    call_close(fd);
    return 0;
}

static void read_link(const char *path)
{
    size_t known = *shown_moment(path);
    char target[2 * VALUE_BYTES] = "";
    ssize_t len = call_readlink(path, target, sizeof(target) - 1);
    check_result(path, known, false, (int)len);
    if (len < 0) {
        return;
    }
    size_t at = find_value(path, path == link_path ? known : 0, target);
    if (at == ensemble_entry(path)->count || is_secret(target)) {
        timeline_fail("machine %d shows \"%s\" as the target of %s, which is outdated or never was",
                      machine_index(), target, path);
    }
    note_shown(path, target);
}

static void read_shared(void)
{
    size_t known = *shown_moment(shared_path);
    unsigned ended = own_renames[machine_index()].ended;
    int rc = read_file(shared_path);
    check_result(shared_path, known, own_renames[machine_index()].begun != ended, rc);
}

void modes_read(void)
{
    char copy[ENSEMBLE_PATH_BYTES];
    struct fuse_attr attr;
    switch (chance_below(8)) {
    case 0:
        read_link(link_path);
        break;
    case 1:
        read_link(chance_one_in(2) ? link_path : shared_path);
        break;
    case 2:
    case 3:
        read_shared();
        break;
    case 4:
        check_result(edited_path, 0, false, read_file(edited_path));
        break;
    case 5:
        read_file(renewed_path);
        break;
    case 6:
        name_copy(copy, "secret", (int)chance_below(machine_count));
        read_file(copy);
        break;
    default:
        call_stat(chance_one_in(2) ? file_path : subdir_path, &attr);
    }
}

/* ---- in the end ---------------------------------------------------------------------------------------------------------- */

static void check_name(void *arg, const char *name)
{
    (void)arg;
    char path[ENSEMBLE_PATH_BYTES];
    snprintf(path, sizeof(path), "%s/%s", dir_path, name);
    const struct entry *e = ensemble_entry(path);
    const struct metadata *m = &e->metadata;
    if (m->state != METADATA_VALID) {
        return;
    }
    struct fuse_attr attr = { 0 };
    int rc = call_stat(path, &attr);
    if (rc || (attr.mode & 07777) != m->mode || attr.uid != m->uid ||
        S_ISLNK(attr.mode) != (m->type == METADATA_LINK)) {
        timeline_fail("machine %d shows %s with mode %o and uid %u instead of %o and %u: %d",
                      machine_index(), path, attr.mode, attr.uid, m->mode, m->uid, rc);
    }
    char target[2 * VALUE_BYTES] = "";
    if (m->type == METADATA_LINK &&
        (call_readlink(path, target, sizeof(target) - 1) < 0 || strcmp(target, e->data) != 0)) {
        timeline_fail("machine %d shows \"%s\" as the target of %s instead of \"%s\"",
                      machine_index(), target, path, e->data);
    }
}

void modes_check_calm(void)
{
    ensemble_each_child(dir_path, check_name, NULL);
}
