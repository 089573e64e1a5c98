/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_INSTALL_STATE_DIR_H
#define CTL_INSTALL_STATE_DIR_H

/*
 * A private directory that outlasts a boot, and from which no service loads files: /var/lib/zkfsctl for root, and
 * /var/tmp/zkfsctl-UID for other users. A target's working directory is renamed into it. That succeeds only within one mount, so the
 * install and the rollback remain renames, and the working files last as long as the target does.
 */
#include <stdbool.h>

/* Moves the working directory there. Returns its new path for the caller to free, or NULL if it has stayed. */
char *state_dir_move_in(const char *work);
/* Moves it back, if it is there. One that exists in both places is outdated there, and is removed. */
void state_dir_move_out(const char *work);
/* Removes root's state directory if it is empty. */
void state_dir_prune(void);
/* Whether the system may delete files there by their age, which would leave a part of a directory's copy. */
bool state_dir_is_temporary(void);

#endif
