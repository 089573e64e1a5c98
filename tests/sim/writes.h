/* SPDX-License-Identifier: Apache-2.0 */
#ifndef TESTS_SIM_WRITES_H
#define TESTS_SIM_WRITES_H

/*
 * Compares each session's writes with the committed history. A cxid does not identify a write,
 * because some users restart their cxids on every connection, but the value that it stores does.
 *
 *  - A session's writes take effect at most once, and in the order in which it sent them (W6).
 *  - A write that was acknowledged is the one that its txn has stored.
 *  - A write that was answered with an error is stored nowhere.
 *  - Of a connection's unanswered writes, the history has the first few, without a gap.
 */
struct world;

void writes_check(const struct world *w);

#endif
