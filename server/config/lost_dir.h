/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CONFIG_LOST_DIR_H
#define SERVER_CONFIG_LOST_DIR_H

/* Looks for the data directory that the operator probably meant, because a misspelled dataDir would
 * start an empty server. If data_dir does not exist, returns the path of a sibling directory that
 * has a similar name and contains data. Also finds the directory under the name that Java would
 * make of the non-ASCII characters in data_dir. Returns NULL if data_dir exists or nothing is
 * found. The caller frees the result. */
char *lost_dir_find(const char *data_dir);

#endif
