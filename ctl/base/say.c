/* SPDX-License-Identifier: Apache-2.0 */
#include "ctl/base/say.h"

#include <errno.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/xalloc.h"
#include "ctl/base/denial.h"
#include "ctl/base/error_stream.h"
#include "ctl/base/program.h"
#include "ctl/core/words.h"

static uint64_t last_hash;

/* Writes the line with SIGTTOU blocked. zkfsctl also prints from background process groups, which
 * `stty tostop` would otherwise stop. */
static void print_line(const struct buf *line)
{
    sigset_t ttou;
    sigset_t before;
    sigemptyset(&ttou);
    sigaddset(&ttou, SIGTTOU);
    sigprocmask(SIG_BLOCK, &ttou, &before);
    error_stream_write(buf_head(line), buf_readable(line));
    sigprocmask(SIG_SETMASK, &before, NULL);
}

void say(const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    char *text = xvasprintf(format, ap);
    va_end(ap);
    struct buf line = BUF_EMPTY;
    buf_append_str(&line, "zkfsctl: ");
    words_escape(&line, text, strlen(text), WORDS_TERMINAL);
    buf_append_str(&line, "\n");
    print_line(&line);
    last_hash = words_hash(WORDS_HASH_START, text, strlen(text));
    buf_fini(&line);
    free(text);
}

/* Prints the text unless it repeats the previous message, and frees it. */
static void say_once(char *take_text)
{
    if (words_hash(WORDS_HASH_START, take_text, strlen(take_text)) != last_hash) {
        say("%s", take_text);
    }
    free(take_text);
}

bool say_has_terminal(void)
{
    return isatty(STDERR_FILENO);
}

void say_waiting(const char *format, ...)
{
    if (say_has_terminal()) {
        va_list ap;
        va_start(ap, format);
        say_once(xvasprintf(format, ap));
        va_end(ap);
    }
}

const char *say_reason(int err)
{
    switch (-err) {
    case EMEDIUMTYPE:
        return "not on a zkfs mount";
    case ENOPKG:
        return "the mount has no control directory; with control_name=, set ZKFS_CONTROL_NAME";
    case ETOOMANYREFS:
        return "inotify is at its limit; raise fs.inotify.max_user_instances or max_user_watches";
    case EHOSTDOWN:
        return "the mount has no server";
    case ETIMEDOUT:
        return "no answer in time";
    case CTL_ELOCKED:
        return "it is locked";
    case ENOLCK:
        return "No locks available; if the mount has lock_dir= or layout=, its log says whether it "
               "may not create the directory for locks";
    case CTL_EOWNER:
        return "this user may not give the new file its owner and group; chown the installed file "
               "to this user and its group, or choose those with --owner";
    case CTL_EMOUNTPOINT:
        return "it is a mount point, which a rename cannot replace; mount its directory instead";
    case CTL_ENOROOM:
        return "Disk quota exceeded: a consumer needs 4 free znodes and 512 bytes; raise the limit "
               "with `zkcli setquota`, or move some items out of the queue";
    case CTL_ENOREADER:
        return "the command has failed, and its standard output or error has no reader; the item "
               "stays in the queue";
    case CTL_EOWNACL:
        return "Permission denied: acl= does not admit this mount, so other hosts may be denied "
               "too; check its networks and logins";
    case CTL_ENEWDIR:
        return "Is a directory, but was a file; if it is an application's parent znode, add it to "
               "the mount's dirs=, and restart the follower";
    case CTL_ECOUNTER:
        return "the lock is contended, and its sequence counter has stopped; remove its directory "
               "while it is free";
    case CTL_EPARENT:
        return "it shows as a file, but has had children; if Curator or kazoo locks it, give "
               "--directory or add it to dirs= on all mounts, and otherwise create the file anew";
    case CTL_ELOCKFILE:
        return "Not a directory: it is an empty file, which others may lock as a file; remove it "
               "while it is free, and give --directory to every zkfsctl lock of this path";
    case CTL_EDEPTH:
        return "Too many levels of symbolic links or directories: the limit is 32 levels; "
               "check for a link to a parent directory";
    case CTL_ESIZE:
        return "File too large: the limit is 64 MiB and 200,000 entries in total";
    case CTL_ECHANGING:
        return "the directory changes faster than it can be read as one version";
    case CTL_EUNFINISHED:
        return "the file is new, and its writer has not closed it yet; if the writer has failed, "
               "save or delete the file";
    case CTL_ECONFINED:
        return "something is mounted below the directory or its parent, or the mount's daemon "
               "cannot see this process in /proc; the daemon's log says which";
    case CTL_EREQUEST:
        return "the directory does not fit one ZooKeeper request, which is about 1 MB by default";
    case CTL_ENAME:
        return "ZooKeeper or the mount does not allow one of the names, such as a name with a "
               "control character or an emoji";
    case CTL_ESPECIAL:
        return "it is a symbolic link or a special file, which a published directory cannot have";
    case CTL_EEPHEMERAL:
        return "it is an ephemeral znode, which a published directory cannot have";
    case CTL_EDIRDATA:
        return "the directory's znode holds data, which a published directory cannot have";
    case ESHUTDOWN:
        return "the mount's daemon is stopping";
    case ENOTCONN:
        return "the mount's daemon has ended";
    default:
        return strerror(-err);
    }
}

int say_cannot(const char *verb, const char *path, int err)
{
    if (err != -EINTR) {
        char *denial = denial_describe(path, err);
        say_once(xasprintf("cannot %s %s: %s", verb, path, denial ? denial : say_reason(err)));
        free(denial);
    }
    return CTL_EXIT_UNAVAILABLE;
}
