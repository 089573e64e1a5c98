/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/simfs/saves.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/xalloc.h"
#include "fusefs/runtime/runtime.h"
#include "tests/simfs/calls.h"
#include "tests/simfs/ensemble.h"
#include "tests/simfs/fiber.h"
#include "tests/simfs/machine.h"
#include "tests/simfs/process_model.h"
#include "tests/simfs/timeline.h"
#include "tests/simfs/zkc_model.h"

enum { OPENER = 0, ACTORS = 3, TEXT_BYTES = 64 };

static const char fixed_dir[] = "/saves";
static const char renamed_dir[] = "/site";
static const char renamed_to[] = "/site-old";

/* What follows the open. A digit selects the opener (0) or a child; d duplicates or inherits the descriptor, w writes, s calls
 * fsync, t calls stat, and c closes. o duplicates it to standard output. */
static const char *const scripts[] = {
    "0wwc",             /* a plain writer */
    "0c",               /* an empty file */
    "0dc 0c",           /* : > f */
    "0wswc",            /* fsync between the writes */
    "0w 1t 0twc",       /* two processes ask for the size */
    "0w 1dc 0wc",       /* a child exits between the writes */
    "0dc 1dwc 2dwc 0c", /* { a; b; } > f */
    "1dwc 2dwc 0c",     /* the same, with no earlier request from the opener */
    "1d 0c 1w 2dc 1wc", /* the opener closes first */
    "0w 1d 0c 1wc",     /* ... after it has written */
    "0oc wdc wdc wc",   /* a script with redirections of its own */
    "0oc w 1dwc 0dc c", /* ... and a child */
};

struct saver {
    char path[ENSEMBLE_PATH_BYTES];
    bool is_in_renamed_dir;
    struct process *actors[ACTORS];
    uint64_t *versions; /* hashes of what may be stored, oldest first */
    int version_count;
    int empty_versions;            /* that may be stored */
    int empty_creates;             /* the same, but only as the first version of a znode */
    bool
        is_new; /* the last save may have created the file, and its machine reads the bytes so far */
    int creations;                 /* such saves */
    int visits_begun, visits_done; /* local opens for writing */
};

/* From the open to the last close. */
struct save {
    struct saver *saver;
    uint64_t connection; /* before the open */
    int fd;
    char text[TEXT_BYTES];
    int len;
    int copies;       /* descriptors beside the first */
    bool is_output;
    unsigned writers; /* a bit for each actor */
    int error;        /* the first one, as -errno */
};

static struct saver savers[MACHINES_MAX * SAVERS_PER_MACHINE];
static int saver_count;

void saves_begin(void)
{
    ensemble_create(fixed_dir, NULL, -1, 0);
    ensemble_create(renamed_dir, NULL, -1, 0);
}

struct saver *saver_new(void)
{
    struct saver *s = &savers[saver_count++];
    s->is_in_renamed_dir = chance_one_in(2);
    snprintf(s->path, sizeof(s->path), "%s/s%d", s->is_in_renamed_dir ? renamed_dir : fixed_dir,
             saver_count);
    s->actors[OPENER] = process_current();
    for (int i = OPENER + 1; i < ACTORS; i++) {
        s->actors[i] = process_new(process_current()->machine);
        s->actors[i]->is_hidden = process_current()->is_hidden;
    }
    return s;
}

static bool was_stored(const struct saver *s, const char *text, int len)
{
    const struct entry *e = ensemble_entry(s->path);
    uint64_t hash = ensemble_hash(text, len);
    for (size_t i = e->count; i > 0; i--) {
        if (e->moments[i - 1].data_hash == hash) {
            return true;
        }
    }
    return false;
}

/* Returns the length or -errno. */
static int read_file(const struct saver *s, char out[TEXT_BYTES])
{
    int fd = call_open(s->path, O_RDONLY);
    if (fd < 0) {
        return fd;
    }
    int len = (int)call_read(fd, out, TEXT_BYTES);
    call_close(fd);
    return len;
}

/* ---- the writer -------------------------------------------------------------------------------------------------------- */

static uint64_t connection(void)
{
    return zkc_model_connection(process_current()->machine->fs->zkc);
}

static bool has_stayed_connected(uint64_t before)
{
    return before != 0 && before == connection();
}

/* Whether neither an outage nor a rename can have disturbed it. */
static bool is_calm(const struct save *save)
{
    return !save->saver->is_in_renamed_dir && has_stayed_connected(save->connection);
}

static void allow_version(const struct save *save)
{
    struct saver *s = save->saver;
    s->versions = xrealloc(s->versions, (size_t)(s->version_count + 1) * sizeof(*s->versions));
    s->versions[s->version_count++] = ensemble_hash(save->text, save->len);
    s->empty_versions += save->len == 0;
}

static int write_line(struct save *save, int actor)
{
    static int serial;
    char *line = save->text + save->len;
    int len = snprintf(line, (size_t)(TEXT_BYTES - save->len), "%08d\n", ++serial);
    int rc = (int)call_write(save->fd, line, (size_t)len);
    if (rc < 0) {
        return rc;
    }
    save->len += rc;
    save->writers |= 1u << actor;
    return 0;
}

static bool close_stores(const struct save *save, int actor)
{
    if (!process_current()->is_hidden && save->is_output && save->copies > 0) {
        return false;
    }
    if (!process_current()->is_hidden) {
        return actor == OPENER && (save->writers != 0 || (save->copies == 0 && !save->error));
    }
    return save->writers == 1u << actor || __builtin_popcount(save->writers) > 1;
}

static int store_by(struct save *save, int (*call)(int fd))
{
    allow_version(save);
    int rc = call(save->fd);
    if (rc == 0 && !was_stored(save->saver, save->text, save->len)) {
        timeline_fail("close or fsync of %s succeeds, and this is not stored:\n%.*s",
                      save->saver->path, save->len, save->text);
    }
    return rc;
}

static void check_size(const struct save *save, int actor)
{
    const struct process *p = process_current();
    struct fuse_attr attr;
    if (call_stat(save->saver->path, &attr) != 0 || save->writers != 1u << actor ||
        !is_calm(save) || p->machine->has_page_cache) {
        return;
    }
    int size = (int)attr.size;
    if (p->is_hidden ? size < save->len : size != save->len) {
        timeline_fail("%d bytes were written to %s, and stat reports %d to the writer", save->len,
                      save->saver->path, size);
    }
}

/* After an error the processes only close their descriptors. */
static int act(struct save *save, int actor, char action)
{
    switch (action) {
    case 'd':
        call_dup(save->fd);
        save->copies++;
        return 0;
    case 'o':
        call_redirect(save->fd);
        save->copies++;
        save->is_output = true;
        return 0;
    case 'w':
        return save->error ? 0 : write_line(save, actor);
    case 't':
        check_size(save, actor);
        return 0;
    case 's':
        return save->error ? 0 : store_by(save, call_fsync);
    default:
        break;
    }
    bool stores = close_stores(save, actor);
    save->copies--;
    return stores ? store_by(save, call_close) : call_close(save->fd);
}

static void run_script(struct save *save, const char *script)
{
    int actor = OPENER;
    timeline_note("saving    %s by %s", save->saver->path, script);
    for (const char *at = script; *at; at++) {
        if (*at >= '0' && *at < '0' + ACTORS) {
            actor = *at - '0';
            fiber_set_context(save->saver->actors[actor]);
        } else if (*at != ' ') {
            fiber_pause(chance_below(chance_one_in(100) ? 700000 : 2000));
            int rc = act(save, actor, *at);
            save->error = save->error ? save->error : rc;
        }
    }
    allow_version(save); /* RELEASE stores the rest */
    fiber_set_context(save->saver->actors[OPENER]);
}

static void check_outcome(const struct save *save)
{
    const struct saver *s = save->saver;
    char text[TEXT_BYTES];
    bool reads = !save->error && !process_current()->machine->has_page_cache && chance_one_in(2);
    int rc = reads ? read_file(s, text) : save->error;
    if (rc == -EINTR || !is_calm(save)) {
        return;
    }
    if (rc < 0) {
        timeline_fail("saving or reading %s fails without a fault: %s", s->path, strerror(-rc));
    }
    if (reads && (rc != save->len || memcmp(text, save->text, (size_t)rc) != 0)) {
        timeline_fail("%s was closed with\n%sand is read as\n%.*s", s->path, save->text, rc, text);
    }
}

void saver_save(struct saver *s)
{
    uint64_t before = connection();
    if (chance_one_in(3)) {
        call_unlink(s->path);
    }
    int visits = s->visits_done;
    struct save save = { .saver = s,
                         .connection = before,
                         .fd = call_open(s->path, O_WRONLY | O_CREAT | O_TRUNC) };
    bool is_deferred = has_stayed_connected(before);
    if (save.fd >= 0) {

        s->is_new = call_is_created(save.fd);
        s->creations += s->is_new;
        run_script(&save, scripts[chance_below(sizeof(scripts) / sizeof(scripts[0]))]);
        check_outcome(&save);
    }
    /* A second writer needs the znode. */
    bool creates_empty = !is_deferred || visits != s->visits_begun;
    s->empty_creates += creates_empty;
    /* If the reply is lost and a rename removes the znode, no client can tell that the create was applied. */
    s->empty_creates += creates_empty && s->is_in_renamed_dir && !has_stayed_connected(before);
}

/* ---- other processes --------------------------------------------------------------------------------------------------- */

static void open_idly(struct saver *s)
{
    bool is_local = s->actors[OPENER]->machine == process_current()->machine;
    s->visits_begun += is_local;
    int fd = call_open(s->path, O_RDWR);
    s->visits_done += is_local;
    if (fd >= 0) {
        fiber_pause(chance_below(10000));
        call_close(fd);
    }
}

void saves_visit(void)
{
    if (saver_count == 0) {
        return;
    }
    struct saver *s = &savers[chance_below(saver_count)];
    if (chance_one_in(4)) {
        open_idly(s);
        return;
    }
    char text[TEXT_BYTES];
    int creations = s->creations - s->is_new;
    int len = read_file(s, text);
    const struct machine *m = process_current()->machine;
    bool may_read_creator = m == s->actors[OPENER]->machine && s->creations != creations;
    if (len > 0 && !m->has_page_cache && !may_read_creator && !was_stored(s, text, len)) {
        timeline_fail("a reader of %s gets what has never been stored:\n%.*s", s->path, len, text);
    }
}

/* One multi, as a mount sends it. */
static void move_directory(const char *from, const char *to, bool keeps_files)
{
    ensemble_create(to, NULL, -1, 0);
    for (struct saver *s = savers; s < savers + saver_count; s++) {
        char old[ENSEMBLE_PATH_BYTES];
        char new[ENSEMBLE_PATH_BYTES];
        snprintf(old, sizeof(old), "%s%s", from, strrchr(s->path, '/'));
        snprintf(new, sizeof(new), "%s%s", to, strrchr(s->path, '/'));
        const struct entry *e = ensemble_entry(old);
        if (e->is_there && keeps_files) {
            ensemble_create(new, e->data, e->stat.dataLength, 0);
            s->empty_creates += e->stat.dataLength == 0 && to == renamed_dir;
        }
        ensemble_delete(old, -1);
    }
    ensemble_delete(from, -1);
}

void saves_rename_directory(void)
{
    move_directory(renamed_dir, renamed_to, true);
    fiber_pause(chance_below(chance_one_in(2) ? 20000 : 300));
    move_directory(renamed_to, renamed_dir, chance_one_in(2));
}

/* ---- at the end -------------------------------------------------------------------------------------------------------- */

static void check_history(struct saver *s)
{
    const struct entry *e = ensemble_entry(s->path);
    int at = 0;
    for (const struct moment *m = e->moments + 1; m < e->moments + e->count; m++) {
        while (m->len > 0 && at < s->version_count && s->versions[at] != m->data_hash) {
            at++;
        }
        if (m->len > 0 && at == s->version_count) {
            timeline_fail("%s has a partial or outdated version at %" PRIx64, s->path, m->zxid);
        }
        int *left =
            !m[-1].is_there && s->empty_creates > 0 ? &s->empty_creates : &s->empty_versions;
        if (m->is_there && m->len == 0 && --*left < 0) {
            timeline_fail("%s has one empty version too many at %" PRIx64, s->path, m->zxid);
        }
    }
}

void saves_check(void)
{
    for (int i = 0; i < saver_count; i++) {
        check_history(&savers[i]);
    }
}

void saves_check_calm(void)
{
    for (const struct saver *s = savers; s < savers + saver_count; s++) {
        const struct entry *e = ensemble_entry(s->path);
        char text[TEXT_BYTES];
        int len = read_file(s, text);
        if (len != (e->is_there ? e->stat.dataLength : -ENOENT) ||
            (len > 0 && memcmp(text, e->data, (size_t)len) != 0)) {
            timeline_fail("when all is calm, machine %d does not show the last version of %s: %d",
                          process_current()->machine->index, s->path, len);
        }
    }
}
