/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_OPTIONS_LAYOUT_H
#define FUSEFS_OPTIONS_LAYOUT_H

/*
 * Implements the option layout=. A layout is a named set of the mount options that one
 * application's tree needs, such as Kafka's or Solr's. The option parser expands the name, so the
 * core and the takeover code see only ordinary options.
 *
 * Once released, a layout is a stable interface, because mounts of different releases must agree on
 * its lock_dir= and dirs=.
 *
 * The module has no state. In a list of layouts, the names are separated by colons or newlines, and
 * NULL is the empty list.
 */
struct buf;
struct fusefs_options;

/* Applies the options of the layouts in o->layout on top of the defaults, and rewrites that list in
 * a canonical order. Call it before the explicit options are parsed. Returns 0 on success. For an
 * unknown layout, it returns -EINVAL and sets *error, which the caller must free. */
int layout_expand(struct fusefs_options *o, char **error);

/* Adds the directory patterns of the layouts in o->layout to dirs=. Call it after the explicit
 * options are parsed. */
void layout_add_dirs(struct fusefs_options *o);

/* Returns a message that explains why these layouts conflict with `-o posix` on a writable mount,
 * or NULL if there is no conflict. The caller must free the message. */
char *layout_find_posix_conflict(const char *list);

/* Appends the section of --help that lists each layout's options. */
void layout_help(struct buf *out);

#endif
