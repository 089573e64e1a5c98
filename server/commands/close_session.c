/* SPDX-License-Identifier: Apache-2.0 */
/* Implements `zkserver close-session`, which ends one client session as if the session had
 * expired. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/commands/control_socket.h"
#include "server/commands/tool_config.h"
#include "server/commands/tools.h"

struct options {
    struct tool_target target;
    bool has_id;
    uint64_t id;
};

static const char program_doc[] =
    "Closes a session through the running server of ZOO.CFG. Its ephemeral znodes are deleted, and "
    "its client is told that the session has expired. SESSION-ID is hexadecimal with 0x, as `stat' "
    "and `cons' print it, or decimal.";

/* Parses a session id in decimal, or in hexadecimal with 0x. Java prints the session ids of servers
 * 128 and above as negative numbers, which strtoull wraps around to the right value. */
static bool parse_id(const char *text, uint64_t *id)
{
    char *end;
    errno = 0;
    *id = strtoull(text, &end, strncmp(text, "0x", 2) == 0 ? 16 : 10);
    return errno == 0 && end != text && *end == '\0';
}

static error_t parse_option(int key, char *arg, struct argp_state *state)
{
    struct options *options = state->input;
    switch (key) {
    case ARGP_KEY_INIT:
        state->child_inputs[0] = &options->target;
        return 0;
    case ARGP_KEY_ARG:
        if (options->has_id) {
            return ARGP_ERR_UNKNOWN; /* the child parser handles the argument ZOO.CFG */
        }
        options->has_id = true;
        if (!parse_id(arg, &options->id)) {
            argp_error(state, "%s is not a session id, such as 0x100007a3c5e0002", arg);
        }
        return 0;
    case ARGP_KEY_END:
        if (!options->has_id) {
            argp_error(state, "a session id is needed");
        }
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

static bool close_session(const struct config *cfg, uint64_t id)
{
    char text[CONTROL_LINE_BYTES_MAX];
    snprintf(text, sizeof(text), "close-session %" PRIx64, id);
    int fd = control_socket_send(cfg->data_dir, text);
    if (fd < 0) {
        fprintf(stderr, "cannot connect to the control socket in %s: %s\n", cfg->data_dir,
                fd == -ENOENT   ? "no server runs there, or it has no such socket, like Apache's"
                : fd == -EACCES ? "permission denied; run this as the server's user or as root"
                                : strerror(-fd));
        return false;
    }
    int err = control_socket_receive(fd, -1, text);
    close(fd);
    if (err != 0) {
        fprintf(stderr, "cannot close session 0x%" PRIx64 ": %s\n", id,
                err == -EREMOTEIO ? text : strerror(-err));
        return false;
    }
    printf("Closed session 0x%" PRIx64 "\n", id);
    return true;
}

int tool_close_session(int argc, char **argv)
{
    static const struct argp argp = { NULL,        parse_option,      "SESSION-ID [ZOO.CFG]",
                                      program_doc, tool_target_child, NULL,
                                      NULL };
    struct options options = { 0 };
    struct config *cfg = tool_config_parse(&argp, argc, argv, &options, &options.target);
    if (!cfg) {
        return 2;
    }
    bool ok = close_session(cfg, options.id);
    config_free(cfg);
    return ok ? 0 : 1;
}
