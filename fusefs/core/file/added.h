/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_FILE_ADDED_H
#define FUSEFS_CORE_FILE_ADDED_H

/*
 * What is added to a file that stays open. Others read a log while it grows, so whatever a program has appended is stored
 * a moment later, in whole lines; the rest when the file is closed or synced. What cannot be stored then waits for the next
 * write, or for the close, which says why.
 */
struct core;
struct handle;

enum { ADDED_WRITEBACK_MS = 1000 };

/* Notes that something has been written through the handle. */
void added_note(struct handle *h);

/* Stores the lines whose time has come. For chores.c. */
void added_store_due(struct core *core);

#endif
