/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_NET_DIGEST_RESPONSE_H
#define SERVER_NET_DIGEST_RESPONSE_H

/* Checks the syntax of a client's response to a DIGEST-MD5 challenge (RFC 2831, section 2.1.2).
 * This module performs no I/O. */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Returns true if the response is a comma-separated list of at most 32 name=value pairs, has no
 * duplicate names, and is within the RFC's length limit. libsasl2 leaks memory on some malformed
 * responses, which any unauthenticated client could send. */
bool digest_response_is_sound(const uint8_t *bytes, size_t len);

#endif
