/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_FINDINGS_H
#define COMMON_FINDINGS_H

/*
 * Collects and prints the results of `zkfsctl check` and `zkserver check`, so that both commands
 * look alike. This module is pure (it does no I/O), and copies every text that it is given.
 *
 *      PATH: NAME: TEXT
 *          remedy: REMEDY
 *      PATH: 1 finding; ignored: NAME; SCOPE; not checked: NAME and NAME (REASON), NAME (REASON)
 *
 * The last line is the summary. It is the only line if there are no findings.
 *
 * An ordinary finding is always reported. A strict finding is a matter of policy, and counts only
 * with --strict, because a sound set-up may have it on purpose.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/buf.h"

enum { FINDINGS_EXIT_STATUS = 1 }; /* the exit status of a command that has reported a finding */

/* The checks of one command. The functions below identify a check by its index in `names`. */
struct findings_checks {
    const char *const *names; /* borrowed; the stable names, with the most harmful finding first */
    unsigned count;           /* at most 32 */
    uint32_t ignored;         /* a bit for each check that --ignore has named */
};

/* Applies one --ignore option, whose value is a name or several names separated by commas. Returns
 * NULL, or an error message for an unknown name, which the caller frees. */
char *findings_ignore(struct findings_checks *checks, const char *list);

/* What becomes of strict findings, and of strict checks that could not be run. */
enum findings_level {
    FINDINGS_PLAIN,  /* both are dropped, so the caller need not run the strict checks */
    FINDINGS_HINT,   /* the summary says how many findings --strict would add */
    FINDINGS_STRICT, /* both are reported like ordinary findings and checks */
};

/* Returns the level of a run. is_terminal says whether standard output is a terminal. */
enum findings_level findings_level_for(bool has_strict_option, bool is_terminal);

/* The results for one mount or one configuration file. All members are private. */
struct findings {
    struct findings_checks checks;
    enum findings_level level;
    char *path;
    char *error;         /* or NULL */
    char *cause;         /* or NULL */
    char *scope;         /* or NULL */
    char *release;       /* or NULL */
    char *sample;        /* the JSON members that describe the sample, or NULL */
    struct buf warnings; /* JSON strings, separated by commas */
    struct buf entries;  /* an array of the findings and skipped checks */
    size_t withheld;     /* the number of findings that --strict would add */
};

void findings_init(struct findings *f, const struct findings_checks *checks, const char *path);
void findings_fini(struct findings *f);
/* Sets the level, which is FINDINGS_PLAIN at first. Call this before you record any finding. */
void findings_set_level(struct findings *f, enum findings_level level);

/* Records a finding. A check may have several. The text and the remedy are clauses, which begin in
 * lower case and have no full stop. */
void findings_add(struct findings *f, unsigned check, const char *remedy, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
/* Records that the check, or a part of it, could not be run, and why. This is not a finding. */
void findings_skip(struct findings *f, unsigned check, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Records a strict finding. One check may have both ordinary and strict findings. */
void findings_add_strict(struct findings *f, unsigned check, const char *remedy, const char *format,
                         ...) __attribute__((format(printf, 4, 5)));
/* Records that a strict check could not be run. Only a run with --strict reports this. */
void findings_skip_strict(struct findings *f, unsigned check, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Sets a clause of the summary that says how much was examined, such as "sampled 212 znodes". */
void findings_set_scope(struct findings *f, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Records that the mount or the file does not work at all. The error is printed first, as
 * "PATH: ERROR", and the summary then never says "no findings". */
void findings_set_error(struct findings *f, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* The next four functions affect only the JSON output. For the text output, the caller passes the
 * same facts to findings_set_scope or findings_set_error, or prints them to standard error. */

/* Sets the release of the program that was examined, such as "0.7.0". */
void findings_set_release(struct findings *f, const char *release);
/* Sets the cause of the error that findings_set_error records. */
void findings_set_cause(struct findings *f, const char *cause);
/* Sets the numbers of the znodes that were sampled and of the directories that were skipped. */
void findings_set_sample(struct findings *f, uint64_t znodes, uint64_t skipped_directories);
/* Records a warning, which is not a finding. */
void findings_add_warning(struct findings *f, const char *text);

/* Returns the number of findings that count at this level, without the ignored findings. */
size_t findings_count(const struct findings *f);

/* Appends the findings, in the order of the checks, and then the summary, as lines of text. */
void findings_print_text(const struct findings *f, struct buf *out);
/* Appends one JSON object, without a newline. The arrays, "path" and "strict" are always
 * present, "more_with_strict" only at FINDINGS_HINT, and the other members only if they are set:
 *
 *      {"path":"","error":"","scope":"","findings":[{"name":"","text":"","remedy":""}],
 *       "ignored":[{"name":"","text":"","remedy":""}],"not_checked":[{"name":"","reason":""}],
 *       "warnings":[""],"strict":false,"more_with_strict":0,"release":"","cause":"",
 *       "sampled_znodes":0,"skipped_directories":0}
 */
void findings_print_json(const struct findings *f, struct buf *out);

#endif
