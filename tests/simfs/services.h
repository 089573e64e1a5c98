/* SPDX-License-Identifier: Apache-2.0 */
#ifndef TESTS_SIMFS_SERVICES_H
#define TESTS_SIMFS_SERVICES_H

/*
 * A service that holds /services/.zk/service/NAME while sessions are lost. Checked:
 *
 *      once the faults have ended, its znode exists with the last bytes that were acknowledged, or later ones
 *      the znode ends with the descriptor
 */
#include <stdbool.h>

void services_begin(void);
/* Registers, and writes now and then for as long as goes_on returns true. */
void services_run(bool (*goes_on)(void));
/* When all has calmed down. */
void services_check(void);

#endif
