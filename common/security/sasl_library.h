/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SECURITY_SASL_LIBRARY_H
#define COMMON_SECURITY_SASL_LIBRARY_H

/*
 * Sets up libsasl2 for the whole process, for both clients and servers. The setup disables the
 * library's logging, and makes the library wipe the memory that it frees, so that passwords stay
 * out of core dumps.
 */
#include <sasl/sasl.h>

/* The state of a SASL exchange after a token from the peer has been processed. */
enum sasl_outcome {
    SASL_LOGIN_GOES_ON, /* send the response, even if it is empty, and wait for the next token */
    SASL_LOGIN_DONE,    /* the login succeeded; there may be a final response to send */
    SASL_LOGIN_FAILED,
};

/* Casts a callback to the generic type that libsasl2 uses. */
#define SASL_PROC(fn) ((int (*)(void))(void (*)(void))(fn))

/* Initializes libsasl2. Call this before any other use of the library. The library is never shut
 * down, because some of its plugins leak memory when they are unloaded. Returns 0, or an error code
 * for sasl_errstring. */
int sasl_library_start(void);
/* A callback for SASL_CB_LOG that discards the message, because it may contain secrets. Callers
 * instead get the error text from libsasl2 when a call fails. */
int sasl_library_ignore_log(void *context, int level, const char *message);

#endif
