/* SPDX-License-Identifier: Apache-2.0 */
#ifndef TESTS_LIB_TIMEOUT_H
#define TESTS_LIB_TIMEOUT_H

/* The limit of every wait in a unit test, and the value of product timeouts that must not expire.
 * Only a failing test takes this long. */
enum { TEST_TIMEOUT_MS = 120 * 1000 };

#endif
