/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CONFIG_LOST_DIR_H
#define SERVER_CONFIG_LOST_DIR_H

/* Looks for the data directory that the operator probably meant, because a misspelled dataDir would
 * start an empty server. There are two candidates: a sibling directory with a similar name, and the
 * path that Java would use if data_dir has non-ASCII characters. Returns the path of a candidate
 * that contains data, which the caller frees. Returns NULL if data_dir exists or nothing is
 * found. */
char *lost_dir_find(const char *data_dir);

#endif
