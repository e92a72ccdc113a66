/*
 * continuous_backup - what the commands for a continuous backup share.
 */
#ifndef RILLCTL_COMMANDS_CONTINUOUS_BACKUP_H
#define RILLCTL_COMMANDS_CONTINUOUS_BACKUP_H

#include <jansson.h>

#include "store/maintenance/continuous_backup/repository.h"

struct ctl_args;
struct point_in_time;
struct restore_plan;
struct restore_target;

/*
 * The URL is the word with this index, or else the node's.  The errors of
 * repository_open().  Close it in either case.
 */
enum err ctl_repository_open(
    struct repository *, const struct ctl_args *, size_t word);

/* Print the sentence of an error, if it is one.  Returns an exit status. */
int ctl_repository_close(struct repository *, enum err);

/* A new string for a time in ticks. */
json_t *ctl_describe_time(int64_t ticks);

/* False: it is not only digits, or too large. */
bool ctl_parse_digits(int64_t *, const char *text);

/* What --until and --timeline say.  False: a mistake, which is reported. */
bool ctl_restore_read_target(struct restore_target *, const struct ctl_args *);

/* Say how the result differs from what was asked for, or how it was reached. */
void ctl_restore_print_caveats(const struct restore_plan *);

/*
 * Print what a restore has made, with its caveats.  The arg of its verify is a
 * struct ctl_findings.  Returns an exit status.
 */
int ctl_restore_report(const struct point_in_time *);

#endif
