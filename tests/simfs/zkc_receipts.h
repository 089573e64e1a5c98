/* SPDX-License-Identifier: Apache-2.0 */
#ifndef TESTS_SIMFS_ZKC_RECEIPTS_H
#define TESTS_SIMFS_ZKC_RECEIPTS_H

/* The server's side of the receipts of appends. They lie outside the chroot, and so are no part of
 * the model's tree. */
#include <stdbool.h>

struct call;
struct step;
struct zkc;

/* Decides whether the mounts of this run may create receipts. */
void receipts_begin(void);
bool receipts_are_refused(void);

/* Carries out a create or setData, or with is_trial only returns its result. */
int receipts_carry_out(const struct zkc *z, const struct step *s, bool is_trial);
/* Answers a getData. */
int receipts_read(struct call *c);

#endif
