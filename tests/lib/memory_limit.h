/* SPDX-License-Identifier: Apache-2.0 */
#ifndef TESTS_LIB_MEMORY_LIMIT_H
#define TESTS_LIB_MEMORY_LIMIT_H

/* Keeps a simulator from exhausting the machine. It limits resident memory, because a program with
 * ASan cannot run under a limit on its address space. */

enum { SIMULATOR_MEMORY_MIB = 1024 };

/* From now on, this process prints a message and exits with 1 once its resident memory has passed
 * the limit. It uses SIGPROF. A child does not inherit the limit. */
void memory_limit_set(long mib);

#endif
