/* SPDX-License-Identifier: Apache-2.0 */
#include "server/commands/history_tool.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "common/clock.h"
#include "common/proto/path.h"
#include "common/xalloc.h"
#include "server/commands/point_text.h"

enum { OUTPUT_BYTES = 64 * 1024 };

/* NOLINTNEXTLINE(readability-non-const-parameter): as argp wants it */
error_t history_tool_parse(struct history_tool *t, int key, char *arg, struct argp_state *state)
{
    if (key == ARGP_KEY_INIT) {
        state->child_inputs[0] = &t->target;
        t->now_ms = clock_wall_ms();
    } else if (key == ARGP_KEY_ARG && !t->path) {
        if (!path_is_valid(slice_of_str(arg))) {
            argp_error(state, "%s is not a znode path, such as /app/db", arg);
        }
        t->path = arg;
    } else if (key == ARGP_KEY_END && !t->path) {
        argp_error(state, "PATH is missing");
    } else {
        return ARGP_ERR_UNKNOWN;
    }
    return 0;
}

struct point history_tool_parse_point(const struct history_tool *t, const char *arg,
                                      struct argp_state *state)
{
    struct point point;
    if (!point_parse(arg, t->now_ms, &point)) {
        argp_error(state, "%s is not " POINT_FORMS, arg);
    }
    return point;
}

bool history_tool_begin(struct history_tool *t, const struct config *cfg, size_t *oldest)
{
    file_progress_init(&t->progress);
    const struct replay_options options = {
        .fs = &t->progress.fs,
        .data_dir = cfg->data_dir,
        .log_dir = cfg->log_dir,
        .frame_bytes_max = (size_t)cfg->jute_maxbuffer,
        .ignores_digests = !cfg->digest_enabled,
        .tree = { .hash_seed = (uint64_t)clock_now_us(), .extended_types = cfg->extended_types },
        .now_ms = t->now_ms,
    };
    if (replay_init(&t->replay, &options) != 0) {
        history_tool_note(t, "%s", t->replay.error);
        return false;
    }
    char time[32];
    *oldest = replay_find_oldest(&t->replay, &t->oldest_ms);
    clock_format_utc(t->oldest_ms, time);
    history_tool_note(t, "history reaches back to zxid 0x%" PRIx64 "%s%s",
                      (uint64_t)t->replay.snapshots.files[*oldest].zxid, t->oldest_ms ? ", " : "",
                      t->oldest_ms ? time : "");
    return true;
}

static void flush(struct history_tool *t)
{
    size_t len = buf_readable(&t->out);
    progress_end(&t->progress.line);
    if (len > 0 && t->out_errno == 0 &&
        (fwrite(buf_head(&t->out), 1, len, stdout) != len || fflush(stdout) != 0)) {
        t->out_errno = errno;
    }
    buf_reset(&t->out);
}

bool history_tool_drain(struct history_tool *t)
{
    if (buf_readable(&t->out) >= OUTPUT_BYTES) {
        flush(t);
    }
    return t->out_errno == 0;
}

void history_tool_note(struct history_tool *t, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    char *text = xvasprintf(fmt, ap);
    va_end(ap);
    flush(t);
    fprintf(stderr, "%s\n", text);
    free(text);
}

int history_tool_end(struct history_tool *t, bool ok)
{
    flush(t);
    if (t->out_errno != 0) {
        history_tool_note(t, "cannot write to standard output: %s", strerror(t->out_errno));
    }
    buf_fini(&t->out);
    replay_fini(&t->replay);
    file_progress_fini(&t->progress);
    return ok && t->out_errno == 0 ? 0 : 1;
}
