/*
 * findings - printing what a verification finds, also that of a restore.
 */
#ifndef RILLCTL_COMMANDS_FINDINGS_H
#define RILLCTL_COMMANDS_FINDINGS_H

#include "lib/err.h"
#include "lib/terminal/progress.h"

struct json_t; /* jansson's */
struct restore;
struct verify;

/* The arg of a struct verify. */
struct ctl_findings {
	struct ctl_progress progress;
	struct json_t
	    *messages; /* with --json; else NULL: they are printed at once */
};

/* A verify_fault_f and a restore_progress_f. */
void ctl_findings_add(void *findings, const char *sentence);
void ctl_findings_show_restore(void *findings, const struct restore *);

/* After a restore, say what the store will not do to the outside. */
void ctl_findings_tell_effects(const struct restore *, bool is_continuous);

/*
 * Say how many there are; returns an exit status.  remark goes into the text,
 * and more, which is freed, into the JSON.
 */
int ctl_findings_print(
    const struct verify *, const char *remark, struct json_t *more);

/* The exit status for the outcome of a backup or a restore. */
int ctl_backup_exit(enum err);

#endif
