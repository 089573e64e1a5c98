/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SECURITY_SASL_LIBRARY_H
#define COMMON_SECURITY_SASL_LIBRARY_H

/*
 * Process-wide setup of libsasl2, for clients and servers: disables its logging, and wipes the memory that it frees so
 * that passwords stay out of core dumps.
 */
#include <sasl/sasl.h>

/* After a token was taken. */
enum sasl_outcome {
    SASL_LOGIN_GOES_ON, /* there is an answer, if only an empty one; then the other side speaks */
    SASL_LOGIN_DONE,    /* there may be a last answer */
    SASL_LOGIN_FAILED,
};

/* Casts a callback to the generic type that libsasl2 uses. */
#define SASL_PROC(fn) ((int (*)(void))(void (*)(void))(fn))

/* Before anything else of libsasl2. It stays until the process ends: some of its modules leave memory behind when they are
 * unloaded. 0, or the code that sasl_errstring knows. */
int sasl_library_start(void);
/* For SASL_CB_LOG: discards the message, which may contain secrets. Callers fetch errors where they occur. */
int sasl_library_ignore_log(void *context, int level, const char *message);

#endif
