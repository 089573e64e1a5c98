/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_LIBZOOKEEPER_ACL_PINS_H
#define CLIENT_LIBZOOKEEPER_ACL_PINS_H

/*
 * Keeps the ACLs that have a metadata entry in use for ever. Apache's server numbers each distinct ACL, forgets the number with
 * its last znode, and cannot reload a snapshot during which it gave out a new one (docs/dev/metadata.md). A pin is a permanent
 * znode below PIN_ROOT that has such an ACL, and is named after it.
 *
 * A pin is created in the caller's session, just before the write that needs it, so the server applies it first and no
 * caller waits. It is sent once per session. The write goes ahead whatever becomes of its pin.
 *
 * The functions that take a handle belong to the thread that may use it. Completions may come from another one.
 */
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>

#include <zookeeper/zookeeper.h>

#include "common/htable.h"
#include "common/list.h"

struct security;

/* Holds a pin's path and a NUL. */
enum { ACL_PIN_PATH_SIZE = 64 };

struct acl_pins {
    const struct security
        *security;                  /* borrowed; the identities that the scheme "auth" stands for */
    void (*warn)(const char *text); /* called on the thread of the completions */
    bool pins_common_modes;         /* a new pin is followed by those of the owner's common modes */
    atomic_bool is_metadata_refused; /* by the servers, at the last acl_pins_probe */

    pthread_mutex_t lock; /* a leaf; protects the rest */
    struct htable known;  /* struct pin, until acl_pins_fini */
    struct list due;      /* struct waiting_acl, for acl_pins_send_due */
    struct list read;     /* struct waiting_acl, for acl_pins_before_removal; the oldest first */
    size_t read_count;
    unsigned round; /* what was sent in an earlier one is sent again */
    bool is_root_refused;
    bool has_warned;
};

void acl_pins_init(struct acl_pins *p, const struct security *security,
                   void (*warn)(const char *text));
/* After the last completion. */
void acl_pins_fini(struct acl_pins *p);
/* Forgets which pins exist. A new session may be with a restored ensemble. */
void acl_pins_reset(struct acl_pins *p);

/* Pins the ACL of the create or setACL that follows, if it has metadata. */
void acl_pins_before_use(struct acl_pins *p, zhandle_t *zh, const struct ACL_vector *acl);
/* Does that for each create of a multi. */
void acl_pins_before_multi(struct acl_pins *p, zhandle_t *zh, const zoo_op_t *ops, int count);

/* Remembers an ACL that a znode has. It may lack a pin, if an earlier release or another tool has set it. */
void acl_pins_note_read(struct acl_pins *p, const struct ACL_vector *acl);
/* Pins those, before a write that may remove the last znode with one of them. Pinning an ACL that is in use is always safe. */
void acl_pins_before_removal(struct acl_pins *p, zhandle_t *zh);

/* Pins the ACL even if that was done before, and sets is_metadata_refused by the reply. */
void acl_pins_probe(struct acl_pins *p, zhandle_t *zh, const struct ACL_vector *acl);
/* Sends the pins that earlier replies have called for. Returns whether there were any. */
bool acl_pins_send_due(struct acl_pins *p, zhandle_t *zh);

/* Formats the path of the ACL's pin. */
void acl_pin_path(const struct ACL_vector *acl, const struct security *security,
                  char out[ACL_PIN_PATH_SIZE]);

#endif
