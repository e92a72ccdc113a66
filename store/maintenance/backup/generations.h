/*
 * generations - the folders store-N of a backup, and which of them may go.
 *
 * Each full backup begins a generation, and the manifest names the current one.
 * Another is deleted only if it has the empty file "disposable": it is not
 * finished, or a backup of the same history supersedes it.  One with events
 * that the store lacks moves to kept-N with its manifest, where it can be
 * restored.  Any other stays, since the manifest may be missing or old.
 *
 * dir is the backup's folder.  What returns an int returns 0 or an errno.
 */
#ifndef STORE_MAINTENANCE_BACKUP_GENERATIONS_H
#define STORE_MAINTENANCE_BACKUP_GENERATIONS_H

#include <stdbool.h>

#define GENERATIONS_KEPT "kept-" /* and the generation's number */

struct manifest;

/* Whether no backup would have made a file of that name.  A files_filter_f. */
bool generations_is_foreign(const char *name);

/* Raise the manifest's number to an unused one, and make that folder. */
int generations_begin(const char *dir, struct manifest *);

/* Record what becomes of the current one, once another manifest is written. */
int generations_retire(const char *dir, const struct manifest *, bool keeps);

/*
 * Carry those records out for all but the current generation, which is 0 if
 * there is none.  *unknown gets the number of one that has no record, or 0.
 * ENOTEMPTY: one that should go has files that are no backup's.
 */
int generations_tidy(
    const char *dir, unsigned int current, unsigned int *unknown);

#endif
