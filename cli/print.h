/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLI_PRINT_H
#define CLI_PRINT_H

/* What commands print on standard output: zkCli's text, or JSON, a line for each result. */
#include <jansson.h>
#include <stddef.h>
#include <stdint.h>
#include <zookeeper/zookeeper.h>

/* The eleven lines. */
void print_stat(const struct Stat *stat);

/* data and a line end; len -1 is "null". A terminal gets control characters and what is no UTF-8 as \xNN,
 * since they would change it; everything else gets the bytes as they are. */
void print_data(const char *data, int len);
/* Who somebody is, which others may have written, likewise; without a line end. */
void print_id(const char *id);
void print_base64(const char *data, int len);
void print_hex(const char *data, int len);

json_t *print_stat_json(const struct Stat *stat);
/* Sets "data" of object to the text or null; what is no UTF-8 becomes "base64". */
void print_data_json(json_t *object, const char *data, int len);
/* Prints and frees value. */
void print_json(json_t *take_value);

#endif
