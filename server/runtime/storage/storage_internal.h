/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_RUNTIME_STORAGE_STORAGE_INTERNAL_H
#define SERVER_RUNTIME_STORAGE_STORAGE_INTERNAL_H

/* Declares the parts of storage.c that history_jobs.c uses. */
#include "server/runtime/storage/storage.h"
#include "server/store/store_event.h"

/* The interval between two probes of a failed disk. */
enum { DISK_RETRY_MS = 1000 };

/* The contents of the data directory. */
struct store_state {
    struct recovery recovered;
    struct epochs epochs; /* epochs and tail are read only for a member of an ensemble */
    struct history_tail tail;
};

/* Reads the data directory into state. Any thread may call this function while the log and snapshot
 * threads are stopped. Returns 0, or -errno after logging an error. */
int storage_read_state(const struct storage *s, struct store_state *state);
void store_state_fini(struct store_state *state);
/* Writes this member's configuration to /zookeeper/config, without a txn. */
void storage_set_config_node(const struct storage *s, struct data_tree *tree);
/* Starts the log and snapshot threads. The log continues after last_zxid. Returns 0 or -errno. */
int storage_start_threads(struct storage *s, int64_t last_zxid);

#endif
