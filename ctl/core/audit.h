/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_CORE_AUDIT_H
#define CTL_CORE_AUDIT_H

/* Decides which findings `zkfsctl check` reports for a mount. This module does no I/O. */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/findings.h"
#include "common/member_state.h"

/* The checks, with the most harmful finding first. The strict checks come last. */
enum audit_check {
    AUDIT_SEPARATE_SERVERS,
    AUDIT_OPEN_ACL,
    AUDIT_POSIX_ON_APACHE,
    AUDIT_OPEN_ZNODES,
    AUDIT_UNUSABLE_SERVER,
    AUDIT_NO_EVENTS,
    AUDIT_MIXED_READS,
    AUDIT_ONE_SERVER,
    AUDIT_DISK_CACHE,
    AUDIT_REQUEST_TIMEOUT,
    AUDIT_OLD_DAEMON,
    AUDIT_OPEN_TO_ALL_USERS,
    AUDIT_READABLE_SECRET,
    AUDIT_READABLE_DATA,
    AUDIT_OPEN_ROOT,
    AUDIT_CLEARTEXT_LOGIN,
    AUDIT_AUTH_ACL_ON_APACHE,
    AUDIT_EXPIRING_CERTIFICATE,
    AUDIT_TEMPORARY_DIRECTORY,
    AUDIT_EMPTY_SAMPLE,
    AUDIT_CHECK_COUNT,
    AUDIT_FIRST_STRICT = AUDIT_OPEN_TO_ALL_USERS
};

/* The stable names of the findings. */
extern const char *const audit_names[AUDIT_CHECK_COUNT];

enum audit_contact {
    AUDIT_UNRESOLVED,
    AUDIT_UNREACHABLE,
    AUDIT_CONNECTED, /* the server has accepted a connection */
};

/* The result of sending the four-letter word srvr to one of the mount's servers. */
struct audit_server {
    const char *address; /* HOST:PORT */
    enum audit_contact contact;
    char error[128]; /* why the server is unresolved or unreachable */
    char reply[1024]; /* the start of the reply; empty if the mount uses TLS */
};

/* Two addresses whose servers may not belong to one ensemble, and their replies to further queries.
 * member_state_compare defines the order of the replies. */
struct audit_pair {
    char names[2][320]; /* HOST:PORT */
    struct member_state replies[MEMBER_COMPARED_REPLIES];
};

/* A local file that holds one of the mount's secrets, or its disk cache. */
struct audit_file {
    char option[32]; /* the option that names the secret, such as "jaas="; "" for the disk cache */
    char path[2048];
    char error[128]; /* why the file could not be examined, or "" */
    bool is_public;  /* the modes of the file and of its directories let every user read it */
    const char *temporary_place; /* a constant such as "below /tmp"; NULL on permanent storage */
};

struct audit_input {
    const char *facts;   /* the text of user.zk.check */
    const char *version; /* zkfsctl's own release */
    bool is_read_only;   /* the mount point has the kernel's read-only flag */
    /* False if the daemon is in another network namespace, and the servers were not contacted. */
    bool shares_network;
    /* False if the daemon is in another mount namespace, which may have another resolv.conf. */
    bool shares_resolver;
    const struct audit_server *servers;
    size_t server_count;
    const char *timeout_sysctl; /* the name of a FUSE timeout sysctl that is not 0, or NULL */
    const struct audit_pair *pairs;
    size_t pair_count;
    enum findings_level level;

    /* Only the strict checks use the remaining fields. */
    unsigned top_mode;          /* the permission bits that the mount shows for its top directory */
    bool is_top_mode_stored;    /* top_mode comes from the znode, and not from umask= */
    const char *remote_host;    /* another host to which the mount may connect, or NULL */
    const char *unlocated_host; /* the name of a server whose address is unknown, or NULL */
    const struct audit_file *files;
    size_t file_count;
    int64_t now_s; /* the current time, in seconds since 1970 */
};

/* Returns true if the strict checks need remote_host and unlocated_host for these facts. */
bool audit_may_send_cleartext_login(const char *facts);

void audit_run(const struct audit_input *in, struct findings *f);

#endif
