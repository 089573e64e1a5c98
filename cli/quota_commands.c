/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Quotas are znodes that clients write: /zookeeper/quota/PATH/zookeeper_limits has the limits of PATH, and
 * zookeeper_stats, which the server keeps up to date, what there is. No path with a quota may be below
 * another one.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/shell_quote.h"
#include "common/xalloc.h"
#include "cli/command_table.h"
#include "cli/print.h"
#include "common/proto/quota_text.h"
#include "cli/tree_paths.h"
#include "cli/tree_walk.h"

/* The path under which a quota's two znodes are. The caller frees. */
static char *quota_path(const char *path)
{
    return xasprintf("%s%s", QUOTA_ROOT, strcmp(path, "/") == 0 ? "" : path);
}

/* A session with a chroot cannot reach the znodes that hold the quotas. Returns true, and prints
 * the remedy, if the session has a chroot. */
static bool tell_of_chroot(const struct client *c, const char *path)
{
    if (!c->chroot[0]) {
        return false;
    }
    char *whole = xasprintf("%s%s", c->chroot, strcmp(path, "/") == 0 ? "" : path);
    char *word = shell_quote(whole);
    fprintf(stderr,
            "zkcli: quotas cannot be used through a chroot; leave %s out of -server, and give the "
            "path %s\n",
            c->chroot, word);
    free(word);
    free(whole);
    return true;
}

static int read_limits(struct client *c, const char *dir, const char *name,
                       struct quota_limits *limits)
{
    char *path = tree_path_join(dir, name);
    struct answer *a = client_get(c, path, false);
    int rc = client_wait(c, a, 0);
    if (rc == ZOK) {
        *limits = quota_text_parse(a->data, a->data_len > 0 ? (size_t)a->data_len : 0);
    }
    answer_free(a);
    free(path);
    return rc;
}

/* data NULL: null data. A znode that is there already is left alone. */
static int make(struct client *c, const char *path, const char *data)
{
    struct answer *a = client_create(c, path, data, data ? (int)strlen(data) : -1,
                                     &ZOO_OPEN_ACL_UNSAFE, ZOO_PERSISTENT, 0);
    int rc = client_wait(c, a, 0);
    answer_free(a);
    return rc == ZNODEEXISTS ? ZOK : rc;
}

static int write_limits(struct client *c, const char *dir, const char *name,
                        const struct quota_limits *limits, bool is_new)
{
    struct buf text = BUF_EMPTY;
    quota_text_print(limits, &text);
    char *data = buf_take_str(&text);
    char *path = tree_path_join(dir, name);
    int rc;
    if (is_new) {
        rc = make(c, path, data);
    } else {
        struct answer *a = client_set(c, path, data, (int)strlen(data), -1);
        rc = client_wait(c, a, 0);
        answer_free(a);
    }
    free(path);
    free(data);
    return rc;
}

/* ---- listquota ------------------------------------------------------------------------------- */

static json_t *limits_json(const struct quota_limits *l)
{
    return json_pack("{s:I, s:I, s:I, s:I}", "count", (json_int_t)l->count, "bytes",
                     (json_int_t)l->bytes, "countHardLimit", (json_int_t)l->count_hard,
                     "byteHardLimit", (json_int_t)l->bytes_hard);
}

static void print_limits(const char *what, const char *path, const struct quota_limits *limits)
{
    struct buf text = BUF_EMPTY;
    quota_text_print(limits, &text);
    char *line = buf_take_str(&text);
    printf("Output %s for %s %s\n", what, path, line);
    free(line);
}

static enum cli_status lacks_quota(struct cli *cli, int rc, const char *path)
{
    if (rc != ZNONODE) {
        return cli_refuse(cli, rc, path);
    }
    fprintf(stderr, "quota for %s does not exist.\n", path);
    tell_of_chroot(&cli->client, path);
    return CLI_FAILED;
}

enum cli_status command_listquota(struct cli *cli, const struct command_args *args)
{
    const char *path = args->operand[0];
    if (!cli_check_path(path)) {
        return CLI_MISUSED;
    }
    struct quota_limits limits;
    struct quota_limits stats;
    char *dir = quota_path(path);
    int rc = read_limits(&cli->client, dir, QUOTA_LIMITS_NAME, &limits);
    rc = rc == ZOK ? read_limits(&cli->client, dir, QUOTA_STATS_NAME, &stats) : rc;
    if (!cli->has_json) {
        fprintf(stderr, "absolute path is %s/%s\n", dir, QUOTA_LIMITS_NAME);
    }
    free(dir);
    if (rc != ZOK) {
        return lacks_quota(cli, rc, path);
    }
    if (cli->has_json) {
        print_json(json_pack("{s:s, s:o, s:{s:I, s:I}}", "path", path, "limits",
                             limits_json(&limits), "stats", "count", (json_int_t)stats.count,
                             "bytes", (json_int_t)stats.bytes));
    } else {
        print_limits("quota", path, &limits);
        print_limits("stat", path, &stats);
    }
    return CLI_OK;
}

/* ---- setquota -------------------------------------------------------------------------------- */

struct search {
    const char *own; /* the quota's znode of the path itself */
    char *found;     /* of another path; owned */
};

static void look_for_limits(void *arg, const char *path)
{
    struct search *s = arg;
    const char *slash = strrchr(path, '/');
    size_t len = (size_t)(slash - path);
    bool is_own = strlen(s->own) == len && strncmp(path, s->own, len) == 0;
    if (!s->found && !is_own && strcmp(slash + 1, QUOTA_LIMITS_NAME) == 0) {
        s->found = xstrndup(path + strlen(QUOTA_ROOT), len - strlen(QUOTA_ROOT));
    }
}

/* Looks above dir, which is the quota's znode of path. */
static int search_above(struct client *c, const char *dir, char **found)
{
    int rc = ZOK;
    char *above = xstrdup(dir);
    struct quota_limits limits;
    for (char *slash = strrchr(above, '/');
         rc == ZOK && !*found && slash - above >= (int)sizeof(QUOTA_ROOT);
         slash = strrchr(above, '/')) {
        *slash = '\0';
        rc = read_limits(c, above, QUOTA_LIMITS_NAME, &limits);
        if (rc == ZOK) {
            *found = xstrdup(above + strlen(QUOTA_ROOT));
        }
        rc = rc == ZNONODE ? ZOK : rc;
    }
    free(above);
    return rc;
}

/* Is there a quota above or below? Says so. */
static enum cli_status check_others(struct cli *cli, const char *path, const char *dir)
{
    struct search search = { .own = dir };
    char *failed = NULL;
    const char *where = "child";
    int rc = tree_paths_visit(&cli->client, dir, false, look_for_limits, &search, &failed);
    free(failed);
    if (!search.found && (rc == ZOK || rc == ZNONODE)) {
        where = "parent";
        rc = search_above(&cli->client, dir, &search.found);
    }
    if (search.found) {
        fprintf(stderr, "%s has a %s %s which has a quota\n", path, where, search.found);
        free(search.found);
        return CLI_FAILED;
    }
    return rc == ZOK || rc == ZNONODE ? CLI_OK : cli_refuse(cli, rc, path);
}

/* dir and what is missing above it. */
static int make_parents(struct client *c, const char *dir)
{
    int rc = ZOK;
    char *path = xstrdup(dir);
    for (char *slash = strchr(path + sizeof(QUOTA_ROOT), '/'); rc == ZOK && slash;
         slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        rc = make(c, path, NULL);
        *slash = '/';
    }
    free(path);
    return rc == ZOK ? make(c, dir, NULL) : rc;
}

static void merge(struct quota_limits *limits, const struct quota_limits *wanted)
{
    limits->count = wanted->count >= 0 ? wanted->count : limits->count;
    limits->bytes = wanted->bytes >= 0 ? wanted->bytes : limits->bytes;
    limits->count_hard = wanted->count_hard >= 0 ? wanted->count_hard : limits->count_hard;
    limits->bytes_hard = wanted->bytes_hard >= 0 ? wanted->bytes_hard : limits->bytes_hard;
    limits->has_hard = true;
}

static bool is_passed(int64_t limit, int64_t is)
{
    return limit >= 0 && limit < is;
}

static void warn(const struct quota_limits *limits, const struct quota_limits *stats)
{
    if (is_passed(limits->count, stats->count) || is_passed(limits->count_hard, stats->count)) {
        printf("[Warning]: the count quota you create is less than the existing count:%" PRId64
               "\n",
               stats->count);
    }
    if (is_passed(limits->bytes, stats->bytes) || is_passed(limits->bytes_hard, stats->bytes)) {
        printf("[Warning]: the bytes quota you create is less than the existing bytes:%" PRId64
               "\n",
               stats->bytes);
    }
}

static int set_limits(struct client *c, const char *dir, const struct quota_limits *wanted)
{
    struct quota_limits limits = QUOTA_NO_LIMITS;
    struct quota_limits stats = { 0 };
    int rc = read_limits(c, dir, QUOTA_LIMITS_NAME, &limits);
    bool is_new = rc == ZNONODE;
    if (is_new) {
        rc = make_parents(c, dir);
    }
    merge(&limits, wanted);
    rc = rc == ZOK ? write_limits(c, dir, QUOTA_LIMITS_NAME, &limits, is_new) : rc;
    rc = rc == ZOK && is_new ? write_limits(c, dir, QUOTA_STATS_NAME, &stats, true) : rc;
    rc = rc == ZOK ? read_limits(c, dir, QUOTA_STATS_NAME, &stats) : rc;
    if (rc == ZOK) {
        warn(&limits, &stats);
    }
    return rc;
}

static bool read_wanted(const struct command_args *args, struct quota_limits *wanted)
{
    const struct {
        const char *option;
        int64_t min;
        int64_t max;
        int64_t *limit;
    } limits[] = { { "n", 1, INT32_MAX, &wanted->count },
                   { "b", 0, INT64_MAX, &wanted->bytes },
                   { "N", 1, INT32_MAX, &wanted->count_hard },
                   { "B", 0, INT64_MAX, &wanted->bytes_hard } };
    *wanted = QUOTA_NO_LIMITS;
    for (size_t i = 0; i < sizeof(limits) / sizeof(limits[0]); i++) {
        const char *text = command_args_value(args, limits[i].option);
        char what[] = { '-', limits[i].option[0], '\0' };
        if (text && !cli_read_number(text, what, limits[i].min, limits[i].max, limits[i].limit)) {
            return false;
        }
    }
    return args->option_count > 0 || cli_show_usage("setquota") == CLI_OK;
}

enum cli_status command_setquota(struct cli *cli, const struct command_args *args)
{
    const char *path = args->operand[0];
    struct quota_limits wanted;
    if (!read_wanted(args, &wanted) || !cli_check_path(path)) {
        return CLI_MISUSED;
    }
    if (tell_of_chroot(&cli->client, path)) {
        return CLI_FAILED;
    }
    if (strcmp(path, "/") == 0 || strncmp(path, QUOTA_ROOT, strlen(QUOTA_ROOT)) == 0) {
        fprintf(stderr, "cannot set a quota %s: %s\n", path[1] ? "under the path" : "for",
                path[1] ? QUOTA_ROOT : "/");
        return CLI_FAILED;
    }
    struct answer *a = client_exists(&cli->client, path, false);
    int rc = client_wait(&cli->client, a, 0);
    answer_free(a);
    if (rc == ZNONODE) {
        fprintf(stderr, "%s does not exist.\n", path);
        return CLI_FAILED;
    }
    char *dir = quota_path(path);
    enum cli_status status = rc == ZOK ? check_others(cli, path, dir) : cli_refuse(cli, rc, path);
    if (status == CLI_OK) {
        rc = set_limits(&cli->client, dir, &wanted);
        status = rc == ZOK ? CLI_OK : cli_refuse(cli, rc, path);
    }
    /* No request shows a client that key. */
    if (status == CLI_OK && (wanted.count_hard >= 0 || wanted.bytes_hard >= 0) &&
        !cli->stdin_is_commands) {
        fputs("zkcli: a hard limit rejects writes only if every server has enforceQuota=true, "
              "which is off by default\n",
              stderr);
    }
    free(dir);
    return status;
}

/* ---- delquota -------------------------------------------------------------------------------- */

/* The quota's two znodes, and the parents that nothing else is below of. */
static int remove_quota(struct client *c, char *dir)
{
    char *own[] = { tree_path_join(dir, QUOTA_LIMITS_NAME), tree_path_join(dir, QUOTA_STATS_NAME) };
    struct answer *a = client_delete_all(c, own, 2);
    int rc = client_wait(c, a, 0);
    answer_free(a);
    free(own[0]);
    free(own[1]);
    while (rc == ZOK && strcmp(dir, QUOTA_ROOT) != 0) {
        a = client_delete(c, dir, -1);
        rc = client_wait(c, a, 0);
        answer_free(a);
        *strrchr(dir, '/') = '\0';
    }
    return rc == ZNOTEMPTY ? ZOK : rc;
}

static int drop_limits(struct client *c, char *dir, const struct command_args *args)
{
    struct quota_limits limits;
    int rc = read_limits(c, dir, QUOTA_LIMITS_NAME, &limits);
    if (rc != ZOK || args->option_count == 0) {
        return rc == ZOK ? remove_quota(c, dir) : rc;
    }
    limits.count = command_args_has(args, "n") ? -1 : limits.count;
    limits.bytes = command_args_has(args, "b") ? -1 : limits.bytes;
    limits.count_hard = command_args_has(args, "N") ? -1 : limits.count_hard;
    limits.bytes_hard = command_args_has(args, "B") ? -1 : limits.bytes_hard;
    return write_limits(c, dir, QUOTA_LIMITS_NAME, &limits, false);
}

enum cli_status command_delquota(struct cli *cli, const struct command_args *args)
{
    const char *path = args->operand[0];
    if (!cli_check_path(path)) {
        return CLI_MISUSED;
    }
    char *dir = quota_path(path);
    int rc = drop_limits(&cli->client, dir, args);
    free(dir);
    if (rc == ZNONODE) {
        printf("Quota does not exist for %s\n", path);
        if (isatty(STDERR_FILENO)) { /* the command succeeds, so a script must stay silent */
            tell_of_chroot(&cli->client, path);
        }
        return CLI_OK;
    }
    return rc == ZOK ? CLI_OK : cli_refuse(cli, rc, path);
}
