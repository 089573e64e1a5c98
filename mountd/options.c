/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/options.h"

#include <errno.h>
#include <fuse_opt.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/buf.h"
#include "common/install_path.h"
#include "common/log.h"
#include "common/spelling.h"
#include "common/xalloc.h"
#include "fusefs/options/option_rows.h"

enum { POSITIONAL_MAX = 2 };

/* Defaults of mount_timeout. With keep_trying it is just long enough for a healthy ensemble, so that a wrong chroot or identity
 * is still reported to the caller. */
enum { MOUNT_TIMEOUT_UNSET = -1, MOUNT_TIMEOUT_MS = 30000, MOUNT_TIMEOUT_NOFAIL_MS = 1000 };
enum { MOUNT_TIMEOUT_CACHE_MS = 5000 };

#define AT(field) offsetof(struct mountd_options, field)

/* clang-format off */
static const struct option_row command_rows[] = {
    FLAG("--help", help, "print this text"), FLAG("-h", help, NULL),
    FLAG("--version", version, "print the version"), FLAG("-V", version, NULL),
    FLAG("--print-config", print_config, "print the effective options and exit"),
    FLAG("-f", foreground, "stay in the foreground, log to stderr"),
    FLAG("-d", fs.debug, "log each request; implies -f"),
    FLAG("--embedded", is_embedded, NULL),
    VALUE("--embedded=", OPTION_STRING, embedded_dir, 0, 0, "DIR",
          "start a private server with its data in DIR; without\n"
          "=DIR in $XDG_STATE_HOME/zkfs or ~/.local/state/zkfs"),
    { .templ = NULL },
};

static const struct option_row o_rows[] = {
    OPTION_HEADING("Starting and ending"),
    VALUE("mount_timeout=", OPTION_TIME, mount_timeout_ms, 0, TIME_MS_MAX, "SECONDS",
          "how long to wait for the ensemble; 0: not at all\n(30; with cache_dir 5; with keep_trying 1)"),
    FLAG("keep_trying", nofail, "mount even if no server answers, and keep trying;\nfail turns it off"),
    FLAG("nofail", nofail, "as keep_trying; in fstab, write both"),
    UNFLAG("fail", nofail, NULL),
    FLAG("auto_unmount", auto_unmount, "unmount when the daemon is killed (on for an\nautomount); no_auto_unmount turns it off"),
    UNFLAG("no_auto_unmount", auto_unmount, NULL),
    FLAG("auto_unmount", has_auto_unmount, NULL), FLAG("no_auto_unmount", has_auto_unmount, NULL),
    FLAG("takeover", takeover, "replace the running daemon of MOUNTPOINT"),
    VALUE("takeover_timeout=", OPTION_TIME, takeover_timeout_ms, 0, TIME_MS_MAX, "SECONDS",
          "how long calls wait for a new daemon (15)"),
    FLAG("remount", is_remount, NULL),
    /* The kernel shows them in the mount table, from which mount(8) takes the options of a remount. */
    IGNORED("user_id="), IGNORED("group_id="), IGNORED("max_read="),

    OPTION_HEADING("The private server"),
    FLAG("embedded", is_embedded, NULL),
    PATH("embedded=", embedded_dir, IN_TAKEOVER, "DIR", "as --embedded, for fstab"),
    VALUE("embedded_port=", OPTION_INT, ports.client, 0, UINT16_MAX, "PORT",
          "client port of the private server, or the next\nfree one (0: the last one, or any)"),
    VALUE("embedded_admin_port=", OPTION_INT, ports.admin, 0, UINT16_MAX, "PORT",
          "port of its status page, or the next free one\n(0: none)"),

    /* The first of the file system's own rows, debug, continues this group. */
    OPTION_HEADING("The process and its log"),
    PATH("pid_file=", pid_file, IN_TAKEOVER, "FILE", "write the daemon's process id to FILE"),
    PATH("log_file=", log_file, IN_BACKGROUND, "FILE", "log to FILE (the journal or syslog)"),
    { "log_level=", OPTION_CHOICE, AT(log_level), 0, 0, "error|warn|info|debug|trace",
      "LEVEL", "error, warn, info, debug or trace (info)", OPTION_NO_PATH },
    { .templ = NULL },
};
/* clang-format on */

/* ---- what mount(8) passes to a helper ------------------------------------------------------- */

static bool is_mount_helper(const char *program)
{
    const char *slash = strrchr(program, '/');
    return strncmp(slash != NULL ? slash + 1 : program, "mount.", 6) == 0;
}

/* libfuse drops the backslash before any character in a list of options. Returns the list with the
 * backslash of each \xNN doubled, because systemd-escape puts that sequence into file names. */
static char *protect_hex_escapes(const char *list)
{
    struct buf out = BUF_EMPTY;
    for (const char *at = list; *at; at++) {
        if (at[0] == '\\' && at[1] == 'x' && strspn(at + 2, "0123456789abcdef") >= 2) {
            buf_append_str(&out, "\\");
        } else if (at[0] == '\\' && at[1] != '\0') {
            buf_append(&out, at++, 1);
        }
        buf_append(&out, at, 1);
    }
    return buf_take_str(&out);
}

/* Copies the command line, without the switches that mount(8) adds to a helper's. -n, -v and -w ask for nothing: zkfs writes no
 * mtab, prints its warnings anyway, and gets rw as an option. */
static int args_copy(struct mountd_options *o, int argc, char *argv[], struct fuse_args *args,
                     char **error)
{
    bool is_helper = argc > 0 && is_mount_helper(argv[0]);
    fuse_opt_add_arg(args, "zkfs");
    for (int i = 1; i < argc; i++) {
        const char *arg = argv[i];
        if (is_helper && strncmp(arg, "-N", 2) == 0) {
            *error =
                xstrdup("-N: cannot mount in another namespace; run `nsenter --mount=NAMESPACE "
                        "mount ...` instead");
            return -EINVAL;
        }
        if (is_helper && strcmp(arg, "-t") == 0) {
            i++;
            continue;
        }
        if (is_helper && arg[0] == '-' && arg[1] != '\0' &&
            arg[1 + strspn(arg + 1, "sfnvw")] == '\0') {
            o->fake = o->fake || strchr(arg, 'f') != NULL;
            o->fs.is_sloppy = o->fs.is_sloppy || strchr(arg, 's') != NULL;
            continue;
        }
        bool is_list = strncmp(arg, "-o", 2) == 0 || strcmp(argv[i - 1], "-o") == 0;
        char *copy = is_list ? protect_hex_escapes(arg) : xstrdup(arg);
        if (fuse_opt_add_arg(args, copy) != 0) {
            xalloc_fail();
        }
        free(copy);
    }
    return 0;
}

/* ---- positional arguments ------------------------------------------------------------------- */

struct positionals {
    char *values[POSITIONAL_MAX]; /* owned, as the next */
    char *bad_option;
    int count; /* all there were, also beyond the two */
};

static void positionals_free(struct positionals *p)
{
    free(p->values[0]);
    free(p->values[1]);
    free(p->bad_option);
}

static int on_rest(void *arg, const char *text, int key, struct fuse_args *outargs)
{
    (void)outargs;
    struct positionals *p = arg;
    if (key == FUSE_OPT_KEY_NONOPT) {
        if (p->count < POSITIONAL_MAX) {
            p->values[p->count] = xstrdup(text);
        }
        p->count++;
        return 0;
    }
    if (*text == '-' && p->bad_option == NULL) {
        p->bad_option = xstrdup(text);
    }
    return 1; /* an -o option, for the file system */
}

/* HOSTS MOUNTPOINT, or MOUNTPOINT alone with an embedded server; there fstab needs a first
 * field, and "none" or "embedded" will do. */
static int positionals_apply(struct mountd_options *o, const struct positionals *p, char **error)
{
    if (p->bad_option != NULL) {
        struct spelling s = { .typed = p->bad_option };
        option_table_offer(command_rows, &s);
        *error = option_describe_unknown(&s);
        return -EINVAL;
    }
    int wanted = o->is_embedded && p->count != 2 ? 1 : 2;
    if (p->count != wanted) {
        *error = xstrdup(o->is_embedded ? "expected MOUNTPOINT; see --help"
                                        : "expected HOSTS and MOUNTPOINT; see --help");
        return -EINVAL;
    }
    o->mountpoint = xstrdup(p->values[wanted - 1]);
    o->prints_address = wanted == 1;
    if (!o->is_embedded) {
        return fusefs_options_set_hosts(&o->fs, p->values[0], error);
    }
    if (wanted == 2 && strcmp(p->values[0], "none") != 0 && strcmp(p->values[0], "embedded") != 0) {
        *error = xasprintf("%s: an embedded server and an ensemble exclude each other; to name the "
                           "server's data directory, write --embedded=DIR",
                           p->values[0]);
        return -EINVAL;
    }
    return 0;
}

/* ---- the whole line ------------------------------------------------------------------------- */

static void mountd_options_init(struct mountd_options *o)
{
    *o = (struct mountd_options){
        .mount_timeout_ms = MOUNT_TIMEOUT_UNSET,
        .takeover_timeout_ms = 15000,
        .log_level = LOG_INFO,
    };
    fusefs_options_init(&o->fs);
}

const struct option_row *mountd_options_rows(void)
{
    return o_rows;
}

void mountd_options_fini(struct mountd_options *o)
{
    fusefs_options_fini(&o->fs);
    free(o->source);
    free(o->mountpoint);
    for (const struct option_row *row = o_rows; row->templ != NULL; row++) {
        char **text = option_row_string(row, o);
        if (text != NULL) {
            free(*text);
        }
    }
    *o = (struct mountd_options){ 0 };
}

static int parse(struct mountd_options *o, struct fuse_args *args, char **error)
{
    int err = option_table_parse(command_rows, args, o, error);
    if (err != 0 || o->help || o->version) {
        return err;
    }
    err = option_table_parse(o_rows, args, o, error);
    if (err != 0) {
        return err;
    }
    o->is_embedded = o->is_embedded || o->embedded_dir != NULL;
    if (!o->is_embedded && (o->ports.client != 0 || o->ports.admin != 0)) {
        *error = xstrdup("embedded_port= and embedded_admin_port= need --embedded");
        return -EINVAL;
    }
    struct positionals p = { .count = 0 };
    fuse_opt_parse(args, &p, NULL, on_rest);
    err = positionals_apply(o, &p, error);
    if (err == 0) {
        o->source = p.count == 2 ? xstrdup(p.values[0]) : NULL;
        o->fs.source = o->source;
        o->fs.other_rows = o_rows;
        err = fusefs_options_parse(&o->fs, args, error);
        o->fs.source = NULL;
    }
    if (o->mount_timeout_ms == MOUNT_TIMEOUT_UNSET) {
        o->mount_timeout_ms = o->nofail         ? MOUNT_TIMEOUT_NOFAIL_MS
                              : o->fs.cache_dir ? MOUNT_TIMEOUT_CACHE_MS
                                                : MOUNT_TIMEOUT_MS;
    }
    if (err == 0 && o->is_embedded && o->fs.security.has_tls) {
        *error = xstrdup("the embedded server does not support TLS: leave out the option tls");
        err = -EINVAL;
    }
    if (err == 0 && o->is_embedded && security_has_login(&o->fs.security)) {
        *error = xstrdup("the embedded server does not support SASL: leave out the login options");
        err = -EINVAL;
    }
    positionals_free(&p);
    o->foreground = o->foreground || o->fs.debug;
    if (o->fs.debug && o->log_level < LOG_DEBUG) {
        o->log_level = LOG_DEBUG;
    }
    return err;
}

int mountd_options_parse(struct mountd_options *o, int argc, char *argv[], char **error)
{
    *error = NULL;
    mountd_options_init(o);
    struct fuse_args args = FUSE_ARGS_INIT(0, NULL);
    int err = args_copy(o, argc, argv, &args, error);
    if (err == 0) {
        err = parse(o, &args, error);
    }
    fuse_opt_free_args(&args);
    return err;
}

void mountd_options_help(void)
{
    struct buf text = BUF_EMPTY;
    buf_append_str(&text,
                   "usage: zkfs HOSTS[/CHROOT] MOUNTPOINT [-o OPTION[,OPTION...]] [options]\n"
                   "       zkfs --embedded[=DIR] MOUNTPOINT [-o OPTION[,OPTION...]] [options]\n"
                   "\n"
                   "Mounts a ZooKeeper tree. HOSTS is HOST[:PORT][,HOST[:PORT]...].\n"
                   "\n"
                   "options:\n");
    option_table_help(command_rows, &text);
    buf_append_str(&text, "\n-o options (defaults in parentheses):\n");
    option_table_help(o_rows, &text);
    fusefs_options_help(&text);
    char *docs = install_path_of_docs("zkfs");
    buf_printf(&text,
               "\nUnmount with `fusermount3 -u MOUNTPOINT` or umount(8).\n"
               "`man zkfs` has examples. The documentation is in\n%s.\n"
               "\nexamples:\n"
               "  # Try zkfs on a private server.\n"
               "  $ mkdir zk && zkfs --embedded zk\n"
               "  # Let all local users read the subtree /app of an ensemble.\n"
               "  $ zkfs zk1,zk2,zk3/app /mnt/zk -o ro,allow_other\n",
               docs);
    free(docs);
    fwrite(text.data, 1, text.len, stdout);
    buf_fini(&text);
}

void mountd_options_print(const struct mountd_options *o)
{
    struct buf text = BUF_EMPTY;
    buf_printf(&text, "mountpoint=%s\n", o->mountpoint);
    buf_printf(&text, "foreground=%s\n", o->foreground ? "true" : "false");
    option_table_print(o_rows, o, &text);
    fusefs_options_print(&o->fs, &text);
    fusefs_options_print_layout(&o->fs, &text);
    fwrite(text.data, 1, text.len, stdout);
    buf_fini(&text);
}
