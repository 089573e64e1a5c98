/* SPDX-License-Identifier: Apache-2.0 */
#include "ctl/roster.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "common/xalloc.h"
#include "ctl/base/files.h"
#include "ctl/base/mount.h"
#include "ctl/base/say.h"

/* ---- for a follower -------------------------------------------------------------------------- */

/* A record that cannot be read is replaced, which loses only its time. Returns only an outage. */
static int load(struct roster_member *own, const struct group *g, const char *path)
{
    int err = mount_check_session(g->hosts);
    if (!err && own->role == ROSTER_LASTING) {
        err = group_make_quiet_directory(g->members);
    }
    err = err ? err : files_read_report(path, &own->record);
    if (mount_is_outage(mount_name_outage(g->hosts, err))) {
        return err;
    }
    bool exists = own->record.state != REPORT_NONE;
    bool is_valid = exists && own->record.state != REPORT_UNKNOWN;
    if (own->role == ROSTER_EPHEMERAL && exists) {
        exists = unlink(path) != 0; /* a record that must stay is at least kept true */
    }
    if (!is_valid) {
        own->record = (struct report){ .state = REPORT_PENDING };
    }
    snprintf(own->record.host, sizeof(own->record.host), "%s", g->name);
    own->state = is_valid ? ROSTER_STORED : ROSTER_UNSTORED;
    if (!exists && own->role != ROSTER_LASTING) {
        own->state = ROSTER_NO_RECORD;
    }
    return 0;
}

static int store(struct roster_member *own, const struct group *g, const char *path)
{
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    int err = fd < 0 ? -errno : files_overwrite_report(fd, &own->record);
    files_close(fd);
    if (err == -ENOENT && own->role != ROSTER_LASTING) {
        own->state = ROSTER_NO_RECORD;
        return 0;
    }
    if (err == -ENOENT) {
        err = group_make_quiet_directory(g->members);
        err = err ? err : files_store_report(path, &own->record);
    }
    own->state = err ? ROSTER_UNSTORED : ROSTER_STORED;
    return err;
}

static bool needs_store(const struct roster_member *own, const struct group *g, const char *path)
{
    if (own->state == ROSTER_REFUSED) {
        return own->had_directory != (access(g->members, F_OK) == 0);
    }
    return own->state == ROSTER_UNSTORED || (access(path, F_OK) != 0 && errno == ENOENT);
}

static void note_refusal(struct roster_member *own, const struct group *g, int err)
{
    own->state = ROSTER_REFUSED;
    own->had_directory = access(g->members, F_OK) == 0;
    if (err != own->error) {
        say("the group will not notice if this host is absent, because it cannot write in %s: %s%s",
            g->members, say_reason(err),
            err == -EACCES ? "; give that directory the ACL of turns" : "");
    }
    own->error = err;
}

void roster_keep(struct roster_member *own, const struct group *g, const struct report *status,
                 struct monitor *m)
{
    char *path = xasprintf("%s/%s", g->members, g->name);
    int err = own->state == ROSTER_UNREAD ? load(own, g, path) : 0;
    if (!err && own->state != ROSTER_NO_RECORD) {
        bool has_changed = report_update_record(&own->record, status, time(NULL));
        /* A record that was refused vouches for nothing new, so one attempt a version suffices. */
        if (has_changed && (own->state != ROSTER_REFUSED || status->state == REPORT_APPLIED)) {
            own->state = ROSTER_UNSTORED;
        }
        err = needs_store(own, g, path) ? store(own, g, path) : 0;
    }
    if (err == -ENOENT || err == -ESTALE || mount_is_outage(mount_name_outage(g->hosts, err))) {
        monitor_look_again(m);
    } else if (err) {
        note_refusal(own, g, err);
    }
    free(path);
}

void roster_watch(const struct group *g, struct monitor *m)
{
    char *group_path = files_parent(g->members);
    (void)monitor_add(m, group_path, files_base_name(g->members));
    (void)monitor_add(m, g->members, g->name);
    free(group_path);
}

/* ---- for `wait` and `publish` ---------------------------------------------------------------- */

static int is_host(const struct dirent *e)
{
    return words_is_name(e->d_name);
}

int roster_list(struct roster_list *list, const struct group *g)
{
    *list = (struct roster_list){ 0 };
    group_make_quiet_in_advance(g, g->members);
    int count = scandir(g->members, &list->names, is_host, alphasort);
    int err = count >= 0 || errno == ENOENT ? 0 : -errno;
    if (err == -ENOTDIR) {
        /* The znode shows as a file if it may not be read, or if it has data and no children. */
        err = files_is_unreadable(g->members) ? -EACCES : 0;
    }
    list->count = count < 0 ? 0 : count;
    list->denial = mount_is_permanent(err) ? err : 0;
    return list->denial ? 0 : err;
}

static void add_absent(struct census *c, const char *name, const struct report *record)
{
    char date[32] = "";
    struct tm utc;
    const time_t since = (time_t)record->since_s;
    bool has_content = report_has_content(record, c->version);
    const char *what = "its record cannot be read";
    if (record->state == REPORT_APPLIED) {
        what = has_content ? "has had this version since "
                           : "lacks this version, and has had its own since ";
        strftime(date, sizeof(date), "%Y-%m-%dT%H:%M:%SZ", gmtime_r(&since, &utc));
    } else if (record->state == REPORT_PENDING) {
        what = "has never applied a version";
    } else if (record->state == REPORT_RUNNING) {
        what = "may have any version, because it left during a reload";
    } else if (record->state == REPORT_FAILED) {
        what = "may have any version, because it had failed when it left";
    }
    char *message = xasprintf("%s%s", what, date);
    census_add_absent(c, name, !has_content, message);
    free(message);
}

int roster_add_absent(const struct roster_list *list, const struct group *g, struct census *c)
{
    int err = 0;
    c->roster_error = list->denial;
    for (int i = 0; i < list->count && !err; i++) {
        const char *name = list->names[i]->d_name;
        if (census_find(c, name)) {
            continue;
        }
        struct report record;
        char *path = xasprintf("%s/%s", g->members, name);
        err = files_read_report(path, &record);
        if (err && !mount_is_outage(err)) {
            record = (struct report){ .state = REPORT_UNKNOWN };
            err = 0;
        }
        if (!err && (record.state != REPORT_NONE || access(path, F_OK) == 0)) {
            add_absent(c, name, &record);
        }
        free(path);
    }
    return err;
}

void roster_list_fini(struct roster_list *list)
{
    while (list->count > 0) {
        free(list->names[--list->count]);
    }
    free(list->names);
}
