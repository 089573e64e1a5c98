/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SECURITY_SASL_LIBRARY_H
#define COMMON_SECURITY_SASL_LIBRARY_H

/*
 * What both sides of a SASL login need of libsasl2: it keeps quiet, and wipes what it gives back, so that no core dump has
 * a password.
 */
#include <sasl/sasl.h>

/* After a token was taken. */
enum sasl_outcome {
    SASL_LOGIN_GOES_ON, /* there is an answer, if only an empty one; then the other side speaks */
    SASL_LOGIN_DONE,    /* there may be a last answer */
    SASL_LOGIN_FAILED,
};

/* A callback of any type, as libsasl2 has it: by way of the one type that stands for all. */
#define SASL_PROC(fn) ((int (*)(void))(void (*)(void))(fn))

/* Before anything else of libsasl2. It stays until the process ends: some of its modules leave memory behind when they are
 * unloaded. 0, or the code that sasl_errstring knows. */
int sasl_library_start(void);
/* For SASL_CB_LOG: says nothing. Errors are asked for where they happen; the rest is noise, and may have more in it than a
 * log should. */
int sasl_library_ignore_log(void *context, int level, const char *message);

#endif
