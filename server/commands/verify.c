/* SPDX-License-Identifier: Apache-2.0 */
#include "server/commands/verify.h"

#include <argp.h>
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/number.h"
#include "common/progress.h"
#include "common/xalloc.h"
#include "server/commands/arguments.h"
#include "server/commands/verify_walk.h"
#include "client/option_list.h"

enum { EXIT_EQUAL = 0, EXIT_DIFFERENT = 1, EXIT_TROUBLE = 2 };

enum {
    LINES_MAX = 20,
    ROWS_MAX = 100, /* with more subtrees than that, only those that differ are shown */
};

enum option_key { OPTION_DEPTH = 256, OPTION_ALL, OPTION_AUTH_FILE, OPTION_QUIET };

struct options {
    const char *addresses[2];
    int depth;
    bool all;
    bool quiet;
    const char *auth_file; /* NULL: none */
    struct auth_list auths; /* from auth_file */
    struct security security;
};

static const struct argp_option option_table[] = {
    { "depth", OPTION_DEPTH, "N", 0,
      "one line for each subtree at depth N (default 1); 0: one for the whole tree", 0 },
    { "all", OPTION_ALL, NULL, 0, "name every znode that differs, and every subtree", 0 },
    { "auth-file", OPTION_AUTH_FILE, "FILE", 0,
      "credentials for znodes with a restrictive ACL, one SCHEME:AUTH per line", 0 },
    { NULL, 'o', "OPTIONS", 0,
      "TLS and login options for both servers, as for zkcli: tls,tls_ca=FILE,kerberos ...", 0 },
    { "quiet", OPTION_QUIET, NULL, 0, "print nothing; only set the exit status", 0 },
    { 0 },
};

static const char program_doc[] =
    "Compares the trees of two servers, zkserver's or Apache's: paths, data, ACLs and Stat of "
    "every znode, ephemerals included. The trees may change meanwhile.\v"
    "Exit status: 0 equal, 1 different, 2 comparison failed or incomplete.";

/* Prints and frees an error. True: there is none. */
static bool report(char *error)
{
    bool ok = !error;
    if (error) {
        fprintf(stderr, "zkserver verify: %s\n", error);
    }
    free(error);
    return ok;
}

static error_t parse_option(int key, char *arg, struct argp_state *state)
{
    struct options *options = state->input;
    switch (key) {
    case OPTION_DEPTH: {
        int64_t depth = 0;
        if (!number_parse(arg, 10, 0, INT_MAX, &depth)) {
            argp_error(state, "%s is not a depth", arg);
        }
        options->depth = (int)depth;
        return 0;
    }
    case OPTION_ALL:
        options->all = true;
        return 0;
    case OPTION_AUTH_FILE:
        options->auth_file = arg;
        return 0;
    case 'o': {
        char *error = option_list_parse(&options->security, arg);
        return report(error) ? 0 : EINVAL;
    }
    case OPTION_QUIET:
        options->quiet = true;
        return 0;
    case ARGP_KEY_ARG:
        if (state->arg_num > 1) {
            argp_error(state, "too many arguments");
        }
        if (strchr(arg, '@')) { /* which may follow a password */
            argp_error(state, "expected HOST:PORT; give a login with -o auth_file=FILE");
        }
        options->addresses[state->arg_num] = arg;
        return 0;
    case ARGP_KEY_END:
        if (!options->addresses[1]) {
            argp_error(state, "two servers are needed");
        }
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

/* ---- progress and report --------------------------------------------------------------------- */

static struct progress progress; /* one comparison a process */

static void print_progress(const struct verify_walk *w)
{
    progress_show(&progress, "%" PRIu64 " znodes compared, %zu to be read again", w->compared,
                  w->suspect_count);
}

static void print_row(const char *mark, const struct verify_total *total, const char *path)
{
    printf("%s %12" PRIu64 "  %016" PRIx64 "  %s\n", mark, total->znodes, total->digest, path);
}

static bool is_equal(const struct verify_subtree *s)
{
    return s->different == 0 && s->sides[0].znodes == s->sides[1].znodes &&
           s->sides[0].digest == s->sides[1].digest;
}

static int compare_paths(const void *one, const void *other)
{
    const struct verify_subtree *const *a = one;
    const struct verify_subtree *const *b = other;
    return strcmp((*a)->path, (*b)->path);
}

/* The subtrees that are there, by their paths. The caller frees the array. */
static struct verify_subtree **sorted_subtrees(const struct verify_walk *w, size_t *count)
{
    *count = 0;
    size_t room = 0;
    list_for_each (it, &w->subtrees) {
        room++;
    }
    struct verify_subtree **rows = xcalloc(room + 1, sizeof(struct verify_subtree *));
    list_for_each (it, &w->subtrees) {
        struct verify_subtree *s = list_entry(it, struct verify_subtree, all);
        if (s->sides[0].znodes > 0 || s->sides[1].znodes > 0) {
            rows[(*count)++] = s;
        }
    }
    qsort(rows, *count, sizeof(struct verify_subtree *), compare_paths);
    return rows;
}

static void print_subtrees(const struct verify_walk *w, bool all)
{
    size_t count;
    struct verify_subtree **rows = sorted_subtrees(w, &count);
    size_t hidden = 0;
    printf("        znodes  digest            subtree\n");
    for (size_t i = 0; i < count; i++) {
        const struct verify_subtree *s = rows[i];
        if (!is_equal(s)) {
            print_row("<", &s->sides[0], s->path);
            print_row(">", &s->sides[1], s->path);
        } else if (all || count <= ROWS_MAX) {
            print_row(" ", &s->sides[0], s->path);
        } else {
            hidden++;
        }
    }
    if (hidden > 0) {
        printf("and %zu more subtrees, which are equal\n", hidden);
    }
    free(rows);
}

static void print_report(const struct verify_walk *w, bool all)
{
    print_subtrees(w, all);
    if (w->line_count > 0) {
        fwrite(buf_head(&w->lines), 1, buf_readable(&w->lines), stdout);
    }
    if (w->line_count > w->lines_max) {
        printf("and %zu more\n", w->line_count - w->lines_max);
    }
    if (w->unreadable > 0) {
        printf("not compared: %" PRIu64 " znodes that may not be read, nor what is below them\n",
               w->unreadable);
    }
    if (w->unsettled > 0) {
        printf("not compared: %" PRIu64 " znodes that change all the time\n", w->unsettled);
    }
    if (w->different > 0) {
        printf("different: %" PRIu64 " of %" PRIu64 " znodes (< %s, > %s)\n", w->different,
               w->compared, w->sessions[0].address, w->sessions[1].address);
    } else {
        printf("equal: %" PRIu64 " znodes\n", w->compared - w->unreadable - w->unsettled);
    }
}

/* ---- the command ----------------------------------------------------------------------------- */

/* has_login: the connection has used the sasl entry already. */
static bool send_identities(struct verify_session *session, const struct auth_list *auths,
                            bool has_login)
{
    bool ok = true;
    for (size_t i = 0; ok && i < auths->count; i++) {
        const struct auth *auth = &auths->entry[i];
        if (!has_login || strcmp(auth->scheme, "sasl") != 0) {
            ok = verify_session_auth(session, auth->scheme, auth->credentials);
        }
    }
    return ok;
}

static bool open_sessions(struct verify_session sessions[2], const struct options *options,
                          struct tls_context *tls)
{
    bool ok = true;
    for (int i = 0; i < 2; i++) {
        const struct connection_plan plan = { .security = &options->security,
                                              .tls = tls,
                                              .host = options->addresses[i],
                                              .may_wait = true };
        ok = verify_session_init(&sessions[i], &plan) && ok;
        ok = ok && send_identities(&sessions[i], &options->security.auths, true) &&
             send_identities(&sessions[i], &options->auths, false);
    }
    return ok;
}

static int compare(struct verify_session sessions[2], const struct options *options)
{
    struct verify_walk w;
    verify_walk_init(&w, sessions, options->depth, options->all ? SIZE_MAX : LINES_MAX);
    w.on_progress = options->quiet ? NULL : print_progress;
    int status = EXIT_TROUBLE;
    progress_begin(&progress);
    bool is_done = verify_walk_run(&w);
    progress_end(&progress);
    if (is_done) {
        if (!options->quiet) {
            print_report(&w, options->all);
        }
        bool complete = w.unreadable == 0 && w.unsettled == 0;
        status = w.different > 0 ? EXIT_DIFFERENT : complete ? EXIT_EQUAL : EXIT_TROUBLE;
    } else if (w.error) {
        fprintf(stderr, "zkserver verify: %s\n", w.error);
    }
    verify_walk_fini(&w);
    return status;
}

static int run(struct options *options)
{
    struct security *security = &options->security;
    struct tls_context *tls = NULL;
    char *error = NULL;
    if ((!options->auth_file ||
         auth_file_read_unchecked(options->auth_file, &options->auths, &error) == 0) &&
        security_read_jaas(security, &error) == 0 && security_check(security, &error) == 0 &&
        security_begin(security, &error) == 0) {
        tls = security_load_tls(security, &error);
    }
    if (!report(error)) {
        return EXIT_TROUBLE;
    }
    struct verify_session sessions[2];
    int status = open_sessions(sessions, options, tls) ? compare(sessions, options) : EXIT_TROUBLE;
    for (int i = 0; i < 2; i++) {
        if (sessions[i].error) {
            fprintf(stderr, "zkserver verify: %s\n", sessions[i].error);
        }
        verify_session_fini(&sessions[i]);
    }
    tls_context_unref(tls);
    return status;
}

int verify_main(int argc, char **argv)
{
    static const struct argp argp = { option_table, parse_option, "HOST:PORT HOST:PORT",
                                      program_doc,  NULL,         NULL,
                                      NULL };
    struct options options = { .depth = 1 };
    argp_err_exit_status = EXIT_TROUBLE;
    int status =
        arguments_parse(&argp, argc, argv, 0, &options) == 0 ? run(&options) : EXIT_TROUBLE;
    security_fini(&options.security);
    auth_list_fini(&options.auths);
    return fflush(stdout) == 0 && !ferror(stdout) ? status : EXIT_TROUBLE;
}
